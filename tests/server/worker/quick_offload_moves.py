#!/usr/bin/python3
"""quick_offload_moves.py - a connection that goes to an offload worker and back keeps its requests
and its session, can be closed on its way, and does not disturb what the worker is running."""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_group  # noqa: E402
import workers  # noqa: E402
from workers import has_answer  # noqa: E402

ELEMENTS = 12000
LONG = ("LPOS", "list", "none")
TRIES = 5  # to reach a state that a busy machine may let pass


@contextlib.contextmanager
def stopped(pid):
    """Between two turns. The master may end it meanwhile: then a successor does its work."""
    harness.wait_for("it sleeps", lambda: harness.state_of(pid) in "SZX")
    with contextlib.suppress(ProcessLookupError):
        harness.suspend(pid)
    try:
        harness.wait_for("it stands still",
                         lambda: harness.is_gone(pid) or harness.state_of(pid) == "T")
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def listed(asker, number):
    """The client's fields in CLIENT LIST; none if it is not there."""
    line = asker.command("CLIENT", "LIST", "ID", number).decode()
    return dict(field.split("=", 1) for field in line.split())


@contextlib.contextmanager
def on_its_way(server, c, number, *requests):
    """The client sends a long command, and the offload worker does not take it yet."""
    with server.connect() as asker:
        workers.have_offload_worker(server, 1, *LONG)
        with stopped(workers.of(asker, 1)[0]):
            c.send_raw(b"".join(harness.encode(*request) for request in requests))
            harness.wait_for("it has left", lambda: has_answer(c) or
                             not listed(asker, number).get("events"))
            yield


def is_busy(reply):
    return isinstance(reply, harness.Error) and reply.text.startswith("BUSY ")


def begin_script(script, other):
    """It has written, and runs on in the worker of both: it is busy before it counts as slow."""
    script.send("EVAL", "redis.call('SET', KEYS[1], 1) while true do end", 1, "half")
    harness.wait_for("the script", lambda: is_busy(other.command("PING")))


def undo_script(script, other):
    assert other.command("SCRIPT", "KILL") == "OK"
    assert "Script killed" in script.read().text
    assert script.command("GET", "half") is None


def comes_back_beside_a_script(server):
    """Its session is made anew in the midst of the script's transaction, which stays open. An
    offload worker keeps the connection if it sees that the worker is busy."""
    assert server.command("CONFIG", "SET", "busy-reply-threshold", 1) == "OK"
    for _ in range(TRIES):
        with server.connect() as c, server.connect() as script, server.connect() as other:
            assert c.command("CLIENT", "SETINFO", "LIB-NAME", "mine") == "OK"
            assert c.command("CLIENT", "CAPA", "redirect") == "OK"
            with on_its_way(server, c, c.command("CLIENT", "ID"), LONG):
                begin_script(script, other)
            c.read()  # BUSY if the script has the list's shard
            came_back = is_busy(c.command("PING"))
            undo_script(script, other)
            assert b" lib-name=mine " in c.command("CLIENT", "INFO")
        if came_back:
            break
    assert server.command("CONFIG", "SET", "busy-reply-threshold", 5000) == "OK"


def exec_waits_beside_a_script(server):
    """ACL DELUSER waits for all workers. Its EXEC comes again when the script has ended."""
    assert server.command("CONFIG", "SET", "busy-reply-threshold", 1) == "OK"
    with server.connect() as c, server.connect() as script, server.connect() as other:
        assert c.command("ACL", "SETUSER", "brief") == "OK"
        workers.have_offload_worker(server, 1, *LONG)
        with stopped(workers.of(other, 1)[0]):
            assert c.pipeline([["MULTI"], ["ACL", "DELUSER", "brief"]]) == ["OK", "QUEUED"]
            c.send("EXEC")
            harness.wait_for("it has acted", lambda: b"brief" not in other.command("ACL", "USERS"))
            begin_script(script, other)
            for _ in range(20):  # each is a turn of the loop, in which EXEC may be tried
                assert is_busy(other.command("PING"))
            undo_script(script, other)
        assert c.read() == [1]
    assert server.command("CONFIG", "SET", "busy-reply-threshold", 5000) == "OK"


