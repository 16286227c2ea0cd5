"""moving.py - runs kvstash-cli move between two sides, under writers that know what must be there.

A side is one server, a group or a cluster. Each writer has keys of one slot, and raises a number
with each transaction: so a lost, doubled or torn one shows in its counter, its list or its sum.
"""
import contextlib
import os
import random
import select
import shutil
import signal
import socket
import socketserver
import subprocess
import tempfile
import threading
import time

import cluster
import cluster_nodes
import harness
import replica_group

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
LIBRARY = """#!lua name=shop
redis.register_function{function_name='answer', callback=function() return %d end,
    flags={'no-writes'}}"""
FENCED = "READONLY kvstash-cli move", "NOREPLICAS"
LIST_LENGTH = 50
STEP = """local n = redis.call('GET', KEYS[1]); redis.call('RPUSH', KEYS[2], n)
return redis.call('HINCRBY', KEYS[3], 'sum', n)"""
FAST_SYNC = "--repl-diskless-sync-delay", 0, "--repl-backlog-size", "32mb"


def peer(variable):
    """The program that REDIS88 or VALKEY91 names."""
    if not os.environ.get(variable):
        raise harness.Skip("%s does not name a server" % variable)
    return os.environ[variable]


def is_error(reply):
    return isinstance(reply, harness.Error)


class Side:
    """Servers with a `port`. The tool is told the first one, or all if `names_all`."""

    def __init__(self, servers, names_all=False):
        self.servers = list(servers)
        named = self.servers if names_all else self.servers[:1]
        self.at = ",".join("127.0.0.1:%d" % s.port for s in named)

    def primaries(self):
        def leads(server):
            with contextlib.suppress(OSError, EOFError):
                with harness.Connection(server.port, timeout=5) as c:
                    return c.command("ROLE")[0] == b"master"
            return False

        return [s for s in self.servers if leads(s)]

    def ask(self, *words):
        """The second word is the key."""
        with contextlib.closing(Client(self)) as c:
            return c.patiently([words])[0]

    def on_each(self, *words):
        return [s.command(*words) for s in self.primaries()]

    def contents(self):
        """{key: value} of database 0, read with ordinary commands."""
        found = {}
        for server in self.primaries():
            with harness.Connection(server.port) as c:
                keys = c.command("KEYS", "*")
                if is_error(keys):  # during a copy
                    return {b"": keys}
                kinds = c.pipeline([("TYPE", k) for k in keys])
                kinds = ["none" if is_error(t) else t for t in kinds]
                reads = [(READS[t][0], k, *READS[t][1:]) for k, t in zip(keys, kinds)]
                times = c.pipeline([("PEXPIRETIME", k) for k in keys])
                for key, kind, value, time_ms in zip(keys, kinds, c.pipeline(reads), times):
                    if not is_error(value):  # a key that a slot move has yet to delete
                        found[key] = kind, plain(kind, value), time_ms
        return found


def plain(kind, reply):
    """Without what differs between products: the order of members, and the digits of scores."""
    if kind in ("hash", "zset"):
        return dict(zip(reply[::2], map(float if kind == "zset" else bytes, reply[1::2])))
    return set(reply) if kind == "set" else reply


READS = {
    "string": ("GET",),
    "list": ("LRANGE", 0, -1),
    "set": ("SMEMBERS",),
    "hash": ("HGETALL",),
    "zset": ("ZRANGE", 0, -1, "WITHSCORES"),
    "stream": ("XRANGE", "-", "+"),
    "none": ("GET",),
}


