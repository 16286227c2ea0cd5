#!/usr/bin/python3
"""test_newest_copy.py - under sentinels without quorum-members the newest copy leads. If that may
be a silent primary's, the sentinel names it, and SENTINEL FAILOVER FORCE goes on without it."""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from managed import state  # noqa: E402
from replica_group import Member, follows  # noqa: E402
from sentinels import DOWN_MS, NAME, Sentinel  # noqa: E402


def ask(member, *words):
    with contextlib.suppress(EOFError, ConnectionError):  # a new role closes its clients
        return member.command(*words)
    return None


def break_link(primary, replica):
    """After the replica has got the value "old"."""
    assert replica.command("CONFIG", "SET", "masteruser", "", "masterauth", "") == "OK"
    harness.wait_for("a write", lambda: ask(primary, "SET", "k", "old") == "OK")
    harness.wait_for("its copy", lambda: ask(replica, "GET", "k") == b"old")
    harness.wait_for("the token", lambda: state(replica)["data"] == state(primary)["leads"]
                     and state(replica)["complete"] == "1")
    assert replica.command("CONFIG", "SET", "masteruser", "nobody", "masterauth", "wrong") == "OK"
    assert replica.command("CLIENT", "KILL", "TYPE", "master") == 1
    harness.wait_for("the link is down",  # the replicator closes it after that reply
                     lambda: b"master_link_status:down" in replica.command("INFO", "replication"))


def the_empty_first_snapshot_is_no_copy(sentinel, primary, replica):
    harness.wait_for("a write", lambda: ask(primary, "SET", "k", "first") == "OK")
    harness.wait_for("the token", lambda: state(replica)["complete"] == "1")
    assert os.path.exists(replica.dir + "/dump.rdb")
    primary.kill()
    replica.kill()
    replica.forget()
    replica.start()
    harness.wait_for("its load", lambda: state(replica)["loading"] == "0")
    facts = state(replica)  # an in-sync list alone would cause the wait too
    assert facts["data"] == facts["offset"] == "0", facts
    question = "SENTINEL", "CKQUORUM", NAME
    harness.wait_for("the wait", lambda: "FORCE" in repr(sentinel.command(*question)))
    primary.start()
    harness.wait_for("its copy", lambda: ask(replica, "GET", "k") == b"first")


def a_newer_log_beats_a_running_replica(primary, replica, has_backlog):
    break_link(primary, replica)
    if not has_backlog:
        assert primary.command("CONFIG", "SET", "repl-backlog-ttl", 1) == "OK"
        harness.wait_for("no backlog", lambda: primary.info()["repl_backlog_active"] == "0")
        time.sleep(1)  # until the persister has ended the stream too
    with primary.connect() as c:
        assert c.command("SET", "k", "new") == "OK" and c.command("WAITAOF", 1, 0, 0)[0] == 1
    primary.kill()
    primary.forget()
    primary.start()
    both = primary, replica
    harness.wait_for("a primary", lambda: "OK" in [ask(m, "SET", "x", 1) for m in both])
    assert state(replica)["role"] != "leader" and primary.command("GET", "k") == b"new"


def an_old_replica_leads_only_by_force(sentinel, primary, replica):
    assert sentinel.command("SENTINEL", "SET", NAME, "down-after-milliseconds", DOWN_MS) == "OK"
    assert replica.command("CONFIG", "SET", "masteruser", "", "masterauth", "") == "OK"
    harness.wait_for("its copy", lambda: ask(replica, "GET", "k") == b"new")
    break_link(primary, replica)
    time.sleep(11 * DOWN_MS / 1000)
    begun = len(sentinel.server.read_log())
    primary.kill()
    advice = "Waiting for the primary %s:%d" % primary.at, f"SENTINEL FAILOVER {NAME} FORCE"
    harness.wait_for("the advice",
                     lambda: all(a in sentinel.server.read_log()[begun:] for a in advice))
    assert advice[0] in sentinel.command("SENTINEL", "CKQUORUM", NAME).text
    assert sentinel.command("SENTINEL", "FAILOVER", NAME).text.startswith("NOGOODSLAVE")
    assert sentinel.command("SENTINEL", "FAILOVER", NAME, "FARCE").text.startswith("ERR")
    assert state(replica)["role"] != "leader"
    assert sentinel.command("SENTINEL", "FAILOVER", NAME, "force") == "OK"
    harness.wait_for("a write", lambda: ask(replica, "SET", "x", 2) == "OK")


def a_barred_primary_is_named(sentinel, primary, replica):
    """It runs, so the advice to start it would only leave FORCE, which loses its writes."""
    harness.wait_for("its link", lambda: follows(replica, primary))
    break_link(primary, replica)
    time.sleep(11 * DOWN_MS / 1000)
    assert primary.command("SET", "k", "newest") == "OK" and primary.command("SAVE") == "OK"
    primary.kill()
    primary.forget()
    primary.append("replica-priority 0")
    primary.start()
    question, advice = ("SENTINEL", "CKQUORUM", NAME), "CONFIG SET replica-priority 100"
    harness.wait_for("the advice", lambda: advice in repr(sentinel.command(*question)), 60)
    assert primary.command(*advice.split()) == "OK"
    harness.wait_for("a write", lambda: ask(primary, "SET", "x", 3) == "OK")
    assert primary.command("GET", "k") == b"newest"


def main():
    with contextlib.ExitStack() as stack:
        primary = Member("kvstash", "appendonly yes")
        replica = Member("kvstash", "save 3600 1", "appendonly no")  # a log would be a copy
        for member in primary, replica:
            stack.callback(member.end)
        primary.start()
        replica.start(primary)
        harness.wait_for("its link", lambda: follows(replica, primary))
        assert replica.command("SAVE") == "OK"  # it does not save an empty full sync by itself
        timeout = f"sentinel down-after-milliseconds {NAME} 10000"  # longer than a restart
        sentinel = Sentinel(primary, own=True, more=[timeout])
        stack.callback(sentinel.end)
        harness.wait_for("a lease", lambda: int(state(primary)["lease_ms"]) > 0)
        harness.wait_for("a managed replica", lambda: state(replica)["managed"] == "1")
        assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
        harness.case(the_empty_first_snapshot_is_no_copy, sentinel, primary, replica)
        for has_backlog in True, False:
            harness.case(a_newer_log_beats_a_running_replica, primary, replica, has_backlog)
        harness.case(an_old_replica_leads_only_by_force, sentinel, primary, replica)
        primary.start()
        harness.case(a_barred_primary_is_named, sentinel, replica, primary)


harness.run(main)
