#!/usr/bin/python3
"""test_tls_renewal.py - with tls-auto-reload-interval, servers and sentinels load renewed
certificates without a signal, keep the old ones while the files are unfit, and report the dates."""
import contextlib
import json
import os
import pathlib
import ssl
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import own_sentinels  # noqa: E402
import sentinels  # noqa: E402
import tls_parts  # noqa: E402
from replica_group import Member  # noqa: E402

LOADED, REFUSED = "certificate and key were reloaded", "TLS reload failed"
METRIC = "tls_certificate_expiry_timestamp_seconds"
LIFETIME = "tls_certificate_lifetime_seconds"
QUIET_S = 3.5  # enough for two readings


class Files(tls_parts.Authority):
    """Servers read the folder `live`, a link as in a mounted Secret."""

    def __init__(self, directory):
        super().__init__(directory)
        self.live = pathlib.Path(directory, "live")
        tls_parts.openssl(
            "genpkey -genparam -algorithm DH -pkeyopt group:ffdhe4096 -out " + self.path("dh"))
        self.mount()

    def read(self, name):
        return pathlib.Path(self.path(name)).read_bytes()

    def mount(self, days=2):
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.dir))
        self.issue("server", days)
        self.issue("client", days)
        for name in "server.crt", "server.key", "client.crt", "client.key", "ca.crt":
            (folder / name).write_bytes(self.read(name))
            os.utime(folder / name, (1, 1))
        os.symlink(folder, self.path("next"))
        os.rename(self.path("next"), self.live)

    def lines(self, port, interval=1):
        names = {"cert": "server.crt", "key": "server.key", "ca-cert": "ca.crt",
                 "client-cert": "client.crt", "client-key": "client.key"}
        return ["tls-port %d" % port, "tls-replication yes",
                "tls-auto-reload-interval %d" % interval, "tls-dh-params-file " + self.path("dh"),
                *("tls-%s-file %s" % (kind, self.live / name) for kind, name in names.items())]

    def dated(self, name, *days):
        """Another certificate for this key, valid between two days that count from now."""
        start, end = (
            time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + n * 86400)) for n in days)
        pathlib.Path(self.path("index")).write_bytes(b"")
        pathlib.Path(self.path("ca.cnf")).write_text(
            f"[x]\ndatabase={self.dir}/index\nserial={self.dir}/ca.srl\npolicy=p\n"
            "[p]\ncommonName=supplied\n")
        tls_parts.openssl(f"req -new -subj /CN=a -key {self.live}/{name}.key -out {self.dir}/csr")
        return tls_parts.openssl(
            f"ca -batch -notext -config {self.dir}/ca.cnf -name x -md sha256"
            f" -outdir {self.dir} -cert {self.dir}/ca.crt -keyfile {self.dir}/ca.key"
            f" -in {self.dir}/csr -startdate {start} -enddate {end}")

    def chain(self, name):
        """A certificate for the server's key, and the new intermediate that has signed it."""
        issuer = self.path(name)
        tls_parts.openssl(
            f"req -x509 -newkey {tls_parts.ON_P256} -nodes -subj /CN={name} -CA {self.dir}/ca.crt"
            f" -CAkey {self.dir}/ca.key -keyout {issuer}.key -out {issuer}.crt")
        return tls_parts.openssl(
            f"req -x509 -key {self.live}/server.key -subj /CN=a -CA {issuer}.crt"
            f" -CAkey {issuer}.key"), self.read(name + ".crt")

    def fact(self, name, option):
        said = tls_parts.openssl("x509 -noout " + option, self.read(name + ".crt"))
        return said.decode().strip().split("=")[1]

    def is_shown_at(self, *ports):
        newest = ssl.PEM_cert_to_DER_cert(self.read("server.crt").decode())
        for port in ports:
            try:
                with tls_parts.Connection(port, self.context("client")) as c:
                    c.command("PING")
                    if c.sock.getpeercert(True) != newest:
                        return False
            except (OSError, EOFError):
                return False
        return True


def counts(text, programs):
    return [p.server.read_log().count(text) for p in programs]


def unfit_files_change_nothing(files, programs, ports):
    files.issue("other")
    for name, content, reason in (
        ("server.crt", files.read("other.crt"), "server.key"),
        ("server.key", files.read("server.key")[:100], "server.key"),
        ("server.crt", files.read("server.crt") + files.read("ca.crt")[:200], "truncated"),
        ("server.key", None, "No such file"),
        ("client.crt", b"", "is empty"),
        ("ca.crt", b"", "ca.crt"),
        ("server.crt", files.dated("server", 100, 200), "not valid yet"),
        ("client.crt", files.dated("client", -200, -100), "has expired"),
    ):
        starts = [len(p.server.read_log()) for p in programs]
        (files.live / name).unlink()
        if content is not None:
            (files.live / name).write_bytes(content)
        harness.wait_for(reason, lambda: all(
            reason in p.server.read_log()[start:].partition(REFUSED)[2]
            for p, start in zip(programs, starts)))
        assert files.is_shown_at(*ports), reason
        if reason == "has expired":
            warnings = counts(REFUSED, programs)
            time.sleep(QUIET_S)
            assert counts(REFUSED, programs) == warnings, "the log repeats itself"
        (files.live / name).write_bytes(files.read(name))
    time.sleep(QUIET_S)
    assert not any(counts(LOADED, programs)), "the files are the same as before"


