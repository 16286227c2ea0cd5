"""products.py - the section `products`: loads that are large in two numbers at once.

The seed draws the sizes, the clients' commands, and what a writer does meanwhile. The figure is the
server's processor time. Its tolerance is wide, for a checking build stands beside an optimized
Redis: the section finds work that grows faster than the load. A server is stopped as soon as its
verdict is certain, so a slow one costs little."""
import collections
import contextlib
import math
import random
import resource
import select

import contenders
import harness
import servers
import verdicts

FACTOR, SLACK_MS = 20, 200
PRODUCT = 6000  # of the two numbers
SMALLEST = 16
ROUNDS = 3
LOOK_S = 0.02

Case = collections.namedtuple("Case", "name load seed sizes kind")


class Exceeded(Exception):
    """The server has used more processor time than it takes to judge it."""


class Run:
    """One load on one server. Every wait watches the server's processor time."""

    def __init__(self, server, stack, most_ms):
        server.processes = lambda: [server.process.pid, *servers.descendants(server.process.pid)]
        self.server, self.stack, self.most_ms = server, stack, most_ms
        self.began_ns = servers.spent_ns(server)
        self.writer, = self.connect(1)
        self.blocked = {}  # connections by socket

    def spent_ms(self):
        return (servers.spent_ns(self.server) - self.began_ns) / 1e6

    def connect(self, count):
        return [self.stack.enter_context(self.server.connect(greets=False)) for _ in range(count)]

    def readable(self, socks, seconds):
        poll = select.poll()
        for sock in socks:
            poll.register(sock, select.POLLIN)
        ready = {fd for fd, _ in poll.poll(seconds * 1000)}
        if not ready and self.spent_ms() > self.most_ms:
            raise Exceeded
        return [sock for sock in socks if sock.fileno() in ready]

    def read_until(self, c, end):
        got = bytearray(b"\n")
        while not got.endswith(end):
            harness.wait_for("a reply", lambda: self.readable([c.sock], LOOK_S))
            more = c.sock.recv(1 << 18)
            assert more, "%s closed a connection" % self.server.name
            got += more
        return got

    def write(self, commands):
        self.writer.send_raw(contenders.batch(commands))
        replies = self.read_until(self.writer, contenders.END)
        assert b"\n-" not in replies, replies[replies.index(b"\n-"):][:200]
        return replies

    def block(self, commands):
        """Each client that does not wait sends its command. Returns the replies that have come
        when all others wait."""
        for c, command in commands.items():
            if c.sock not in self.blocked:
                self.blocked[c.sock] = c
                c.send(*command)
        return self.settle()

    def settle(self):
        replies = {}

        def is_settled():
            for sock in self.readable(list(self.blocked), 0):
                c = self.blocked.pop(sock)
                replies[c] = c.read()
            count = b"\nblocked_clients:%d\r" % len(self.blocked)
            return count in self.write([("INFO", "clients")])

        harness.wait_for("each client waits or has a reply", is_settled)
        return replies


def together(rng, commands):
    """The commands as a pipeline, a transaction or a script."""
    script = ("local i = 1 while ARGV[i] do local n = tonumber(ARGV[i]) "
              "redis.call(unpack(ARGV, i + 1, i + n)) i = i + n + 1 end")
    words = [word for command in commands for word in (len(command), *command)]
    return rng.choice([commands, [("MULTI",), *commands, ("EXEC",)], [("EVAL", script, 0, *words)]])


def entry(key):
    return "XADD", key, "*", "field", "value"


def group_read(group, consumer, keys):
    return ("XREADGROUP", "GROUP", group, consumer, "BLOCK", 0, "STREAMS", *keys,
            *[">"] * len(keys))


# The command that waits, by keys and the client's number; the command that feeds a key.
WAITS = {
    "BLPOP": (lambda keys, n: ("BLPOP", *keys, 0), lambda key: ("RPUSH", key, "job")),
    "BLMPOP": (lambda keys, n: ("BLMPOP", 0, len(keys), *keys, "RIGHT", "COUNT", 2),
               lambda key: ("LPUSH", key, "a", "b")),
    "BZPOPMIN": (lambda keys, n: ("BZPOPMIN", *keys, 0), lambda key: ("ZADD", key, 1, "job")),
    "XREAD": (lambda keys, n: ("XREAD", "BLOCK", 0, "STREAMS", *keys, *["$"] * len(keys)), entry),
    "XREADGROUP": (lambda keys, n: group_read("group", n, keys), entry),
}


