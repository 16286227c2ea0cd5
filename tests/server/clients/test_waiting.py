#!/usr/bin/python3
"""Clients that wait for data, on all workers: who came first is served first, by whomever; what is
given on is handed on in the same step; nothing is lost or given twice when a client leaves, when
its time is over, or when a worker dies. Thousands of them cost nothing."""
import os
import select
import signal
import socket
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402
import tls_parts  # noqa: E402


def wait_for_waiting(server, n):
    harness.wait_for("%d clients wait" % n,
                     lambda: server.info("clients")["blocked_clients"] == str(n))


def ask(server, c, *command):
    """Sends a command that will wait, and sees it wait."""
    n = int(server.info("clients")["blocked_clients"])
    c.send(*command)
    wait_for_waiting(server, n + 1)


def served_in_order(server, clients):
    """Across workers, whichever of them the writer is on."""
    for writer in clients:
        waiting = [server.connect() for _ in range(9)]
        for c in waiting:
            ask(server, c, "BLPOP", "other", "l", "0")
        for i in range(0, 9, 3):
            assert writer.command("RPUSH", "l", i, i + 1, i + 2) == 3
            assert writer.command("LLEN", "l") == 0
        for i, c in enumerate(waiting):
            assert c.read() == [b"l", b"%d" % i], i
            c.close()


def chains_are_one_step(server, clients):
    names = ["chain%d" % i for i in range(12)]  # in many shards, in any order of them
    movers = []
    for a, b in zip(names, names[1:]):
        movers.append(server.connect())
        ask(server, movers[-1], "BLMOVE", a, b, "LEFT", "RIGHT", "0")
    last = clients[0]
    ask(server, last, "BRPOP", names[-1], "0")
    assert clients[1].pipeline([["RPUSH", names[0], "x"], ["EXISTS", *names]]) == [1, 0]
    assert last.read() == [names[-1].encode(), b"x"]
    for c in movers:
        assert c.read() == b"x"
        c.close()


def transactions_serve_what_they_leave(server, clients):
    a, b, writer = clients
    ask(server, a, "BLPOP", "l", "0")
    assert writer.pipeline([["MULTI"], ["RPUSH", "l", "1"], ["DEL", "l"], ["EXEC"]])[-1] == [1, 1]
    assert writer.pipeline([["MULTI"], ["RPUSH", "l", "2"], ["LPUSH", "l", "3"], ["LLEN", "l"],
                            ["EXEC"]])[-1] == [1, 2, 2]
    assert a.read() == [b"l", b"3"]
    writer.command("DEL", "l")
    assert b.pipeline([["MULTI"], ["BLPOP", "l", "0"], ["EXEC"]])[-1] == [None]


def streams_are_read_by_all(server, clients):
    a, b, writer = clients
    ask(server, a, "XREAD", "BLOCK", "0", "STREAMS", "none", "s", "0", "$")
    ask(server, b, "XREAD", "BLOCK", "0", "STREAMS", "s", "$")
    writer.command("XADD", "s", "1-1", "f", "v")
    entry = [[b"s", [[b"1-1", [b"f", b"v"]]]]]
    assert a.read() == entry and b.read() == entry
    writer.command("XGROUP", "CREATE", "s", "g", "$")
    for c, name in ((a, "one"), (b, "two")):
        ask(server, c, "XREADGROUP", "GROUP", "g", name, "BLOCK", "0", "STREAMS", "s", ">")
    writer.command("XADD", "s", "2-1", "f", "v")
    assert a.read() == [[b"s", [[b"2-1", [b"f", b"v"]]]]]
    wait_for_waiting(server, 1)
    writer.command("XGROUP", "DESTROY", "s", "g")
    assert b.read().text.startswith("NOGROUP the consumer group this client was blocked on")


