#!/usr/bin/python3
"""A replica returns after a failover, and its configuration still names the former primary.

Sentinels correct that within seconds. Most other tests have a short failover-timeout, which would
hide a wait for it. The former primary itself may return too, on a new disk.
"""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from managed import state  # noqa: E402
from replica_group import Member, follows  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402


@contextlib.contextmanager
def group():
    with contextlib.ExitStack() as stack:
        first, second = Member("kvstash"), Member("kvstash")
        replica = Member("kvstash", "replica-priority 0")
        for member, upstream in (first, None), (second, first), (replica, first):
            stack.callback(member.end)
            member.start(upstream)
        assert first.command("SET", "k", 1) == "OK"
        sentinel = Sentinel(first, own=True, more=[f"sentinel failover-timeout {NAME} 1000000"])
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


def it_returns_on_a_new_disk_while_the_primary_is_down(signal_):
    def is_closed():
        try:
            assert client.command("SET", "lost", 1) == "OK"
            return False
        except (OSError, EOFError):
            return True

    with group() as (sentinel, first, second, replica):
        fail_over(sentinel, second, first, replica)
        first.kill()
        first.forget()
        os.unlink(first.dir + "/kvstash.token")
        second.freeze(signal_)
        harness.wait_for("its loss", lambda: sentinel.log().count("+sdown master"))
        begun = len(sentinel.log())
        first.start()
        with first.connect() as client:  # an operator, whom no sentinel has sent there
            assert client.command("GET", "k") is None
            harness.wait_for("its return", lambda: "+reboot" in sentinel.log()[begun:])
            time.sleep(3)
            assert not is_closed()
            with contextlib.ExitStack() as stack:
                # With its vote a failover would begin, which closes the connections too.
                patient = [f"sentinel down-after-milliseconds {NAME} 1000000"]
                new = Sentinel(first, own=True, more=patient)
                stack.callback(new.end)
                harness.wait_for("the new sentinel disconnects its clients", is_closed)
                with first.connect() as client:
                    time.sleep(3)
                    assert not is_closed()
                assert new.log().count("disconnecting its clients") == 1


def lose_all_servers(sentinel, first, second, replica):
    """The sentinel claims a failover that cannot end, and the first server gets a new disk."""
    fail_over(sentinel, second, first, replica)
    assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
    begun = len(sentinel.log())
    for member in first, replica, second:
        member.kill()
    harness.wait_for("the claim", lambda: "+elected-leader" in sentinel.log()[begun:])
    first.forget()
    os.unlink(first.dir + "/kvstash.token")
    first.start()


def it_returns_on_a_new_disk_during_a_failover():
    with group() as (sentinel, first, second, replica), contextlib.ExitStack() as stack:
        lose_all_servers(sentinel, first, second, replica)
        # The sentinel with the lowest ID clears the claims that nobody seems to work on.
        new = Sentinel(first, own=True, more=["sentinel myid " + "0" * 40])
        stack.callback(new.end)
        harness.wait_for("a switch", lambda: new.names(second) or sentinel.names(first))
        assert sentinel.names(second)
        second.start()
        replica.start(second)
        for member in first, replica:
            harness.wait_for("the correction", lambda m=member: follows(m, second))
        for member in first, second, replica:
            harness.wait_for("its data", lambda m=member: m.command("GET", "k") == b"1")


def an_operator_names_it_during_a_failover(in_file):
    with group() as (sentinel, first, second, replica):
        lose_all_servers(sentinel, first, second, replica)
        if in_file:
            sentinel.kill()
            with open(sentinel.file, encoding="utf-8") as f:
                text = f.read()
            old, new = (f"monitor {NAME} 127.0.0.1 {m.port} " for m in (second, first))
            assert old in text
            known = f"sentinel known-replica {NAME} 127.0.0.1 {first.port}\n"
            with open(sentinel.file, "w", encoding="utf-8") as f:
                f.write(text.replace(old, new).replace(known, ""))
            sentinel.start()
        else:
            assert sentinel.command("SENTINEL", "REMOVE", NAME) == "OK"
            assert sentinel.command("SENTINEL", "MONITOR", NAME, *first.at, 1) == "OK"
        harness.wait_for("its lease", lambda: state(first)["leads"] != "0")
        assert sentinel.names(first)


def main():
    harness.case(it_restarts, False)
    harness.case(it_restarts, True)
    harness.case(it_has_missed_the_failover)
    for signal_ in signal.SIGKILL, signal.SIGSTOP:
        harness.case(it_returns_on_a_new_disk_while_the_primary_is_down, signal_)
    harness.case(it_returns_on_a_new_disk_during_a_failover)
    for in_file in False, True:
        harness.case(an_operator_names_it_during_a_failover, in_file)


harness.run(main)
