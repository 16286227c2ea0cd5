#!/usr/bin/python3
"""test_cluster_in_sync.py [CASE ...] - write-quorum in-sync on real nodes: it is switched on and
off, shows its state, and holds through restarts, upgrades, restores and load.

tests/proofs/storm has power cuts and broken links, and tests/proofs/histories slot moves."""
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import select
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import harness  # noqa: E402
import slot_writers  # noqa: E402
import successor  # noqa: E402
from cluster_nodes import (  # noqa: E402
    follow, forget, process_of, started, three_vote, wait_for_heirs)
from managed import state  # noqa: E402

OPTION = ["--write-quorum", "in-sync"]


class Node(cluster.Node):
    def __init__(self, *options):
        self.page = harness.free_port()
        super().__init__("--prometheus-listen", f"127.0.0.1:{self.page}",
                         "--cluster-node-timeout", 5000, *options)
        self.saves = []  # the default save points

    def get(self, path):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.page)) as c:
            c.request("GET", path)
            return c.getresponse().read().decode()

    def status(self, field):
        return self.info("replication").get("write_quorum_" + field)

    def set_quorum(self, value):
        assert self.command("CONFIG", "SET", "write-quorum", value) == "OK"

    def expect(self, name, metric, alarm):
        harness.wait_for("INFO shows " + name, lambda: self.status("state") == name)
        harness.wait_for(metric, lambda: f"_write_quorum_{metric}\n" in self.get("/metrics"))
        harness.wait_for(alarm, lambda: alarm in self.get("/status"))

    def shut_down(self):
        self.end()
        self.wait_end()


def in_sync(shard):
    """Waits for that, and returns the nodes, the primary first."""
    def all_are():
        with contextlib.suppress(OSError, EOFError):
            return all(n.get("/ready") == "ok\n" and n.status("copies") == str(len(shard))
                       and n.status("state") == "ok" for n in shard)
        return False

    harness.wait_for("all nodes are in sync", all_are)
    return sorted(shard, key=lambda n: not n.leads())


def write(node, value):
    harness.wait_for("a write", lambda: node.ask("SET", "k", value) == "OK")


@contextlib.contextmanager
def suspended(*pids):
    for pid in pids:
        harness.suspend(pid)
    try:
        yield
    finally:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)


def replicator(node):
    return process_of(node, "kvstash replicator")


@contextlib.contextmanager
def writing(shard):
    """Yields the times of a client's acknowledged writes, and checks that none is undone."""
    times, done = [], threading.Event()

    def count():
        last, client = 0, slot_writers.client(shard)
        while not done.wait(0.02):
            with contextlib.suppress(OSError, EOFError):
                if isinstance(reply := client.command("INCR", "counter"), int):
                    assert reply > last, "%d comes after %d" % (reply, last)
                    last = reply
                    times.append(time.monotonic())
        client.close()

    def wait_for_writes():
        enough = len(times) + 3
        harness.wait_for("writes", lambda: len(times) >= enough or counting.done())

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        counting = pool.submit(count)
        try:
            wait_for_writes()
            yield times
            wait_for_writes()
        finally:
            done.set()
        counting.result()


def longest_pause_s(what, times):
    pause = max(b - a for a, b in zip(times, times[1:]))
    print("%s: the longest pause is %.2f s" % (what, pause), flush=True)
    return pause


def tool(name, *words):
    return [os.path.join(os.path.dirname(harness.KVSTASH), name), *map(str, words)]


def it_is_switched_off_and_on(primary, replica, other):
    with writing([primary]):
        other.set_quorum(1)
        other.expect("inactive", "inactive 1", "this node would not after a failover")
        primary.set_quorum(1)
        replica.expect("inactive", "inactive 1", "a failover may lose writes")
        harness.wait_for("no list", lambda: primary.status("state") is None)
        with suspended(replicator(replica), process_of(primary, "kvstash-sentinel")):
            assert primary.command("SET", "k", "not awaited") == "OK"
        for node in primary, other:
            node.set_quorum("in-sync")
        in_sync([primary, replica, other])


