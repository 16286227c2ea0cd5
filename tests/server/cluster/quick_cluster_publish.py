#!/usr/bin/python3
"""quick_cluster_publish.py - who listens at any node of a cluster gets what is published at any,
once and in order; and nobody waits for a node that has stopped taking it."""
import contextlib
import os
import select
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import managed  # noqa: E402
import tls_parts  # noqa: E402
from cluster_agent import Cluster, error, key_slot, started  # noqa: E402
from replica_pair import pids  # noqa: E402

MANY = 2000


def numbers(node):
    """CLUSTER INFO, as far as it has numbers."""
    lines = node.server.command("CLUSTER", "INFO").decode().split()
    pairs = (line.split(":") for line in lines)
    return {name: int(value) for name, value in pairs if value.isdigit()}


def all_have(cluster):
    """Links are made with the first message; who listens at a node knows then that they are up."""
    for node in cluster.nodes:
        channel = "for " + node.id  # messages for the node before may still be on their way here
        with node.server.connect() as c:
            c.command("SUBSCRIBE", channel)
            for other in cluster.nodes:
                other.server.command("PUBLISH", channel, other.id)
            got = {c.read()[2] for _ in cluster.nodes}
        assert got == {other.id.encode() for other in cluster.nodes}, got


class Listener:
    """Of the channel `news`, at one worker; by its name or by a pattern."""

    def __init__(self, connection, pattern):
        self.c, self.pattern = connection, pattern
        self.seen = {}  # publisher: its numbers, in the order in which they came
        words = ("PSUBSCRIBE", "n*s") if pattern else ("SUBSCRIBE", "news")
        assert self.c.command(*words)[2] == 1

    def take(self):
        channel, text = self.c.read()[-2:]
        assert channel == b"news"
        publisher, number = text.split(b" ", 1)
        self.seen.setdefault(int(publisher), []).append(int(number.split()[0]))

    def take_waiting(self):
        while select.select([self.c.sock], [], [], 0.01)[0]:
            self.take()

    def last(self, publisher):
        return self.seen.get(publisher, [-1])[-1]

    def take_to(self, publisher, last):
        while self.last(publisher) != last:
            self.take()

    def grows(self, publisher):
        got = self.seen[publisher]
        return all(a < b for a, b in zip(got, got[1:]))


@contextlib.contextmanager
def listeners(nodes):
    """In the end their nodes count them no more: later cases look at what PUBLISH answers."""
    with contextlib.ExitStack() as stack:
        heard = [
            [Listener(stack.enter_context(c), pattern)
             for pattern in (False, True) for c in node.server.connect_all()]
            for node in nodes]
        yield heard
        for listener in sum(heard, []):
            listener.c.end()


def everywhere(cluster):
    """Each publisher is told how many got it at its own node."""
    count = 100
    with listeners(cluster.nodes) as heard:
        with contextlib.ExitStack() as stack:
            publishers = [stack.enter_context(n.server.connect()) for n in cluster.nodes]
            for c, p in enumerate(publishers):
                p.send_raw(b"".join(
                    harness.encode("PUBLISH", "news", "%d %d" % (c, i)) for i in range(count)))
            for p in publishers:
                assert [p.read() for _ in range(count)] == [4] * count
            for listener in sum(heard, []):
                for _ in range(count * len(publishers)):
                    listener.take()
                assert listener.seen == {
                    p: list(range(count)) for p in range(len(publishers))}, listener.seen
        # nothing comes twice
        cluster.nodes[0].server.command("PUBLISH", "news", "0 %d" % count)
        for listener in sum(heard, []):
            listener.take()
            assert listener.seen[0][-1] == count


