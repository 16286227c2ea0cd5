"""cluster_twins.py - a cluster of ours and one of Redis with the same nodes, slots and roles.

Each step changes both clusters as an operator would, and returns when all their nodes know of it.
Pairs of anything are lists: ours first, then Redis's.
"""
import contextlib
import re

import cluster
import cluster_nodes
import harness

PRIMARIES = 3  # the nodes 0 to 2; node 3 is a replica of node 0, and node 4 of node 1
NODES = 5
# A busy machine must cause no failover. A slot without an owner leaves the others in service.
OPTIONS = ("--cluster-node-timeout", 120000, "--cluster-require-full-coverage", "no",
           "--notify-keyspace-events", "Eg")
# Redis ends and redirects waiting clients in its cron.
REDIS_OPTIONS = ("--cluster-enabled", "yes", "--hz", 100, "--repl-diskless-sync-delay", 0,
                 "--cluster-ping-interval", 100)
REDIRECTION = re.compile(rb"(-(?:MOVED|ASK) \d+ )127\.0\.0\.1:(\d+)")


def order(server, *words):
    reply = server.command(*words)
    assert reply == "OK", "%s on port %d, %s: %r" % (server.name, server.port, words, reply)


def node_id(server):
    return server.command("CLUSTER", "MYID")


def wait_for_writes(replica, primary):
    offset = int(primary.info("replication")["master_repl_offset"])
    harness.wait_for("the replica has all writes", lambda: (
        cluster_nodes.has_copy(replica, primary)
        and int(replica.info("replication")["slave_repl_offset"]) >= offset))


