#!/usr/bin/python3
"""Search indexes belong to the whole cluster: they reach nodes that join or return, outlive moves
of slots, a failover and a killed agent, and go when all shards are flushed."""
import contextlib
import os
import shutil
import signal
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import cluster_queries  # noqa: E402
import harness  # noqa: E402
from cluster_queries import TEMPLATES, must  # noqa: E402

SCHEMA = "PREFIX", 1, "none:", "SCHEMA", "t", "TAG"


def new_node():
    return cluster.Node("--search-timeout", 0, "--cluster-node-timeout", 60000,
                        "--cluster-allow-replica-migration", "no", "--appendonly", "yes")


def define(node, *words):
    """On a busy machine the agent may give up waiting, and the change may have happened anyway."""
    reply = node.command(*words)
    if isinstance(reply, harness.Error) and cluster.is_late(reply.text):
        node.ask(*words)
    else:
        assert reply == "OK", (words, reply)


def wait_for_indexes(nodes, *names):
    def has_them(node):
        listed = node.ask("FT._LIST")
        return isinstance(listed, list) and sorted(listed) == sorted(names)

    harness.wait_for("the indexes %s on all nodes" % (names,), lambda: (
        all(map(has_them, nodes)) and len({n.ask("KVSTASH", "CATALOG")[0] for n in nodes}) == 1))


def alone(node):
    must(node, "CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1)
    define(node, "FT.CREATE", "flushed", *SCHEMA)
    must(node, "FLUSHALL")
    assert node.command("FT._LIST") == []
    for words in cluster_queries.DEFINITIONS:
        define(node, *words)
    with node.connect() as c:
        c.pipeline(list(cluster_queries.writes()))
        found, dropped = c.pipeline([("MULTI",), ("FT.SEARCH", "docs", "rare", "NOCONTENT"),
                                     ("FT.DROPINDEX", "docs", "DD"), ("EXEC",)])[-1]
    assert found == [1, b"doc:007"] and "cannot change a search index" in dropped.text


def changes(nodes):
    first, second, third = nodes[:3]
    with first.connect() as a, second.connect() as b:
        a.send("FT.CREATE", "raced", *SCHEMA)
        b.send("FT.CREATE", "raced", *SCHEMA, "other", "TEXT")
        replies = [a.read(), b.read()]
    assert cluster.is_late(str(replies)) or set(replies) == {
        "OK", harness.Error("Index already exists")}, replies
    third.ask("FT._CREATEIFNX", "raced", *SCHEMA)
    wait_for_indexes(nodes, "docs", "json", "raced")
    define(third, "FT.ALTER", "raced", "SCHEMA", "ADD", "n", "NUMERIC")
    define(first, "FT.ALIASADD", "alias", "json")
    define(second, "FT.ALIASUPDATE", "alias", "raced")
    wait_for_indexes(nodes, "docs", "json", "raced")
    assert first.command("FT.SEARCH", "alias", "@n:[0 9]") == [0]
    define(third, "FT.ALIASDEL", "alias")
    wait_for_indexes(nodes, "docs", "json", "raced")
    assert "no such index" in first.command("FT.SEARCH", "alias", "*").text


def backup(first):
    """One server that loads a cluster's snapshot has each index once."""
    path = first.dir + "/all.rdb"
    subprocess.run([harness.KVSTASH + "-cli", "snapshot", "-p", str(first.port), "--cluster", path],
                   check=True, timeout=harness.WAIT_S)
    with harness.Kvstash("--restore-from", path, workers=1) as one:
        assert sorted(cluster.ask(one, "FT._LIST")) == ["docs", "json", "raced"]
    return path


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    expected = cluster_queries.Expected()
    with contextlib.ExitStack() as stack:
        first, second, third, fourth = nodes = [stack.enter_context(new_node()) for _ in range(4)]
        stack.callback(lambda: [n.end() for n in nodes])
        alone(first)
        define(third, "FT.CREATE", "brought", *SCHEMA)
        for node in nodes[1:]:
            cluster_nodes.meet(node, first)
        wait_for_indexes(nodes, "docs", "json", "brought")
        cluster_nodes.three_vote(nodes)
        define(second, "FT.DROP", "brought", "KEEPDOCS")

        print("slots move", flush=True)
        with harness.Beside(fourth, lambda *_: expected.check(fourth, count=len(TEMPLATES))):
            cluster.import_slots(second, 0, 5000)
            cluster.import_slots(third, 11000, cluster.SLOTS - 1)
        expected.check(second)
        changes(nodes)
        path = backup(first)

        print("a node is away, an agent dies", flush=True)
        fourth.stop()
        define(first, "FT.DROPINDEX", "raced")
        fourth.start()
        wait_for_indexes(nodes, "docs", "json")
        agent = cluster_nodes.process_of(fourth, "kvstash-sentinel")
        with fourth.connect() as c:
            c.send("FT._CREATEIFNX", "late", *SCHEMA)
            os.kill(agent, signal.SIGKILL)
            reply = c.read()
        assert reply == "OK" or cluster.is_late(reply.text), reply
        define(fourth, "FT._CREATEIFNX", "late", *SCHEMA)
        wait_for_indexes(nodes, "docs", "json", "late")

        print("a replica answers, and takes over", flush=True)
        cluster_nodes.follow(fourth, third)
        cluster_nodes.wait_for_heirs(fourth)
        expected.check(fourth, count=len(TEMPLATES))
        with harness.Beside(first, lambda *_: expected.check(first, count=len(TEMPLATES))):
            fourth.ask("CLUSTER", "FAILOVER")
            harness.wait_for("the failover", lambda: cluster_nodes.has_copy(third, fourth))
        expected.check(second, count=len(TEMPLATES))

        print("drops and flushes", flush=True)
        primaries = first, second, fourth
        define(second, "FT.DROPINDEX", "json", "DD")
        assert not any(n.command("KEYS", "json:*") for n in primaries)
        for node in primaries[:2]:
            must(node, "FLUSHALL")
        left = len(fourth.command("KEYS", "doc:*"))
        assert first.command("FT.SEARCH", "live", "*", "LIMIT", 0, 0) == [left] and left > 0
        must(fourth, "FLUSHDB")
        wait_for_indexes(nodes)
        subprocess.run([harness.KVSTASH + "-cli", "import", "-p", str(first.port), "--cluster",
                        path], check=True, timeout=harness.WAIT_S)
        wait_for_indexes(nodes, "docs", "json", "raced")
        expected.check(third, count=len(TEMPLATES))

        print("a restored backup brings a dropped index back", flush=True)
        define(first, "FT.DROPINDEX", "raced")
        second.stop()
        second.options += ["--restore-from", path]
        second.start()
        wait_for_indexes(nodes, "docs", "json", "raced")


harness.run(main)
