#!/usr/bin/python3
"""A replica returns after a failover, and its configuration still names the former primary.

Sentinels correct that within seconds. Most other tests have a short failover-timeout, which would
hide a wait for it. The former primary itself may return too, on a new disk.
"""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from managed import state  # noqa: E402
from replica_group import Member, elected, follows, vote, wipe  # noqa: E402
from sentinels import DOWN_MS, NAME, Etcd, Sentinel  # noqa: E402

# The sentinel with the lowest ID clears the claims that nobody seems to work on.
CLEARS_CLAIMS = "sentinel myid " + "0" * 40


@contextlib.contextmanager
def group(*lines, etcd=None):
    with contextlib.ExitStack() as stack:
        first, second = Member("kvstash", *lines), Member("kvstash", *lines)
        replica = Member("kvstash", "replica-priority 0")
        for member, upstream in (first, None), (second, first), (replica, first):
            stack.callback(member.end)
            member.start(upstream)
        assert first.command("SET", "k", 1) == "OK"
        more = [f"sentinel failover-timeout {NAME} 1000000"]
        more += [f"engine http://127.0.0.1:{etcd.port}"] if etcd else []
        sentinel = Sentinel(first, own=True, more=more)
        stack.callback(sentinel.end)
        for member in second, replica:
            harness.wait_for("its token", lambda m=member: state(m)["data"] != "0")
        yield sentinel, first, second, replica


def fail_over(sentinel, primary, *replicas):
    sentinel.fail_over()
    harness.wait_for("the failover", lambda: all(follows(m, primary) for m in replicas))
    harness.wait_for("its end", lambda: "+switch-master" in sentinel.log())


def it_restarts(with_sentinel):
    """The sentinel's file names the former primary too."""
    with group() as (sentinel, first, second, replica):
        with open(sentinel.file, encoding="utf-8") as f:
            before = f.read()
        fail_over(sentinel, second, first, replica)
        replica.kill()
        if with_sentinel:
            sentinel.kill()
        replica.forget()
        replica.start(first)
        if with_sentinel:
            with open(sentinel.file, "w", encoding="utf-8") as f:
                f.write(before)
            sentinel.start()
        harness.wait_for("the correction", lambda: follows(replica, second))


def it_has_missed_the_failover():
    with group() as (sentinel, first, second, replica):
        replica.kill()
        harness.wait_for("its loss", lambda: "+sdown slave" in sentinel.log())
        fail_over(sentinel, second, first)
        first.kill()
        replica.start(first)
        harness.wait_for("the correction", lambda: follows(replica, second))


def takes_writes(member):
    with contextlib.suppress(OSError, EOFError):  # it closes its clients when it stops serving
        return member.command("SET", "lost", 1) == "OK"
    return False


def is_fenced(member):
    with contextlib.suppress(EOFError, ConnectionError):  # the fence closes its clients
        return state(member)["role"] == "alone"
    return False


def is_synced(member):
    return member.info("replication").get("write_quorum_synced") == "1"


def lose_disk(member):
    member.forget()
    wipe(member)


def expect_fence(sentinel, member):
    member.start()
    harness.wait_for("it stops serving", lambda: is_fenced(member), 10)
    assert not takes_writes(member)
    assert "acts as a primary" in sentinel.log() or "has lost its data" in sentinel.log()


def expect_no_fence(sentinel, member):
    begun = len(sentinel.log())
    member.start()
    harness.wait_for("its return", lambda: "+reboot" in sentinel.log()[begun:])
    time.sleep(3)
    assert takes_writes(member)


def it_returns_on_a_new_disk_while_the_primary_is_down(signal_, quorum):
    """An operator can still take the server out of the group, as the log says."""
    with group(f"write-quorum {quorum}") as (sentinel, first, second, replica):
        fail_over(sentinel, second, first, replica)
        first.kill()
        lose_disk(first)
        second.freeze(signal_)
        harness.wait_for("its loss", lambda: sentinel.log().count("+sdown master"))
        expect_fence(sentinel, first)
        advice = re.search(r"run on it: (KVSTASH ROLE \d+ free)", sentinel.log())
        assert b"managed:0" in first.command(*advice[1].split())
        assert first.command("REPLICAOF", "NO", "ONE") == "OK"
        time.sleep(3)  # the sentinel sees it several times
        assert takes_writes(first)


def it_returns_on_a_new_disk_while_etcd_is_down(is_former):
    with contextlib.ExitStack() as stack:
        etcd = Etcd()
        stack.callback(etcd.end)
        sentinel, first, second, replica = stack.enter_context(group("save 3600 1", etcd=etcd))
        if is_former:
            fail_over(sentinel, second, first, replica)
        harness.wait_for("two copies", lambda: all(map(is_synced, (first, second))))
        etcd.process.send_signal(signal.SIGSTOP)
        harness.wait_for("the sentinel misses etcd", lambda: not reads_etcd(sentinel))
        first.kill()
        lose_disk(first)
        expect_fence(sentinel, first)
        assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
        etcd.process.send_signal(signal.SIGCONT)
        harness.wait_for("the correction", lambda: follows(first, second))
        harness.wait_for("its data", lambda: first.command("GET", "k") == b"1")


