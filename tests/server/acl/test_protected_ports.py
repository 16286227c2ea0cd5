#!/usr/bin/python3
"""test_protected_ports.py - a sentinel's port and the cluster bus are no more open than the servers
behind them. In the test's own network, further addresses stand for other machines."""
import contextlib
import os
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402
from own_sentinels import single  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

LOCAL = "127.0.0.1"
FAR, *MACHINES = ("192.0.2.%d" % n for n in range(1, 5))  # for documentation (RFC 5737)
BUS = 17000
DEFAULT = "user default on >secret ~* &* +@all"


def ask(source, port, *commands, address=LOCAL):
    """Returns the last reply, or the first word of an error. None: the port is closed."""
    with contextlib.suppress(ConnectionError), harness.Connection(port, address=address) as c:
        c.sock.close()
        c.sock = socket.create_connection((address, port), harness.REPLY_S, (source, 0))
        reply = [c.command(*command.split()) for command in commands][-1]
        return reply.text.split()[0] if isinstance(reply, harness.Error) else reply
    return None


def expect_pings(port, local, far):
    harness.wait_for(f"{local} and {far}",
                     lambda: [ask(at, port, "PING") for at in (LOCAL, FAR)] == [local, far])


@contextlib.contextmanager
def started(*lines):
    server = Member("kvstash", *lines)
    try:
        server.spawn()
        harness.wait_for("its start", lambda: harness.READY in server.server.read_log())
        yield server
    finally:
        server.end()


def node(*lines):
    return started("cluster-enabled yes", f"cluster-port {BUS}", *lines)


def follows_its_server(server, port):
    expect_pings(port, "PONG", "DENIED")
    with server.connect() as c:
        for command, local, far in (
            ("CONFIG SET protected-mode no", "PONG", "PONG"),
            ("ACL SETUSER default >secret", "DENIED", "DENIED"),
            ("CONFIG SET masterauth secret protected-mode yes", "NOAUTH", "NOAUTH"),
        ):
            assert c.command(*command.split()) == "OK"
            expect_pings(port, local, far)
    assert ask(FAR, port, "AUTH secret", "ACL USERS") == [b"default"]


def the_bus_follows_its_server():
    with node("protected-mode yes") as server:
        follows_its_server(server, BUS)


def a_groups_sentinel_follows_its_server():
    with single('requirepass ""', "protected-mode yes") as pod:
        pod.password = ""
        pod.start()
        follows_its_server(pod, pod.sentinel_port)


def a_password_in_a_user_line_closes_the_bus():
    with node(DEFAULT):
        harness.wait_for("the bus", lambda: ask(FAR, BUS, "PING"))
        expect_pings(BUS, "DENIED", "DENIED")
        assert ask(FAR, BUS, "AUTH default anything") == "DENIED"


class Separate(Sentinel):
    """It has the default of protected-mode, unless `more` has a line."""

    def start(self):
        with open(self.file, "w", encoding="utf-8") as f:
            f.write(self.first.replace("protected-mode no\n", "", 1))
        super().start()


@contextlib.contextmanager
def watching(server, at, *lines, address=LOCAL):
    place = types.SimpleNamespace(address=address, enter=())
    sentinel = Separate(types.SimpleNamespace(address=at, port=server.port), place, True, lines)
    try:
        harness.wait_for("its start", lambda: "serves on port" in sentinel.log())
        yield sentinel
    finally:
        sentinel.end()


def others_can_only_ask_a_sentinel_that_guards_something():
    change = f"SENTINEL SET {NAME} quorum 2"
    password = f"sentinel auth-pass {NAME} secret"
    with started(f"bind {LOCAL} {MACHINES[0]}") as server:
        for at, lines, reply in (
            (MACHINES[0], [password], "DENIED"),
            (MACHINES[0], ["protected-mode yes"], "DENIED"),
            (LOCAL, [], "DENIED"),
            (MACHINES[0], [], "OK"),
            (MACHINES[0], [password, "protected-mode no"], "OK"),
        ):
            with watching(server, at, *lines) as sentinel:
                assert ask(FAR, sentinel.port, change) == reply, lines
                assert ask(LOCAL, sentinel.port, change) == "OK"
                primary = ask(FAR, sentinel.port, f"SENTINEL GET-MASTER-ADDR-BY-NAME {NAME}")
                assert primary == [at.encode(), b"%d" % server.port]
        with watching(server, LOCAL, password, "user admin on >own +@all") as sentinel:
            port = sentinel.port
            for command in ("HELLO 3", "CLIENT SETNAME app", "INFO", "ROLE", "SENTINEL MASTERS",
                            f"SENTINEL REPLICAS {NAME}", f"SENTINEL SENTINELS {NAME}",
                            f"SENTINEL CKQUORUM {NAME}", "SUBSCRIBE +switch-master"):
                assert ask(FAR, port, command) not in (None, "DENIED"), command
            for command in ("SENTINEL ENGINE", f"SENTINEL GREET {NAME} {FAR}:1", "ACL LIST",
                            "PUBLISH __sentinel__:hello x", "SENTINEL CONFIG GET *", "SHUTDOWN"):
                assert ask(FAR, port, command) == "DENIED", command
            for login, reply in (("secret", "OK"), ("copier secret", "OK"), ("admin own", "OK"),
                                 ("secre", "DENIED"), ("default anything", "DENIED")):
                assert ask(FAR, port, "AUTH " + login, change) == reply, login
            assert "b'count', 2" in str(ask(LOCAL, port, "ACL LOG")), "both wrong guesses"


