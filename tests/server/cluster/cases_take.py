"""cases_take.py - a node takes slots with their keys from another one while clients write.
Each write counts once, whichever node has the key. A move that ends early changes nothing."""
import contextlib
import os
import subprocess
import threading
import time

import harness
from cluster_agent import key_slot

KEYS = 400
HALF, ALL = "0-8191", "0-16383"
LIMIT = 8 << 20
PIECE, PIECES = 1 << 16, 40
ROUNDS = 6 * LIMIT // PIECE  # sockets hold some of it
REST_S = 0.004  # so the program may stand still for half a second, as on a busy machine
CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")


class Writer(threading.Thread):
    """Adds to its own keys, again and again, where the cluster sends it."""

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.nodes = {n.name: n.server.connect() for n in cluster.nodes}
        self.at = {}
        self.names = ["w%d:%d" % (number, i) for i in range(KEYS)]
        self.done, self.longest_s, self.stop, self.error = 0, 0, False, None

    def add(self, key):
        first, slot = next(iter(self.nodes)), key_slot(key)
        begin = time.monotonic()
        while True:
            reply = self.nodes[self.at.get(slot, first)].command("INCR", key)
            if not isinstance(reply, harness.Error):
                self.longest_s = max(self.longest_s, time.monotonic() - begin)
                return reply
            words = reply.text.split()
            assert words[0] == "MOVED", reply
            self.at[slot] = words[2]

    def run(self):
        try:
            while not self.stop:
                self.done += 1
                for key in self.names:
                    got = self.add(key)
                    assert got == self.done, "%s is %s, not %d" % (key, got, self.done)
        except Exception as e:  # told by the test
            self.error = e


def begin(cluster, slots):
    """The program as node two's agent runs it."""
    one, two = cluster.nodes
    return subprocess.Popen(
        [CLI, "-p", str(two.server.port), "take-slots", "--from", one.name, slots],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        cwd=two.server.dir,
        text=True,
    )


def take(cluster, answer, change=lambda: None):
    """Runs it to its end."""
    with begin(cluster, HALF) as program:
        said = []
        for line in program.stdout:
            said.append(line.split()[0])
            if line not in ("near\n", "ready\n"):
                continue
            if line == "ready\n":
                change()
            program.stdin.write(answer if line == "ready\n" else "go\n")
            program.stdin.flush()
        wrong = program.stderr.read()
    assert said and said[0] == "copied" and said[-1] == "ready", (said, wrong)
    return program.returncode, wrong


def fill(c):
    """Keys of each type, also large ones, and some that expire."""
    big = b"x" * 100_000
    for i in range(60):
        c.command("SET", "s%d" % i, i, *(("PX", 3_600_000) if i % 3 else ()))
        c.command("RPUSH", "l%d" % i, *range(i * 20 + 1))
        c.command("SADD", "t%d" % i, *range(i + 1), "a")
        c.command("ZADD", "z%d" % i, *(w for n in range(i + 1) for w in (n, "m%d" % n)))
        c.command("HSET", "h%d" % i, "field", i, "big", big if i % 20 == 0 else "")
        c.command("XADD", "x%d" % i, "1-%d" % (i + 1), "f", "v")
        c.command("JSON.SET", "j%d" % i, "$", '{"a":[%s0]}' % ('"text",' * (i * 50)))
        c.command("BF.ADD", "b%d" % i, i)
        c.command("CF.ADD", "c%d" % i, i)
        c.command("CMS.INITBYDIM", "m%d" % i, 100 * (i + 1), 5)
        c.command("CMS.INCRBY", "m%d" % i, "item", i)
        c.command("TOPK.RESERVE", "k%d" % i, i + 1)
        c.command("TOPK.ADD", "k%d" % i, i)
        c.command("TDIGEST.CREATE", "d%d" % i)
        c.command("TDIGEST.ADD", "d%d" % i, *range(i + 1))


def contents(cluster):
    """{key: its value's digest} over all nodes, and how many keys lie where they are not served."""
    found, strays = {}, 0
    for node in cluster.nodes:
        with node.server.connect() as c:
            for key in c.command("KEYS", "[slthxzjbcmkd][0-9]*"):
                if cluster.owner[key_slot(key)] is not node:
                    strays += 1
                    continue
                assert key not in found, key
                found[key] = c.command("DEBUG", "DIGEST-VALUE", key)
    return found, strays


