#!/usr/bin/python3
"""test_waiting_several.py [ROUNDS] - clients that wait for several keys, of which one transaction
changes several; and changes that must not run a waiting client's command. The clients get what
Redis gives them."""
import contextlib
import os
import random
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def execute(c, *lines):
    return c.pipeline([["MULTI"], *map(str.split, lines), ["EXEC"]])[-1]


@contextlib.contextmanager
def waiting(server, *lines):
    """Clients that have begun to wait with these commands, in this order."""
    def wait_for(count):
        harness.wait_for("%d clients wait" % count,
                         lambda: int(server.info("clients")["blocked_clients"]) == count)

    with contextlib.ExitStack() as stack:
        clients = []
        for line in lines:
            clients.append(stack.enter_context(server.connect(greets=False)))
            clients[-1].id = clients[-1].command("CLIENT", "ID")
            clients[-1].send(*line.split())
            wait_for(len(clients))
        yield clients
    wait_for(0)


def ids(reply):
    return [(key.decode(), [entry[0].decode() for entry in entries]) for key, entries in reply]


def a_read_gets_all_streams(server, c):
    c.pipeline([("XGROUP", "CREATE", key, "g", "$", "MKSTREAM") for key in "abc"])
    with waiting(server, "XREAD BLOCK 0 STREAMS a b c $ $ $",
                 "XREAD MAXCOUNT 3 BLOCK 0 STREAMS c b a $ $ $",
                 "XREAD COUNT 5 BLOCK 0 STREAMS a c + 0",
                 "XREADGROUP GROUP g ann COUNT 1 BLOCK 0 STREAMS a c > >",
                 "XREADGROUP GROUP g bob BLOCK 0 STREAMS c b a > > >") as readers:
        execute(c, *("XADD %s %d-0 f v" % (key, n) for key in "ca" for n in (1, 2)))
        both = ["1-0", "2-0"]
        assert [ids(reader.read()) for reader in readers] == [
            [("a", both), ("c", both)], [("c", both), ("a", ["1-0"])],
            [("a", ["2-0"]), ("c", both)], [("a", ["1-0"]), ("c", ["1-0"])],
            [("c", ["2-0"]), ("a", ["2-0"])]]


def late_clients_take_from_their_first_key(server, c):
    """The server groups the waits of a key by client only as far as it must."""
    with waiting(server, *["BZPOPMIN a 0"] * 20, *["BLPOP a b 0"] * 3) as clients:
        execute(c, "RPUSH b 1 2", "RPUSH a 3")
        assert [late.read() for late in clients[20:]] == [[b"a", b"3"], [b"b", b"1"], [b"b", b"2"]]


def an_error_delivers_nothing(server, c):
    c.pipeline([("XGROUP", "CREATE", key, "g", "$", "MKSTREAM") for key in "ab"])
    with waiting(server, "XREADGROUP GROUP g ann BLOCK 0 STREAMS a b > >") as (reader,):
        execute(c, "XADD a 1-0 f v", "XGROUP DESTROY b g")
        assert reader.read().text.startswith("NOGROUP")
    assert c.command("XPENDING", "a", "g")[0] == 0


def an_earlier_key_of_another_type_is_an_error(server, c):
    """As in Redis, whose pop runs again from its first key. A later key does not matter."""
    with waiting(server, "BLPOP a b 0", "BLPOP b a 0") as (early, late):
        execute(c, "SET a text", "RPUSH b 1 2")
        assert early.read().text.startswith("WRONGTYPE")
        assert late.read() == [b"b", b"1"]
    assert c.command("LRANGE", "b", 0, -1) == [b"2"]


def an_element_comes_back_to_a_served_key(server, c):
    with waiting(server, "BLMOVE a b LEFT LEFT 0", "BLMOVE b a LEFT LEFT 0", "BLPOP a 0") as all3:
        c.command("RPUSH", "a", "x")
        assert [client.read() for client in all3] == [b"x", b"x", [b"a", b"x"]]


def nobody_runs_in_vain(server, c):
    """A reader's command sets the time at which its consumer was seen."""
    def seen():
        stream = c.command("XINFO", "STREAM", "s", "FULL")
        idle_group = stream[stream.index(b"groups") + 1][1]
        consumer = idle_group[idle_group.index(b"consumers") + 1][0]
        return consumer[consumer.index(b"seen-time") + 1]

    execute(c, *("XADD s %d-0 f v" % n for n in range(1, 6)), "XGROUP CREATE s busy 0",
            "XGROUP CREATE s idle $")
    with waiting(server, "XREADGROUP GROUP idle ann BLOCK 0 STREAMS s >") as (reader,):
        before = seen()
        time.sleep(0.01)  # the clock moves on
        for line in ("XREADGROUP GROUP busy bob STREAMS s >", "XACK s busy 1-0", "XDEL s 1-0",
                     "XCLAIM s busy eve 0 2-0", "XAUTOCLAIM s busy eve 0 0", "XTRIM s MAXLEN 3",
                     "XACKDEL s busy IDS 1 3-0", "XGROUP CREATE s third $", "EXPIRE s 1000",
                     "PERSIST s", "XGROUP DELCONSUMER s busy eve"):
            assert not isinstance(c.command(*line.split()), harness.Error), line
            assert seen() == before, line
        c.command("XGROUP", "SETID", "s", "idle", "4-0")
        assert ids(reader.read()) == [("s", ["5-0"])]


