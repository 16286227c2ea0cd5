"""shapes.py - sets up nodes as a cluster, as a voting group or under sentinels, and finds out who
leads them."""
import datetime
import glob
import json
import pathlib
import re
import shutil
import subprocess
import time

import crashes
import promises
from node import HTTP_PORT, PORT, SENTINEL_PORT, Node

TIMEOUT_MS = 5000  # below 4000 a planned failover may lose writes (docs/details/gaps.md)
SETUP_S = 150
GROUP = "storm"
# Without compression, a search for a key's name shows whether a kept file has the key.
COMMON = ["port %d" % PORT, "protected-mode no", "rdbcompression no"]
ONLY_REDIS = ["repl-diskless-sync-delay 0"]
ONLY_KVSTASH = ["workers 1", "region-size 128mb", "prometheus-listen 0.0.0.0:%d" % HTTP_PORT]


def note(*words):
    print(" ".join(map(str, [datetime.datetime.now().strftime("%T.%f")[:-3], *words])), flush=True)


def within(seconds, condition):
    """The condition's first true result, or its last. It asks rarely: many plays run at once."""
    end = time.monotonic() + seconds
    while not (result := condition()) and time.monotonic() < end:
        time.sleep(0.7)
    return result


def require(what, condition):
    result = within(SETUP_S, condition)
    assert result, "not within %d s: %s" % (SETUP_S, what)
    return result


class Shape:
    """versions: the program and the further settings that the nodes get in turn, and whether that
    program is older than this build."""

    name = None
    slots = (0,)  # one of each shard
    databases = (0, 1, 9)

    def __init__(self, network, versions):
        self.network, self.versions = network, versions
        self.nodes, self.servers = [], []
        self.promises = []  # of each server
        self.rate = None  # of the links of new nodes
        self.timeout_ms = TIMEOUT_MS  # after which new nodes consider a silent server down

    def _version(self):
        return self.versions[len(self.nodes) % len(self.versions)]

    def add_node(self):
        self.nodes.append(Node(self.network, 10 + len(self.nodes), self._version()["program"]))
        self.nodes[-1].rate = self.rate
        return self.nodes[-1]

    def add_server(self, *lines):
        version, node = self._version(), self.add_node()
        own = ONLY_REDIS if node.is_redis else ONLY_KVSTASH
        node.lines["server"] = [*COMMON, *own, *lines, *version["settings"]]
        self.promises.append(promises.of(self.name, node.lines["server"], version.get("is_older")))
        self.servers.append(node)
        return node

    def start(self):
        for node in self.nodes:
            node.start()

    def at(self, address):
        return next((n for n in self.servers if n.address == address.split(":")[0]), None)

    def shards(self):
        """For each of `slots`: its primary and then the linked replicas, or an empty list."""
        roles = {n: n.replication() for n in self.servers if n.runs()}
        primaries = [n for n in roles if roles[n].get("role") == "master"]
        linked = [n for n in roles if roles[n].get("master_link_status") == "up"]
        owners = [next((n for n in primaries if self.owns(n, slot)), None) for slot in self.slots]
        return [[p] + [n for n in linked if roles[n]["master_host"] == p.address] if p else []
                for p in owners]

    def is_whole(self):
        """Is each server ready, and a primary or its linked replica?"""
        return (all(n.is_ready() for n in self.servers)
                and set(sum(self.shards(), [])) == set(self.servers))

    def promise(self):
        return min(self.promises)

    def is_protected(self):
        """Where a list is promised: has each primary with replicas one of them in sync?"""
        return not self.promise().has_list or all(
            shard and int(shard[0].replication().get("write_quorum_copies", 0)) >= len(shard[:2])
            for shard in self.shards())

    def wait_until_ready(self):
        require("all servers are ready", self.is_whole)
        require("the replicas are in sync", self.is_protected)

    def wait_for_etcd(self, nodes):
        def voters(node):
            files = glob.glob(node.disk.path + "/*/*/engine.json")
            return files and json.loads(pathlib.Path(files[0]).read_text())["urls"].count("https")

        require("etcd has three members", lambda: all(n.is_redis or voters(n) == 3 for n in nodes))

    def lag(self, replica):
        """Stalls the replica's stream, and none of its other connections."""
        if primary := self.at(replica.replication().get("master_host", "")):
            links = primary.text("CLIENT", "LIST", "TYPE", "replica")
            for port in re.findall(r" addr=%s:(\d+)" % re.escape(replica.address), links):
                replica.stall(port)

    def kept_files(self):
        return {path: data for n in self.servers for path, data in n.kept_files().items()}

    def crashes(self):
        for node in self.nodes:
            crashes.add_from_log(pathlib.Path(node.log_path).read_text(errors="replace"))
        return crashes.undeclared() + [line for node in self.nodes for line in node.exits()]

    def keep_evidence(self):
        for n in self.servers:
            note(n, "/ready:", n.readiness().splitlines()[-1:], "kept:", list(n.kept_files()),
                 n.replication(), n.text("CLUSTER", "NODES"))
        for n in self.nodes:
            for path in glob.glob(n.disk.path + "/*/*/etcd.log"):
                shutil.copy(path, "etcd-" + n.log_path)


