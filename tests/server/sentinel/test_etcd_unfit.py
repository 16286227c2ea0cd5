#!/usr/bin/python3
"""test_etcd_unfit.py - an etcd that does not run leaves it to that of another sentinel to found
an etcd cluster. One that cannot join the others, as one of an older version, leaves its place to
another. One whose disk is full says so once, and joins when it has room. A sentinel that has got
another one's file, with its ID, takes a new ID. A new member that hangs is replaced, but not a slow
one. A sentinel that joins keeps its place through some missed heartbeats, but not through its
death.
"""
import contextlib
import os
import pathlib
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

# etcd ends so when the others have a newer version; it may found an etcd cluster all the same
OLD = """#!/bin/sh
case "$*" in
    *--initial-cluster-state=existing*) echo "incompatible with current running cluster"; exit 1;;
esac
exec %s "$@"
"""
BROKEN = "#!/bin/sh\necho no space left on device\nexit 1\n"
# The first member hangs. The second one writes for longer than its 20 s before it answers.
SLOW = """#!/bin/sh
case "$*" in *--initial-cluster-state=existing*)
    echo >>"$0.starts"
    [ "$(wc -l <"$0.starts")" -gt 1 ] || exec sleep 100
    mkdir -m 700 -p data data/member/snap
    for _ in $(seq 28); do touch data/member/snap/db; sleep 1; done
    rm data/member/snap/db
esac
exec %s "$@"
"""
# A new member makes progress, but does not answer while the file "etcd.wait" exists.
WAITS = """#!/bin/sh
case "$*" in *--initial-cluster-state=existing*)
    mkdir -m 700 -p data data/member/snap
    while [ -e "$0.wait" ]; do touch data/member/snap/db; sleep 0.5; done
    rm -f data/member/snap/db
esac
exec %s "$@"
"""
LATE_S = 8


