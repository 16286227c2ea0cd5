"""cases_map.py - nodes of a cluster serve the slots that the map gives them, and send
clients to the node that has the others: in single commands, pipelines, transactions and scripts."""
import threading

from cluster_agent import error, key_slot
from managed import lease, order

CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot"
LONG = "{tag}" + "x" * 5000  # its name does not lie in one piece
LEASE_MS = 60000
GET = "return redis.call('GET', %s)"


def key_of(cluster, node, prefix="key"):
    """A name whose slot the node has."""
    names = (f"{prefix}:{i}" for i in range(10000))
    return next(k for k in names if cluster.owner[key_slot(k)] is node)


def before_any_map(cluster):
    """Nothing is served. Who asks for the node's name waits until its agent tells it."""
    cluster.deal(*cluster.nodes)
    one = cluster.nodes[0]
    error(one.server.command("GET", "a"), "CLUSTERDOWN Hash slot not served")
    assert one.server.command("PING") == "PONG"
    with one.server.connect() as c:
        c.send("CLUSTER", "MYID")
        teller = threading.Timer(0.2, cluster.tell)
        teller.start()
        assert c.read() == one.id.encode()
        teller.join()


def slots_of_others(cluster):
    one, two = cluster.nodes
    mine, other = key_of(cluster, one), key_of(cluster, two)
    moved = "MOVED %d %s" % (key_slot(other), two.name)
    with one.server.connect() as c:
        assert c.command("SET", mine, 1) == "OK"
        error(c.command("SET", other, 1), moved)
        error(c.command("GET", other), moved)
        assert c.command("GET", mine) == b"1"
        # what was asked of the first request does not hold for the next one
        replies = c.pipeline([("GET", k) for k in (mine, other, mine, other, mine)])
        texts = [r if isinstance(r, bytes) else r.text for r in replies]
        assert texts == [b"1", moved, b"1", moved, b"1"], texts
        error(c.command("MGET", mine, other), CROSSSLOT)
        error(c.command("MSET", other, 1, mine, 1), CROSSSLOT)
        assert c.command("DBSIZE") == 1
    assert two.server.command("SET", other, 2) == "OK"
    out = one.server.cli("-c", "get", other)
    assert out.strip() == "2", out


def tags_and_long_keys(cluster):
    node = cluster.owner[key_slot("tag")]
    slot = key_slot("tag")
    with node.server.connect() as c:
        assert c.command("CLUSTER", "KEYSLOT", LONG) == slot
        assert c.command("MSET", "{tag}a", 1, "{tag}b", 2, LONG, 3) == "OK"
        for i in range(500):  # their bucket is rebuilt again and again
            c.command("SET", "{tag}%d" % i, i)
        assert c.command("GET", LONG) == b"3"
        assert c.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 503
        keys = c.command("CLUSTER", "GETKEYSINSLOT", slot, 1000)
        assert len(keys) == 503 and LONG.encode() in keys
        assert len(c.command("CLUSTER", "GETKEYSINSLOT", slot, 5)) == 5
        assert c.command("DEBUG", "RELOAD") == "OK" and c.command("GET", LONG) == b"3"
        assert c.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 503
        assert c.command("DEL", *keys) == 503 and c.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 0


def transactions(cluster):
    one, two = cluster.nodes
    mine, other = key_of(cluster, one, "m"), key_of(cluster, two, "m")
    moved = "MOVED %d %s" % (key_slot(other), two.name)
    with one.server.connect() as c:
        replies = c.pipeline([("MULTI",), ("SET", mine, 1), ("GET", mine), ("EXEC",)])
        assert replies == ["OK", "QUEUED", "QUEUED", ["OK", b"1"]], replies
        c.command("MULTI")
        error(c.command("SET", other, 1), moved)
        assert c.command("SET", mine, 2) == "QUEUED"
        error(c.command("EXEC"), "EXECABORT Transaction discarded because of previous errors.")
        # the slot leaves between the command and EXEC
        c.command("MULTI")
        c.command("SET", mine, 3)
        cluster.owner[key_slot(mine)] = two
        cluster.tell()
        error(c.command("EXEC"), "MOVED %d %s" % (key_slot(mine), two.name))
        error(c.command("EXEC"), "ERR EXEC without MULTI")
        cluster.owner[key_slot(mine)] = one
        cluster.tell()
        assert c.command("GET", mine) == b"1"


