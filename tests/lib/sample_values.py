"""sample_values.py - values for judging compression, by kind: generated, or from a folder.

A kind is a list of SET or HSET commands, each a tuple of bytes. No two have the same key."""
import json
import lzma
import pathlib
import random
import re

Command = tuple[bytes, ...]
Kinds = dict[str, list[Command]]

HEAD = re.compile(rb"([*$])(\d{1,10})\r\n")


def _words(draw: random.Random, count: int) -> list[str]:
    return ["".join(draw.choices("etaoinshrdlucmfwyp", k=draw.randint(3, 9))) for _ in range(count)]


def _order(draw: random.Random, words: list[str]) -> bytes:
    items = [{"product": draw.choice(words), "quantity": draw.randint(1, 5), "currency": "EUR",
              "price_cents": draw.randrange(10000), "gift_wrapped": draw.random() < 0.1}
             for _ in range(draw.randint(1, 8))]
    number = draw.randrange(10**9)
    return json.dumps({
        "id": number, "url": f"https://shop.example/api/v2/orders/{number}", "items": items,
        "status": draw.choice(["created", "paid", "shipped", "returned"]),
        "customer": {"name": " ".join(draw.choices(words, k=2)), "newsletter": False},
        "created_at": 1700000000 + draw.randrange(10**7)}).encode()


def _page(draw: random.Random, words: list[str]) -> bytes:
    rows = (f'<tr class="product"><td><a href="/catalogue/{word}">{word}</a></td>'
            f'<td class="price">{draw.randrange(1000)}</td></tr>\n'
            for word in draw.choices(words, k=draw.randint(40, 250)))
    return f"<!DOCTYPE html><html><body><table>{''.join(rows)}</table></body></html>".encode()


def generate(draw: random.Random, kind_bytes: int) -> Kinds:
    """About kind_bytes of each: JSON, pages, hashes with JSON in a field, and random bytes."""
    words = _words(draw, 300)
    makers = {
        "json": lambda: (_order(draw, words),),
        "page": lambda: (_page(draw, words),),
        "job": lambda: (b"name", b"send", b"attempts", b"%d" % draw.randrange(4),
                        b"data", _order(draw, words)),
        "noise": lambda: (draw.randbytes(draw.randint(200, 2000)),),
    }
    kinds: Kinds = {}
    for name, make in makers.items():
        commands, size = kinds.setdefault(name, []), 0
        while size < kind_bytes:
            value = make()
            key = b"%b:%d" % (name.encode(), len(commands))
            commands.append((b"SET" if len(value) == 1 else b"HSET", key, *value))
            size += sum(map(len, value))
    return kinds


def _parse(data: bytes) -> list[Command]:
    def length(mark: bytes, at: int) -> tuple[int, int]:
        head = HEAD.match(data, at)
        if not head or head[1] != mark:
            raise ValueError(f"offset {at}: this is not a command in RESP")
        return int(head[2]), head.end()

    commands, at = {}, 0
    while at < len(data):
        begin, words = at, []
        count, at = length(b"*", at)
        for _ in range(count):
            size, at = length(b"$", at)
            words.append(data[at:at + size])
            at += size + 2
        is_set = count == 3 and words[0] == b"SET"
        is_hset = count >= 4 and count % 2 == 0 and words[0] == b"HSET"
        if at > len(data) or not (is_set or is_hset):
            raise ValueError(f"offset {begin}: this is not a whole SET KEY VALUE or HSET")
        commands[words[1]] = tuple(words)
    if len(commands) < 2:
        raise ValueError("it needs at least two keys")
    return list(commands.values())


def read(folder: pathlib.Path) -> Kinds:
    """Each file KIND.resp or KIND.resp.xz of the folder has the commands of one kind."""
    kinds = {}
    for path in sorted([*folder.glob("*.resp"), *folder.glob("*.resp.xz")]):
        try:
            data = path.read_bytes()
            data = lzma.decompress(data) if path.suffix == ".xz" else data
            kinds[path.name.split(".resp")[0]] = _parse(data)
        except (OSError, ValueError, lzma.LZMAError) as error:
            raise SystemExit(f"{path}: {error}") from error
    if not kinds:
        raise SystemExit(f"{folder} has no files *.resp or *.resp.xz with SET or HSET commands")
    return kinds
