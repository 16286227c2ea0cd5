#!/usr/bin/python3
"""test_migrations.py [N] [kill] [replicas] - some slots go from master to master, N times (3), by
CLUSTER MIGRATION, while clients write values of all types, by scripts and in MULTI.

With `kill` there is one more move each time, in whose middle one process dies, or a whole node,
which starts again, or the etcd cluster stands still: at each step of a move, at either side. With
`replicas` one leads meanwhile; a write is confirmed when the replica has it, too (write-quorum).

No write may be lost or counted twice, each slot has one owner, and no keys are left elsewhere."""
import contextlib
import os
import random
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
import slot_writers  # noqa: E402

ROUNDS = next((int(a) for a in sys.argv[1:] if a.isdigit()), 3)
KILLS = "kill" in sys.argv
REPLICAS = int("replicas" in sys.argv)
FIRST, LAST = 0, 99  # the slots
KEYS = 5000  # that nobody changes
ETCD_S = 8  # agents wait for 5 s
STEPS = """waiting-for-ack receiving-snapshot waiting-for-paused failover-requested failover-granted
    success""".split()
DEATHS = [  # which process, and does it belong to the node that gives the slots, or gets them?
    *(("node", 0), ("worker", 1), ("agent", 0), ("take-slots", 1), ("node", 1), ("worker", 0)),
    *(("agent", 1), ("etcd", 0)),
]


def told(node, *command):
    """Moves as dictionaries, the newest first; none if the agent has just died."""
    try:
        moves = node.command("CLUSTER", *command)
    except (OSError, EOFError):
        return []
    if isinstance(moves, harness.Error):
        return []
    return [dict(zip(m[::2], m[1::2])) for m in moves]


def begin(target):
    """The move's name. An agent that has just begun asks to wait, and an earlier move may go on."""
    names = []

    def is_taken():
        names.append(target.command("CLUSTER", "MIGRATION", "IMPORT", FIRST, LAST))
        return isinstance(names[-1], bytes)

    harness.wait_for("a move begins", is_taken)
    return names[-1]


def is_over(node):
    moves = told(node, "MIGRATION", "STATUS", "ALL")
    return all(m[b"state"] not in (b"pending", b"in_progress") for m in moves)


# ---- deaths --------------------------------------------------------------------------------------


