"""command_scene.py - what a row of `scripts/bench commands` is, and the bytes that it sends.

A scene is data of one kind and size, with the rows that run on it. A row's requests are a template:
`;` separates commands, blanks separate arguments, `$NAME` stands for the arguments `words[NAME]`
of the scene, and `{NAME}` for a text that changes with the number of the request (see FIELDS)."""
import dataclasses
from collections.abc import Callable, Iterable, Iterator, Sequence

import harness

MOST = 2000  # requests of a turn
PIPELINE, PIPELINE_BYTES = 100, 256 << 10
STRIDE = 7919  # a prime: its multiples visit all places of a key, out of order
VALUE = "value-of-twenty-byte"
DUMP = "$dump"  # each server puts its own DUMP of k0 here

Command = Sequence[str | bytes | int | float]


def member(number: int) -> str:
    """The order of the names differs from that of the numbers."""
    return f"member:{number * 2654435761 % 2 ** 32:010}"


@dataclasses.dataclass(frozen=True)
class Row:
    """Only `request` is measured. A turn sends `reset` once for each key, then all `before`, all
    `request` and all `after`. It leaves the data fit for the next turn and the next row."""
    name: str
    request: str
    before: str = ""
    after: str = ""
    reset: str = ""
    most: int = MOST
    lingers: bool = False  # the server does a part of the work later, in the background


@dataclasses.dataclass(frozen=True, eq=False)
class Scene:
    """The keys are k0, k1 and so on. Each shares half of its elements with the next one."""
    family: str
    size: int  # elements or bytes of a key
    keys: int
    fill: Callable[[], Iterable[Command]]
    rows: Sequence[Row]
    words: Callable[[], dict[str, Command]] = dict
    subscribes: str = ""  # a template that each of `size` more clients sends

    def name_of(self, row: Row) -> str:
        return f"{row.name} [{self.size}]"

    def place(self, i: int) -> int:
        return i // self.keys * STRIDE % self.size

    def number(self, i: int) -> int:
        """Of an element that key `i % keys` has. None comes twice below `size * keys`."""
        return i % self.keys * self.size // 2 + self.place(i)


FIELDS: dict[str, Callable[[Scene, int], object]] = {
    "i": lambda s, i: i,
    "k": lambda s, i: f"k{i % s.keys}",
    "kk": lambda s, i: "k{} k{}".format(i % (s.keys - 1), i % (s.keys - 1) + 1),
    "keys": lambda s, i: " ".join(f"k{(i * 10 + j) % s.keys}" for j in range(10)),
    "c": lambda s, i: f"c{i % s.keys}",  # for a copy of {k}
    "p": lambda s, i: s.place(i),
    "nth": lambda s, i: i // s.keys + 1,  # counts the requests to {k}
    "n": lambda s, i: s.number(i),
    "m": lambda s, i: member(s.number(i)),
    "m2": lambda s, i: member(s.number(i + s.keys)),
    "mm": lambda s, i: " ".join(member(s.number(i + j * s.keys)) for j in range(10)),
    "x": lambda s, i: f"new:{i * STRIDE:012}",  # an element that no key has
    "v": lambda s, i: VALUE,
    "size": lambda s, i: s.size,
    "half": lambda s, i: s.size // 2,
}


def pipelines(requests: Iterable[bytes]) -> Iterator[bytes]:
    part: list[bytes] = []
    size = 0
    for request in requests:
        part.append(request)
        size += len(request)
        if len(part) == PIPELINE or size > PIPELINE_BYTES:
            yield b"".join(part)
            part, size = [], 0
    if part:
        yield b"".join(part)


def bulks(arguments: Command) -> bytes:
    return harness.encode(*arguments).partition(b"\n")[2]


class Writer:
    """Turns a scene's templates into bytes."""

    def __init__(self, scene: Scene):
        self.scene, self.request = scene, 0
        self.words = {"$" + name: (len(words), bulks(words))
                      for name, words in scene.words().items()}

    def __getitem__(self, field: str) -> object:
        return FIELDS[field](self.scene, self.request)

    def command(self, text: str) -> bytes:
        parts = [self.words.get(word) or (1, b"$%d\r\n%b\r\n" % (len(word), word.encode()))
                 for word in text.split()]
        return b"*%d\r\n" % sum(count for count, _ in parts) + b"".join(data for _, data in parts)

    def requests(self, template: str, count: int) -> Iterator[bytes]:
        for self.request in range(count if template else 0):
            yield b"".join(map(self.command, template.format_map(self).split(";")))

    def fill(self) -> list[bytes]:
        commands = ("FLUSHALL", "SYNC"), *self.scene.fill()
        return list(pipelines(harness.encode(*command) for command in commands))

    def turn(self, row: Row, count: int) -> tuple[list[bytes], list[bytes], list[bytes]]:
        """The pipelines that prepare, those that are measured, and those that clean up."""
        before = [*self.requests(row.reset, min(count, self.scene.keys)),
                  *self.requests(row.before, count)]
        return (list(pipelines(before)), list(pipelines(self.requests(row.request, count))),
                list(pipelines(self.requests(row.after, count))))