def a_reply_waits_until_etcd_has_dropped_the_replica(primary, replica, other):
    with suspended(replicator(replica)), primary.connect() as c, primary.connect() as hasty:
        with suspended(process_of(primary, "kvstash-sentinel")):
            c.send_raw(harness.encode("SET", "k", "awaited"))
            assert hasty.pipeline([("CLIENT", "WRITE-QUORUM", 1), ("SET", "h", 1)]) == ["OK", "OK"]
            harness.wait_for("its address", lambda: replica.at in primary.status("waits_for"))
        assert c.read() == "OK" and int(primary.status("copies")) < 3
        harness.wait_for("/ready", lambda: "is not in sync yet" in replica.get("/ready"))
        with suspended(replicator(other)):
            primary.expect("one-copy", "copies 1", "new writes have one copy")


def a_pipeline_that_opts_out_in_part_waits(*shard):
    opt_out, opt_in = (("CLIENT", "WRITE-QUORUM", n) for n in (1, 0))
    for requests in [("SET", "k", 1), opt_out], [opt_out, ("SET", "h", 1), opt_in, ("SET", "k", 1)]:
        primary, replica, _ = in_sync(shard)
        with suspended(replicator(replica)), primary.connect() as c:
            assert set(c.pipeline(requests)) == {"OK"} and int(primary.status("copies")) < 3


def a_late_list_is_ignored(primary, *_):
    before, own = state(primary), primary.id()
    words = "KVSTASH", "IN-SYNC", before["in_sync_token"], 1
    assert b"in_sync_nodes:3" in primary.command(*words, own, own, before["group"])
    assert "node IDs" in primary.command(*words, "x", "x", before["group"]).text
    assert "belongs to" in primary.command(*words, own, own, "another").text


def a_number_shows_that_it_stops_the_shard(primary, replica, _):
    primary.set_quorum(3)
    replica.shut_down()
    primary.expect("waiting", "waiting 1", "writes are waiting for %s: start" % replica.at)
    primary.set_quorum("in-sync")
    replica.start()


def a_number_keeps_the_list(primary, replica, _):
    """So no write is unprotected while the setting changes."""
    primary.set_quorum(2)
    with suspended(process_of(primary, "kvstash-sentinel")), primary.connect() as c:
        with suspended(replicator(replica)):
            c.send("SET", "k", "awaited")
            assert not select.select([c.sock], [], [], 0.5)[0], "the reply has not waited"
        assert c.read() == "OK" and primary.status("copies") == "3"
    primary.set_quorum("in-sync")


def a_dead_replica_pauses_writes_briefly(primary, replica, _):
    with writing([primary]) as times:
        replica.kill_everything()
    harness.assert_within(3, longest_pause_s("a replica dies", times), "the pause")
    replica.start()


def a_rolling_restart_hardly_pauses_writes(primary, replica, other):
    """With one replica in the list: the other one has replica-priority 0, and stays ready."""
    pair = [replica, primary]
    with harness.settings({"replica-priority": 0}, other), writing(in_sync(pair)) as times:
        for node in pair:
            node.shut_down()
            node.start()
            in_sync(pair)
        assert other.get("/ready") == "ok\n"
    harness.assert_within(1, longest_pause_s("a rolling restart", times), "the pause")


def a_planned_failover_keeps_all_copies(primary, replica, other):
    since = len(replica.read_log())
    with writing([primary, replica]):
        assert replica.command("CLUSTER", "FAILOVER") == "OK"
        harness.wait_for("the failover", replica.leads)
    in_sync([primary, replica, other])
    assert "no longer in sync" not in replica.read_log()[since:]


def the_list_outlives_an_upgrade(primary, replica, other):
    """The next program is another one, and so builds a new control page."""
    with writing([primary, replica, other]):
        successor.make(primary.program + ".next")
        os.rename(primary.program + ".next", primary.program)
        with primary.connect() as c:
            primary.process.send_signal(signal.SIGUSR2)
            harness.wait_for("the upgrade",
                             lambda: successor.NEXT.encode() in c.command("INFO", "server"))
            assert b"in_sync_nodes:3" in c.command("KVSTASH", "STATE")


def a_replica_with_another_address_takes_over(primary, replica, other):
    """Its link names another address than the cluster map, as behind NAT."""
    for node in replica, other:
        assert node.command("CONFIG", "SET", "replica-announce-port", node.page) == "OK"
    assert primary.command("CLIENT", "KILL", "TYPE", "replica") == 2
    write(primary, "linked again")
    in_sync([primary, replica, other])
    with writing([primary, replica, other]):
        primary.kill_everything()
    for node in replica, other:
        assert node.ask("CONFIG", "SET", "replica-announce-port", 0) == "OK"
        node.ask("CLIENT", "KILL", "TYPE", "master")
    primary.start()


