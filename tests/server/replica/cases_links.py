"""cases_links.py - links that break anywhere, replicas that read slowly or stop, and
primaries that say what a replica cannot take: writers go on, what can go on does, and what cannot
is told."""
import contextlib
import errno
import os
import random
import signal
import socket
import threading
import time

import aof_server
import harness
import replica_pair as pair

CUTS = 8  # of one link


def cut_links(s):
    """In the middle of a command, of a transaction, of a value."""
    primary, replica = s.begin_anew().ours, s.second
    pair.cut_again_and_again(replica, primary, primary.port, random.Random(CUTS), CUTS)


def follow_once(replica, primary):
    """Through a proxy that breaks within the next transaction, and lets nobody through again."""
    proxy = pair.Proxy(primary.port)
    replica.command("REPLICAOF", "127.0.0.1", proxy.listener.getsockname()[1])
    pair.wait_for_all(replica, primary)
    return proxy


def cut_transaction(s):
    """Two servers have half a transaction when their primary is gone. One leads then, the other
    follows it, and their own replicas, which have been sent that half, go on without a copy:
    nobody ever runs it."""
    primary, a, behind_a = s.begin_anew().ours, s.second, s.redis
    with harness.Kvstash() as b, harness.Kvstash() as behind_b:
        proxies = [follow_once(a, primary), follow_once(b, primary)]
        for server, middle in (behind_a, a), (behind_b, b):
            assert server.command("REPLICAOF", "127.0.0.1", middle.port) == "OK"
            pair.wait_for_all(server, primary)
        for proxy in proxies:
            proxy.listener.close()
            proxy.after = 50000
        with primary.connect() as c:
            c.pipeline([("MULTI",), ("SET", "half", 1), ("SET", "large", "v" * 100000), ("EXEC",)])
        harness.wait_for("both cuts", lambda: all(proxy.cuts for proxy in proxies))
        assert a.command("REPLICAOF", "NO", "ONE") == "OK"
        assert a.command("SET", "after", 1) == "OK"
        assert b.command("REPLICAOF", "127.0.0.1", a.port) == "OK"
        for server in b, behind_a, behind_b:
            pair.wait_for_all(server, a)
            assert server.command("MGET", "half", "after") == [None, b"1"], server.name
            pair.same_data(server, a)
        assert [pair.full_copies(s) for s in (primary, a, b)] == [2, 1, 1]
        for server in b, behind_a, behind_b:
            server.command("REPLICAOF", "NO", "ONE")


def cut_copy(s):
    """The old data stay, and the next copy is whole."""
    primary, replica = s.begin_anew().ours, s.second
    replica.command("SET", "old", "data")
    primary.command("DEBUG", "POPULATE", 50000, "key", 100)
    proxy = pair.Proxy(primary.port)
    proxy.after = 1000000
    replica.command("REPLICAOF", "127.0.0.1", proxy.listener.getsockname()[1])
    harness.wait_for("a cut", lambda: proxy.cuts == 1)
    old = replica.command("GET", "old")  # the next copy may have come by now
    assert old in (b"data", None) or old.text.startswith("LOADING"), old
    pair.wait_for_all(replica, primary)
    pair.same_data(primary, replica)
    replica.command("REPLICAOF", "NO", "ONE")
    proxy.listener.close()


def ask_for_copy(server):
    c = server.connect()
    c.send("PSYNC", "?", "-1")
    return c


def slow_replica(_):
    """It asks for a copy, and reads nothing; the region is nearly full. Writers notice nothing, and
    maxmemory neither."""
    limits = ("--maxmemory", 40 << 20, "--client-output-buffer-limit", "replica 16mb 16mb 60")
    with harness.Kvstash(*limits, region_size=64 << 20) as server:
        slow, most = ask_for_copy(server), 0
        harness.wait_for("its copy", lambda: b"FULLRESYNC" in slow.sock.recv(4096, socket.MSG_PEEK))
        with server.connect() as c:
            for turn in range(30):
                replies = c.pipeline([("SET", "k%d" % i, "%d" % turn * 10000) for i in range(300)])
                assert set(replies) == {"OK"}, set(replies)
                memory = server.info("memory")
                most = max(most, int(memory["mem_replication_backlog"]))
                assert int(memory["used_memory"]) > int(memory["mem_replication_backlog"])
            assert c.command("DBSIZE") == 300, "keys were evicted for the stream"
        harness.wait_for(
            "the end of the slow follower",
            lambda: server.info("replication")["connected_slaves"] == "0",
        )
        assert 4 << 20 < most < 64 << 20, most
        slow.close()