def scripts(cluster):
    one, two = cluster.nodes
    mine, other = key_of(cluster, one, "s"), key_of(cluster, two, "s")
    also = key_of(cluster, one, "t")
    assert key_slot(also) != key_slot(mine)
    with one.server.connect() as c:
        c.command("SET", mine, 1)
        assert c.command("EVAL", GET % "KEYS[1]", 1, mine) == b"1"
        moved = "MOVED %d %s" % (key_slot(other), two.name)
        error(c.command("EVAL", GET % "KEYS[1]", 1, other), moved)
        error(c.command("EVAL", GET % "KEYS[1]", 2, mine, other), CROSSSLOT)
        reply = c.command("EVAL", GET % "ARGV[1]", 1, mine, other)
        assert "attempted to access a non local key in a cluster node" in reply.text, reply
        # keys that were not declared: of any slot of this node, unless the script says what it is
        assert c.command("EVAL", GET % "ARGV[1]", 1, mine, also) is None
        reply = c.command("EVAL", "#!lua\n" + GET % "ARGV[1]", 1, mine, also)
        assert "attempted to access keys that do not hash to the same slot" in reply.text, reply
        allowed = "#!lua flags=allow-cross-slot-keys\n" + GET % "ARGV[1]"
        assert c.command("EVAL", allowed, 1, mine, also) is None
        reply = c.command("EVAL", "#!lua flags=no-cluster\nreturn 1", 0)
        assert reply.text == "ERR Can not run script on cluster, 'no-cluster' flag is set.", reply


def one_database(cluster):
    with cluster.nodes[0].server.connect() as c:
        error(c.command("SELECT", 1), "ERR SELECT is not allowed in cluster mode")
        assert c.command("SELECT", 0) == "OK"
        error(c.command("SWAPDB", 0, 1), "ERR SWAPDB is not allowed in cluster mode")
        error(c.command("REPLICAOF", "127.0.0.1", cluster.nodes[1].server.port),
              "ERR REPLICAOF not allowed in cluster mode.")
        key = key_of(cluster, cluster.nodes[0])
        error(c.command("MOVE", key, 1), "ERR MOVE is not allowed in cluster mode")
        error(c.command("COPY", key, key, "DB", 1),
              "ERR Copying to another database is not allowed in cluster mode")


def maps(cluster):
    """Only a newer map counts, and only if it is right."""
    one = cluster.nodes[0]
    text = cluster.text(one)
    with one.server.connect() as c:
        assert c.command("KVSTASH", "MAP", cluster.generation, text) == "OK"  # told again
        stale = "STALE %d" % cluster.generation
        error(c.command("KVSTASH", "MAP", cluster.generation - 1, text), stale)
        error(c.command("KVSTASH", "MAP", cluster.generation, text + "\n"), stale)
        later = cluster.generation + 1
        for wrong, why in (
                ("x" + text, "line 1: a node ID must have 40 hexadecimal digits: 'x%s'" % one.id),
                (text.replace("myself,", ""), "line 3: no node is 'myself'"),
                (text + "f" * 40 + " 127.0.0.1:1@2 master - 0 0 1 connected 5",
                 "line 4: the slot 5 has two owners"),
                (text.replace("connected 0-", "connected 16384-"),
                 "line 1: a slot must be a number up to 16383: '16384'"),
                ("", "line 0: no node is 'myself'")):
            error(c.command("KVSTASH", "MAP", later, wrong), "ERR " + why)
        assert c.command("GET", key_of(cluster, one)) is not None