def what_follows_waits_too(server, clients):
    a, _, writer = clients
    a.send_raw(harness.encode("ECHO", "1") + harness.encode("BLPOP", "l", "0") +
               harness.encode("ECHO", "2") + harness.encode("BLPOP", "l", "0") +
               harness.encode("ECHO", "3"))
    assert a.read() == b"1"
    wait_for_waiting(server, 1)
    a.send_raw(harness.encode("ECHO", "4"))
    time.sleep(0.05)
    writer.command("RPUSH", "l", "x")
    assert [a.read(), a.read()] == [[b"l", b"x"], b"2"]
    wait_for_waiting(server, 1)
    writer.command("RPUSH", "l", "y")
    assert [a.read(), a.read(), a.read()] == [[b"l", b"y"], b"3", b"4"]


def who_left_gets_nothing(server, clients):
    writer = clients[0]
    for more in ([], ["ECHO", "x"]):  # with something sent behind it the end is seen later
        c = server.connect()
        ask(server, c, "BLPOP", "l", "0")
        if more:
            c.send(*more)
        c.close()
        wait_for_waiting(server, 0)
        assert writer.command("RPUSH", "l", "x") == 1 and writer.command("LPOP", "l") == b"x"


TAKING = (  # what waits, what brings three elements, and how they are looked at
    (["BLPOP", "l", "0"], ["RPUSH", "l", "1", "2", "3"], ["LRANGE", "l", "0", "-1"]),
    (["BRPOP", "l", "0"], ["RPUSH", "l", "1", "2", "3"], ["LRANGE", "l", "0", "-1"]),
    (["BLMPOP", "0", "1", "l", "LEFT", "COUNT", "2"], ["RPUSH", "l", "1", "2", "3"],
     ["LRANGE", "l", "0", "-1"]),
    (["BLMPOP", "0", "1", "l", "RIGHT", "COUNT", "2"], ["RPUSH", "l", "1", "2", "3"],
     ["LRANGE", "l", "0", "-1"]),
    (["BZPOPMIN", "l", "0"], ["ZADD", "l", "0.1", "a", "2", "b", "inf", "c"],
     ["ZRANGE", "l", "0", "-1", "WITHSCORES"]),
    (["BZPOPMAX", "l", "0"], ["ZADD", "l", "0.1", "a", "2", "b", "inf", "c"],
     ["ZRANGE", "l", "0", "-1", "WITHSCORES"]),
    (["BZMPOP", "0", "1", "l", "MAX", "COUNT", "2"],
     ["ZADD", "l", "0.1", "a", "2", "b", "inf", "c"],
     ["ZRANGE", "l", "0", "-1", "WITHSCORES"]))
MOVING = (
    (["BLMOVE", "l", "m", "LEFT", "LEFT", "0"], ["RPUSH", "l", "1", "2", "3"],
     ["LRANGE", "l", "0", "-1"]),
    (["BRPOPLPUSH", "l", "m", "0"], ["RPUSH", "l", "1", "2", "3"], ["LRANGE", "l", "0", "-1"]),
    (["XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"],
     ["XADD", "s", "1-1", "f", "v"], ["XPENDING", "s", "g"]))


WAYS = ("close", "half", "unix", "tls", "killed")  # to leave


def connect(server, leave):
    if leave == "tls":
        return tls_parts.Connection(server.tls_port, server.ca.context())
    if leave == "unix":
        return harness.Connection(path=server.dir + "/socket")
    return server.connect()


def wait_on(server, worker, command, n, leave):
    """n clients of one worker that wait with the command, and can leave in this way."""
    server.spread_clients()
    found = []
    while len(found) < n:
        c = connect(server, leave)
        if server.worker_of(c) != worker:
            c.close()
            continue
        if leave == "resp3":
            c.command("HELLO", "3")
        c.id = c.command("CLIENT", "ID")
        ask(server, c, *command)
        found.append(c)
    return found


def pid_of(server, worker):
    return int(server.info("processes")["worker%d" % worker].split("pid=")[1].split(",")[0])


def stop(pid):
    """The worker is busy with something until it gets SIGCONT."""
    harness.stop_at_rest(pid)


