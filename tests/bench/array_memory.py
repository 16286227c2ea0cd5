"""Memory of dense, sparse and ring arrays at rest, for each element. The peer must be Redis 8.8."""
from collections.abc import Callable, Iterator

import filled
import harness
import servers

BATCH = 5000  # elements of a command
GAP = 1000  # between the indexes of a sparse array
GOAL = 1.1
CONTENTS: dict[str, Callable[[int], bytes]] = {
    "timestamps": lambda i: b"%d" % (1700000000000 + i),
    "8 to 64 bytes": lambda i: (b"m%d" % i).ljust(8 + i * i % 4099 % 57, b"x"),
}


def requests(kind: str, content: str, count: int) -> Iterator[bytes]:
    """The first one is repeated, since encoding each would take longer than all else."""
    values = list(map(CONTENTS[content], range(BATCH)))
    if kind == "dense":
        yield from [harness.encode("ARINSERT", "k", *values)] * (count // BATCH)
    elif kind == "ring":  # twice around, with other lengths the second time
        for turn in values, values[::-1]:
            yield from [harness.encode("ARRING", "k", count, *turn)] * (count // BATCH)
    elif kind == "sparse":
        pairs = (w for i, value in enumerate(values) for w in ("#####%07d" % (i * GAP), value))
        request = harness.encode("ARMSET", "k", *pairs)
        yield from (request.replace(b"#####", b"%05d" % n) for n in range(count // BATCH))
    else:
        script = "for i = 2, #ARGV do redis.call('ARSET', ARGV[1] .. i, 0, ARGV[i]) end return 1"
        yield from (harness.encode("EVAL", script, 0, "key:%d:" % n, *values)
                    for n in range(count // BATCH))


def bytes_an_element(server: harness.Server, rested_s: float, kind: str, content: str,
                     count: int) -> list[float]:
    """The growth of real memory, and that of used_memory."""
    with server:
        empty = filled.settled(server, rested_s)
        with server.connect() as c:
            for request in requests(kind, content, count):
                c.send_raw(request)
                assert isinstance(reply := c.read(), int), reply
        full = filled.settled(server, rested_s)
    return [(full[i] - empty[i]) / count for i in (0, 1)]


def run(out, short: bool) -> None:
    with servers.Redis() as peer:
        if peer.command("ARLEN", "k") != 0:
            print("skipped: arrays, which the peer lacks; name Redis 8.8 with --peer")
            return
    shapes = [(kind, content, count) for count in ((10**6,) if short else (10**6, 10**7))
              for kind in ("dense", "sparse", "ring") for content in CONTENTS]
    for shape in [("keys of one element", "timestamps", 300000), *shapes]:
        ours = bytes_an_element(servers.Kvstash(), filled.RESTED_S, *shape)
        theirs = bytes_an_element(servers.Redis(), filled.SETTLE_S, *shape)
        out.row("%s, %s, %d, in all" % shape, "bytes", ours[0], theirs[0], ratio_goal=GOAL)
        out.row("%s, %s, %d, used" % shape, "bytes", ours[1], theirs[1])
