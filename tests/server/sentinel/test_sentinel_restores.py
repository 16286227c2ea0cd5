#!/usr/bin/python3
"""test_sentinel_restores.py - under sentinels a new --restore-from replaces the group's data, also
from a new disk. A forgotten one does not, nor does it in a shard of a cluster, nor does an empty
disk.

    test_sentinel_restores.py [CASE ...]    only the cases of these names
"""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_etcd  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import managed  # noqa: E402
import sentinels  # noqa: E402
import slow_loads  # noqa: E402
from cluster import SLOTS, Node, ask  # noqa: E402
from replica_group import Member, follows, wipe  # noqa: E402
from restoring import tool  # noqa: E402

LEASE_MS = 20000  # a test kills a server within one such lease


def make_backup(path, value):
    with harness.Kvstash(workers=1) as source:
        assert source.command("SET", "k", value) == "OK"
        tool("snapshot", source, path)
    return path


def state_of(member):
    with contextlib.suppress(OSError, EOFError):
        return managed.state(member)
    return {}


def has_stored(member, receipts):
    text = pathlib.Path(member.dir, "kvstash.token").read_text("ascii")
    kept = [line for line in text.splitlines() if line.startswith("receipts ")]
    return all(receipt in "".join(kept) for receipt in receipts)


def settle(a, b):
    """Returns the primary and its replica, once both keep the receipts of their arguments.
    A replica that the sentinel does not manage yet would copy any primary after its restart."""
    found = []

    def is_settled(primary, replica):
        states = [state_of(primary), state_of(replica)]
        arguments = {state.get("argument") for state in states} - {"0"}
        found[:] = primary, replica
        return (
            states[0].get("lease_ms", "0") != "0"
            and follows(replica, primary)
            and states[1].get("data") == states[0]["leads"]
            and states[1]["managed"] == "1"
            and all(len(state["members"].split()) == 2 for state in states)
            and all(set(state["receipts"].split()) == arguments for state in states)
            and all(has_stored(member, arguments) for member in (primary, replica))
        )

    harness.wait_for("a primary and its replica", lambda: is_settled(a, b) or is_settled(b, a))
    return found


def expect_value(value, *group):
    def has_answered(member):
        with contextlib.suppress(OSError, EOFError):
            got = member.command("GET", "k")
            assert isinstance(got, harness.Error) or got == value, got
            return got == value
        return False

    for member in settle(*group):
        harness.wait_for("the value", lambda member=member: has_answered(member))


def write_and_stop(*group):
    """Returns the primary and its replica, which ends first and so does not take over."""

    def is_written():
        found[:] = settle(*group)
        with contextlib.suppress(OSError, EOFError), found[0].connect() as c:
            return c.pipeline([("SET", "k", "new"), ("WAIT", 1, 0)]) == ["OK", 1]
        return False

    found = []
    harness.wait_for("a write", is_written)
    for member in reversed(found):
        member.process.terminate()
        assert member.process.wait(harness.STOP_S) == 0
    return found


@contextlib.contextmanager
def restored_group(backup, *lines):
    """Both servers have the argument."""
    with contextlib.ExitStack() as stack:
        a, b = (Member("kvstash", "appendonly yes", *lines) for _ in range(2))
        stack.callback(a.end)
        stack.callback(b.end)
        a.start(None, "--restore-from", backup)
        b.start(a, "--restore-from", backup)
        sentinel = sentinels.Sentinel(a, own=True)
        stack.callback(sentinel.end)
        harness.wait_for("the sentinel", sentinel.answers)
        assert sentinel.command("SENTINEL", "SET", sentinels.NAME, "quorum", 1) == "OK"
        expect_value(b"first", a, b)
        yield a, b, sentinel


def start_with_new_disk(sentinel, new, other, backup):
    """Both run before the sentinel, which knows only what its etcd has."""
    sentinel.kill()
    wipe(new)
    new.start(None, "--restore-from", backup)
    other.start(new)
    sentinel.start()


def write_on_new_disk(sentinel, primary):
    """The primary returns without its data before the sentinel has missed it."""
    harness.wait_for("a successor", sentinel.can_change)
    sentinel.process.send_signal(signal.SIGSTOP)
    try:
        primary.kill()
        primary.forget()
        wipe(primary)
        primary.start()
        assert primary.command("SET", "k", "confirmed") == "OK"
    finally:
        sentinel.process.send_signal(signal.SIGCONT)