def a_healthy_replica_stays_listed_under_load(primary, replica, other):
    since = len(primary.read_log())
    words = tool("kvstash-benchmark", "-p", primary.port, "-t", "set", "-P", 16, "-k", 100000,
                 "--seconds", 600)
    with (harness.settings({"cluster-node-timeout": 15000}, primary, replica),  # the default
          subprocess.Popen(words, stdout=subprocess.DEVNULL) as load):
        try:
            harness.wait_for("keys", lambda: primary.command("DBSIZE") > 50000)
            for node in primary, replica:
                harness.wait_for("a snapshot", lambda: node.command("SAVE") == "OK")
            syncs = primary.info("stats")["sync_full"]
            other.shut_down()
            os.unlink(other.dir + "/dump.rdb")
            other.options += ["--cluster-node-timeout", "15000"]
            other.start()
            del other.options[-2:]
            in_sync([primary, replica, other])
            assert primary.info("stats")["sync_full"] != syncs and load.poll() is None
        finally:
            load.terminate()
    assert replica.at + " is no longer in sync" not in primary.read_log()[since:]
    assert primary.command("FLUSHALL") == "OK"
    assert other.command("CONFIG", "SET", "cluster-node-timeout", 5000) == "OK"


def backups_are_restored(*shard):
    primary, backup = shard[0], shard[0].dir + "/backup.rdb"
    for verb, value in ("snapshot", "saved"), ("restore", "later"):
        write(primary, value)
        subprocess.run(tool("kvstash-cli", verb, "-p", primary.port, "--cluster", backup),
                       check=True, stdin=subprocess.DEVNULL)
    primary.kill_everything()
    harness.wait_for("a failover", lambda: any(n.ask("GET", "k") == b"saved" for n in shard[1:]))
    primary.start()
    shard = in_sync(shard)
    write(shard[0], "later")
    for node in shard:
        node.kill_everything()
    os.unlink(shard[0].region)
    shard[0].options += ["--restore-from", backup]
    for node in shard:
        node.start()
    del shard[0].options[-2:]
    harness.wait_for("the backup", lambda: shard[0].ask("GET", "k") == b"saved")


def a_shard_waits_until_a_silent_node_is_forgotten(primary, replica, other):
    write(primary, "saved")
    harness.wait_for("a snapshot", lambda: primary.command("SAVE") == "OK")
    name = other.id()
    for node in primary, replica, other:
        node.kill_everything()
    for node in primary, replica:
        os.unlink(node.region)
        node.start()
    primary.expect("waiting", "waiting 1", "writes are waiting for " + other.at)
    primary.expect_logged("CLUSTER FAILOVER FORCE", primary.begun)
    assert forget(primary, name) == "OK"
    harness.wait_for("the newest data", lambda: primary.ask("GET", "k") == b"saved")
    other.lost = True


def force_ends_the_wait_of_a_primary(has_files):
    with started(5, installed_node) as (*others, primary, replica):
        three_vote(others)
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        follow(replica, primary)
        in_sync([primary, replica])
        write(primary, "saved")
        assert not has_files or primary.command("SAVE") == "OK"
        for node in primary, replica:
            node.kill_everything()
        os.unlink(primary.region)
        primary.start()
        primary.expect_logged("CLUSTER FAILOVER FORCE on " + primary.at, primary.begun)
        assert primary.ask("CLUSTER", "FAILOVER", "FORCE") == "OK"
        harness.wait_for("a write", lambda: primary.command("SET", "new", 1) == "OK", 60)
        assert primary.command("GET", "k") == (b"saved" if has_files else None)
        replica.start()


def force_goes_to_an_unlisted_replica_with_newer_data(has_files):
    with started(6, Node) as (*others, primary, replica, standby):
        three_vote(others)
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        assert standby.command("CONFIG", "SET", "cluster-replica-no-failover", "yes") == "OK"
        follow(replica, primary)
        follow(standby, primary)
        wait_for_heirs(standby)
        in_sync([primary, replica])
        write(primary, "saved")
        assert not has_files or primary.command("SAVE") == "OK"
        with primary.connect() as c:
            assert c.pipeline([("SET", "k", "newer"), ("WAIT", 2, 30000)]) == ["OK", 2]
        for node in primary, replica:
            node.kill_everything()
        os.unlink(primary.region)
        primary.start()
        primary.expect_logged("CLUSTER FAILOVER FORCE on " + standby.at, primary.begun)
        assert standby.at + " has newer data" in primary.ask("CLUSTER", "FAILOVER", "FORCE").text
        assert standby.ask("CLUSTER", "FAILOVER", "FORCE") == "OK"
        harness.wait_for("a write", lambda: standby.command("SET", "new", 1) == "OK", 60)
        assert standby.command("GET", "k") == b"newer"
        replica.start()


