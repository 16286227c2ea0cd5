#!/usr/bin/python3
"""quick_upgrade_return.py - what a failed upgrade leaves behind, and the next one finds: the old
program passes over settings that only the new one understands. The server's path stays the one that
it was started with, whether a new program was moved there or lies behind a link."""
import os
import shutil
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import successor  # noqa: E402

CHECK = os.path.join(
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)  # it has all functions, which a tuned build may have merged
WENT_ON = "the new program did not take over: "
KNOWN, NEWER = b"\0slowlog-max-len\0", b"\0slowlog-max-two\0"  # a parameter of the new program
CATEGORY, NEWER_CATEGORY = b"dangerous\0", b"perilous!\0"  # and a word for its users' rules
PAUSE_MS = 3000


def write(path, text):
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)


def make_failing(path):
    """It has another parameter, and fails after it has taken over."""
    successor.make(path, CHECK, children_init="no")
    with open(path, "rb") as f:
        text = f.read()
    assert KNOWN in text and CATEGORY in text
    with open(path, "wb") as f:
        f.write(text.replace(KNOWN, NEWER).replace(CATEGORY, NEWER_CATEGORY))


def fails_and_is_mended(failing, good):
    """With a configuration that was made for the new program, which was put in place by hand."""
    with successor.Upgradable() as server:
        server.stop()
        conf = os.path.join(server.dir, "conf")
        server.options = ["--config", conf, "--set-proc-title", "no"]
        write(conf, "timeout 33\n")
        server.start()
        assert server.command("SET", "key", "value") == "OK"
        write(conf, "slowlog-max-two 5\ntimeout 44\n")
        os.rename(server.program, server.program + ".old")
        shutil.copy(failing, server.program)
        server.process.send_signal(signal.SIGUSR2)
        server.says(WENT_ON)
        assert server.command("GET", "key") == b"value"
        assert server.command("CONFIG", "GET", "timeout")[1] == b"44"
        assert "there is no parameter 'slowlog-max-two'" in server.read_log()
        with open("/proc/%d/comm" % server.process.pid, encoding="ascii") as f:
            assert f.read() == "kvstash\n"  # by which service scripts find it
        write(conf, "timeout 55\n")
        server.upgrade(good)
        assert server.info("server")["redis_build_id"] == "kvstash-" + successor.NEXT
        assert server.command("GET", "key") == b"value"


def users_of_the_new_program(failing, rule):
    """The old program lets in who it understands, and nobody whose rights it does not know."""
    with successor.Upgradable() as server:
        server.stop()
        file = os.path.join(server.dir, "users")
        server.options = ["--aclfile", file]
        lines = ["user default on nopass ~* &* +@all"]
        lines += ["user %s on >%s ~* +@all" % (name, name[0]) for name in ("alice", "bob")]
        write(file, "\n".join(lines) + "\n")
        server.start()
        with server.connect() as idle:
            assert idle.command("SET", "key", "value") == "OK"
            write(file, "\n".join([lines[0] + rule, lines[1] + " -@perilous!", lines[2]]) + "\n")
            ready = server.read_log().count(harness.READY)
            server.replace(failing)
            server.process.send_signal(signal.SIGUSR2)
            server.says(WENT_ON)
            server.says(harness.READY, ready + 1)
            with server.connect() as c:
                refused = c.command("AUTH", "alice", "a")
                assert "WRONGPASS" in refused.text, refused
                assert c.command("AUTH", "bob", "b") == "OK"
                assert c.command("GET", "key") == b"value"
            assert rule or idle.command("GET", "key") == b"value"
        assert "users whose rules only the new binary supports" in server.read_log()
        write(file, "\n".join(lines) + "\n")
        server.replace(harness.KVSTASH)
        server.process.send_signal(signal.SIGUSR2)
        server.says(successor.TOOK_OVER)


