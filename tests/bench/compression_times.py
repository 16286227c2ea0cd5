"""compression_times.py - what reads, writes, a save and a load cost, for one kind of strings.

Each figure is in microseconds for one key: processor time of all of the server's processes, or
elapsed time where its name says so."""
import functools
import statistics
import time
from collections.abc import Callable

import compression_servers as shared
import harness
import sample_values
import servers
import starts

BATCH = 100
HOT_KEYS = 200
WARMING_READS = 200  # of each hot key; one in 16 makes it plain
ROUNDS = 3

Commands = list[sample_values.Command]


def _cpu_us(server: harness.Server, keys: int, work: Callable[[], object]) -> float:
    before = int(servers.spent_ns(server))
    work()
    return (int(servers.spent_ns(server)) - before) / 1e3 / keys


def _read(c: harness.Connection, commands: Commands) -> None:
    """Compares the replies as bytes, so the server hardly waits for this client."""
    for at in range(0, len(commands), BATCH):
        batch = commands[at:at + BATCH]
        expected = b"".join(b"$%d\r\n%b\r\n" % (len(value), value) for _, _, value in batch)
        c.send_raw(b"".join(harness.encode("GET", key) for _, key, _ in batch))
        got = bytearray()
        while len(got) < len(expected):
            more = c.sock.recv(1 << 20)
            assert more and expected.startswith(more, len(got)), f"wrong reply: {more[:200]!r}"
            got += more


def _reads(server: harness.Server, data: Commands) -> dict[str, float]:
    hot = data[:HOT_KEYS]
    many = hot * (len(data) // len(hot))
    with server.connect() as c:
        cold = _cpu_us(server, len(data), lambda: _read(c, data))
        _read(c, hot * WARMING_READS)
        rounds = [_cpu_us(server, len(many), lambda: _read(c, many)) for _ in range(ROUNDS)]
    return {"GET of a hot key": statistics.median(rounds), "GET of an idle key": cold}


def _save_us(server: harness.Server, keys: int) -> float:
    begun = time.monotonic()
    assert server.command("SAVE") == "OK"
    return (time.monotonic() - begun) * 1e6 / keys


def _load_us(server: harness.Server, keys: int, *options: object) -> float:
    """Starts the server again, from its snapshot."""
    server.stop()
    usual = server.options
    server.options = usual + [str(option) for option in options]
    seconds = float(starts.start(server, ("DBSIZE",), keys))
    server.options = usual
    return seconds * 1e6 / keys


def _write(server: harness.Server, data: Commands) -> None:
    with server.connect() as c:
        shared.write(c, data)


def _copies(commands: Commands, count: int, first: int = 0) -> Commands:
    return [c for number in range(first, first + count) for c in shared.copy_of(commands, number)]


def _stored(contender: shared.Contender, halves: shared.Halves, data: Commands) -> dict[str, float]:
    with shared.started(contender, halves) as server:
        us = {"SET with room": _cpu_us(server, len(data), lambda: _write(server, data))}
        if contender.compresses:
            us["compressing later"] = _cpu_us(server, len(data), lambda: shared.cool(server))
        used, keys = shared.number(server, "used_memory"), server.command("DBSIZE")
        us["SAVE, elapsed"] = _save_us(server, keys)
        us |= _reads(server, data)
        us["load, elapsed"] = _load_us(server, keys)
        if contender.compresses:
            us["load that fits only compressed, elapsed"] = _load_us(
                server, keys, "--maxmemory", used + used // 4)
    return us


def _full_cache_us(contender: shared.Contender, halves: shared.Halves, commands: Commands,
                   copies: int) -> float:
    """The values of `copies` are twice maxmemory. They are stored until the cache evicts."""
    with shared.started(contender, halves) as server:
        limit = shared.value_bytes(commands) * copies // 2
        shared.configure(server, "maxmemory", limit, "maxmemory-policy", "allkeys-lru")
        turn, was_full = 0, False
        while True:
            data = _copies(commands, copies, turn * copies)
            us = _cpu_us(server, len(data), functools.partial(_write, server, data))
            if was_full:
                return us
            turn, was_full = turn + 1, int(server.info("stats")["evicted_keys"]) > 0


def measure(contender: shared.Contender, halves: shared.Halves, kind: str,
            total: int) -> dict[str, float]:
    """With `total` bytes of values."""
    commands = halves.measured[kind]
    copies = shared.copies_for(commands, total)
    with servers.beside_the_generator():
        us = _stored(contender, halves, _copies(commands, copies))
        us["SET into a full cache"] = _full_cache_us(contender, halves, commands, copies)
    return us
