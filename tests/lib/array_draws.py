"""array_draws.py - random commands on arrays, and a model of what the writes among them leave.

Indexes and sizes lie on both sides of each limit, of kv-stash's packs and of Redis's slices. A
round keeps to one place and a few kinds of values, so that its commands meet the same elements, and
packs get each of their forms.
"""
import random

END = 2**64 - 1  # one above the highest index
PLACES = (0, 0, 0, 0, 0, 4096, 2**16, 2**23, 2**32, 2**56, 2**63, END)
COUNTS = (10, 32, 64, 128, 256, 512)
LENGTHS = (1, 7, 20, 256, 512, 1012, 2024, 8000, 8192)
NUMBERS = ("0.0 -0.0 -0 01 +1 1. .5 1.50 1e3 1E-2 0x10 inf -inf nan 1e400 1e5000 1e17 "
           "99999999999999999 -9223372036854775808.5 9223372036854775807.5").split() + [" 1", "1 "]
WRITES = "ARSET", "ARMSET", "ARINSERT", "ARRING", "ARSEEK", "ARDEL", "ARDELRANGE"
# No letter in hex: whether NOCASE applies to one in Redis depends on the rest of the pattern.
ATOMS = (r"a a b B c 1 . \. \d \w \W \s \x31 \x{2e} \n [ab] [^a] [a-c] [A-Z] []a] [\w] [a-] "
         r"[[:digit:]] [[:upper:]] [^[:alpha:]] \-").split() + [" ", "\xe9"]
WRONG_PATTERNS = r"( a** a{256} a{2,1} a{ a{} [a [b-a] [[:x:]] [[.a.]] \ (a)\1 \9 (?x) \x{6".split()


