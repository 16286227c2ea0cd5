#!/usr/bin/python3
"""test_auto_quorum.py - write-quorum auto under sentinels: a healthy replica stays in sync, a lost
one pauses writes briefly, and a server says why it does without a list."""
import contextlib
import os
import shutil
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import contained  # noqa: E402
import counts  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402
from managed import state  # noqa: E402
from replica_group import Member, follows, freeze  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402
from successor import TOOK_OVER  # noqa: E402

AUTO = "save 3600 1", "busy-reply-threshold 300"
READS_FOR_EVER = "redis.call('get', KEYS[1]) while true do end"
SHORT_S = 2  # below the limit for lag, with room for a busy machine
LONG_S = 0.8  # more than the silence that drops a replica
LONG_MEMBERS = 50000


def facts(member):
    with contextlib.suppress(OSError, EOFError):
        return member.info()
    return {}


def ask(member, *words):
    with contextlib.suppress(EOFError, ConnectionError):  # a new role closes its clients
        return member.command(*words)
    return None


def shows(member, **wanted):
    wanted = {"write_quorum_" + name: str(value) for name, value in wanted.items()}
    harness.wait_for("INFO shows %s" % wanted, lambda: wanted.items() <= facts(member).items(), 60)


def in_sync(*members):
    for member in members:
        shows(member, state="ok", copies=len(members), synced=1)


def seconds_for(member, *words):
    began = time.monotonic()
    assert member.command(*words) == "OK"
    return time.monotonic() - began


@contextlib.contextmanager
def pair(*lines, replica_kind="kvstash", own=True):
    with contextlib.ExitStack() as stack:
        primary = Member("kvstash", *AUTO, *lines)
        replica = Member(replica_kind, *(AUTO + lines) * (replica_kind == "kvstash"))
        for member in primary, replica:
            stack.callback(member.end)
        primary.start()
        replica.start(primary)
        harness.wait_for("its link", lambda: follows(replica, primary))
        sentinel = Sentinel(primary, own=own,
                            more=[f"sentinel down-after-milliseconds {NAME} 5000"])
        stack.callback(sentinel.end)
        harness.wait_for("the sentinel", sentinel.answers)
        assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
        yield sentinel, primary, replica


def begin_script(replica, c, key, command="EVAL_RO"):
    since = len(replica.server.read_log())
    c.send(command, READS_FOR_EVER, 1, key)
    harness.wait_for("the script is busy",
                     lambda: "a script has been running" in replica.server.read_log()[since:], 30)


@contextlib.contextmanager
def script_holds(replica, key, command="EVAL_RO"):
    with replica.connect() as c:
        begin_script(replica, c, key, command)
        yield
        assert replica.command("SCRIPT", "KILL") == "OK"


def a_script_on_the_replica_delays_no_write(primary, replica, command):
    syncs = primary.info("stats")["sync_full"]
    with script_holds(replica, "held", command):
        for n in range(30):
            assert seconds_for(primary, "SET", "held", n) < SHORT_S
            assert primary.info()["write_quorum_copies"] == "2"
            time.sleep(0.1)
        with primary.connect() as c:
            assert c.command("SET", "held", "last") == "OK" and c.command("WAIT", 1, 200) == 0
    harness.wait_for("the write has run", lambda: replica.command("GET", "held") == b"last")
    assert primary.info("stats")["sync_full"] == syncs


def a_large_value_and_a_save_keep_the_replica_listed(sentinel, primary, replica):
    since = len(sentinel.log())
    assert primary.command("SET", "large", b"x" * (40 << 20)) == "OK"
    for member in primary, replica:
        assert member.command("SAVE") == "OK"
    assert primary.command("DEL", "large") == 1
    assert "no longer in sync" not in sentinel.log()[since:]


def write_for_long(primary):
    """Returns the words of that small request, while the replica still runs it."""
    members = [word for n in range(LONG_MEMBERS) for word in (n, n)]
    assert primary.command("ZADD", "{long}source", *members) in (0, LONG_MEMBERS)
    sources = 8
    with primary.connect() as c:
        while True:
            assert c.command("DEL", "{long}sum") in (0, 1) and c.command("WAIT", 1, 0) == 1
            began = time.monotonic()
            words = "ZUNIONSTORE", "{long}sum", sources, *["{long}source"] * sources
            assert c.command(*words) == LONG_MEMBERS
            if time.monotonic() - began > LONG_S:
                return words
            sources *= 2