def guarding_sentinels_find_each_other(is_behind_nat):
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(started("requirepass secret"))
        group = [
            stack.enter_context(watching(
                server, LOCAL, f"sentinel auth-pass {NAME} secret", f"sentinel announce-ip {at}",
                f"bind-source-addr {FAR if is_behind_nat else at}",
                f"engine-port {27000 + n}", address=at))
            for n, at in enumerate(MACHINES)]
        harness.wait_for("one etcd", lambda: all(s.votes() for s in group), 180)
        for sentinel in group:
            at = sentinel.address
            assert ask(FAR, sentinel.port, "SENTINEL ENGINE", address=at) == "DENIED"
            assert ask(at, sentinel.port, "SENTINEL FLUSHCONFIG", address=at) == "OK"


def a_sentinel_of_one_group_gets_no_password_of_another():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with started("requirepass secret") as server, server.connect() as c:
        assert c.command("AUTH", "secret") == "OK"
        for other in "secret", "private":
            lines = (f"sentinel auth-pass {NAME} secret", f"sentinel monitor other {LOCAL} 1 2",
                     f"sentinel auth-pass other {other}")
            with socket.create_server((LOCAL, 0)) as peer, watching(server, LOCAL, *lines):
                hello = (LOCAL, peer.getsockname()[1], "f" * 40, 0, NAME, LOCAL, server.port, 0)
                publish = "PUBLISH", "__sentinel__:hello", ",".join(map(str, hello))
                harness.wait_for("its connection", lambda: c.command(*publish) and select.select(
                    [peer], [], [], 0.5)[0])
                with peer.accept()[0] as link:
                    assert (b"AUTH" in link.recv(999)) == (other == "secret")


def a_late_handshake_needs_a_new_password():
    port = harness.free_port()
    with tempfile.TemporaryDirectory() as top:
        ca = tls_parts.Authority(top)
        ca.issue("server")
        with (harness.Kvstash(*ca.options(port), "--tls-auth-clients", "no") as server,
              socket.create_connection((LOCAL, port), harness.REPLY_S, (FAR, 0)) as early):
            harness.wait_for("its accept", lambda: FAR.encode() in server.command("CLIENT", "LIST"))
            with server.connect() as c, harness.settings({"requirepass": "secret"}, c):
                with ca.context().wrap_socket(early, server_hostname="localhost") as late:
                    late.sendall(b"PING\r\n")
                    assert late.recv(7) == b"-NOAUTH"


def main():
    if sys.argv[1:] != ["--apart"]:
        if subprocess.call(["unshare", "-n", "true"], stderr=subprocess.DEVNULL) != 0:
            raise harness.Skip("protected mode needs a network of its own (unshare -n)")
        subprocess.run(["unshare", "-n", sys.executable, __file__, "--apart"], check=True)
        return
    for words in "link set lo up", *(f"addr add {at}/32 dev lo" for at in (FAR, *MACHINES)):
        subprocess.run(["ip", *words.split()], check=True)
    harness.case(a_late_handshake_needs_a_new_password)
    harness.case(the_bus_follows_its_server)
    harness.case(a_groups_sentinel_follows_its_server)
    harness.case(a_password_in_a_user_line_closes_the_bus)
    harness.case(others_can_only_ask_a_sentinel_that_guards_something)
    harness.case(guarding_sentinels_find_each_other, False)
    harness.case(guarding_sentinels_find_each_other, True)
    harness.case(a_sentinel_of_one_group_gets_no_password_of_another)


harness.run(main)