def empty_lines_are_passed_over(server):
    """Also where a read ends with them and the beginning of a request. Otherwise the next worker
    begins so many bytes too early, and takes the end of a value for a command."""
    request = harness.encode("SET", "text", "INCR z")
    workers.have_offload_worker(server, 1, *LONG)
    with server.connect() as asker:
        for dies in False, True:
            with server.connect() as c:
                c.send_raw(b"PING\r\n" + b"\r\n" * 4 + request[:1])
                assert c.read() == "PONG"
                c.send_raw(request[1:] + (b"EC" if dies else harness.encode(*LONG) + b"EC"))
                assert c.read() == "OK"
                if dies:
                    workers.end(asker, 0)
                else:
                    assert c.read() is None
                c.send_raw(b"HO end\r\n")
                assert c.read() == b"end"
            assert asker.command("GET", "z") is None


def empty_lines_answer_nothing(server):
    """A client that has sent some behind BLPOP still waits when its worker has died."""
    with server.connect() as c, server.connect() as other:
        for rest in b"", b"PI":
            c.send_raw(harness.encode("BLPOP", "queue", 0) + b"\r\n" + rest)
            harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
            workers.end(other, 0)
            assert other.command("RPUSH", "queue", "x") == 1
            assert c.read() == [b"queue", b"x"]
        c.send_raw(b"NG\r\n")
        assert c.read() == "PONG"


def all_that_was_read_runs(server):
    """The client has closed, so replies cannot be sent: between long commands, and between the
    parts of a long pipeline."""
    count = ("INCR", "count")
    workers.have_offload_worker(server, 1, *LONG)
    with server.connect() as other:
        for requests in [count, LONG, count], [LONG, LONG, LONG, count], [count] * 1000:
            assert other.command("SET", "count", 0) == "OK"
            with server.connect() as c:
                assert c.command("PING") == "PONG"
                with stopped(workers.of(other, 0)[0]):
                    c.send_raw(b"".join(harness.encode(*request) for request in requests))
                    c.close()
            harness.wait_for("its last request", lambda all_=requests.count(count):
                             int(other.command("GET", "count")) == all_)
        harness.wait_for("its end", lambda: b"connected_clients:1\r" in other.command("INFO"))


def killed_on_its_way(server):
    """Each filter finds it, and only it. In MULTI its session lies in another place."""
    assert server.command("ACL", "SETUSER", "u", "on", "nopass", "~*", "+@all") == "OK"
    for in_multi in False, True:
        for word in "ID", "ADDR", "USER", "NAME", "LIB-NAME", "TYPE":
            with server.connect() as c, server.connect() as admin, server.connect() as other:
                assert c.pipeline([["AUTH", "u", "x"], ["CLIENT", "SETNAME", "me"],
                                   ["CLIENT", "SETINFO", "LIB-NAME", "mine"]]) == ["OK"] * 3
                number = c.command("CLIENT", "ID")
                if in_multi:
                    assert c.pipeline([["MULTI"], LONG]) == ["OK", "QUEUED"]
                value = {"ID": [number], "ADDR": ["%s:%d" % c.sock.getsockname()], "USER": ["u"],
                         "NAME": ["me"], "LIB-NAME": ["mine"], "TYPE": ["normal", "ID", number]}
                with on_its_way(server, c, number, ("EXEC",) if in_multi else LONG):
                    assert admin.command("CLIENT", "KILL", "ID", number, "NAME", "another") == 0
                    admin.send("CLIENT", "KILL", word, *value[word])  # may wait for all workers
                    assert other.command("PING") == other.command("PING") == "PONG"
                assert admin.read() == 1, (word, in_multi)
                c.read_to_end()


