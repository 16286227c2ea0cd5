"""Members of a group that start with --restore-from."""
import os

import harness


def begin(member, *backup):
    """Starts it. Returns a function that waits for the decision, and tells whether this member says
    that it has restored the backup. It may not say so if it has lost the last reply."""
    had = len(member.log()) if os.path.exists(os.path.join(member.dir, "log")) else 0
    member.start(None, "--restore-from", *backup)

    def is_decided():
        assert member.process.poll() is None, member.log()[had:]
        return "--restore-from has finished" in member.log()[had:]

    def await_decision():
        harness.wait_for("the decision", is_decided)
        return " is restored: " in member.log()[had:]

    return await_decision


def start_from_backup(first, others, *backup):
    await_decision = begin(first, *backup)
    for member in others:
        member.start()
    await_decision()