def clients_and_keys(run, rng, case):
    (clients, count), (wait, feed) = case.sizes, WAITS[case.kind]
    keys = ["key:%d" % i for i in range(count)]
    shuffles = rng.random() < 0.5
    commands = {c: wait(rng.sample(keys, count) if shuffles else keys, n)
                for n, c in enumerate(run.connect(clients))}
    chores = [[("EXPIRE", key, 1000) for key in keys], [("TYPE", key) for key in keys]]
    if case.kind == "XREADGROUP":
        run.write(("XGROUP", "CREATE", key, "group", "$", "MKSTREAM") for key in keys)
    for _ in range(ROUNDS):
        run.block(commands)
        run.write(together(rng, rng.choice(chores)))
        fed = rng.sample(keys, rng.choice([1, count // 4, count]))
        run.write(together(rng, [feed(key) for key in fed]))
        run.settle()
    run.block(commands)
    run.write([rng.choice([("DEL", *keys), ("FLUSHDB",), ("SWAPDB", 0, 1)])])
    run.settle()


def groups_and_entries(run, rng, case):
    groups, entries = case.sizes
    names = {c: "group:%d" % n for n, c in enumerate(run.connect(groups))}
    commands = {c: group_read(name, "reader", ["stream"]) for c, name in names.items()}
    run.write(("XGROUP", "CREATE", "stream", name, "$", "MKSTREAM") for name in names.values())
    finish = {"XACK": lambda name, i: ("XACK", "stream", name, i),
              "XCLAIM": lambda name, i: ("XCLAIM", "stream", name, "other", 0, i, "JUSTID"),
              "XPENDING": lambda name, i: ("XPENDING", "stream", name, i, "+", 1)}[case.kind]
    for _ in range(ROUNDS):
        run.block(commands)
        run.write([("MULTI",), *[entry("stream")] * (entries // ROUNDS), ("EXEC",)])
        got = {}
        while run.blocked:
            got.update(run.settle())
        run.block(commands)
        finishes = [finish(names[c], i) for c in names for i, _ in got[c][0][1]]
        run.write(together(rng, finishes))
        run.write([rng.choice([("XTRIM", "stream", "MAXLEN", 0), ("XINFO", "GROUPS", "stream")])])


def subscribers_and_patterns(run, rng, case):
    count, patterns = case.sizes
    subscribers = run.connect(count)
    topics = rng.choice([patterns, patterns * 8])  # all have the same ones, or few share one
    star = ".*" if case.kind == "PSUBSCRIBE" else ".news"

    def say(command):
        for c in subscribers:
            c.send_raw(harness.encode(*command()) + harness.encode("PING", "the end"))
        for c in subscribers:
            run.read_until(c, b"the end\r\n")

    say(lambda: (case.kind, *("%d%s" % (t, star) for t in rng.sample(range(topics), patterns))))
    for _ in range(ROUNDS):
        run.write(together(rng, [("PUBLISH", "%d.news" % rng.randrange(topics), "text")
                                 for _ in range(patterns)]))
        run.write([rng.choice([("PUBSUB", "NUMPAT"), ("PUBSUB", "CHANNELS", "1*")])])
        say(lambda: ("PING",))
    say(lambda: (case.kind.replace("SUB", "UNSUB"),))


LOADS = [("%d clients in %s of %d keys", clients_and_keys, list(WAITS), 5),
         ("%d groups with %s of %d entries", groups_and_entries, ["XACK", "XCLAIM", "XPENDING"], 1),
         ("%d subscribers with %s of %d names", subscribers_and_patterns,
          ["PSUBSCRIBE", "SUBSCRIBE"], 1)]


def cases(rng, short):
    drawn = []
    for text, load, kinds, share in LOADS * (1 if short else 29):
        for kind in rng.sample(kinds, share):
            first = round(math.exp(rng.uniform(math.log(SMALLEST), math.log(PRODUCT / SMALLEST))))
            second = PRODUCT // first
            drawn.append(Case(text % (first, kind, second), load, rng.getrandbits(32),
                              (first, second), kind))
    return drawn


def cost_ms(case, who, most_ms):
    """If the load was broken off, the figure is the cost so far, which is above most_ms."""
    server, spent = who.server(), None
    server.announced = None  # the default version, as users run it
    with contextlib.suppress(Exceeded), server, contextlib.ExitStack() as stack:
        run = Run(server, stack, most_ms)
        try:
            case.load(run, random.Random(case.seed), case)
        finally:
            spent = run.spent_ms()
    return spent


def measure(wanted, everyone):
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, 4096)), hard))
    ours, *others = everyone
    for case in wanted:
        costs = {who.name: cost_ms(case, who, math.inf) for who in others if who.is_redis}
        own = cost_ms(case, ours, min(costs.values(), default=math.inf) * FACTOR + SLACK_MS)
        # A release matters only while it has cost so little that this build would lose.
        least_ms = (own - SLACK_MS) / FACTOR
        for who in others if least_ms > 0 else ():
            if not who.is_redis:
                costs[who.name] = cost_ms(case, who, least_ms)
        yield verdicts.Row(case.name + ": ms of processor time", {ours.name: own, **costs},
                           FACTOR, SLACK_MS)