def last_command_comes_back(server):
    """Also a subcommand, and one that the configuration has renamed."""
    cases = {"lpos": [LONG], "exec": [["MULTI"], LONG, ["EXEC"]], "sort_ro": [["ORDERED", "list"]],
             "json.debug|memory": [["JSON.DEBUG", "MEMORY", "doc", "$"]]}
    workers.have_offload_worker(server, 1, *LONG)
    with server.connect() as c, server.connect() as asker:
        assert c.command("JSON.SET", "doc", "$", [0] * ELEMENTS) == "OK"
        number = c.command("CLIENT", "ID")
        for name, requests in cases.items():
            assert not isinstance(c.pipeline(requests)[-1], harness.Error)
            harness.wait_for(name, lambda expected=("0", name): expected == tuple(
                map(listed(asker, number).get, ("worker", "cmd"))), 30)


def listed_on_its_way(server):
    """In the order of the ids, and with the command for which it moves."""
    with server.connect() as c, server.connect() as asker:
        assert c.command("CLIENT", "SETNAME", "me") == "OK"
        number = c.command("CLIENT", "ID")
        with on_its_way(server, c, number, LONG):
            fields = listed(asker, number)
            lines = asker.command("CLIENT", "LIST").splitlines()
        assert fields.get("name") == "me", fields
        assert fields["events"] or fields["cmd"] == "lpos", fields
        ids = [int(line.split()[0].removeprefix(b"id=")) for line in lines]
        assert number in ids and ids == sorted(ids), ids
        assert c.read() is None


def listed_with_a_long_name(server):
    with server.connect() as c, server.connect() as asker:
        assert c.command("CLIENT", "SETNAME", "n" * 5000) == "OK"
        number = c.command("CLIENT", "ID")
        name = listed(asker, number)["name"]
        with on_its_way(server, c, number, LONG):
            fields = listed(asker, number)
        assert fields.get("name") == name, fields
        assert c.read() is None


def loses_its_user_on_its_way(server):
    assert server.command("ACL", "SETUSER", "u", "on", "nopass", "~*", "+@all") == "OK"
    with server.connect() as c, server.connect() as admin, server.connect() as other:
        assert c.command("AUTH", "u", "x") == "OK"
        with on_its_way(server, c, c.command("CLIENT", "ID"), LONG):
            admin.send("ACL", "DELUSER", "u")
            harness.wait_for("he is gone", lambda: b"u" not in other.command("ACL", "USERS"))
        assert admin.read() == 1
        c.read_to_end()


def traces_go_along(server):
    """CLIENT TRACE holds for the same requests as without a move. The slow log tells."""
    def trace(how, number):
        return "CLIENT", "TRACE", how, "00-%032x-00f067aa0ba902b7-01" % number

    def long(name):
        return "LPOS", "list", name

    requests = [trace("CONNECTION", 1), long("a"), ("GET", "b"), trace("CONNECTION", 2), long("c"),
                ("CLIENT", "TRACE", "OFF"), long("d"), trace("NEXT", 3), long("e"), ("GET", "f"),
                trace("NEXT", 4), ("GET", "g"), long("h")]
    workers.have_offload_worker(server, 1, *LONG)
    with server.connect() as c:
        c.pipeline([["CONFIG", "SET", "slowlog-log-slower-than", 0], ["SLOWLOG", "RESET"]])
        c.pipeline(requests)
        traces = {entry[3][-1].decode(): int(entry[7] or b"0", 16)
                  for entry in c.command("SLOWLOG", "GET", -1, "TRACE")
                  if entry[3][0] in (b"GET", b"LPOS")}
        assert traces == {"a": 1, "b": 1, "c": 2, "d": 0, "e": 3, "f": 0, "g": 4, "h": 0}, traces
        assert c.command("CONFIG", "SET", "slowlog-log-slower-than", 10000) == "OK"


def counts_after_replies(server, c):
    """An offload worker publishes its counts behind a reply, and before the next request."""
    assert c.command("PING") == "PONG"
    stats = server.info("stats")
    return int(stats["keyspace_hits"]), int(stats["keyspace_misses"])


