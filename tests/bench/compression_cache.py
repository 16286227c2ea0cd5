"""compression_cache.py - misses of a full cache, with and without compression.

All servers get the same requests in turns, so their LRU clocks run at the same pace."""
import contextlib
import itertools
import random
import time
from typing import NamedTuple

import compression_servers as shared
import harness
import sample_values
import servers

BATCH = 100
SKEW = 0.9  # of Zipf's law
SECONDS = 20  # at least, because LRU clocks tick once a second
DATA_PER_LIMIT = 8  # all values together are so many times maxmemory
REQUESTS_PER_KEY = 1.5


class Result(NamedTuple):
    miss_ratio: float  # in the second half of the requests
    keys: int
    peak_bytes: int


def _look_aside(c: harness.Connection, numbers: list[int], values: list[bytes]) -> int:
    """Reads these keys, and stores those that are missing. Returns the misses."""
    replies = c.pipeline([("GET", b"cached:%09d" % n) for n in numbers])
    missed = set()
    for n, reply in zip(numbers, replies):
        if reply is None:
            missed.add(n)
        else:
            assert reply == values[n % len(values)], f"key {n} has a wrong value: {reply!r:.200}"
    shared.write(c, [(b"SET", b"cached:%09d" % n, values[n % len(values)]) for n in sorted(missed)])
    return len(missed)


def _requests(values: list[bytes], limit_bytes: int) -> list[int]:
    keys = DATA_PER_LIMIT * limit_bytes * len(values) // sum(map(len, values))
    weights = list(itertools.accumulate(rank ** -SKEW for rank in range(1, keys + 1)))
    return random.Random(1).choices(range(keys), cum_weights=weights,
                                    k=int(keys * REQUESTS_PER_KEY))


def measure(contenders: list[shared.Contender], halves: shared.Halves,
            strings: list[sample_values.Command], limit_bytes: int) -> list[Result]:
    values = [command[2] for command in strings]
    random.Random(1).shuffle(values)
    requests = _requests(values, limit_bytes)
    batches = [requests[at:at + BATCH] for at in range(0, len(requests), BATCH)]
    counted = range(len(batches) // 2, len(batches))
    misses, peaks = [0] * len(contenders), [0] * len(contenders)
    with contextlib.ExitStack() as stack:
        caches = [stack.enter_context(shared.started(c, halves)) for c in contenders]
        for contender, cache in zip(contenders, caches):
            shared.configure(cache, "maxmemory", limit_bytes, "maxmemory-policy", "allkeys-lru",
                             *(("cold-after", 60) if contender.compresses else ()))
        connections = [stack.enter_context(cache.connect()) for cache in caches]
        begun = time.monotonic()
        for turn, batch in enumerate(batches):
            for i, connection in enumerate(connections):
                misses[i] += _look_aside(connection, batch, values) * (turn in counted)
                if turn in counted and turn % 100 == 0:
                    peaks[i] = max(peaks[i], servers.memory_bytes(caches[i]))
            time.sleep(max(0.0, begun + SECONDS * turn / len(batches) - time.monotonic()))
        reads = sum(len(batches[turn]) for turn in counted)
        return [Result(missed / reads, cache.command("DBSIZE"), peak)
                for missed, cache, peak in zip(misses, caches, peaks)]