def together(cluster):
    """What transactions and scripts publish; a long message; one that is taken back."""
    one, two = cluster.nodes[:2]
    long = "x" * 3000000
    with two.server.connect() as c, one.server.connect() as p:
        c.command("SUBSCRIBE", "news")
        replies = p.pipeline([
            ("MULTI",), *(("PUBLISH", "news", text) for text in ("a", long, "b")), ("EXEC",)])
        assert replies[-1] == [0, 0, 0], replies[-1]
        script = "for i = 1, 500 do redis.call('publish', 'news', i) end return 1"
        assert p.command("EVAL", script, 0) == 1
        assert p.pipeline([("MULTI",), ("PUBLISH", "news", "c"), ("DISCARD",)])[-1] == "OK"
        p.command("PUBLISH", "news", b"\r\n\0")
        texts = ["a", long, "b", *map(str, range(1, 501)), "\r\n\0"]
        for text in texts:
            assert c.read() == [b"message", b"news", text.encode()]


def shards(cluster):
    """SPUBLISH reaches the slot's master and its replicas, wherever of these it is said."""
    one, two, _, replica = cluster.nodes
    channel = next(k for k in map(str, range(100)) if cluster.owner[key_slot(k)] is one)
    with one.server.connect() as a, replica.server.connect() as b, two.server.connect() as c:
        for client in a, b:
            assert client.command("SSUBSCRIBE", channel)[2] == 1
        error(c.command("SPUBLISH", channel, "x"),
              "MOVED %d %s" % (key_slot(channel), one.name))
        for node in one, replica:
            assert node.server.command("SPUBLISH", channel, node.id) == 1
            for client in a, b:
                assert client.read() == [b"smessage", channel.encode(), node.id.encode()]
    field = "cluster_stats_messages_publishshard_received"
    harness.wait_for("one message for each of the two, and none for others", lambda: [
        numbers(n).get(field, 0) for n in cluster.nodes] == [1, 0, 0, 1])


def send_all(node, number):
    """The master first: it would take its children's silence for a fault."""
    master = node.server.process.pid
    for pid in [master] + harness.children_of(master):
        os.kill(pid, number)


def stopped(cluster):
    """Nobody waits for a node that stands still; it gets what was published, and then goes on."""
    one, two, three = cluster.nodes[:3]
    with listeners([two, three]) as (at_two, at_three):
        send_all(two, signal.SIGSTOP)
        try:
            for i in range(1000):
                one.server.command("PUBLISH", "news", "0 %d" % i)
            for listener in at_three:
                listener.take_to(0, 999)
        finally:
            send_all(two, signal.SIGCONT)
        for listener in at_two:
            listener.take_to(0, 999)
            assert listener.seen[0] == list(range(1000))


def too_slow(cluster):
    """What it does not take is dropped, told and counted. The rest comes in order."""
    one, two, *others = cluster.nodes
    with listeners([two, *others]) as (at_two, *at_others):
        assert one.server.command("CONFIG", "SET", "cluster-link-sendbuf-limit", "3mb") == "OK"
        send_all(two, signal.SIGSTOP)
        try:
            sent = 0
            while "cluster_stats_messages_dropped" not in numbers(one):
                one.server.command("PUBLISH", "news", "0 %d %s" % (sent, "x" * 1000000))
                for listener in sum(at_others, []):  # else a busy machine's may be too slow as well
                    listener.take_to(0, sent)
                sent += 1
                assert sent < 100, "more is kept than may be"
        finally:
            send_all(two, signal.SIGCONT)
        told = "dropping Pub/Sub messages for node %s" % two.name
        one.server.expect_logged(told)
        one.server.expect_logged("node %s missed" % two.name)
        one.server.command("PUBLISH", "news", "0 %d" % sent)
        for listener in at_two:
            listener.take_to(0, sent)
            assert listener.grows(0) and len(listener.seen[0]) <= sent, listener.seen[0]
        assert numbers(one)["total_cluster_links_buffer_limit_exceeded"] == 1
        assert one.server.command("CONFIG", "SET", "cluster-link-sendbuf-limit", 0) == "OK"