class Client:
    """Follows redirections, and tries another server after a refusal."""

    def __init__(self, side):
        self.side, self.ports, self.connections = side, {}, {}

    def close(self):
        for c in self.connections.values():
            c.close()

    def once(self, commands):
        """Commands on one slot. OSError and EOFError: they may have run."""
        slot = cluster.slot_of(next(c[1] for c in commands if len(c) > 1))
        port, asking = self.ports.pop(slot, None) or random.choice(self.side.servers).port, False
        for _ in range(5):
            try:
                if port not in self.connections:
                    self.connections[port] = harness.Connection(port, timeout=30)
                got = self.connections[port].pipeline([("ASKING",)] * asking + commands)[asking:]
            except (OSError, EOFError):
                with contextlib.suppress(KeyError):
                    self.connections.pop(port).close()
                raise
            words = next((g.text.split() for g in got if is_error(g)), None)
            if not words and not asking:
                self.ports[slot] = port
            if not words or words[0] not in ("MOVED", "ASK"):
                break
            port, asking = int(words[2].rsplit(":", 1)[1]), words[0] == "ASK"
        return got

    def patiently(self, commands):
        """For commands that may run twice."""
        got = []

        def succeeds():
            with contextlib.suppress(OSError, EOFError):
                got[:] = self.once(commands)
                return not any(map(is_error, got))
            return False

        harness.wait_for("an answer to %s" % (commands[-1],), succeeds)
        return got


def fill(side, count):
    """Keys of each classic type, some of which expire, and a library."""
    with contextlib.closing(Client(side)) as c:
        for i in range(count):
            tag = "{fill%d}" % i
            c.patiently(
                [
                    ("MULTI",),
                    ("DEL", *(tag + kind for kind in ("list", "stream"))),
                    ("SET", tag + "string", "v" * (i % 300), "PXAT", 4000000000000 + i),
                    ("RPUSH", tag + "list", *range(1 + i % 200)),
                    ("SADD", tag + "set", i, "member"),
                    ("HSET", tag + "hash", "field", i),
                    ("ZADD", tag + "zset", i / 7, "member"),
                    ("XADD", tag + "stream", "1-1", "field", i),
                    ("XGROUP", "CREATE", tag + "stream", "group", 0),
                    ("XREADGROUP", "GROUP", "group", "ann", "STREAMS", tag + "stream", ">"),
                    ("EXEC",),
                ]
            )
    assert set(side.on_each("FUNCTION", "LOAD", "REPLACE", LIBRARY % 42)) == {b"shop"}


def total(count):
    return count * (count + 1) // 2


class Writer(threading.Thread):
    """Writes to `side` until that is fenced, and then to `successor`. With `may_lose` a failover
    may lose confirmed writes."""

    def __init__(self, number, side, may_lose):
        super().__init__(daemon=True)
        self.keys = ["{w%d}%s" % (number, name) for name in ("count", "list", "sum")]
        self.client, self.successor, self.may_lose = Client(side), None, may_lose
        self.count = 0  # as last confirmed
        self.in_doubt = 0  # transactions since then whose replies were lost
        self.longest_wait_s, self.failure, self.ends = 0, None, False
        self.last = time.monotonic()  # of the last confirmed one

    def step(self):
        """True: the transaction was confirmed. The script reads the counter itself."""
        count, items, sums = self.keys
        try:
            got = self.client.once(
                [
                    ("MULTI",),
                    ("INCR", count),
                    ("EVAL", STEP, 3, count, items, sums),
                    ("LTRIM", items, -LIST_LENGTH, -1),
                    ("EXEC",),
                ]
            )
        except (OSError, EOFError):
            self.in_doubt += 1
            return False
        errors = [g.text for g in got if is_error(g)]
        is_fenced = any(word in e for e in errors for word in FENCED)
        if is_fenced and self.successor not in (None, self.client.side):
            self.client.close()
            self.client = Client(self.successor)
        if errors:
            self.in_doubt += not errors[-1].startswith("EXECABORT")
            return False
        now, summed, _ = got[-1]
        assert summed == total(now), (self.keys, got)
        assert now <= self.count + 1 + self.in_doubt, ("doubled", self.keys, self.count, got)
        assert now > self.count or self.may_lose, ("lost", self.keys, self.count, got)
        self.count, self.in_doubt = now, 0
        return True

    def run(self):
        try:
            while not self.ends:
                if self.step():
                    self.longest_wait_s = max(self.longest_wait_s, time.monotonic() - self.last)
                    self.last = time.monotonic()
                time.sleep(0.004)
        except Exception as failure:  # Writers reports it
            self.failure = failure
        self.client.close()


