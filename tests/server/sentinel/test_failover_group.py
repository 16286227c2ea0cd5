#!/usr/bin/python3
"""test_failover_group.py - scripts/group starts a whole group, which outlives its primary. Ctrl-C
ends all of it, and leaves nothing."""
import contextlib
import os
import random
import re
import signal
import socket
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

GROUP = os.path.join(harness.TOP, "scripts", "group")
SERVERS = 0, 1, 2
# and their etcd cluster
SENTINELS = 20000, 20001, 20002, 20003, 20100, 20101, 20102, 21100, 21101, 21102


def free_ports():
    """The first one of the group's; no other test gets one of them (harness.free_port)."""
    while True:
        first = random.randrange(8000, 9000, 10)
        with contextlib.suppress(OSError), contextlib.ExitStack() as marks:
            for port in (first + n for n in SERVERS + SENTINELS):
                marks.enter_context(socket.socket(socket.AF_UNIX)).bind("\0kvstash-test-%d" % port)
                with socket.socket() as s:
                    s.bind(("127.0.0.1", port))
            harness.PORTS[first] = marks.pop_all()
            return first


FIRST = free_ports()


def primary(port):
    """None: there is no answer yet."""
    with contextlib.suppress(OSError, EOFError), harness.Connection(port) as c:
        return int(c.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1])
    return None


def write(port, key):
    try:
        with harness.Connection(port, timeout=1) as c:
            return c.command("SET", key, 1) == "OK"
    except (OSError, EOFError):
        return False


def main():
    group = subprocess.Popen(
        [GROUP, str(FIRST)],
        env={**os.environ, "KVSTASH": os.path.abspath(harness.KVSTASH)},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    said = ""
    try:
        while "kill -9" not in said:
            line = group.stdout.readline()
            assert line, "it has ended: %s" % said
            said += line
        folder = re.search(r"Logs are in (\S+)\.\n", said)[1]
        harness.wait_for("the first write", lambda: write(FIRST, "before"))
        harness.wait_for("the sentinels", lambda: primary(FIRST + 20000) == FIRST)
        os.kill(int(re.search(r"kill -9 (\d+)", said)[1]), signal.SIGKILL)
        harness.wait_for("another leader", lambda: primary(FIRST + 20001) not in (None, FIRST))
        harness.wait_for("it to take writes", lambda: write(primary(FIRST + 20001), "behind"))
        with harness.Connection(primary(FIRST + 20001)) as c:
            assert c.command("EXISTS", "before", "behind") == 2
    finally:
        os.killpg(group.pid, signal.SIGINT)
        group.wait(harness.STOP_S)
    assert group.returncode == 0 and not os.path.exists(folder)


harness.run(main)
