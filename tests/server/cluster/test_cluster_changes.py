#!/usr/bin/python3
"""test_cluster_changes.py [ROUNDS] - nodes come, get slots, lose them and go, as redis-cli does it;
all nodes get their program anew; each is restarted; all are killed and come back, or all but one,
as after a power cut. Clients write after each step.

In the end two of the three etcds are lost for good, and with them two primaries. What is left
becomes a cluster again (docs/cluster.md): nothing is lost of which a node has a copy."""
import contextlib
import os
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import harness  # noqa: E402
import slot_writers  # noqa: E402
from cluster_nodes import bus, directory, wait_for_heirs  # noqa: E402

ROUNDS = int(sys.argv[1]) if len(sys.argv) > 1 else 1
KEYS = 2000  # so a master with 50 slots gets some
FEW = 200
PATIENT = {"cluster-node-timeout": (60000, cluster.TIMEOUT_MS), "shutdown-timeout": (60, 10)}


class Node(cluster.Node):
    """Its files outlive its memory."""

    def __init__(self):
        super().__init__("--appendonly", "yes")


def increments(client, key):
    with contextlib.suppress(OSError, EOFError):
        return isinstance(client.command("INCR", key), int)
    return False


def check(c, keys=KEYS):
    """Masters that have just begun may refuse writes for some seconds."""
    client = cluster.Client(c.nodes)
    for n in range(keys):
        harness.wait_for("a write", lambda key="key:%d" % n: increments(client, key))
    client.close()


def with_etcds(c):
    return [n for n in c.nodes if os.path.isdir(directory(n) + "data")]


def etcd_is_complete(c):
    """No node suspects another one, no member joins, and just the three members have etcd data.
    All three run at primaries: a member at a replica would move 30 s after its last failover."""
    if any("fail" in words[1] for n in c.nodes for words in n.nodes().values()):
        return False
    has = with_etcds(c)
    return (len(has) == 3 and all(n.leads() for n in has) and
            cluster_listed.members(has) == {n.id() for n in has})


def wait_for_etcd(c):
    """After a restart of all nodes, they replace the member of a node that is 10 s late."""
    harness.wait_for("three members of etcd", lambda: etcd_is_complete(c))


def add_and_remove(c):
    """A fourth master with some slots, which goes again."""
    first = c.nodes[0]
    new = c.enter_context(cluster.Node())
    c.cli("add-node", new.at, first.at)
    c.nodes.append(new)
    harness.wait_for("all know it", c.agrees)
    c.cli(
        *("rebalance", first.at, "--cluster-use-empty-masters"),
        *("--cluster-weight", "%s=0.01" % new.id(), "--cluster-threshold", 1),
    )
    harness.wait_for("all know its slots", c.agrees)
    check(c)
    c.cli(
        *("rebalance", first.at, "--cluster-weight", "%s=0" % new.id()),
        *("--cluster-threshold", 1),
    )
    harness.wait_for("it has none", c.agrees)
    c.cli("del-node", first.at, new.id())
    c.nodes.remove(new)
    harness.wait_for("all have forgotten it", c.agrees)
    harness.wait_for("it is alone", lambda: len(new.nodes()) == 1)


def is_patient(node):
    """A master's agent has read the longer timeout, and has given it a lease by that."""
    lease_ms = int(node.info("replication").get("sentinel_lease_ms", 0))
    return lease_ms > cluster.TIMEOUT_MS or not node.leads()


@contextlib.contextmanager
def written_to(c, name):
    """With timeouts that no node exceeds nobody leads because another one is late."""
    for n in c.nodes:
        for option, (value, _) in PATIENT.items():
            assert n.command("CONFIG", "SET", option, value) == "OK"
            n.options += ["--" + option, str(value)]
    harness.wait_for("long leases", lambda: all(map(is_patient, c.nodes)))
    writer = slot_writers.Writer(c.nodes, name, slot_writers.tags(0, cluster.SLOTS - 1, 6))
    writer.start()
    yield
    harness.wait_for("all are back", c.agrees)
    writer.stop = True
    writer.join()
    assert not writer.error, writer.error
    for n in c.nodes:
        del n.options[-2 * len(PATIENT):]
        for option, (_, value) in PATIENT.items():
            assert n.command("CONFIG", "SET", option, value) == "OK"


def log_time(log, words):
    line = next(line for line in log.splitlines() if words in line)
    return line.split()[4]


def upgrade(c):
    """All at once. Each one keeps its role, and the etcd cluster its majority: of the nodes with an
    etcd one waits until the last one is back."""
    wait_for_etcd(c)
    wait_for_copies(c)
    masters = {n.at for n in c.nodes if n.leads()}
    since = {n: len(n.read_log()) for n in c.nodes}
    with written_to(c, "upgrade"):
        for n in c.nodes:
            n.process.send_signal(signal.SIGUSR2)
        for n in c.nodes:
            n.expect_logged("took over from the program before", since[n])
            n.expect_logged("serves on port", since[n])  # its agent begins later
    assert {n.at for n in c.nodes if n.leads()} == masters
    spans = []
    for n in c.nodes:
        if os.path.isdir(directory(n) + "data"):
            log = n.read_log()[since[n]:]
            spans.append([log_time(log, words) for words in ("takes over", "serves on port")])
    spans.sort()
    assert all(a[1] <= b[0] for a, b in zip(spans, spans[1:])), spans


