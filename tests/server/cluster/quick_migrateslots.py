#!/usr/bin/python3
"""quick_migrateslots.py - CLUSTER MIGRATESLOTS, GETSLOTMIGRATIONS and CANCELSLOTMIGRATIONS as
Valkey 9 has them; CLUSTER MIGRATION sees the same moves, at both nodes. Errors are Valkey's. Last,
handovers fail, and the agent tries them again."""
import contextlib
import os
import shutil
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402

FIELDS = """name operation slot_ranges target_node source_node create_time last_update_time
    last_ack_time state message cow_size remaining_repl_size""".split()
SYNTAX = "ERR syntax error"
RANGE = "ERR Invalid or out of range slot"
NONE = "ERR No migrations ongoing"
NO_MOVE = "ERR Invalid migration ID or slot list"
NO_LINE = "ERR Invalid slot migration status line"
MEMBER = "is a member of a cluster"  # until then a new agent takes no slots
RETRIES = 5  # RETRIES_MAX of moves.c
NOBODY = "0123456789" * 4
PROGRAMS = "kvstash", "kvstash-sentinel", "kvstash-cli"
# These stand in for kvstash-cli once, and put the real program back.
LATE = """#!/bin/sh
echo copied 1
echo near
read answer
mv "$0.real" "$0"
sleep 5 # more than MOVES_CONSENT_MS
echo ready
read answer
echo "$answer" >"${0%/*}/heard"
echo "kvstash-cli: something else" >&2
exit 1
"""
# This one fails so many times. Then it runs the real program, but holds its word "ready" until the
# test removes a file.
HELD = """#!/bin/sh
echo >>"$0.tries"
[ $(wc -l <"$0.tries") -le %d ] && exit 1
rm "$0.tries"
mv "$0.real" "$0"
"$0" "$@" | while read line; do
    [ "$line" = ready ] && touch "$0.held"
    while [ -e "$0.held" ]; do sleep 0.05; done
    echo "$line"
    [ "$line" = ready ] && touch "$0.ready"
done
"""


def told(node, *command):
    """[{field: value}], the newest first."""
    moves = node.command("CLUSTER", *command)
    assert isinstance(moves, list), moves
    texts = [[x.decode() if isinstance(x, bytes) else x for x in m] for m in moves]
    return [dict(zip(m[::2], m[1::2])) for m in texts]


def moves(node):
    return told(node, "GETSLOTMIGRATIONS")


def migrations(node):
    return told(node, "MIGRATION", "STATUS", "ALL")