def told(cluster):
    """What clients read of the cluster."""
    one, two = cluster.nodes
    text = one.server.command("CLUSTER", "INFO").decode()
    fields = dict(line.split(":") for line in text.split())
    assert fields["cluster_state"] == "ok" and fields["cluster_slots_assigned"] == "16384", text
    assert fields["cluster_known_nodes"] == fields["cluster_size"] == "2", fields
    assert one.server.info("cluster")["cluster_enabled"] == "1"
    assert one.server.info("server")["redis_mode"] == "cluster"
    slots = one.server.command("CLUSTER", "SLOTS")
    assert slots == [[0, 8191, [b"127.0.0.1", one.server.port, one.id.encode(), []]],
                     [8192, 16383, [b"127.0.0.1", two.server.port, two.id.encode(), []]]], slots
    lines = two.server.command("CLUSTER", "NODES").decode().splitlines()
    assert lines[0].startswith("%s %s@" % (one.id, one.name)), lines
    assert lines[0].endswith(" master - 0 0 1 connected 0-8191"), lines
    assert lines[1].endswith(" myself,master - 0 0 1 connected 8192-16383"), lines
    shards = one.server.command("CLUSTER", "SHARDS")
    assert [s[1] for s in shards] == [[0, 8191], [8192, 16383]], shards


def about_to_lead(cluster):
    """A master is dead, and a replica takes its place: only its own slots are not served."""
    one, two = cluster.nodes
    mine, other = key_of(cluster, one), key_of(cluster, two)
    two.flags, two.facts = ",fail", ",heir=yes"
    cluster.tell(one)
    with one.server.connect() as c:
        told = c.command("CLUSTER", "INFO")
        assert b"cluster_state:fail" in told and b"cluster_slots_fail:8192" in told, told
        assert c.command("GET", mine) is not None
        error(c.command("GET", other), "CLUSTERDOWN The cluster is down")
        c.command("CONFIG", "SET", "cluster-require-full-coverage", "no")
        assert b"cluster_state:ok" in c.command("CLUSTER", "INFO")
        error(c.command("GET", other), "MOVED %d %s" % (key_slot(other), two.name))
        c.command("CONFIG", "SET", "cluster-require-full-coverage", "yes")
        two.facts = ""
        cluster.tell(one)
        error(c.command("GET", mine), "CLUSTERDOWN The cluster is down")
    two.flags = ""
    cluster.tell()


def down(cluster):
    """A slot without a node: nothing is served, or, if that is wanted, what there is."""
    one = cluster.nodes[0]
    mine = key_of(cluster, one)
    cluster.owner[16383] = None
    cluster.tell()
    with one.server.connect() as c:
        error(c.command("GET", mine), "CLUSTERDOWN The cluster is down")
        c.command("CONFIG", "SET", "cluster-allow-reads-when-down", "yes")
        assert c.command("GET", mine) is not None
        error(c.command("SET", mine, 2),
              "CLUSTERDOWN The cluster is down and only accepts read commands")
        c.command("CONFIG", "SET", "cluster-require-full-coverage", "no")
        assert c.command("SET", mine, 2) == "OK"
        lost = next(k for k in map(str, range(10 ** 6)) if key_slot(k) == 16383)
        error(c.command("GET", lost), "CLUSTERDOWN Hash slot not served")
        c.command("CONFIG", "SET", "cluster-require-full-coverage", "yes")
        c.command("CONFIG", "SET", "cluster-allow-reads-when-down", "no")


def state_of(server):
    return server.command("CLUSTER", "INFO").split()[0]


def leads_again(cluster):
    """Its agent hung while another server led, so the map is one from before."""
    one = cluster.nodes[0]
    mine = key_of(cluster, one)
    for token in 5, 7:
        order(one.server, token, "HOLD")
        order(one.server, token, "LEAD")
        lease(one.server, token, LEASE_MS)
        assert state_of(one.server) == b"cluster_state:fail"
        with one.server.connect() as c:
            c.send("GET", mine)
            one.epoch = token
            cluster.tell()
            assert c.read() is not None
        assert state_of(one.server) == b"cluster_state:ok"
        order(one.server, token + 1, "HOLD")
    order(one.server, token + 2, "HOLD")
    order(one.server, token + 2, "LEAD")
    order(one.server, token + 2, "FREE")
    assert state_of(one.server) == b"cluster_state:ok"


CASES = (
    before_any_map, slots_of_others, tags_and_long_keys, transactions, scripts, one_database, maps,
    told, about_to_lead, leads_again, down,
)  # fmt: skip
NODES = 2
