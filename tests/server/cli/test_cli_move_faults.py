#!/usr/bin/python3
"""kvstash-cli move through faults that are drawn from the seed, under writers that check.

After each few faults the writers rest, and both sides must become equal. Then the switch is killed
at drawn moments until it completes. The two sides must never both accept writes.

    test_cli_move_faults.py [ROUNDS] [CASE ...]
"""
import contextlib
import os
import random
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
import moving  # noqa: E402
import replica_group  # noqa: E402
from moving import Tool, Writers  # noqa: E402

WRITERS = 6
FAULTS_IN_ROUND = 3


class Scene:
    def __init__(self, old, new, tool):
        self.old, self.new, self.tool = old, new, tool
        self.killed_at = 0  # the length of the output at the last kill

    def kill_tool(self):
        for _ in range(random.randint(1, 3)):
            self.tool.kill()
            self.killed_at = len(self.tool.output())
            self.tool.start()
            time.sleep(random.random() * 0.5)

    def freeze_tool(self):
        """It wakes up with requests half sent, when another one has taken over. A tool that has not
        claimed the target yet would rightly take it over itself."""
        said = self.tool.output
        harness.wait_for("its claim", lambda: said().rfind("following: ") >= self.killed_at)
        frozen = self.tool.process
        harness.suspend(frozen.pid)
        self.tool.seen = len(self.tool.output())
        self.tool.start()
        self.tool.says("following: ")
        frozen.send_signal(signal.SIGCONT)
        assert frozen.wait(harness.WAIT_S) == 1
        assert "has taken over" in self.tool.output()

    def cut(self):
        """One primary closes the tool's connections, and all other clients'."""
        side = random.choice((self.old, self.new))
        server = random.choice(side.primaries())
        for line in server.command("CLIENT", "LIST").decode().splitlines():
            client = dict(word.split("=", 1) for word in line.split())
            if client["cmd"].split("|")[0] in ("info", "psync", "replconf", "exec", "function"):
                server.command("CLIENT", "KILL", "ID", client["id"])

    def fail_over(self, side):
        (moving.fail_over_shard if is_cluster(side) else moving.fail_over_group)(side)

    def fail_source(self):
        self.fail_over(self.old)

    def fail_target(self):
        self.fail_over(self.new)

    def silence(self):
        """A group's primary stops answering, and closes no connection."""
        side = random.choice((self.old, self.new))
        old = replica_group.elected(*side.servers)
        new, other = (m for m in side.servers if m is not old)
        self.tool.seen = len(self.tool.output())
        old.freeze(signal.SIGSTOP)
        replica_group.lead(new)
        replica_group.follow(new, other)
        self.tool.says("following: ")
        old.freeze(signal.SIGCONT)
        replica_group.follow(new, old)

    def draw_slot(self):
        slot = cluster.slot_of("w%d" % random.randrange(WRITERS))
        owner = moving.owner_of(self.old, slot)
        return slot, random.choice([n for n in self.old.primaries() if n is not owner])

    def move_by_keys(self):
        moving.move_slot_by_keys(
            self.old, *self.draw_slot(), lambda: random.random() < 0.1 and self.kill_tool()
        )

    def move_at_once(self):
        slot, new = self.draw_slot()
        moving.move_slots_at_once(self.old, slot, slot, new)

    def faults(self):
        found = [self.kill_tool, self.kill_tool, self.freeze_tool, self.cut, self.cut]
        found += [self.fail_source] * has_replicas(self.old)
        found += [self.fail_target] * has_replicas(self.new)
        found += [self.silence] * isinstance(self.old.servers[0], replica_group.Member)
        return found + [self.move_by_keys, self.move_at_once] * is_cluster(self.old)


def is_cluster(side):
    return isinstance(side.servers[0], (cluster.Node, moving.RedisNode))


def has_replicas(side):
    return len(side.primaries()) < len(side.servers)


def follow_through_faults(old, new):
    with Tool(old, new, "--no-keep") as tool:
        tool.says("following: ")
        scene = Scene(old, new, tool)
        plan = []
        for _ in range(harness.number(3)):
            with Writers(old, WRITERS, may_lose=isinstance(old.servers[0], harness.Redis)) as w:
                for _ in range(FAULTS_IN_ROUND):
                    plan = plan or random.sample(scene.faults(), len(scene.faults()))
                    fault = plan.pop()
                    print(fault.__name__, end=" ", flush=True)
                    fault()
                    w.go_on()
            moving.expect_equal(old, new)
            assert tool.process.poll() is None
        said = tool.output()
        print("\n%d resumes, %d new copies" % (said.count("resuming"), said.count("copying again")))


def accepts_writes(side):
    """DEL of a key that nobody has changes nothing. Another node's key gets MOVED."""
    tags = "{b}", "{c}", "{a}"
    return any(r == 0 for tag in tags for r in side.on_each("DEL", tag + "none"))


def switch_through_kills(old, new):
    """Each kill comes a drawn time after a client of the source has met the pause or the fence."""
    is_kvstash = not isinstance(new.servers[0], harness.Redis)
    with Writers(old, WRITERS) as writers:
        writers.expect_switch(new)
        with Tool(old, new, "--no-keep", "--switch", "--max-pause", 20000) as tool:
            for _ in range(6):
                tool.says("following: ")
                while tool.process.poll() is None and not writers.are_held():
                    time.sleep(0.001)
                time.sleep(random.random() * 0.05)
                tool.kill()
                old.on_each("CLIENT", "UNPAUSE")
                if is_kvstash and accepts_writes(new):
                    assert not accepts_writes(old), "both sides accept writes"
                if "switched" in tool.output() or not has_record(new, "following"):
                    break
                tool.start()
            if tool.process.poll() is None:
                tool.ends(0, "switched: ")
        if has_record(new, ""):
            moving.run(old, new, "--no-keep", "--switch", says="switched: ")
        writers.await_switch()
    writers.expect_on(new)
    assert not accepts_writes(old)


def has_record(side, state):
    if isinstance(side.servers[0], harness.Redis):
        codes = side.on_each("FUNCTION", "LIST", "LIBRARYNAME", "kvstash_move", "WITHCODE")
    else:
        codes = side.on_each("KVSTASH", "MOVE", "GET")
    has = ["-- " + state in repr(code) and "-- switched" not in repr(code) for code in codes]
    return any(has) if state == "" else all(has)


def play(make_old, make_new):
    with contextlib.ExitStack() as stack:
        old, new = stack.enter_context(make_old()), stack.enter_context(make_new())
        moving.fill(old, 100)
        follow_through_faults(old, new)
        switch_through_kills(old, new)


def groups():
    play(moving.group, moving.group)


def kvstash_to_redis():
    play(moving.single, lambda: moving.single(moving.peer("REDIS88")))


def into_kvstash_cluster():
    redis = moving.peer("REDIS88")
    play(lambda: moving.redis_cluster(redis, 4, 1), lambda: moving.kvstash_cluster(3, 1))


def into_redis_cluster():
    redis = moving.peer("REDIS88")
    play(lambda: moving.kvstash_cluster(3, 1), lambda: moving.redis_cluster(redis, 4, 1))


def main():
    wanted = {word for word in sys.argv[1:] if not word.isdigit()}
    for case in groups, kvstash_to_redis, into_kvstash_cluster, into_redis_cluster:
        try:
            if not wanted or case.__name__ in wanted:
                harness.case(case)
        except harness.Skip as reason:
            print("skipped: %s: %s" % (case.__name__, reason))


harness.run(main)
