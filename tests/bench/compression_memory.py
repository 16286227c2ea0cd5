"""compression_memory.py - the real memory that each kind of values takes in a server at rest."""
import concurrent.futures
from typing import NamedTuple

import compression_servers as shared
import filled
import harness

COLD_RESTED_S = 12  # the memory of values that were replaced stays ready for ten seconds


class Result(NamedTuple):
    key_bytes: float  # the growth of real memory, for each key of many copies
    once_bytes: float  # the mean MEMORY USAGE of a key, before there are further copies


def _used_bytes(server: harness.Server) -> int:
    return shared.number(server, "used_memory") - shared.number(server, "mem_clients_normal")


def _of_kind(contender: shared.Contender, halves: shared.Halves, kind: str, total: int) -> Result:
    def store(numbers: range) -> None:
        with server.connect() as c:
            shared.write_copies(c, commands, numbers)
        if contender.compresses:
            shared.cool(server)

    commands = halves.measured[kind]
    copies = shared.copies_for(commands, total)
    rested_s = filled.SETTLE_S if contender.peer else filled.RESTED_S
    with shared.server_of(contender, "0,1") as server:
        empty, unused = filled.settled(server, rested_s)[0], _used_bytes(server)
        shared.train(server, contender, halves)
        first_halves = _used_bytes(server) - unused
        store(range(1))
        with server.connect() as c:
            once = sum(c.command("MEMORY", "USAGE", key, "SAMPLES", 0)
                       for _, key, *_ in shared.copy_of(commands, 0))
        store(range(1, copies))
        full = filled.settled(server, COLD_RESTED_S if contender.compresses else rested_s)[0]
        assert server.command("DBSIZE") == len(halves.training) + copies * len(commands)
    return Result((full - empty - first_halves) / (copies * len(commands)), once / len(commands))


def measure(contender: shared.Contender, halves: shared.Halves, total: int) -> dict[str, Result]:
    """Each kind has a server with `total` bytes of values. They mostly wait, so run at once."""
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        results = pool.map(lambda kind: _of_kind(contender, halves, kind, total), halves.measured)
        return dict(zip(halves.measured, results))
