#!/usr/bin/python3
"""Clients over TLS 1.3 stay connected when their worker dies, and when the server is upgraded: with
each cipher, in the midst of large requests and replies, and when either side has changed its keys.
Those of TLS 1.2 are closed, and resume their session."""
import os
import random
import signal
import ssl
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402
import tls_parts  # noqa: E402

SUITES = [
    "TLS_AES_128_GCM_SHA256",
    "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256",
]
OTHER = "TLS_AES_128_CCM_SHA256"  # which Python's clients do not offer
LARGE = random.randbytes(1 << 20)


def worker_pid(server):
    return int(server.info("processes")["worker0"].split("pid=")[1].split(",")[0])


def kill_worker(server):
    pid = worker_pid(server)
    os.kill(pid, signal.SIGKILL)
    harness.wait_for("its death", lambda: harness.is_gone(pid))


def each_cipher(server, port, ca):
    clients = []
    for suite in SUITES:
        assert server.command("CONFIG", "SET", "tls-ciphersuites", suite) == "OK"
        clients.append(tls_parts.Connection(port, ca.context()))
        assert clients[-1].command("SET", suite, LARGE[:70000]) == "OK"
        assert clients[-1].sock.cipher()[0] == suite
    server.command("CONFIG", "SET", "tls-ciphersuites", ":".join(SUITES + [OTHER]))
    for _ in range(2):
        kill_worker(server)
        for c, suite in zip(clients, SUITES):
            assert c.pipeline([["GET", suite], ["PING"]]) == [LARGE[:70000], "PONG"]
    for c in clients:
        c.close()


def unsent_to(server, client_id):
    """Bytes of replies that the server has for the client."""
    line = server.command("CLIENT", "LIST", "ID", client_id).decode()
    return int(line.split(" omem=")[1].split()[0])


def in_the_midst(server, port, ca):
    """Half a request has come, cut within a record; and of a reply some records have left."""
    with tls_parts.Connection(port, ca.context()) as asks, tls_parts.Connection(
        port, ca.context()
    ) as reads:
        value, asked = LARGE[:300000], 0
        assert reads.command("SET", "large", value) == "OK"
        number = reads.command("CLIENT", "ID")
        while unsent_to(server, number) == 0:
            reads.send("GET", "large")
            asked += 1
            assert asked < 1000
        reads.send("INCR", "once")
        request = harness.encode("SET", "other", LARGE)
        asks.send_raw(request[:500000])
        time.sleep(0.2)
        kill_worker(server)
        asks.send_raw(request[500000:])
        assert asks.read() == "OK" and asks.command("GET", "other") == LARGE
        assert all(reads.read() == value for _ in range(asked))
        assert reads.read() == 1 and reads.command("INCR", "once") == 2


def new_keys(server, port, ca):
    """openssl sends a new key, and asks for one, at these letters. The worker dies in between."""
    command = ["openssl", "s_client", "-connect", "127.0.0.1:%d" % port, "-ciphersuites", OTHER]
    with subprocess.Popen(
        command + ["-CAfile", ca.path("ca.crt")], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as client:

        def say(words):
            client.stdin.write(words)
            client.stdin.flush()

        for turn in range(1, 6):
            say(b"INCR keys\r\n")
            harness.wait_for("its turn", lambda t=turn: server.command("GET", "keys") == b"%d" % t)
            say(b"k\n" if turn % 2 else b"K\n")
            # a letter is an order only at the beginning of what it reads
            while b"KEYUPDATE" not in (told := client.stderr.readline()):
                assert told, "openssl has ended"
            kill_worker(server)
        said = client.communicate(b"Q\n", timeout=harness.REPLY_S)[0]
    assert all(b":%d\r\n" % n in said for n in range(1, 6)), said[-500:]


def older_version_resumes(server, port, ca):
    context = ca.context(version=ssl.TLSVersion.TLSv1_2)
    with tls_parts.Connection(port, context) as old:
        assert old.command("PING") == "PONG"
        kill_worker(server)
        with tls_parts.Connection(port, context, old.sock.session) as c:
            assert c.command("PING") == "PONG" and c.sock.session_reused
        # Last, because the client's OpenSSL discards a session once it sees such an end.
        assert old.read_to_end() == b""


def goodbyes_are_heard(server, port, ca):
    """Also by a successor: who said it gets one, behind the answers."""
    with tls_parts.Connection(port, ca.context()) as c:
        assert c.command("PING") == "PONG"
        kill_worker(server)
        c.sock.unwrap()
    harness.wait_for("its end", lambda: server.info("clients")["connected_clients"] == "1")


def all_move(server):
    """To the only worker that is left."""
    workers = [" worker=%d " % i for i in range(2)]

    def has_all():
        lines = server.command("CLIENT", "LIST").decode().splitlines()
        return all(workers[0] in line + " " for line in lines)

    harness.wait_for("clients with both", lambda: not has_all())
    assert server.command("CONFIG", "SET", "workers", 1) == "OK"
    harness.wait_for("they have moved", has_all)
    time.sleep(0.2)


def upgrade(ca, folder):
    port, program = harness.free_port(), os.path.join(folder, "next")
    successor.make(program)
    options = ca.options(port) + ["--tls-auth-clients", "no"]
    with successor.Upgradable(*options, "--worker-balance", "even") as server:  # for all_move
        idle = tls_parts.Connection(port, ca.context())
        assert idle.command("CLIENT", "SETNAME", "idle") == "OK"
        counters = [successor.Counter(server, i) for i in range(4)]
        for c in counters:
            c.connect = lambda: tls_parts.Connection(port, ca.context())
            c.start()
        older = ca.context(version=ssl.TLSVersion.TLSv1_2)
        for next_one in program, harness.KVSTASH:
            successor.wait_for_progress(counters)
            with tls_parts.Connection(port, older) as closed:
                assert closed.command("PING") == "PONG"
                server.upgrade(next_one)
                with tls_parts.Connection(port, older, closed.sock.session) as c:
                    assert c.command("PING") == "PONG" and c.sock.session_reused
                assert closed.read_to_end() == b""
        all_move(server)
        successor.check(counters, server)
        assert idle.command("CLIENT", "GETNAME") == b"idle"


def main():
    port = harness.free_port()
    with tempfile.TemporaryDirectory() as folder:
        ca = tls_parts.Authority(os.path.join(folder, "ca"))
        ca.issue("server")
        options = ca.options(port) + ["--tls-auth-clients", "no"]
        with harness.Kvstash(*options, workers=1) as server:
            if "does not let processes share" in server.read_log():
                raise harness.Skip("here connections end with their worker: the log says why")
            each_cipher(server, port, ca)
            in_the_midst(server, port, ca)
            new_keys(server, port, ca)
            older_version_resumes(server, port, ca)
            goodbyes_are_heard(server, port, ca)
        upgrade(ca, folder)


harness.run(main)
