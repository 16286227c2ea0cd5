#!/usr/bin/python3
"""test_idle_group.py - an idle group's etcd gets only one write in five seconds. Yet the
sentinels miss a stopped or dead one after three seconds, and never one that runs, also if etcd
changes its Raft leader or one of them has the previous release.

tests/play/groups_idle.c breaks their links, and fills their etcd.
"""
import glob
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_etcd  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
from cluster_nodes import process_of  # noqa: E402
from own_sentinels import NAME, pods, primary_of, wait_until_ready  # noqa: E402

QUIET_S, QUIET_WRITES = 10, 3
NOTICED_S = 3.5  # three periods, and the time to ask
WATCHED_S = 8  # a sentinel logs +sdown after six periods
FORMING_S = 60
STATUS = "/v3/maintenance/status"


def ask_etcd(pod, path, question):
    (folder,) = glob.glob(pod.dir + "/kvstash-sentinel-*/")
    return cluster_etcd.ask(folder + pod.sentinel("MYID").decode(), "", path, question)


def raft_leader(group):
    leader = ask_etcd(group[0], STATUS, {})["leader"]
    return next(p for p in group if ask_etcd(p, STATUS, {})["header"]["member_id"] == leader)


def is_ok(pod, usable=""):
    return str(pod.sentinel("CKQUORUM", NAME)).startswith(f"OK {usable}")


def has_etcd(pod):
    return b"engine_status:ok" in pod.ask(pod.sentinel_port, "INFO", "engine")


def silences_s(pod):
    """How long each other sentinel has been silent for this one, by its port."""
    rows = [dict(zip(row[::2], row[1::2])) for row in pod.sentinel("SENTINELS", NAME)]
    return {int(row[b"port"]): int(row[b"last-ok-ping-reply"]) / 1000 for row in rows}


def expect_all_seen(group):
    for pod in group:
        silences = silences_s(pod)
        assert len(silences) == 2 and max(silences.values()) < 3, silences


def wait_until_all_seen(group):
    harness.wait_for("three usable sentinels", lambda: all(is_ok(p, "3") for p in group))


def watch(group):
    end = time.monotonic() + WATCHED_S
    while time.monotonic() < end:
        expect_all_seen(group)
        time.sleep(0.1)


def expect_quiet(group):
    """Until etcd's log has grown by at most QUIET_WRITES in QUIET_S."""
    wait_until_all_seen(group)
    since = {}

    def is_quiet():
        time.sleep(0.2)
        expect_all_seen(group)
        index = int(ask_etcd(group[0], STATUS, {})["raftIndex"])
        since.setdefault(index, time.monotonic())
        first = min(seen for at, seen in since.items() if at >= index - QUIET_WRITES)
        return time.monotonic() - first > QUIET_S

    harness.wait_for("few writes", is_quiet, 9 * QUIET_S)


def expect_missed(group, silent, since):
    for pod in set(group) - {silent}:
        harness.wait_for("it is missed", lambda p=pod: silences_s(p)[silent.sentinel_port] >= 3)
    harness.assert_within(NOTICED_S, time.monotonic() - since, "missing a sentinel")


def ckquorum_waits_for_three_members(group):
    """The others come when the first sentinel has run for longer than an etcd takes to form."""
    group[0].start()
    time.sleep(FORMING_S + 1)
    for pod in group[1:]:
        pod.start()
    harness.wait_for("OK", lambda: any(is_ok(p) for p in group), 180)
    members = ask_etcd(next(p for p in group if is_ok(p)), "/v3/cluster/member/list", {})["members"]
    assert [m.get("isLearner", False) for m in members] == [False] * 3, members
    wait_until_ready(*group)


def etcd_gets_few_writes(group):
    primary_of(group)
    expect_quiet(group)


def a_keepalive_needs_the_stamp(group):
    for sender in group[1].sentinel("MYID"), "nobody":
        for stamp in "", "0" * 40:
            with group[0].log_in(group[0].sentinel_port) as c:
                assert c.command("SENTINEL", "KEEPALIVE", sender, stamp) is None


def a_new_raft_leader_hides_nobody(group):
    old = raft_leader(group)
    new = next(p for p in group if p is not old)
    target = {"targetID": ask_etcd(new, STATUS, {})["header"]["member_id"]}
    assert "error" not in ask_etcd(old, "/v3/maintenance/transfer-leadership", target)
    expect_quiet(group)
    assert raft_leader(group) is new


def a_stopped_sentinel_is_missed(group):
    silent = next(p for p in group if p is not raft_leader(group))
    pid = process_of(silent, "kvstash-sentinel")
    os.kill(pid, signal.SIGSTOP)
    try:
        expect_missed(group, silent, time.monotonic())
    finally:
        os.kill(pid, signal.SIGCONT)
    expect_quiet(group)


def a_dead_raft_leader_is_missed_and_returns_as_the_previous_release(group):
    dead = raft_leader(group)
    dead.kill()
    expect_missed(group, dead, time.monotonic())
    others = [p for p in group if p is not dead]
    primary_of(others)
    for pod in others:
        harness.wait_for("etcd's election", lambda p=pod: has_etcd(p))
        assert silences_s(pod)[dead.sentinel_port] >= 3
    dead.forget()
    program, dead.program = dead.program, released.previous()
    dead.start()
    wait_until_all_seen(group)
    watch(group)
    dead.stop()
    dead.program = program
    dead.start()
    expect_quiet(group)


def ckquorum_gives_up_on_a_member_without_a_sentinel():
    with pods() as group:
        of_sentinel = "group", "leader-port", "sentinel-port"
        lines = [line for line in group[2].lines if line.split()[0] not in of_sentinel]
        group[2].write([*lines, f'masterauth "{group[2].password}"'])
        for pod in group:
            pod.start()
        harness.wait_for("OK", lambda: is_ok(group[0], "2"), 180)


def main():
    harness.case(ckquorum_gives_up_on_a_member_without_a_sentinel)
    with pods() as group:
        for case in (
            ckquorum_waits_for_three_members,
            etcd_gets_few_writes,
            a_keepalive_needs_the_stamp,
            a_new_raft_leader_hides_nobody,
            a_stopped_sentinel_is_missed,
            a_dead_raft_leader_is_missed_and_returns_as_the_previous_release,
        ):
            harness.case(case, group)


harness.run(main)
