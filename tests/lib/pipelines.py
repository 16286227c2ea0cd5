"""pipelines.py - large pipelines, clients that are late to read their replies, and the server's
work for them. A pipeline consists of units, each of which writes a value and reads it back."""
import contextlib
import os
import socket
from typing import NamedTuple

import harness
from harness import encode

VALUE_BYTES = 2000
UNITS = 8000  # 16 MB each way, which is more than the buffers of two sockets hold
CHUNK = 64 << 10
SCRIPT = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('GET', KEYS[1])"


def bulk(value):
    return b"$%d\r\n%b\r\n" % (len(value), value)


# Each kind returns the requests of one unit, and their replies.
def plain(value):
    return encode("SET", "k", value) + encode("GET", "k"), b"+OK\r\n" + bulk(value)


def transactions(value):
    return (encode("MULTI") + plain(value)[0] + encode("EXEC"),
            b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n" + plain(value)[1])


def scripts(value):
    return encode("EVAL", SCRIPT, 1, "k", value), bulk(value)


def blocking_pops(value):
    return (encode("RPUSH", "list", value) + encode("BLPOP", "list", 0),
            b":1\r\n*2\r\n" + bulk(b"list") + bulk(value))


KINDS = plain, transactions, scripts, blocking_pops


def make(kind, units):
    """The requests and the replies of a pipeline. No two units have the same value."""
    pairs = [kind(b"%0*d" % (VALUE_BYTES, n)) for n in range(units)]
    return b"".join(pair[0] for pair in pairs), b"".join(pair[1] for pair in pairs)


def expect(c, replies):
    """Reads exactly these bytes."""
    at = 0
    while at < len(replies):
        data = c.sock.recv(min(len(replies) - at, 1 << 20))
        assert data, "the connection ended after %d of %d bytes" % (at, len(replies))
        assert replies.startswith(data, at), "wrong bytes from %d on: %.80r" % (at, data)
        at += len(data)


def half_close(c):
    socket.socket.shutdown(c.sock, socket.SHUT_WR)  # that of an SSLSocket would stop decrypting


def let_server_look(server):
    """Waits until the server has gone through enough turns to have seen all that was sent."""
    with server.connect() as asker:
        for _ in range(20):
            asker.command("PING")


def send_and_see_it_run(server, c, requests):
    """The last request has no reply, and leaves a mark that another client can see."""
    server.command("DEL", "mark")
    c.send_raw(requests)
    c.send_raw(encode("CLIENT", "REPLY", "SKIP") + encode("SET", "mark", 1))
    harness.wait_for("the end of the pipeline", lambda: server.command("EXISTS", "mark") == 1)


# Each client sends the requests, and checks the replies.
def sends_all_first(_, c, requests, replies):
    c.send_raw(requests)
    expect(c, replies)


def reads_slowly(_, c, requests, replies):
    """It reads a quarter as fast as it sends."""
    read = 0
    for at in range(0, len(requests), CHUNK):
        c.send_raw(requests[at:at + CHUNK])
        expect(c, replies[read:read + CHUNK // 4])
        read += CHUNK // 4
    expect(c, replies[read:])


def stops_reading(server, c, requests, replies):
    """It reads the first replies, and leaves when the rest has run."""
    c.send_raw(requests[:2 * CHUNK])
    expect(c, replies[:CHUNK])
    send_and_see_it_run(server, c, requests[2 * CHUNK:])


def half_closes(server, c, requests, replies):
    send_and_see_it_run(server, c, requests)
    half_close(c)
    let_server_look(server)
    expect(c, replies)
    assert c.read_to_end() == b""


CLIENTS = sends_all_first, reads_slowly, stops_reading, half_closes


class Work(NamedTuple):
    turns: int  # of the workers' loops; a parked command needs one for each try
    pauses: int  # how often a client had to let others go first
    user_s: float  # without the kernel's time, because the price of a new page varies twentyfold


def work_so_far(server):
    info = server.info("stats", "waits")
    pauses = info["wait_output"].split(",")[0].removeprefix("count=")
    ticks = 0
    for pid in harness.children_of(server.process.pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
                open("/proc/%d/stat" % pid, encoding="ascii") as f:  # an offload worker may end
            ticks += int(f.read().rsplit(")", 1)[1].split()[11])
    return Work(int(info["eventloop_cycles"]), int(pauses), ticks / os.sysconf("SC_CLK_TCK"))


def run(server, connect, client, pipeline):
    """Returns the server's work for the pipeline."""
    before = work_so_far(server)
    with connect() as c:
        # With SO_RCVBUF, Linux may drop segments of a full socket, and their acknowledgements with
        # them. A client that is blocked in sending then waits for ever.
        client(server, c, *pipeline)
        work = Work(*(b - a for a, b in zip(before, work_so_far(server))))
    assert work.pauses <= len(pipeline[1]) >> 22, "more than one pause for 4 MB: %s" % (work,)
    return work
