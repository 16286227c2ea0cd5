#!/usr/bin/python3
"""maxclients-reserved keeps places for priority-subnets and the unix socket, and for nobody else:
with several workers, over TLS and IPv6, through moves, deaths and upgrades, and beside leader-port.

Applications connect from 127.0.0.1, and operators from other addresses of the loopback network."""
import contextlib
import os
import socket
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import own_sentinels  # noqa: E402
import successor  # noqa: E402
import tls_parts  # noqa: E402
import workers  # noqa: E402

FULL = harness.Error("ERR max number of clients reached")
OPERATOR = "127.0.0.9"


class Caller(harness.Connection):
    """From a chosen address of this machine; context: over TLS."""

    def __init__(self, port, source, context=None):  # pylint: disable=super-init-not-called
        to = "::1" if ":" in source else "127.0.0.1"
        self.sock = socket.create_connection((to, port), harness.REPLY_S, (source, 0))
        self.have = bytearray()
        if context:
            self.sock = context.wrap_socket(self.sock, server_hostname="localhost")


def admitted(connect):
    """A client that is served, or None. A refusal may come as a reset, and over TLS does."""
    c = None
    with contextlib.suppress(OSError, EOFError):
        c = connect()
        if c.command("PING") != FULL:
            return c
    if c:
        c.close()
    return None


def field(c, name):
    lines = c.command("INFO", "clients", "stats").decode().split()
    return next(int(line.split(":")[1]) for line in lines if line.startswith(name + ":"))


class Room(contextlib.ExitStack):
    """A server's clients. `admin` is an ordinary one, and the only one at first."""

    def __init__(self, server, admin):
        super().__init__()
        self.server, self.admin, self.clients = server, admin, []
        self.settle()

    def settle(self):
        """Until the server counts just these clients, also after one has moved or was closed."""
        self.server.wait_alone(self.admin, *self.clients)

    def set(self, limit, reserved, subnets):
        words = "maxclients", limit, "maxclients-reserved", reserved, "priority-subnets", subnets
        assert self.admin.command("CONFIG", "SET", *words) == "OK"

    def gets_in(self, connect):
        c = admitted(connect)
        if c:
            self.clients.append(self.enter_context(c))
        return c is not None

    def takes(self, n, source="127.0.0.1", port=None, context=None):
        """There are exactly n more places for this address."""
        def connect():
            return Caller(port or self.server.port, source, context)

        for _ in range(n):  # a refused client holds a place for a moment
            harness.wait_for("a place for " + source, lambda: self.gets_in(connect))
        self.settle()
        assert not self.gets_in(connect), "more than %d places for %s" % (n, source)

    def has_priority(self, n):
        harness.wait_for("%d with priority" % n,
                         lambda: field(self.admin, "connected_priority_clients") == n)


def the_last_places_are_for_operators(room):
    room.set(8, 3, OPERATOR)
    assert room.admin.command("CONFIG", "RESETSTAT") == "OK"
    room.takes(4)
    assert field(room.admin, "rejected_priority_connections") == 0
    room.server.expect_logged("maxclients-reserved keeps 3")
    harness.wait_for("the socket", lambda: room.gets_in(
        lambda: harness.Connection(path=room.server.dir + "/socket")))
    room.takes(2, OPERATOR)
    room.has_priority(3)
    assert field(room.admin, "rejected_connections") > field(
        room.admin, "rejected_priority_connections") >= 1
    assert room.admin.command("CONFIG", "RESETSTAT") == "OK"
    assert field(room.admin, "rejected_priority_connections") == 0


def operators_leave_applications_their_places(room):
    room.set(3, 2, OPERATOR)
    room.takes(2, OPERATOR)
    room.set(6, 2, "")  # the unix socket keeps the places, and the two keep their priority
    room.takes(3)
    room.has_priority(2)
    room.set(7, 99, OPERATOR)
    room.takes(0)
    room.takes(1, OPERATOR)


def subnets_have_their_bounds(room, port, context):
    for subnets, inside, outside in (("10.0.0.0/8, 127.0.0.8/30", "127.0.0.11", "127.0.0.12"),
                                     ("::/0,::ffff:127.0.1.0/121", "127.0.1.127", "127.0.1.128"),
                                     ("127.0.2.3/31  fd00::/8", "127.0.2.2", "127.0.2.1")):
        room.set(len(room.clients) + 2, 99, subnets)
        room.takes(0, outside, port, context)
        room.takes(1, inside, port, context)


def bad_values_change_nothing(room):
    room.set(10, 1, "::1,10.0.0.0/8")
    for bad in ("10.0.0.0/33", "::/129", "10.0.0.0/", "10.0.0.0/-1", "/8", "10.0.0", "localhost",
                "10.0.0.1:80", "[::1]", "1.1.1.1\0", "::1 x", "1" * 99, "100.100.100.100 " * 70):
        reply = room.admin.command("CONFIG", "SET", "priority-subnets", bad)
        assert isinstance(reply, harness.Error), bad
    assert room.admin.command("CONFIG", "GET", "priority-subnets")[1] == b"::1 10.0.0.0/8"


