#!/usr/bin/python3
"""test_own_sentinel.py - with `group` one file makes a member and its sentinel, and leader-port
leads to the primary before and after it has handed over."""
import contextlib
import os
import random
import socket
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402
import tls_parts  # noqa: E402
from cluster_nodes import process_of  # noqa: E402
from own_sentinels import NAME, Pod, primary_of, pods, wait_until_ready, write  # noqa: E402
from replica_group import elected, facts_of, vote  # noqa: E402

LARGE = random.Random(1).randbytes(3 << 20)  # more than the sockets and the port hold at once
CHECKS = 300  # on loopback about one in ten is closed that early
MEMBERS = "--quorum-members", "127.0.0.1:1"


def wrong_settings():
    for options, words in (
        (("--group", "g"), "group needs quorum-members"),
        (("--group", "a b", *MEMBERS), "letters, digits"),
        (("--leader-port", "7000"), "add `group NAME`"),
        (("--group", "g", *MEMBERS, "--leader-port", "6380"), "port and leader-port are both"),
    ):
        done = subprocess.run([harness.KVSTASH, "-t", *options], capture_output=True, text=True)
        assert done.returncode == 1 and words in done.stderr, (options, done.stderr)


def bytes_pass_whole(pod):
    """With ECHO, which needs no lease: slow replicas of a large SET would cause MASTERDOWN."""
    with pod.log_in(pod.leader_port) as c:
        for _ in range(4):
            c.send("ECHO", LARGE)
        replies = [c.read() for _ in range(4)]
        assert replies == [LARGE] * 4, ["%.200r" % r for r in replies]
    with socket.create_connection(("127.0.0.1", pod.leader_port), harness.WAIT_S) as s:
        s.sendall(b"PING\r\n")
        s.shutdown(socket.SHUT_WR)
        assert s.makefile("rb").read().startswith(b"-NOAUTH"), "a half-closed client is answered"


def checks_leave_no_connection(pod, primary):
    """A load balancer connects and closes, often before the sentinel has reached the primary."""
    for _ in range(CHECKS):
        socket.create_connection(("127.0.0.1", pod.leader_port), harness.WAIT_S).close()
    write(pod, "k", "after the checks")  # so the sentinel has accepted them all
    harness.wait_for("all are closed", lambda: b"cmd=NULL" not in primary.command("CLIENT", "LIST"))


def existing_keys_are_indexed(primary, replica):
    books = 3000  # more than FT.CREATE indexes by itself
    fill = "for i = 1, ARGV[1] do redis.call('HSET', 'book:' .. i, 'title', 'hello') end"
    assert primary.command("EVAL", fill, 0, books) is None
    assert primary.command(*"FT.CREATE books PREFIX 1 book: SCHEMA title TEXT".split()) == "OK"
    search = "FT.SEARCH books hello LIMIT 0 0".split()
    for p in (primary, replica):
        harness.wait_for("the index is built", lambda p=p: p.command(*search) == [books])


def etcd_members(pod):
    return dict(zip(*[iter(pod.sentinel("ENGINE"))] * 2))[b"urls"].count(b"https")


def runs_etcd(pod):
    return bool(harness.children_of(process_of(pod, "kvstash-sentinel")))


def new_settings_disconnect_nobody(pod):
    def sentinel_takes(password):
        with harness.Connection(pod.sentinel_port) as c:
            return c.command("AUTH", password) == "OK"

    with pod.log_in(pod.leader_port) as c, pod.log_in(pod.port) as server:
        for level, password in ("verbose", "another"), ("notice", pod.password):
            settings = "loglevel", level, "requirepass", password, "masterauth", pod.password
            assert server.command("CONFIG", "SET", *settings) == "OK"
            harness.wait_for("the new password", lambda p=password: sentinel_takes(p))
        # The sentinel gets its settings and the server's users in two files, a moment apart.
        harness.wait_for("the old password is refused", lambda: not sentinel_takes("another"))
        assert c.command("PING") == "PONG"


def upgrades_disconnect_nobody(group):
    """Of the primary and of the replicas, while clients write through each member."""
    writers = [successor.Counter(p, p.port) for p in group]
    for w, p in zip(writers, group):
        w.connect = lambda p=p: p.log_in(p.leader_port)
        w.start()
    for p in group:
        successor.wait_for_progress(writers)
        p.upgrade()
        wait_until_ready(p)
    successor.check(writers, primary_of(group))