class Cluster(Shape):
    name = "cluster"
    slots = (3000, 8000, 14000)
    databases = (0,)

    def add_server(self, *lines):
        timeout = "cluster-node-timeout %d" % self.timeout_ms
        return super().add_server("cluster-enabled yes", timeout, *lines)

    def form(self, lines):
        """Three shards of two. The list lets a node with a new disk join again by itself."""
        members = "cluster-members %s.{10..15}" % self.network.subnet
        for _ in range(6):
            self.add_server(members, "cluster-replicas 1", *lines)
        self.start()
        self.wait_for_etcd(self.nodes)

    def form_pair(self, primary_lines, replica_lines):
        """The pair is the first shard. Two more primaries keep the majority, that of etcd too."""
        primary, replica, *others = [self.add_server(*lines)
                                     for lines in (primary_lines, replica_lines, [], [])]
        self.start()
        require("the nodes answer", lambda: all(n.text("CLUSTER", "MYID") for n in self.nodes))
        self.tool("create", *("%s:%d" % (n.address, PORT) for n in (primary, *others)))
        self.wait_for_etcd([primary, *others])
        require("the replica joins",
                lambda: replica.ask("CLUSTER", "MEET", primary.address, PORT) == "OK")
        name = primary.text("CLUSTER", "MYID")
        require("the replica follows", lambda: replica.ask("CLUSTER", "REPLICATE", name) == "OK")
        require("all nodes know the replica",
                lambda: all("slave " + name in n.text("CLUSTER", "NODES") for n in self.nodes))

    def owns(self, node, slot):
        ranges = node.ask("CLUSTER", "SLOTS")
        return isinstance(ranges, list) and any(
            r[0] <= slot <= r[1] and r[2][0] == node.address.encode() for r in ranges)

    def entrance(self, node):
        """Where a client that knows this node sends its writes, or None."""
        return node

    def failover(self, node):
        return node.ask("CLUSTER", "FAILOVER")

    def tool(self, *words):
        password = self.servers[0].setting("requirepass")
        done = subprocess.run(
            ["timeout", "60", "redis-cli", *(["-a", password] if password else []),
             "--cluster", *words, "--cluster-yes"],
            input="yes\n" * 3, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        note("redis-cli --cluster", *words, "ends with", done.returncode, repr(done.stdout[-300:]))


class Sentinels(Shape):
    """Servers that do not vote."""

    name = "sentinels"

    def form(self, lines):
        """Three machines with a server and a sentinel each."""
        self._add_servers(lines, lines, lines)
        self._watch(self.servers)

    def form_pair(self, primary_lines, replica_lines):
        """The sentinels have machines of their own."""
        self._add_servers(primary_lines, replica_lines)
        self._watch([self.add_node() for _ in range(3)])

    def _add_servers(self, primary_lines, *replicas_lines):
        primary = self.add_server(*primary_lines)
        for lines in replicas_lines:
            self.add_server("replicaof %s %d" % (primary.address, PORT), *lines)

    def _watch(self, nodes):
        self.sentinels, primary = nodes, self.servers[0]
        lines = ["port %d" % SENTINEL_PORT, "protected-mode no",
                 "sentinel monitor %s %s %d 2" % (GROUP, primary.address, PORT),
                 "sentinel down-after-milliseconds %s %d" % (GROUP, self.timeout_ms),
                 "sentinel failover-timeout %s %d" % (GROUP, 2 * self.timeout_ms)]
        if password := primary.setting("requirepass"):
            lines.append("sentinel auth-pass %s %s" % (GROUP, password))
        for node in nodes:
            node.lines["sentinel"] = lines
        self.start()
        self.wait_for_etcd(nodes)
        require("the sentinels know everybody", lambda: all(map(self._knows_all, nodes)))

    def _ask(self, node, subcommand):
        password = node.setting("group") and node.setting("requirepass")
        login = [("AUTH", password)] if password else []
        return node.pipeline(*login, ("SENTINEL", subcommand, GROUP), port=SENTINEL_PORT)[-1]

    def _knows_all(self, node):
        known = [self._ask(node, kind) for kind in ("REPLICAS", "SENTINELS")]
        return [len(k) for k in known if isinstance(k, list)] == [len(self.servers) - 1, 2]

    def owns(self, node, _):
        return all(self.entrance(sentinel) is node for sentinel in self.sentinels)

    def entrance(self, node):
        sentinel = node if node in self.sentinels else self.sentinels[0]
        reply = self._ask(sentinel, "GET-MASTER-ADDR-BY-NAME")
        return self.at(reply[0].decode()) if isinstance(reply, list) else None

    def failover(self, node):
        return self._ask(node, "FAILOVER")


class Group(Sentinels):
    """Three servers that vote, and start their own sentinels."""

    name = "group"

    def form(self, lines):
        members = " ".join("%s.%d:%d" % (self.network.subnet, n, PORT) for n in (10, 11, 12))
        self.sentinels = [self.add_server("group " + GROUP, "quorum-members " + members, *lines)
                          for _ in range(3)]
        self.start()
        self.wait_for_etcd(self.nodes)


class Single(Shape):
    """One server. Nobody but an operator changes `primary`."""

    name = "single"

    def form(self, lines):
        self.primary = self.add_server(*lines)
        self.start()

    def owns(self, node, _):
        return node is self.primary

    def entrance(self, _):
        return self.primary


class Replicated(Single):
    """A primary and its replica, without sentinels."""

    name = "replica"

    def form(self, lines):
        super().form(lines)
        self.add_server("replicaof %s %d" % (self.primary.address, PORT), *lines).start()

    def promote(self, node):
        self.primary = node
        self.assign_role(node)

    def assign_role(self, node):
        words = ("NO", "ONE") if node is self.primary else (self.primary.address, PORT)
        require("%s takes its role" % node,
                lambda: str(node.ask("REPLICAOF", *words)).startswith("OK"))
        assert node.ask("CONFIG", "REWRITE") == "OK"


SHAPES = {shape.name: shape for shape in (Cluster, Sentinels, Group, Single, Replicated)}
