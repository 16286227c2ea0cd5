"""newer_types.py - the section of scripts/bench on JSON documents and sketches: the processor time
of their commonest commands, as a share of what another server needs.

The goal is 0.7 of Redis 8.8 with RedisJSON and RedisBloom. No package has those modules, so each
row has the same goal as a share of release 0.4.0 too, whose tuned build is the default peer:

    scripts/bench newer-types                        the first run builds that release
    scripts/bench --peer THERE/kvstash newer-types   another build, with the release's goals
    scripts/bench --peer SERVER newer-types          it takes redis-server's options, and has the
                                                     modules (a script may add --loadmodule)
"""
import itertools
import json
import random
import statistics
from typing import Callable, NamedTuple, Optional

import harness
import released
import report
import servers

RELEASE = "5a9b743c"
PIPELINE = 50
ROUNDS = 7
REDIS_GOAL = 0.7
GROWTH_GOAL = 2  # of the time, at ten times the size
GROWTH_BATCHES = 100
MEMBERS = 20000
TEXT_BYTES = 1000000


class Row(NamedTuple):
    what: str
    goal: Optional[float]  # a share of the release's time; None: it has none
    batches: int  # pipelines of a round
    setup: list  # requests that make the key "k"
    request: Callable[[int], list]  # number i of the row


def text(value):
    return json.dumps(value, separators=(",", ":"))


def document(value):
    return [["JSON.SET", "k", "$", text(value)]]


def order(lines):
    return {"lines": [{"sku": "s-%d" % i, "price": i + 0.5, "tags": ["a", "b"]}
                      for i in range(lines)]}


