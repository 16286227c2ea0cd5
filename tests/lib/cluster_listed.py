"""cluster_listed.py - nodes that form their cluster by themselves, from cluster-members."""
import contextlib
import glob
import http.client
import json
import os

import cluster
import cluster_etcd
import exporting
import harness


def members(nodes):
    """The ids that the etcd cluster's record lists; none while one joins, or if it does not
    answer."""
    for path in glob.glob(os.path.join(nodes[0].dir, "kvstash-sentinel-*[0-9]", "engine.json")):
        with contextlib.suppress(OSError, http.client.HTTPException):
            with open(path, encoding="ascii") as f:
                url = json.load(f)["urls"].split(",")[0]
            record = cluster_etcd.read(os.path.dirname(path) + "/", url, "engine")
            if record and not record["joins"]:
                return {member["id"] for member in record["members"]}
    return set()


class ListedNode(cluster.Node):
    """Its name in the list is the cluster port `bus`."""

    def __init__(self, bus, *options):
        self.bus, self.page_port = bus, harness.free_port()
        super().__init__("--cluster-port", bus, "--prometheus-listen", self.page_port, *options)

    def is_ready(self):
        with contextlib.suppress(OSError):
            return exporting.ask(self.page_port, "/ready")[0] == 200
        return False


class ListedCluster(contextlib.ExitStack):
    """Starts no node by itself. domains: the failure-domain of each one."""

    agrees, living = cluster.Cluster.agrees, cluster.Cluster.living

    def __init__(self, count, replicas, domains=None):
        super().__init__()
        self.buses = [cluster.agent_port() for _ in range(count)]
        self.replicas, self.domains = replicas, domains or [""] * count
        self.places = {}

    @property
    def nodes(self):
        return [self.places[place] for place in sorted(self.places)]

    def __exit__(self, *failure):
        for node in self.nodes:
            node.end()  # all at once: an etcd cluster needs two seconds for that
        return super().__exit__(*failure)

    def start(self, place, *options):
        """A node with an empty directory. At even places it has its predecessor's address, as on a
        machine; at odd ones another, as in a pod."""
        listed = " ".join("127.0.0.1@%d" % bus for bus in self.buses)
        node = ListedNode(
            self.buses[place],
            *("--cluster-members", listed, "--cluster-replicas", self.replicas),
            *("--failure-domain", self.domains[place]),
            *options,
        )
        if place in self.places and place % 2 == 0:
            node.port = self.places[place].port
        self.places[place] = self.enter_context(node)
        return node

    def wait_ready(self):
        """All nodes are ready, and know each other and no other node."""
        harness.wait_for("all nodes are ready", lambda: all(n.is_ready() for n in self.nodes))
        ids = {n.id() for n in self.nodes}
        harness.wait_for(
            "they know each other, and agree",
            lambda: all(set(n.nodes()) == ids for n in self.nodes) and self.agrees(),
        )

    def shards(self):
        """The places of each shard's nodes, by what the first node knows."""
        known, shards = self.nodes[0].nodes(), {}
        for place, node in self.places.items():
            master = known[node.id()][2]
            shards.setdefault(node.id() if master == "-" else master, set()).add(place)
        return sorted(shards.values(), key=min)

    def etcd_members(self):
        """The places of the nodes that have members; None stands for a node that is gone."""
        place_of = {n.id(): place for place, n in self.places.items() if n.is_running()}
        return {place_of.get(member) for member in members(self.living())}
