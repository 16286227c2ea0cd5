#!/usr/bin/python3
"""test_tls_damaged.py - files of TLS that were cut off or damaged, at every line: none takes the
place of one that works. What only passes through the server may have ended."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402

CA = "basicConstraints=critical,CA:TRUE"
OTHER = {"A": "Q"}  # for a character of base64 another one


class Chain(tls_parts.Authority):
    """The authority signs an issuer's certificate, and that the servers'. An older root, which has
    ended, has signed the authority's name and key too. Also numbers for Diffie-Hellman."""

    def __init__(self, directory):
        super().__init__(directory)
        old = tls_parts.Authority(os.path.join(directory, "old"))
        self.sign("issuer", self, days=2)
        self.sign("cross", old, days=-1, key=self.path("ca.key"), name="authority")
        ours = self.path("ca.crt")
        issuer = tls_parts.Authority.__new__(tls_parts.Authority)
        issuer.dir = os.path.join(directory, "issuer")
        os.mkdir(issuer.dir)
        for end in "crt", "key":
            os.link(self.path("issuer." + end), issuer.path("ca." + end))
        for name in "server", "second":
            issuer.issue(name)
            os.link(issuer.path(name + ".key"), self.path(name + ".key"))
            self.write(name + ".crt", "".join(
                map(read, (issuer.path(name + ".crt"), self.path("issuer.crt"),
                           self.path("cross.crt")))))
        self.issue("client")
        self.write("trusted.crt", "about it\n" + read(ours) + read(old.path("ca.crt")))
        tls_parts.openssl("genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out " +
                          self.path("dh"))

    def write(self, name, text):
        with open(self.path(name), "w", encoding="ascii") as f:
            f.write(text)
        return self.path(name)

    def sign(self, file, by, days, key=None, name=None):
        """A certificate that may sign others."""
        new = "-key " + key if key else "-newkey %s -nodes -keyout %s" % (
            tls_parts.ON_P256, self.path(file + ".key"))
        request = tls_parts.openssl("req -new %s -subj /CN=%s" % (new, name or file))
        options = self.write("options", CA)
        certificate = tls_parts.openssl(
            "x509 -req -CA %s -CAkey %s -CAcreateserial -days %d -extfile %s" % (
                by.path("ca.crt"), by.path("ca.key"), days, options), stdin=request)
        self.write(file + ".crt", certificate.decode())


def read(path):
    with open(path, encoding="ascii") as f:
        return f.read()


def damages(text):
    """Texts that lack an end, in or behind a line, or have one wrong character in a line."""
    lines, at = text.splitlines(keepends=True), 0
    for line in lines:
        middle = at + len(line) // 2
        if at and not text[:at].endswith("-----END CERTIFICATE-----\n"):
            yield "cut before %r" % line, text[:at]
        yield "cut in %r" % line, text[:middle]
        wrong = OTHER.get(text[middle], "A")
        if "-----" in line or len(line) > 60:
            yield "damaged in %r" % line, text[:middle] + wrong + text[middle + 1:]
            yield "0 in %r" % line, text[:middle] + "\0" + text[middle + 1:]
        at += len(line)


def shown(port, ca):
    with tls_parts.Connection(port, ca.context("client")) as c:
        assert c.command("PING") == "PONG"
        return c.sock.getpeercert()["subject"][0][0][1]


def refused(server, port, ca):
    """Each damaged file is refused, whatever it is for."""
    with server.connect() as c:
        for parameter, name in (("tls-cert-file", "server.crt"), ("tls-key-file", "server.key"),
                                ("tls-ca-cert-file", "trusted.crt"), ("tls-dh-params-file", "dh")):
            whole, tried = read(ca.path(name)), 0
            for how, text in damages(whole.replace("about it\n", "")):
                reply = c.command("CONFIG", "SET", parameter, ca.write("damaged", text))
                assert reply != "OK", "%s %s is taken" % (parameter, how)
                assert "'%s' " % ca.path("damaged") in reply.text, reply
                tried += 1
            assert tried > 10, tried
            assert c.command("CONFIG", "SET", parameter, ca.path(name)) == "OK"
        assert shown(port, ca) == "server"
        # between two certificates: the issuer's, which clients need, was there
        end = "-----END CERTIFICATE-----\n"
        own = read(ca.path("second.crt")).split(end)[0] + end
        reply = c.command("CONFIG", "SET", "tls-cert-file", ca.write("damaged", own),
                          "tls-key-file", ca.path("second.key"))
        assert "is the file truncated?" in reply.text, reply
        without_old = ca.write("short", own + read(ca.path("issuer.crt")))
        assert c.command("CONFIG", "SET", "tls-cert-file", without_old,
                         "tls-key-file", ca.path("second.key")) == "OK"
        assert shown(port, ca) == "second"


def as_windows_saves_it(server, ca):
    """With a mark in front and other ends of lines; what is binary is told as such."""
    with server.connect() as c:
        for name, parameter in (("server.crt", "tls-cert-file"), ("server.key", "tls-key-file")):
            with open(ca.path("saved"), "wb") as f:
                f.write(b"\xef\xbb\xbf" + read(ca.path(name)).replace("\n", "\r\n").encode())
            assert c.command("CONFIG", "SET", parameter, ca.path("saved")) == "OK", name
            assert c.command("CONFIG", "SET", parameter, ca.path(name)) == "OK", name
        tls_parts.openssl("x509 -outform der -in %s -out %s" % (ca.path("ca.crt"), ca.path("der")))
        reply = c.command("CONFIG", "SET", "tls-ca-cert-file", ca.path("der"))
        assert "binary form" in reply.text, reply


def namesake(server, ca):
    """A certificate that is called like its authority is no damaged authority's."""
    ca.sign("namesake", ca, days=2, name="authority")
    with server.connect() as c:
        assert c.command("CONFIG", "SET", "tls-cert-file", ca.path("namesake.crt"),
                         "tls-key-file", ca.path("namesake.key")) == "OK"


def main():
    port = harness.free_port()
    server = harness.Kvstash()
    ca = Chain(os.path.join(server.dir, "ca"))
    server.options = [*ca.options(port), "--tls-ca-cert-file", ca.path("trusted.crt")]
    with server:
        server.expect_logged("a chain certificate that expired on ")
        assert shown(port, ca) == "server"
        refused(server, port, ca)
        assert server.command("CONFIG", "SET", "tls-cert-file", ca.path("server.crt"),
                              "tls-key-file", ca.path("server.key")) == "OK"
        as_windows_saves_it(server, ca)
        namesake(server, ca)


harness.run(main)
