"""operations.py - one entry of a history: what a client sent, when, and what it was answered."""
import dataclasses
import functools

import harness

# Runs the commands in ARGV, and returns their replies. SPIN only uses up time.
SCRIPT = """
local replies = {}
for _, line in ipairs(ARGV) do
    local words = {}
    for word in line:gmatch('[^ ]+') do words[#words + 1] = word end
    if words[1] == 'SPIN' then
        for i = 1, tonumber(words[2]) do end
    else
        replies[#replies + 1] = redis.pcall(unpack(words))
    end
end
return replies
"""
LIBRARY = """#!lua name=histories
local function run(KEYS, ARGV) %s end
redis.register_function('run', run)
redis.register_function{function_name='read', callback=run, flags={'no-writes'}}
""" % SCRIPT
CALLS = {  # form: the request's first words if the operation writes, and if it only reads
    "script": (("EVAL", SCRIPT), ("EVAL_RO", SCRIPT)),
    "undeclared": (("EVAL", SCRIPT), ("EVAL", SCRIPT)),  # it does not name its keys
    "function": (("FCALL", "run"), ("FCALL_RO", "read")),
}
SHOWN = 200  # characters of a reply that a history keeps


@dataclasses.dataclass(frozen=True)
class Command:
    words: tuple
    keys: frozenset = frozenset()  # (database, name) of all that it may read or change
    writes: bool = False
    unordered: bool = False  # the elements of its reply come in any order
    waits: bool = False  # it blocks if there are no data


@dataclasses.dataclass(frozen=True)
class Reply:
    """Equal replies have equal digests, so a history need not keep large ones."""

    digest: int
    text: str = dataclasses.field(compare=False)


def canonical(value, unordered=False):
    """Of an error only its code counts."""
    if isinstance(value, harness.Error):
        return harness.Error(value.text.split()[0])
    if unordered and isinstance(value, (list, dict)):
        return sorted(value.items() if isinstance(value, dict) else value)
    return value


@dataclasses.dataclass(eq=False)
class Operation:
    """A command, a transaction or a script: it must take effect at one moment from start to end."""

    commands: list
    form: str = "alone"  # or "multi", or one of CALLS
    protocol: int = 2
    start: float = 0  # seconds since 1970, as times of expiry count
    end: float = 0
    reply: Reply = None  # None: the connection ended first, so it may or may not have run
    refused: bool = False  # the reply says that it has not run
    drawn: list = None  # the members that SPOP answered
    repeated: bool = False  # its client sends this long operation again and again

    @functools.cached_property
    def keys(self):
        return frozenset().union(*(command.keys for command in self.commands))

    @functools.cached_property
    def writes(self):
        return any(command.writes for command in self.commands)

    @property
    def waits(self):
        return self.form == "alone" and self.commands[0].waits

    @property
    def name(self):
        return self.commands[0].words[0] if self.form == "alone" else self.form

    def requests(self, spins=True):
        """The reply to the last one is the operation's."""
        lines = [c.words for c in self.commands if spins or c.words[0] != "SPIN"]
        if self.form == "alone":
            return lines
        if self.form == "multi":
            return [("MULTI",), *lines, ("EXEC",)]
        names = [] if self.form == "undeclared" else sorted({name for _, name in self.keys})
        return [(*CALLS[self.form][not self.writes], len(names), *names, *map(" ".join, lines))]

    def reply_of(self, value):
        commands = [command for command in self.commands if command.words[0] != "SPIN"]
        if self.form == "alone" or not isinstance(value, list) or len(value) != len(commands):
            value = canonical(value, commands[0].unordered and self.form == "alone")
        else:
            value = [canonical(part, c.unordered) for part, c in zip(value, commands)]
        text = repr(value)
        return Reply(hash(text), text[:SHOWN])

    def answer(self, value):
        self.reply = self.reply_of(value)
        if self.name == "SPOP" and isinstance(value, list):
            self.drawn = value

    def __str__(self):
        return "%.4f to %.4f, RESP%d, %s: %s -> %s" % (
            self.start % 1000,
            self.end % 1000,
            self.protocol,
            self.form,
            "; ".join(" ".join(command.words)[-90:] for command in self.commands),
            self.reply.text if self.reply else "no reply",
        )