def watchers_behind_waiting_clients_are_marked(server, c):
    with waiting(server, "BZPOPMIN a 0"), server.connect() as watcher:
        watcher.command("WATCH", "a")
        c.command("SET", "a", "1")
        assert execute(watcher, "PING") is None


# ---- beside Redis ----

def draw_wait(rng, number):
    def some(kind):
        return ["%s%d" % (kind, i) for i in rng.sample(range(4), rng.randint(1, 4))]

    lists, sets, streams = some("l"), some("z"), some("s")
    count = rng.choice(["", "COUNT 1", "COUNT 2"])
    return rng.choice([
        "%s %s 0" % (rng.choice(["BLPOP", "BRPOP"]), " ".join(lists)),
        "BLMPOP 0 %d %s LEFT %s" % (len(lists), " ".join(lists), count),
        "BLMOVE l%d l%d LEFT RIGHT 0" % (rng.randrange(4), rng.randrange(4)),
        "BZPOPMAX %s 0" % " ".join(sets),
        "BZMPOP 0 %d %s MIN %s" % (len(sets), " ".join(sets), count),
        "XREAD %s BLOCK 0 STREAMS %s" % (
            count, " ".join(streams + [rng.choice(["$", "+", "0", "2-0"]) for _ in streams])),
        "XREADGROUP GROUP g%d c%d %s BLOCK 0 STREAMS %s" % (
            rng.randrange(2), number, count, " ".join(streams + [">"] * len(streams)))])


def draw_write(rng, number):
    i, j = rng.randrange(4), rng.randrange(4)
    usual = ["RPUSH l%d a%d b%d" % (i, number, number), "LPUSH l%d c%d" % (i, number),
             "ZADD z%d %d m%d" % (i, number, number), *["XADD s%d %d-0 f v" % (i, number)] * 2]
    rare = ["LPOP l%d" % i, "DEL l%d z%d" % (i, j), "LMOVE l%d l%d LEFT LEFT" % (i, j),
            "DEL s%d" % i, "XGROUP DESTROY s%d g%d" % (i, j % 2), "EXPIRE s%d 1000" % i,
            "SET l%d text" % i, "SET z%d text" % i, "SET s%d text" % i]
    return rng.choice(rare if rng.random() < 0.1 else usual)


def outcome(server, waits, writes):
    with server.connect() as c:
        c.command("FLUSHALL")
        execute(c, *("XGROUP CREATE s%d g%d $ MKSTREAM" % (i, g) for i in range(4) for g in (0, 1)))
        with waiting(server, *waits) as clients:
            execute(c, *writes)
            c.pipeline([("CLIENT", "UNBLOCK", client.id) for client in clients])
            replies = [client.read() for client in clients]
        return replies, c.pipeline([("LRANGE", "l%d" % i, 0, -1) for i in range(4)] +
                                   [("ZRANGE", "z%d" % i, 0, -1) for i in range(4)])


def random_cases_as_in_redis(server, redis, rounds):
    for _ in range(rounds):
        waits = [draw_wait(random, n) for n in range(random.choice([1, 2, 4, 6, 40]))]
        writes = [draw_write(random, n + 1) for n in range(random.randint(2, 10))]
        ours, theirs = outcome(server, waits, writes), outcome(redis, waits, writes)
        assert ours == theirs, "%s\n%s\nhere:  %s\nRedis: %s" % (waits, writes, ours, theirs)


def main():
    server = harness.Kvstash()
    server.announced = None  # the default version: Redis 7.0 serves from one key
    with server:
        server.spread_clients()
        for case in (a_read_gets_all_streams, an_error_delivers_nothing,
                     an_element_comes_back_to_a_served_key, nobody_runs_in_vain,
                     late_clients_take_from_their_first_key,
                     an_earlier_key_of_another_type_is_an_error,
                     watchers_behind_waiting_clients_are_marked):
            with server.connect(timeout=30) as c:
                c.command("FLUSHALL")
                case(server, c)
        if not os.environ.get("REDIS88"):
            print("skipped: REDIS88 does not name redis-server 8.8, so no random cases run")
            return
        with harness.Redis(program=os.environ["REDIS88"]) as redis:
            random_cases_as_in_redis(server, redis, harness.number(60))


harness.run(main)