class Writers:
    """They run during the with-block."""

    def __init__(self, side, count=6, may_lose=False):
        self.all = [Writer(i, side, may_lose) for i in range(count)]
        self.successor = None

    def __enter__(self):
        for w in self.all:
            w.count = int(w.client.side.ask("INCRBY", w.keys[0], 0))
            w.start()
        self.go_on()
        return self

    def __exit__(self, kind, *_):
        for w in self.all:
            w.ends = True
        for w in self.all:
            w.join()
        if kind is None:
            self.check()

    def check(self):
        for w in self.all:
            if w.failure:
                raise w.failure

    def go_on(self, steps=5):
        """Until each has had some more transactions confirmed."""
        goals = [w.count + steps for w in self.all]
        harness.wait_for(
            "the writers go on",
            lambda: self.check() or all(w.count >= n for w, n in zip(self.all, goals)),
        )

    def are_held(self):
        return any(time.monotonic() - w.last > 0.02 for w in self.all)

    def expect_switch(self, successor):
        """A kv-stash refuses writes until the switch is complete, so the writers may go there at
        their first refusal. Redis would accept them too early."""
        self.successor = successor
        for w in self.all:
            w.longest_wait_s = 0
            w.successor = None if isinstance(successor.servers[0], harness.Redis) else successor

    def await_switch(self):
        """Returns the longest wait of a writer, in seconds."""
        for w in self.all:
            w.successor = self.successor
        harness.wait_for(
            "the writers meet the fence",
            lambda: self.check() or all(w.client.side is self.successor for w in self.all),
        )
        self.go_on()
        return max(w.longest_wait_s for w in self.all)

    def expect_on(self, side):
        """After their end: each confirmed transaction is there, once and whole."""
        for w in self.all:
            reads = ("INCRBY", w.keys[0], 0), ("LRANGE", w.keys[1], 0, -1), ("HVALS", w.keys[2])
            with contextlib.closing(Client(side)) as c:  # with a write, so that no replica answers
                count, items, sums = c.patiently([("MULTI",), *reads, ("EXEC",)])[-1]
            assert w.count <= count <= w.count + w.in_doubt, (w.keys, w.count, count)
            items = [int(x) for x in items]
            assert items == list(range(1, count + 1))[-LIST_LENGTH:], (w.keys, count, items)
            assert sums == [b"%d" % total(count)]


class Tool:
    """kvstash-cli move, which runs during the with-block, in a directory of its own."""

    def __init__(self, source, target, *options, env=None):
        self.dir = tempfile.mkdtemp(prefix="kvstash-test-")
        ends = ["--from", source.at] if source else []
        self.line = [CLI, "move", *ends, "--to", target.at, "--dir", self.dir, *map(str, options)]
        self.env = {**os.environ, **(env or {})}
        self.path, self.process, self.seen = os.path.join(self.dir, "log"), None, 0

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print("---- kvstash-cli move\n" + self.output()[-4000:], flush=True)
        self.kill()
        shutil.rmtree(self.dir)

    def start(self, *options):
        with open(self.path, "ab") as log:
            files = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.process = subprocess.Popen([*self.line, *options], env=self.env, **files)

    def kill(self):
        self.process.kill()
        assert self.process.wait() in (0, 1, 2, 3, -signal.SIGKILL), self.output()

    def output(self):
        with open(self.path, encoding="utf-8") as log:
            return log.read()

    def says(self, text):
        """Waits for the text, after the last one that was waited for."""

        def has_said():
            has_ended = self.process.poll() is not None
            at = self.output().find(text, self.seen)
            assert at >= 0 or not has_ended, "it has ended without %r" % text
            self.seen = at + len(text) if at >= 0 else self.seen
            return at >= 0

        harness.wait_for(repr(text), has_said)

    def ends(self, status, text=""):
        assert self.process.wait(harness.WAIT_S) == status, self.output()
        self.says(text)

    def kept(self):
        """The files with the target's former data."""
        return sorted(os.path.join(self.dir, n) for n in os.listdir(self.dir) if ".kept-" in n)


