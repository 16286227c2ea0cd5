#!/usr/bin/python3
"""Any node answers queries as one server does, or with an error. The test plays the agents, so it
can hold a cluster in each state of a move; test_cluster_catalog.py has real ones."""
import contextlib
import os
import random
import signal
import socket
import sys
import tempfile

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_agent  # noqa: E402
import cluster_queries  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402
import workers  # noqa: E402
from cluster_agent import key_slot  # noqa: E402
from cluster_queries import DOCUMENTS, TEMPLATES, must  # noqa: E402

SLOT = key_slot(cluster_queries.TAG)
COUNT = "FT.SEARCH", "docs", "*", "LIMIT", 0, 0


def refused(server, words, *texts):
    reply = server.command(*words)
    assert isinstance(reply, harness.Error) and all(t in reply.text for t in texts), (words, reply)


def write(cluster, commands):
    owners = [cluster.owner[key_slot(words[1])] for words in commands]
    for node in cluster.nodes:
        with node.server.connect() as c:
            replies = c.pipeline([w for w, owner in zip(commands, owners) if owner is node])
        assert not any(isinstance(r, harness.Error) for r in replies), replies


def moving_slot(cluster, expected):
    source = cluster.owner[SLOT]
    target, third, new = (n for n in cluster.nodes if n is not source)
    keys = sorted(source.server.command("CLUSTER", "GETKEYSINSLOT", SLOT, 1000))
    migrate = "MIGRATE", target.ip, target.server.port, "", 0, 60000, "REPLACE"
    source.moves[SLOT], target.moves[SLOT] = target, source
    cluster.tell()
    must(source.server, *migrate, "KEYS", *keys[::3])
    must(source.server, *migrate, "COPY", "KEYS", *keys[1::3])
    with target.server.connect() as c:  # the owner's value counts, even where it does not match
        assert c.pipeline([("ASKING",), ("HSET", keys[1], "body", "rare tea")]) == ["OK", 0]
    expected.check(third.server)
    for node in source, target:
        expected.check(node.server, count=len(TEMPLATES))

    def send_back(_, part):
        """After the owner has answered without this key, and before the target is asked for it."""
        must(target.server, "MIGRATE", source.ip, source.server.port, keys[0], 0, 60000)
        return part

    with contextlib.ExitStack() as stack, new.server.connect() as c:
        relay = Relay(stack, cluster, new, source)
        c.send(*COUNT)
        relay.forward(send_back)
        stack.close()
        assert c.read() == [DOCUMENTS]

    with source.server.connect() as c:
        for key in keys:
            c.send(*migrate, *["COPY"] * (key in keys[1::6]), "KEYS", key)
            assert new.server.command(*COUNT) == [DOCUMENTS]
            assert c.read() in ("OK", "NOKEY")

    cluster.owner[SLOT] = target
    source.moves, target.moves = {}, {}
    cluster.tell(source, target)
    refused(third.server, (*COUNT, "TIMEOUT", 50), "no answer for the slots")  # by an old map
    with third.server.connect() as c:
        c.send(*COUNT)
        cluster.tell()
        assert c.read() == [DOCUMENTS]
    assert source.server.command("KVSTASH", "CLEAR")[1] > 0, "it has copies"
    expected.check(source.server)
    cluster.sweep()
    expected.check(new.server)


def cursors(servers):
    query = "FT.AGGREGATE", "docs", "*", "LOAD", 1, "__key"
    (_, *rows), cursor = must(servers[0], *query, "WITHCURSOR", "COUNT", 20)
    for server in servers * DOCUMENTS:
        if cursor:
            (_, *more), cursor = must(server, "FT.CURSOR", "READ", "docs", cursor)
            rows += more
    assert rows == must(servers[1], *query)[1:] and len(rows) == DOCUMENTS
    cursor = must(servers[0], *query, "WITHCURSOR", "COUNT", 1)[1]
    assert servers[1].command("FT.CURSOR", "DEL", "docs", cursor) == "OK"
    refused(servers[2], ("FT.CURSOR", "READ", "docs", cursor), "Cursor not found")