def new_addresses_disconnect_nobody():
    def answers(port, address="127.0.0.1", tls=None):
        with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
            s = sockets.enter_context(socket.create_connection((address, port), 2))
            if tls:
                s = sockets.enter_context(tls.wrap_socket(s, server_hostname="localhost"))
            s.sendall(b"PING\r\n")
            return s.recv(100).startswith(b"-NOAUTH")
        return False

    def is_seen_from(address):
        return b" addr=%s:" % address in (pod.ask(pod.leader_port, "CLIENT", "INFO") or b"")

    with contextlib.ExitStack() as stack:
        no_etcd = "sentinel-engine http://127.0.0.1:%d" % harness.silent_port()
        pod = Pod(no_etcd, "sentinel-down-after-milliseconds 600000")
        stack.callback(pod.end)
        vote([pod])
        authority = tls_parts.Authority(pod.dir)
        authority.issue("server")
        tls = authority.context("server")
        pod.start(None, *authority.options(harness.free_port()))
        write(pod, "k", 1)
        ports = pod.leader_port, pod.sentinel_port
        clients = [stack.enter_context(pod.log_in(port)) for port in ports]
        for name, value, applies in (
            ("bind", "127.0.0.1 127.0.0.2", lambda: all(answers(p, "127.0.0.2") for p in ports)),
            ("bind", "127.0.0.1", lambda: not any(answers(p, "127.0.0.2") for p in ports)),
            ("bind-source-addr", "127.0.0.3", lambda: is_seen_from(b"127.0.0.3")),
            ("tls-replication", "yes", lambda: answers(pod.sentinel_port, tls=tls)),
            ("tls-replication", "no", lambda: answers(pod.sentinel_port)),
        ):
            assert clients[0].command("CONFIG", "SET", name, value) == "OK"
            harness.wait_for("%s %s" % (name, value), applies)
            assert [c.command("PING") for c in clients] == ["PONG"] * 2


def a_member_with_an_alias_is_not_removed():
    def settings():
        with open(replica.dir + "/kvstash-sentinel.conf", encoding="utf-8") as f:
            return f.read()

    no_etcd = "sentinel-engine http://127.0.0.1:%d" % harness.silent_port()
    with pods("replica-announce-ip localhost", no_etcd) as group:
        for p in group:
            p.start()
        primary = elected(*group)
        replica = next(p for p in group if p is not primary)
        harness.wait_for("it follows", lambda: facts_of(replica).get("master_link_status") == "up")
        replica.expect_logged("sentinel: ")
        assert replica.command("CONFIG", "SET", "loglevel", "verbose") == "OK"
        harness.wait_for("the sentinel's file", lambda: "loglevel verbose" in settings())
        assert "fact removed no" in settings()


def a_removed_server_leaves_etcd(group):
    wait_until_ready(*group)
    primary = primary_of(group)
    stays, removed = (p for p in group if p is not primary)
    with stays.log_in(stays.leader_port) as c:
        for p in primary, stays:
            members = "127.0.0.1:%d 127.0.0.1:%d" % (primary.port, stays.port)
            assert p.command("CONFIG", "SET", "quorum-members", members) == "OK"
        removed.expect_logged("stopping this sentinel's etcd member")
        harness.wait_for("etcd has two members", lambda: etcd_members(stays) == 2)
        assert c.command("PING") == "PONG"


def the_port_follows_the_primary(group):
    old = primary_of(group)
    others = [p for p in group if p is not old]
    sentinel_id = old.sentinel("MYID")
    with others[0].log_in(others[0].leader_port) as c:
        assert c.command("SET", "k", "before") == "OK"
        assert c.command("WAIT", 2, 0) == 2, "it hands over only if both have acknowledged"
        old.stop()
        c.read_to_end()
    new = primary_of(others)
    for p in others:
        write(p, "port", p.port)
        assert new.command("MGET", "k", "port") == [b"before", b"%d" % p.port]
    old.start()
    harness.wait_for("its sentinel", lambda: old.names(new))
    assert old.sentinel("MYID") == sentinel_id


def main():
    harness.case(a_member_with_an_alias_is_not_removed)
    harness.case(wrong_settings)
    harness.case(new_addresses_disconnect_nobody)
    with pods("sentinel-down-after-milliseconds 600000") as group:  # no failover by sentinels
        for p in group:
            p.start()
        wait_until_ready(*group)
        assert all(map(runs_etcd, group)), "ready means that any one of them may go"
        for p in group:
            p.expect_logged("sentinel: ")
            p.expect_logged("etcd")
            with harness.Connection(p.sentinel_port) as c:
                assert c.command("SENTINEL", "MASTER", NAME).text.startswith("NOAUTH")
        primary = primary_of(group)
        replica = next(p for p in group if p is not primary)
        harness.case(bytes_pass_whole, replica)
        harness.case(checks_leave_no_connection, replica, primary)
        harness.case(existing_keys_are_indexed, primary, replica)
        harness.case(new_settings_disconnect_nobody, replica)
        harness.case(upgrades_disconnect_nobody, group)
        harness.case(the_port_follows_the_primary, group)
        harness.case(a_removed_server_leaves_etcd, group)
        for p in group:
            with open(p.file, encoding="utf-8") as f:
                assert f.read().splitlines() == p.lines, "its settings stay as they are"


harness.run(main)
