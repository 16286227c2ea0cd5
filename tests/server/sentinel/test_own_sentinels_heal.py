#!/usr/bin/python3
"""test_own_sentinels_heal.py - a group whose servers start their sentinels loses no write in
rolling updates, with and without disks, and has a primary again after it has lost its etcd cluster.
Servers of the last release become such a group one after the other.
A damaged member of the built-in etcd is replaced.

    test_own_sentinels_heal.py [CASE ...]    only the cases of these names
"""
import glob
import itertools
import os
import shlex
import shutil
import socket
import sys
import tempfile
import threading
import time
import unittest.mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import administrator  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402
from cluster_nodes import process_of  # noqa: E402
from own_sentinels import (  # noqa: E402
    NAME, PASSWORD, READY_S, primary_of, pods, wait_until_ready, write,
)  # fmt: skip

DOWN_AFTER = "sentinel-down-after-milliseconds 3000"
LEADS = "this server is now the primary, with token"


class Writer(threading.Thread):
    """Knows only the leader-ports, as the client of a load balancer does."""

    numbers = itertools.count()  # shared, because SADD of an earlier writer's number adds nothing

    def __init__(self, group):
        super().__init__(daemon=True)
        self.group, self.acknowledged, self.longest_s, self.ends = group, [], 0, False

    def run(self):
        last = time.monotonic()
        while not self.ends:
            n = next(self.numbers)
            pod = self.group[n % len(self.group)]
            try:
                reply = pod.ask(pod.leader_port, "SADD", "written", n)
            except (AssertionError, TimeoutError):
                continue
            if reply == 1:
                self.acknowledged.append(b"%d" % n)
                self.longest_s = max(self.longest_s, time.monotonic() - last)
                last = time.monotonic()
            time.sleep(0.01)

    def check(self):
        self.ends = True
        self.join()
        kept = set(primary_of(self.group).command("SMEMBERS", "written"))
        assert self.acknowledged and kept >= set(self.acknowledged)
        print("%d writes, longest pause %.2f s" % (len(self.acknowledged), self.longest_s))


def wait_for_etcd(group):
    def is_whole(pod):
        return str(pod.sentinel("CKQUORUM", NAME)).startswith("OK 3")

    harness.wait_for("three sentinels with one engine", lambda: all(map(is_whole, group)), READY_S)
    wait_until_ready(*group)


def begin(group):
    for p in group:
        p.start()
    wait_for_etcd(group)


def a_member_that_cannot_join_is_not_ready():
    """Else the next one would go, and the etcd cluster's majority with it."""
    with pods(DOWN_AFTER) as group, tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        begin(group)
        last = group[-1]
        last.stop()
        last.lose_disk()
        os.symlink(shutil.which("false"), folder + "/etcd")
        with unittest.mock.patch.dict(os.environ, PATH=folder + ":" + os.environ["PATH"]):
            last.start()
        harness.wait_for(
            "it pauses, and tries again",
            lambda: "joining the etcd cluster" in last.log().partition("this one retries")[2],
        )
        assert last.ready()[0] == 503
        os.unlink(folder + "/etcd")
        wait_for_etcd(group)


def a_damaged_member_is_replaced():
    with pods(DOWN_AFTER) as group:
        begin(group)
        first, _, last = group
        last.stop()
        (log,) = glob.glob(last.dir + "/kvstash-sentinel-*/data/member/wal/*.wal")
        with open(log, "r+b") as f:
            f.seek(3000)
            f.write(b"\xff" * 600)
        last.start()
        last.expect_logged("replacing this member")
        wait_for_etcd(group)
        before = len(last.log())
        first.kill()
        harness.wait_for("etcd reports the loss", lambda: "+sdown sentinel" in last.log()[before:])


def keeps_its_data(cause, status=1, logged="etcd exited"):
    """They give etcd its majority back when a second member is lost."""
    with pods(DOWN_AFTER) as group, tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        begin(group)
        first, _, last = group
        last.stop()
        with open(folder + "/etcd", "w", encoding="ascii") as f:
            f.write("#!/bin/sh\necho %s\nexit %d\n" % (cause, status))
        os.chmod(f.name, 0o755)
        with unittest.mock.patch.dict(os.environ, PATH=folder + ":" + os.environ["PATH"]):
            last.start()
        harness.wait_for("five exits", lambda: last.log().count(logged) >= 5)
        first.kill()
        os.unlink(f.name)
        wait_until_ready(last)
        assert "replacing this member" not in last.log()


def a_member_on_a_full_disk_keeps_its_data():
    keeps_its_data("no space left on device")


def a_member_with_a_wrong_program_keeps_its_data():
    keeps_its_data("flag provided but not defined: -pre-vote")


def a_member_whose_program_cannot_run_keeps_its_data():
    keeps_its_data("error while loading shared libraries", 127, "etcd was not found")


def rolling_updates():
    with pods(DOWN_AFTER) as group:
        begin(group)
        for has_disks in True, False:
            writer = Writer(group)
            writer.start()
            for p in group:
                p.stop()
                if not has_disks:
                    p.lose_disk()
                p.start()
                wait_until_ready(p)
            writer.check()
            wait_for_etcd(group)
        assert not any("the etcd cluster is lost" in p.log() for p in group)


def etcd_outlives_a_hasty_update():
    """Each member loses its disk, and the next one goes four seconds later, ready or not."""
    with pods(DOWN_AFTER) as group:
        begin(group)
        for p in group:
            p.stop()
            p.lose_disk()
            p.start()
            time.sleep(4)
        wait_for_etcd(group)
        assert not any("the etcd cluster is lost" in p.log() for p in group)


