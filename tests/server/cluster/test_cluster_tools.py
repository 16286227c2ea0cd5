#!/usr/bin/python3
"""test_cluster_tools.py - what redis-cli --cluster does besides making and changing a cluster: fix
after accidents, import, call, backup, info, set-timeout. And what makes its slots move fast: steps
that do not wait for the etcd cluster. Before that a master without replicas hangs, and a move of
single keys is broken off. Case by case, with the same three masters."""
import contextlib
import json
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_etcd  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = 300
TAGGED = ["{tag}%d" % n for n in range(20)]  # all in one slot
SLOT = cluster.slot_of("{tag}")
PASSWORD = "of the old server"
MANY = ["{tag}%d" % n for n in range(900)]
SOME_S = 1.5  # an agent looks twice a second for what is to be deleted
TIMEOUT_MS = 10000  # a busy machine's nodes say something more often, too
SILENT_S = 13  # who says nothing is down by then


def write(client, keys):
    for key in keys:
        assert client.command("SET", key, "of " + key) == "OK"


def check(c, client, keys):
    """The cluster is whole, and each key where clients look for it."""
    harness.wait_for("all agree", c.agrees)
    said = c.cli("check", c.nodes[0].at)
    assert "[OK] All 16384 slots covered" in said and "WARNING" not in said, said
    for key in keys:
        assert client.command("GET", key) == ("of " + key).encode(), key
    assert sum(n.command("DBSIZE") for n in c.nodes) == len(keys)


def keys_in(node):
    return node.command("CLUSTER", "COUNTKEYSINSLOT", SLOT)


