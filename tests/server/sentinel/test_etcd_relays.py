#!/usr/bin/python3
"""test_etcd_relays.py - the etcd cluster's members reach each other through the sentinels alone.

Nothing of the etcd cluster listens where other machines reach it. The only member gets a new
address; its machine is copied, and the copy uses the same etcd cluster. A sentinel is restarted
while it joins, and gets its vote. Two of the three members stand still for longer than an etcd
cluster's silence is borne, and it is still the same etcd cluster. One that ends hands the etcd
cluster's lead over before. All sentinels get new addresses at once, and change a primary then.
While the loop of one stands still, because it waits for a disk, the etcd cluster does not miss its
member. Last, the etcd cluster grows while a partition begins."""
import contextlib
import fcntl
import json
import os
import re
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import frozen  # noqa: E402
import harness  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Place, Sentinel, name_another  # noqa: E402

LISTENS = "0A"  # in /proc/net/tcp
OUTAGE_S = 16  # sentinels look for another etcd cluster after 10, and ask each other every 10


def begin(primary):
    place = Place()
    more = ["sentinel announce-ip " + place.address]
    return Sentinel(primary, place=place, own=True, more=more)


def etcd_file(sentinel):
    with contextlib.suppress(FileNotFoundError), open(
            sentinel.folder() + "engine.json", encoding="utf-8") as f:
        return f.read()
    return "{}"


def learns(sentinel):
    """Its etcd is a member without a vote."""
    return json.loads(etcd_file(sentinel)).get("learner", "") != ""


def restart_a_learner(sentinels):
    harness.wait_for("one joins", lambda: any(learns(s) for s in sentinels))
    joins = next(s for s in sentinels if learns(s))
    joins.kill()
    assert learns(joins), "it got its vote too early for this test"
    joins.start()


def etcd_of(sentinel):
    """Its number, and its members."""
    told = sentinel.ask_etcd("/v3/cluster/member/list", {})
    return told["header"]["cluster_id"], sorted(m["ID"] for m in told["members"])


def stand_still(sentinels):
    """The etcds of these, as if their disks hung."""
    etcds = [harness.children_of(s.process.pid)[0] for s in sentinels]
    for pid in etcds:
        os.kill(pid, signal.SIGSTOP)
    time.sleep(OUTAGE_S)
    for pid in etcds:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def hands_its_lead_over(sentinels):
    """When the sentinel has ended whose member led, another member leads already: without it they
    would elect one 2.5 s later."""
    def who_leads(s):
        """The member's number, and whether it is the own one; None: nobody."""
        told = s.ask_etcd("/v3/maintenance/status", {})
        return told.get("leader"), told.get("leader") == told["header"]["member_id"]

    harness.wait_for("one leads", lambda: any(who_leads(s)[1] for s in sentinels))
    ends = next(s for s in sentinels if who_leads(s)[1])
    rest = next(s for s in sentinels if s is not ends)
    old = who_leads(ends)[0]
    ends.process.terminate()
    ends.process.wait(harness.STOP_S)
    new = who_leads(rest)[0]
    ends.start()
    harness.wait_for("it is back", lambda: all(s.can_change() for s in sentinels))
    return new not in (None, "0", old)


def moves(sentinel):
    """It is started at another address."""
    old, sentinel.place = sentinel.place, Place()
    sentinel.address = sentinel.place.address
    with open(sentinel.file, encoding="utf-8") as f:
        text = f.read().replace(old.address + "\n", sentinel.address + "\n")
    with open(sentinel.file, "w", encoding="utf-8") as f:
        f.write(text)
    sentinel.start()


def begin_copy(sentinel, primary):
    """On a machine that was copied with all that is on its disk."""
    copy = begin(primary)
    copy.kill()
    shutil.rmtree(copy.folder(), ignore_errors=True)
    sockets = shutil.ignore_patterns("*:*")
    frozen.copy_files(sentinel.process, sentinel.folder(), copy.folder(), ignore=sockets)
    with open(sentinel.file, encoding="utf-8") as f:
        text = f.read().replace(sentinel.dir, copy.dir).replace(sentinel.address, copy.address)
    with open(copy.file, "w", encoding="utf-8") as f:
        f.write(text)
    copy.start()
    return copy


def has_etcd(sentinel):
    """Which answers, at its address of today."""
    with contextlib.suppress(OSError, EOFError):
        told = sentinel.command("INFO", "engine").decode()
        return "engine_status:ok" in told and sentinel.address in told
    return False


def changes_primary(sentinels, primary):
    """By order of the first one, which all others hear. Returns the new one's address."""
    sentinels[0].fail_over()
    harness.wait_for("another leader", lambda: name_another(sentinels, primary))


def answers(sentinel, *words):
    try:
        with harness.Connection(sentinel.port, timeout=2, address=sentinel.address) as c:
            return c.command(*words) is not None
    except (OSError, EOFError):
        return False


