#!/usr/bin/python3
"""test_cluster_secure.py - a cluster with certificates and passwords: its nodes, their agents and
clients reach each other over TLS alone, or clients in the clear too."""
import contextlib
import functools
import os
import shutil
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402
from cluster_nodes import process_of, three_vote, wait_for_heirs  # noqa: E402

PASSWORD, LINK = "for clients", "for-nodes"
USER = "user link on >%s ~* &* +@all" % LINK
SLOT = cluster.slot_of("{tag}")


class Node(cluster.Node):
    """Its port is the one for TLS; `plain` is the other one, or 0."""

    def __init__(self, ca, plain, *options):
        super().__init__(
            *("--tls-cluster", "yes", "--tls-replication", "yes", "--requirepass", PASSWORD),
            *options,
        )
        self.ca, self.plain = ca, plain

    def arguments(self):
        program, *options = super().arguments()
        options[options.index("--port") + 1] = str(self.plain)
        return [program, *options, *self.ca.options(self.port)]

    def open_connection(self, **more):
        return connect(self.ca, self.port, **more)


@functools.cache
def context(ca):
    """To make one takes longer than a handshake, and the test has thousands of connections."""
    return ca.context("client")


def connect(ca, port, **more):
    c = tls_parts.Connection(port, context(ca), **more)
    assert c.command("AUTH", PASSWORD) == "OK"
    return c


def connect_plain(port, **more):
    c = harness.Connection(port, **more)
    assert c.command("AUTH", PASSWORD) == "OK"
    return c


def login(ca):
    files = "--cacert", ca.path("ca.crt"), "--cert", ca.path("client.crt")
    return ("--tls", *files, "--key", ca.path("client.key"), "-a", PASSWORD, "--no-auth-warning")


def increments(client, key):
    try:
        return isinstance(client.command("INCR", key), int)
    except (OSError, EOFError):
        return False


def write(client):
    for n in range(100):
        harness.wait_for("a write", lambda key="key:%d" % n: increments(client, key))


def has_replicas(c):
    """All have their copies: before that a replica's clients are sent away now and then. A
    server that becomes one closes them."""
    with contextlib.suppress(OSError, EOFError):
        replicas = [n for n in c.nodes if not n.leads()]
        return all(n.info("replication").get("master_link_status") == "up" for n in replicas)
    return False


def fail_over(c, client):
    """A master dies, its replica leads, and another one leads by order."""
    three_vote(c.nodes)
    wait_for_heirs(*(n for n in c.nodes if not n.leads()))
    dead = next(n for n in c.nodes if n.leads())
    dead.kill_everything()
    harness.wait_for("its replica leads", c.agrees)
    write(client)
    dead.start()
    harness.wait_for("it is back", c.agrees)
    replica = next(n for n in c.nodes if not n.leads())
    # refused until the one that is back has its copy and follows
    harness.wait_for("the order", lambda: replica.command("CLUSTER", "FAILOVER") == "OK")
    harness.wait_for("the replica leads", lambda: c.agrees() and replica.leads())
    write(client)