def lose_all_servers(sentinel, first, second, replica):
    """The sentinel then claims a failover that cannot end."""
    fail_over(sentinel, second, first, replica)
    assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
    begun = len(sentinel.log())
    for member in first, replica, second:
        member.kill()
    harness.wait_for("the claim", lambda: "+elected-leader" in sentinel.log()[begun:])


def all_disks_are_lost(restores):
    """The fenced servers neither keep the others out of the election, nor beat a backup."""
    with group("save 3600 1") as (sentinel, first, second, replica):
        fail_over(sentinel, second, first, replica)
        assert second.command("SAVE") == "OK"
        snapshot = pathlib.Path(second.dir, "dump.rdb")
        backup = snapshot.read_bytes()
        assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
        for member in first, replica, second:
            member.kill()
            lose_disk(member)
        for member in replica, first:
            member.start()
            harness.wait_for("it stops serving", lambda m=member: is_fenced(m))
        if restores:
            snapshot.write_bytes(backup)
        sentinel.process.send_signal(signal.SIGSTOP)  # so that it never sees the server load
        try:
            second.start()
            assert second.command("GET", "k") == (b"1" if restores else None)
        finally:
            sentinel.process.send_signal(signal.SIGCONT)
        harness.wait_for("a lease", lambda: any(
            state(m)["lease_ms"] != "0" and m.command("GET", "k") == (b"1" if restores else None)
            for m in (first, second)))


def it_starts_from_a_copied_snapshot():
    with group("save 3600 1") as (sentinel, first, second, replica):
        fail_over(sentinel, second, first, replica)
        assert second.command("SAVE") == "OK"
        for member in first, replica, second:
            member.kill()
        lose_disk(first)
        shutil.copy(second.dir + "/dump.rdb", first.dir)
        expect_no_fence(sentinel, first)


def a_forgotten_sentinel_leaves_a_new_group_alone():
    with contextlib.ExitStack() as stack:
        etcd = Etcd()
        stack.callback(etcd.end)
        sentinel, first, second, replica = stack.enter_context(group("save 3600 1", etcd=etcd))
        harness.wait_for("two copies", lambda: all(map(is_synced, (first, second))))
        etcd.process.kill()
        harness.wait_for("the sentinel misses etcd", lambda: not reads_etcd(sentinel))
        for member in first, replica, second:
            member.kill()
            lose_disk(member)
        expect_no_fence(sentinel, first)


def expect_the_recorded_primary(sentinel, late, first, second, replica):
    """late: a sentinel whose file names the first server, while a failover waits for the second."""
    harness.wait_for("a switch", lambda: late.names(second) or sentinel.names(first), 60)
    # it gives no address while the late one's former etcd has a claim on the first server
    harness.wait_for("an address", lambda: sentinel.names(second) or sentinel.names(first), 60)
    assert not sentinel.names(first)
    second.start()
    replica.start(second)
    for member in first, replica:
        harness.wait_for("the correction", lambda m=member: follows(m, second))
    for member in first, second, replica:
        harness.wait_for("its data", lambda m=member: m.command("GET", "k") == b"1")


def it_returns_on_a_new_disk_during_a_failover(how):
    with contextlib.ExitStack() as stack:
        etcd, more = Etcd() if how == "external etcd" else None, [CLEARS_CLAIMS]
        if etcd:
            stack.callback(etcd.end)
            more.append(f"engine http://127.0.0.1:{etcd.port}")
        sentinel, first, second, replica = stack.enter_context(group(etcd=etcd))
        lose_all_servers(sentinel, first, second, replica)
        lose_disk(first)
        if how != "early hello":  # without an external etcd, the new sentinel creates one meanwhile
            sentinel.process.send_signal(signal.SIGSTOP)
            stack.callback(sentinel.process.send_signal, signal.SIGCONT)
        first.start()
        new = Sentinel(first, own=True, more=more)
        stack.callback(new.end)
        if how != "early hello":
            harness.wait_for("it reads an etcd", lambda: reads_etcd(new))
            sentinel.process.send_signal(signal.SIGCONT)
        expect_the_recorded_primary(sentinel, new, first, second, replica)


def its_sentinel_has_missed_the_failover():
    """No server runs that could carry a hello to that sentinel."""
    with group() as (sentinel, first, second, replica), contextlib.ExitStack() as stack:
        late = Sentinel(first, own=True, more=[CLEARS_CLAIMS])
        stack.callback(late.end)
        harness.wait_for("it has joined", lambda: late.can_change(2) and sentinel.can_change(2))
        late.process.terminate()
        late.process.wait(harness.STOP_S)
        lose_all_servers(sentinel, first, second, replica)
        late.start()
        harness.wait_for("its switch", lambda: late.names(second), 60)
        first.start()
        expect_the_recorded_primary(sentinel, late, first, second, replica)


