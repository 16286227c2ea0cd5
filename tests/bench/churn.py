"""churn.py - scripts/bench churn: memory held for each byte that lives, after values have come and
gone, and what a client waits meanwhile.

A byte lives if it is of a key or of its present value. What an empty server takes is not
counted."""
import itertools
import random

import filled
import servers

SEED = 1
PIPELINE = 200  # commands on their way at once
KEY = b"key:%012d"  # as kvstash-benchmark has them
KEY_BYTES = 16
SIZES = (10, 500)
SMALL, LARGE, GROUP = 400, 4000, 10  # so many small values make way for a large one
SMALL_BYTES = 5 << 30  # of them all
REGION = 16 << 30  # small values leave their spans late: for a while both kinds need room
VALUE = b"v" * LARGE
GATHERS = ("--activedefrag", "yes", "--active-defrag-ignore-bytes", "1mb",
           "--active-defrag-threshold-lower", "1", "--active-defrag-cycle-min", "10",
           "--shards", "16")
SETTLED_S = 20  # longer than the longest pause between walks
READS = ("-t", "get", "-c", 4, "--rate", 1000)


def send(c, commands):
    """Each is its words, whose reply is one line."""
    commands = iter(commands)
    while some := list(itertools.islice(commands, PIPELINE)):
        c.send_raw(b"".join(
            b"*%d\r\n%b" % (len(words), b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words))
            for words in some))
        lines = len(some)
        while lines > 0:
            reply = c.sock.recv(1 << 16)
            assert b"-" not in reply, reply[:200]
            lines -= reply.count(b"\n")


def overwritten(server, c, keys):
    """All keys get values of random sizes, and others twice again, in another order each time.
    Returns the bytes that live then."""
    rng, order, size = random.Random(SEED), list(range(keys)), [0] * keys
    for _ in range(3):
        for key in order:
            size[key] = rng.randint(*SIZES)
        send(c, ((b"SET", KEY % key, VALUE[:size[key]]) for key in order))
        rng.shuffle(order)
    return sum(size) + keys * KEY_BYTES


def small_to_large(server, c, keys):
    """Small values make way for large ones, as many at a time as take the room of one."""
    filled.fill(keys, server, data=SMALL)
    order = list(range(keys))
    random.Random(SEED).shuffle(order)
    groups = [order[at:at + GROUP] for at in range(0, keys - GROUP, GROUP)]
    send(c, (words for i, group in enumerate(groups)
             for words in ((b"DEL", *(KEY % key for key in group)),
                           (b"SET", KEY % (keys + i), VALUE))))
    left = keys - GROUP * len(groups)
    return len(groups) * (LARGE + KEY_BYTES) + left * (SMALL + KEY_BYTES)


def after(server, keys, change):
    """What is held for each byte that lives after a change, with and without what is in reserve for
    keys to come; the longest wait, and p99.9."""
    with server, server.connect() as c:
        empty, _, reserve = filled.settled(server, filled.SETTLE_S)
        with servers.load_meanwhile(server, "-k", keys, *READS) as reads:
            live = change(server, c, keys)
            held, _, more = filled.settled(server, SETTLED_S)
        return [(held - empty) / live, (held - empty - more + reserve) / live,
                reads["max_us"] / 1000, reads["p999_us"] / 1000]


def churn(out, short):
    keys = 200000 if short else 1000000
    small = SMALL_BYTES // SMALL // (50 if short else 1)
    out.note("%d keys with values of %d to %d bytes, each written three times; %d values of %d "
             "bytes, of which %d at a time make way for one of %d. kv-stash with %s. Beside it 1000"
             " GETs a second"
             % (keys, *SIZES, small, SMALL, GROUP, LARGE, " ".join(GATHERS)))
    for what, n, change in (("values overwritten", keys, overwritten),
                            ("small values to large", small, small_to_large)):
        ours = after(servers.Kvstash(*GATHERS, region_size=REGION), n, change)
        theirs = after(servers.Redis("--save", ""), n, change)
        out.row(what + ": held for each byte that lives", "bytes", ours[0], theirs[0], goal=1.15)
        out.row(what + ": the same without reserves", "bytes", ours[1], theirs[1])
        out.row(what + ": longest wait for a GET", "ms", ours[2], theirs[2])
        out.row(what + ": p99.9 of GETs", "ms", ours[3], theirs[3])
