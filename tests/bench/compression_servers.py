"""compression_servers.py - the servers of `scripts/bench compression`, and how they are filled.

The server that compresses trains on the first half of each kind of values, and then stops training.
Only the second halves are measured, so copies of them compress no better than they do."""
import contextlib
import dataclasses
from collections.abc import Iterator

import cache_replay
import harness
import sample_values
import servers

BATCH = 100
COPIES_MAX = 4096
REGION_BYTES = 3 << 30
NEVER_IDLE_S = 1000000


@dataclasses.dataclass(frozen=True)
class Contender:
    name: str
    peer: str | None = None  # its program; None: kv-stash
    compresses: bool = False


PLAIN = Contender("kv-stash")
COLD = Contender("with compression", compresses=True)


def contenders(peers: list[str]) -> list[Contender]:
    return [PLAIN, COLD, *(Contender(cache_replay.name_of(peer), peer) for peer in peers)]


class Halves:
    """`training` has the first half of every kind, `measured` the second half of each."""

    def __init__(self, kinds: sample_values.Kinds):
        self.training = [c for commands in kinds.values() for c in commands[:len(commands) // 2]]
        self.measured = {name: commands[len(commands) // 2:] for name, commands in kinds.items()}


def value_bytes(commands: list[sample_values.Command]) -> int:
    return sum(len(word) for command in commands for word in command[2:])


def copies_for(commands: list[sample_values.Command], total: int) -> int:
    """How many copies have `total` bytes of values."""
    copies = max(1, total // max(1, value_bytes(commands)))
    if copies > COPIES_MAX:
        raise SystemExit(f"the values of {commands[0][1]!r} and its kind are too few to measure")
    return copies


def copy_of(commands: list[sample_values.Command], number: int) -> list[sample_values.Command]:
    """The same values under keys that are four bytes longer."""
    return [(verb, b"%b%04x" % (key, number), *rest) for verb, key, *rest in commands]


def _send(connection: harness.Connection, requests: bytes, count: int) -> None:
    """Each reply is one line, so the replies need not be parsed."""
    connection.send_raw(requests)
    while count > 0:
        replies = connection.sock.recv(1 << 16)
        assert replies and b"-" not in replies, f"a write has failed: {replies[-200:]!r}"
        count -= replies.count(b"\n")


def write(connection: harness.Connection, commands: list[sample_values.Command]) -> None:
    for at in range(0, len(commands), BATCH):
        batch = commands[at:at + BATCH]
        _send(connection, b"".join(harness.encode(*command) for command in batch), len(batch))


def write_copies(connection: harness.Connection, commands: list[sample_values.Command],
                 numbers: range) -> None:
    """Writes copy_of(commands, number) for each number, but encodes the commands only once."""
    for at in range(0, len(commands), BATCH):
        batch, between_suffixes = copy_of(commands[at:at + BATCH], 0), [b""]
        for command in batch:
            request = harness.encode(*command)
            key_end = request.index(b"\r\n%b\r\n" % command[1]) + 2 + len(command[1])
            between_suffixes[-1] += request[:key_end - 4]
            between_suffixes.append(request[key_end:])
        for number in numbers:
            _send(connection, (b"%04x" % number).join(between_suffixes), len(batch))


def configure(server: harness.Server, *pairs: object) -> None:
    reply = server.command("CONFIG", "SET", *pairs)
    assert reply == "OK", (pairs, reply)


def number(server: harness.Server, field: str) -> int:
    return int(server.info("memory")[field])


def cool(server: harness.Server) -> None:
    """Returns when all values have been compressed; later ones stay plain while there is room."""
    configure(server, "cold-after", 0)
    passes = number(server, "cold_passes")
    harness.wait_for("the values are cold", lambda: number(server, "cold_passes") >= passes + 3)
    configure(server, "cold-after", NEVER_IDLE_S)


def server_of(contender: Contender, cores: str) -> harness.Server:
    if contender.peer:
        peer = servers.Redis(cores=cores)
        peer.program = contender.peer
        return peer
    return servers.Kvstash("--cold-compression", "yes" if contender.compresses else "no",
                           cores=cores, region_size=REGION_BYTES)


def train(server: harness.Server, contender: Contender, halves: Halves) -> None:
    """Every server gets the first halves, so that all hold the same data."""
    with server.connect() as c:
        write(c, halves.training)
    if contender.compresses:
        cool(server)
        assert server.command("DEBUG", "COLD-TRAINING", 0) == "OK"
        cool(server)  # the last dictionary may be new, and the older ones not yet free


@contextlib.contextmanager
def started(contender: Contender, halves: Halves) -> Iterator[harness.Server]:
    """A server on one core that holds the first halves."""
    with server_of(contender, "0") as server:
        train(server, contender, halves)
        yield server