def voters_elect_it_while_etcd_is_down():
    """The record still names the dead primary, and must not override their election."""
    with contextlib.ExitStack() as stack:
        members = [Member("kvstash", "appendonly yes") for _ in range(3)]
        etcd = Etcd()
        for process in etcd, *members:
            stack.callback(process.end)
        vote(members)
        first = members[0]
        for member in members:
            member.start(None if member is first else first)
        assert elected(*members) is first
        sentinel, late = (Sentinel(first, own=True, more=[f"engine http://127.0.0.1:{etcd.port}"])
                          for _ in range(2))
        for each in sentinel, late:
            stack.callback(each.end)
        harness.wait_for("both", lambda: late.can_change(2) and sentinel.can_change(2))
        late.process.terminate()
        late.process.wait(harness.STOP_S)
        assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
        sentinel.fail_over()
        harness.wait_for("the failover", lambda: "+switch-master" in sentinel.log())
        second, third = sorted(members[1:], key=sentinel.names, reverse=True)
        harness.wait_for("its replicas", lambda: follows(first, second) and follows(third, second))
        begun = len(sentinel.log())
        second.kill()
        third.kill()
        harness.wait_for("the claim", lambda: "+elected-leader" in sentinel.log()[begun:])
        late.start()
        harness.wait_for("the record", lambda: late.answers() and reads_etcd(late))
        time.sleep(6)  # for a hello with the later primary, which the sentinel does not report
        etcd.end()
        third.start(second)
        primary = elected(first, third)
        harness.wait_for("it names the elected one", lambda: late.names(primary), 30)


def reads_etcd(sentinel):
    with contextlib.suppress(OSError, EOFError):
        return b"engine_status:ok" in sentinel.command("INFO")
    return False


def name_in_file(sentinel, primary, is_new):
    """is_new: the file comes from a template, and has only the sentinel's ID from the old one."""
    own_id = sentinel.command("SENTINEL", "MYID").decode()
    sentinel.kill()
    with open(sentinel.file, encoding="utf-8") as f:
        text = f"{sentinel.first}sentinel myid {own_id}\n" if is_new else f.read()
    text, count = re.subn(rf"(monitor {NAME} \S+) \d+", rf"\1 {primary.port}", text)
    assert count == 1
    with open(sentinel.file, "w", encoding="utf-8") as f:
        f.write(text)
    sentinel.start()
    harness.wait_for("it reads etcd", lambda: reads_etcd(sentinel))


def an_operator_names_a_new_server_during_a_failover(how):
    """At one sentinel after the other, and last at the one that has claimed the failover."""
    with group() as (sentinel, first, second, replica), contextlib.ExitStack() as stack:
        patient = [f"sentinel down-after-milliseconds {NAME} 1000000"]
        other = Sentinel(first, own=True, more=patient)
        stack.callback(other.end)
        harness.wait_for("it has joined", lambda: other.can_change(2) and sentinel.can_change(2))
        lose_all_servers(sentinel, first, second, replica)
        restored = Member("kvstash")
        stack.callback(restored.end)
        restored.start()
        assert restored.command("SET", "k", "restored") == "OK"
        for each in other, sentinel:
            if how == "command":
                assert each.command("SENTINEL", "REMOVE", NAME) == "OK"
                assert each.command("SENTINEL", "MONITOR", NAME, *restored.at, 2) == "OK"
            else:
                name_in_file(each, restored, how == "new file")
            assert each.names(restored)
        settings = "quorum", 1, "down-after-milliseconds", DOWN_MS
        assert sentinel.command("SENTINEL", "SET", NAME, *settings) == "OK"
        harness.wait_for("its lease", lambda: state(restored)["leads"] != "0")
        assert sentinel.names(restored) and other.names(restored)
        assert restored.command("GET", "k") == b"restored"


def main():
    harness.case(it_restarts, False)
    harness.case(it_restarts, True)
    harness.case(it_has_missed_the_failover)
    for signal_ in signal.SIGKILL, signal.SIGSTOP:
        for quorum in "auto", 1:
            harness.case(it_returns_on_a_new_disk_while_the_primary_is_down, signal_, quorum)
    for is_former in False, True:
        harness.case(it_returns_on_a_new_disk_while_etcd_is_down, is_former)
    for restores in False, True:
        harness.case(all_disks_are_lost, restores)
    harness.case(it_starts_from_a_copied_snapshot)
    harness.case(a_forgotten_sentinel_leaves_a_new_group_alone)
    for how in "early hello", "late hello", "external etcd":
        harness.case(it_returns_on_a_new_disk_during_a_failover, how)
    harness.case(its_sentinel_has_missed_the_failover)
    harness.case(voters_elect_it_while_etcd_is_down)
    for how in "command", "edited file", "new file":
        harness.case(an_operator_names_a_new_server_during_a_failover, how)


harness.run(main)
