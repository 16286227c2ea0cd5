"""time_series.py - time series: bytes a sample, processor time, and how long others wait.

No peer runs beside it, so the goals are fixed numbers."""
import itertools
import math
import random
import socket
import threading
import time

import servers

SAMPLES = 100000  # of one series
COPIES = 10       # of it, that TS.MRANGE reads: ten million samples at ten times the size
SERIES = 20000    # short ones
BATCH = 2000      # samples in one TS.MADD
START = 1798761600000
STEP_MS = 10000
WAIT_GOAL_MS = 50
THERMOMETER_GOAL = 1.5  # bytes a sample
SHORT_GOAL_BYTES = 1140
# A script makes the short series: a client in Python would take minutes for their samples.
FILL_SHORT = """for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
    local key, words = 'sensor:' .. i, {}
    redis.call('TS.CREATE', key, 'LABELS', 'kind', 'temperature', 'id', i, 'site', 'site' .. i % 50,
        'floor', i % 7, 'unit', 'celsius')
    for n = 1, i % 100 + 1 do
        words[3 * n - 2], words[3 * n - 1], words[3 * n] = key, TIMES[n], VALUES[(n + i) % 100 + 1]
    end
    redis.call('TS.MADD', unpack(words))
end"""


def thermometer(rng):
    return ("%.2f" % (21 + 3 * math.sin(i * math.tau / 8640) + rng.gauss(0, 0.08))
            for i in itertools.count())


def counter(rng):
    return map(str, itertools.accumulate(round(rng.gauss(900, 60)) for _ in itertools.count()))


def ratios(rng):
    return (repr(100 * rng.randint(200, 400) / rng.randint(990, 1010)) for _ in itertools.count())


# Each with its goal in bytes a sample.
KINDS = [("thermometer, 2 decimals", thermometer, 2.198), ("counter", counter, 1.625),
         ("computed ratios", ratios, 8.38)]


def fill(c, key, values, n):
    c.pipeline([["DEL", key], ["TS.CREATE", key, "LABELS", "kind", "long"]])
    for first in range(0, n, BATCH):
        words = " ".join("%s %d %s" % (key, START + i * STEP_MS, value)
                         for i, value in zip(range(first, first + BATCH), values))
        c.send_raw(servers.harness.encode("TS.MADD", *words.encode().split()))
        assert b"-" not in c.read_raw()


def used(server):
    return int(server.info("memory")["used_memory_dataset"])


def spent_ns(server):
    total = 0
    for pid in server.processes():
        with open("/proc/%d/schedstat" % pid, encoding="ascii") as f:
            total += int(f.read().split()[0])
    return total


def cost_ns(server, c, requests, pipeline=1):
    """Processor time of all of the server's processes for each request."""
    batches = [requests[i:i + pipeline] for i in range(0, len(requests), pipeline)]
    encoded = [b"".join(servers.harness.encode(*words) for words in batch) for batch in batches]
    before = spent_ns(server)
    for batch, data in zip(batches, encoded):
        c.send_raw(data)
        for _ in batch:
            assert c.read_raw()[:1] != b"-"
    return (spent_ns(server) - before) / len(requests)


def long_series(out, c, n):
    """Leaves the thermometer in the key s."""
    for name, values, goal in reversed(KINDS):
        fill(c, "s", values(random.Random(1)), n)
        each = c.command("MEMORY", "USAGE", "s", "SAMPLES", 0) / n
        out.row("%s, %d samples" % (name, n), "bytes a sample", each, goal=goal)
    out.row("the same, against a second goal", "bytes a sample", each, goal=THERMOMETER_GOAL)


def commands(out, server, c, n, calls):
    rng, end = random.Random(2), START + n * STEP_MS
    for samples, goal, span in (6, 30, min(n, 30000)), (2160, 1.7, n):
        query = ["TS.RANGE", "s", START, START + span * STEP_MS - 1, "AGGREGATION", "avg",
                 samples * STEP_MS]
        out.row("TS.RANGE, avg of %d, in %d samples" % (samples, n), "ns CPU a sample",
                cost_ns(server, c, [query] * 20) / span, goal=goal)
    c.command("COPY", "s", "t", "REPLACE")
    adds = [["TS.ADD", "t", end + i * STEP_MS, value]
            for i, value in zip(range(calls), thermometer(rng))]
    out.row("TS.ADD, pipeline 16, behind %d samples" % n, "ns CPU", cost_ns(server, c, adds, 16),
            goal=1000)
    late = [["TS.ADD", "t", START + i * STEP_MS + STEP_MS // 2, "21.37"]
            for i in rng.sample(range(n), calls // 10)]
    out.row("a late sample among %d" % n, "ns CPU", cost_ns(server, c, late, 16), goal=5700)
    c.command("DEL", "t")


def longest_wait_ms(server, request):
    """Of a client that writes to changing shards while another one sends the request five times."""
    def ask():
        with server.connect() as other:
            for _ in range(5):
                other.send(*request)
                replies.append(other.read_raw()[:1])

    replies, longest, asker = [], 0, threading.Thread(target=ask)
    with socket.create_connection(("127.0.0.1", server.port)) as writer:
        asker.start()
        for i in itertools.takewhile(lambda _: asker.is_alive(), itertools.count()):
            began = time.perf_counter()
            writer.sendall(b"SET other:%d x\r\n" % (i % 1000))
            assert writer.recv(64) == b"+OK\r\n"
            longest = max(longest, time.perf_counter() - began)
    assert replies == [b"*"] * 5, replies
    return longest * 1000


def beside_mrange(out, server, c, n, copies):
    c.pipeline([["COPY", "s", "s%d" % i] for i in range(1, copies)])
    for kind in "avg", "std.p":  # only the second decodes every sample
        request = ["TS.MRANGE", "-", "+", "AGGREGATION", kind, n * STEP_MS // 10,
                   "FILTER", "kind=long"]
        out.row("others' longest wait beside TS.MRANGE, %s of %d samples" % (kind, n * copies),
                "ms", longest_wait_ms(server, request), goal=WAIT_GOAL_MS)
    c.command("DEL", *["s%d" % i for i in range(1, copies)])


def short_series(out, count):
    times = ",".join("'%d'" % (START + i * STEP_MS) for i in range(100))
    values = ",".join(map(repr, itertools.islice(thermometer(random.Random(3)), 100)))
    script = "local TIMES, VALUES = {%s}, {%s}\n%s" % (times, values, FILL_SHORT)
    with servers.Kvstash() as server, server.connect() as c:
        empty, made = used(server), 0
        for n in count, 10 * count:
            for first in range(made, n, 100):
                assert c.command("EVAL", script, 0, first, first + 99) is None
            made = n
            out.row("%d series with 5 labels and 1 to 100 samples" % n, "bytes a series",
                    (used(server) - empty) / n, goal=SHORT_GOAL_BYTES)
            out.row("TS.MGET of one of them", "ns CPU", cost_ns(
                server, c, [["TS.MGET", "FILTER", "kind=temperature", "id=77"]] * 200))


def run(out, short):
    scale = 10 if short else 1
    out.note("one worker; all of a server's processes counted")
    with servers.Kvstash() as server, server.connect() as c:
        for n in SAMPLES // scale, 10 * SAMPLES // scale:
            long_series(out, c, n)
            commands(out, server, c, n, 50000 // scale)
            beside_mrange(out, server, c, n, COPIES)
    short_series(out, SERIES // scale)
