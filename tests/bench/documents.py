"""documents.py - JSON documents and sketches: what a command costs, also at ten times the size.

A command on one value in a document of 1 MB is to take microseconds, wherever the value is. Redis 7
has neither, so the figures stand alone."""
import json

import servers

ITEMS = 9000    # of a document, 100 bytes each
CALLS = 20000   # of a command on one value
WHOLE = 10      # of one on the whole document
GOAL_US = 20    # for a command on one value
OBSERVATIONS = 10000

ONE_VALUE = [
    ("JSON.GET", "$.total"),
    ("JSON.GET", "$.items[{last}].stock.berlin"),
    ("JSON.NUMINCRBY", "$.total", "1"),
    ("JSON.NUMINCRBY", "$.items[{half}].stock.berlin", "1"),
    ("JSON.ARRAPPEND", "$.items[{half}].tags", "1"),
    ("JSON.SET", "$.items[{half}].name", '"another"'),
]
SKETCHES = [
    ("BF.ADD", "BF.RESERVE s 0.01 {n}", "item:{i}"),
    ("BF.EXISTS", "BF.RESERVE s 0.01 {n}", "item:{i}"),
    ("CF.ADD", "CF.RESERVE s {n}", "item:{i}"),
    ("TOPK.ADD", "TOPK.RESERVE s 10 2000 7 0.9", "item:{i}"),
    ("TDIGEST.ADD", "TDIGEST.CREATE s", "{i}"),
    ("TDIGEST.QUANTILE", "TDIGEST.CREATE s", "0.99"),
]


def document(items):
    return json.dumps({"items": [
        {"id": i, "name": "item %d" % i, "price": i % 90 + 0.25, "tags": ["red", "large"],
         "stock": {"berlin": i % 500, "paris": i % 7}} for i in range(items)], "total": items},
        separators=(",", ":"))


def cost_us(server, c, requests):
    """Processor time of all of the server's processes for each request."""
    before = servers.spent_ns(server)
    replies = c.pipeline(requests)
    cost = (servers.spent_ns(server) - before) / 1000 / len(requests)
    assert not any(isinstance(r, servers.harness.Error) for r in replies), replies[0]
    return cost


def documents(out, server, c, items, calls):
    text = document(items)
    size = "%.1f MB" % (len(text) / 1e6)
    assert c.command("JSON.SET", "d", "$", text) == "OK"
    for name, path, *value in ONE_VALUE:
        path = path.format(last=items - 1, half=items // 2)
        cost = cost_us(server, c, [[name, "d", path, *value]] * calls)
        out.row("%s %s, %s" % (name, path, size), "us CPU", cost, goal=GOAL_US)
    for name, *words in (("JSON.GET", "d"), ("DUMP", "d"), ("JSON.SET", "d", "$", text)):
        cost = cost_us(server, c, [(name, *words)] * WHOLE)
        out.row("%s of all, %s" % (name, size), "us CPU", cost)


def sketches(out, server, c, calls):
    for name, make, argument in SKETCHES:
        for n in (1000000, 10000000):
            c.command("DEL", "s")
            assert c.command(*make.format(n=n).split()) == "OK"
            if name == "TDIGEST.QUANTILE":
                c.command("TDIGEST.ADD", "s", *range(OBSERVATIONS))
            cost = cost_us(server, c, [[name, "s", argument.format(i=i)] for i in range(calls)])
            what = "%s, made for %d M items" % (name, n // 1000000) if "{n}" in make else name
            out.row(what, "us CPU", cost)
            if "{n}" not in make:
                break


def run(out, short):
    calls = CALLS // 10 if short else CALLS
    out.note("%d requests in one pipeline, one worker; all of a server's processes counted" % calls)
    with servers.Kvstash() as server, server.connect() as c:
        for items in (ITEMS, 10 * ITEMS):
            documents(out, server, c, items, calls)
        sketches(out, server, c, calls)