def large_cursor(server):
    """The coordinator copies these rows into the region before it takes a lock."""
    padding = "'%s'" % ("x" * ((512 << 10) // DOCUMENTS))
    query = "FT.AGGREGATE", "docs", "*", "LOAD", 1, "__key", "APPLY", padding, "AS", "padding"
    (_, first), cursor = must(server, *query, "WITHCURSOR", "COUNT", 1)
    server.check_region()  # would wait for a pin that stays
    (_, *rest), _ = must(server, "FT.CURSOR", "READ", "docs", cursor, "COUNT", DOCUMENTS)
    assert [first, *rest] == must(server, *query)[1:]


def settings_and_rights(servers):
    first = servers[0]
    must(first, "FT.CONFIG", "SET", "MINPREFIX", 1)
    assert first.command("FT.SEARCH", "docs", "r*", "NOCONTENT") == [1, b"doc:007"]
    must(first, "FT.CONFIG", "SET", "MINPREFIX", 2)
    with first.connect() as c:
        replies = c.pipeline([("MULTI",), COUNT, ("TS.QUERYINDEX", "all=1"), ("EXEC",)])[-1]
        assert ["cannot wait for other nodes" in r.text for r in replies] == [True, True]
        must(c, "ACL", "SETUSER", "few", "on", "nopass", "~ts:001", "+@read", "+@write")
        must(c, "AUTH", "few", "")
        refused(c, ("KVSTASH", "DEFINE", harness.encode("FT.DROPINDEX", "docs")), "NOPERM")
        refused(c, COUNT, "NOPERM")
        refused(c, ("TS.MGET", "FILTER", "all=1"), "NOPERM")
        assert c.command("TS.QUERYLABELS", "VALUES", "room") == [b"1"]
    for server in servers:
        must(server, "ACL", "SETUSER", "link", "on", ">secret", "+kvstash")
    must(first, "CONFIG", "SET", "masteruser", "link", "masterauth", "secret")
    refused(first, COUNT, "ERR no answer", "+psync")
    for server in servers:
        must(server, "ACL", "SETUSER", "link", "+psync")
    assert first.command(*COUNT) == [DOCUMENTS]
    assert len(first.command("TS.MGET", "FILTER", "all=1")) == 24
    must(first, "CONFIG", "SET", "masteruser", "", "masterauth", "")


def long_queries(cluster, servers):
    """Coordinators and parts move to offload workers, and more clients ask than there are links."""
    for server in servers:
        must(server, "FT.CREATE", "many", "PREFIX", 1, "many:", "SCHEMA", "n", "NUMERIC")
    write(cluster, [("HSET", "many:%d" % i, "n", i) for i in range(600)])
    padding = ["APPLY", "@n+1", "AS", "n"] * 500
    long = "FT.AGGREGATE", "many", "*", *padding, "GROUPBY", 0, "REDUCE", "QUANTILE", 2, "n", 1
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(s.connect()) for s in servers + servers[3:] * 12]
        for i, c in enumerate(clients):
            c.send(*(long if i < 4 else COUNT))
        assert [c.read()[1][1] for c in clients[:4]] == [b"1099"] * 4
        assert all(c.read() == [DOCUMENTS] for c in clients[4:])
    assert servers[3].command("FT.DROPINDEX", "many", "DD") == "OK"
    assert not any(server.command("KEYS", "many:*") for server in servers)


def other_drops(cluster, servers):
    names = "FT._DROPINDEXIFX", "_FT._DROPINDEXIFX"
    for drop in [("FT.DROP", "gone")] + [(name, "gone", "DD") for name in names]:
        for server in servers:
            must(server, "FT._CREATEIFNX", "gone", "PREFIX", 1, "gone:", "SCHEMA", "n", "NUMERIC")
        write(cluster, [("HSET", "gone:%d" % i, "n", i) for i in range(20)])
        must(servers[0], *drop)
        assert not any(server.command("KEYS", "gone:*") for server in servers)


class Relay:
    """Stands between a coordinator and a shard, and handles one request at a time."""

    def __init__(self, stack, cluster, coordinator, shard):
        self.listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(harness.WAIT_S)
        self.shard = stack.enter_context(shard.server.connect())
        port, shard.server.port = shard.server.port, self.listener.getsockname()[1]
        cluster.tell(coordinator)
        shard.server.port = port
        stack.callback(cluster.tell)

    def forward(self, change):
        """change(request, part) gives the part to send; None closes the link without one."""
        link = self.listener.accept()[0]
        with link, link.makefile("rb") as f:
            words = [f.read(int(f.readline()[1:]) + 2)[:-2] for _ in range(int(f.readline()[1:]))]
            part = change(words, self.shard.command(*words))
            if part is not None:  # the extra byte makes the coordinator close the link
                link.sendall(b"$%d\r\n%s\r\n?" % (len(part), part))


def damaged(data):
    at = random.randrange(len(data) + 1)
    return data[:at] + bytes([random.choice([0, 1, 4, 255])]) + data[at + 1:]


def bad_links(cluster, expected):
    coordinator = cluster.nodes[3]
    with contextlib.ExitStack() as stack:
        relay = Relay(stack, cluster, coordinator, cluster.nodes[0])
        c = stack.enter_context(coordinator.server.connect())

        def kill_coordinator(*_):
            os.kill(worker, signal.SIGKILL)

        def damage(words, part):
            relay.shard.command(*words[:2], damaged(words[2]), damaged(words[3]), *words[4:])
            return damaged(part)

        def intact(_, part):
            return part

        for rounds_done in 0, 1:
            worker = workers.of(c, 0)[0]
            c.send(*expected.queries[0])
            for step in [intact] * rounds_done + [kill_coordinator, intact, intact]:
                relay.forward(step)
            assert c.read_raw() == expected.answers[2][0]
        c.send(*COUNT)
        relay.forward(lambda *_: None)
        relay.forward(intact)
        assert c.read() == [DOCUMENTS]
        c.send(*COUNT)
        relay.forward(lambda _, part: part[:-1])
        assert "not valid" in c.read().text
        for query in expected.queries:  # those with one round
            if "SORTBY" in query or query[0] not in ("FT.SEARCH", "FT.HYBRID", "FT.PROFILE"):
                if not {"WITHSCORES", "ADDSCORES"} & set(query):
                    c.send(*query)
                    relay.forward(damage)
                    c.read_raw()


def missing_shard(cluster):
    first, lost = cluster.nodes[0].server, cluster.nodes[2]
    must(lost.server, "FT.ALTER", "docs", "SCHEMA", "ADD", "more", "TAG")
    refused(first, (*COUNT, "TIMEOUT", 100), "no answer for the slots")
    lost.server.stop()
    must(first, "CONFIG", "SET", "search-timeout", 100, "cluster-require-full-coverage", "no")
    for query in COUNT, ("FT.INFO", "docs"), ("TS.MGET", "FILTER", "all=1"):
        refused(first, query, "CLUSTERDOWN no answer for the slots")
    lost.flags = ",fail"
    cluster.tell(cluster.nodes[0])
    refused(first, (*COUNT, "TIMEOUT", 0), "CLUSTERDOWN", lost.name, "it has failed")
    lost.server.start()


def over_tls(cluster):
    for node in cluster.nodes:
        node.tls_port = harness.free_port()
        must(node.server, "CONFIG", "SET", "tls-port", node.tls_port)
    cluster.tell()
    must(cluster.nodes[0].server, "CONFIG", "SET", "tls-replication", "yes")


def main():
    expected = cluster_queries.Expected()
    patient = "--search-timeout", 0, "--cluster-node-timeout", 60000
    with contextlib.ExitStack() as stack:
        ca = tls_parts.Authority(stack.enter_context(tempfile.TemporaryDirectory()) + "/ca")
        ca.issue("server")
        cluster = stack.enter_context(cluster_agent.started(
            4, *patient, *ca.options(0), workers=1, region_size=128 << 20))
        servers = [node.server for node in cluster.nodes]
        cluster.deal(*cluster.nodes[:3])
        cluster.tell()
        for server in servers:
            for words in cluster_queries.DEFINITIONS:
                must(server, *words)
        write(cluster, list(cluster_queries.writes()))
        expected.check(servers[0])
        expected.check(servers[3], version=3)
        moving_slot(cluster, expected)
        cursors(servers)
        large_cursor(servers[0])
        settings_and_rights(servers)
        long_queries(cluster, servers)
        other_drops(cluster, servers)
        bad_links(cluster, expected)
        over_tls(cluster)
        expected.check(servers[0], count=len(TEMPLATES))
        must(servers[0], "CONFIG", "SET", "tls-replication", "no")
        missing_shard(cluster)


harness.run(main)