def place_of_record(sentinel):
    own = sentinel.folder() + sentinel.command("SENTINEL", "MYID").decode()
    return own, "", "group/" + sentinels.NAME


def lose_site_and_a_disk(sentinel, *group):
    """Returns the primary and its wiped replica, which are down. The sentinel has restarted."""

    def is_recorded():
        record = cluster_etcd.read(*place_of_record(sentinel))
        return record.get("receipts") and record["members"]

    harness.wait_for("the receipt and an heir in etcd", is_recorded)
    primary, replica = write_and_stop(*group)
    sentinel.kill()
    wipe(replica)
    sentinel.start()
    return primary, replica


def expect_vain_failovers(sentinel):
    harness.wait_for("the advice", lambda: "counts as empty" in sentinel.log())
    before = len(sentinel.log())

    def has_tried():
        log = sentinel.log()[before:]
        assert "+promoted-slave" not in log, log
        return log.count("+try-failover") >= 3

    harness.wait_for("failovers", has_tried)


def a_forgotten_argument_has_no_effect(folder):
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, sentinel):
        primary, replica = write_and_stop(a, b)
        start_with_new_disk(sentinel, primary, replica, backup)
        expect_value(b"new", a, b)
        primary.expect_logged("the backup restored here will be replaced")


def nor_has_it_on_a_replica(folder):
    """The primary stays away for longer than the sentinel waits for unknown receipts."""
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, sentinel):
        primary, replica = write_and_stop(a, b)
        wipe(replica)
        replica.start(primary, "--restore-from", backup)
        expect_vain_failovers(sentinel)
        primary.start()
        expect_value(b"new", a, b)


def lose_disk_of_primary(sentinel, a, b, backup):
    """Returns the primary, which runs with the backup and takes no writes, and its dead replica."""
    primary, replica = write_and_stop(a, b)
    wipe(primary)
    primary.start(None, "--restore-from", backup)
    expect_vain_failovers(sentinel)
    harness.wait_for("it holds", lambda: state_of(primary).get("managed") == "1")
    with contextlib.suppress(OSError, EOFError):  # a failover may close the connection
        assert primary.command("SET", "k", "lost") != "OK"
    return primary, replica


def nor_if_the_replica_returns_late(folder):
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, sentinel):
        primary, replica = lose_disk_of_primary(sentinel, a, b, backup)
        replica.start(primary)
        expect_value(b"new", a, b)


def nor_after_a_restart_of_the_sentinel(folder):
    """The primary returns only after the sentinel has tried to replace it."""
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, sentinel):
        primary, replica = lose_site_and_a_disk(sentinel, a, b)
        replica.start(primary, "--restore-from", backup)
        expect_vain_failovers(sentinel)
        primary.start()
        expect_value(b"new", a, b)


def follow_advice(sentinel, member, backup):
    harness.wait_for("the advice", lambda: "give its file a new name" in sentinel.log())
    member.process.terminate()
    assert member.process.wait(harness.STOP_S) == 0
    wipe(member)
    os.rename(backup, backup + "-renamed")
    member.start(None, "--restore-from", backup + "-renamed")
    harness.wait_for("a lease", lambda: state_of(member).get("lease_ms", "0") != "0")
    harness.wait_for("the value", lambda: member.command("GET", "k") == b"first")


def the_advice_works_if_the_primary_is_lost_for_good(folder):
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, sentinel):
        _, replica = lose_site_and_a_disk(sentinel, a, b)
        replica.start(None, "--restore-from", backup)
        follow_advice(sentinel, replica, backup)


def and_if_the_replica_is_lost_for_good(folder):
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, sentinel):
        primary, _ = lose_disk_of_primary(sentinel, a, b, backup)
        follow_advice(sentinel, primary, backup)


def a_record_with_garbage_does_not_stop_the_sentinel(folder):
    """Each failover writes the record again. Any limit cuts a character of one of the texts."""
    with restored_group(make_backup(folder + "/b", "first")) as (a, b, sentinel):
        write_and_stop(a, b)
        place = place_of_record(sentinel)
        for garbage in "\u00e4" * 1000, "a" + "\u00e4" * 1000:
            record = {**cluster_etcd.read(*place), "receipts": garbage, "by": "hand"}
            cluster_etcd.write(*place, record)
            harness.wait_for("a failover", lambda: cluster_etcd.read(*place)["by"] != "hand")