def stopped_replica(s):
    """All its processes stand still for a while."""
    primary, replica = s.begin_anew().ours, s.second
    pair.follow(replica, primary)
    copies = pair.full_copies(primary)
    processes = [replica.process.pid] + harness.children_of(replica.process.pid)
    with pair.Load(primary):
        for p in processes:
            harness.suspend(p)
        time.sleep(1)
        for p in reversed(processes):
            os.kill(p, signal.SIGCONT)
        time.sleep(0.2)
    pair.wait_for_all(replica, primary)
    pair.same_data(primary, replica)
    assert pair.full_copies(primary) == copies
    replica.command("REPLICAOF", "NO", "ONE")


def many_askers(s):
    """Each wants a copy and goes; more than there are places come at once. When the server has
    seen that they have gone, the next one gets its copy."""

    def is_copied():
        with contextlib.suppress(EOFError, ConnectionError), ask_for_copy(server) as c:
            while not (line := c._line(0)[0].strip()):
                del c.have[:1]
            return line.startswith(b"+FULLRESYNC")
        return False

    server = s.begin_anew().ours
    server.command("DEBUG", "POPULATE", 1000)
    for _ in range(3):
        askers = [ask_for_copy(server) for _ in range(80)]
        for c in askers:
            c.close()
    harness.wait_for("their end", lambda: server.info("replication")["connected_slaves"] == "0")
    harness.wait_for("a copy", is_copied)


class Mock:
    """A primary that answers PSYNC with these bytes, again and again."""

    def __init__(self, copy, lacks=0):
        self.copy, self.lacks, self.asked, self.said = copy, lacks, 0, b""
        self.listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                link = self.listener.accept()[0]
                with contextlib.suppress(OSError), link:
                    self.serve(link)

    def serve(self, link):
        said = b"+"
        while said and b"PSYNC" not in said:
            said = link.recv(4096)
            self.said += said
            link.sendall(b"+OK\r\n" * sum(map(said.count, (b"PING", b"REPLCONF", b"INFO"))))
        self.asked += 1
        length = len(self.copy) + self.lacks
        link.sendall(b"+FULLRESYNC %s 100\r\n$%d\r\n%s" % (b"a" * 40, length, self.copy))
        while link.recv(4096):
            pass


def follow_mock(replica, copy, why):
    """The link stops, says why, and is tried again, later each time; the old data stay."""
    mock = Mock(copy)
    replica.command("REPLICAOF", "127.0.0.1", mock.listener.getsockname()[1])
    replica.expect_logged(why)
    harness.wait_for("another try", lambda: mock.asked > 1)
    time.sleep(1)
    assert mock.asked < 9, "%d copies in a second" % mock.asked
    assert replica.info("replication")["master_link_status"] == "down"
    assert replica.command("GET", "old") == b"data"
    assert harness.encode("REPLCONF", "version", "9.0.0") in mock.said, "Valkey asks for it"
    replica.command("REPLICAOF", "NO", "ONE")
    copy = os.path.join(replica.dir, "kvstash-leader.rdb")
    assert not os.path.exists(copy) or os.stat(copy).st_size == 0, "it fills the disk"
    mock.listener.close()


def half_a_copy(s):
    """It takes no room on the disk when the link has ended."""
    replica = s.begin_anew().ours
    mock = Mock(b"REDIS0010" + bytes(100000), lacks=1)
    path = os.path.join(replica.dir, "kvstash-leader.rdb")
    replica.command("REPLICAOF", "127.0.0.1", mock.listener.getsockname()[1])
    harness.wait_for("what comes", lambda: os.path.exists(path) and os.stat(path).st_size > 99999)
    assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
    assert os.stat(path).st_size == 0
    mock.listener.close()


def a_slow_library(s):
    """The time limit of FUNCTION LOAD is for clients: a replica may be slower than its primary."""
    def library(turns):
        return "#!lua name=app\nfor i = 1, %d do end\n%s" % (turns, register)

    register = "redis.register_function('one', function() return 1 end)"
    replica, turns = s.begin_anew().ours, 1 << 22
    while replica.command("FUNCTION", "LOAD", "REPLACE", library(turns)) == b"app":
        turns *= 3
    stream = harness.encode("FUNCTION", "LOAD", library(turns)) + harness.encode("SET", "k", "v")
    mock = Mock(b"REDIS0010\xff" + bytes(8) + stream, lacks=-len(stream))
    replica.command("REPLICAOF", "127.0.0.1", mock.listener.getsockname()[1])
    harness.wait_for("the stream", lambda: replica.command("GET", "k") == b"v")
    assert mock.asked == 1
    assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
    assert replica.command("FUNCTION", "FLUSH") == "OK"
    mock.listener.close()