class Twins(contextlib.ExitStack):
    """sides: the servers of each cluster. shards: the numbers of each shard's nodes, the primary
    first. owner: each slot's shard, or None."""

    def __init__(self, redis):
        super().__init__()
        self.redis = redis
        self.shards = [list(range(first, NODES, PRIMARIES)) for first in range(PRIMARIES)]
        self.owner = [slot * PRIMARIES // cluster.SLOTS for slot in range(cluster.SLOTS)]
        self.sides = []

    def start(self):
        def ours():
            node = cluster.Node(*OPTIONS)
            node.announced, node.workers, node.region_size = "8.8.0", 2, 512 << 20
            return node

        self.sides.append(self.enter_context(cluster_nodes.started(NODES, ours)))
        self.sides.append([
            self.enter_context(harness.Redis(*OPTIONS, *REDIS_OPTIONS, "--cluster-port",
                                             harness.free_port(), program=self.redis))
            for _ in range(NODES)])
        for number, server in enumerate(self.sides[1]):
            order(server, "CLUSTER", "SET-CONFIG-EPOCH", number + 1)
        for number, server in enumerate(self.sides[1]):
            for other in self.sides[1][:number]:
                cluster_nodes.meet(server, other)
        for side in self.sides:
            self._deal(side)
        self.settle()

    def _deal(self, side):
        for shard, (primary, *replicas) in enumerate(self.shards):
            first = self.owner.index(shard)
            last = first + self.owner.count(shard) - 1
            order(side[primary], "CLUSTER", "ADDSLOTSRANGE", first, last)
            words = "CLUSTER", "REPLICATE", node_id(side[primary])
            for replica in replicas:
                harness.wait_for("the replica knows its primary",
                                 lambda r=side[replica], w=words: r.command(*w) == "OK")

    def servers(self, node):
        return [side[node] for side in self.sides]

    def primary(self, shard):
        return self.shards[shard][0]

    def order(self, node, *words):
        for server in self.servers(node):
            order(server, *words)

    def configure(self, name, value):
        for node in range(NODES):
            self.order(node, "CONFIG", "SET", name, value)

    def without_ports(self, side, replies):
        """Redirections name the node's number in place of its address."""
        numbers = {server.port: n for n, server in enumerate(self.sides[side])}
        return REDIRECTION.sub(lambda m: b"%bnode-%d" % (m[1], numbers[int(m[2])]), replies)

    # ---- waiting for a state ----

    def _has_map(self, side, server):
        owner = [None] * cluster.SLOTS
        primaries = {side[nodes[0]].port: shard for shard, nodes in enumerate(self.shards)}
        for first, last, (_, port, *_), *_ in cluster.ask(server, "CLUSTER", "SLOTS"):
            owner[first:last + 1] = [primaries.get(port, -1)] * (last + 1 - first)
        return owner == self.owner

    def wait_for_state(self, state):
        line = b"cluster_state:%b" % state.encode()
        for server in self.sides[0] + self.sides[1]:
            harness.wait_for("the cluster's state is " + state,
                             lambda s=server: line in cluster.ask(s, "CLUSTER", "INFO"))

    def settle(self, state="ok"):
        """Waits until each node knows the owners of all slots, and each replica has its data."""
        for side in self.sides:
            for server in side:
                harness.wait_for("%s on port %d knows the owners" % (server.name, server.port),
                                 lambda side=side, s=server: self._has_map(side, s))
        self.wait_for_state(state)
        self.replicate_all()

    def replicate_all(self):
        for shard in range(PRIMARIES):
            self.replicate(shard)

    def replicate(self, shard):
        """Waits until the shard's replicas have applied all writes so far."""
        for side in self.sides:
            primary, *replicas = (side[node] for node in self.shards[shard])
            for replica in replicas:
                wait_for_writes(replica, primary)

    # ---- steps ----

    def keys(self, side, shard, slot):
        primary = self.sides[side][self.primary(shard)]
        return sorted(primary.command("CLUSTER", "GETKEYSINSLOT", slot, 100000))

    def mark(self, shard, slot, word, other):
        """CLUSTER SETSLOT at the shard's primary, with the id of the other shard's."""
        for side in self.sides:
            order(side[self.primary(shard)], "CLUSTER", "SETSLOT", slot, word,
                  node_id(side[self.primary(other)]))

    def migrate(self, slot, target, keys):
        for side in self.sides:
            order(side[self.primary(self.owner[slot])], "MIGRATE", "127.0.0.1",
                  side[self.primary(target)].port, "", 0, 60000, "REPLACE", "KEYS", *keys)

    def end_migration(self, slot, target):
        """As redis-cli does it: first the target, then the source, then the others."""
        for shard in dict.fromkeys([target, self.owner[slot], *range(PRIMARIES)]):
            self.mark(shard, slot, "NODE", target)
        self._moved(slot, target)

    def move_atomically(self, slot, target):
        ours, theirs = self.servers(self.primary(target))
        task = theirs.command("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        assert isinstance(task, bytes), task
        cluster.import_slots(ours, slot, slot)
        self._moved(slot, target)

    def _moved(self, slot, target):
        source, self.owner[slot] = self.owner[slot], target
        self.settle()
        for server in self.servers(self.primary(source)):
            harness.wait_for("the source has deleted its copy",
                             lambda s=server: s.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 0)

    def unassign(self, slot, state="ok"):
        """In Redis each node must get that order."""
        order(self.sides[0][self.primary(self.owner[slot])], "CLUSTER", "DELSLOTS", slot)
        for node in dict.fromkeys([self.primary(self.owner[slot]), *range(NODES)]):
            order(self.sides[1][node], "CLUSTER", "DELSLOTS", slot)
        self.owner[slot] = None
        self.settle(state)

    def assign(self, slot, shard):
        self.order(self.primary(shard), "CLUSTER", "ADDSLOTS", slot)
        self.owner[slot] = shard
        self.settle()

    def fail_over(self, shard):
        self.replicate(shard)
        cluster_nodes.in_sync(*(self.sides[0][node] for node in self.shards[shard]))
        self.shards[shard].reverse()
        ours, theirs = self.servers(self.primary(shard))
        order(ours, "CLUSTER", "FAILOVER")
        # Redis's nodes would not vote for the same shard again within two node timeouts.
        order(theirs, "CLUSTER", "FAILOVER", "TAKEOVER")
        self.settle()