def dates_are_reported(files, server, pages):
    info = server.info("tls")
    for role in "server", "client", "ca":
        start = ssl.cert_time_to_seconds(files.fact(role, "-startdate"))
        end = ssl.cert_time_to_seconds(files.fact(role, "-enddate"))
        assert info["tls_%s_cert_serial" % role] == files.fact(role, "-serial")
        assert abs(int(info["tls_%s_cert_expires_in_seconds" % role]) + time.time() - end) < 600
        for prefix, port in zip(("kvstash_", "kvstash_sentinel_"), pages):
            values, _ = exporting.read_text(exporting.ask(port, "/metrics")[2], False)
            assert values[prefix + METRIC, (("certificate", role),)] == end
            assert values[prefix + LIFETIME, (("certificate", role),)] == end - start


def offer(files, programs, certificate, outcome):
    expected = [n + 1 for n in counts(outcome, programs)]
    (files.live / "server.crt").write_bytes(certificate)
    harness.wait_for(outcome, lambda: counts(outcome, programs) == expected)


def only_a_late_renewal_alarms(files, programs, pages):
    for days, is_late in ((-0.6, 0.4), False), ((-80, 10), False), ((-0.8, 0.2), True):
        assert not any(counts("certificate expires", programs))
        offer(files, programs, files.dated("server", *days), LOADED)
        for port in pages:
            alarms = json.loads(exporting.ask(port, "/status")[2])["alarms"]
            assert any("certificate expires" in alarm for alarm in alarms) == is_late, alarms
    harness.wait_for("the warnings", lambda: all(counts("certificate expires", programs)))


def a_new_intermediate_must_come_along(files, programs):
    (first, old), (second, new) = files.chain("old"), files.chain("new")
    offer(files, programs, first + old, LOADED)
    for incomplete in first, second, second + old:
        offer(files, programs, incomplete, "lacks its issuer")
    offer(files, programs, second + new, LOADED)


def links_use_a_new_authority(files, primary, ports):
    """Old and new certificates refuse each other, so each side must have loaded all files."""
    clients = [tls_parts.Connection(port, files.context("client")) for port in ports]
    assert [c.command("PING") for c in clients] == ["PONG"] * len(ports)
    files.renew()
    files.mount(days=60)
    harness.wait_for("new certificates", lambda: files.is_shown_at(*ports))
    assert [c.command("PING") for c in clients] == ["PONG"] * len(ports)
    for kind in "replica", "normal", "pubsub":
        primary.command("CLIENT", "KILL", "TYPE", kind)
    assert primary.command("SET", "k", "v") == "OK"
    harness.wait_for("the replica", lambda: clients[1].command("GET", "k") == b"v")
    harness.wait_for("the sentinel", lambda: b"name=sentinel" in primary.command("CLIENT", "LIST"))


def a_renewal_takes_little_time(files, programs, ports):
    """All sentinels of a group get it at once, and renew no lease while they check it."""
    pids = [p.process.pid for p in programs]
    before = harness.busy_s(pids)
    files.mount(days=60)
    harness.wait_for("new certificates", lambda: files.is_shown_at(*ports))
    assert harness.busy_s(pids) - before < len(pids)


def servers_and_a_sentinel(files):
    ports, pages = [harness.free_port() for _ in range(3)], [harness.free_port() for _ in range(2)]
    with contextlib.ExitStack() as stack:
        primary = Member("kvstash", *files.lines(ports[0]), "prometheus-listen %d" % pages[0])
        replica = Member("kvstash", *files.lines(ports[1]))
        at = type("At", (), {"address": "127.0.0.1", "port": ports[0]})
        for member, source in (primary, None), (replica, at):
            stack.callback(member.end)
            member.start(source)
        sentinel = sentinels.Sentinel(at, own=True, more=(
            *files.lines(ports[2]), "prometheus-listen %d" % pages[1],
            "engine http://127.0.0.1:%d" % harness.silent_port()))
        stack.callback(sentinel.end)
        programs = primary, replica, sentinel
        harness.case(unfit_files_change_nothing, files, programs, ports)
        harness.case(dates_are_reported, files, primary, pages)
        harness.case(links_use_a_new_authority, files, primary, ports)
        harness.case(dates_are_reported, files, primary, pages)
        assert counts(LOADED, programs) == [1, 1, 1]
        harness.case(a_renewal_takes_little_time, files, programs, ports)
        harness.case(only_a_late_renewal_alarms, files, programs, pages)
        harness.case(a_new_intermediate_must_come_along, files, programs)


def a_member_passes_the_interval_to_its_sentinel(files):
    port = harness.free_port()
    with own_sentinels.single(*files.lines(port, interval=0)) as pod:
        pod.start()
        ports = port, pod.sentinel_port
        harness.wait_for("the sentinel", lambda: files.is_shown_at(*ports))
        files.mount()
        time.sleep(QUIET_S)
        assert not any(map(files.is_shown_at, ports)), "0 means never"
        assert pod.command("CONFIG", "SET", "tls-auto-reload-interval", 1) == "OK"
        for _ in range(3):  # CONFIG SET itself also loads the files
            files.mount()
            harness.wait_for("new certificates", lambda: files.is_shown_at(*ports))
        assert pod.command("CONFIG", "SET", "tls-auto-reload-interval", 0) == "OK"

        def ignores_new_files():
            files.mount()
            time.sleep(QUIET_S)
            return not any(map(files.is_shown_at, ports))

        harness.wait_for("both stop reading", ignores_new_files)


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        files = Files(folder)
        harness.case(a_member_passes_the_interval_to_its_sentinel, files)
        servers_and_a_sentinel(files)
    with exporting.Exporting() as plain:
        assert set(plain.info("tls").values()) == {"none", "0"}
        assert not any(METRIC in name for name, _ in plain.metrics()[0])


harness.run(main)
