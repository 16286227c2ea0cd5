#!/usr/bin/python3
"""The previous release upgrades in place to this one, and clients of each kind stay connected.

The other tests of SIGUSR2 replace a program by a copy of itself. Here the new program reads the
connection table and the clients' records that another version has written.
"""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import own_sentinels  # noqa: E402
import released  # noqa: E402
import replica_pair  # noqa: E402
import successor  # noqa: E402

MB = 1 << 20
ENTRY = [b"1-1", [b"f", b"v"]]
LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 7 end)"

# A command that waits, the write that serves it, and its reply.
WAITS = [
    ("BLPOP list 0", "RPUSH list a", [b"list", b"a"]),
    ("BLMOVE from to LEFT LEFT 0", "RPUSH from a", b"a"),
    ("BZPOPMIN zset 0", "ZADD zset 1 a", [b"zset", b"a", b"1"]),
    ("XREAD BLOCK 0 STREAMS stream 0", "XADD stream 1-1 f v", [[b"stream", [ENTRY]]]),
    ("XREADGROUP GROUP g c BLOCK 0 STREAMS jobs >", "XADD jobs 1-1 f v", [[b"jobs", [ENTRY]]]),
]
# A subscription, a message for it, and what the subscriber reads.
LISTENS = [
    ("SUBSCRIBE news", "PUBLISH news a", [b"message", b"news", b"a"]),
    ("PSUBSCRIBE old*", "PUBLISH older a", [b"pmessage", b"old*", b"older", b"a"]),
    ("SSUBSCRIBE part", "SPUBLISH part a", [b"smessage", b"part", b"a"]),
]


def connect(server, *commands):
    c = server.connect()
    for reply in c.pipeline([command.split() for command in commands]):
        assert not isinstance(reply, harness.Error), reply
    return c


def connect_as_default(server, password, *commands):
    c = server.connect(greets=False)
    for reply in c.pipeline([("AUTH", password)] + [command.split() for command in commands]):
        assert reply == "OK", reply
    return c


def blocked(server, count):
    harness.wait_for("they wait", lambda: server.info("clients")["blocked_clients"] == str(count))


def listed(connection):
    """{id: the fields of CLIENT LIST that the client has chosen}, of clients with a name."""
    lines = connection.command("CLIENT", "LIST").decode().splitlines()
    clients = [dict(field.split("=", 1) for field in line.split()) for line in lines]
    chosen = "name", "addr", "db", "sub", "psub", "ssub", "multi", "resp", "user"
    return {c["id"]: [c[field] for field in chosen] for c in clients if c["name"]}


class Clients:
    """One client of each kind."""

    def __init__(self, server):
        self.server = server
        self.admin = connect(server, "CLIENT SETNAME admin", "XGROUP CREATE jobs g $ MKSTREAM")
        self.admin.pipeline([("SET", "large", b"x" * MB), ("FUNCTION", "LOAD", LIBRARY)])
        self.elsewhere = connect(server, "HELLO 3 SETNAME elsewhere", "SELECT 3", "HSET h f v")
        self.in_multi = connect(server, "CLIENT SETNAME multi", "MULTI", "INCR n")
        self.watches = connect(server, "CLIENT SETNAME watches", "WATCH w")
        self.tracks = connect(server, "HELLO 3 SETNAME tracks", "CLIENT TRACKING ON", "GET t")
        self.listeners = [connect(server, "CLIENT SETNAME listens", how[0]) for how in LISTENS]
        self.waiters = [connect(server, "CLIENT SETNAME waits") for _ in WAITS]
        for c, (command, _, _) in zip(self.waiters, WAITS):
            c.send(*command.split())
        self.half_sent, self.slow = server.connect(), server.connect()
        self.half_sent.send_raw(b"*2\r\n$4\r\nECHO\r\n$4\r\nha")
        self.slow.send("GETDEL", "large")
        harness.wait_for("it has run", lambda: self.admin.command("EXISTS", "large") == 0)
        blocked(server, len(WAITS))
        harness.wait_for("the list is up to date", self._is_listed)  # workers write it lazily
        self.before = listed(self.admin)

    def _is_listed(self):
        lines = self.admin.command("CLIENT", "LIST")
        counts = b" db=3 ", b" multi=1 ", b" sub=1 ", b" psub=1 ", b" ssub=1 "
        return all(count in lines for count in counts) and lines.count(b" resp=3") == 2

    def check(self):
        blocked(self.server, len(WAITS))
        harness.wait_for("all are listed as before", lambda: listed(self.admin) == self.before)
        for c, (_, command, reply) in zip(self.waiters + self.listeners, WAITS + LISTENS):
            self.admin.command(*command.split())
            assert c.read() == reply, command
        assert self.elsewhere.command("HGETALL", "h") == {b"f": b"v"}
        fails = [("MULTI",), ("INCR", "h"), ("EXEC",)]  # it has had no way to ask for rollbacks
        assert isinstance(self.elsewhere.pipeline(fails)[-1], list)
        self.elsewhere.command("CLIENT", "ROLLBACK-ON-ERROR", "ON")
        assert self.elsewhere.pipeline(fails)[-1].text.startswith("EXECABORT")
        assert self.in_multi.pipeline([("INCR", "n"), ("EXEC",)]) == ["QUEUED", [1, 2]]
        watched = self.watches.pipeline([("MULTI",), ("EXEC",)])
        assert watched == ["OK", []]
        assert self.tracks.read() == [b"invalidate", None]
        self.half_sent.send_raw(b"lf\r\n")
        assert self.half_sent.read() == b"half"
        assert self.slow.read() == b"x" * MB
        assert self.admin.command("FCALL", "f", 0) == 7