def a_new_argument_counts(folder):
    """So does an earlier one, after the servers have run without it."""
    first, second = (make_backup(folder + "/" + name, name) for name in ("first", "second"))
    with restored_group(first) as (a, b, sentinel):
        patient = "down-after-milliseconds", 3600000  # no failover while the primary starts
        assert sentinel.command("SENTINEL", "SET", sentinels.NAME, *patient) == "OK"
        for backup, value in (second, b"second"), (first, b"first"):
            start_with_new_disk(sentinel, *write_and_stop(a, b), backup)
            expect_value(value, a, b)


def a_new_argument_counts_if_the_primary_is_lost_for_good(folder):
    first, second = (make_backup(folder + "/" + name, name) for name in ("first", "second"))
    with restored_group(first) as (a, b, sentinel):
        harness.wait_for("an heir", sentinel.can_change)
        _, replica = write_and_stop(a, b)
        wipe(replica)
        replica.start(None, "--restore-from", second)
        harness.wait_for("a lease", lambda: state_of(replica).get("lease_ms", "0") != "0")
        harness.wait_for("the value", lambda: replica.command("GET", "k") == b"second")


def a_group_that_has_lost_all_disks_gets_the_backup(folder):
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, _):
        primary, replica = write_and_stop(a, b)
        wipe(primary)
        wipe(replica)
        primary.start(None, "--restore-from", backup)
        replica.start(primary)
        expect_value(b"first", a, b)


def it_does_not_wait_for_a_server_that_has_left(folder):
    """Only the sentinel's file names that server. The replica returns during a failover."""
    backup = make_backup(folder + "/b", "first")
    with restored_group(backup) as (a, b, sentinel):
        primary, replica = lose_site_and_a_disk(sentinel, a, b)
        sentinel.kill()
        wipe(primary)
        with open(sentinel.file, "a", encoding="utf-8") as file:
            left = sentinels.NAME, harness.silent_port()
            file.write("sentinel known-replica %s 127.0.0.1 %d\n" % left)
        sentinel.start()
        replica.start(None, "--restore-from", backup)
        expect_vain_failovers(sentinel)
        primary.start(replica, "--restore-from", backup)
        expect_value(b"first", a, b)


def has_refused(member, *words):
    """False: it has closed the connection, as a server does just after it has ceased to lead."""
    with contextlib.suppress(ConnectionError, EOFError):
        assert isinstance(member.command(*words), harness.Error), words
        return True
    return False


def a_wiped_primary_stops_before_the_failover(folder):
    """Its last lease outlasts the test, so only an order of its own can stop it."""
    with restored_group(make_backup(folder + "/b", "first")) as (a, b, sentinel):
        setting = "SENTINEL", "SET", sentinels.NAME, "down-after-milliseconds", 3600000
        assert sentinel.command(*setting) == "OK"
        primary, replica = settle(a, b)
        harness.wait_for("a long lease", lambda: int(state_of(primary)["lease_ms"]) > 2000000)
        write_on_new_disk(sentinel, primary)
        harness.wait_for("it stops", lambda: state_of(primary).get("role") == "alone")
        for words in ("GET", "k"), ("SET", "k", "wrong"):
            harness.wait_for("its refusal", lambda words=words: has_refused(primary, *words))
        time.sleep(1)  # the former process might still serve elsewhere
        assert state_of(replica)["leads"] == "0"