def foreign_primaries(s):
    with harness.Kvstash("--databases", 4, "--replica-read-only", "no") as replica:
        replica.command("SET", "old", "data")
        follow_mock(replica, b"REDIS0099" + b"\xff" * 9, "cannot be loaded")
        follow_mock(
            replica, b"REDIS0010\x07" + b"\x81" + b"\x00" * 8 + b"\xff" * 9, "cannot be loaded"
        )
        follow_mock(replica, b"REDIS0010\xfe\x09\x00\x01k\x01v\xff" + b"\x00" * 8, "database 9")
        assert replica.command("SET", "old", "new") == "OK"
        more_databases(replica, s.begin_anew().ours)
        errors_cost_copies(replica, s.redis)


def link_error(replica):
    """Why its link is down. With each new try it is up for a moment."""
    seen = {}

    def is_down():
        seen.update(replica.info("replication"))
        return seen["master_link_status"] == "down"

    harness.wait_for("a broken link", is_down)
    return seen["master_link_error"]


def more_databases(replica, primary):
    """The copy can be loaded, and the stream goes where this server has nothing."""
    pair.follow(replica, primary)
    with primary.connect() as c:
        c.command("SELECT", 9)
        c.command("SET", "far", "away")
    replica.expect_logged("a replicated command cannot be run: 'SELECT'")
    link_error(replica)
    assert replica.command("GET", "far") is None
    replica.command("REPLICAOF", "NO", "ONE")


def errors_cost_copies(replica, primary):
    """What fails at the replica alone is not passed over: it undoes its transaction and costs a
    full copy, as often as it comes."""
    primary.command("SET", "k", "old")
    pair.follow(replica, primary)
    with primary.connect() as c:
        c.pipeline(
            [
                ("MULTI",),
                ("SET", "j", 1),
                ("SELECT", 9),
                ("SET", "k", "far"),
                ("EXEC",),
                ("SELECT", 0),
                ("SET", "later", 1),
            ]
        )
    replica.expect_logged("'EXEC' failed with an error: ERR DB index is out of range")
    time.sleep(2)
    assert replica.command("MGET", "k", "j", "later") == [b"old", None, None]
    assert link_error(replica)
    primary.command("FLUSHALL")
    replica.command("REPLICAOF", "NO", "ONE")
    pair.follow(replica, primary)
    copies = pair.full_copies(primary)
    assert replica.command("SET", "n", "own") == "OK"
    assert primary.command("INCR", "n") == 1
    replica.expect_logged("'INCR' failed with an error: ERR value is not an integer")
    pair.wait_for_all(replica, primary)
    pair.same_data(primary, replica)
    assert pair.full_copies(primary) == copies + 1
    assert replica.command("SET", "n", "own") == "OK"
    assert primary.command("INCR", "n") == 2
    primary.command("SET", "later", 1)
    pair.wait_for_all(replica, primary)
    assert pair.full_copies(primary) == copies + 2
    pair.same_data(primary, replica)
    replica.command("REPLICAOF", "NO", "ONE")


def change_of_primary(s):
    """Replicas of one primary have the same stream: one goes on at the other without a copy, and
    the stream keeps its name."""
    primary, middle = s.begin_anew().ours, s.second
    with harness.settings({"repl-backlog-ttl": 1}, middle), harness.Kvstash() as last:
        pair.follow(middle, primary)
        pair.follow(last, primary)
        with pair.at_rest(primary, middle, last):
            last.command("REPLICAOF", "127.0.0.1", middle.port)
            last.expect_logged("replicating from 127.0.0.1:%d" % middle.port)
        pair.wait_for_all(last, primary)
        assert pair.full_copies(middle) == 0
        last.command("REPLICAOF", "NO", "ONE")
        ask_for_copy(middle).close()
        time.sleep(3)  # more than repl-backlog-ttl
        assert (
            middle.info("replication")["master_replid"]
            == primary.info("replication")["master_replid"]
        )
        middle.command("REPLICAOF", "NO", "ONE")


