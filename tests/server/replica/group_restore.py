"""The restore of a stopped group, in the steps of docs/backups.md."""
import os
import re
import time

import harness
from replica_group import facts_of, leads

FORCED_STEP = 1 << 20  # ELECTION_FORCED_STEP


def read_tokens(member):
    with open(os.path.join(member.dir, "kvstash.token"), encoding="ascii") as f:
        return f.read()


def token_of(member, line):
    return max(map(int, re.findall(r"(?m)^%s (\d+)" % line, read_tokens(member))), default=0)


def serves(member):
    return leads(member) and facts_of(member).get("quorum_answers") == "1"


def start_from_backup(first, others, *backup):
    """Returns when the group has taken or refused the backup.

    Two other members are a majority, so they elect without a first member that is slow. That one
    then tells by whole seconds whether they started after its restore."""

    def is_decided():
        """A primary answers clients only when a majority has its data."""
        return "restored" not in read_tokens(first).splitlines() and any(map(serves, started))

    def needs_third():
        faults = (facts_of(member).get("quorum_fault", "") for member in started)
        return any("KVSTASH TAKEOVER" in fault for fault in faults)

    started = [first, others[0]]
    first.start(None, "--restore-from", *backup)
    restored_s = token_of(first, "data") - FORCED_STEP
    harness.wait_for("the head start", lambda: time.time() > restored_s + 2)
    others[0].start()
    harness.wait_for("the election among two", lambda: is_decided() or needs_third())
    for member in others[1:]:
        member.start()
        started.append(member)
    harness.wait_for("the group takes or refuses the backup", is_decided)