def under_writes(cluster):
    """A move that is told to stop, and one that is done."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    with one.server.connect() as c:
        fill(c)
    before, _ = contents(cluster)
    assert len(before) == 720, len(before)
    writers = [Writer(cluster, i) for i in range(3)]
    for w in writers:
        w.start()

    code, wrong = take(cluster, "stop\n")
    assert code == 1 and "stay where they are" in wrong, (code, wrong)
    # The slots stay paused until node one's agent, which the test plays, has resumed them.
    stuck = HALF.encode()
    harness.wait_for("they are stuck", lambda: one.server.command("KVSTASH", "HAND") == stuck)
    assert one.server.command("KVSTASH", "KEEP", HALF) == "OK"

    def change():
        for slot in range(8192):
            cluster.owner[slot] = two
        cluster.tell(two)

    code, wrong = take(cluster, "done\n", change)
    assert code == 0, wrong
    cluster.tell(one)
    rounds = [w.done for w in writers]
    harness.wait_for(
        "writes on both nodes",
        lambda: all(w.error or w.done > r for w, r in zip(writers, rounds)),
    )
    for w in writers:
        w.stop = True
    for w in writers:
        w.join(harness.WAIT_S)
        assert not w.error, w.error
        assert {w.at.get(key_slot(k), one.name) for k in w.names} == {one.name, two.name}
    cluster.sweep()
    after, strays = contents(cluster)
    assert after == before, set(after.items()) ^ set(before.items())
    assert strays == 0, strays
    print("longest wait of a client: %.0f ms" % (1000 * max(w.longest_s for w in writers)))


def idmp_and_xnack(cluster):
    """Outside of clusters the stream has these in scripts, which the new node would refuse."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    key = next(k for k in (b"jobs%d" % i for i in range(99)) if key_slot(k) < 8192)
    one.server.command("XGROUP", "CREATE", key, "g", 0, "MKSTREAM")
    added = []

    def write(c, turn):
        entry = c.command("XADD", key, "IDMP", "p", turn, "*", "f", "v")
        if isinstance(entry, bytes):
            added.append(entry)
            c.command("XNACK", key, "g", "FAIL", "IDS", 1, entry, "FORCE")
        time.sleep(0.001)

    def change():
        for slot in range(8192):
            cluster.owner[slot] = two
        cluster.tell(two)

    with harness.Beside(one.server, write):
        harness.wait_for("an entry", lambda: added)
        code, wrong = take(cluster, "done\n", change)
        assert code == 0, wrong
        cluster.tell(one)
    assert two.server.command("XLEN", key) == len(added)
    assert two.server.command("XPENDING", key, "g")[0] >= len(added) - 1
    assert two.server.command("XADD", key, "IDMP", "p", len(added) - 1, "*", "f", "v") == added[-1]


@contextlib.contextmanager
def copied(cluster):
    """The program, whose copy has come, and waits to be imported."""
    one, two = (n.server for n in cluster.nodes)
    assert two.command("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
    with begin(cluster, ALL) as program:
        harness.wait_for(
            "the copy's end", lambda: b"state=takes_slots" in one.command("INFO", "replication")
        )
        yield program


def killed(cluster):
    """With a copy in its hands: no file stays on the disk."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    cluster.sweep()  # else the program has to do it, and writes pause
    assert one.server.command("SET", "key", "value") == "OK"
    before = set(os.listdir(two.server.dir))
    with copied(cluster) as program:
        program.kill()
    left = set(os.listdir(two.server.dir)) - before
    assert not left, left
    assert two.server.command("CLIENT", "UNPAUSE") == "OK"


def value(i, version):
    return (b"%d:%d " % (i, version)).ljust(PIECE, b"x")


def write(c, rounds, version):
    for i in range(rounds):
        time.sleep(REST_S)
        assert c.command("SET", "{a}%d" % (i % PIECES), value(i % PIECES, version)) == "OK"


def slowly(cluster):
    """The import takes long, while clients of the other node write more than
    client-output-buffer-limit lets a replica be behind. The slots move all the same, with all
    their keys."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    cluster.sweep()
    limits = {"repl-backlog-size": LIMIT, "client-output-buffer-limit": "replica %d 0 0" % LIMIT}
    servers = one.server, two.server
    with harness.settings(limits, *servers), servers[0].connect() as c, servers[1].connect() as d:
        write(c, PIECES, 1)
        with copied(cluster) as program:
            write(c, ROUNDS, 2)
            assert d.command("CLIENT", "UNPAUSE") == "OK"
            said = []
            for line in program.stdout:
                said.append(line.split()[0])
                if line == "near\n":
                    program.stdin.write("go\n")
                elif line == "ready\n":
                    cluster.deal(two)
                    cluster.tell(two)
                    program.stdin.write("done\n")
                program.stdin.flush()
            wrong = program.stderr.read()
        assert program.returncode == 0, (said, wrong)
        cluster.tell(one)
        for i in range(PIECES):
            assert d.command("GET", "{a}%d" % i) == value(i, 2), i
        cluster.sweep()
        assert c.command("DBSIZE") == 0


CASES = under_writes, idmp_and_xnack, killed, slowly
NODES = 2