def looks_count_once(server):
    """Each request finds two keys and misses one. It begins anew in the offload worker; the script
    there again for keys that it has not named."""
    script = """redis.call('GET', 'text') redis.call('GET', 'none')
                redis.call('LPOS', 'list', 'none')
                for i = 1, 8 do redis.call('SET', 'key' .. i, 1) end"""
    ways = ([["EVAL", script, 0]], [["MGET", "text", "none", "large"]],
            [["GET", "text"], ["GET", "none"], LONG],
            [["MULTI"], ["GET", "text"], ["GET", "none"], LONG, ["EXEC"]])
    with server.connect() as c, server.connect() as listener:
        c.pipeline([["SET", "text", 1], ["SETRANGE", "large", 11 << 20, "x"],
                    ["CONFIG", "SET", "notify-keyspace-events", "Em"]])
        listener.command("SUBSCRIBE", "__keyevent@0__:keymiss")
        for requests in ways:
            workers.have_offload_worker(server, 1, *LONG)
            assert c.command(*LONG) is None
            before = counts_after_replies(server, c)
            assert not any(isinstance(reply, harness.Error) for reply in c.pipeline(requests))
            assert c.command("GET", "last") is None
            missed = []
            while b"last" not in missed:
                missed.append(listener.read()[2])
            assert missed == [b"none", b"last"], (requests, missed)
            after = counts_after_replies(server, c)
            assert after == (before[0] + 2, before[1] + 2), (requests, before, after)
        c.pipeline([["CONFIG", "SET", "notify-keyspace-events", ""], ["DEL", "large"]])


@contextlib.contextmanager
def primary_of_two():
    """Of a group that votes: other primaries keep their clients when they begin to follow."""
    primary, other = members = [replica_group.Member("kvstash") for _ in range(2)]
    replica_group.vote(members)
    try:
        primary.start(None, "--workers", "1", "--offload-workers", "1", "--region-size", "512mb")
        other.start(primary)
        harness.wait_for("it leads", lambda: replica_group.leads(primary))
        replica_group.wait_for_lease(primary)
        yield primary, other.port
    finally:
        for member in members:
            member.end()


def is_closed(c):
    """Its long command may have been answered before."""
    try:
        c.read()
        c.command("PING")
    except (EOFError, ConnectionError):
        return True
    return False


def closed_on_its_way_by_a_new_role():
    """A primary that begins to follow closes its clients in the order of their ids, except the one
    that has told it to follow."""
    with primary_of_two() as (server, other_port):
        assert server.command("RPUSH", "list", *range(ELEMENTS)) == ELEMENTS
        with server.connect() as c, server.connect() as admin:
            number = c.command("CLIENT", "ID")
            with on_its_way(server, c, number, LONG), server.connect() as last:
                assert last.command("CLIENT", "ID") > number
                assert admin.command("REPLICAOF", "127.0.0.1", other_port) == "OK"
                last.read_to_end()
            assert is_closed(c)
            assert admin.command("CLIENT", "ID") > number


def main():
    with harness.Kvstash("--offload-workers", "1", "--script-kill-rollback", "yes",
                         "--rename-command", "SORT_RO", "ORDERED", workers=1) as server:
        assert server.command("RPUSH", "list", *range(ELEMENTS)) == ELEMENTS
        harness.case(comes_back_beside_a_script, server)
        harness.case(exec_waits_beside_a_script, server)
        harness.case(empty_lines_are_passed_over, server)
        harness.case(empty_lines_answer_nothing, server)
        harness.case(all_that_was_read_runs, server)
        harness.case(killed_on_its_way, server)
        harness.case(last_command_comes_back, server)
        harness.case(listed_on_its_way, server)
        harness.case(listed_with_a_long_name, server)
        harness.case(loses_its_user_on_its_way, server)
        harness.case(traces_go_along, server)
        harness.case(looks_count_once, server)
    harness.case(closed_on_its_way_by_a_new_role)


harness.run(main)