def link_leads_elsewhere(good):
    """Each version has a folder of its own. CLIENT PAUSE goes on in the next one."""
    server = successor.Upgradable()
    os.rename(server.program, server.program + "-1")
    os.symlink("program-1", server.program)
    with server:
        shutil.copy(good, server.program + "-2")
        os.symlink("program-2", server.program + ".new")
        os.rename(server.program + ".new", server.program)
        until = time.time() + (PAUSE_MS - 1) / 1000  # the server counts whole milliseconds
        assert server.command("CLIENT", "PAUSE", str(PAUSE_MS), "WRITE") == "OK"
        server.process.send_signal(signal.SIGUSR2)
        server.says(successor.TOOK_OVER)
        assert server.command("SET", "key", "value") == "OK"
        assert time.time() >= until
        assert server.info("server")["redis_build_id"] == "kvstash-" + successor.NEXT


def end_is_not_forgotten(failing):
    """SIGTERM comes to a new program that fails: the old one ends by it."""
    with successor.Upgradable() as server:
        server.replace(failing)
        server.process.send_signal(signal.SIGUSR2)
        server.says("takes over")
        server.process.send_signal(signal.SIGTERM)
        server.says(WENT_ON)
        harness.wait_for("the end", lambda: not server.is_running())
        server.replace(harness.KVSTASH)
        server.start()


def clients_of_new_places(hanging):
    """The new program had more workers: the old one serves the clients that they had, too."""
    with successor.Upgradable(workers=None) as server:
        server.stop()
        conf = os.path.join(server.dir, "conf")
        server.options = ["--config", conf, "--worker-balance", "even"]
        write(conf, "offload-workers 0\nworkers 1\n")
        server.start()
        write(conf, "offload-workers 0\nworkers 3\n")
        server.replace(hanging)
        server.process.send_signal(signal.SIGUSR2)
        server.says("found and recovered")  # its listeners are open
        clients, workers = [], set()

        def all_workers_have_clients():
            """Until one has started, the others accept for it. Then it has the fewest."""
            clients.append(server.connect())
            workers.add(server.worker_of(clients[-1]))
            return len(clients) >= 50 and workers == {0, 1, 2}

        harness.wait_for("clients at all workers", all_workers_have_clients)
        crashes.expect("SIGSEGV", server.process.pid)
        server.process.send_signal(signal.SIGSEGV)
        server.says(WENT_ON)
        for i, c in enumerate(clients):
            assert c.command("INCR", "key") == i + 1
            c.close()


def address_is_given_up():
    """Who connects to an address that is not in the configuration any more is refused."""
    with successor.Upgradable() as server:
        server.stop()
        conf = os.path.join(server.dir, "conf")
        server.options = ["--config", conf]
        write(conf, "bind 127.0.0.1 127.0.0.2\n")
        server.start()
        with harness.Connection(server.port, address="127.0.0.2") as c:
            assert c.command("PING") == "PONG"
        write(conf, "bind 127.0.0.1\n")
        server.process.send_signal(signal.SIGUSR2)
        server.says(harness.READY, server.read_log().count(harness.READY) + 1)
        try:
            harness.Connection(server.port, address="127.0.0.2").close()
        except ConnectionRefusedError:
            return
        raise AssertionError("127.0.0.2 still listens")


def main():
    with tempfile.TemporaryDirectory() as folder:
        failing, good = os.path.join(folder, "failing"), os.path.join(folder, "good")
        make_failing(failing)
        successor.make(good)
        fails_and_is_mended(failing, good)
        for rule in ("", " -@perilous!"):  # of the default user
            users_of_the_new_program(failing, rule)
        link_leads_elsewhere(good)
        successor.make(failing, CHECK, worker_main="crash", ending_look="no")
        crashes.expect("worker .*" + successor.CRASH, times=successor.CRASHES_MAX)
        end_is_not_forgotten(failing)
        successor.make(failing, CHECK, handover_end="hang")
        clients_of_new_places(failing)
        address_is_given_up()


harness.run(main)