def priority_outlives_workers_and_programs(room):
    room.set(5, 0, OPERATOR)
    room.takes(4, OPERATOR)
    room.set(9, 5, "127.0.0.10")
    room.takes(3)
    room.takes(1, "127.0.0.10")
    room.set(12, 8, "127.0.0.10")
    for event in (lambda: workers.end(room.admin, 0), lambda: workers.end(room.admin, 1),
                  lambda: room.server.upgrade(harness.KVSTASH),
                  lambda: room.admin.command("CONFIG", "SET", "workers", 1)):
        event()
        room.takes(0)
        assert all(c.command("PING") == "PONG" for c in room.clients)
        room.has_priority(5)
    harness.wait_for("a place",
                     lambda: room.gets_in(lambda: Caller(room.server.port, "127.0.0.10")))


def clients_that_move_keep_their_places():
    """Such a client is in no worker's count for a moment. These move before each request."""
    before = os.environ.copy()
    os.environ["KVTEST_MOVES"] = "1"
    with harness.Kvstash() as server, server.connect() as admin, Room(server, admin) as room:
        os.environ.clear()
        os.environ.update(before)
        room.set(10, 2, OPERATOR)
        room.takes(7)
        for _ in range(150):
            for c in room.clients:
                c.send("PING")
            assert not room.gets_in(server.open_connection)
            assert all(c.read() == "PONG" for c in room.clients)
        room.set(100, 0, "")


def both_families():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        print("skipped: this machine has no IPv6")
        return
    with harness.Kvstash("--bind", "::1", "127.0.0.1", workers=1) as server, \
            server.connect() as admin, Room(server, admin) as room:
        room.set(2, 99, "")  # nobody could use the places, so none are kept
        room.takes(1)
        room.set(3, 99, "0.0.0.0/0 ::2/127")
        room.takes(0, "::1")
        room.takes(1, OPERATOR)
        room.set(4, 99, "::/127")
        room.takes(0, OPERATOR)
        room.takes(1, "::1")
        room.set(100, 0, "")


def the_log_warns_if_all_places_are_reserved():
    warning = "maxclients-reserved is not below maxclients"
    options = "--maxclients", 50, "--maxclients-reserved", 50, "--priority-subnets", "127.0.0.1"
    with harness.Kvstash(*options, workers=1) as server, server.connect() as admin:
        server.expect_logged(warning)
        for name, harmless, harmful in (("maxclients", 51, 50), ("maxclients-reserved", 49, 60),
                                        ("priority-subnets", "", "127.0.0.1")):
            since = len(server.read_log())
            for value in harmless, harmful, harmful:
                assert admin.command("CONFIG", "SET", name, value) == "OK"
            server.expect_logged("CONFIG SET: " + warning, since)
    assert server.log.count(warning) == 4


def leader_port_gets_no_reserved_place():
    """The forwarder connects from the same address as the operator."""
    with own_sentinels.single("priority-subnets 127.0.0.0/8 ::1") as pod, \
            contextlib.ExitStack() as stack:
        pod.start()
        own_sentinels.write(pod, "k", 1)
        assert pod.command("CONFIG", "SET", "maxclients", 40, "maxclients-reserved", 37) == "OK"

        def gets_in():
            c = admitted(lambda: harness.Connection(pod.leader_port))
            return c and stack.enter_context(c)

        for _ in range(3):
            harness.wait_for("a place", gets_in)
        assert not gets_in()
        assert pod.command("PING") == "PONG"


def main():
    tls_port = harness.free_port()
    server = successor.Upgradable("--worker-balance", "even")
    authority = tls_parts.Authority(server.dir)
    authority.issue("server")
    server.options += ["--unixsocket", server.dir + "/socket", "--tls-auth-clients", "no",
                       *authority.options(tls_port)]
    with server, server.connect() as admin:
        for case, *more in ((the_last_places_are_for_operators,),
                            (operators_leave_applications_their_places,),
                            (subnets_have_their_bounds, None, None),
                            (subnets_have_their_bounds, tls_port, authority.context()),
                            (bad_values_change_nothing,),
                            (priority_outlives_workers_and_programs,)):
            with Room(server, admin) as room:
                room.has_priority(0)
                harness.case(case, room, *more)
                room.set(100, 0, "")
    harness.case(clients_that_move_keep_their_places)
    harness.case(the_log_warns_if_all_places_are_reserved)
    harness.case(both_families)
    harness.case(leader_port_gets_no_reserved_place)


harness.run(main)
