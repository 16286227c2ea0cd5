#!/usr/bin/python3
"""test_other_groups.py - a sentinel refuses the servers, sentinels and etcd records of another
group with the same name, also after a restart and with an empty disk."""
import contextlib
import os
import pathlib
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_etcd  # noqa: E402
import harness  # noqa: E402
from own_sentinels import Pod, wait_until_ready, write  # noqa: E402
from replica_group import Member, facts_of, vote  # noqa: E402
from sentinels import NAME, Etcd, Sentinel  # noqa: E402

POLL_S = 0.2
FOREIGN = "its address leads to a server of another group"
NEVER_DOWN_MS = 600000


def ending(stack, process):
    stack.callback(process.end)
    return process


def group_of_one(stack, server):
    vote([ending(stack, server)])
    server.start()
    harness.wait_for("an ID", lambda: int(facts_of(server).get("quorum_group_id", "0"), 16))
    return server


def watch(stack, server):
    patience = "sentinel down-after-milliseconds %s %d" % (NAME, NEVER_DOWN_MS)
    return ending(stack, Sentinel(server, own=True, more=[patience]))


def stop(program):
    program.process.terminate()
    assert program.process.wait(harness.STOP_S) == 0


def the_id_is_recorded(server, sentinel):
    group_id = server.info()["quorum_group_id"]

    def is_recorded():
        time.sleep(POLL_S)
        with contextlib.suppress(OSError, EOFError):
            if b"engine_status:ok" in sentinel.command("INFO", "engine"):
                record = cluster_etcd.read(sentinel.folder(), "", "group/" + NAME)
                on_disk = pathlib.Path(sentinel.folder(), "engine.json").read_text("utf-8")
                return record and record["group"].startswith(group_id) and group_id in on_disk
        return False

    harness.wait_for("the ID in etcd", is_recorded)


def a_new_sentinel_refuses_a_foreign_etcd(server, foreign):
    words = foreign.port, foreign.command("SENTINEL", "MYID").decode(), NAME
    hello = "127.0.0.1,%d,%s,0,%s,127.0.0.1,1,0" % words

    def has_own_etcd():
        time.sleep(POLL_S)
        server.command("PUBLISH", "__sentinel__:hello", hello)
        log = sentinel.log()
        assert "using the etcd cluster of the other sentinels" not in log
        return "it monitors another group" in log and "creating an etcd cluster" in log

    with contextlib.ExitStack() as stack:
        sentinel = watch(stack, server)
        harness.wait_for("it creates its own etcd", has_own_etcd)
        assert "rename one group" in sentinel.log()


def a_restarted_sentinel_refuses_a_foreign_server(server, sentinel, foreign):
    stop(sentinel)
    stop(server)
    assert foreign.command("CONFIG", "SET", "port", server.port) == "OK"
    foreign.port = server.port
    sentinel.start()
    harness.wait_for("it is refused", lambda: FOREIGN in sentinel.log())
    assert sentinel.master()["runid"] == ""
    assert sentinel.command("SENTINEL", "RESET", NAME) == 1
    the_id_is_recorded(foreign, sentinel)


def an_empty_member_refuses_a_foreign_server(foreign):
    with contextlib.ExitStack() as stack:
        pod = ending(stack, Pod("sentinel-engine http://127.0.0.1:%d" % harness.silent_port()))
        vote([foreign, pod])
        pod.start()
        pod.expect_logged("counts as down for mine: " + FOREIGN)


def two_groups_share_an_etcd_and_a_name():
    with contextlib.ExitStack() as stack:
        settings = (
            "sentinel-engine http://127.0.0.1:%d" % ending(stack, Etcd()).port,
            "sentinel-down-after-milliseconds %d" % NEVER_DOWN_MS,
        )
        first = group_of_one(stack, Pod(*settings))
        wait_until_ready(first)
        second = group_of_one(stack, Pod(*settings))
        second.expect_logged("etcd has another group named")
        for pod in first, second:
            write(pod, "k", 1)
            assert b"tcp_port:%d\r" % pod.port in pod.ask(pod.leader_port, "INFO", "server")
        assert second.ready()[0] == 503


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with contextlib.ExitStack() as stack:
        a, b = (group_of_one(stack, Member("kvstash")) for _ in range(2))
        sentinel = watch(stack, a)
        harness.case(the_id_is_recorded, a, sentinel)
        harness.case(a_new_sentinel_refuses_a_foreign_etcd, b, sentinel)
        harness.case(a_restarted_sentinel_refuses_a_foreign_server, a, sentinel, b)
        harness.case(an_empty_member_refuses_a_foreign_server, b)
    harness.case(two_groups_share_an_etcd_and_a_name)


harness.run(main)
