"""cluster.py - servers that redis-cli makes one cluster, and a client that follows redirections."""
import binascii
import contextlib
import os
import random
import re
import socket
import subprocess
import time

import harness  # noqa: E402

SLOTS = 16384
TIMEOUT_MS = 3000  # cluster-node-timeout
# a node says so after some seconds; what it was told to do may happen later
LATE = (
    *("has not completed yet", "etcd does not answer", "agent does not answer"),
    *("It is not done yet", "engine does not answer"),  # older releases
    "has not received the cluster map",
    "agent has not told yet",  # older releases
)
CREATIONS = 3


def agent_port():
    """A free one whose neighbours 1000 and 2000 higher, the etcd cluster's, are free, too; where no
    connection takes them. No other test gets them while this one runs (harness.free_port)."""
    while True:
        port = random.SystemRandom().randrange(20000, 30000)
        with contextlib.ExitStack() as open_ones, contextlib.ExitStack() as marks:
            try:
                for p in port, port + 1000, port + 2000:
                    marks.enter_context(socket.socket(socket.AF_UNIX)).bind("\0kvstash-test-%d" % p)
                    open_ones.enter_context(socket.socket()).bind(("127.0.0.1", p))
            except OSError:
                continue
            harness.PORTS[port] = marks.pop_all()
            return port


def is_late(said):
    """Was the machine too busy for a node?"""
    return any(words in said for words in LATE)


def slot_of(key):
    key = key.encode()
    tag = re.search(rb"\{([^}]+)\}", key)
    return binascii.crc_hqx(tag[1] if tag else key, 0) % SLOTS


def ask(node, *args):
    """A question. A node that becomes a replica closes its clients, and refuses questions while it
    loads its copy: then again."""
    end = time.monotonic() + harness.WAIT_S
    while True:
        with contextlib.suppress(EOFError, ConnectionResetError):
            got = node.command(*args)
            late = isinstance(got, harness.Error) and (
                got.text.startswith("LOADING ") or is_late(got.text)
            )
            if not late:
                return got
        assert time.monotonic() < end, "%s has no answer to %s" % (node.at, args)
        time.sleep(0.01)


def complete(nodes):
    """What redis-cli has made of them. It does not tell if a node refused to replicate a master,
    because a busy machine's etcd cluster was silent: then it is said again."""
    lines = [ask(n, "CLUSTER", "NODES").decode().splitlines() for n in nodes]
    own = [next(x.split() for x in shown if "myself" in x) for shown in lines]
    masters, followed = [words[0] for words in own if words[8:]], [words[3] for words in own]
    for n, words in zip(nodes, own):
        if words[3] == "-" and not words[8:]:
            master = min(masters, key=followed.count)
            followed.append(master)
            order = "CLUSTER", "REPLICATE", master
            harness.wait_for("the order", lambda n=n, o=order: n.command(*o) == "OK")


class Node(harness.Kvstash):
    """A server with cluster-enabled."""

    def __init__(self, *options):
        super().__init__(
            *("--cluster-enabled", "yes", "--cluster-port", agent_port()),
            *("--cluster-node-timeout", TIMEOUT_MS, "--bind", "127.0.0.1", *options),
            workers=1,
            region_size=128 << 20,
            check=False,  # the others may just make another one lead, which closes connections
        )
        self.told = False  # to end
        self.lost = False

    @property
    def at(self):
        return "127.0.0.1:%d" % self.port

    def start(self):
        """Again: on the same port."""
        self.told = False
        if not self.port:
            super().start()
            return
        self.begun = len(self.read_log())
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                self.arguments() + self.options,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                cwd=self.dir,
            )
        assert self._wait_ready(), "%s did not start again" % self.at

    def end(self):
        if self.is_running() and not self.told:
            self.process.terminate()
        self.told = True

    def kill_everything(self):
        """The agent's programs end a moment behind it, and write files until then."""
        beneath, parents = [], harness.children_of(self.process.pid)
        while parents:
            with contextlib.suppress(FileNotFoundError):  # it has just ended
                children = harness.children_of(parents.pop())
                parents += children
                beneath += children
        super().kill_everything()
        harness.wait_for(
            "its agent's programs are dead", lambda: all(map(harness.is_gone, beneath))
        )

    def lose(self):
        """For good."""
        self.kill_everything()
        self.lost = True

    def stop(self):
        if self.lost:
            return
        self.end()
        status = self.wait_end()
        assert status == 0, "%s ended with status %d" % (self.at, status)
        assert not os.path.exists(self.region), "%s was left behind" % self.region

    def ask(self, *args):
        return ask(self, *args)

    def nodes(self):
        """{id: words of its line in CLUSTER NODES}"""
        lines = self.ask("CLUSTER", "NODES").decode().splitlines()
        return {line.split()[0]: line.split()[1:] for line in lines}

    def slots(self):
        """Those that it has, as a set."""
        ranges = [w.split("-") for w in self.nodes()[self.id()][7:] if w[0] != "["]
        return {slot for r in ranges for slot in range(int(r[0]), int(r[-1]) + 1)}

    def id(self):
        return self.ask("CLUSTER", "MYID").decode()

    def leads(self):
        return "master" in self.nodes()[self.id()][1]


