"""shapes.py - one server, a server with a replica, a group and a cluster behind one interface.

All servers of a shape have the same settings, and keep their ports across restarts.
"""
import contextlib
import glob
import os
import shutil
import time

import application
import cluster
import harness
import store
from history import Broken

REGION_MB = 64
LIMIT_S = int(os.environ.get("EVENT_LIMIT_S", harness.WAIT_S))


def wait_until_gone(obstacle):
    """obstacle() says what is still wrong, or returns something false."""
    end, pause_s = time.monotonic() + LIMIT_S, 0.01
    while True:
        try:
            what = obstacle()
        except (ConnectionError, EOFError) as e:
            what = repr(e)
        if not what:
            return
        if time.monotonic() > end:
            raise Broken("after %d s: %s" % (LIMIT_S, what))
        time.sleep(pause_s)
        pause_s = min(0.5, pause_s * 1.3)


def wait_for(what, condition):
    wait_until_gone(lambda: not condition() and "still waiting for " + what)


class Node(store.Store):
    def __init__(self, directory, *options):
        super().__init__(directory, "--bind", "127.0.0.1", "--repl-diskless-sync-delay", 0,
                         *options, region_size=REGION_MB << 20)
        self.port = harness.free_port()

    def next_port(self):
        return self.port

    def serves(self):
        """A member of a group answers no PING until the group has a primary."""
        return harness.READY in self.log()

    def add(self, *options):
        self.options += map(str, options)

    def lose_data(self):
        self.discard()
        shutil.rmtree(self.directory + "/appendonlydir", ignore_errors=True)
        for path in glob.glob(self.directory + "/*.rdb"):
            os.unlink(path)

    def follows(self, primary):
        facts = {"master_port": str(primary.port), "master_link_status": "up"}
        return facts.items() <= self.info("replication").items()


class Single:
    fails_over = False

    def __init__(self, directory, options):
        self.directory, self.options = directory, options
        self.started = []  # all servers that ever ran
        self.nodes = []  # those that have the application's data now

    def node(self, *options):
        directory = os.path.join(self.directory, "node%d" % len(self.started))
        self.started.append(Node(directory, *self.options, *options))
        return self.started[-1]

    def start(self):
        self.nodes = [self.node()]
        self.nodes[0].start(LIMIT_S)

    def leads(self, node):
        return node.info("replication")["role"] == "master"

    def primary(self):
        for node in self.nodes:
            with contextlib.suppress(ConnectionError, EOFError):
                if self.leads(node):
                    return node
        raise application.Unavailable("there is no primary")

    def port(self):
        """Where clients connect."""
        return self.primary().port

    def settle(self):
        """Waits until all follow one primary, and returns it."""
        def all_follow():
            nonlocal primary
            primary = self.primary()
            return all(node is primary or node.follows(primary) for node in self.nodes)

        primary = None
        wait_for("the replicas' links", all_follow)
        return primary

    def new_replica(self, primary):
        """An empty server takes the place of a replica, or becomes the first one."""
        if len(self.nodes) == 1:
            self.nodes.append(self.node("--replicaof", "127.0.0.1", primary.port))
        replica = next(node for node in self.nodes if node is not primary)
        replica.lose_data()
        replica.start(LIMIT_S)


class Replica(Single):
    def start(self):
        super().start()
        self.new_replica(self.nodes[0])


class Group(Single):
    """Three servers that vote, each with its own sentinel. Clients use all the leader ports."""

    fails_over = True

    def start(self):
        self.leader_ports = [harness.free_port() for _ in range(3)]
        self.nodes = [self.node("--group", "app", "--leader-port", port,
                                "--sentinel-port", cluster.agent_port())
                      for port in self.leader_ports]
        for node in self.nodes:
            node.add("--quorum-members", " ".join("127.0.0.1:%d" % n.port for n in self.nodes))
            node.start(LIMIT_S)

    def leads(self, node):
        return node.info("replication").get("quorum_answers") == "1"

    def port(self):
        ports = self.leader_ports
        self.leader_ports = ports[1:] + ports[:1]
        return ports[0]


class Cluster(Single):
    """A primary with a replica has the data. A second primary has one slot, and founds etcd."""

    fails_over = True

    def start(self):
        def order(node, *words):
            wait_for(str(words), lambda: node.command("CLUSTER", *words) == "OK")

        def give_slots(node, first, last):
            def has_them():
                node.command("CLUSTER", "ADDSLOTSRANGE", first, last)
                return "cluster_slots_assigned:%d\\r" % (last + 1) in repr(
                    node.command("CLUSTER", "INFO"))
            wait_for("the slots", has_them)

        buses = [cluster.agent_port() for _ in range(3)]
        # With write-quorum a failover after a kill loses no acknowledged write.
        founder, *self.nodes = [self.node("--cluster-enabled", "yes", "--cluster-port", bus,
                                          "--write-quorum", quorum)
                                for bus, quorum in zip(buses, (1, 2, 2))]
        for node in self.started:
            node.start(LIMIT_S)
        for node in self.nodes:
            order(node, "MEET", "127.0.0.1", founder.port, buses[0])
        primary, replica = self.nodes
        give_slots(founder, 0, application.SPARE_SLOT)
        give_slots(primary, application.SPARE_SLOT + 1, cluster.SLOTS - 1)
        order(replica, "REPLICATE", primary.command("CLUSTER", "MYID"))


SHAPES = {"single": Single, "replica": Replica, "group": Group, "cluster": Cluster}
