#!/usr/bin/python3
"""test_page_outages.py [DIRECTORY] - open tabs say what the clients of a group or a shard get,
within five seconds of a failure and of its cure. With a directory, it draws them there."""
import contextlib
import os
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import browser  # noqa: E402
import cluster  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import replica_group  # noqa: E402
import sentinels  # noqa: E402
from cluster_nodes import follow, process_of, started, three_vote  # noqa: E402


def look(tab, name):
    tab.expect_to_fit_a_telephone()
    for width in browser.NARROW, browser.WIDE:
        tab.resize(width)
        if sys.argv[1:]:
            tab.picture(os.path.join(sys.argv[1], "%s-%d.png" % (name, width)))


def is_served(server):
    with contextlib.suppress(OSError, EOFError):
        return server.command("SET", "k", 1) == "OK"
    return False


@contextlib.contextmanager
def frozen(*members):
    for m in members:
        m.freeze(signal.SIGSTOP)
    try:
        yield
    finally:
        for m in members:
            m.freeze(signal.SIGCONT)


def a_primary_that_refuses_writes(tab, primary):
    with harness.Beside(primary, lambda c, _: (c.command("SET", "k", 1), time.sleep(0.05))):
        for name, value, cause in (("maxmemory", 1, "is out of memory"),
                                   ("min-replicas-to-write", 9, "has too few replicas")):
            with harness.settings({name: value}, primary):
                tab.expect_headline("writes are refused: the primary " + cause)
            tab.expect_headline("the group has a primary", True)


def a_primary_without_a_majority(tab, members, page):
    for m in members[1:]:
        m.end_process()
    harness.wait_for("MASTERDOWN", lambda: not is_served(members[0]))
    tab.expect_headline("no client is served")
    tab.shows("#alarms", "does not answer")
    assert "behind" not in tab.text("#groups")
    look(tab, "sentinel-no-majority")
    tab.open(members[0].page)
    tab.expect_headline("not serving: ")
    assert exporting.ask(members[0].page, "/ready")[0] == 503
    look(tab, "server-no-majority")
    tab.open(page)
    for m in members[1:]:
        m.start()
    harness.wait_for("a primary", lambda: any(is_served(m) for m in members))
    tab.expect_headline("the group has a primary", True)


def a_failover_without_etcd(tab, members, others):
    harness.wait_for("the sentinels", lambda: tab.text("#sentinels").count("\tup") == 2)
    for s in others:
        s.kill()
    harness.wait_for("no word of them", lambda: tab.text("#sentinels").count("unknown") == 2)
    # Without a majority, the sentinel's own member stops answering too, a little later.
    harness.wait_for("the etcd members", lambda: tab.text("#alarms").count("etcd member") == 3)
    tab.shows("#alarms", "etcd does not answer")
    assert tab.count_changes("#alarms", 3) == 0, tab.text("#alarms")
    old = replica_group.elected(*members)
    rest = [m for m in members if m is not old]
    with frozen(old):
        tab.expect_headline("no client is served: the primary does not answer")
        new = replica_group.elected(*rest)
        tab.expect_headline("the group has a primary", True)
        tab.resize(browser.NARROW)
        tab.shows("#past", "%s:%d → %s:%d" % (*old.at, *new.at))
        tab.shows("#past", "the servers elected it")
        look(tab, "sentinel-without-etcd")


class Member(replica_group.Member):
    def __init__(self):
        self.page = harness.free_port()
        super().__init__("kvstash", "prometheus-listen %d" % self.page)

    def end_process(self):
        self.process.terminate()
        self.process.wait(harness.STOP_S)


def a_group(tab):
    with contextlib.ExitStack() as ends:
        members = [Member() for _ in range(3)]
        replica_group.vote(members)
        for m in members:
            ends.callback(m.end)
            m.start()
        primary = replica_group.elected(*members)
        members.sort(key=lambda m: m is not primary)
        page, watching = harness.free_port(), []
        patient = "sentinel down-after-milliseconds %s 10000" % sentinels.NAME  # the page is faster
        for more in [patient, "prometheus-listen %d" % page], [patient], [patient]:
            watching.append(sentinels.Sentinel(primary, own=True, more=more))
            ends.callback(watching[-1].end)
        harness.wait_for("etcd", lambda: all(s.knows_all() and s.votes() for s in watching), 180)
        tab.open(page)
        tab.expect_headline("the group has a primary", True)
        a_primary_that_refuses_writes(tab, primary)
        a_primary_without_a_majority(tab, members, page)
        a_failover_without_etcd(tab, members, watching[1:])


class Node(cluster.Node):
    def __init__(self):
        self.page = harness.free_port()
        super().__init__("--prometheus-listen", self.page)


@contextlib.contextmanager
def suspended(pid):
    harness.suspend(pid)
    try:
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def a_shard(tab):
    with started(3, Node) as nodes:
        primary, replica, _ = nodes
        tab.open(primary.page)
        tab.expect_headline("not serving: the cluster is down")
        assert primary.command("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        follow(replica, primary)
        three_vote(nodes)
        harness.wait_for("two copies", lambda: is_served(primary) and
                         primary.info("replication").get("write_quorum_copies") == "2")
        tab.expect_headline("serving", True)
        with suspended(process_of(replica, "kvstash replicator")):
            harness.wait_for("one copy", lambda: is_served(primary) and
                             primary.info("replication")["write_quorum_copies"] == "1")
            tab.shows("#alarms", "one copy")
            tab.expect_headline("serving", True)
            look(tab, "server-one-copy")
            assert primary.command("CONFIG", "SET", "write-quorum", 2) == "OK"
            tab.expect_headline("serving, but writes wait")
            assert exporting.ask(primary.page, "/ready")[0] == 200
            tab.shows("#alarms", "writes are waiting")
            look(tab, "server-waits")
        harness.wait_for("a write", lambda: is_served(primary))
        tab.expect_headline("serving", True)


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with browser.Tab() as tab:
        a_group(tab)
        a_shard(tab)


harness.run(main)
