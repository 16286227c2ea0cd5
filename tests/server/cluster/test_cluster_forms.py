#!/usr/bin/python3
"""test_cluster_forms.py - nodes of cluster-members form their cluster when all are there and empty,
and kvstash-cli copies, exports and imports the keys of all its primaries."""
import os
import random
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import harness  # noqa: E402

KEYS = ["key%d" % i for i in range(200)]
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"


def cli(node, *words, status=0):
    command = [harness.KVSTASH + "-cli", *words, "-p", str(node.port)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=harness.WAIT_S)
    assert done.returncode == status, done.stderr
    return done.stderr


def nodes_wait_for_each_other(nodes):
    first, second = nodes.start(0), nodes.start(1)
    awaited = "(cluster port %d) does not answer" % nodes.buses[2]
    harness.wait_for("the log names the missing node", lambda: awaited in first.read_log())
    assert len(first.nodes()) == len(second.nodes()) == 1 and not first.is_ready()
    wrong = first.command("CONFIG", "SET", "cluster-members", "a;b")
    assert "Each member is HOST" in wrong.text, wrong
    nodes.start(2)
    nodes.wait_ready()
    assert [(min(n.slots()), len(n.slots())) for n in nodes.nodes] == [
        (0, 5461),
        (5461, 5461),
        (10922, 5462),
    ]


def a_backup_has_all_primaries(nodes):
    client, first = cluster.Client(nodes.nodes), nodes.nodes[0]
    path = os.path.join(first.dir, "backup.rdb")
    for key in KEYS:
        harness.wait_for("a write", lambda k=key: client.ask("SET", k, k) == "OK")
    for node in nodes.nodes:
        assert node.ask("FUNCTION", "LOAD", LIBRARY) == b"lib"
    assert "200 keys, 1 function libraries" in cli(first, "export", "--cluster", "-o", path)
    for how in [], ["--commands"]:
        for node in nodes.nodes:
            assert node.ask("FLUSHALL") == node.ask("FUNCTION", "FLUSH") == "OK"
        assert "200 keys, 1 function libraries" in cli(first, "import", "--cluster", *how, path)
        assert [client.ask("GET", key) for key in KEYS] == [key.encode() for key in KEYS]
        assert [node.ask("FCALL", "one", 0) for node in nodes.nodes] == [1, 1, 1]
    said = cli(first, "import", "--replace", path, "--state", path + ".state", status=1)
    assert "--cluster sends each key to its primary" in said, said
    for tag in "abc":  # one on each primary
        raw, total = "{%s}raw" % tag, "{%s}sum" % tag
        assert client.ask("TS.CREATE", raw) == client.ask("TS.CREATE", total) == "OK"
        assert client.ask("TS.CREATERULE", raw, total, "AGGREGATION", "sum", 10) == "OK"
    said = cli(first, "export", "--cluster", "-o", path, status=1)
    assert "left out: 3 compaction rules" in said, said
    a_snapshot_keeps_the_rules(nodes, client, path)
    client.close()


def a_snapshot_keeps_the_rules(nodes, client, path):
    first, second, last = nodes.nodes
    assert client.ask("HSETEX", "{a}timed", "EX", 9999, "FIELDS", 1, "f", "v") == 1  # a newer RDB
    assert client.ask("SET", "long", random.randbytes(100000)) == "OK"
    cli(first, "snapshot", "--cluster", path)
    for node in nodes.nodes:
        assert node.ask("FLUSHALL") == node.ask("FUNCTION", "FLUSH") == "OK"
    assert "208 keys, 1 function libraries" in cli(first, "import", "--cluster", path)
    assert client.ask("HTTL", "{a}timed", "FIELDS", 1, "f")[0] > 0
    for tag in "abc":
        info = client.ask("TS.INFO", "{%s}raw" % tag)
        assert len(info[info.index("rules") + 1]) == 1, info
    source = second.ask("CLUSTER", "MYID")
    assert last.ask("CLUSTER", "SETSLOT", 6000, "IMPORTING", source) == "OK"
    assert "is moving" in cli(first, "snapshot", "--cluster", path, status=1)


def a_node_asks_for_its_lost_map(nodes):
    """With a new ID it cannot use its member of etcd, and would wait in vain."""
    harness.wait_for("each node has a member", lambda: nodes.etcd_members() == {0, 1, 2})
    node = nodes.nodes[1]
    own, path = node.id(), os.path.join(node.dir, "nodes.conf")
    node.stop()
    os.rename(path, path + ".away")
    node.start()
    advice = "the node %s: stop the server, and put that node's" % own
    harness.wait_for("the advice", lambda: advice in node.read_log())
    node.stop()
    os.rename(path + ".away", path)
    warnings = node.read_log().count(advice)
    node.start()
    nodes.wait_ready()
    assert node.id() == own and node.read_log().count(advice) == warnings


def main():
    with cluster_listed.ListedCluster(3, replicas=0) as nodes:
        harness.case(nodes_wait_for_each_other, nodes)
        harness.case(a_backup_has_all_primaries, nodes)
        harness.case(a_node_asks_for_its_lost_map, nodes)


harness.run(main)