def bursts(cluster):
    """Publishers wait for nodes that read, so a burst of many times the queue loses nothing."""
    one, *others = cluster.nodes
    with listeners(others[:1]) as (heard,), one.server.connect() as c, \
            harness.settings({"cluster-link-sendbuf-limit": "1mb"}, one.server):
        last = -1
        for size, begin, end in (100000, [], []), (2000, [], []), (2000, [("MULTI",)], [("EXEC",)]):
            noise = begin + [("PUBLISH", "noise", "x" * size)] * (100000 // size) + end
            c.pipeline([words for i in range(last + 1, last + 101)
                        for words in noise + [("PUBLISH", "news", "0 %d" % i)]])
            last += 100
            assert "cluster_stats_messages_dropped" not in numbers(one), size
        for listener in heard:
            listener.take_to(0, last)
            assert listener.seen[0] == list(range(last + 1))


def link(publisher, node):
    """The connection between them as the node's CLIENT LIST shows it."""
    for line in node.server.command("CLIENT", "LIST").decode().splitlines():
        facts = dict(word.split("=", 1) for word in line.split())
        if facts["name"] == "node-%s" % publisher.id:
            return facts
    return None


def publish_many(p, first):
    """At once, and all have answers."""
    p.send_raw(b"".join(
        harness.encode("PUBLISH", "news", "0 %d" % (first + i)) for i in range(MANY)))
    return lambda: [p.read() for _ in range(MANY)] == [0] * MANY


def catch_up(p, heard, number):
    """Publishes this number and the next ones until all hear them. Returns the one behind."""
    first = number
    for listener in heard:
        while listener.last(0) < first:
            p.command("PUBLISH", "news", "0 %d" % number)
            number += 1
            listener.take_waiting()
    p.command("PUBLISH", "news", "0 %d" % number)
    for listener in heard:
        listener.take_to(0, number)
        assert listener.grows(0)
    return number + 1


def killed(cluster):
    """A death costs what was on its way, whether the replicator's that sends or the worker's that
    hears. Then a new link goes on in order."""
    one, two = cluster.nodes[:2]
    number = 0
    with listeners([two]) as (heard,), one.server.connect() as p:
        for turn in range(6):
            if turn % 2:
                server, name = one.server, "replicator"
            else:
                server, name = two.server, "worker" + link(one, two)["worker"]
            pid = pids(server)[name]
            answered = publish_many(p, number)
            os.kill(pid, signal.SIGKILL)
            assert answered()
            harness.wait_for("a successor", lambda: pids(server).get(name, pid) != pid)
            number = catch_up(p, heard, number + MANY)


def silent(cluster):
    """A replicator that stands still holds publishers up for a moment, not for ever. What it lacks
    then is counted."""
    one, two = cluster.nodes[:2]
    before = numbers(one).get("cluster_stats_messages_dropped", 0)
    with listeners([two]) as (heard,), one.server.connect() as p:
        pid = pids(one.server)["replicator"]
        harness.suspend(pid)
        try:
            assert publish_many(p, 0)()
            assert numbers(one)["cluster_stats_messages_dropped"] > before
        finally:
            os.kill(pid, signal.SIGCONT)
        catch_up(p, heard, MANY)


def earlier(server):
    """A node's newer connection ends its older one, in whichever order they are read."""
    name = "f" * 40
    with server.connect() as old:
        assert old.command("PING") == "PONG"  # a worker has taken it before there is the other one
        with server.connect() as new:
            for c in new, old:
                assert c.command("KVSTASH", "NODE", name) == "OK"
            assert new.command("PING") == "PONG"
            assert new.command("KVSTASH", "NODE", name) == "OK"
            harness.wait_for("the old one has ended", lambda: server.command(
                "CLIENT", "LIST").count(b"name=node-" + name.encode()) == 1)


def links(cluster):
    """The target shows who publishes there. Ordinary users cannot pass for a node."""
    one, two = cluster.nodes[:2]
    own = b"name=node-%s " % one.id.encode()
    harness.wait_for(
        "one link", lambda: two.server.command("CLIENT", "LIST").count(own) == 1)
    harness.wait_for("a link to each of the others", lambda: numbers(one)[
        "cluster_publish_links"] == len(cluster.nodes) - 1)
    two.server.command("ACL", "SETUSER", "ann", "on", "nopass", "allkeys", "allchannels", "+@all",
                       "-@admin")
    with two.server.connect() as c:
        assert c.command("AUTH", "ann", "x") == "OK"
        for words in ("NODE", one.id), ("PUBLISH", "news", "x"), ("SPUBLISH", "news", "x"):
            assert c.command("KVSTASH", *words).text.startswith("NOPERM"), words
        assert c.command("PUBLISH", "news", "x") == 0
    # a node that has left the map gets nothing more, and its link ends
    cluster.nodes.remove(two)
    cluster.deal(*cluster.nodes[:2])
    cluster.tell()
    name = b"node-%s" % one.id.encode()
    harness.wait_for(
        "its link has ended", lambda: name not in two.server.command("CLIENT", "LIST"))


def change_tls(one, two, setting, port):
    """The link follows the setting, without a new map."""
    assert one.server.command("CONFIG", "SET", "tls-replication", setting) == "OK"

    def is_moved():
        one.server.command("PUBLISH", "news", "x")
        return (link(one, two) or {}).get("laddr", "").endswith(":%d" % port)
    harness.wait_for("a link with tls-replication " + setting, is_moved)


def secured():
    """Over TLS, as a user who may do nothing else."""
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        ca = tls_parts.Authority(folder)
        ca.issue("server")
        ports = [harness.free_port() for _ in range(2)]
        own = ("--cluster-enabled", "yes", "--cluster-agent", "no", "--tls-replication", "yes",
               "--masteruser", "node", "--masterauth", "secret",
               "--user", "node on >secret +kvstash")
        with contextlib.ExitStack() as stack:
            cluster = Cluster([
                stack.enter_context(harness.Kvstash(*own, *ca.options(port), workers=1))
                for port in ports])
            for node, port in zip(cluster.nodes, ports):
                node.tls_port = port
            cluster.deal(*cluster.nodes)
            cluster.tell()
            all_have(cluster)
            shown = link(*cluster.nodes)
            assert shown["user"] == "node" and shown["laddr"].endswith(":%d" % ports[1]), shown
            change_tls(*cluster.nodes, "no", cluster.nodes[1].server.port)
            change_tls(*cluster.nodes, "yes", ports[1])
            # the password changes at one node: the other one's log says why nothing comes
            one, two = (node.server for node in cluster.nodes)
            two.command("ACL", "SETUSER", "node", "resetpass", ">other")
            two.command("CLIENT", "KILL", "USER", "node")
            harness.wait_for("the link has ended", lambda: one.command(
                "PUBLISH", "news", "x") == 0 and "WRONGPASS" in one.read_log())
            one.command("CONFIG", "SET", "masterauth", "other")
            with two.connect() as c:
                c.command("SUBSCRIBE", "news")
                one.command("PUBLISH", "news", "last")
                while c.read()[2] != b"last":
                    pass


def main():
    secured()
    with started(4, region_size=256 << 20) as cluster:
        masters, replica = cluster.nodes[:3], cluster.nodes[3]
        managed.order(masters[0].server, 1, "adopt", "m")
        managed.lease(masters[0].server, 1, 86400000)
        managed.order(replica.server, 1, "follow", "127.0.0.1", masters[0].server.port, "m")
        replica.master = masters[0]
        cluster.deal(*masters)
        cluster.tell()
        harness.wait_for("the replica follows", lambda: replica.server.info("replication").get(
            "master_link_status") == "up")
        all_have(cluster)
        everywhere(cluster)
        together(cluster)
        shards(cluster)
        bursts(cluster)
        stopped(cluster)
        too_slow(cluster)
        killed(cluster)
        silent(cluster)
        earlier(cluster.nodes[0].server)
        links(cluster)


harness.run(main)