def a_primary_after_a_power_cut_gives_its_replica_no_older_data(folder):
    """It returns before the sentinel has missed it, and its log lacks the last write. With a
    password, the replica's first PING does not tell it that the server leads no more."""
    with restored_group(make_backup(folder + "/b", "first")) as (a, b, sentinel):
        for member in a, b:
            assert member.command("CONFIG", "SET", "requirepass", "w", "masterauth", "w") == "OK"
            member.password = "w"
            member.append("requirepass w")
            member.append("masterauth w")
        assert sentinel.command("SENTINEL", "SET", sentinels.NAME, "auth-pass", "w") == "OK"
        primary, replica = settle(a, b)
        harness.wait_for("a successor", sentinel.can_change)
        with primary.connect() as c:
            assert c.command("AUTH", "w") == "OK"
            assert c.pipeline([("SET", "k", "synced"), ("WAITAOF", 1, 1, 0)])[1] == [1, 1]
            (log,) = pathlib.Path(primary.dir, "appendonlydir").glob("*.incr.aof")
            size = log.stat().st_size
            assert c.pipeline([("SET", "k", "last"), ("WAIT", 1, 0)]) == ["OK", 1]
        sentinel.process.send_signal(signal.SIGSTOP)
        try:
            primary.kill()
            primary.forget()
            os.truncate(log, size)
            primary.start()
            harness.wait_for("the replica's attempt", lambda: "NOMASTERLINK" in replica.log()
                             or primary.info("stats")["sync_full"] != "0")
        finally:
            sentinel.process.send_signal(signal.SIGCONT)
        expect_value(b"last", a, b)


def a_primary_that_has_lost_only_its_data_hands_over_at_once(folder):
    """As a cache does at each restart. Its last lease outlasts the test."""
    with restored_group(make_backup(folder + "/b", "first")) as (a, b, sentinel):
        setting = "SENTINEL", "SET", sentinels.NAME, "down-after-milliseconds", 3600000
        assert sentinel.command(*setting) == "OK"
        primary, replica = settle(a, b)
        harness.wait_for("a long lease", lambda: int(state_of(primary)["lease_ms"]) > 2000000)
        harness.wait_for("a successor", sentinel.can_change)
        primary.kill()
        primary.forget()
        shutil.rmtree(os.path.join(primary.dir, "appendonlydir"))
        primary.start()
        harness.wait_for("the replica serves", lambda: slow_loads.takes_writes(replica))
        expect_value(b"first", a, b)


def stop_wiped_primary_and_lose_replica(sentinel, a, b):
    def set_patience(ms):
        setting = "SENTINEL", "SET", sentinels.NAME, "down-after-milliseconds", ms
        assert sentinel.command(*setting) == "OK"

    primary, replica = settle(a, b)
    usual = sentinel.master()["down-after-milliseconds"]
    set_patience(LEASE_MS)
    harness.wait_for("a long lease", lambda: int(state_of(primary)["lease_ms"]) > LEASE_MS / 2)
    write_on_new_disk(sentinel, primary)
    harness.wait_for("it stops", lambda: state_of(primary).get("role") == "alone")
    sentinel.process.send_signal(signal.SIGSTOP)
    replica.kill()
    sentinel.process.send_signal(signal.SIGCONT)
    set_patience(usual)
    return primary, replica


def a_restarted_sentinel_does_not_elect_the_wiped_primary(folder):
    with restored_group(make_backup(folder + "/b", "first")) as (a, b, sentinel):
        primary, replica = stop_wiped_primary_and_lose_replica(sentinel, a, b)
        sentinel.kill()
        sentinel.start()
        end = time.monotonic() + 1.2 * LEASE_MS / 1000
        while time.monotonic() < end:
            assert state_of(primary)["leads"] == "0"
            time.sleep(0.2)
        replica.start(primary)
        expect_value(b"first", a, b)


def force_lets_the_wiped_primary_go_on(folder):
    with restored_group(make_backup(folder + "/b", "first")) as (a, b, sentinel):
        primary, _ = stop_wiped_primary_and_lose_replica(sentinel, a, b)
        harness.wait_for("the advice", lambda: "FAILOVER m FORCE" in sentinel.log())
        assert sentinel.command("SENTINEL", "FAILOVER", sentinels.NAME, "FORCE") == "OK"
        harness.wait_for("a write", lambda: slow_loads.takes_writes(primary), 60)


def the_advice_lets_the_wiped_primary_go_on(folder):
    with restored_group(make_backup(folder + "/b", "first"), "write-quorum 1") as (a, b, sentinel):
        primary, _ = stop_wiped_primary_and_lose_replica(sentinel, a, b)
        advice = re.search(r"run on it: (KVSTASH ROLE \d+ free)", sentinel.log())
        assert b"managed:0" in primary.command(*advice[1].split())
        assert primary.command("REPLICAOF", "NO", "ONE") == "OK"
        assert slow_loads.takes_writes(primary)
        harness.wait_for("the sentinel", lambda: sentinel.master()["flags"] == "master")
        assert slow_loads.takes_writes(primary)