def endless_line(s):
    """Something else listens where the primary should be."""
    replica = s.begin_anew().ours
    with socket.create_server(("127.0.0.1", 0)) as other:
        replica.command("REPLICAOF", "127.0.0.1", other.getsockname()[1])
        link = other.accept()[0]
        with contextlib.suppress(ConnectionError), link:
            for _ in range(100):
                link.sendall(b"x" * 65536)
                time.sleep(0.01)
        replica.expect_logged("reply line is longer than")
        replica.command("REPLICAOF", "NO", "ONE")


def killed_in_load(s):
    """CLIENT KILL ends the link while the copy is loaded: the next one goes on, and no process
    dies."""
    primary = s.begin_anew().ours
    # one that has led needs its persister to follow
    with harness.Kvstash("--worker-timeout", 20000) as replica:
        primary.command("SET", "k", 1)
        before = replica.info("processes")
        persister = int(before["persister"].split("pid=")[1].split(",")[0])
        harness.suspend(persister)
        try:
            replica.command("REPLICAOF", "127.0.0.1", primary.port)
            replica.expect_logged("loading them")
            assert replica.command("CLIENT", "KILL", "TYPE", "master") == 1
            time.sleep(0.3)
        finally:
            os.kill(persister, signal.SIGCONT)
        pair.wait_for_all(replica, primary)
        pair.same_data(primary, replica)
        for process in "persister", "replicator":
            assert (
                replica.info("processes")[process].split(",")[0] == before[process].split(",")[0]
            ), (process + " died")
        replica.command("REPLICAOF", "NO", "ONE")


def a_copy_that_a_successor_loads(s):
    """The persister dies when it is to load the copy: the log does not go on behind the old
    data."""
    primary = s.begin_anew().ours
    options = "--worker-timeout", 20000, "--appendonly", "yes"
    with harness.Kvstash(*options) as replica:
        primary.command("SET", "new", 1)
        replica.command("SET", "old", 1)
        persister = pair.pids(replica)["persister"]
        harness.suspend(persister)
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        replica.expect_logged("loading them")
        os.kill(persister, signal.SIGKILL)
        pair.wait_for_all(replica, primary)
        # an end before that keeps the region, and the next start would not read the log
        harness.wait_for("the new log", lambda: aof_server.rewritten(replica))
        replica.stop()
        replica.start()
        assert replica.command("MGET", "new", "old") == [b"1", None]


def too_small(s):
    """A replica that cannot hold the data says so, and is empty or has the old ones."""
    primary = s.begin_anew().ours
    with harness.Kvstash(region_size=64 << 20) as replica:
        replica.command("SET", "old", "data")
        primary.command("DEBUG", "POPULATE", 100000, "key", 1000)
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        replica.expect_logged("cannot be loaded")
        assert replica.info("replication")["master_link_status"] == "down"
        harness.wait_for("an honest answer", lambda: replica.command("DBSIZE") in (0, 1))
        primary.command("FLUSHALL")
        pair.wait_for_all(replica, primary)
        pair.same_data(primary, replica)
        replica.command("REPLICAOF", "NO", "ONE")


def no_place_for_files(s):
    """A primary that can write no file gives full copies all the same."""
    replica = s.begin_anew().second
    with aof_server.Tapped() as primary:
        primary.command("DEBUG", "POPULATE", 10000)
        primary.tap.arm(["open"], error=errno.EROFS, match="*temp-*.rdb")
        pair.follow(replica, primary)
        assert primary.tap.failed, "the copy found a place"
        primary.tap.disarm()
        pair.same_data(primary, replica)
        primary.expect_logged("(in memory)")
        replica.command("REPLICAOF", "NO", "ONE")


def passwords(s):
    """Of a user who may only what a replica needs; a wrong one is told, and may be mended."""
    primary, replica = s.begin_anew().ours, s.second
    with harness.settings({"masteruser": "link", "masterauth": "not-this-one"}, replica):
        primary.command("ACL", "SETUSER", "link", "on", ">right", "+psync", "+replconf", "+ping")
        primary.command("ACL", "SETUSER", "default", "nopass")
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        replica.expect_logged("it refuses masterauth")
        assert "not-this-one" not in replica.read_log()
        replica.command("CONFIG", "SET", "masterauth", "right")
        pair.wait_for_all(replica, primary)
        replica.command("REPLICAOF", "NO", "ONE")


CASES = (
    cut_links, cut_transaction, cut_copy, half_a_copy, slow_replica, stopped_replica, many_askers,
    foreign_primaries, change_of_primary, endless_line, killed_in_load,
    a_copy_that_a_successor_loads,
    too_small, no_place_for_files, a_slow_library,
    passwords,
)  # fmt: skip