def growing_rows(times):
    """The rows whose time must not grow with the size. The release passes all members in front of
    the one that it looks for. The goal was set where that took it 241 us. That is the last member
    (225 us on such a machine) and not a random one (115 us), for which the same time is 0.04."""
    members = MEMBERS * times
    large = document({"m%d" % i: i for i in range(members)})
    names = ["$.m%d" % i for i in random.sample(range(members), MEMBERS)]

    def remove_and_add(i):
        name = names[i // 2 % MEMBERS]
        return ["JSON.SET", "k", name, i] if i % 2 else ["JSON.DEL", "k", name]

    return [
        Row("JSON.GET of the last member of %d" % members, 0.02, 30, large,
            lambda i: ["JSON.GET", "k", "$.m%d" % (members - 1)]),
        Row("JSON.GET of any member of %d" % members, 0.04, 60, large,
            lambda i: ["JSON.GET", "k", names[i % MEMBERS]]),
        Row("JSON.STRAPPEND of one byte to %d MB" % times, 0.05, 1,
            document({"text": "x" * TEXT_BYTES * times}),
            lambda i: ["JSON.STRAPPEND", "k", "$.text", '"y"']),
        Row("JSON.DEL and JSON.SET of any member of %d" % members, None, 10, large,
            remove_and_add),
        Row("JSON.MERGE of any member of %d" % members, None, 1, large,
            lambda i: ["JSON.MERGE", "k", "$", text({names[i % MEMBERS][2:]: i})]),
    ]


def other_rows():
    small, large, whole = document(order(20)), document(order(2000)), text(order(20))
    digest = [["TDIGEST.CREATE", "k"],
              ["TDIGEST.ADD", "k", *(random.expovariate(0.01) for _ in range(10000))]]

    def price():
        return "$.lines[%d].price" % random.randrange(200)

    def item():
        return "item:%d" % random.randrange(100000)

    return [
        Row("JSON.GET $.lines[?(@.price>15)].sku, 20 lines", 0.5, 150, small,
            lambda i: ["JSON.GET", "k", "$.lines[?(@.price>15)].sku"]),
        Row("JSON.NUMINCRBY $.lines[N].price, N below 200 of 2000", 0.5, 200, large,
            lambda i: ["JSON.NUMINCRBY", "k", price(), 1]),
        Row("JSON.GET of that path", 0.65, 200, large, lambda i: ["JSON.GET", "k", price()]),
        Row("JSON.GET of a whole document of 1 KB", 0.55, 150, small, lambda i: ["JSON.GET", "k"]),
        Row("JSON.SET of it", 0.85, 150, small, lambda i: ["JSON.SET", "k", "$", whole]),
        Row("BF.ADD, a filter for a million at 0.001", 0.45, 400,
            [["BF.RESERVE", "k", 0.001, 1000000]], lambda i: ["BF.ADD", "k", "item:%d" % i]),
        Row("TDIGEST.QUANTILE", 0.55, 400, digest,
            lambda i: ["TDIGEST.QUANTILE", "k", random.choice([0.5, 0.9, 0.99])]),
        Row("TDIGEST.ADD", 0.85, 400, digest,
            lambda i: ["TDIGEST.ADD", "k", random.expovariate(0.01)]),
        Row("CMS.INCRBY", 0.8, 400, [["CMS.INITBYPROB", "k", 0.001, 0.01]],
            lambda i: ["CMS.INCRBY", "k", item(), 1]),
        Row("TOPK.ADD", 0.8, 400, [["TOPK.RESERVE", "k", 10, 2000, 7, 0.9]],
            lambda i: ["TOPK.ADD", "k", item()]),
    ]


class Build(servers.Kvstash):
    """A build of kv-stash, with the replies of the Redis version that it announces by default."""

    def __init__(self, program):
        super().__init__(region_size=1 << 30)
        self.program, self.announced = program, None


def peer():
    """The other server, and its name."""
    program = servers.PEER["program"]
    if program == "redis-server":
        return Build(released.program(RELEASE, tuned=True)), RELEASE
    name = report.version(program)
    return Build(program) if name.startswith("kv-stash") else servers.Redis(), name


def run_all(c, requests):
    for reply in c.pipeline(requests):
        assert not isinstance(reply, harness.Error), (requests[0][0], reply)


def cost_us(server, c, batches):
    """The requests are encoded first, so that the server does not idle between two batches."""
    encoded = [b"".join(harness.encode(*words) for words in requests) for requests in batches]
    before = servers.spent_ns(server)
    for batch in encoded:
        c.send_raw(batch)
        for _ in range(PIPELINE):
            reply = c.read()
            assert not isinstance(reply, harness.Error), reply
    return (servers.spent_ns(server) - before) / 1000 / len(batches) / PIPELINE


def measure(rounds, first, second):
    """Each is a server and its row. They take turns. Returns their costs, and the median of the
    rounds' ratios. The first round is not counted: it touches the memory."""
    with first[0].connect() as a, second[0].connect() as b:
        sides = [(*first, a, itertools.count()), (*second, b, itertools.count())]
        costs = [], []
        for _, row, c, _ in sides:
            run_all(c, [["UNLINK", "k"], *row.setup])
        for _ in range(1 + rounds):
            for (server, row, c, numbers), found in zip(sides, costs):
                batches = [[row.request(next(numbers)) for _ in range(PIPELINE)]
                           for _ in range(row.batches)]
                found.append(cost_us(server, c, batches))
    ours, theirs = (found[1:] for found in costs)
    return {"cpu_us": {"first": statistics.median(ours), "second": statistics.median(theirs),
                       "ratio": statistics.median(x / y for x, y in zip(ours, theirs))}}


def run(out, short):
    rounds = 2 if short else ROUNDS
    random.seed(1)
    other, name = peer()
    out.compared_with(name)
    out.note("Pipelines of %d on one connection, one worker; all of a server's processes counted. "
             "In the rows at ten times the size, the second figure is kv-stash's own at the plain "
             "size" % PIPELINE)
    growing = growing_rows(1)
    with Build(harness.KVSTASH) as ours, servers.beside_the_generator():
        with other:
            for row in growing + other_rows():
                goal = row.goal if isinstance(other, Build) else REDIS_GOAL
                out.pair(row.what, measure(rounds, (ours, row), (other, row)), ratio_goal=goal)
        with Build(harness.KVSTASH) as plain:
            for rows in zip(growing_rows(10), growing):
                large, small = (row._replace(batches=GROWTH_BATCHES) for row in rows)
                out.pair(large.what, measure(rounds, (ours, large), (plain, small)),
                         ratio_goal=GROWTH_GOAL)
