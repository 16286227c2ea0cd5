"""Steps with a group of voting servers whose members lose their disks or diverge."""
import contextlib
import os
import re

import harness
from cases_votes_return import end
from replica_group import elected, facts_of, follow, leads, make_group, wipe


@contextlib.contextmanager
def group_of_three(appendonly="yes"):
    group = make_group(3, "appendonly " + appendonly)
    try:
        write(group[0], "old", 2)
        yield group
    finally:
        for member in group:
            member.end()


def write(primary, value, replicas):
    with primary.connect() as c:
        harness.wait_for("a write", lambda: c.command("SET", "k", value) == "OK")
        assert c.command("WAIT", replicas, 0) >= replicas
        if primary.info("persistence")["aof_enabled"] == "1":
            assert c.command("WAITAOF", 1, replicas, 0)[0] == 1


def expect_value(value, *members):
    got = []

    def is_served():
        with contextlib.suppress(EOFError, ConnectionError):
            got.append(elected(*members).command("GET", "k"))
        return got and not isinstance(got[-1], harness.Error)

    harness.wait_for("a reply", is_served)
    assert got[-1] == value, got


def expect_wait(member, words):
    def explains():
        fault = facts_of(member).get("quorum_fault", "")
        return words in fault and "KVSTASH TAKEOVER" in fault

    harness.wait_for("the reason", explains)
    member.expect_logged(words)


def stop_with_one_stale(a, b, stale):
    end(stale)
    write(a, "new", 1)
    end(b)
    end(a)


def advance_tokens(member):
    """As if the clock had been a day ahead at its last restore or takeover."""
    with open(os.path.join(member.dir, "kvstash.token"), "r+", encoding="ascii") as f:
        text = re.sub(
            r"(?m)^(promised|data|led|list) (\d{10})",
            lambda m: "%s %d" % (m[1], int(m[2]) + 86400),
            f.read(),
        )
        f.seek(0)
        f.write(text)


def take_over(member):
    """The command gives up after some seconds, which a busy machine may need for the election."""
    harness.wait_for(
        "the takeover", lambda: leads(member) or member.command("KVSTASH", "TAKEOVER") == "OK"
    )


def take_over_twice(a, b, c):
    """b has the first takeover's data and the highest token, a and c the second one's data."""
    for member in c, b, a:
        end(member)
    for member, value in (b, "first"), (a, "second"):
        wipe(c)
        member.start()
        c.start()
        take_over(member)
        follow(member, c)
        write(member, value, 1)
        end(c)
        end(member)
    advance_tokens(b)
