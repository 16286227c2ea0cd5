"""Real memory of lists, hashes, sets and sorted sets at rest, for each element."""
import filled
import harness
import servers

KINDS = {"list": "RPUSH", "hash": "HSET", "set": "SADD", "sorted set": "ZADD"}
SMALL, LARGE = 50, 1000000  # elements of a key
BATCH = 1000  # elements of a command, and commands of a pipeline
GOAL = 0.95


def element(kind, content, i):
    value = "member:%d" % i if content == "text" else 1000000 + i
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
        compare(out, "list", "text", 10000, SMALL, SMALL)
        return
    for kind in KINDS:
        for content in ("text", "numbers"):
            compare(out, kind, content, 100000, SMALL, SMALL)
            compare(out, kind, content, 100000, SMALL, 1)
            compare(out, kind, content, 1, LARGE, BATCH)
