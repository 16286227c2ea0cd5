"""cache_loads.py - the requests that scripts/bench cache replays: seeded loads and trace files."""
import array
import dataclasses
import functools
import lzma
import math
import pathlib
import random
from collections.abc import Callable

import cache_traces

SEED = 1
VALUE_MAX = 1 << 20  # as in cache_client.c
MEDIAN_BYTES = 4000
SMALL_MB, LARGE_MB = (32, 64, 128), (1024,)


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    limits_mb: tuple[int, ...]  # kv-stash's values of maxmemory
    requests: Callable[[], bytes]  # in the format of cache_client.c
    is_trace: bool = False


def changing(rng: random.Random, keys: int, n: int) -> list[int]:
    """Other keys become popular twice, and a scan makes every twentieth request."""
    return [keys + i if i % 20 == 0 else (key + 3 * i // n * (keys // 3)) % keys
            for i, key in enumerate(cache_traces.zipf(rng, keys, n))]


def generate(order: Callable[[random.Random, int, int], list[int]], keys: int, n: int) -> bytes:
    """Sizes are log-normal, and do not depend on popularity."""
    rng = random.Random(SEED)
    sizes = [min(VALUE_MAX, 1 + int(rng.lognormvariate(math.log(MEDIAN_BYTES), 1)))
             for _ in range(keys)]
    pairs = array.array("I")
    for key in order(rng, keys, n):
        pairs.extend((key, sizes[key % keys]))
    return pairs.tobytes()


def seeded() -> list[Load]:
    return [Load(name + suffix, limits, functools.partial(generate, order, keys, n))
            for suffix, limits, keys, n in (("", SMALL_MB, 50000, 150000),
                                            (", large", LARGE_MB, 700000, 1000000))
            for name, order in (("steady", cache_traces.zipf), ("changing", changing))]


def read_trace(path: pathlib.Path) -> bytes:
    try:
        text = lzma.decompress(path.read_bytes()) if path.suffix == ".xz" else path.read_bytes()
    except (OSError, lzma.LZMAError) as error:
        raise SystemExit(f"cannot read the trace {path}: {error}") from error
    numbers: dict[bytes, int] = {}
    pairs = array.array("I")
    for line, words in enumerate(map(bytes.split, text.splitlines() or [b""]), 1):
        if len(words) != 2 or not words[1].isdigit() or not 0 < int(words[1]) <= VALUE_MAX:
            raise SystemExit(f"{path}:{line}: expected KEY SIZE, with a size of 1 to {VALUE_MAX}")
        pairs.extend((numbers.setdefault(words[0], len(numbers)), int(words[1])))
    return pairs.tobytes()


def traces(folder: pathlib.Path) -> list[Load]:
    paths = sorted([*folder.glob("*.xz"), *folder.glob("*.txt")])
    if not paths:
        raise SystemExit(f"{folder} has no traces; their names must end in .txt or .xz")
    return [Load(path.stem, SMALL_MB, functools.partial(read_trace, path), is_trace=True)
            for path in paths]