def a_long_write_delays_no_other_write(primary, replica):
    write_for_long(primary)
    with primary.connect() as c:
        assert c.command("SET", "other", 0) == "OK"
        assert c.command("WAIT", 1, 1) == 0, "the write has waited for the long one"
        count = 0
        while count == 0 or c.command("WAIT", 1, 20) == 0:
            count += 1
            assert c.command("INCR", "other") == count
            assert primary.info()["write_quorum_copies"] == "2"
    with replica.connect() as c:
        c.command("READONLY")  # for a cluster
        assert c.command("GET", "other") == b"%d" % count
        assert c.command("ZCARD", "{long}sum") == LONG_MEMBERS


def the_memory_for_reading_ahead_goes_back(primary, replica):
    replicator = int(replica.info("processes")["replicator"].split("pid=")[1].split(",")[0])
    before_kib = counts.field(replicator, "status", "RssAnon")
    write_for_long(primary)
    with primary.connect() as c:
        assert set(c.pipeline([("SET", "other", bytes(200000))] * 200)) == {"OK"}
        assert c.command("WAIT", 1, 0) == 1
    harness.wait_for("the free", lambda: counts.field(
        replicator, "status", "RssAnon") < before_kib + 8192)


def long_writes_in_a_row_keep_the_replica_listed(sentinel, primary):
    """The primary runs both at once, so the replica acknowledges the second during the first."""
    name, _, *sources = write_for_long(primary)
    since = len(sentinel.log())
    with primary.connect() as a, primary.connect() as b:
        assert a.command("SET", "other", 0) == "OK" and a.command("WAIT", 1, 0) == 1
        a.send(name, "{long}a", *sources)
        b.send(name, "{long}b", *sources)
        assert a.read() == b.read() == LONG_MEMBERS
        for n in range(2):  # the second one waits for both long writes
            assert a.command("SET", "other", n) == "OK" and a.command("WAIT", 1, 0) == 1
    assert "no longer in sync" not in sentinel.log()[since:]


def a_failover_finishes_a_long_write():
    with pair() as (_, primary, replica):
        in_sync(primary, replica)
        write_for_long(primary)
        with primary.connect() as c:
            assert c.command("SET", "other", "acknowledged") == "OK"
            assert c.command("WAIT", 1, 1) == 0, "the replica has finished already"
        primary.kill()
        harness.wait_for("a write", lambda: ask(replica, "SET", "k", 1) == "OK", 60)
        assert replica.command("GET", "other") == b"acknowledged"
        assert replica.command("ZCARD", "{long}sum") == LONG_MEMBERS


def a_small_replica_reads_ahead_within_its_memory():
    """Contained fails if the kernel kills a process."""
    with pair() as (_, primary, other):
        options = "--replicaof", primary.address, str(primary.port), "--write-quorum", "auto"
        with contained.Contained(64 << 20, *options, check=False) as replica:
            other.end()
            in_sync(primary, replica)
            write_for_long(primary)
            with primary.connect() as c:
                for n in range(200):
                    assert c.command("SET", "other", bytes([n]) * 500000) == "OK"
                assert c.command("WAIT", 1, 0) == 1
            assert replica.command("GET", "other") == bytes([n]) * 500000


class TlsNode(cluster.Node):
    def __init__(self, ca):
        """A smaller region has no offload worker, and a busy worker relays nothing."""
        super().__init__("--tls-cluster", "yes", "--tls-replication", "yes",
                         "--region-size", "256mb")
        self.ca, self.context = ca, ca.context("client")

    def arguments(self):
        program, *options = super().arguments()
        options[options.index("--port") + 1] = "0"
        return [program, *options, *self.ca.options(self.port)]

    def open_connection(self, **more):
        return tls_parts.Connection(self.port, self.context, **more)


def a_long_write_delays_no_other_write_over_tls():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        ca = tls_parts.Authority(folder + "/ca")
        for name in "server", "client":
            ca.issue(name)
        with cluster_nodes.started(2, lambda: TlsNode(ca)) as (primary, replica):
            assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
            harness.wait_for("a write", lambda: primary.command("SET", "k", 0) == "OK")
            cluster_nodes.follow(replica, primary)
            in_sync(primary, replica)
            since = len(primary.read_log())
            a_long_write_delays_no_other_write(primary, replica)
            assert "no longer in sync" not in primary.read_log()[since:]