class Relay(socketserver.ThreadingTCPServer):
    """Stands for a side of one server. It calls `act` before it first passes these bytes on."""

    daemon_threads = True

    def __init__(self, side, request, act):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.request, self.acts = side.servers[0].port, request, [act]
        self.at = "%s:%d" % self.server_address
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def finish_request(self, request, client_address):
        with contextlib.suppress(ConnectionError):
            with socket.create_connection(("127.0.0.1", self.port)) as server:
                other = {request: server, server: request}
                while part := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                    if self.request in part and self.acts:
                        self.acts.pop()()
                    other[ready].sendall(part)


def run(source, target, *options, status=0, says="", env=None):
    """Runs the tool to its end, and returns its output."""
    with Tool(source, target, *options, env=env) as tool:
        tool.ends(status, says)
        return tool.output()


def switch(source, target, writers, *options):
    writers.expect_switch(target)
    said = run(source, target, "--switch", *options, says="switched: ")
    paused = said.split("switched: ")[1].split(";")[0]
    print("%s; the writers waited %.2f s" % (paused, writers.await_switch()), flush=True)
    return said


def expect_equal(source, target):
    """For sides that nobody writes to any more."""

    def differences():
        ours, theirs = source.contents(), target.contents()
        keys = [k for k in {*ours, *theirs} if ours.get(k) != theirs.get(k)]
        shown = [(k, ours.get(k), theirs.get(k)) for k in sorted(keys)[:1]]
        harness.remarks.append("%d keys differ: %.200s" % (len(keys), shown))
        return keys

    harness.wait_for("equal contents", lambda: not differences(), 60)


def expect_service(line, variables, source, target, folder):
    """Runs the command line of a service between two servers, which get the passwords of its
    variables. It follows, and ends with 0 at SIGTERM."""
    with source.servers[0].connect() as old, target.servers[0].connect() as new:
        for c, name in (old, "KVSTASHCLI_FROM_AUTH"), (new, "KVSTASHCLI_TO_AUTH"):
            assert c.command("CONFIG", "SET", "requirepass", variables[name]) == "OK"
        with subprocess.Popen(line, env={**os.environ, **variables}, cwd=folder) as tool:
            try:
                for n in b"1", b"2":
                    assert old.command("SET", "n", n) == "OK"
                    harness.wait_for("the write", lambda n=n: new.command("GET", "n") == n)
            finally:
                tool.terminate()
        assert tool.returncode == 0
        for c in old, new:
            assert c.command("CONFIG", "SET", "requirepass", "") == "OK"


# ---- sides --------------------------------------------------------------------------------------


@contextlib.contextmanager
def single(program=None, *options):
    """A kv-stash, or that program."""
    if program:
        server = harness.Redis(*FAST_SYNC, *options, program=program)
    else:
        server = harness.Kvstash(*options)
    with server:
        yield Side([server])


@contextlib.contextmanager
def group():
    """Three members that vote."""
    members = replica_group.make_group(3, "repl-backlog-size 32mb")
    try:
        yield Side(members, names_all=True)
    finally:
        for m in members:
            m.end()


def fail_over_group(side):
    """Kills the primary, promotes another member as a sentinel would, and restarts the old one."""
    old = replica_group.elected(*side.servers)
    old.kill()
    new, other = random.sample([m for m in side.servers if m is not old], 2)
    replica_group.lead(new)
    old.start()
    replica_group.follow(new, other, old)


@contextlib.contextmanager
def kvstash_cluster(shards, replicas=0):
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with cluster.Cluster(shards * (1 + replicas), replicas) as c:
        c.wait_for_leases()
        if replicas:
            cluster_nodes.three_vote(c.nodes)
        yield Side(c.nodes)


class RedisNode(harness.Redis):
    def __init__(self, program):
        super().__init__(
            *("--cluster-enabled", "yes", "--cluster-port", harness.free_port()),
            *("--cluster-node-timeout", cluster.TIMEOUT_MS, *FAST_SYNC),
            program=program,
        )


