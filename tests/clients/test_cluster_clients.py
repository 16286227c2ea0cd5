#!/usr/bin/python3
"""test_cluster_clients.py - client libraries use a cluster by their own support for it, also when
slots move and when a master is killed; so does redis-benchmark --cluster.

    test_cluster_clients.py [LIBRARY ...]

Without arguments redis-py, if it is installed (Debian's package python3-redis). ioredis and
node-redis only if named: they come from npm.
"""
import os
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
import npm  # noqa: E402
from cluster_nodes import three_vote, wait_for_heirs  # noqa: E402

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "clustered")
PROGRAMS = {  # what runs it, its file, its package of npm
    "redis-py": ("/usr/bin/python3", "redis_py.py", None),
    "ioredis": ("node", "ioredis.mjs", "ioredis"),
    "node-redis": ("node", "node_redis.mjs", "redis"),
}
KEYS = 50


def has_redis_py():
    question = ["/usr/bin/python3", "-c", "import redis.cluster"]
    return subprocess.run(question, capture_output=True, check=False).returncode == 0


def least(nodes, name):
    """What the library has written to all of its keys."""
    reader = cluster.Client(nodes)
    try:
        return min(int(reader.ask("GET", "%s:%d" % (name, i)) or 0) for i in range(KEYS))
    finally:
        reader.close()


def wait_for_all(what, nodes, names):
    """Until each has written all its keys anew."""
    begun, before = time.monotonic(), {n: least(nodes, n) for n in names}
    for n in names:
        harness.wait_for("%s writes %s" % (n, what), lambda n=n: least(nodes, n) > before[n] + 1)
    print("%s: all write after %.1f s" % (what, time.monotonic() - begun))


def move_slots(source, target):
    def has_slot():
        return "0" in [w.split("-")[0] for w in source.nodes()[source.id()][7:]]

    assert has_slot()
    cluster.import_slots(target, 0, 2000)
    harness.wait_for("the old owner's map", lambda: not has_slot())


def benchmark(node):
    out = subprocess.run(
        ["redis-benchmark", "--cluster", "-p", str(node.port), "-t", "set,get", "-n", "5000", "-q"],
        capture_output=True, text=True, timeout=60, check=False)
    assert out.returncode == 0 and "GET: " in out.stdout, out.stdout + out.stderr


def main():
    names = sys.argv[1:] or (["redis-py"] if has_redis_py() else [])
    clients = []
    with npm.project(*[PROGRAMS[n][2] for n in names if PROGRAMS[n][2]]) as folder:
        for n in names:
            shutil.copy(os.path.join(HERE, PROGRAMS[n][1]), folder)
        with cluster.Cluster(6, replicas=1) as c:
            try:
                ports = [str(n.port) for n in c.nodes]
                for n in names:
                    command = [*PROGRAMS[n][:2], n, *ports]
                    clients.append(
                        subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL))
                wait_for_all("at first", c.nodes, names)
                benchmark(c.nodes[0])
                move_slots(c.nodes[0], c.nodes[1])
                wait_for_all("when slots have moved", c.nodes, names)
                wait_for_heirs(*(n for n in c.nodes if not n.leads()))
                three_vote(c.nodes)
                master = c.nodes[2]
                old = master.id()
                master.kill_everything()
                harness.wait_for(
                    "another master",
                    lambda: c.agrees() and "slave" in c.nodes[0].nodes()[old][1],
                )
                wait_for_all("when a master was killed", c.nodes, names)
                master.start()
                assert all(x.poll() is None for x in clients), "a client has ended"
            finally:
                for x in clients:
                    x.kill()
                    x.wait()


harness.run(main)
