#!/usr/bin/python3
"""quick_resize.py - workers and region-size change while clients are served: nobody is
disconnected, each INCR counts once, and who is connected is spread anew over the workers. What
cannot be is refused."""
import os
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402

IDLE, BUSY = 60, 6
MB = 1 << 20
REFUSED = "ERR CONFIG SET failed (possibly related to argument '%s') - "


def refused(server, name, value, why):
    reply = server.command("CONFIG", "SET", name, value)
    assert isinstance(reply, harness.Error), (name, value, reply)
    assert reply.text.startswith(REFUSED % name) and why in reply.text, reply
    return reply.text


def spread(server, places):
    lines = server.command("CLIENT", "LIST").decode().splitlines()
    found = [int(line.split("worker=")[1].split()[0]) for line in lines]
    return [found.count(worker) for worker in range(places)]


def even(counts):
    return max(counts) <= 2 * min(counts) + 17


def changes(server, clients, workers, places):
    """By CONFIG SET, until all clients are where they should be."""
    before = [c.command("CLIENT", "ID") for c in clients]
    evenly = server.command("CONFIG", "GET", "worker-balance")[1] == b"even"
    assert clients[0].command("CONFIG", "SET", "workers", workers) == "OK"
    harness.wait_for(
        "%d workers serve" % workers,
        lambda: server.info("server")["workers"] == str(workers)
        and not sum(spread(server, places)[workers:])
        and (not evenly or even(spread(server, places)[:workers])),
    )
    assert [c.command("CLIENT", "ID") for c in clients] == before


def processes(server):
    return [kind for kind in server.info("processes") if kind.startswith("worker")]


def rests(server, clients):
    """Workers beyond the number end, behind an upgrade too; nobody who connects is left to them."""
    for upgrade in (False, True):
        if upgrade:
            took = server.read_log().count(successor.TOOK_OVER)
            server.process.send_signal(signal.SIGUSR2)
            server.says(successor.TOOK_OVER, took + 1)
        harness.wait_for("three workers to end", lambda: processes(server) == ["worker0"])
        for _ in range(200):
            with server.connect() as c:
                assert c.command("PING") == "PONG"
    changes(server, clients, 3, 4)
    harness.wait_for("three workers", lambda: len(processes(server)) == 3)
    assert server.info()["process_restarts"] == "0", "none of them has died"


def workers_change(server):
    clients = [server.connect() for _ in range(IDLE)]
    for i, c in enumerate(clients):
        assert c.command("SELECT", i % 16) == "OK"
        assert c.command("CLIENT", "SETNAME", "client%d" % i) == "OK"
    counters = [successor.Counter(server, i) for i in range(BUSY)]
    for c in counters:
        c.start()
    changes(server, clients, 4, 4)  # two places more
    server.says(successor.TOOK_OVER)
    changes(server, clients, 1, 4)
    changes(server, clients, 3, 4)
    assert server.read_log().count(successor.TOOK_OVER) == 1, "places that are there are enough"
    changes(server, clients, 1, 4)
    rests(server, clients)
    with server.connect() as listener:  # its worker stays for it
        listener.command("SUBSCRIBE", "news")
        assert clients[0].command("CONFIG", "SET", "workers", 1) == "OK"
        time.sleep(0.5)
        assert clients[0].command("PUBLISH", "news", "one") == 1
        assert listener.read()[-1] == b"one"
    for i, c in enumerate(clients):
        assert c.command("CLIENT", "GETNAME") == b"client%d" % i
        assert " db=%d " % (i % 16) in c.command("CLIENT", "INFO").decode()
        c.close()
    successor.check(counters, server)
    why = refused(server, "workers", 100, "the region was made with room for ")
    assert server.command("CONFIG", "GET", "workers") == [b"workers", b"1"], why
    refused(server, "workers", 0, "give a number")


def file_says(server, conf, text):
    with open(conf, "w", encoding="ascii") as f:
        f.write(text)
    took = server.read_log().count(successor.TOOK_OVER)
    server.process.send_signal(signal.SIGUSR2)
    server.says(successor.TOOK_OVER, took + 1)


def by_file(server, conf):
    """What CONFIG REWRITE wrote, and an edited file, count from the next program on."""
    with server.connect() as c:
        c.command("SET", "key", "value")
        assert c.command("CONFIG", "SET", "workers", 2) == "OK"
        server.says(successor.TOOK_OVER)
        assert c.command("CONFIG", "REWRITE") == "OK"
        with open(conf, encoding="ascii") as f:
            assert "workers 2" in f.read()
        file_says(server, conf, "workers 5\nregion-size 700mb\n")
        assert server.info("server")["workers"] == "5"
        limit = 700 * MB
        harness.wait_for("the size", lambda: abs(room(server) - limit) < 4 * MB)
        file_says(server, conf, "workers 2\nregion-size 600mb\n")
        assert server.info("server")["workers"] == "2"
        assert c.command("GET", "key") == b"value"