def processes(pid):
    """{pid: its command line} of all below this one."""
    found = {}
    for child in harness.children_of(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            with open("/proc/%d/cmdline" % child, "rb") as f:
                found[child] = f.read().replace(b"\0", b" ").decode()
            found.update(processes(child))
    return found


def wait_for_step(target, name, step):
    """Returns the step that the move has reached, which may be a later one."""
    end = time.monotonic() + harness.WAIT_S
    while time.monotonic() < end:
        moves = told(target, "GETSLOTMIGRATIONS")
        state = next((m[b"state"].decode() for m in moves if m[b"name"] == name), None)
        if state in STEPS and STEPS.index(state) >= STEPS.index(step):
            return state
    raise AssertionError("the move does not come to %s" % step)


def has_replica(master):
    return "state=online" in master.info("replication").get("slave0", "")


def stop_etcd(c):
    """For a while no transaction ends; what was asked of it may happen later."""
    found = [p for n in c.nodes for p, line in processes(n.process.pid).items() if "etcd " in line]
    for pid in found:
        harness.suspend(pid)
    time.sleep(random.uniform(0, ETCD_S))
    for pid in found:
        os.kill(pid, signal.SIGCONT)


def kill(c, node, what):
    """One process; or all, and it starts again."""
    if what == "etcd":
        stop_etcd(c)
        return
    if what != "node":
        found = [p for p, line in processes(node.process.pid).items() if " %s" % what in line]
        with contextlib.suppress(ProcessLookupError):
            if found:  # the program has gone when the move is done
                os.kill(found[0], signal.SIGKILL)
        return
    node.kill_everything()
    if REPLICAS:
        harness.wait_for("its replica leads", c.agrees)
    node.start()


def disturb(c, number, steps):
    """A move in which somebody dies."""
    source, target = choose(c)
    if REPLICAS:
        masters = source, target
        harness.wait_for("replicas", lambda: all(has_replica(n) for n in masters))
    what, side = DEATHS[number % len(DEATHS)]
    name = begin(target)
    step = wait_for_step(target, name, STEPS[number // 2 % len(STEPS)])
    time.sleep(random.choice((0, random.uniform(0, 0.5 if step == "success" else 0.03))))
    kill(c, (source, target)[side], what)
    steps[step] = steps.get(step, 0) + 1
    settle(c)


# ---- moves ---------------------------------------------------------------------------------------


def choose(c):
    """The node that has the slots, and one that does not."""
    masters = [n for n in c.nodes if n.leads()]
    source = next(n for n in masters if FIRST in n.slots())
    return source, random.choice([n for n in masters if n is not source])


def is_clean(node):
    """It has no keys of others' slots."""
    with contextlib.suppress(OSError, EOFError):
        return not node.leads() or node.command("KVSTASH", "CLEAR")[1] == 0
    return False


def settle(c):
    """Each slot has one owner, by all maps, and its keys are there alone."""
    harness.wait_for("one map", c.agrees)
    harness.wait_for("no move", lambda: all(is_over(n) for n in c.nodes))
    harness.wait_for("one map", c.agrees)
    harness.wait_for("nothing is left behind", lambda: all(is_clean(n) for n in c.nodes))
    owned = [slot for n in c.nodes if n.leads() for slot in n.slots()]
    assert len(owned) == len(set(owned)) == cluster.SLOTS, "%d slots are owned" % len(owned)


def move(c, writers, names):
    """Undisturbed. For how many ms clients have waited: as the agent says, and as they say."""
    target = choose(c)[1]
    since = time.monotonic()

    def look(name):
        [got] = [m for m in told(target, "MIGRATION", "STATUS", "ALL") if m[b"id"] == name]
        return got

    late = True
    while late:
        name = begin(target)
        running = b"pending", b"in_progress"
        harness.wait_for("the move's end", lambda n=name: look(n)[b"state"] not in running)
        got = look(name)
        late = got[b"state"] == b"failed" and cluster.is_late(got[b"last_error"].decode())
    assert got[b"state"] == b"completed", got
    waits = [
        end - begun for w in writers for tag, begun, end in list(w.waits)
        if tag in names and end > since
    ]  # fmt: skip
    settle(c)
    return got[b"write_pause_ms"], 1000 * max(waits)


def fill(c, tag):
    """Keys that only move."""
    client = slot_writers.client(c.nodes)
    for first in range(0, KEYS, 500):
        commands = [("SET", "%skey:%d" % (tag, n), "%0100d" % n) for n in range(first, first + 500)]
        assert set(client.pipeline(cluster.slot_of(tag), commands)) == {"OK"}


def check_filled(c, tag):
    client = cluster.Client(c.nodes)
    for n in range(KEYS):
        assert client.command("GET", "%skey:%d" % (tag, n)) == b"%0100d" % n, n


def rank(values, part):
    return sorted(values)[min(len(values) - 1, int(part * len(values)))]


def check(writers, askers, counters, c):
    for t in [*writers, *askers]:
        t.stop = True
    for t in [*writers, *askers]:
        t.join(harness.WAIT_S)
        assert not t.is_alive(), "a client waits for ever"
    fail_early(writers, askers)
    for counter in counters:
        got, least = int(cluster.Client(c.nodes).command("GET", counter.key)), len(counter.told)
        assert least <= got <= least + counter.unsure, (got, least, counter.unsure)


def fail_early(writers, askers):
    wrong = [t.error for t in [*writers, *askers] if t.error]
    assert not wrong, wrong


def main():
    pauses, steps = [], {}
    node = (lambda: cluster.Node("--write-quorum", 2)) if REPLICAS else cluster.Node
    with cluster.Cluster(6 if REPLICAS else 3, replicas=REPLICAS, node=node) as c:
        c.wait_for_leases()
        names = slot_writers.tags(FIRST, LAST, 3)
        others = slot_writers.tags(LAST + 1, cluster.SLOTS - 1, 1)
        fill(c, names[0])
        writers = [slot_writers.Writer(c.nodes, "w%d:" % i, names + others) for i in range(3)]
        counters = [slot_writers.Counter(tag) for tag in names]
        askers = [slot_writers.Asker(n, counters) for n in c.nodes]
        for t in [*writers, *askers]:
            t.start()
        for n in range(ROUNDS):
            if KILLS:
                disturb(c, n, steps)
            pauses.append(move(c, writers, names))
            fail_early(writers, askers)
        check(writers, askers, counters, c)
        check_filled(c, names[0])
        writes = sum(len(w.waits) for w in writers)
        unsure = sum(w.unsure for w in writers)
        print("%d moves, and %d in which somebody died: %s" % (ROUNDS, sum(steps.values()), steps))
        print("%d writes, none lost or doubled; %d had no answer" % (writes, unsure))
        for i, by in enumerate(("the agent", "the clients")):
            ms = [p[i] for p in pauses]
            figures = rank(ms, 0.5), rank(ms, 0.99), max(ms)
            print("pause of the slots, by %s: p50 %.0f, p99 %.0f, longest %.0f ms" % (by, *figures))


harness.run(main)
