"""long.py - how long other clients wait while one runs a command over very many elements.

Each command that can be long, as the command table says, runs beside three clients: GET and SET of
other keys, in all shards, and a write to the key that the command uses. Each asks again and again,
in a process of its own. What else the machine does makes them wait as well: so they are looked at
just before, too, while nobody runs anything long, and that wait is taken off before the goal is
judged. A command near the goal runs three times, and the medians count. Some of the commands run
again in a transaction, with the append-only file, with a replica, whose clients are asked too, and
while the process that runs them is killed.

The section `long` has 500,000 elements, or as many as KVSTASH_ELEMENTS says. `long-10m` has ten
million. To end within half an hour it has some commands of each kind, and no other server."""
import contextlib
import multiprocessing
import os
import signal
import socket
import statistics
import subprocess
import time

import harness
import servers

GOAL_MS = 50
CLEAR_MS = GOAL_MS / 2  # a command below that runs once,
RUNS = 3  # any other one so often
PAUSE_S = 0.001  # between two requests of a client
SETTLE_S = 0.05  # what a command has left behind is cleared away
QUIET_S = 0.1  # the others are looked at for so long at least while nothing runs
OTHERS = 256  # keys of others: some lie in each shard
AT_ONCE = 8  # requests of a client, so that it soon comes to each shard