def call_off(node):
    """A master whose end is called off stays one. The agent does SAVECONFIG behind what it does for
    the end. An ABORT that comes late may find another master."""
    with node.connect() as c:
        begun = time.monotonic()
        c.send("SHUTDOWN")
        harness.wait_for("the end", lambda: node.command("SHUTDOWN", "ABORT") == "OK")
        soon = time.monotonic() - begun < 0.4
        assert not soon or isinstance(c.read(), harness.Error)
    assert not soon or (node.command("CLUSTER", "SAVECONFIG") == "OK" and node.leads())


def restart_each(c):
    """One after the other, without a pause. A master's replica leads when it ends, not when it is
    missed."""
    with written_to(c, "restart"):
        call_off(next(n for n in c.nodes if n.leads()))
        for n in c.nodes:
            led, since = n.leads(), len(n.read_log())
            n.stop()
            assert not led or "is no longer the primary" in n.read_log()[since:], n.at
            n.start()


def has_all(replica, nodes):
    facts = replica.info("replication")
    if facts.get("master_link_status") != "up":
        return False
    master = next(n for n in nodes if str(n.port) == facts["master_port"])
    return facts["slave_repl_offset"] == master.info("replication")["master_repl_offset"]


def wait_for_copies(c):
    harness.wait_for("copies", lambda: all(n.leads() or has_all(n, c.nodes) for n in c.nodes))


def power_cut(c):
    """One master does not return: after an order, its replica leads with what its files have."""
    wait_for_etcd(c)
    replicas = [n for n in c.nodes if not n.leads()]
    wait_for_heirs(*replicas)
    wait_for_copies(c)  # the etcd cluster's record may be older than their last start
    heir = replicas[0]
    gone = next(n for n in c.nodes if n.id() == heir.nodes()[heir.id()][2])
    time.sleep(2)  # appendfsync everysec
    sizes = {n.at: n.command("DBSIZE") for n in replicas}
    for n in c.nodes:
        n.kill_everything()
    for n in c.nodes:
        os.unlink(n.region)
        if n is not gone:
            n.start()
    heir.expect_logged("CLUSTER FAILOVER FORCE", heir.begun)
    harness.wait_for("the order", lambda: heir.command("CLUSTER", "FAILOVER", "FORCE") == "OK")
    harness.wait_for("the replica leads", lambda: c.agrees() and heir.leads())
    assert heir.command("DBSIZE") == sizes[heir.at] > 0
    gone.start()
    harness.wait_for("all are back", c.agrees)


def restart(c):
    wait_for_etcd(c)
    for n in c.nodes:
        n.kill_everything()
    for n in c.nodes:
        n.start()
    harness.wait_for("all are back", c.agrees)


# ---- the etcd cluster is lost --------------------------------------------------------------------


def choose_lost(c):
    """Two primaries with etcds, and the id of each node's primary."""
    nodes = c.nodes[0].nodes()
    masters = {n: nodes[n.id()][2].replace("-", n.id()) for n in c.nodes}
    return with_etcds(c)[:2], masters


def begin_anew(node):
    """With its data, its id and its slots, but without the cluster."""
    etcd = directory(node)
    with node.connect() as c:
        c.send("SHUTDOWN", "SAVE")
        assert node.wait_end() == 0
    shutil.rmtree(etcd)
    node.start()


def salvage(c):
    client = cluster.Client(c.nodes)
    written = {"key:%d" % n: client.ask("GET", "key:%d" % n) for n in range(KEYS)}
    client.close()
    wait_for_etcd(c)
    wait_for_copies(c)
    lost, masters = choose_lost(c)
    slots = {n.id(): n.nodes()[n.id()][7:] for n in lost if n.leads()}
    heirs = {masters[n]: n for n in c.nodes if n not in lost and masters[n] in slots}
    for n in lost:
        n.lose()
        c.nodes.remove(n)

    for n in c.nodes:
        begin_anew(n)
    first, *others = c.nodes
    for n in others:
        met = n.command("CLUSTER", "MEET", "127.0.0.1", first.port, bus(first))
        assert met == "OK", met
    for master, ranges in slots.items():
        ends = [end for r in ranges for end in (r.split("-")[0], r.split("-")[-1])]
        got = heirs[master].command("CLUSTER", "ADDSLOTSRANGE", *ends)
        assert got == "OK", got
    harness.wait_for("all slots are served", c.agrees)
    for n in c.nodes:
        if not n.slots():  # it has a copy of what another one serves
            assert n.command("FLUSHALL") == "OK"
            got = n.command("CLUSTER", "REPLICATE", masters[n])
            assert got == "OK", got
    client = cluster.Client(c.nodes)  # the first one would seek each slot at its lost master
    for key, value in written.items():
        assert client.ask("GET", key) == value, key
    client.close()


def main():
    with cluster.Cluster(6, replicas=1, node=Node) as c:
        check(c)
        for _ in range(ROUNDS):
            # behind the long leases of the last two, power_cut's replica would wait for a minute
            for step in add_and_remove, restart, power_cut, upgrade, restart_each:
                harness.case(step, c)
                check(c, FEW)
        said = c.cli("check", c.nodes[0].at)
        assert "[OK] All 16384 slots covered" in said, said
        harness.case(salvage, c)


harness.run(main)
