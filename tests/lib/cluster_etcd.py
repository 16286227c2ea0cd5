"""cluster_etcd.py - reads what a cluster's etcd knows, as the nodes' agents do: by the socket
of a member in the agent's folder, or else with their certificate."""
import base64
import contextlib
import glob
import http.client
import json
import re
import socket
import ssl

ANSWER_S = 15


class Local(http.client.HTTPConnection):
    """To a member's socket, from whatever machine."""

    def __init__(self, path, timeout):
        super().__init__("localhost", timeout=timeout)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


def connect(directory, url):
    for path in glob.glob(directory + "*:2"):
        with contextlib.suppress(ConnectionRefusedError):  # left by one that ended
            local = Local(path, ANSWER_S)
            local.connect()
            return local
    trust = ssl.create_default_context(cafile=directory + "authority.pem")
    trust.load_cert_chain(directory + "own.pem", directory + "own.key")
    host = re.match("https://(.*)", url)[1]
    return http.client.HTTPSConnection(host, context=trust, timeout=ANSWER_S)


def post(connection, path, question):
    connection.request("POST", path, json.dumps(question))
    return json.loads(connection.getresponse().read())


def ask(directory, url, path, question):
    """directory: where an agent keeps what concerns the etcd cluster."""
    with contextlib.closing(connect(directory, url)) as c:
        return post(c, path, question)


def read_item(directory, url, key):
    """The etcd cluster's value, the revision of its last change, and the etcd cluster's own number.
    None: it has no such key."""
    key = base64.b64encode(b"/kvstash/" + key.encode()).decode()
    answer = ask(directory, url, "/v3/kv/range", {"key": key})
    if not answer.get("kvs"):
        return None
    item = answer["kvs"][0]
    value = json.loads(base64.b64decode(item["value"]))
    return value, int(item["mod_revision"]), int(answer["header"]["cluster_id"])


def write(directory, url, key, value):
    """As an operator does it, whatever the key holds now."""
    item = {"key": "/kvstash/" + key, "value": json.dumps(value)}
    question = {name: base64.b64encode(text.encode()).decode() for name, text in item.items()}
    assert "header" in ask(directory, url, "/v3/kv/put", question)


def read(directory, url, key):
    """The etcd cluster's value; None: there is none."""
    item = read_item(directory, url, key)
    return item and item[0]
