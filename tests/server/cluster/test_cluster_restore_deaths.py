#!/usr/bin/python3
"""test_cluster_restore_deaths.py - a primary's machine dies during `kvstash-cli restore --cluster`.
No shard serves a part of the backup, and the same command completes the restore."""
import os
import shutil
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
from restoring import KEYS, is_loading, make_backup, stopped_midway, tool  # noqa: E402


def node():
    """With the default timeout: a busy machine must cause no failover of its own."""
    return cluster.Node("--cluster-node-timeout", 15000)


def replica_of(primary, nodes):
    return next(n for n in nodes if primary.nodes()[n.id()][2] == primary.id())


def interrupt(primary, backup):
    with stopped_midway(primary, "--cluster", backup) as run:
        primary.kill_everything()
        run.send_signal(signal.SIGCONT)
        assert run.wait(harness.WAIT_S) == 1 and "not complete" in run.stderr.read()


def expect_closed(primaries):
    for primary in primaries:
        assert is_loading(primary.command("DBSIZE")), f"{primary.at} serves a part of the backup"


def expect_backup(primaries):
    keys = [key for primary in primaries for key in primary.command("KEYS", "*")]
    assert sorted(keys) == sorted(b"new:%d" % n for n in range(KEYS))


def a_replica_takes_over(whole, backup):
    dead, *others = [n for n in whole.nodes if n.leads()]
    heir = replica_of(dead, whole.nodes)
    client = cluster.Client(whole.nodes)
    for n in range(30):
        assert client.command("SET", f"old:{n}", n) == "OK"
    client.close()
    cluster_nodes.three_vote(whole.nodes)
    cluster_nodes.wait_for_heirs(heir)

    interrupt(dead, backup)
    harness.wait_for("the failover", lambda: heir.leads() and whole.agrees())
    expect_closed([heir, *others])
    tool("restore", others[0], "--cluster", backup)
    expect_backup([heir, *others])

    dead.start()
    harness.wait_for("its copy", lambda: cluster_nodes.has_copy(dead, heir))
    digest = heir.command("DEBUG", "DIGEST")
    harness.wait_for("equal data", lambda: dead.command("DEBUG", "DIGEST") == digest)


def main():
    if not (shutil.which("etcd") and shutil.which("redis-cli")):
        raise harness.Skip("etcd or redis-cli is not installed")
    with tempfile.TemporaryDirectory() as folder, cluster.Cluster(6, 1, node) as whole:
        whole.wait_for_leases()
        harness.case(a_replica_takes_over, whole, make_backup(folder))


harness.run(main)
