"""cluster_nodes.py - nodes that know each other, whose roles the test gives: smaller clusters than
those of redis-cli (cluster.py), which have three masters at least."""
import contextlib
import glob
import http.client
import json

import cluster_etcd  # noqa: E402
import harness  # noqa: E402
from cluster import Node


def bus(node):
    return node.command("CONFIG", "GET", "cluster-port")[1]


def meet(node, other):
    """The order ends before a busy machine's etcd cluster has begun: it is said again then."""
    words = "CLUSTER", "MEET", "127.0.0.1", other.port, bus(other)
    harness.wait_for("they meet", lambda: node.command(*words) == "OK")


def follow(replica, master):
    """Until it has a copy."""
    harness.wait_for("it knows the master", lambda: master.id() in replica.nodes())
    # refused while a busy machine's etcd cluster is silent
    words = "CLUSTER", "REPLICATE", master.id()
    harness.wait_for("the order", lambda: replica.command(*words) == "OK")
    link = "master_link_status"
    harness.wait_for("a copy", lambda: replica.info("replication").get(link) == "up")


def has_copy(replica, master):
    """It follows that master, and has all that the master had."""
    facts = {"master_port": str(master.port), "master_link_status": "up"}
    return facts.items() <= replica.info("replication").items()


def record_of(node):
    """Where the etcd cluster has the record of its group, as cluster_etcd's functions want it."""
    state = node.command("KVSTASH", "STATE").decode().split("\r\n")
    group = next(line for line in state if line.startswith("group:"))[6:]
    return directory(node), etcd(node)["urls"].split(",")[0], "group/" + group


def may_lead(replica):
    """Its master has been told of it: if that one dies, it leads."""
    with contextlib.suppress(OSError, EOFError, http.client.HTTPException):
        record = cluster_etcd.read(*record_of(replica))
        return bool(record) and not record["changing"] and replica.at in record["members"]
    return False


def wait_for_heirs(*replicas):
    harness.wait_for("replicas that may lead", lambda: all(map(may_lead, replicas)))


def info(node):
    """CLUSTER INFO"""
    lines = node.ask("CLUSTER", "INFO").decode().split()
    return dict(line.split(":") for line in lines)


def process_of(node, name):
    """Of the node's processes, or those that they have started, the one with this name."""
    for child in harness.children_of(node.process.pid):
        with contextlib.suppress(FileNotFoundError):  # it has just ended
            for pid in [child, *harness.children_of(child)]:
                with open("/proc/%d/cmdline" % pid, encoding="utf-8") as f:
                    if f.read().startswith(name):
                        return pid
    raise AssertionError("%s has no %s" % (node.at, name))


@contextlib.contextmanager
def started(servers, node=Node):
    """The first one has the etcd cluster; some may be dead in the end."""
    nodes = [node() for _ in range(servers)]
    try:
        for n in nodes:
            n.start()
        for n in nodes[1:]:
            meet(n, nodes[0])
        whole = "all know all others"
        harness.wait_for(whole, lambda: all(len(n.nodes()) == servers for n in nodes))
        yield nodes
    finally:
        for n in nodes:
            n.end()
        for n in nodes:
            if n.process:
                n.wait_end()
            n.discard()


def directory(node):
    """Where its agent keeps what concerns the etcd cluster."""
    return "%s/kvstash-sentinel-%s/" % (node.dir, bus(node).decode())


def etcd(node):
    with open(directory(node) + "engine.json", encoding="utf-8") as f:
        return json.load(f)


def members(node):
    """How many etcds the etcd cluster has, as far as the node knows."""
    return etcd(node)["urls"].count("https")


def grown(nodes):
    harness.wait_for("each has a member", lambda: [members(n) for n in nodes] == [3] * 3)


def etcd_views(nodes):
    """{member id: the members that it knows} of the etcds that run at these nodes."""
    views = {}
    for node in nodes:
        for path in glob.glob(node.dir + "/kvstash-sentinel-*[0-9]/*:2"):
            with (contextlib.suppress(OSError, http.client.HTTPException),
                  contextlib.closing(cluster_etcd.Local(path, cluster_etcd.ANSWER_S)) as c):
                answer = cluster_etcd.post(c, "/v3/cluster/member/list", {})
                if "members" in answer:  # a learner refuses
                    views[answer["header"]["member_id"]] = answer["members"]
    return views


def three_vote(nodes):
    """Until etcd outlives any one of them: it has three members, which all run and vote."""
    def all_vote():
        views = etcd_views(nodes)
        voters = {(member, False) for member in views}
        return len(views) == 3 and all(
            {(m["ID"], m.get("isLearner", False)) for m in view} == voters
            for view in views.values())

    harness.wait_for("three voting members of etcd", all_vote)


def reset(node):
    with node.connect(timeout=harness.WAIT_S) as c:
        return c.command("CLUSTER", "RESET")


def forget(node, other):
    with node.connect(timeout=harness.WAIT_S) as c:
        return c.command("CLUSTER", "FORGET", other)


def in_sync(*shard):
    """Waits until all these nodes are in sync. Returns them, the primary first."""
    facts = {"write_quorum_copies": str(len(shard)), "write_quorum_synced": "1",
             "write_quorum_state": "ok"}

    def all_are():
        with contextlib.suppress(OSError, EOFError):
            return all(facts.items() <= n.info("replication").items() for n in shard)
        return False

    harness.wait_for("all nodes are in sync", all_are)
    return sorted(shard, key=lambda n: not n.leads())