class FullLog:
    """In the place of the sentinel's log a pipe that takes little: as a disk that hangs."""

    def __init__(self, sentinel):
        self.path = os.path.join(sentinel.dir, "log")

    def __enter__(self):
        os.rename(self.path, self.path + ".old")
        os.mkfifo(self.path)
        self.reader = open(  # pylint: disable=consider-using-with
            os.open(self.path, os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0)
        fcntl.fcntl(self.reader, fcntl.F_SETPIPE_SZ, 4096)
        return self.reader

    def __exit__(self, *_):
        os.rename(self.path + ".old", self.path)
        self.reader.close()


def reads(log):
    """Whatever there is."""
    log.read(4096)
    return True


def ports_of(pid):
    """Addresses at which the process listens."""
    sockets = set()
    for fd in os.listdir("/proc/%d/fd" % pid):
        with contextlib.suppress(FileNotFoundError):
            target = os.readlink("/proc/%d/fd/%s" % (pid, fd))
            sockets |= set(re.findall(r"socket:\[(\d+)\]", target))
    found = set()
    for table in "tcp", "tcp6":
        with open("/proc/net/" + table, encoding="ascii") as f:
            for line in list(f)[1:]:
                words = line.split()
                if words[3] == LISTENS and words[9] in sockets:
                    found.add(words[1].split(":")[0])
    return found


def grows_unseen(sentinels, primary):
    """The third member gets its vote, and both others stand still before the first one's sentinel
    has heard of it. That is restarted, and goes over to a new etcd cluster, but the old one may go
    on without it."""
    last, second, third = sentinels
    third.process.terminate()
    third.process.wait(harness.STOP_S)
    third.set_up_anew()
    third.start()
    harness.wait_for("it joins", lambda: learns(third))
    harness.wait_for("it votes", lambda: not learns(third))
    pids = third.process.pid, second.process.pid
    gone = [p for pid in pids for p in (pid, *harness.children_of(pid))]
    for pid in gone:
        os.kill(pid, signal.SIGSTOP)
    harness.wait_for("its etcd tells", lambda: json.loads(etcd_file(last))["voters"] == 3)
    last.kill()
    last.start()
    fourth = begin(primary)
    harness.wait_for("a new engine", lambda: '"left"' in etcd_file(last) and fourth.can_change())
    left = json.loads(etcd_file(last))["left"]
    for pid in gone:
        os.kill(pid, signal.SIGCONT)
    fourth.end()
    assert left == "", "%s counts as ended" % left


def main():
    members, sentinels = [Member("redis-server") for _ in range(2)], []
    try:
        members[0].start()
        members[1].start(members[0])
        sentinels.append(begin(members[0]))
        harness.wait_for("an engine", lambda: has_etcd(sentinels[0]))
        sentinels[0].process.terminate()
        sentinels[0].process.wait(harness.STOP_S)
        moves(sentinels[0])  # and with it the only member
        harness.wait_for("the engine again", lambda: has_etcd(sentinels[0]))
        sentinels.append(begin_copy(sentinels[0], members[0]))
        harness.wait_for("the copy parts", lambda: "generating a new ID" in sentinels[1].log())
        sentinels.append(begin(members[0]))
        restart_a_learner(sentinels)
        harness.wait_for("all know the engine", lambda: all(s.can_change() for s in sentinels))
        harness.wait_for("three members vote", lambda: all(s.votes() for s in sentinels))
        etcd_cluster = etcd_of(sentinels[0])
        stand_still(sentinels[1:])
        harness.wait_for("the engine is back", lambda: all(s.can_change() for s in sentinels))
        assert [etcd_of(s) for s in sentinels] == [etcd_cluster] * 3
        # etcd is killed after 2 s, which a busy machine may need once, but not each time
        assert any(hands_its_lead_over(sentinels) for _ in range(4)), "nobody took the lead over"
        for s in sentinels:
            (etcd,) = harness.children_of(s.process.pid)
            assert ports_of(etcd) <= {"0100007F"}, ports_of(etcd)  # 127.0.0.1

        for s in sentinels:
            s.process.terminate()
            s.process.wait(harness.STOP_S)
        for s in sentinels:
            moves(s)
        harness.wait_for("the engine answers", lambda: all(s.can_change() for s in sentinels))
        changes_primary(sentinels, members[0])

        stands, dies, rest = sentinels
        stands.process.terminate()
        stands.process.wait(harness.STOP_S)
        with FullLog(stands) as reader:
            stands.start()
            harness.wait_for("it is back", lambda: reads(reader) and stands.can_change())
            order = "SENTINEL", "SET", NAME, "quorum", 2  # the log gets a line each time
            harness.wait_for("it waits for its log", lambda: not answers(stands, *order))
            dies.kill()  # now only two members are left, and one of them is that sentinel's
            harness.wait_for("the other two agree", lambda: rest.can_change())
            changes_primary([rest], members[1])
            assert not answers(stands, "PING")
            harness.wait_for("it goes on", lambda: reads(reader) and stands.can_change())
        dies.start()
        harness.wait_for("three members", lambda: all(s.can_change() for s in sentinels))
        grows_unseen(sentinels, members[0])
    finally:
        for x in sentinels + members:
            x.end()


harness.run(main)