def a_new_node_of_the_same_name_ends_the_wait():
    with cluster_listed.ListedCluster(3, replicas=2) as listed:
        nodes = [listed.start(i, *OPTION, "--cluster-node-timeout", 5000) for i in range(3)]
        listed.wait_ready()
        three_vote(nodes)
        primary, *replicas = sorted(nodes, key=lambda n: not n.leads())
        write(primary, "copied")
        with suspended(*map(replicator, replicas)):
            assert primary.command("SET", "alone", 1) == "OK"
            primary.lose()
        replicas[0].expect_logged("Waiting for the primary " + primary.at)
        listed.start(nodes.index(primary), *OPTION)
        harness.wait_for("a primary", lambda: any(n.ask("GET", "k") == b"copied" for n in replicas))
        assert any("may lack the last writes" in n.read_log() for n in replicas)
        listed.wait_ready()


def a_replica_that_returns_late_finds_the_new_node():
    """That node has restarted before it had saved its address."""
    with cluster_listed.ListedCluster(6, replicas=1) as listed:
        nodes = [listed.start(i, *OPTION, "--cluster-node-timeout", 5000) for i in range(6)]
        listed.wait_ready()
        three_vote(nodes)
        shard = next(shard for shard in ([nodes[i] for i in places] for places in listed.shards())
                     if any(cluster.slot_of("k") in n.slots() for n in shard))
        primary, replica = sorted(shard, key=lambda n: not n.leads())
        write(primary, "saved")
        harness.wait_for("the replica has it", lambda: replica.ask("DBSIZE") == 1)
        harness.wait_for("a snapshot", lambda: replica.command("SAVE") == "OK")
        harness.wait_for("etcd outlives the shard", lambda: len(
            listed.etcd_members() - {nodes.index(n) for n in shard}) >= 2)
        three_vote(nodes)
        replica.kill_everything()
        os.unlink(replica.region)
        primary.lose()
        new = listed.start(nodes.index(primary), *OPTION)
        new.expect_logged("when its shard has a primary")
        new.kill_everything()
        saved = pathlib.Path(new.dir, "nodes.conf")
        saved.write_text(saved.read_text().replace(" 127.0.0.1:", " :"))
        since = len(new.read_log())
        new.start()
        new.expect_logged("will replace the node", since)
        replica.start()
        harness.wait_for("a primary", lambda: replica.ask("GET", "k") == b"saved")
        listed.wait_ready()


def installed_node():
    """Its programs are in a folder of its own, where an upgrade can replace them."""
    node = Node(*OPTION)
    for name in "kvstash", "kvstash-sentinel", "kvstash-cli":
        os.symlink(tool(name)[0], os.path.join(node.dir, name))
    node.program = node.dir + "/kvstash"
    return node


def is_chosen(case):
    return case.__name__ in sys.argv or not sys.argv[1:]


def main():
    for case in (a_new_node_of_the_same_name_ends_the_wait,
                 a_replica_that_returns_late_finds_the_new_node):
        if is_chosen(case):
            harness.case(case)
    for case in force_ends_the_wait_of_a_primary, force_goes_to_an_unlisted_replica_with_newer_data:
        for has_files in (True, False) * is_chosen(case):
            harness.case(case, has_files)
    with started(3, installed_node) as shard:
        assert shard[0].command("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        for replica in shard[1:]:
            follow(replica, shard[0])
        for case in (it_is_switched_off_and_on, a_reply_waits_until_etcd_has_dropped_the_replica,
                     a_pipeline_that_opts_out_in_part_waits,
                     a_late_list_is_ignored, a_number_shows_that_it_stops_the_shard,
                     a_number_keeps_the_list,
                     a_dead_replica_pauses_writes_briefly, a_rolling_restart_hardly_pauses_writes,
                     a_planned_failover_keeps_all_copies, the_list_outlives_an_upgrade,
                     a_replica_with_another_address_takes_over,
                     a_healthy_replica_stays_listed_under_load, backups_are_restored,
                     a_shard_waits_until_a_silent_node_is_forgotten):
            if is_chosen(case):
                three_vote(shard)
                harness.case(case, *in_sync(shard))


harness.run(main)
