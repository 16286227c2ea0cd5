"""cases_records.py - each command that came over TLS is answered, however its records and
TCP's packets are cut."""
import contextlib
import shutil
import socket
import ssl
import tempfile

import harness
import tls_parts
from sentinels import Sentinel

PING = b"*1\r\n$4\r\nPING\r\n"


class Nobody:
    """A primary that does not run: nothing but clients speaks to the sentinel."""

    address, port = "127.0.0.1", harness.silent_port()


class Records:
    """A client whose records this test puts into packets itself."""

    def __init__(self, port, context):
        self.come, self.go = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.come, self.go, server_hostname="localhost")
        self.sock = socket.create_connection(("127.0.0.1", port), timeout=harness.REPLY_S)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def take(self, step):
        """The step's result, as soon as enough has come for it."""
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                self.sock.sendall(self.go.read())
                came = self.sock.recv(65536)
                assert came, "the sentinel closed the connection"
                self.come.write(came)

    def record(self, text):
        self.tls.write(text)
        return self.go.read()

    def answers(self, n):
        """That many answers to PING, and no more."""
        told = b""
        while len(told) < n * len(b"+PONG\r\n"):
            told += self.take(lambda: self.tls.read(65536))
        assert told == b"+PONG\r\n" * n, told


def refuses_more_encryption(client, own):
    """The etcd cluster's bytes would be encrypted twice, in one connection."""
    words = "SENTINEL", "RELAY", own, "CLIENT", "a" * 40, "127.0.0.1", "1", "TLS"
    text = "*%d\r\n" % len(words) + "".join("$%d\r\n%s\r\n" % (len(w), w) for w in words)
    client.sock.sendall(client.record(text.encode()))
    told = client.take(lambda: client.tls.read(65536))
    assert b"already encrypted" in told, told


def serves(port):
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False


def cut_anywhere(_):
    directory = tempfile.mkdtemp(prefix="kvstash-test-")
    ca = tls_parts.Authority(directory)
    ca.issue("server")
    port = harness.free_port()
    sentinel = Sentinel(Nobody, own=True, more=(
        "tls-port %d" % port, "tls-auth-clients no", "tls-cert-file %s" % ca.path("server.crt"),
        "tls-key-file %s" % ca.path("server.key"), "tls-ca-cert-file %s" % ca.path("ca.crt")))
    try:
        harness.wait_for("it serves", lambda: serves(port))
        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            client = Records(port, ca.context(version=version))
            client.take(client.tls.do_handshake)
            last = client.go.read()  # of the handshake, with TLS 1.3: it comes with the command
            client.sock.sendall(last + client.record(PING))
            client.answers(1)
            for n in 2, 5, 200:  # records in one packet
                client.sock.sendall(b"".join(client.record(PING) for _ in range(n)))
                client.answers(n)
            client.sock.sendall(client.record(PING * 3000))  # more than is read at once
            client.answers(3000)
            both = client.record(PING) + client.record(PING)
            client.sock.sendall(both[:-7])  # the second record ends in the next packet
            client.answers(1)
            client.sock.sendall(both[-7:])
            client.answers(1)
            refuses_more_encryption(client, sentinel.command("SENTINEL", "MYID").decode())
            client.sock.close()
    finally:
        sentinel.end()
        shutil.rmtree(directory, ignore_errors=True)


CASES = (cut_anywhere,)