def room(server):
    return int(server.info("memory")["region_bytes"])


def fill(client, mb):
    return client.command("DEBUG", "POPULATE", mb * 1000, "key", 1000)


def size_changes(server):
    """Smaller as soon as the data have moved out of the last part, larger at once."""
    with server.connect() as c:
        assert fill(c, 120) == "OK"
        why = refused(server, "region-size", "100mb", "the data need at least ")
        assert 120 <= int(why.split("at least ")[1].split("mb")[0]) <= 180, why
        before = c.command("CONFIG", "GET", "region-size")
        assert c.command("CONFIG", "SET", "region-size", why.split("at least ")[1]) == "OK"
        info = server.info("memory")
        assert int(info["maxmemory_effective"]) > int(info["used_memory"]), why
        assert c.command("CONFIG", "SET", *before) == "OK"
        refused(server, "region-size", "1000000gb", "there are only ")
        for first in range(0, 120000, 3000):  # what is left lies everywhere
            gone = ["key:%d" % i for i in range(first, first + 3000) if i % 3]
            assert c.command("DEL", *gone) == 2000
        assert c.command("CONFIG", "SET", "region-size", "100mb") == "OK"
        harness.wait_for("the region shrinks", lambda: room(server) < 101 * MB)
        assert c.command("DBSIZE") == 40000
        assert c.command("STRLEN", "key:3") == 1000
        assert "OOM" in fill(c, 120).text
        assert c.command("CONFIG", "SET", "region-size", "300mb") == "OK"
        assert fill(c, 120) == "OK"


def shrinks_after_a_rest():
    """Free memory between the keys has gone back to the system before the size changes."""
    with harness.Kvstash(region_size=128 * MB) as server, server.connect() as c:
        assert fill(c, 60) == "OK"
        for first in range(0, 59900, 2995):
            assert c.command("DEL", *("key:%d" % i for i in range(first, first + 2995))) == 2995
        harness.wait_for("the memory goes back",
                         lambda: int(server.info("memory")["region_committed_bytes"]) < 22 * MB)
        assert c.command("CONFIG", "SET", "region-size", "40mb") == "OK"
        harness.wait_for("the region shrinks", lambda: room(server) < 41 * MB)
        assert c.command("DBSIZE") == 100


def moves_after_a_rest():
    """The same with many keys, all of which lie beyond the new size."""
    with harness.Kvstash(region_size=256 * MB) as server, server.connect() as c:
        assert c.command("DEBUG", "POPULATE", 50000, "key", 4000) == "OK"
        for first in range(0, 40000, 2000):
            assert c.command("DEL", *("key:%d" % i for i in range(first, first + 2000))) == 2000
        digest = c.command("DEBUG", "DIGEST")
        harness.wait_for("the memory goes back",
                         lambda: int(server.info("memory")["region_committed_bytes"]) < 60 * MB)
        assert c.command("CONFIG", "SET", "region-size", "128mb") == "OK"
        harness.wait_for("the region shrinks", lambda: room(server) < 129 * MB)
        assert c.command("DEBUG", "DIGEST") == digest


def after_a_crash(server):
    """A region serves as many workers as the start says."""
    server.command("SET", "key", "value")
    for workers in (1, 4):
        server.kill_everything()
        server.options[-1] = str(workers)
        server.start()
        assert server.info("server")["workers"] == str(workers)
        assert server.command("GET", "key") == b"value"


def small_region(folder):
    """It has no offload workers, so the next program's control page is smaller, but has room for
    all places that the program before had."""
    other = os.path.join(folder, "other")
    successor.make(other)
    with successor.Upgradable(workers=4, region_size=128 * MB) as server:
        server.spread_clients()
        clients = [server.connect() for _ in range(IDLE)]
        assert clients[0].command("CONFIG", "SET", "workers", 2) == "OK"
        server.upgrade(other)
        for i, c in enumerate(clients):
            assert c.command("INCR", "key") == i + 1
            c.close()
        assert server.info()["process_restarts"] == "0"


def main():
    with tempfile.TemporaryDirectory() as folder:
        small_region(folder)
    shrinks_after_a_rest()
    moves_after_a_rest()
    with successor.Upgradable(workers=2) as server:
        size_changes(server)
        workers_change(server)
    with successor.Upgradable("--worker-balance", "even", workers=2) as server:
        workers_change(server)
    with successor.Upgradable(workers=None, region_size=None) as server:
        server.stop()
        conf = os.path.join(server.dir, "conf")
        with open(conf, "w", encoding="ascii") as f:
            f.write("workers 1\nregion-size 500mb\n")
        server.options = ["--config", conf]
        server.start()
        by_file(server, conf)
        server.options += ["--workers", "2"]
        after_a_crash(server)


harness.run(main)