def a_lost_replica_pauses_writes_briefly(primary, replica):
    freeze(replica, signal.SIGSTOP)
    assert 0.2 < seconds_for(primary, "SET", "k", 1) < SHORT_S
    shows(primary, state="one-copy")
    freeze(replica, signal.SIGCONT)
    in_sync(primary, replica)
    replica.kill()
    assert seconds_for(primary, "SET", "k", 2) < SHORT_S
    replica.start(primary)
    in_sync(primary, replica)


def a_restarted_replica_is_ready_only_in_sync(primary, replica):
    """Its region still has a list with its ID, and its files have none."""
    page = harness.free_port()
    for has_region in True, False:
        replica.kill()
        assert primary.command("SET", "k", "alone") == "OK"
        if not has_region:
            replica.forget()
        replica.start(primary, "--prometheus-listen", "127.0.0.1:%d" % page)
        harness.wait_for("/ready", lambda: exporting.ask(page, "/ready")[0] == 200)
        assert replica.info().get("write_quorum_synced") == "1"
    in_sync(primary, replica)


def a_copied_directory_gets_its_own_id(primary, replica):
    copy = Member("kvstash", *AUTO, "replica-priority 0")
    with contextlib.ExitStack() as stack:
        stack.callback(copy.end)
        shutil.copy(replica.dir + "/kvstash.token", copy.dir)
        copy.start(primary)
        harness.wait_for("another ID", lambda: state(copy)["node"] != state(replica)["node"])
        assert len(state(copy)["node"]) == 40
    in_sync(primary, replica)


def a_failover_runs_what_the_script_held_up(primary, replica):
    with replica.connect() as c:
        begin_script(replica, c, "held")
        assert primary.command("SET", "held", "acknowledged") == "OK"
        assert primary.info()["write_quorum_copies"] == "2"
        primary.kill()
        time.sleep(8)  # the failover has begun
        ask(replica, "SCRIPT", "KILL")  # unless the sentinel has done that
    harness.wait_for("a write", lambda: ask(replica, "SET", "k", 3) == "OK", 60)
    assert replica.command("GET", "held") == b"acknowledged"


def a_replica_that_loses_its_input_is_not_in_sync(sentinel, primary, replica):
    with replica.connect() as c:
        begin_script(replica, c, "held")
        assert primary.command("SET", "held", "only here") == "OK"
        primary.kill()
        pids = replica.everybody()
        freeze(replica, signal.SIGSTOP)  # or the write runs as soon as the script's process is dead
        for pid in pids[1:]:
            os.kill(pid, signal.SIGKILL)
        replica.kill()
    replica.start()
    question = "SENTINEL", "CKQUORUM", NAME
    harness.wait_for("the wait", lambda: "FORCE" in repr(sentinel.command(*question)), 60)
    primary.start()
    harness.wait_for("its copy", lambda: ask(replica, "GET", "held") == b"only here", 60)


def with_in_sync_an_emptied_primary_takes_no_write():
    with pair("write-quorum in-sync") as (sentinel, primary, replica):
        in_sync(primary, replica)
        assert primary.command("SET", "k", "kept") == "OK"
        sentinel.process.send_signal(signal.SIGSTOP)
        primary.kill()
        primary.forget()
        os.unlink(primary.dir + "/kvstash.token")
        primary.start()
        for words in ("SET", "k", "lost"), ("EVAL", "return redis.call('set', 'k', 'lost')", 0):
            assert "NOREPLICAS" in primary.command(*words).text
        shows(primary, state="inactive", reason="no-sentinel")
        sentinel.process.send_signal(signal.SIGCONT)
        harness.wait_for("a write", lambda: ask(replica, "SET", "x", 1) == "OK", 60)
        assert replica.command("GET", "k") == b"kept"


