#!/usr/bin/python3
"""The persister dies during a shutdown without a final save, or just before it. The append-only
file still gets all writes."""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import persister_pid, rewritten  # noqa: E402


def dies_during_the_shutdown(server, persister):
    others = set(harness.children_of(server.process.pid)) - {persister}
    server.process.terminate()
    harness.wait_for("the others end", lambda: any(map(harness.is_gone, others)))
    os.kill(persister, signal.SIGKILL)


def all_die_before_it(server, _):
    os.kill(server.process.pid, signal.SIGSTOP)
    harness.wait_for("the master stops", lambda: harness.state_of(server.process.pid) == "T")
    for child in harness.children_of(server.process.pid):
        os.kill(child, signal.SIGKILL)
    server.process.terminate()
    os.kill(server.process.pid, signal.SIGCONT)


def keeps_its_writes(death, appendonly, policy):
    with harness.Kvstash("--appendonly", appendonly, "--appendfsync", policy) as server:
        harness.wait_for("the log", lambda: appendonly == "no" or rewritten(server))
        persister = persister_pid(server)
        with server.connect() as c:
            harness.stop_at_rest(persister)
            assert c.command("CONFIG", "SET", "appendonly", "yes") == "OK"
            c.send("INCR", "n")  # with appendfsync always, its reply waits for the persister
            harness.wait_for("the write", lambda: "db0" in server.info("keyspace"))
            death(server, persister)
            assert server.wait_end() == 0 and not os.path.exists(server.region)
        server.options += ["--appendonly", "yes"]
        server.start()
        assert server.command("GET", "n") == b"1"


def main():
    for death in dies_during_the_shutdown, all_die_before_it:
        for settings in ("yes", "everysec"), ("yes", "always"), ("no", "everysec"):
            harness.case(keeps_its_writes, death, *settings)


harness.run(main)
