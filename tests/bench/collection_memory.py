"""Real memory of lists, hashes, sets and sorted sets at rest, for each element."""
import filled
import harness
import servers

KINDS = {"list": "RPUSH", "hash": "HSET", "set": "SADD", "sorted set": "ZADD"}
CONTENTS = {
    "short text": lambda i: "member:%d" % i,
    "numbers": lambda i: 1000000 + i,
    "8 to 64 bytes": lambda i: ("m%d" % i).ljust(8 + i * 23 % 57, "x"),
    "40 bytes": lambda i: "m%039d" % i,
    "100 bytes": lambda i: "m%099d" % i,
}
BATCH = 1000  # elements of a command, and commands of a pipeline
# Content, keys, their length, and elements of a command. The region grows in steps of 2 MB, so
# each shape has at least 20 MB.
SHAPES = [
    ("short text", 300000, 5, 5),
    ("short text", 60000, 50, 50),
    ("numbers", 100000, 50, 50),
    ("8 to 64 bytes", 20000, 50, 1),
    ("40 bytes", 10000, 100, 100),
    ("short text", 4000, 500, 500),
    ("100 bytes", 2000, 500, 500),
    ("short text", 3, 1000000, BATCH),
    ("numbers", 5, 1000000, BATCH),
]
GOAL = 0.95


def element(kind, content, i):
    value = CONTENTS[content](i)
    return {"hash": ["field:%d" % i, value], "sorted set": [i, value]}.get(kind, [value])


def fill(server, kind, content, keys, length, step):
    """Builds the keys with `step` elements in each command."""
    with server.connect() as c:
        for first_key in range(0, keys, BATCH):
            batch = range(first_key, min(keys, first_key + BATCH))
            for first in range(0, length, step):
                words = [w for i in range(first, first + step) for w in element(kind, content, i)]
                request = harness.encode(KINDS[kind], "key:#######", *words)
                c.send_raw(b"".join(request.replace(b"#######", b"%07d" % key) for key in batch))
                assert all(c.read() > 0 for _ in batch)


def bytes_an_element(server, rested_s, kind, content, keys, length, step):
    """The growth of real memory, and that of used_memory."""
    with server:
        empty = filled.settled(server, rested_s)  # what the start needed has gone back
        fill(server, kind, content, keys, length, step)
        full = filled.settled(server, rested_s)
    return [(full[i] - empty[i]) / (keys * length) for i in (0, 1)]


def compare(out, *shape):
    ours = bytes_an_element(servers.Kvstash(), filled.RESTED_S, *shape)
    theirs = bytes_an_element(servers.Redis(), filled.SETTLE_S, *shape)
    what = "%s, %s, %d x %d, %d at a time" % shape
    out.row(what + ", in all", "bytes", ours[0], theirs[0], ratio_goal=GOAL)
    out.row(what + ", used", "bytes", ours[1], theirs[1])


def measure(out, short):
    if short:
        compare(out, "list", "short text", 10000, 50, 50)
        return
    for shape in SHAPES:
        for kind in KINDS:
            compare(out, kind, *shape)
