"""filled.py - filling servers, and what memory that takes."""
import time

import servers

RESTED_S = 5  # memory that stood still so long is kvstash's at rest: surplus goes back after 3 s
RESTED_MAX_S = 30
SETTLE_S = 1.0  # a server's housekeeping after a fill, before its memory is read


def fill(keys, *instances, test="fill", **options):
    more = [x for name, value in options.items() for x in ("--" + name, value)]
    for server in instances:
        pipeline = 100 if options.get("data", 0) < 10000 else 1
        servers.load(server, "-t", test, "-k", keys, "-P", pipeline, *more)


def settled(server, rested_s):
    """All memory of the server, used_memory, and what it holds in reserve, once nothing of it has
    changed for so long."""
    last, since, end = None, time.monotonic(), time.monotonic() + RESTED_MAX_S
    while time.monotonic() - since < rested_s and time.monotonic() < end:
        info = server.info("memory")
        free = int(info.get("region_free_bytes", 0))
        now = (servers.memory_bytes(server), int(info["used_memory"]), free)
        if last is None or abs(now[0] - last[0]) > 1 << 20:
            since = time.monotonic()
        last = now
        time.sleep(0.2)
    return last


def bytes_a_key(server, rested_s, keys, test, **options):
    """Growth by a fill over the number of keys: of all memory, of used_memory, of the reserve."""
    with server:
        empty = settled(server, rested_s)  # what the start needed has gone back
        fill(keys, server, test=test, **options)
        full = settled(server, rested_s)
        return [(b - a) / keys for a, b in zip(empty, full)]