SIZE = int(os.environ.get("KVSTASH_ELEMENTS", 500000))
MOST = "{most}"  # four fifths of the elements
# What is sent; the first words of some change data that are made for them.
REQUESTS = {
    "copy": "COPY set{a} copy{a} REPLACE", "dump": "DUMP set{a}", "keys": "KEYS nothing*",
    "rename": "RENAME copy{a} copyb", "renamenx": "RENAMENX copy{a} copyb", "get": "GET string{a}",
    "move": "MOVE copy{a} 1",
    "scan": "SCAN 0 COUNT 100000000 MATCH nothing", "sort": "SORT set{a} LIMIT 0 10",
    "sort_ro": "SORT_RO set{a} LIMIT 0 10", "smembers": "SMEMBERS set{a}",
    "sdiff": "SDIFF set{a} few{a}", "sdiffcard": "SDIFFCARD 2 set{a} few{a}",
    "sdiffstore": "SDIFFSTORE to{a} set{a} few{a}", "sinter": "SINTER set{a} set{a}",
    "sintercard": "SINTERCARD 2 set{a} set{a}", "sinterstore": "SINTERSTORE to{a} set{a} set{a}",
    "sunion": "SUNION set{a} few{a}", "sunioncard": "SUNIONCARD 2 set{a} few{a}",
    "sunionstore": "SUNIONSTORE to{a} set{a} few{a}", "srandmember": "SRANDMEMBER set{a} " + MOST,
    "spop": "SPOP copy{a} " + MOST, "sscan": "SSCAN set{a} 0 COUNT 100000000 MATCH nothing",
    "hgetall": "HGETALL hash{a}", "hkeys": "HKEYS hash{a}", "hvals": "HVALS hash{a}",
    "hrandfield": "HRANDFIELD hash{a} " + MOST,
    "hscan": "HSCAN hash{a} 0 COUNT 100000000 MATCH nothing",
    "lrange": "LRANGE list{a} 0 -1", "lpos": "LPOS list{a} none", "lrem": "LREM list{a} 0 none",
    "linsert": "LINSERT list{a} BEFORE none x", "lpop": "LPOP copy{a} " + MOST,
    "rpop": "RPOP copy{a} " + MOST, "bitcount": "BITCOUNT string{a}",
    "bitop": "BITOP NOT to{a} string{a}", "bitpos": "BITPOS string{a} 1",
    "lcs": "LCS text1{a} text2{a} LEN", "xrange": "XRANGE stream{a} - +",
    "xrevrange": "XREVRANGE stream{a} + -",
    "zrange": "ZRANGE zset{a} 0 -1", "zrevrange": "ZREVRANGE zset{a} 0 -1",
    "zrangebyscore": "ZRANGEBYSCORE zset{a} -inf +inf",
    "zrevrangebyscore": "ZREVRANGEBYSCORE zset{a} +inf -inf",
    "zrangebylex": "ZRANGEBYLEX zset{a} - +", "zrevrangebylex": "ZREVRANGEBYLEX zset{a} + -",
    "zrangestore": "ZRANGESTORE to{a} zset{a} 0 -1", "zdiff": "ZDIFF 2 zset{a} few{a}",
    "zdiffstore": "ZDIFFSTORE to{a} 2 zset{a} few{a}", "zinter": "ZINTER 2 zset{a} zset{a}",
    "zintercard": "ZINTERCARD 2 zset{a} zset{a}",
    "zinterstore": "ZINTERSTORE to{a} 2 zset{a} zset{a}", "zunion": "ZUNION 2 zset{a} few{a}",
    "zunionstore": "ZUNIONSTORE to{a} 2 zset{a} few{a}",
    "zrandmember": "ZRANDMEMBER zset{a} " + MOST, "zpopmin": "ZPOPMIN copy{a} " + MOST,
    "zpopmax": "ZPOPMAX copy{a} " + MOST,
    "zscan": "ZSCAN zset{a} 0 COUNT 100000000 MATCH nothing",
    "xread": "XREAD STREAMS stream{a} 0",
    "xreadgroup": "XREADGROUP GROUP g c NOACK STREAMS stream{a} >",
    "geosearch": "GEOSEARCH zset{a} FROMLONLAT -179 -85 BYRADIUS 40000 km",
    "geosearchstore": "GEOSEARCHSTORE to{a} zset{a} FROMLONLAT -179 -85 BYRADIUS 40000 km",
    "georadius": "GEORADIUS zset{a} -179 -85 40000 km",
    "georadius_ro": "GEORADIUS_RO zset{a} -179 -85 40000 km",
    "georadiusbymember": "GEORADIUSBYMEMBER zset{a} 1 40000 km",
    "georadiusbymember_ro": "GEORADIUSBYMEMBER_RO zset{a} 1 40000 km",
    "vrandmember": "VRANDMEMBER vectors{a} " + MOST, "vrange": "VRANGE vectors{a} - +",
    "vsim": "VSIM vectors{a} ELE 1 TRUTH COUNT " + MOST,
    "zremrangebyrank": "ZREMRANGEBYRANK copy{a} 1 -2",
    "zremrangebyscore": "ZREMRANGEBYSCORE copy{a} 1 " + MOST,
    "zremrangebylex": "ZREMRANGEBYLEX copy{a} - [4",
    "lmpop": "LMPOP 1 copy{a} LEFT COUNT " + MOST, "zmpop": "ZMPOP 1 copy{a} MIN COUNT " + MOST,
    "blmpop": "BLMPOP 1 1 copy{a} LEFT COUNT " + MOST,
    "bzmpop": "BZMPOP 1 1 copy{a} MIN COUNT " + MOST,
    "getdel": "GETDEL copy{a}", "getex": "GETEX copy{a} EX 10000", "getset": "GETSET copy{a} x",
    "getrange": "GETRANGE string{a} 1 -1", "substr": "SUBSTR string{a} 1 -1",
    "mget": "MGET string{a} text1{a}", "digest": "DIGEST string{a}",
    "xpending": "XPENDING stream{a} g - + " + MOST,
    "xinfo|stream": "XINFO STREAM stream{a} FULL COUNT 0",
    "memory|usage": "MEMORY USAGE zset{a} SAMPLES 0",
}
JSON = {
    "arrappend": "copy{a} $..tags 1", "arrindex": "doc{a} $..tags 1", "arrlen": "doc{a} $..tags",
    "arrinsert": "copy{a} $..tags 0 1", "arrpop": "copy{a} $..tags", "clear": "copy{a} $..tags",
    "arrtrim": "copy{a} $..tags 0 0", "debug|memory": "doc{a} $..tags", "del": "copy{a} $..tags",
    "forget": "copy{a} $..tags", "get": "doc{a}", "merge": 'copy{a} $.items[*] {"n":null}',
    "mget": "doc{a} $", "mset": "copy{a} $..n 2", "numincrby": "copy{a} $..n 1",
    "nummultby": "copy{a} $..n 2", "numpowby": "copy{a} $..n 2", "objkeys": "doc{a} $..*",
    "objlen": "doc{a} $..*", "resp": "doc{a}", "set": "copy{a} $..n 2",
    "strappend": 'copy{a} $..name "x"', "strlen": "doc{a} $..name", "toggle": "copy{a} $..old",
    "type": "doc{a} $..*",
}
REQUESTS.update({"json." + name: "JSON.%s %s" % (name.upper().replace("|", " "), arguments)
                 for name, arguments in JSON.items()})