def refusals(one, two, three):
    """What Valkey 9.1 answers to the same."""
    to, own = two.id(), one.id()
    assert one.command("CLUSTER", "GETSLOTMIGRATIONS") == []
    for words, expected in (
        (("0",), "ERR No end slot for final slot range"),
        (("0", "1"), SYNTAX),
        (("0", "1", "NODE"), SYNTAX),
        (("0", "1", "NODE", "x"), "ERR Invalid node name: x"),
        (("0", "1", "NODE", NOBODY), "ERR Unknown node name: " + NOBODY),
        (("0", "1", "NODE", own), "ERR Target node can not be this node."),
        (("0", "1", "NODE", to, "x"), SYNTAX),
        (("0", "1", "NODE", to, "SLOTSRANGE"), "ERR No slot ranges specified"),
        (("0", "NODE", to), RANGE),
        (("0", "b", "NODE", to), RANGE),
        (("-1", "1", "NODE", to), RANGE),
        (("0", "16384", "NODE", to), RANGE),
        (("NODE", to), "ERR No slot ranges specified"),
        (("5", "1", "NODE", to), "ERR Start slot number 5 is greater than end slot number 1."),
        (
            ("0", "5", "7", "8", "3", "9", "NODE", to),
            "ERR Slot range 3-9 overlaps with previous range 7-8.",
        ),
        (("6000", "6001", "NODE", to), "ERR Slots are not served by this node."),
        (("0", "16383", "NODE", to), "ERR Requested slots span multiple shards"),
        (
            ("0", "5", "NODE", to, "SLOTSRANGE", "5", "9", "NODE", three.id()),
            "ERR Slot ranges in migrations overlap",
        ),
    ):
        got = one.command("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *words)
        assert got == harness.Error(expected), (words, got)
    got = one.command("CLUSTER", "MIGRATESLOTS", "x", "0", "1", "NODE", to)
    assert got == harness.Error(SYNTAX), got
    for node in one, two:
        assert node.command("CLUSTER", "CANCELSLOTMIGRATIONS") == harness.Error(NONE)
        assert moves(node) == []


def agents(one, two):
    """What agents say to each other, by somebody else."""
    port = int(two.command("CONFIG", "GET", "cluster-port")[1])
    name = "a" * 40
    times = "|0|1|1|0|0|1|1|0"
    line = "%s|migrate|0-5|%s|%s|" % (name, two.id(), one.id())
    with harness.Connection(port) as c:
        for words, expected in (
            (("TAKE", name, one.id(), "x"), NO_MOVE),
            (("TAKE", "|" * 40, one.id(), "0"), NO_MOVE),
            (("TAKE", name, NOBODY, "0"), "ERR The requesting node is not a primary"),
            (("TAKE", name, one.id(), "0 6000"), "ERR Some slots belong to another node"),
            (("LEAVES", ""), NO_LINE),
            (("LEAVES", "|" * 99), NO_LINE),
            (("LEAVES", line + "flies|" + times), NO_LINE),
            (("LEAVES", line + "copies||-1" + times), NO_LINE),
        ):
            got = c.command("SENTINEL", "NODE", *words)
            assert got == harness.Error(expected), (words, got)
        got = c.command("SENTINEL", "NODE", "LEAVES", line + "failed|why" + times)
        assert got == name + " failed", got
    [move] = moves(two)
    assert (move["name"], move["state"], move["message"]) == (name, "failed", "why"), move


def export(one, two, three):
    """Two nodes get slots by one command."""
    got = one.command(
        *("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 7, 7, 0, 5, "NODE", two.id()),
        *("SLOTSRANGE", 100, 199, "NODE", three.id()),
    )
    assert got == "OK", got
    assert len(moves(one)) == 2
    harness.wait_for("both", lambda: {m["state"] for m in moves(one)} == {"success"})
    for node, ranges in (two, "0-5 7-7"), (three, "100-199"):
        there = moves(node)[0]
        [here] = [m for m in moves(one) if m["name"] == there["name"]]
        assert list(here) == list(there) == FIELDS, here
        assert (here["operation"], there["operation"]) == ("EXPORT", "IMPORT")
        assert there["state"] == "success", there
        for m in here, there:
            assert m["slot_ranges"] == ranges and m["message"] == "", m
            assert (m["source_node"], m["target_node"]) == (one.id(), node.id()), m
            assert m["create_time"] <= m["last_update_time"] <= m["last_ack_time"] + 1, m
        [redis] = [m for m in migrations(one) if m["id"] == here["name"]]
        assert (redis["operation"], redis["state"]) == ("migrate", "completed"), redis
        assert (redis["slots"], redis["dest"]) == (ranges, node.id()), redis


def scattered(one, two):
    """Tools look for the move by all its ranges, however many."""
    slots = range(3000, 5400, 2)
    words = [w for slot in slots for w in (slot, slot)]
    assert one.command("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *words, "NODE", two.id()) == "OK"
    expected = " ".join("%d-%d" % (slot, slot) for slot in slots)
    harness.wait_for(
        "the move",
        lambda: ("success", expected) in [(m["state"], m["slot_ranges"]) for m in moves(one)],
    )


def recall(one, two):
    """A move that cannot end, because the target takes no writes."""
    client = cluster.Client([one, two])
    names = [n for n in map(str, range(100_000)) if 1000 <= cluster.slot_of(n) < 1010][:50]
    for name in names:
        assert client.ask("SET", name, name) == "OK"

    def state(node):
        return moves(node)[0]["state"]

    importing = "CLUSTER", "SETSLOT", 1000, "IMPORTING", one.id()  # somebody began in another way
    for cancel, expected in (
        (("CANCELSLOTMIGRATIONS",), "OK"),
        (("MIGRATION", "CANCEL", "ALL"), 1),
    ):
        assert two.command(*importing) == "OK"
        assert two.command("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
        begin = ("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 1000, 1009, "NODE", two.id())
        assert one.command(*begin) == "OK"
        again = one.command(*begin)
        assert again == harness.Error("ERR I am already migrating slot 1000."), again
        harness.wait_for("a copy", lambda: state(one) == "snapshotting")
        assert state(two) == "receiving-snapshot", moves(two)
        harness.wait_for("a paused write", lambda: b"cmd=restore" in two.command("CLIENT", "LIST"))
        assert one.command("CLUSTER", *cancel) == expected
        assert state(one) == state(two) == "cancelled"
        time.sleep(1.5)  # the agent looks for copies twice a second, and these have yet to come
        assert two.command("CLIENT", "UNPAUSE") == "OK"
        for name in names:
            assert one.command("GET", name) == name.encode()
        assert one.command("CLUSTER", "CANCELSLOTMIGRATIONS") == harness.Error(NONE)
        assert two.command(*importing) == "OK", "the copies are still there"
        assert {two.command("CLUSTER", "COUNTKEYSINSLOT", n) for n in range(1000, 1010)} == {0}
        assert two.command("CLUSTER", "SETSLOT", 1000, "STABLE") == "OK"


def imported(one, two):
    """The other node began it."""
    move = two.command("CLUSTER", "MIGRATION", "IMPORT", 1000, 1009).decode()
    harness.wait_for(
        "the move",
        lambda: [m["state"] for m in moves(one) if m["name"] == move] == ["success"],
    )
    [redis] = told(one, "MIGRATION", "STATUS", "ID", move)
    assert redis["operation"] == "migrate" and redis["source"] == one.id(), redis


def is_agent(pid):
    with open("/proc/%d/cmdline" % pid, "rb") as f:
        return b" agent" in f.read().replace(b"\0", b" ")


def processes_of(node, program):
    found, parents = [], [node.process.pid]
    while parents:
        pid = parents.pop()
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            parents += harness.children_of(pid)
            if os.path.basename(os.readlink("/proc/%d/exe" % pid)) == program:
                found.append(pid)
    return found


def kill_agent(node):
    """Returns where the log goes on with the next one."""
    [agent] = [p for p in harness.children_of(node.process.pid) if is_agent(p)]
    since = len(node.read_log())
    os.kill(agent, 9)
    return since


def broken_off(one, two):
    """The target's agent dies when some keys have come. The next one has them deleted."""
    tag = next("{%d}" % n for n in range(1 << 30) if 1500 <= cluster.slot_of("%d" % n) < 2000)
    slot, keys = cluster.slot_of(tag), 20_000
    with one.connect() as c, two.connect() as d:
        assert set(c.pipeline([("SET", "%s%d" % (tag, n), n) for n in range(keys)])) == {"OK"}

        def counts():
            return [x.command("CLUSTER", "COUNTKEYSINSLOT", slot) for x in (c, d)]

        seen = d.command("DBSIZE")
        begin = ("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", two.id())
        assert c.command(*begin) == "OK"
        harness.wait_for("a key", lambda: counts()[1])
        assert d.command("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
        since = kill_agent(two)
        there = counts()[1]
        assert d.command("DBSIZE") == seen or there == keys  # it was faster, and has the slot
        assert d.command("CLIENT", "UNPAUSE") == "OK"
        harness.wait_for("one copy", lambda: sorted(counts()) == [0, keys])
    two.expect_logged(MEMBER, since)


def silent(one, two):
    """The target's agent dies, and with it all that knows of the move."""
    assert two.command("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
    begin = ("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 2000, 2000, "NODE", two.id())
    assert one.command(*begin) == "OK"
    since = kill_agent(two)
    harness.wait_for("its end", lambda: moves(one)[0]["state"] == "failed")
    assert moves(one)[0]["message"], moves(one)[0]
    assert two.command("CLIENT", "UNPAUSE") == "OK"
    two.expect_logged(MEMBER, since)


def play_program(folder, text):
    os.link(folder + "/kvstash-cli", folder + "/kvstash-cli.real")
    with open(folder + "/new", "w", encoding="ascii") as f:
        f.write(text)
    os.chmod(f.name, 0o755)
    os.rename(f.name, folder + "/kvstash-cli")


def outcome(target, move):
    def facts():
        return told(target, "MIGRATION", "STATUS", "ID", move)[0]

    harness.wait_for("the end", lambda: facts()["state"] in ("completed", "failed"))
    return facts()


@contextlib.contextmanager
def stopped(program, *nodes):
    pids = [pid for node in nodes for pid in processes_of(node, program)]
    assert pids, program
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def held_handover(source, target, folder, failures=0):
    """The block runs in a handover, and gets the function that lets the program go on. Whatever it
    does, the move must complete, with its key."""
    program, slot = folder + "/kvstash-cli", min(source.slots())

    def release():
        os.unlink(program + ".held")
        harness.wait_for("the program is ready", lambda: os.path.exists(program + ".ready"))
        os.unlink(program + ".ready")

    key = next(str(n) for n in range(1 << 30) if cluster.slot_of(str(n)) == slot)
    harness.wait_for("the source serves", lambda: source.command("SET", key, "kept") == "OK")
    play_program(folder, HELD % failures)
    move = target.command("CLUSTER", "MIGRATION", "IMPORT", slot, slot).decode()
    harness.wait_for("the handover", lambda: os.path.exists(program + ".held"))
    yield release
    facts = outcome(target, move)
    assert facts["state"] == "completed" and slot in target.slots(), facts
    harness.wait_for("the key", lambda: target.command("GET", key) == b"kept")
    harness.wait_for("the source knows", lambda: slot not in source.slots())


def add_node(c):
    new = c.enter_context(cluster.Node())
    c.cli("add-node", new.at, c.nodes[0].at)
    c.nodes.append(new)
    harness.wait_for("they have met", lambda: all(len(n.nodes()) == len(c.nodes) for n in c.nodes))
    return new


def replicate(replica, primary, witness):
    """Until the witness knows the shard's new epoch."""
    epoch = witness.nodes()[primary.id()][5]
    assert replica.command("CLUSTER", "REPLICATE", primary.id()) == "OK"
    harness.wait_for("a new epoch", lambda: witness.nodes()[primary.id()][5] != epoch)


def nodes_join_in_the_handover(c, source, target, folder):
    """A new node raises the fencing counter, and a new replica the epoch of its shard. Either voids
    the handover, so the agent moves the slot again."""
    with held_handover(source, target, folder) as release:
        replica = add_node(c)
        release()
    with held_handover(source, target, folder) as release:
        replicate(replica, target, witness=target)
        release()
    # The agent learns of this epoch only when etcd refuses its transaction.
    replica = add_node(c)
    with held_handover(source, target, folder) as release, stopped("kvstash-sentinel", target):
        replicate(replica, source, witness=source)
        release()


def the_answer_is_lost(c, source, target, folder, failures):
    """etcd assigns the slot, but the agent has given up before it reads the answer. No further
    attempt may delete the keys, and the last one must not report a failure."""
    with (held_handover(source, target, folder, failures) as release,
          contextlib.ExitStack() as stack):
        with stopped("etcd", *(n for n in c.nodes if n is not target)):  # its own takes the request
            release()
            migrations(target)  # the agent has had a turn
            stack.enter_context(stopped("kvstash-sentinel", target))
        time.sleep(5.1)  # more than PATIENCE_MS of map_edit.c


def only_the_agent_of_the_source_resumes(source, target, folder):
    """A KEEP of the program could come first. The agent's own would then end the pause of the next
    handover, and the source would take writes that the target lacks."""
    program, slot = folder + "/kvstash-cli", min(source.slots())
    play_program(folder, HELD % 0)
    move = target.command("CLUSTER", "MIGRATION", "IMPORT", slot, slot).decode()
    harness.wait_for("the handover", lambda: os.path.exists(program + ".held"))

    def count_keeps():
        return source.info("commandstats").get("cmdstat_kvstash|keep", "").split(",")[0]

    before = count_keeps()
    with stopped("kvstash-sentinel", source):
        assert target.command("CLUSTER", "MIGRATION", "CANCEL", "ID", move) == 1
        os.unlink(program + ".held")
        harness.wait_for("the program ends", lambda: not processes_of(target, "kvstash-cli"))
        assert count_keeps() == before
    harness.wait_for("the agent resumes", lambda: count_keeps() != before)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(program + ".ready")


def late(one, two, folder):
    """Slots have all their keys at the new node, but too late to change hands: the program that
    brought them, which the test plays, hears that they stay. So the old node serves them again,
    until the next attempt."""
    play_program(folder, LATE)
    slot, since = min(one.slots()), len(two.read_log())
    facts = outcome(two, two.command("CLUSTER", "MIGRATION", "IMPORT", slot, slot).decode())
    with open(folder + "/heard", encoding="ascii") as f:
        assert f.read() == "stop\n"
    two.expect_logged("tried again: ERR the slot handover expired", since)
    assert facts["state"] == "completed" and facts["retries"] > 0 and slot in two.slots(), facts


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        for name in PROGRAMS:
            shutil.copy(os.path.join(os.path.dirname(harness.KVSTASH), name), folder)
        harness.KVSTASH = folder + "/kvstash"
        with cluster.Cluster(3) as c:
            one, two, three = c.nodes
            c.wait_for_leases()
            refusals(one, two, three)
            agents(one, three)
            export(one, two, three)
            scattered(one, two)
            harness.wait_for("one map", c.agrees)
            recall(one, two)
            imported(one, two)
            silent(one, two)
            broken_off(one, two)
            nodes_join_in_the_handover(c, one, two, folder)
            only_the_agent_of_the_source_resumes(one, two, folder)
            late(one, two, folder)
            for failures in 0, RETRIES:
                the_answer_is_lost(c, one, two, folder, failures)


harness.run(main)
