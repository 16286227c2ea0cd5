#!/usr/bin/python3
"""quick_long_faults.py - long commands end, with the right answer, and hold up nobody behind their
end."""
import os
import select
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

ELEMENTS = 10100  # just enough for a long command
LONG = ("SINTERCARD", 2, "set", "set")
# Its first command takes it to the offload worker. It ends only if it misses a member.
ENDLESS = ("redis.call('SINTERCARD', 2, KEYS[1], KEYS[1]) "
           "while redis.call('SISMEMBER', KEYS[1], 1) == 1 do end")


def with_offload_worker():
    return harness.Kvstash("--offload-workers", "1", "--busy-reply-threshold", "100", workers=1)


def has_answer(connection):
    return bool(select.select([connection.sock], [], [], 0)[0])


def let_it_read(pid, reader):
    """Until the process has worked for far longer than the script needs to begin."""
    enough_s = harness.busy_s([pid]) + 0.2
    harness.wait_for("the script", lambda: harness.busy_s([pid]) >= enough_s or has_answer(reader))
    assert not has_answer(reader), reader.read()


def begin_endless(server, c, reader):
    """Returns the process that runs the script."""
    c.command("SADD", "set", *range(ELEMENTS))
    workers.have_offload_worker(server, 1, *LONG)
    pid = workers.of(c, 1)[0]
    reader.send("EVAL", ENDLESS, 1, "set")
    let_it_read(pid, reader)
    return pid


def reload_waits():
    """DEBUG RELOAD saves while a script reads, and loads when its process has died and the
    successor has removed the marks."""
    with with_offload_worker() as server, server.connect() as c, server.connect() as reader, \
            server.connect() as other:
        pid = begin_endless(server, c, reader)
        other.send("DEBUG", "RELOAD")
        harness.wait_for("the snapshot", lambda: os.path.exists(server.dir + "/dump.rdb"))
        let_it_read(pid, reader)
        assert not has_answer(other), other.read()
        os.kill(pid, signal.SIGKILL)
        assert other.read() == "OK"
        harness.wait_for("the script's next run", lambda: c.command("SCRIPT", "KILL") == "OK")
        assert isinstance(reader.read(), harness.Error)
        assert c.command(*LONG) == ELEMENTS


def main():
    harness.case(reload_waits)


harness.run(main)