def leave_all(waiting, how, writer):
    for c in waiting:
        if how == "half":
            c.sock.shutdown(socket.SHUT_WR)
        elif how == "killed":
            writer.command("CLIENT", "KILL", "ID", c.id)
        else:
            c.close()


def all_that_came(clients, bring, look):
    """What the key has when nobody takes anything."""
    writer = clients[0]
    writer.command("DEL", "l")
    writer.command(*bring)
    whole = writer.command(*look)
    writer.command("DEL", "l")
    return whole


def gone_from_a_busy_worker(server, clients):
    """Who leaves while his worker is busy is given nothing that comes after it, and what was on
    the way to him comes back."""
    writer, busy = clients[0], pid_of(server, 1)
    writer.command("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
    for command, bring, look in TAKING + MOVING:
        whole = (writer.command(*look) if look[0] == "XPENDING" else
                 all_that_came(clients, bring, look))
        for how in WAYS if command[0] == "BLPOP" else WAYS[:1]:
            waiting = wait_on(server, 1, command, 2, how)
            stop(busy)
            leave_all(waiting, how, writer)
            writer.command(*bring)
            assert writer.command(*look) == whole, (command, how, "at once")
            os.kill(busy, signal.SIGCONT)
            wait_for_waiting(server, 0)
            assert writer.command(*look) == whole, (command, how)
            writer.command("DEL", "l")
            writer.command("XTRIM", "s", "MAXLEN", "0")
            writer.command("XGROUP", "SETID", "s", "g", "$")
            if look[0] == "XPENDING":
                break  # ids only grow
    for command, bring, look in TAKING:
        whole = all_that_came(clients, bring, look)
        for how in (*WAYS[1:], "resp3") if command[0] == "BLPOP" else ("close", "resp3"):
            waiting = wait_on(server, 1, command, 2, how)
            stop(busy)
            writer.command(*bring)
            assert writer.command(*look) != whole, (command, "they are there")
            leave_all(waiting, how, writer)
            os.kill(busy, signal.SIGCONT)
            wait_for_waiting(server, 0)
            harness.wait_for("what %s took is back" % command[0],
                             lambda: writer.command(*look) == whole)  # noqa: B023
            writer.command("DEL", "l")


def time_of(pid):
    """Milliseconds that it has run on a processor."""
    with open("/proc/%d/schedstat" % pid, encoding="ascii") as f:
        return int(f.read().split()[0]) / 1e6


def who_left_is_no_fault(server, clients):
    """A client that leaves when it was served, and before its worker sees that, is no warning."""
    writer = clients[0]
    waiting, = wait_on(server, 1, ["BLPOP", "l", "0"], 1, "close")
    pid = pid_of(server, 1)  # now: a new connection may wait for the busy worker
    idle = time_of(pid)
    assert clients[1].command("CLIENT", "TRACKING", "on") == "OK"  # so its script does not move
    clients[1].send("EVAL", "while true do end", "0")
    harness.wait_for("the script runs", lambda: time_of(pid) > idle + 50)
    assert writer.command("RPUSH", "l", "x") == 1 and writer.command("LLEN", "l") == 0
    waiting.close()
    harness.wait_for("the script's end", lambda: writer.command("SCRIPT", "KILL") == "OK")
    assert "Script killed by user" in clients[1].read().text
    assert clients[1].command("CLIENT", "TRACKING", "off") == "OK"
    harness.wait_for("it is back", lambda: writer.command("LPOP", "l") == b"x")
    assert "memory for its messages" not in server.read_log()


def times_end(server, clients):
    a, b, writer = clients
    for seconds in ("0.001", "0.05"):
        begun = time.monotonic()
        assert a.command("BLPOP", "l", seconds) is None
        assert float(seconds) <= time.monotonic() - begun < float(seconds) + harness.WAIT_S
    a.send("BLMOVE", "l", "m", "LEFT", "LEFT", "0.01")
    assert a.read_raw() == b"*-1\r\n"  # not what LMOVE answers
    ask(server, a, "BLPOP", "l", "0")
    number = next(line for line in writer.command("CLIENT", "LIST").decode().splitlines()
                  if "flags=b " in line).split()[0].split("=")[1]
    assert b.command("CLIENT", "UNBLOCK", number, "ERROR") == 1
    assert a.read() == harness.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
    assert b"errorstat_UNBLOCKED:count=1\r\n" in b.command("INFO", "errorstats")
    assert b.command("CLIENT", "UNBLOCK", number) == 0
    ask(server, a, "BLPOP", "l", "0")
    assert b.command("CLIENT", "UNBLOCK", number) == 1 and a.read() is None
    assert writer.command("RPUSH", "l", "x") == 1 and a.command("BLPOP", "l", "0") == [b"l", b"x"]


def races_lose_nothing(server, clients):
    """Times that end while elements come: each is somebody's, once."""
    a, b, writer = clients
    got, put = [], 0
    for turn in range(1500):
        a.send("BLPOP", "l", "0.001")
        b.send("BLPOP", "l", "0.002")
        if turn % 3:
            time.sleep(0.0005 * (turn % 5))
        writer.command("RPUSH", "l", put)
        put += 1
        got += [int(r[1]) for r in (a.read(), b.read()) if r]
    got += [int(v) for v in writer.command("LRANGE", "l", "0", "-1")]
    assert sorted(got) == list(range(put)), "%d of %d" % (len(got), put)
    writer.command("DEL", "l")


def many_cost_nothing(server, clients):
    writer = clients[0]
    many = [server.connect() for _ in range(2000)]
    for i, c in enumerate(many):
        c.send("BLPOP", "many%d" % (i % 1000), "0")
        if i % 1000 == 999:
            wait_for_waiting(server, i + 1)

    def used():
        cpu = server.info("cpu")
        return float(cpu["used_cpu_user"]) + float(cpu["used_cpu_sys"])

    def costs():
        """In two seconds; what came before may be told late."""
        before = used()
        time.sleep(2)
        return used() - before

    harness.wait_for("they cost less than 0.3 s of 2", lambda: costs() < 0.3)
    for c in many[::2]:
        c.close()
    wait_for_waiting(server, len(many) // 2)
    for i in range(1, 1000, 2):
        assert writer.command("RPUSH", "many%d" % i, i) == 1
    for i, c in enumerate(many[1::2]):
        if i < 500:
            assert c.read() == [b"many%d" % (2 * i + 1), b"%d" % (2 * i + 1)]
        c.close()
    wait_for_waiting(server, 0)


XREAD = (["XREAD", "BLOCK", "0", "STREAMS", "s", "$"], ["XADD", "s", "*", "f", "v"], None)


def waits_for(server, c, seconds):
    """Is it seen to wait before its time is over?"""
    n = int(server.info("clients")["blocked_clients"])
    c.send("BLPOP", "l", seconds)
    while server.info("clients")["blocked_clients"] != str(n + 1):
        if select.select([c.sock], [], [], 0)[0]:
            return c.read() is not None
    return True


def loaded_anew(server, clients):
    """Who waits while the data are loaded anew waits on: in the same order, no longer than he
    wanted to, and not at all if the file brings what he waits for."""
    a, b, writer = clients
    writer.command("DEL", "l", "m", "s")
    writer.command("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
    for command, bring, _ in (*TAKING, *MOVING, XREAD):
        bring = ["*" if word == "1-1" else word for word in bring]
        for c in (a, b):
            ask(server, c, *command)
        assert writer.command("DEBUG", "RELOAD") == "OK"
        for _ in range(2):
            writer.command(*bring)
        assert a.read() is not None and b.read() is not None, command
        writer.command("DEL", "l", "m")
    for c in (a, b):
        ask(server, c, "BLPOP", "l", "0")
    writer.command("DEBUG", "RELOAD")
    assert writer.command("RPUSH", "l", 1, 2) == 2
    assert a.read() == [b"l", b"1"] and b.read() == [b"l", b"2"]
    seconds = 3
    while not waits_for(server, a, seconds):  # a busy machine looks too late
        seconds *= 2
    writer.command("DEBUG", "RELOAD")
    assert a.read() is None
    writer.command("RPUSH", "l", "in the file")
    writer.command("SAVE")
    writer.command("DEL", "l")
    ask(server, a, "BLPOP", "l", "0")
    writer.command("DEBUG", "RELOAD", "NOSAVE")
    assert a.read() == [b"l", b"in the file"] and writer.command("EXISTS", "l") == 0


def persister_of(server):
    return int(server.info("processes")["persister"].split("pid=")[1].split(",")[0])


def loader_dies(server, clients):
    """Whatever becomes of it, nobody waits for ever."""
    a, _, writer = clients
    writer.command("DEBUG", "POPULATE", 100000)
    persister = 0
    for delay in (0.02, 0.2, 0.4):
        harness.wait_for("another persister",
                         lambda before=persister: persister_of(server) not in (0, before))
        persister = persister_of(server)
        ask(server, a, "BLPOP", "l", "0")
        writer.send("DEBUG", "RELOAD")
        time.sleep(delay)
        os.kill(persister, signal.SIGKILL)
        assert writer.read() == "OK"
        writer.command("RPUSH", "l", "x")
        got = a.read()
        assert got == [b"l", b"x"] or getattr(got, "text", "").startswith("UNBLOCKED"), got
        writer.command("DEL", "l")
    writer.command("FLUSHALL")


def costs_are_told(servers):
    """The slow log and the histograms have a command that waited once it is served."""
    told = []
    for server in servers:
        with server.connect() as a, server.connect() as writer:
            writer.command("DEL", "l", "m", "s")
            writer.command("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
            writer.command("CONFIG", "SET", "slowlog-log-slower-than", "0")
            writer.command("CONFIG", "RESETSTAT")
            for command, bring, _ in (*TAKING, *MOVING, XREAD):
                writer.command("SLOWLOG", "RESET")
                ask(server, a, *command)
                waiting = [e[3] for e in writer.command("SLOWLOG", "GET", 50)]
                writer.command(*["*" if word == "1-1" else word for word in bring])
                a.read()
                logged = [e[3] for e in writer.command("SLOWLOG", "GET", 50)]
                words = [word.encode() for word in command]
                calls = writer.command("LATENCY", "HISTOGRAM", command[0])[1][1]
                told.append((command, words in waiting, logged.count(words), calls))
                writer.command("DEL", "l", "m")
            writer.command("SLOWLOG", "RESET")
            assert a.command("BLPOP", "l", "0.01") is None
            assert not [e for e in writer.command("SLOWLOG", "GET", 50) if e[3][0] == b"BLPOP"]
            writer.command("CONFIG", "SET", "slowlog-log-slower-than", "10000")
    half = len(told) // 2
    assert told[:half] == told[half:], "%r\nredis: %r" % (told[:half], told[half:])


def death_of_who_waits(server):
    clients = server.connect_all()
    for c in clients:
        ask(server, c, "BLPOP", "l", "0")
    pid = pid_of(server, 0)
    os.kill(pid, signal.SIGKILL)
    harness.wait_for("its successor", lambda: pid_of(server, 0) != pid)
    harness.wait_for("it serves", lambda: ",state=up," in server.info("processes")["worker0"])
    wait_for_waiting(server, len(clients))
    with server.connect() as writer:
        writer.command("RPUSH", "l", "1", "2", "3")
        got = [c.read() for c in clients]
        assert got == [[b"l", b"1"], [b"l", b"2"], [b"l", b"3"]], "the first keeps its place"
    for c in clients:
        c.close()


def flat(reply):
    """All texts in it."""
    return [reply] if isinstance(reply, bytes) else [text for part in reply for text in flat(part)]


def death_on_the_way(server):
    """What a worker has not read when it dies comes back, and its clients get it after all."""
    for command, bring, look in TAKING:
        clients = server.connect_all()
        whole = all_that_came(clients, bring, look)
        waiting = wait_on(server, 1, command, 2, "close")
        pid = pid_of(server, 1)
        stop(pid)
        clients[0].command(*bring)
        assert clients[0].command(*look) != whole, command
        os.kill(pid, signal.SIGKILL)
        taken = [text for c in waiting for text in flat(c.read()[1:])]
        assert sorted(taken + clients[0].command(*look)) == sorted(whole), (command, taken)
        clients[0].command("DEL", "l")
        for c in clients + waiting:
            c.close()


def expired_stream(server):
    """Who finds an expired key leaves nobody of those who wait for it to a later command."""
    with server.connect() as c, server.connect() as waits:
        for i in range(20):
            assert c.command("XGROUP", "CREATE", "s%d" % i, "g", "$", "MKSTREAM") == "OK"
            c.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            ask(server, waits, *"XREADGROUP GROUP g c BLOCK 0 STREAMS".split(), "s%d" % i, ">")
            assert c.command("PEXPIRE", "s%d" % i, 5) == 1
            time.sleep(0.01)
            assert c.command("XLEN", "s%d" % i) == 0
            assert c.command("SET", "x%d" % i, 1) == "OK"
            error = waits.read()
            assert isinstance(error, harness.Error), error
        c.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)


def everybody_dies(server, *programs, workers=(3,)):
    """What was on the way to a client when all processes died is there at the next start, also if
    that is another program's, or has fewer workers."""
    for i, (command, bring, look) in enumerate(TAKING):
        with server.connect() as writer:
            writer.command("DEL", "l")
            server.spread_clients()
            while server.worker_of(writer) == 1:
                writer = server.connect()
            writer.command(*bring)
            whole = writer.command(*look)
            writer.command("DEL", "l")
            waiting = wait_on(server, 1, command, 2, "close")
            stop(pid_of(server, 1))
            writer.command(*bring)
            assert writer.command(*look) != whole, (command, "they are there")
        server.kill_everything()
        del waiting
        if programs:
            server.replace(programs[i % len(programs)])
        for server.workers in workers:
            server.start()
            harness.wait_for("what %s took is back" % command[0],
                             lambda: server.command(*look) == whole)  # noqa: B023
            if server.workers < 3:
                server.kill_everything()


def main():
    server = harness.Kvstash(workers=3)
    server.ca = tls_parts.Authority(os.path.join(server.dir, "ca"))
    server.tls_port = harness.free_port()
    server.ca.issue("server")
    server.options += ["--unixsocket", server.dir + "/socket", "--tls-auth-clients", "no",
                       *server.ca.options(server.tls_port)]
    with server:
        clients = server.connect_all()
        served_in_order(server, clients)
        chains_are_one_step(server, clients)
        transactions_serve_what_they_leave(server, clients)
        streams_are_read_by_all(server, clients)
        what_follows_waits_too(server, clients)
        who_left_gets_nothing(server, clients)
        times_end(server, clients)
        races_lose_nothing(server, clients)
        if harness.MOVES:
            return
        gone_from_a_busy_worker(server, clients)
        who_left_is_no_fault(server, clients)
        many_cost_nothing(server, clients)
        loaded_anew(server, clients)
        loader_dies(server, clients)
        for c in clients:
            c.close()
        with harness.Redis() as redis:
            costs_are_told((server, redis))
        expired_stream(server)
        death_of_who_waits(server)
        death_on_the_way(server)
        everybody_dies(server)
        everybody_dies(server, workers=(1, 3))
    with successor.Upgradable(workers=3) as server:
        other = os.path.join(server.dir, "other")
        successor.make(other)
        everybody_dies(server, other, harness.KVSTASH)


harness.run(main)