def a_wiped_primary_keeps_what_it_has_confirmed(folder):
    with restored_group(make_backup(folder + "/b", "first")) as (a, b, sentinel):
        primary, replica = settle(a, b)
        assert replica.command("ACL", "SETUSER", "default", "-psync", "-sync") == "OK"
        write_on_new_disk(sentinel, primary)
        harness.wait_for("its new role", lambda: state_of(primary).get("role") == "follower")
        assert primary.command("GET", "k").text.startswith("MASTERDOWN"), "it has no copy yet"
        assert replica.command("ACL", "SETUSER", "default", "+@all") == "OK"
        expect_value(b"first", a, b)
        (path,) = pathlib.Path(primary.dir).glob("dump.rdb.kept-*")
        with harness.Kvstash("--restore-from", str(path), workers=1) as kept:
            assert kept.command("GET", "k") == b"confirmed"


def a_node_on_a_new_disk_does_not_replace_its_shard(folder):
    backup = make_backup(folder + "/b", "first")
    with cluster_nodes.started(3, lambda: Node("--appendonly", "yes")) as nodes:
        _, primary, replica = nodes
        slots = "CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1
        harness.wait_for("slots", lambda: primary.command(*slots) == "OK")
        cluster_nodes.follow(replica, primary)
        cluster_nodes.three_vote(nodes)
        cluster_nodes.wait_for_heirs(replica)
        with primary.connect() as c:
            harness.wait_for("a write", lambda: c.command("SET", "k", "new") == "OK")
            assert c.command("WAIT", 1, 0) == 1
        primary.kill_everything()
        os.unlink(primary.region)
        wipe(primary)
        primary.options += ["--restore-from", backup]
        primary.start()
        harness.wait_for("a failover", lambda: ask(replica, "GET", "k") in (b"first", b"new"))
        assert ask(replica, "GET", "k") == b"new"


def a_node_that_restarts_empty_waits_for_its_silent_replica(_):
    with cluster_nodes.started(3, lambda: Node("--cluster-node-timeout", 120000)) as nodes:
        _, primary, replica = nodes
        slots = "CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1
        harness.wait_for("slots", lambda: primary.command(*slots) == "OK")
        cluster_nodes.follow(replica, primary)
        cluster_nodes.three_vote(nodes)
        cluster_nodes.wait_for_heirs(replica)
        with primary.connect() as c:
            harness.wait_for("a write", lambda: c.command("SET", "k", "new") == "OK")
            assert c.command("WAIT", 1, 0) == 1
        with replica.connect() as paused:
            primary.kill_everything()
            os.unlink(primary.region)
            assert paused.command("CLIENT", "PAUSE", 8000, "ALL") == "OK"
            primary.start()
            assert paused.command("PING") == "PONG"
        harness.wait_for("a primary", lambda: any(
            not isinstance(ask(node, "GET", "k"), (harness.Error, OSError, EOFError))
            for node in (primary, replica)))
        assert b"new" in (ask(primary, "GET", "k"), ask(replica, "GET", "k"))


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    for case in (
        a_forgotten_argument_has_no_effect,
        nor_has_it_on_a_replica,
        nor_if_the_replica_returns_late,
        nor_after_a_restart_of_the_sentinel,
        the_advice_works_if_the_primary_is_lost_for_good,
        and_if_the_replica_is_lost_for_good,
        a_record_with_garbage_does_not_stop_the_sentinel,
        a_new_argument_counts,
        a_new_argument_counts_if_the_primary_is_lost_for_good,
        a_group_that_has_lost_all_disks_gets_the_backup,
        it_does_not_wait_for_a_server_that_has_left,
        a_wiped_primary_stops_before_the_failover,
        a_primary_after_a_power_cut_gives_its_replica_no_older_data,
        a_primary_that_has_lost_only_its_data_hands_over_at_once,
        a_restarted_sentinel_does_not_elect_the_wiped_primary,
        force_lets_the_wiped_primary_go_on,
        the_advice_lets_the_wiped_primary_go_on,
        a_wiped_primary_keeps_what_it_has_confirmed,
        a_node_on_a_new_disk_does_not_replace_its_shard,
        a_node_that_restarts_empty_waits_for_its_silent_replica,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            with tempfile.TemporaryDirectory() as folder:
                harness.case(case, folder)


harness.run(main)