def a_planned_failover_promotes_a_standby():
    """It is not listed, and lacks the PINGs that are on their way when it promises. In the last
    two turns the primary has kept its role through an upgrade in place."""
    standby = "--cluster-replica-no-failover", "yes"
    with cluster_nodes.started(2, lambda: cluster.Node(*standby)) as (old, new):
        assert old.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        harness.wait_for("a write", lambda: old.command("SET", "k", 0) == "OK")
        cluster_nodes.follow(new, old)
        for turn in range(1, 5):
            if turn > 2:
                old.process.send_signal(signal.SIGUSR2)
                old.expect_logged(TOOK_OVER)
            cluster_nodes.wait_for_heirs(new)
            harness.wait_for("a write", lambda: old.command("SET", "k", turn) == "OK")
            harness.wait_for("its order", lambda: new.ask("CLUSTER", "FAILOVER") == "OK")
            harness.wait_for("the failover", lambda: cluster_nodes.has_copy(old, new), 30)
            harness.wait_for("the write", lambda: new.command("GET", "k") == b"%d" % turn)
            old, new = new, old


def the_only_copy_goes_on_with_the_default_log():
    with pair() as (_, primary, replica):
        in_sync(primary, replica)
        replica.kill()
        assert primary.command("SET", "k", "alone") == "OK"
        harness.wait_for("its log", lambda: primary.command("WAITAOF", 1, 0, 1000) == [1, 0])
        assert state(primary)["persistence"] == "3"
        primary.kill()
        primary.forget()
        primary.start()
        harness.wait_for("it serves", lambda: ask(primary, "GET", "k") == b"alone", 60)


def a_stopping_primary_waits_for_its_returned_replica(news):
    """A rolling restart goes on as soon as the replica's link is up."""
    with pair() as (_, primary, replica):
        in_sync(primary, replica)
        replica.kill()
        assert primary.command("SET", "k", "alone") == "OK"
        if "disk" in news:
            replica.forget()
            os.unlink(replica.dir + "/kvstash.token")
        if "address" in news:
            replica.move()
        replica.start(primary)
        harness.wait_for("its link", lambda: "state=online" in facts(primary).get("slave0", ""))
        primary.process.terminate()
        harness.wait_for("the failover", lambda: ask(replica, "SET", "x", 1) == "OK", 60)
        assert replica.command("GET", "k") == b"alone"


def a_server_says_why_it_has_no_list():
    with pair(own=False) as (_, primary, _):
        shows(primary, state="inactive", reason="redis-sentinel")
    with pair(replica_kind="redis-server") as (_, primary, _):
        shows(primary, state="inactive", reason="no-successor")
    with pair("maxmemory-policy allkeys-lru") as (_, primary, replica):
        shows(primary, state="off", reason="cache")
        assert primary.command("CONFIG", "SET", "maxmemory-policy", "noeviction") == "OK"
        shows(primary, state="ok", copies=2)
        shows(replica, state="inactive", reason="own-setting")


def main():
    with pair() as (sentinel, primary, replica):
        in_sync(primary, replica)
        for command in "EVAL_RO", "EVAL":  # in a process of its own; in a worker
            harness.case(a_script_on_the_replica_delays_no_write, primary, replica, command)
        harness.case(a_large_value_and_a_save_keep_the_replica_listed, sentinel, primary, replica)
        harness.case(a_long_write_delays_no_other_write, primary, replica)
        harness.case(the_memory_for_reading_ahead_goes_back, primary, replica)
        harness.case(long_writes_in_a_row_keep_the_replica_listed, sentinel, primary)
        harness.case(a_lost_replica_pauses_writes_briefly, primary, replica)
        harness.case(a_restarted_replica_is_ready_only_in_sync, primary, replica)
        harness.case(a_copied_directory_gets_its_own_id, primary, replica)
        harness.case(a_failover_runs_what_the_script_held_up, primary, replica)
        primary.start()
        in_sync(primary, replica)
        harness.case(a_replica_that_loses_its_input_is_not_in_sync, sentinel, replica, primary)
    harness.case(a_failover_finishes_a_long_write)
    harness.case(a_long_write_delays_no_other_write_over_tls)
    try:
        harness.case(a_small_replica_reads_ahead_within_its_memory)
    except harness.Skip as reason:
        print("skipped: %s" % reason)
    harness.case(with_in_sync_an_emptied_primary_takes_no_write)
    harness.case(a_planned_failover_promotes_a_standby)
    harness.case(the_only_copy_goes_on_with_the_default_log)
    for news in (), ("disk",), ("disk", "address"):
        harness.case(a_stopping_primary_waits_for_its_returned_replica, news)
    harness.case(a_server_says_why_it_has_no_list)


harness.run(main)