def manage(*words):
    line = ["redis-cli", "--cluster", *map(str, words), "--cluster-yes"]
    done = subprocess.run(line, capture_output=True, timeout=harness.WAIT_S, check=False)
    assert done.returncode == 0, done


@contextlib.contextmanager
def redis_cluster(program, shards, replicas=0):
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(RedisNode(program)) for _ in range(shards * (1 + replicas))]
        manage("create", *("127.0.0.1:%d" % n.port for n in nodes), "--cluster-replicas", replicas)
        for n in nodes:
            harness.wait_for("a cluster", lambda n=n: b"state:ok" in n.command("CLUSTER", "INFO"))
            harness.wait_for("a link", lambda n=n: n.info().get("master_link_status") != "down")
        yield Side(nodes)


def fail_over_shard(side):
    """A replica takes over: in kv-stash after a kill of its primary, in Redis without asking it."""
    new = random.choice([n for n in side.servers if n not in side.primaries()])
    harness.wait_for("its link", lambda: new.info().get("master_link_status") == "up")
    old = next(n for n in side.servers if str(n.port) == new.info()["master_port"])
    if isinstance(old, cluster.Node):
        old.kill_everything()
        harness.wait_for("a successor", lambda: new in side.primaries())
        old.start()
    else:
        assert new.command("CLUSTER", "FAILOVER", "TAKEOVER") == "OK"
    harness.wait_for("a replica", lambda: old.info().get("master_link_status") == "up")
    for n in side.servers:
        harness.wait_for("a cluster", lambda n=n: b"state:ok" in n.command("CLUSTER", "INFO"))
        harness.wait_for(
            "all know the new primary",
            lambda n=n: old.port not in {r[2][1] for r in n.command("CLUSTER", "SLOTS")},
        )


# ---- slots --------------------------------------------------------------------------------------


def owner_of(side, slot):
    ranges = side.primaries()[0].command("CLUSTER", "SLOTS")
    port = next(r[2][1] for r in ranges if r[0] <= slot <= r[1])
    return next(s for s in side.servers if s.port == port)


def move_slot_by_keys(side, slot, new, between=lambda: None):
    """As redis-cli does it. `between` runs after each key."""
    old = owner_of(side, slot)
    old_id, new_id = old.command("CLUSTER", "MYID"), new.command("CLUSTER", "MYID")

    def set_slot(node, *words):
        command = "CLUSTER", "SETSLOT", slot, *words
        harness.wait_for("SETSLOT %s" % words[0], lambda: node.command(*command) == "OK")

    set_slot(new, "IMPORTING", old_id)
    set_slot(old, "MIGRATING", new_id)
    while keys := old.command("CLUSTER", "GETKEYSINSLOT", slot, 1):
        assert old.command("MIGRATE", "127.0.0.1", new.port, keys[0], 0, 30000) in ("OK", "NOKEY")
        between()
    for node in new, old:
        set_slot(node, "NODE", new_id)
    await_owner(side, slot, new)


def await_owner(side, slot, new):
    def knows(node):
        ranges = node.command("CLUSTER", "SLOTS")
        return any(r[0] <= slot <= r[1] and r[2][1] == new.port for r in ranges)

    try:
        harness.wait_for("the new owner", lambda: all(map(knows, side.primaries())))
    except AssertionError:
        print("its slot moves:", new.command("CLUSTER", "MIGRATION", "STATUS", "ALL"), flush=True)
        for node in dict.fromkeys([new, *side.primaries()]):
            print("the map at %d:\n%s" % (node.port, node.command("CLUSTER", "NODES").decode()))
        raise


def move_slots_at_once(side, first, last, new):
    """With the atomic migration of kv-stash or Redis 8.4."""
    if isinstance(new, cluster.Node):
        cluster.import_slots(new, first, last)
    else:
        assert not is_error(new.command("CLUSTER", "MIGRATION", "IMPORT", first, last))
    await_owner(side, first, new)