def import_slots(target, first, last):
    """By CLUSTER MIGRATION. A move that has used up its own retries is ordered again."""
    wanted = set(range(first, last + 1))

    def has_them():
        if wanted <= target.slots():
            return True
        moves = target.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")
        if not {b"pending", b"in_progress"} & {word for m in moves for word in m}:
            target.ask("CLUSTER", "MIGRATION", "IMPORT", first, last)
        return False

    harness.wait_for("it has the slots", has_them)


class FiledNode(Node):
    """With a file, into which CONFIG REWRITE writes what has changed."""

    def arguments(self):
        path = os.path.join(self.dir, "server.conf")
        if not os.path.exists(path):
            with open(path, "w", encoding="ascii") as f:
                f.write("# for CONFIG REWRITE\n")
        program, *options = super().arguments()
        return [program, path, *options]


class Cluster(contextlib.ExitStack):
    """Servers, the first `masters` of which have the slots; the others follow them. node: makes
    one; login: words by which redis-cli reaches it."""

    def __init__(self, servers, replicas=0, node=Node, login=()):
        super().__init__()
        self.login = login
        for turn in range(CREATIONS):
            self.nodes = [self.enter_context(node()) for _ in range(servers)]
            addresses = [n.at for n in self.nodes]
            words = "create", *addresses, "--cluster-yes", "--cluster-replicas", replicas
            said = self.cli(*words, ok=False)
            if not is_late(said) or turn == CREATIONS - 1:
                break
            print("once more: the machine was too busy for redis-cli's nodes", flush=True)
            for n in self.nodes:
                n.lose()
        self.callback(self.end)
        assert "[OK] All 16384 slots covered" in said, said
        complete(self.nodes)

    def end(self):
        """All at once: an etcd cluster needs two seconds for that."""
        for n in self.nodes:
            n.end()

    def cli(self, *args, ok=True):
        """redis-cli --cluster ..., which is told yes whatever it asks."""
        done = subprocess.run(
            ["redis-cli", *self.login, "--cluster", *map(str, args)],
            input=b"yes\n" * 4,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=harness.WAIT_S,
            check=False,
        )
        said = done.stdout.decode()
        assert not ok or done.returncode == 0, said
        return said

    def wait_for_leases(self):
        """redis-cli may end before the masters' agents have taken them over. A move of slots fails
        if its nodes learn of a master's first epoch in the middle of it."""

        def has_lease(node):
            return int(node.info("replication").get("sentinel_lease_ms", 0)) > 0

        def epochs(node):
            return frozenset((i, words[5]) for i, words in node.nodes().items())

        harness.wait_for("leases", lambda: all(has_lease(n) or not n.leads() for n in self.nodes))
        harness.wait_for("all know the epochs", lambda: len(set(map(epochs, self.nodes))) == 1)

    def living(self):
        return [n for n in self.nodes if n.is_running()]

    def agrees(self):
        """All living nodes know the same owners, which live, of all slots."""
        shown = {}
        with contextlib.suppress(OSError, EOFError):
            for n in self.living():
                if b"cluster_state:ok" not in n.ask("CLUSTER", "INFO"):
                    harness.remarks.append("%s: its cluster_state is not ok" % n.at)
                    return False
                shown[n.at] = frozenset(
                    (i, w[1].replace("myself,", ""), *(x for x in w[7:] if x[0] != "["))
                    for i, w in n.nodes().items()
                )
            (first, one), *others = shown.items()
            for at, other in others:
                if other != one:
                    harness.remarks.append(
                        "%s knows %s, but %s %s" % (first, list(one - other), at, list(other - one))
                    )
                    return False
            return True
        return False


class Client:
    """Speaks to whoever has a key's slot, as libraries do. connect: to a port."""

    def __init__(self, nodes, connect=harness.Connection):
        self.nodes, self.connect = nodes, connect
        self.slots, self.connections = {}, {}

    def close(self):
        for c in self.connections.values():
            c.close()
        self.connections = {}

    def _connect(self, port):
        if port not in self.connections:
            self.connections[port] = self.connect(port)
        return self.connections[port]

    def command(self, *args):
        """The second word is the key. OSError and EOFError: ask again, it may have happened."""
        return self.pipeline(slot_of(args[1]), [args])[0]

    def pipeline(self, slot, commands):
        """Commands on keys of one slot, of which the first ones have no effect if the last one is
        redirected: MULTI .. EXEC."""
        asking = False
        port = self.slots.get(slot) or random.choice([n.port for n in self.nodes if n.is_running()])
        for turn in range(100):
            if turn > 5:  # two nodes name each other while a replica takes over
                time.sleep(0.05)
            try:
                got = self._connect(port).pipeline([("ASKING",)] * asking + commands)[asking:]
            except (OSError, EOFError):
                self.slots.pop(slot, None)
                if port in self.connections:
                    self.connections.pop(port).close()
                raise
            errors = [g.text.split() for g in got if isinstance(g, harness.Error)]
            words = next((e for e in errors if e[0] in ("MOVED", "ASK")), None)
            if not words:
                return got
            port, asking = int(words[2].rsplit(":", 1)[1]), words[0] == "ASK"
            if not asking:
                self.slots[slot] = port
        raise AssertionError("redirected for ever: %s" % got)

    def ask(self, *args):
        """For commands that change nothing: they are sent again while a master is replaced."""
        end = time.monotonic() + harness.WAIT_S
        while True:
            try:
                return self.command(*args)
            except (OSError, EOFError):
                if time.monotonic() > end:
                    raise
                time.sleep(0.05)