def two_disks_are_lost():
    """With them go two of the etcd cluster's three members."""
    with pods(DOWN_AFTER) as group:
        begin(group)
        primary = primary_of(group)
        write(primary, "k", 1)
        others = [p for p in group if p is not primary]
        for p in others:
            p.stop()
            p.lose_disk()
        for p in others:
            p.start()
        wait_for_etcd(group)
        assert primary_of(group).command("GET", "k") == b"1"


def the_primary_dies_without_an_etcd():
    with pods(DOWN_AFTER, "sentinel-engine http://127.0.0.1:%d" % harness.silent_port()) as group:
        for p in group:
            p.start()
        primary = primary_of(group)
        write(primary, "k", 1)
        others = [p for p in group if p is not primary]
        for p in others:
            harness.wait_for("the reason", lambda p=p: "not joined the etcd" in p.ready()[1])
            harness.wait_for(
                "the outlook", lambda p=p: "by their own vote" in str(p.sentinel("CKQUORUM", NAME))
            )
        alarm = "no failover is possible. Cannot reach"
        # The first server may have logged this alarm while the others were still starting.
        before = [p.log().count(alarm) for p in others]
        primary.kill()
        assert primary_of(others).command("GET", "k") == b"1"
        write(others[0], "k", 2)
        assert [p.log().count(alarm) for p in others] == before
        assert any("electing a new primary themselves" in p.log() for p in others)
        assert any("if no failover follows" in p.log() for p in others)
        assert not any("REPLICAOF NO ONE" in p.log() for p in others), "nobody had to act"


def a_new_password():
    """By the commands of the manual. Clients can switch before the last step."""
    new = "NEW-PASSWORD"
    with pods(DOWN_AFTER) as group:
        begin(group)
        primary = primary_of(group)
        programs = [process_of(p, "kvstash-sentinel") for p in group]
        terms = [p.log().count(LEADS) for p in group]
        for _, line in administrator.commands("group.md", "Change the password"):
            program, *words = shlex.split(line)
            if program == "export":
                continue
            if "requirepass" in words:
                for p in group:
                    p.password = new
                    assert p.names(primary)
                    write(p, "k", 1)
            for p in group:
                port, command = (p.sentinel_port, words[2:]) if "-p" in words else (p.port, words)
                assert p.ask(port, *command) == "OK", line
            if words[:2] == ["config", "set"]:
                wait_for_etcd(group)
        assert [p.log().count(LEADS) for p in group] == terms, "there was a failover"
        for p in group:
            assert "the etcd cluster is lost" not in p.log()
            for port in p.port, p.sentinel_port:
                with harness.Connection(port) as c:
                    harness.wait_for("it is refused", lambda: c.command("AUTH", PASSWORD) != "OK")
                    assert c.command("AUTH", PASSWORD).text.startswith("WRONGPASS")
        assert not any(map(harness.is_gone, programs)), "a sentinel was restarted"
        primary.kill()
        assert primary_of([p for p in group if p is not primary]).command("GET", "k") == b"1"
        primary.start()  # with its rewritten file
        wait_for_etcd(group)


def over_tls():
    """quorum-members name the ports for TLS, so the client's TLS goes through leader-port."""
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder, pods() as group:
        authority = tls_parts.Authority(folder)
        authority.issue("server")
        ports = [harness.free_port() for _ in group]
        names = ["127.0.0.1:%d" % port for port in ports]
        for p, port in zip(group, ports):
            options = "--tls-replication", "yes", "--quorum-members", *names
            p.start(None, *authority.options(port), *options)
        wait_until_ready(*group)

        def ask(port, *command):
            plain = socket.create_connection(("127.0.0.1", port), harness.WAIT_S)
            with authority.context("server").wrap_socket(plain, server_hostname="localhost") as s:
                s.sendall(harness.encode("AUTH", PASSWORD) + harness.encode(*command))
                replies = s.makefile("rb")
                return replies.readline(), replies.readline()

        for n, p in enumerate(group, 1):
            assert ask(p.leader_port, "INCR", "n") == (b"+OK\r\n", b":%d\r\n" % n)
            assert ask(p.sentinel_port, "PING") == (b"+OK\r\n", b"+PONG\r\n")

        def certificate_at(port):
            plain = socket.create_connection(("127.0.0.1", port), harness.WAIT_S)
            with authority.context("server").wrap_socket(plain, server_hostname="localhost") as s:
                return s.getpeercert(True)

        pod = group[0]
        sentinel, old = process_of(pod, "kvstash-sentinel"), certificate_at(pod.sentinel_port)
        authority.issue("next")
        files = "tls-cert-file", folder + "/next.crt", "tls-key-file", folder + "/next.key"
        assert pod.command("CONFIG", "SET", *files) == "OK"
        harness.wait_for("a new certificate", lambda: certificate_at(pod.sentinel_port) != old)
        assert not harness.is_gone(sentinel)


def main():
    for case in (
        rolling_updates,
        etcd_outlives_a_hasty_update,
        a_member_that_cannot_join_is_not_ready,
        a_damaged_member_is_replaced,
        a_member_on_a_full_disk_keeps_its_data,
        a_member_with_a_wrong_program_keeps_its_data,
        a_member_whose_program_cannot_run_keeps_its_data,
        two_disks_are_lost,
        the_primary_dies_without_an_etcd,
        a_new_password,
        over_tls,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