def open_slot(c, moved):
    """A move of the slot that ended when so many of its keys had gone."""
    source = next(n for n in c.nodes if keys_in(n) > 0)
    target = next(n for n in c.nodes if n is not source)
    assert target.command("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id()) == "OK"
    assert source.command("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id()) == "OK"
    if moved:
        words = "127.0.0.1", target.port, "", 0, 5000, "KEYS", *TAGGED[:moved]
        assert source.command("MIGRATE", *words) == "OK"
    said = c.cli("check", c.nodes[0].at, ok=False)
    assert "The following slots are open: %d" % SLOT in said, said


def claim_slot(c):
    """As fix does it: nobody sees the slot without its owner meanwhile."""
    owner = next(n for n in c.nodes if SLOT in n.slots())
    other = next(n for n in c.nodes if n is not owner)

    def look(connection, _):
        slots = connection.command("CLUSTER", "SLOTS")
        assert sum(last - first + 1 for first, last, *_ in slots) == cluster.SLOTS, slots

    with harness.Beside(other, look), owner.connect() as client:
        for _ in range(20):
            client.command("MULTI")
            client.command("CLUSTER", "DELSLOTS", SLOT)
            client.command("CLUSTER", "ADDSLOTS", SLOT)
            assert client.command("EXEC") == ["OK", "OK"]


def roster(node):
    """As the etcd cluster has it, and its revision there."""
    url = cluster_nodes.etcd(node)["urls"].split(",")[0]
    return cluster_etcd.read_item(cluster_nodes.directory(node), url, "map")


@contextlib.contextmanager
def standing(nodes):
    """The etcd cluster answers nobody meanwhile."""
    agents = [cluster_nodes.process_of(n, "kvstash-sentinel") for n in nodes]
    etcds = [child for agent in agents for child in harness.children_of(agent)]
    try:
        for pid in etcds:
            harness.suspend(pid)
        yield
    finally:
        for pid in etcds:
            with contextlib.suppress(ProcessLookupError):  # it has ended with its agent
                os.kill(pid, signal.SIGCONT)


def agent_rests(c):
    """It hears of an order, and need not ask for more all the time."""
    node = c.nodes[0]

    def asked():
        return int(node.info("commandstats")["cmdstat_kvstash|task"].split("=")[1].split(",")[0])

    assert node.command("CLUSTER", "SAVECONFIG") == "OK"
    before = asked()
    time.sleep(1)
    assert asked() - before < 50


def import_without_etcd(c):
    """The new master takes keys at once; the etcd cluster learns of it when the old one is told."""
    source = next(n for n in c.nodes if SLOT in n.slots())
    target = next(n for n in c.nodes if n is not source)
    mark = "[%d-<-%s]" % (SLOT, source.id())
    with standing(c.nodes):
        assert target.command("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id()) == "OK"
        assert mark in target.nodes()[target.id()]

    def is_marked():
        marks = roster(target)[0]["marks"]
        return any(m["imports"] and key.startswith("%d " % SLOT) for key, m in marks.items())

    say(source, "MIGRATING", target.id())
    assert is_marked()
    for node in source, target:
        say(node, "STABLE")
    assert mark not in target.nodes()[target.id()] and not is_marked()


def end_without_etcd(c):
    """Whoever said STABLE has been told that it failed: the new master takes keys again."""
    source = next(n for n in c.nodes if SLOT in n.slots())
    target = next(n for n in c.nodes if n is not source)
    say(target, "IMPORTING", source.id())
    say(source, "MIGRATING", target.id())
    with target.connect() as client:

        def asking(*words):
            return client.pipeline([("ASKING",), words])[1]

        with standing(c.nodes):
            assert source.command("CLUSTER", "SETSLOT", SLOT, "STABLE") != "OK"
            harness.wait_for("it takes keys", lambda: asking("SET", MANY[-1], 1) == "OK")
        assert asking("DEL", MANY[-1]) == 1
    say(source, "STABLE")


def stay_up(nodes, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for n in nodes:
            assert b"cluster_state:ok" in n.command("CLUSTER", "INFO"), n.at
        time.sleep(0.05)


def serve_without_etcd(c):
    """Its members are away for a while, as when all nodes are upgraded: no node is dead, and none
    says that the cluster is down; nor when an agent is restarted."""
    agents = [cluster_nodes.process_of(n, "kvstash-sentinel") for n in c.nodes]
    agent = min(agents, key=lambda a: len(harness.children_of(a)))  # mostly one without a member
    with harness.settings({"cluster-node-timeout": TIMEOUT_MS}, *c.nodes), standing(c.nodes):
        stay_up(c.nodes, SILENT_S)
        os.kill(agent, signal.SIGKILL)
        stay_up(c.nodes, 2)


def tell_without_etcd(c):
    """A node goes by the roster that another one sends; not by that of another etcd cluster."""
    node = c.nodes[0]
    slot = min(node.slots())
    value, revision, etcd = roster(node)
    value["slots"][node.id()] = value["slots"][node.id()].replace(str(slot), str(slot + 1), 1)
    words = revision + 1, json.dumps(value)
    with standing(c.nodes), harness.Connection(int(cluster_nodes.bus(node))) as agent:
        for other in etcd + 1, "no number":
            assert agent.command("SENTINEL", "NODE", "ROSTER", other, *words) == "OK"
        assert isinstance(
            agent.command("SENTINEL", "NODE", "ROSTER", etcd, 1, "{"), harness.Error
        )
        assert slot in node.slots()
        assert agent.command("SENTINEL", "NODE", "ROSTER", etcd, *words) == "OK"
        harness.wait_for("it goes by the roster", lambda: slot not in node.slots())
    # the etcd cluster's next change is newer: import_without_etcd makes one


def give_to_and_fro(c, client):
    """A slot without keys goes away by its mark alone, and back. It stays when it has a key. A busy
    machine may need longer than the nodes wait for each other: then the slot is marked like any
    other, and SETSLOT NODE moves it."""
    a, b = c.nodes[:2]
    own = a.slots()
    keys = [k for k in map("to and fro {%d}".__mod__, range(200))
            if cluster.slot_of(k) in own
            and a.command("CLUSTER", "COUNTKEYSINSLOT", cluster.slot_of(k)) == 0][:10]
    assert len(keys) == 10, keys

    def mark(slot, source, target):
        assert target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id()) == "OK"
        assert source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id()) == "OK"

    at_once = 0
    for slot in map(cluster.slot_of, keys):
        for source, target in (a, b), (b, a):
            mark(slot, source, target)
            at_once += slot in target.slots()
            for n in target, source:
                assert n.command("CLUSTER", "SETSLOT", slot, "NODE", target.id()) == "OK"
            assert slot in target.slots()
    assert at_once > len(keys), at_once
    key, slot = keys[0], cluster.slot_of(keys[0])
    assert client.command("SET", key, "here") == "OK"
    mark(slot, a, b)
    for _ in range(100):
        assert client.command("GET", key) == b"here"
    for n in a, b:
        assert n.command("CLUSTER", "SETSLOT", slot, "STABLE") == "OK"
    assert client.command("DEL", key) == 1


def fix_open_slots(c, client, keys):
    """Whichever of the two nodes has most keys, or if they have as many."""
    for moved in 0, 5, 10, 15, 20:
        open_slot(c, moved)
        c.cli("fix", c.nodes[0].at)
        check(c, client, keys)


def fix_reshard(c, client, keys):
    """redis-cli is killed while it moves slots."""
    source, target = c.nodes[:2]
    slots = len(source.slots())
    words = "--cluster-from", source.id(), "--cluster-to", target.id(), "--cluster-slots", "1000"
    with subprocess.Popen(
        ["redis-cli", "--cluster", "reshard", source.at, *words, "--cluster-yes"],
        stdout=subprocess.DEVNULL,
    ) as reshard:
        harness.wait_for("it moves", lambda: len(source.slots()) < slots - 5)
        reshard.kill()
    for n in c.nodes:  # an agent does this behind redis-cli's last order, which may still be open
        assert n.ask("CLUSTER", "SAVECONFIG") == "OK"
    harness.wait_for("all know how far it came", c.agrees)
    c.cli("fix", c.nodes[0].at)
    check(c, client, keys)


def fix_uncovered(c, client, keys):
    """Slots that nobody has, one of them with keys."""
    for slot in SLOT, 100, 101, 102:
        owner = next(n for n in c.nodes if slot in n.slots())
        assert owner.command("CLUSTER", "DELSLOTS", slot) == "OK"
    harness.wait_for("all know it", lambda: all(unowned(n) == 4 for n in c.nodes))
    said = c.cli("check", c.nodes[0].at, ok=False)
    assert "Not all 16384 slots are covered" in said, said
    c.cli("fix", c.nodes[0].at)
    check(c, client, keys)


def is_whole(node):
    return b"cluster_state:ok" in node.command("CLUSTER", "INFO")


def fix_dead_master(c, client, keys):
    """One without a replica: its slots go to the others, and it has none when it returns."""
    lost = c.enter_context(cluster.FiledNode())
    c.cli("add-node", lost.at, c.nodes[0].at)
    c.nodes.append(lost)
    harness.wait_for("all know it", c.agrees)
    words = "--cluster-from", "all", "--cluster-to", lost.id(), "--cluster-slots", 10
    c.cli("reshard", c.nodes[0].at, *words, "--cluster-yes")
    harness.wait_for("all know its slots", c.agrees)
    slots = lost.slots()
    keys = [k for k in keys if cluster.slot_of(k) not in slots]
    lost.kill_everything()
    c.nodes.remove(lost)
    harness.wait_for("all know that", lambda: all(not is_whole(n) for n in c.nodes))
    c.cli("fix", c.nodes[0].at, "--cluster-fix-with-unreachable-masters")
    harness.wait_for("the others have its slots", c.agrees)
    lost.start()
    c.nodes.append(lost)
    harness.wait_for("it is back", c.agrees)
    harness.wait_for("it leads", lambda: b"role:leader" in lost.command("KVSTASH", "STATE"))
    assert not lost.slots()
    for key in keys:
        assert client.command("GET", key) == ("of " + key).encode(), key


def call_and_info(c):
    said = c.cli("call", c.nodes[0].at, "ECHO", "greeting")
    assert said.count(": greeting") == len(c.nodes), said
    said = c.cli("info", c.nodes[0].at)
    assert "[OK] %d keys in %d masters" % (KEYS + len(TAGGED), len(c.nodes)) in said, said


def backup(c):
    """A snapshot of each master that redis-server's own program finds right."""
    to = os.path.join(c.nodes[0].dir, "backup")
    os.mkdir(to)
    said = c.cli("backup", c.nodes[0].at, to)
    assert "[OK] Backup created" in said, said
    files = [os.path.join(to, name) for name in os.listdir(to) if name.endswith(".rdb")]
    assert len(files) == len(c.nodes)
    for file in files:
        subprocess.run(["redis-check-rdb", file], check=True, stdout=subprocess.DEVNULL)


def import_from_redis(c, client):
    """Keys of a server with a password: copied, copied over others, moved."""
    with harness.Redis("--requirepass", PASSWORD) as old, old.connect() as there:
        assert there.command("AUTH", PASSWORD) == "OK"
        for n in range(100):
            there.command("SET", "old:%d" % n, n, "EX", 5000)
        words = "import", c.nodes[0].at, "--cluster-from", "127.0.0.1:%d" % old.port
        words = *words, "--cluster-from-pass", PASSWORD
        c.cli(*words, "--cluster-copy")
        assert there.command("DBSIZE") == 100 and client.command("GET", "old:99") == b"99"
        assert 4000 < client.command("TTL", "old:99") <= 5000
        there.command("SET", "old:99", "changed")
        assert "BUSYKEY" in c.cli(*words, "--cluster-copy", ok=False)
        assert client.command("GET", "old:99") == b"99"
        c.cli(*words, "--cluster-copy", "--cluster-replace")
        assert there.command("DBSIZE") == 100 and client.command("GET", "old:99") == b"changed"
        c.cli(*words, "--cluster-replace")
        assert there.command("DBSIZE") == 0 and client.command("GET", "old:1") == b"1"


def set_timeout(c, client):
    """Every node goes by it and keeps it in its file, and clients notice nothing."""
    c.cli("set-timeout", c.nodes[0].at, 3000)
    end = time.monotonic() + 5
    while time.monotonic() < end:
        assert isinstance(client.command("INCR", "counter"), int)
        time.sleep(0.005)
    for n in c.nodes:
        assert n.command("CONFIG", "GET", "cluster-node-timeout")[1] == b"3000"
        with open(os.path.join(n.dir, "server.conf"), encoding="utf-8") as f:
            assert "3000" in f.read()


def counts(nodes):
    return [n.command("CLUSTER", "COUNTKEYSINSLOT", SLOT) for n in nodes]


def migrate(source, to, keys):
    assert source.command("MIGRATE", "127.0.0.1", to.port, "", 0, 5000, "KEYS", *keys) == "OK"


def say(node, *words):
    """Once, as redis-cli does, unless the machine is too busy for the node."""

    def is_done():
        reply = node.command("CLUSTER", "SETSLOT", SLOT, *words)
        assert reply == "OK" or cluster.is_late(reply.text), (node.at, words, reply)
        return reply == "OK"

    harness.wait_for("%s %s" % (node.at, words), is_done)


def stay(nodes, expected):
    time.sleep(SOME_S)
    assert counts(nodes) == expected, counts(nodes)


def unowned(node):
    """How many slots are nobody's."""
    return cluster.SLOTS - int(cluster_nodes.info(node)["cluster_slots_assigned"])


def is_agent(pid):
    with open("/proc/%d/cmdline" % pid, "rb") as f:
        return b"sentinel" in f.read()


def server_hangs(hung, other):
    """Its agent lives: the other nodes call it failed, and the cluster down, until it goes on."""
    number = hung.id()
    pids = [hung.process.pid, *harness.children_of(hung.process.pid)]
    pids = [p for p in pids if not is_agent(p)]

    def is_state(fails):
        down = b"cluster_state:fail" in other.command("CLUSTER", "INFO")
        return [down, "fail" in other.nodes()[number][1]] == [fails, fails]

    harness.wait_for("a good cluster", lambda: is_state(False))
    for pid in pids:
        harness.suspend(pid)
    try:
        harness.wait_for("it counts as failed", lambda: is_state(True))
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
    harness.wait_for("a good cluster again", lambda: is_state(False))


def slot_without_owner(c, first, others):
    """Its keys are at three nodes, and stay there: each may be the only copy. redis-cli brings them
    together."""
    nodes = [first, *others]
    for n in others:
        say(n, "IMPORTING", first.id())
    say(first, "MIGRATING", others[0].id())
    migrate(first, others[0], MANY[:300])
    with others[1].connect() as k:
        for key in MANY[300:500]:
            assert first.command("DEL", key) == 1
            assert k.pipeline([("ASKING",), ("SET", key, 1)]) == ["OK"] * 2
    assert first.command("CLUSTER", "DELSLOTS", SLOT) == "OK"
    harness.wait_for("nobody owns it", lambda: all(unowned(n) == 1 for n in nodes))
    say(first, "IMPORTING", others[0].id())
    say(first, "STABLE")
    assert b"-<-" not in first.command("CLUSTER", "NODES")
    stay(nodes, [400, 300, 200])
    c.cli("fix", first.at)
    assert sorted(counts(nodes)) == [0, 0, len(MANY)], counts(nodes)
    harness.wait_for("all know its owner", c.agrees)


def move_broken_off(c, source, to):
    """The keys stay at both nodes, and so do the marks, whatever is said: clients find all."""
    say(to, "IMPORTING", source.id())
    say(source, "MIGRATING", to.id())
    migrate(source, to, MANY[:300])
    for n in source, to:
        say(n, "STABLE")
    stay([source, to], [600, 300])
    client = cluster.Client(c.nodes)
    assert all(client.command("GET", key) == b"1" for key in MANY)
    client.close()


def accidents(c):
    harness.case(server_hangs, c.nodes[-1], c.nodes[0])
    harness.wait_for("all agree", c.agrees)
    first = next(n for n in c.nodes if SLOT in n.slots())
    with first.connect() as k:
        assert set(k.pipeline([("SET", key, 1) for key in MANY])) == {"OK"}
    harness.case(slot_without_owner, c, first, [n for n in c.nodes if n is not first])
    source = next(n for n in c.nodes if SLOT in n.slots())
    to = next(n for n in c.nodes if n is not source)
    harness.case(move_broken_off, c, source, to)
    for n in c.nodes:
        assert n.command("FLUSHALL") == "OK"
    for n in source, to:
        say(n, "STABLE")


def create_outlasts_the_idle_timeout():
    """redis-cli's other connections are idle while one waits for CLUSTER MEET."""
    with cluster.Cluster(3, node=lambda: cluster.Node("--timeout", 1)) as c:
        harness.wait_for("all agree", c.agrees)


def main():
    create_outlasts_the_idle_timeout()
    with cluster.Cluster(3, node=cluster.FiledNode) as c:
        serve_without_etcd(c)  # most nodes have no member of it yet
        accidents(c)
        client = cluster.Client(c.nodes)
        keys = ["key:%d" % n for n in range(KEYS)] + TAGGED
        write(client, keys)
        call_and_info(c)
        backup(c)
        claim_slot(c)
        cluster_nodes.three_vote(c.nodes)
        agent_rests(c)
        tell_without_etcd(c)
        import_without_etcd(c)
        end_without_etcd(c)
        give_to_and_fro(c, client)
        check(c, client, keys)
        for accident in fix_open_slots, fix_reshard, fix_uncovered, fix_dead_master:
            accident(c, client, keys)
        import_from_redis(c, client)
        set_timeout(c, client)
        client.close()


harness.run(main)