class Round:
    """Commands are lists of words. Texts are in Latin-1."""

    def __init__(self, rng: random.Random, keys=("a", "a", "a", "b")):
        self.rng, self.keys, self.pick = rng, keys, rng.choice
        self.place, self.span = self.pick(PLACES), self.pick((8, 40, 300, 1500, 9000))
        self.stride = self.pick((1, 1, 1, 1, 3, 255, 70000, 2**40))
        self.ring = self.pick((1, 3, 10, 255, 257, 700, 4097))
        self.kinds = rng.sample(range(8), self.pick((1, 1, 2, 8)))
        self.writes = rng.sample(WRITES, self.pick((3, 5, 7))) + [self.pick(WRITES[:4])] * 2

    def index(self):
        place = self.place if self.rng.random() < 0.995 else self.pick(PLACES)
        index = abs(place + self.rng.randint(-self.span, self.span) * self.stride)
        return index if index < END else 2 * END - 1 - index

    def ends(self, widths=(1, 3, 30, 600)):
        first = self.index()
        width = self.pick(widths)
        return [first, min(END - 1, abs(first + self.rng.randint(-width, width)))]

    def text(self, most=9):
        return "".join(self.rng.choices("aaabbBAc1 .-\n\xe9", k=self.rng.randint(0, most)))

    def value(self):
        rng, kind = self.rng, self.pick(self.kinds)
        if kind == 0:
            bits = self.pick((7, 15, 23, 31, 39, 47, 55, 61, 63))
            return str(self.pick((1, -1)) * 2**bits + rng.randint(-1, 1))
        if kind == 1:
            real = rng.uniform(-1, 1) * 10 ** rng.randint(-4, 18)
            return self.pick((repr(real), "%.*f" % (rng.randint(1, 7), real)))
        if kind == 2 and rng.random() < 0.1:
            return self.text().ljust(self.pick(LENGTHS) + rng.randint(-1, 1), "x")
        if kind in (3, 4):
            return ("%d", "id-%d")[kind - 3] % rng.randrange(1000, 9999)
        return self.pick(NUMBERS) if kind == 5 else self.text(40 if kind == 6 else 9)

    def some(self):
        if self.rng.random() < 0.93:
            return range(self.pick((1, 1, 1, 2, 5)))
        return range(self.pick(COUNTS) + self.rng.randint(-1, 1))

    def write(self):
        name = self.pick(self.writes)
        if name == "ARRING" and self.rng.random() < 0.05:
            self.ring = self.pick((1, self.ring % 9000 + 1, self.ring // 2 + 1, 600, 2**63 - 1))
        return [name, self.pick(self.keys), *{
            "ARSET": lambda: [self.index(), *(self.value() for _ in self.some())],
            "ARMSET": lambda: [w for _ in self.some() for w in (self.index(), self.value())],
            "ARINSERT": lambda: [self.value() for _ in self.some()],
            "ARRING": lambda: [self.ring, *(self.value() for _ in self.some())],
            "ARSEEK": lambda: [self.pick((0, self.index(), self.index() + 1))],
            "ARDEL": lambda: [self.index() for _ in self.some()],
            "ARDELRANGE": lambda: self.ends() + (
                [self.index(), self.index()] if self.rng.random() < 0.1 else []),
        }[name]()]

    def regex(self, depth=0):
        def item():
            if self.rng.random() < 0.1 and not depth:
                # With an atom, as Redis tries only the first alternative that can be empty.
                anchor = self.pick(("^", "$", r"\b", r"\B", r"\<", r"\>"))
                return "".join(self.rng.sample((anchor, self.pick(ATOMS)), 2))
            nests = depth < 2 and self.rng.random() < 0.15
            atom = "(%s)" % self.regex(depth + 1) if nests else self.pick(ATOMS)
            bounds = () if nests or depth else ("{2}", "{1,2}", "{,2}", "{2,}")
            return atom + self.pick(("",) * 9 + ("*", "+", "?", "*?") + bounds)

        return "|".join("".join(item() for _ in range(self.rng.randint(1, 3)))
                        for _ in range(self.pick((1, 1, 2))))

    def predicate(self):
        kind, how = self.pick(("EXACT", "match", "GLOB", "RE", "RE")), self.rng.random()
        if kind == "RE":
            rare = "", "x" * 2048, "x" * 2049, *WRONG_PATTERNS
            return [kind, self.regex() if how > 0.05 else self.pick(rare)]
        if kind == "GLOB":
            parts = "* * * ? a B 1 [ab] [^a] [A-C] \\. [".split()
            return [kind, "".join(self.rng.choices(parts, k=self.rng.randint(0, 4)))]
        if how < 0.005:
            return [kind, "a"] * self.pick((249, 250, 251))
        return [kind, self.value() if how < 0.3 else self.text(2)]

    def grep(self):
        options = ["AND"], ["or"], ["WITHVALUES"], ["NOCASE"], ["LIMIT", self.pick((1, 3, 50))]
        parts = [self.predicate() for _ in range(self.pick((1, 1, 2, 3)))]
        parts += self.rng.sample(options, self.rng.randint(0, 3))
        self.rng.shuffle(parts)
        ends = [self.pick("-+") if self.rng.random() < 0.1 else end for end in self.wide()]
        return ends + [word for part in parts for word in part]

    def wide(self):
        return self.ends((3, 30, 30 * self.stride, 300 * self.stride))

    def read(self):
        operations = *([o] for o in "SUM MIN max AND OR XOR USED".split()), ["MATCH", self.value()]
        name, words = self.pick((
            (self.pick(("ARLEN", "ARCOUNT", "ARNEXT", "TYPE")), list),
            ("ARGET", lambda: [self.index()]),
            ("ARMGET", lambda: [self.index() for _ in self.some()]),
            ("ARGETRANGE", lambda: self.ends() if self.rng.random() < 0.99 else [5, 1000005]),
            ("ARSCAN", lambda: self.wide() + self.pick(([], ["LIMIT", self.pick((1, 5))]))),
            ("ARLASTITEMS", lambda: [len(self.some()), *self.pick(([], ["REV"]))]),
            ("ARINFO", lambda: self.pick(([], ["FULL"]))),
            ("AROP", lambda: self.wide() + self.pick(operations)),
            ("ARGREP", self.grep)))
        return [name, self.pick(self.keys), *words()]


def encoded(words):
    return [word if isinstance(word, bytes) else str(word).encode("latin-1") for word in words]


class Model:
    """One array."""

    def __init__(self):
        self.at, self.cursor = {}, 0

    def length(self):
        return max(self.at, default=-1) + 1

    def last_items(self, count):
        """Newest first."""
        length = self.length()
        end = self.cursor if 0 < self.cursor < length else length
        return [self.at.get((end - 1 - i) % length) for i in range(min(count, length))]

    def _ring(self, size, values):
        length, kept = self.length(), []
        if length > size or 0 < self.cursor < length < size:
            while len(kept) < min(size, length) and (
                    index := (self.cursor - 1 - len(kept)) % length) in self.at:
                kept.append(self.at[index])
            self.at, self.cursor = dict(enumerate(reversed(kept))), len(kept)
        for value in values:
            self.at[self.cursor % size] = value
            self.cursor = self.cursor % size + 1

    def apply(self, name, _key, *words):
        """Takes a command of Round.write. Returns its reply; None for an error."""
        before, texts = len(self.at), encoded(words)
        if name in ("ARSET", "ARINSERT"):
            first, values = (words[0], texts[1:]) if name == "ARSET" else (self.cursor, texts)
            if first + len(values) > END:
                return None
            self.at.update(enumerate(values, first))
            self.cursor += len(values) if name == "ARINSERT" else 0
        elif name == "ARMSET":
            self.at.update(zip(words[::2], texts[1::2]))
        elif name == "ARRING":
            self._ring(words[0], texts[1:])
        elif name == "ARDEL":
            for index in words:
                self.at.pop(index, None)
        elif name == "ARDELRANGE":
            for low, high in map(sorted, zip(words[::2], words[1::2])):
                self.at = {i: value for i, value in self.at.items() if not low <= i <= high}
        self.cursor = 0 if not self.at else words[0] if name == "ARSEEK" else self.cursor
        if name in ("ARINSERT", "ARRING"):
            return self.cursor - 1
        return int(before > 0) if name == "ARSEEK" else abs(len(self.at) - before)

    def check(self, c, key):
        """RESP2 has large indexes as strings."""
        elements, cursor = c.pipeline([["ARSCAN", key, 0, END - 1], ["ARNEXT", key]])
        assert [(int(i), value) for i, value in elements] == sorted(self.at.items()), key
        assert self.cursor == (END if cursor is None else int(cursor)), (key, cursor)