def move(c, client):
    """Key by key, and slots as a whole."""
    for n in range(20):
        assert client.ask("SET", "{tag}%d" % n, n) == "OK"
    masters = [n for n in c.nodes if n.leads()]
    source = next(n for n in masters if SLOT in n.slots())
    target = next(n for n in masters if n is not source)
    words = "--cluster-from", source.id(), "--cluster-to", target.id(), "--cluster-slots", 5
    c.cli("reshard", source.at, *words, "--cluster-yes")
    harness.wait_for("all agree", c.agrees)
    if SLOT in source.slots():
        cluster.import_slots(target, SLOT, SLOT)
    for n in range(20):
        assert client.ask("GET", "{tag}%d" % n) == str(n).encode()
    for slot in sorted(source.slots())[:8]:  # the copying program may find its link closed
        cluster.import_slots(target, slot, slot)
    assert "exited unexpectedly" not in repr(target.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"))


def settled_owner(connections, slot):
    """The id of the slot's master. None: the nodes disagree about a slot, or one has the mark of a
    move; then redis-cli moves nothing."""
    maps = set()
    for x in connections:
        lines = [line.split() for line in x.command("CLUSTER", "NODES").decode().splitlines()]
        maps.add(frozenset((words[0], part) for words in lines for part in words[8:]))
    parts = maps.pop()
    if maps or any(part[0] == "[" for _, part in parts):
        return None
    ranges = ((owner, part.split("-")) for owner, part in parts)
    return next((owner for owner, r in ranges if int(r[0]) <= slot <= int(r[-1])), None)


def reshard(c, source, target, _):
    words = "--cluster-from", source.id(), "--cluster-to", target.id(), "--cluster-slots", 1
    c.cli("reshard", source.at, *words, "--cluster-yes")


def reshard_plain(c, source, target, _):
    """Without --tls redis-cli names plain ports to MIGRATE, whatever tls-cluster says."""
    words = "--cluster-from", source.id(), "--cluster-to", target.id(), "--cluster-slots", 1
    secure, c.login = c.login, ("-a", PASSWORD, "--no-auth-warning")
    c.cli("reshard", "127.0.0.1:%d" % source.plain, *words, "--cluster-yes")
    c.login = secure


def take_slot(_c, _source, target, slot):
    """The old master's agent sends the keys."""
    assert target.ask("CLUSTER", "SETSLOT", slot, "NODE", target.id()) == "OK"


def move_keys(c, *ways):
    """Each way moves a master's first slot, which has keys, by MIGRATE."""
    source, target = [n for n in c.nodes if n.leads()][:2]
    with contextlib.ExitStack() as stack:
        to = {n: stack.enter_context(n.connect()) for n in c.nodes}
        heir = target.id()
        harness.wait_for("no slot moves", lambda: settled_owner(to.values(), SLOT))
        for way, slot in zip(ways, sorted(source.slots())):
            tag = next(n for n in range(1 << 20) if cluster.slot_of(str(n)) == slot)
            keys = [b"{%d}%d" % (tag, n) for n in range(20)]
            assert to[source].pipeline([("SET", key, key) for key in keys]) == ["OK"] * len(keys)
            way(c, source, target, slot)
            harness.wait_for("its new master", lambda s=slot: settled_owner(to.values(), s) == heir)
            assert to[target].command("MGET", *keys) == keys


def replace_agent(node, pid):
    since = len(node.read_log())
    os.kill(pid, signal.SIGKILL)
    node.expect_logged("serves on port", since)


def change_login(c):
    """All nodes get another password at once. No agent ends for that: three of them run the etcd
    cluster, without which masters cease to lead."""
    agents = [process_of(n, "kvstash-sentinel") for n in c.nodes]
    for words in (("ACL", "SETUSER", "link", ">new"), ("CONFIG", "SET", "masterauth", "new"),
                  ("ACL", "SETUSER", "link", "<" + LINK)):
        for n in c.nodes:
            assert n.command(*words) == "OK"
    replace_agent(c.nodes[0], agents[0])  # the next one logs in everywhere
    harness.wait_for("all agree", c.agrees)
    assert [process_of(n, "kvstash-sentinel") for n in c.nodes[1:]] == agents[1:]


def change_certificates(c, ca):
    """All nodes get those of another authority. Then an agent begins anew, and the others prove to
    it who they are now."""
    ca.renew()
    ca.issue("server")
    ca.issue("client")
    context.cache_clear()
    agents = [process_of(n, "kvstash-sentinel") for n in c.nodes]
    for n in c.nodes:
        n.process.send_signal(signal.SIGHUP)
        harness.wait_for(
            "it is read", lambda n=n: "cluster: TLS: certificate and key were" in n.read_log())
    replace_agent(c.nodes[0], agents[0])
    harness.wait_for("all agree", c.agrees)
    assert [process_of(n, "kvstash-sentinel") for n in c.nodes[1:]] == agents[1:]


def told_ports(x):
    return {at[1] for row in x.command("CLUSTER", "SLOTS") for at in row[2:]}


def check_ports(c):
    """Clients are sent to the port of their kind."""
    ports = {n.port: n.plain for n in c.nodes}
    node = c.nodes[0]
    for plain in False, True:
        if plain and not node.plain:
            continue
        known = set(ports.values() if plain else ports)
        with connect_plain(node.plain) if plain else node.connect() as x:
            harness.wait_for("replicas have data", lambda c=x, k=known: told_ports(c) == k)
            moved = {x.command("GET", "key:%d" % n) for n in range(50)}
            moved = {int(e.text.rsplit(":", 1)[1]) for e in moved if isinstance(e, harness.Error)}
            assert moved and moved <= known, (moved, known)


def check(ca, plain, *options):
    def node():
        return Node(ca, harness.free_port() if plain else 0, *options)

    with cluster.Cluster(6, replicas=1, node=node, login=login(ca)) as c:
        client = cluster.Client(c.nodes, lambda port: connect(ca, port))
        write(client)
        harness.wait_for("all agree", lambda: c.agrees() and has_replicas(c))
        check_ports(c)
        move(c, client)
        harness.case(move_keys, c, reshard, take_slot, *[reshard_plain] * plain)
        fail_over(c, client)
        if plain:
            change_login(c)
        else:
            change_certificates(c, ca)
        client.close()


def check_mistakes(ca, stranger):
    """Who forgets something is told what."""
    with Node(ca, 0) as a, Node(stranger, 0) as b:
        bus = a.options[a.options.index("--cluster-port") + 1]
        wrong = b.command("CLUSTER", "MEET", "127.0.0.1", a.port, bus)
        assert "tls-ca-cert-file" in wrong.text, wrong
        a.end()
        b.end()
    forgetful = Node(ca, 0, "--tls-replication", "no")
    try:
        forgetful.start()
    except AssertionError:
        assert "set tls-port, tls-replication yes" in forgetful.read_log()
    else:
        raise AssertionError("it has started")
    finally:
        forgetful.discard()


def authority(path):
    ca = tls_parts.Authority(path)
    for name in "server", "client":
        ca.issue(name)
    return ca


def main():
    directory = tempfile.mkdtemp(prefix="kvstash-test-")
    try:
        ca = authority(os.path.join(directory, "ca"))
        check_mistakes(ca, authority(os.path.join(directory, "stranger")))
        check(ca, False)
        check(ca, True, "--masteruser", "link", "--masterauth", LINK, "--user", *USER.split()[1:])
    finally:
        shutil.rmtree(directory, ignore_errors=True)


harness.run(main)
