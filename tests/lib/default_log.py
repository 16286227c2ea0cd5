"""default_log.py - what the tests of `appendonly auto` share."""
import os

import harness


def runs(server):
    return server.info("persistence")["kvstash_aof_state"] == "on"


def await_log(server):
    """Until the append-only file has all writes on the disk."""
    harness.wait_for("the log runs", lambda: runs(server))
    assert server.command("WAITAOF", 1, 0, harness.WAIT_S * 1000)[0] == 1


def pause_of(server):
    return server.info("persistence")["kvstash_aof_paused"]


def lose_region(server):
    """What is left after the death of a container: the files."""
    server.kill_everything()
    os.unlink(server.region)


def logs_in(server):
    return sorted(name for name in os.listdir(server.dir) if name.startswith("appendonlydir"))
