"""cluster_hosts.py - a cluster on several machines (machines.py) that can be cut off, and what its
etcd cluster knows."""
import http.client
import os
import shutil
import subprocess

import cluster_etcd  # noqa: E402
import harness  # noqa: E402
from cluster import CREATIONS, complete, is_late  # noqa: E402
from replica_group import Member  # noqa: E402

TIMEOUT_MS = 2000  # cluster-node-timeout
LEASE_S = TIMEOUT_MS / 1000 * 0.8
CREATE_S = 120


class Node(Member):
    def __init__(self, place, port, *lines):
        super().__init__("kvstash", "cluster-enabled yes", place=place, port=port)
        self.append("cluster-node-timeout %d" % TIMEOUT_MS)
        for line in ("workers 1", "region-size 128mb", *lines):
            self.append(line)
        self.id = self.group = None

    def begin_anew(self):
        """It has been in no cluster."""
        self.process.terminate()
        self.process.wait(harness.STOP_S)
        for entry in list(os.scandir(self.dir)):
            if entry.is_dir():
                shutil.rmtree(entry)
            elif entry.path != self.file:
                os.unlink(entry)
        self.start()

    def agent(self, *args):
        with harness.Connection(self.port + 10000, address=self.address, timeout=5) as c:
            return c.command(*args)

    def nodes(self):
        """{id: words of its line in CLUSTER NODES}"""
        lines = self.command("CLUSTER", "NODES").decode().splitlines()
        return {line.split()[0]: line.split()[1:] for line in lines}

    def leads(self):
        """As far as it knows itself."""
        return "master" in self.nodes()[self.id][1]

    def directory(self):
        """Where its agent keeps what concerns the etcd cluster."""
        return "%s/kvstash-sentinel-%d/" % (self.dir, self.port + 10000)

    def has_etcd(self):
        """Does a member run beside it?"""
        return os.path.exists(self.directory() + "data")

    def etcd(self):
        """URLs of the etcd cluster's members that vote."""
        facts = self.agent("SENTINEL", "ENGINE")
        return facts[1].decode().split(",") if facts else []


def lacks(what):
    """For the output of a test that fails."""
    harness.remarks.append("the cluster lacks " + what)
    return False


class Cluster:
    """These nodes, the first half of which lead a group with a replica each. speaker: a machine
    that nobody cuts off."""

    def __init__(self, nodes, speaker):
        self.nodes, self.speaker = nodes, speaker

    def create(self):
        names = ["%s:%d" % n.at for n in self.nodes]
        for turn in range(CREATIONS):
            said = subprocess.run(
                [*self.speaker.enter, "redis-cli", "--cluster", "create", *names,
                 "--cluster-replicas", "1", "--cluster-yes"],
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=CREATE_S, check=False,
            ).stdout.decode()  # fmt: skip
            if not is_late(said) or turn == CREATIONS - 1:
                break
            for n in self.nodes:
                n.begin_anew()
        assert "[OK] All 16384 slots covered" in said, said
        complete(self.nodes)
        for n in self.nodes:
            n.id = n.command("CLUSTER", "MYID").decode()
            master = n.nodes()[n.id][2]
            n.group = n.id if master == "-" else master  # that one founded it

    def replicas_may_lead(self):
        """Each group would outlive its primary now."""
        n = next(n for n in self.nodes if n.has_etcd())
        directory, url = n.directory(), n.etcd()[0]
        groups = {n.group for n in self.nodes}
        for g in groups:
            r = cluster_etcd.read(directory, url, "group/" + g)
            if not r or r["changing"] or not r["members"]:
                return lacks("a replica that may lead the group %s: %s" % (g, r))
        return True

    def agrees(self):
        """All nodes have the same map, in which each slot has an owner that lives."""
        shown = set()
        for n in self.nodes:
            info = n.command("CLUSTER", "INFO")
            if isinstance(info, harness.Error) or b"cluster_state:ok" not in info:
                return lacks("the cluster, says %s:%d: %r" % (*n.at, info))
            lines = sorted((i, w[1].replace("myself,", ""), *w[7:]) for i, w in n.nodes().items())
            shown.add(tuple(lines))
        return len(shown) == 1 or lacks("one map: %s" % shown)

    def is_ready(self):
        """Any machine can be lost: the etcd cluster has three members, and each primary a replica
        that may take its place."""
        try:
            etcds = {n.at: n.etcd() for n in self.nodes}
            if any(len(urls) != 3 for urls in etcds.values()):
                return lacks("three members of the engine: %s" % etcds)
            return self.agrees() and self.replicas_may_lead()
        except (OSError, EOFError, http.client.HTTPException) as e:
            return lacks("an answer: %r" % e)

    def wait_ready(self, why):
        harness.wait_for("the cluster is whole: " + why, self.is_ready)

    def end(self):
        """All at once: an etcd cluster needs two seconds for that."""
        for n in self.nodes:
            if n.process and n.process.poll() is None:
                n.process.terminate()
        for n in self.nodes:
            n.end()