# The table's commands say nothing of these. A script has no blanks: the words are split there.
SCRIPT = "return(function(i)while(i<%s)do--[[]]i=i+1;%send;return(i);end)(0) 1 set{a}"
OTHER_REQUESTS = {
    "EVAL without commands": "EVAL_RO " + SCRIPT % ("1e7", ""),
    "EVAL that reads": "EVAL_RO " + SCRIPT % ("1e5", "redis.call('SISMEMBER',KEYS[1],i);"),
    "EVAL that writes": "EVAL " + SCRIPT % ("1e5", "redis.call('SETRANGE','text{a}',i%9,'x');"),
    "SORT with BY and GET": "SORT set{a} BY key:* GET key:* LIMIT 0 10",
    "SUNION of 100 keys": "SUNION set{a} " + " ".join("few%d{a}" % i for i in range(100)),
    "LREM of elements that lie far apart": "LREM copy{a} 0 x",
    "XTRIM": "XTRIM copy{a} MAXLEN 1", "SET with GET": "SET copy{a} x GET",
}
OF_EACH_KIND = ("keys", "smembers", "hgetall", "lrange", "xrange", "zunion", "sort", "get", "copy",
                "sunionstore", "zunionstore", "spop", "zremrangebyrank", "json.set", "lpop", "lrem",
                "xreadgroup")
# What copy{a} is a copy of, by the first of these beginnings that the request has.
COPIED = {
    "REN": "set{a}", "GET": "string{a}", "SET": "string{a}", "BL": "list{a}", "BZ": "zset{a}",
    "S": "set{a}", "L": "list{a}", "R": "list{a}", "Z": "zset{a}", "J": "doc{a}", "X": "stream{a}",
    "MOVE": "set{a}",
}
ITEM = '{"n":%d,"name":"item","tags":["red","large"],"old":true}'
DIMENSIONS = 32


def long_commands():
    """By the command table."""
    program = os.path.join(servers.BUILD, "tests", "bench", "long_commands")
    names = subprocess.run([program], capture_output=True, text=True, check=True).stdout.split()
    missing = [name for name in names if name not in REQUESTS]
    assert not missing, "long.py has no request for %s" % ", ".join(missing)
    return names