class Place:
    """Its programs are looked for in this folder first."""

    def __init__(self, directory, number):
        pid = os.getpid()
        self.address = "127.%d.%d.%d" % (1 + pid // 256 % 250, pid % 256, number)
        self.enter = ["env", "PATH=%s:%s" % (directory, os.environ["PATH"])]


def etcd_path():
    found = [d + "/etcd" for d in os.environ["PATH"].split(":") if os.access(d + "/etcd", os.X_OK)]
    return found[0]


def a_slow_member_keeps_its_data():
    with contextlib.ExitStack() as stack:
        server = Member("redis-server")
        stack.callback(server.end)
        server.start()
        program = pathlib.Path(server.dir, "etcd")
        program.write_text(SLOW % etcd_path(), encoding="utf-8")
        program.chmod(0o755)
        for number in 1, 2, 3:
            place = Place(server.dir if number == 3 else "", number)
            lines = "sentinel announce-ip " + place.address, "sentinel myid %040x" % number
            last = Sentinel(server, place=place, own=True, more=lines)
            stack.callback(last.end)
        harness.wait_for("its vote", lambda: "now a voting" in last.log(), 150)
        assert last.log().count("was not promoted") == 1, last.log()


def only_a_dead_joiner_loses_its_place():
    def joiners():
        return [s for s in sentinels if "joining the etcd cluster as" in s.log()]

    def counts_all(sentinel):
        return "4 usable" in str(sentinel.command("SENTINEL", "CKQUORUM", NAME))

    with contextlib.ExitStack() as stack:
        server, sentinels = Member("redis-server"), []
        stack.callback(server.end)
        server.start()
        program, wait = pathlib.Path(server.dir, "etcd"), pathlib.Path(server.dir, "etcd.wait")
        program.write_text(WAITS % etcd_path(), encoding="utf-8")
        program.chmod(0o755)
        wait.touch()
        for number in 1, 2, 3, 4:
            place = Place(server.dir, number)
            lines = "sentinel announce-ip " + place.address, "sentinel myid %040x" % number
            sentinels.append(Sentinel(server, place=place, own=True, more=lines))
            stack.callback(sentinels[-1].end)
        harness.wait_for("one joins", joiners)
        harness.wait_for("four sentinels", lambda: all(map(counts_all, sentinels)))
        (late,) = joiners()
        late.process.send_signal(signal.SIGSTOP)
        time.sleep(LATE_S)
        meanwhile = joiners()
        late.kill()
        assert meanwhile == [late], "another sentinel took its place at once"
        wait.unlink()
        harness.wait_for(
            "two others vote", lambda: sum("now a voting" in s.log() for s in sentinels) == 2, 120
        )


def unfit_members_give_way():
    members, sentinels = [Member("redis-server") for _ in range(2)], []
    try:
        members[0].start()
        members[1].start(members[0])
        programs = {1: (members[0].dir, BROKEN), 3: (members[1].dir, OLD % etcd_path())}
        for directory, text in programs.values():
            with open(directory + "/etcd", "w", encoding="utf-8") as f:
                f.write(text)
            os.chmod(f.name, 0o755)

        def start(number, known_as=None):
            place = Place(programs.get(number, [""])[0], number)
            name = "%040x" % (known_as or number)
            lines = "sentinel announce-ip " + place.address, "sentinel myid " + name
            sentinels.append(Sentinel(members[0], place=place, own=True, more=lines))
            return sentinels[-1]

        start(1)  # the lowest id founds
        etcd_log = sentinels[0].folder() + "etcd.log"
        harness.wait_for("it tries", lambda: os.path.exists(etcd_log))
        late = start(4)
        late.kill()
        harness.wait_for("its folder is a file", lambda: blocks(late.folder()))
        late.start()
        harness.wait_for("it tries, too", lambda: "cannot write" in late.log())
        first = start(2)
        harness.wait_for("the second one has an engine", lambda: can_etcd(first))
        os.unlink(late.folder()[:-1])
        old, last = start(3), start(5)  # the third one is the next that may join
        harness.wait_for("all know the engine", lambda: all(s.can_change() for s in sentinels))
        broken, others = sentinels[0], [late, last]
        assert len([n for n in os.listdir(broken.dir) if ".left" in n]) == 1
        assert late.log().count("cannot write") == 1, late.log()  # it has tried once a second
        assert late.log().count("can be written again") == 1, late.log()
        harness.wait_for("it gives up", lambda: "another sentinel takes" in old.log())
        harness.wait_for("others vote", lambda: all("now a voting" in s.log() for s in others))
        harness.wait_for("all agree", lambda: all(s.can_change() for s in sentinels))
        twin = start(6, known_as=5)
        harness.wait_for("it takes a new ID", lambda: "generating a new ID" in twin.log())
        harness.wait_for("it is one more", lambda: is_one_of(twin, 6))
        assert last.command("SENTINEL", "MYID") == b"%040x" % 5
        first.kill()  # two of three members are enough
        sentinels.remove(first)
        harness.wait_for("they go on", lambda: all(s.can_change() for s in sentinels))
        sentinels.append(first)
    finally:
        for x in sentinels + members:
            x.end()


def blocks(folder):
    """Nothing can be written there, even by root."""
    shutil.rmtree(folder, ignore_errors=True)
    with open(folder[:-1], "w", encoding="utf-8"):
        return True


def is_one_of(sentinel, count):
    told = sentinel.command("SENTINEL", "CKQUORUM", NAME)
    return isinstance(told, str) and told.startswith("OK %d usable" % count)


def can_etcd(sentinel):
    try:
        return b"engine_status:ok" in sentinel.command("INFO", "engine")
    except (OSError, EOFError, TypeError):
        return False


def main():
    harness.case(unfit_members_give_way)
    harness.case(a_slow_member_keeps_its_data)
    harness.case(only_a_dead_joiner_loses_its_place)


harness.run(main)