def upgrade_from(program):
    server = successor.Upgradable("--appendonly", "yes", program=program)
    server.announced = None
    with server:
        if "does not let processes share" in server.read_log():
            raise harness.Skip("here connections end with their worker: the log says why")
        clients = Clients(server)
        counters = [successor.Counter(server, 0), successor.Newcomer(server, 1)]
        for counter in counters:
            counter.start()
        harness.wait_for("they count", lambda: all(c.count for c in counters))
        server.upgrade(harness.KVSTASH)
        assert server.info("server")["kvstash_version"] == successor.VERSION
        successor.check(counters, server)
        clients.check()


def confirmed_writes_stay(program):
    """Their replies wait for a replica. In the second upgrade workers have borrowed its link."""
    server = successor.Upgradable(program=program)
    server.announced = None
    with server, harness.Kvstash() as replica:
        if "does not let processes share" in server.read_log():
            raise harness.Skip("here connections end with their worker: the log says why")
        replica_pair.follow(replica, server)
        server.spread_clients()
        with harness.settings({"write-quorum": 2}, server):
            counters = [successor.Counter(server, number) for number in range(3)]
            for counter in counters:
                counter.start()
            for _ in range(2):
                successor.wait_for_progress(counters)
                server.upgrade(harness.KVSTASH)
            successor.wait_for_progress(counters)
            successor.check(counters, replica)
        replica_pair.same_data(server, replica)
        assert replica.read_log().count("bytes; loading them") == 1, "another full sync"


def users_stay(program):
    """The region may also hold the users of an earlier life, which must not come back."""
    def log_in(password):
        with server.connect(greets=False) as c:
            return c.command("AUTH", "shop", password) == "OK"

    server = successor.Upgradable("--requirepass", "old", program=program, check=False)
    server.announced = None
    with server:
        connect_as_default(server, "old", "ACL SETUSER shop on >earlier").close()
        server.kill_everything()
        server.start()
        server.upgrade(harness.KVSTASH)
        assert not log_in("earlier")
        server.stop()
        server.replace(program)
        server.start()
        changes = "ACL SETUSER shop on >s +ping", "ACL SETUSER default resetpass >new"
        connect_as_default(server, "old", *changes).close()
        with server.connect(greets=False) as shop:
            assert shop.command("AUTH", "shop", "s") == "OK"
            server.upgrade(harness.KVSTASH)
            assert shop.command("PING") == "PONG" and log_in("s")
        connect_as_default(server, "new").close()


def failed_upgrade_goes_back(program):
    """The new workers have stored values of many sizes by then."""
    def store(prefix):
        with server.connect() as c:
            replies = c.pipeline([("SET", prefix + str(n), "v" * n) for n in range(40, 2000, 9)])
            assert set(replies) == {"OK"}, set(replies)
            assert c.command("SADD", prefix, *range(10000)) == 10000
            for key, items in ((":ids", range(10000, 12000)), (":texts", ["t" * 200] * 100)):
                assert c.command("RPUSH", prefix + key, *items) == len(items)
            assert c.command("HSET", prefix + ":hash", *range(600)) == 300
            scored = [word for i in range(100) for word in (i, "m%050d" % i)]
            assert c.command("ZADD", prefix + ":wide", *scored) == 100
            return c.command("DEBUG", "DIGEST")

    server = successor.Upgradable("--maxmemory", "64mb", program=program)
    server.announced = None
    with server:
        hanging = os.path.join(server.dir, "hanging")
        successor.make(hanging, successor.CHECK, handover_end="hang")
        server.replace(hanging)
        server.process.send_signal(signal.SIGUSR2)
        server.says("found and recovered")
        digest = store("a")
        crashes.expect("SIGSEGV", server.process.pid)
        server.process.send_signal(signal.SIGSEGV)
        server.says("Ready to accept connections", 2)
        assert successor.TOOK_OVER not in server.read_log()
        assert server.command("DEBUG", "DIGEST") == digest
        server.check_region()
        server.upgrade(harness.KVSTASH)
        store("b")
        assert server.command("SADD", "a", 0, "new") == 1
        assert server.command("SDIFF", "a", "b") == [b"new"]
        assert server.command("HINCRBY", "a:hash", 598, 1) == 600
        assert server.command("RPUSH", "a:ids", *range(12000, 14000)) == 4000
        assert server.command("LRANGE", "a:ids", 0, -1) == [b"%d" % i for i in range(10000, 14000)]


def a_member_goes_back_and_forth(old):
    """The old server gets back clients that the new one has saved, and starts the new sentinel."""
    with own_sentinels.single() as pod:
        pod.program = successor.install(pod.dir, old)
        pod.start()
        own_sentinels.write(pod, "k", 1)
        with pod.log_in(pod.port) as blocked:
            blocked.send("BLPOP", "jobs", 0)
            successor.fail_upgrade(pod.dir, pod.process, pod.server.read_log)
            own_sentinels.write(pod, "k", 2)
            successor.install(pod.dir, successor.CHECK)
            pod.upgrade()
            own_sentinels.write(pod, "k", 3)
            assert pod.command("RPUSH", "jobs", "a") == 1 and blocked.read() == [b"jobs", b"a"]


def main():
    for case in (confirmed_writes_stay, a_member_goes_back_and_forth, failed_upgrade_goes_back,
                 upgrade_from, users_stay):
        harness.case(case, released.previous())


harness.run(main)
