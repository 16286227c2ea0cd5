"""cluster_search.py - the section of scripts/bench on queries over three shards."""
import random
import statistics
import time

import cluster_agent
import harness

WORDS = ["w%d" % i for i in range(1000)]
GOAL_MS = 0.5
QUERIES = {
    "by score": ("FT.SEARCH", "i", "w7"),
    "sorted": ("FT.SEARCH", "i", "w7", "SORTBY", "n"),
    "grouped": ("FT.AGGREGATE", "i", "w7", "GROUPBY", 1, "@n", "REDUCE", "COUNT", 0),
}


def fill(server, writes):
    with server.connect() as c:
        assert c.command("FT.CREATE", "i", "SCHEMA", "t", "TEXT", "n", "NUMERIC") == "OK"
        for at in range(0, len(writes), 1000):
            assert set(c.pipeline(writes[at:at + 1000])) == {2}


def milliseconds(connection, query):
    began = time.perf_counter()
    connection.send(*query)
    assert connection.read_raw().startswith(b"*")
    return 1000 * (time.perf_counter() - began)


def processor_ms(cluster, single):
    return 1000 * sum(node.server.busy_s() for node in cluster.nodes), 1000 * single.busy_s()


def latency(out, short):
    documents, rounds = (3000, 300) if short else (100000, 3000)
    rng = random.Random(1)
    writes = [("HSET", "d%d" % i, "t", " ".join(rng.choices(WORDS, k=10)), "n", i % 10)
              for i in range(documents)]
    out.note("%d documents of ten words; ten rows; one client, one worker a node, all on one "
             "machine; medians. The goal is for the difference" % documents)
    out.compared_with("one server")
    with cluster_agent.started(3, workers=1) as cluster, harness.Kvstash(workers=1) as single:
        cluster.deal(*cluster.nodes)
        cluster.tell()
        fill(single, writes)
        owners = [cluster.owner[cluster_agent.key_slot(w[1])] for w in writes]
        for node in cluster.nodes:
            fill(node.server, [w for w, owner in zip(writes, owners) if owner is node])
        with cluster.nodes[0].server.connect() as many, single.connect() as one:
            for name, query in QUERIES.items():
                before = processor_ms(cluster, single)
                times = [[milliseconds(c, query) for c in (many, one)] for _ in range(rounds)]
                ours, theirs = map(statistics.median, zip(*times))
                out.row(name, "ms", ours, theirs, goal=GOAL_MS, judged=ours - theirs)
                spent = zip(processor_ms(cluster, single), before)
                out.row(name + ", all nodes", "ms CPU", *((a - b) / rounds for a, b in spent))
