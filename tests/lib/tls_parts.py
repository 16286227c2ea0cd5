"""tls_parts.py - what tests of TLS need: an authority with certificates for servers and clients,
made anew by openssl, and connections like harness.Connection over TLS."""
import os
import socket
import ssl
import subprocess

import harness


ON_P256 = "ec -pkeyopt ec_paramgen_curve:prime256v1"


def openssl(command, stdin=b""):
    """Its standard output; the words of the command have no blanks in them."""
    done = subprocess.run(
        ["openssl", *command.split()], input=stdin, capture_output=True, check=False
    )
    assert done.returncode == 0, (command, done.stderr)
    return done.stdout


class Authority:
    """A directory with ca.crt, ca.key, and NAME.crt and NAME.key of each issued certificate."""

    def __init__(self, directory):
        self.dir = directory
        os.makedirs(directory, exist_ok=True)
        self.renew()

    def renew(self):
        """What it issues from now on, who knows the old one does not trust."""
        made = "req -x509 -newkey %s -nodes -subj /CN=authority -days 2" % ON_P256
        made += " -addext keyUsage=critical,keyCertSign,cRLSign"  # Python 3.13 insists on it
        openssl("%s -keyout %s -out %s" % (made, self.path("ca.key"), self.path("ca.crt")))

    def path(self, name):
        return os.path.join(self.dir, name)

    def issue(self, name, days=2, key=ON_P256):
        """Makes or replaces the certificate and its key."""
        new = self.path(name) + ".new"
        with open(self.path("names"), "w", encoding="ascii") as f:
            f.write("subjectAltName=DNS:localhost,IP:127.0.0.1")
        request = openssl("req -new -newkey %s -nodes -subj /CN=%s -keyout %s" % (key, name, new))
        signer = "-CA %s -CAkey %s -CAcreateserial" % (self.path("ca.crt"), self.path("ca.key"))
        certificate = openssl(
            "x509 -req %s -days %d -extfile %s" % (signer, days, f.name), stdin=request
        )
        os.rename(new, self.path(name + ".key"))
        with open(new, "wb") as f:
            f.write(certificate)
        os.rename(new, self.path(name + ".crt"))

    def context(self, client=None, version=None):
        """A client's context that trusts this authority; client: the name of its certificate."""
        context = ssl.create_default_context(cafile=self.path("ca.crt"))
        if client:
            context.load_cert_chain(self.path(client + ".crt"), self.path(client + ".key"))
        if version:
            context.minimum_version = context.maximum_version = version
        return context

    def options(self, port, server="server"):
        """Those of a server with this certificate."""
        return [
            "--tls-port",
            str(port),
            "--tls-cert-file",
            self.path(server + ".crt"),
            "--tls-key-file",
            self.path(server + ".key"),
            "--tls-ca-cert-file",
            self.path("ca.crt"),
        ]

    def cli(self, port, *args, client="client", stdin=None):
        """redis-cli over TLS: what it says."""
        shown = (
            ["--cert", self.path(client + ".crt"), "--key", self.path(client + ".key")]
            if client
            else []
        )
        done = subprocess.run(
            ["redis-cli", "-p", str(port), "--tls", "--cacert", self.path("ca.crt"), *shown, *args],
            input=stdin,
            timeout=harness.REPLY_S,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            check=False,
        )
        return done.stdout.decode().strip()


class Connection(harness.Connection):
    """Over TLS; session: one to resume, of another connection's sock.session."""

    def __init__(
        self, port, context, session=None, timeout=harness.REPLY_S
    ):  # pylint: disable=super-init-not-called
        self.plain = socket.create_connection(("127.0.0.1", port), timeout=timeout)
        self.plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock = context.wrap_socket(self.plain, server_hostname="localhost", session=session)
        self.have = bytearray()