def fill(both, size, vectors=True):
    """The same data for each server."""
    text = min(size // 50, 10000)  # LCS needs memory for the product of two lengths
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(server.connect(timeout=600)) for server in both]

        def send(requests):
            data = b"".join(harness.encode(*request) for request in requests)
            for c in connections:
                c.send_raw(data)
            for c in connections:
                for _ in requests:
                    c.read()

        for begin in range(0, size, 1000):
            some = range(begin, begin + 1000)
            pairs = [x for i in some for x in (i, i)]
            send([["SADD", "set{a}", *some], ["RPUSH", "list{a}", *some],
                  ["HSET", "hash{a}", *pairs], ["ZADD", "zset{a}", *pairs],
                  ["MSET", *(x for i in some for x in ("key:%d" % i, i * 7919 % size))],
                  *(["XADD", "stream{a}", "%d-1" % (i + 1), "f", "v"] for i in some)])
        send([["SADD", "few{a}", "x"],
              ["SETRANGE", "string{a}", min(size * 200, 500000000), "x"],
              ["SET", "text1{a}", "1" * text], ["SET", "text2{a}", "2" * text],
              ["JSON.SET", "doc{a}", "$", '{"items":[%s]}' % ",".join(
                  ITEM % i for i in range(size // 10))]])
        for begin in range(0, size // 20 if vectors else 0, 1000):
            send([["VADD", "vectors{a}", "VALUES", DIMENSIONS,
                   *(i * d % 97 for d in range(1, DIMENSIONS + 1)), i]
                  for i in range(begin, begin + 1000)])


class Others:
    """Clients that ask again and again until the with-block ends."""

    def __init__(self, server, only_read=False):
        self.server = server
        asked = [("GET", "b{n}"), ("SET", "b{n}", "v"), ("PERSIST", "{key}")]
        if only_read:  # at a replica
            asked = [("GET", "b{n}"), ("GET", "b{n}"), ("EXISTS", "{key}")]
        self.key = multiprocessing.Array("c", 64)  # that of the long command
        self.ending = multiprocessing.Value("b")
        self.busy = multiprocessing.Value("b")  # they rest while nobody looks at them
        self.longest = [multiprocessing.Value("d") for _ in asked]
        self.turns = [multiprocessing.Value("Q") for _ in asked]
        self.processes = [multiprocessing.Process(target=self.ask, args=(i, command), daemon=True)
                          for i, command in enumerate(asked)]

    def __enter__(self):
        for process in self.processes:
            process.start()
        return self

    def __exit__(self, *_):
        self.ending.value = 1
        for process in self.processes:
            process.join()

    def ask(self, i, command):
        """One client, in its process."""
        longest, turns = self.longest[i], self.turns[i]
        with self.server.connect(timeout=600) as c:
            while not self.ending.value:
                time.sleep(PAUSE_S)
                if not self.busy.value:
                    continue
                key, turn = self.key.value.decode() or "b", turns.value * AT_ONCE
                requests = [[word.replace("{n}", str((turn + j) % OTHERS)).replace("{key}", key)
                             for word in command] for j in range(AT_ONCE)]
                begin = time.monotonic()
                c.pipeline(requests)
                took_ms = (time.monotonic() - begin) * 1000
                with longest.get_lock():
                    longest.value = max(longest.value, took_ms)
                turns.value += 1

    @contextlib.contextmanager
    def looked_at(self):
        """Yields a list, which has the longest wait of each client in the block at its end."""
        waits = []
        for value in self.longest:
            value.value = 0
        self.busy.value = 1
        yield waits
        before = [value.value for value in self.turns]
        while any(now.value == then for now, then in zip(self.turns, before)):
            assert all(process.is_alive() for process in self.processes)
            time.sleep(PAUSE_S)
        self.busy.value = 0
        waits += [value.value for value in self.longest]


def key_of(request):
    """The first one; KEYS and SCAN have none."""
    return next((word for word in request.split() if word.endswith("{a}")), "b")


def prepare(c, request):
    """Data that the command changes are made for it."""
    if request.startswith("X"):
        c.command("XGROUP", "DESTROY", "stream{a}", "g")
        c.command("XGROUP", "CREATE", "stream{a}", "g", 0)
    if request.startswith("XPENDING"):
        c.send("XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream{a}", ">")
        read_all(c)
    if "copy{a}" in request and not request.startswith("COPY"):
        c.command("DEL", "copyb")
        source = next(key for begin, key in COPIED.items() if request.startswith(begin))
        c.command("COPY", source, "copy{a}", "REPLACE")
    if request.startswith("MOVE"):
        c.pipeline([["SELECT", 1], ["DEL", "copy{a}"], ["SELECT", 0]])
    if request.startswith("LREM copy"):
        c.pipeline([["LPUSH", "copy{a}", "x"], ["RPUSH", "copy{a}", "x"]])


def kill_offload_workers(server):
    time.sleep(0.02)
    for name, process in server.info("processes").items():
        if name.startswith("worker") and name != "worker0":
            os.kill(int(process.split("pid=")[1].split(",")[0]), signal.SIGKILL)


def read_all(c):
    """The whole reply, however large, without a look at it."""
    c.send("PING")
    end = b""
    while not end.endswith(b"+PONG\r\n"):
        end = end[-7:] + c.sock.recv(1 << 20)


def run_once(others, request, quiet_s, server=None, in_multi=False, meanwhile=None):
    """Milliseconds: the longest wait of others, the same while nobody runs the command, the wait of
    who writes to its key, its time. server: where it runs, if the others are a replica's."""
    server = server or others.server
    others.key.value = key_of(request).encode()
    with server.connect(timeout=600) as c:
        prepare(c, request)
        if in_multi:
            c.pipeline([["MULTI"], request.split()])
        time.sleep(SETTLE_S)
        with others.looked_at() as quiet:
            time.sleep(quiet_s)
        with others.looked_at() as waits:
            begin = time.monotonic()
            c.send(*(["EXEC"] if in_multi else request.split()))
            if meanwhile:
                meanwhile(server)
            first = c.sock.recv(1, socket.MSG_PEEK)
            took = (time.monotonic() - begin) * 1000
            if first == b"-":
                raise AssertionError("%s: %s" % (request, c.read()))
            read_all(c)
            if server != others.server:  # it runs there, too
                c.command("WAIT", 1, 60000)
    return max(waits[:2]), max(quiet[:2]), waits[2], took


def measure(others, request, **how):
    """Medians of run_once."""
    runs = [run_once(others, request, QUIET_S, **how)]
    while runs[0][0] > CLEAR_MS and len(runs) < RUNS:
        runs.append(run_once(others, request, max(QUIET_S, runs[0][3] / 1000), **how))
    return [statistics.median(column) for column in zip(*runs)]


class Table:
    """Of the rows that are wanted, each told as it comes."""

    def __init__(self, out, size):
        self.out, self.size = out, size
        out.add_columns("nobody runs it", "who writes to its key", "it takes")

    def row(self, what, request, ours, theirs=None, **how):
        if not self.out.wants(what):
            return
        request = request.replace(MOST, str(self.size * 4 // 5))
        waits, quiet, writer, took = measure(ours, request, **how)
        peer = theirs and run_once(theirs, request, 0)[0]
        self.out.row(what, "ms", waits, peer, goal=GOAL_MS, judged=max(0, waits - quiet),
                     more=(quiet, writer, took))
        self.out.show()


def knows(server, name):
    return server.command("COMMAND", "INFO", name) != [None]


def commands(table, names, ours, theirs):
    for name in names:
        peer = theirs if theirs and knows(theirs.server, name) else None
        table.row(name.upper().replace("|", " "), REQUESTS[name], ours, peer)


def circumstances(table, ours, theirs):
    """What else may come together with a long command."""
    some = [(name, REQUESTS[name.lower()]) for name in ("SMEMBERS", "SORT", "SUNIONSTORE")]
    for what, request in OTHER_REQUESTS.items():
        table.row(what, request, ours, theirs)
    for name, request in some:
        table.row(name + " in MULTI", request, ours, theirs, in_multi=True)
        table.row(name + ", its process dies", request, ours, meanwhile=kill_offload_workers)
    server = ours.server
    if any(table.out.wants(name + " with the append-only file") for name, _ in some):
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        harness.wait_for("the append-only file", lambda: (
            server.info("persistence")["kvstash_aof_state"] == "on"), servers.RUN_S)
    for name, request in some:
        table.row(name + " with the append-only file", request, ours)
    if not any(table.out.wants(name + " with a follower") for name, _ in some):
        return
    with servers.Kvstash("--replicaof", "127.0.0.1 %d" % server.port, cores="0,1",
                         region_size=region_bytes(table.size)) as replica:
        harness.wait_for("the follower has all", lambda: (
            replica.info("replication")["master_link_status"] == "up"), servers.RUN_S)
        with Others(replica, only_read=True) as replicas:
            for name, request in some:
                table.row(name + " with a follower", request, ours)
                table.row(name + ", clients of a follower", request, replicas, server=server)


def region_bytes(size):
    return max(4 << 30, size * 1000)


def run_all(out, size, names, with_peer):
    out.note("One client runs a command over %d elements; the slowest GET or SET of others "
             "meanwhile, one worker" % size)
    with contextlib.ExitStack() as stack:
        both = [stack.enter_context(servers.Kvstash(cores="0,1", region_size=region_bytes(size)))]
        if with_peer:
            both.append(stack.enter_context(servers.Redis(cores="0,1")))
        fill(both, size, vectors="vsim" in names)
        others = stack.enter_context(Others(both[0]))
        peers = stack.enter_context(Others(both[1])) if with_peer else None
        table = Table(out, size)
        commands(table, names, others, peers)
        circumstances(table, others, peers)


def run(out, short):
    run_all(out, 100000 if short else SIZE, long_commands(), with_peer=True)


def run_10m(out, short):
    run_all(out, 100000 if short else 10000000, OF_EACH_KIND, with_peer=False)
