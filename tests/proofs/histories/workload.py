"""workload.py - what the clients of a history send. To cover a command, add it to COMMANDS.

Each family of commands has three keys, which all clients change, and a large constant value, which
they copy there. A command begins with its kind:

    r   reads                       u   reads, and its reply has no order
    w   writes                      b   writes, and blocks if there are no data
    a   writes, and runs only outside transactions and scripts

and has these placeholders:

    {key}     one of the family's keys; {list}, {set}: one of that family's
    {moved}   the same, which the command also uses in database 1
    {large}   the constant value
    {weight}  one of the small keys weight1 to weight8; {weights} is a pattern for them
    {all}     stands for no word: the command looks at all keys
    {old}     an element that is often there        {new}   one that nobody has used
    {most}    a count near the size of the constant value
    {soon}    a time of expiry within the next 80 ms
"""
import re
import time

from operations import Command, Operation

KEYS_OF_FAMILY = 3
WEIGHTS = 8
SPINS = 1500000  # turns of a Lua loop that make a script long by its time

GENERIC = """w COPY {large} {key} REPLACE; w COPY {large} {key} REPLACE; w COPY {large} {key}
    w COPY {key} {key} REPLACE; w RENAME {key} {key}; w RENAMENX {key} {key}; w UNLINK {key}
    w MOVE {moved} 1; w COPY {key} {moved} DB 1 REPLACE; r EXISTS {key} {key}"""
EXPIRING = "a PEXPIREAT {key} {soon}; " * 4 + "w PERSIST {key}"
# The first command of each family reads the whole value.
COMMANDS = {
    "string": """r GET {key}; r MGET {key} {key} {weight}; r STRLEN {key}; r BITCOUNT {key}
        w SET {key} {new}; w SET {key} {new} NX GET; w APPEND {key} {new}; w GETDEL {key}
        w SETRANGE {key} {old} {new}; w MSET {key} {new} {weight} {old}; w INCR {weight}
        w BITOP OR {key} {key} {large}; w BITOP XOR {key} {key} {key}; w GETSET {key} {new}""",
    "set": """u SMEMBERS {key}; r SCARD {key}; r SINTERCARD 2 {key} {key}; u SDIFF {key} {key}
        u SUNION {key} {key}; r SORT_RO {key} DESC LIMIT 0 5; w SADD {key} {new} {old}
        w SREM {key} {old}; w SMOVE {key} {key} {old}; w SUNIONSTORE {key} {key} {large}
        w SINTERSTORE {key} {key} {key}; w SDIFFSTORE {key} {key} {key}; a SPOP {key} 2
        a SPOP {key} {most}; w SORT {key} STORE {list}""",
    "list": """r LRANGE {key} 0 -1; r LLEN {key}; r LPOS {key} {old} COUNT 0; r LINDEX {key} -1
        w RPUSH {key} {new} {old}; w LPUSH {key} {new}; w LPOP {key}; w RPOP {key} {most}
        w LREM {key} 0 {old}; w LINSERT {key} BEFORE {most} {new}; w LSET {key} {old} {new}
        w LMOVE {key} {key} LEFT RIGHT; w SORT {key} DESC STORE {key}; w LTRIM {key} 2 -2
        w LMPOP 2 {key} {key} LEFT COUNT {most}; b BLPOP {key} 0.03; b BRPOP {key} 0.03
        b BLMOVE {key} {key} RIGHT LEFT 0.03""",
    "zset": """r ZRANGE {key} 0 -1 WITHSCORES; r ZCARD {key}; r ZRANK {key} {old}
        r ZINTERCARD 2 {key} {key}; r ZDIFF 2 {key} {key}; w ZADD {key} {old} {new}
        w ZINCRBY {key} {most} {old}; w ZREM {key} {old}; w ZPOPMIN {key} {most}
        w ZUNIONSTORE {key} 2 {key} {set} AGGREGATE MAX; w ZDIFFSTORE {key} 2 {key} {key}
        w ZINTERSTORE {key} 2 {key} {key} AGGREGATE MIN; w ZRANGESTORE {key} {key} 1 -1
        w ZREMRANGEBYRANK {key} 3 {most}; w ZMPOP 2 {key} {key} MAX COUNT {most}""",
    "hash": """u HGETALL {key}; u HVALS {key}; r HMGET {key} {old} {old}; r HLEN {key}
        w HSET {key} {old} {new} {new} {old}; w HINCRBY {key} {old} 1; w HDEL {key} {old}
        w HSETNX {key} {old} {new}""",
    "stream": """r XRANGE {key} - +; r XLEN {key}; r XPENDING {key} g; w XADD {key} 0-* f {new}
        r XREAD STREAMS {key} 0-{old}; w XDEL {key} 0-{old}; w XACK {key} g 0-{old} 0-{old}
        w XGROUP SETID {key} g 0; w XREADGROUP GROUP g c STREAMS {key} >; w XTRIM {key} MAXLEN 9
        b XREADGROUP GROUP g c COUNT 3 BLOCK 30 STREAMS {key} >""",
    "sorted": """r LRANGE {key} 0 -1; u KEYS [sw]* {all}; r DBSIZE {all}; w DEL {weight} {weight}
        r SORT_RO {large} BY {weights} DESC LIMIT 0 9 GET {weights}; w INCRBY {weight} {most}
        w SORT {large} BY {weights} DESC LIMIT 0 30 STORE {key}; w RENAME {weight} {weight}
        w MSET {weight} {old} {weight} {old}; r MGET {weight} {weight} {weight}""",
    "json": """r JSON.GET {key}; r JSON.GET {key} $.a[?(@>{most})]; r JSON.MGET {key} {key} $.o
        r JSON.ARRINDEX {key} $.a {most}; w JSON.NUMINCRBY {key} $.a[*] 1
        w JSON.SET {key} $.o.x {new}; w JSON.ARRAPPEND {key} $.a {new}; w JSON.ARRPOP {key} $.a 0
        w JSON.DEL {key} $.a[?(@<{old})]; w JSON.MSET {key} $.a[*] {old} {key} $.o.y {new}""",
    "sketch": """r CMS.QUERY {key} 1 2 3 4 5 6 7 8; w CMS.INCRBY {key} {old} {most}
        w CMS.MERGE {key} 1 {key}; r CMS.INFO {key}""",
}
# Lua that makes the constant value `key` with `size` elements.
EACH = "for i = 1, size do redis.call(%s) end"
CONSTANTS = {
    "string": "redis.call('SETRANGE', key, size * 100, 'end')",
    "set": EACH % "'SADD', key, i",
    "list": EACH % "'RPUSH', key, i",
    "zset": EACH % "'ZADD', key, i, i",
    "hash": EACH % "'HSET', key, i, i",
    "stream": EACH % "'XADD', key, '0-' .. i, 'f', i" + " redis.call('XGROUP','CREATE',key,'g',0)",
    "sorted": EACH % "'RPUSH', key, i" + " " + EACH % "'SET', 'constant' .. i, i",
    "json": """redis.call('JSON.SET', key, '$', '{"a":[],"o":{}}') """
    + EACH % "'JSON.ARRAPPEND', key, '$.a', i",
    "sketch": "redis.call('CMS.INITBYDIM', key, size, 4)",
}
WEIGHT_NAMES = ["weight%d" % (i + 1) for i in range(WEIGHTS)]


def names_of(family):
    return ["%s%d" % (family, i) for i in range(KEYS_OF_FAMILY)]


def in_database(db, commands):
    """The same commands in another database, for a transaction or script."""
    moved = [
        Command(c.words, c.keys | {(db, name) for _, name in c.keys}, c.writes, c.unordered)
        for c in commands
    ]
    return [Command(("SELECT", str(db))), *moved, Command(("SELECT", "0"))]


class Workload:
    """Draws operations on the keys of these families. size: elements of a constant value."""

    def __init__(self, families, size, expiry=False):
        self.families, self.size = families, size
        self.lines = [
            (family, *line.split(maxsplit=1))
            for family in families
            for line in re.split("[;\n]", ";".join([COMMANDS[family], GENERIC, EXPIRING * expiry]))
            if line.strip()
            and not (expiry and "{all}" in line)  # these may count keys that have just expired
        ]
        names = [name for family in [*families, "list", "set"] for name in names_of(family)]
        self.keys = frozenset((db, name) for db in (0, 1) for name in names + WEIGHT_NAMES)

    def prepare(self, connection):
        """Makes the constant values."""
        for family in self.families:
            script = "local key, size = KEYS[1], tonumber(ARGV[1]) " + CONSTANTS[family]
            assert connection.command("EVAL", script, 1, "large" + family, self.size) is None

    def fill(self, rng, family, kind, text):
        keys = set()

        def word(match):
            what = match[1]
            if what in ("all", "weights"):
                keys.update(self.keys if what == "all" else [(0, name) for name in WEIGHT_NAMES])
                return "" if what == "all" else "weight*"
            if what in ("key", "moved", "weight", "list", "set"):
                names = names_of(what if what in COMMANDS else family)
                name = rng.choice(WEIGHT_NAMES if what == "weight" else names)
                keys.update((db, name) for db in ((0, 1) if what == "moved" else (0,)))
                return name
            return str({
                "large": "large" + family,
                "old": rng.randint(1, WEIGHTS),
                "new": rng.randrange(10**6, 10**9),
                "most": self.size + rng.choice((-9, -2, 50)),
                "soon": int(time.time() * 1000) + rng.randint(2, 80),
            }[what])  # fmt: skip

        words = tuple(re.sub(r"{(\w+)}", word, text).split())
        return Command(words, frozenset(keys), kind in "wba", kind == "u" or words[0] == "SPOP",
                       kind == "b")  # fmt: skip

    def command(self, rng, kinds):
        return self.fill(rng, *rng.choice([line for line in self.lines if line[1] in kinds]))

    def whole(self, rng, family, name):
        """Reads all of a key."""
        kind, text = COMMANDS[family].split(";")[0].split(maxsplit=1)
        words = self.fill(rng, family, kind, text.replace("{key}", name)).words
        return Command(words, frozenset({(0, name)}), unordered=kind == "u")

    def block(self, rng, writes=True):
        """A transaction or script. Often it reads before it writes, which makes it change ways."""
        form = rng.choice(("multi", "multi", "script", "undeclared", "function"))
        commands = [self.command(rng, "ru") for _ in range(rng.randint(not writes, 3))]
        commands += [self.command(rng, "ruwb") for _ in range(rng.randint(1, 3) * writes)]
        if writes and rng.random() < 0.1:
            keys = frozenset(key for key in self.keys if key[0] == 1)
            flush = [Command(("FLUSHDB",), keys, writes=True)] * (rng.random() < 0.3)
            commands[-1:] = in_database(1, commands[-1:] + flush)
        if form != "multi" and rng.random() < 0.05:
            commands.insert(rng.randrange(len(commands)), Command(("SPIN", str(SPINS))))
        return Operation(commands, form)

    def look(self, rng):
        """Reads a key in both databases. The sooner somebody sees in which order writes have run,
        the fewer orders the judge has to try."""
        family = rng.choice(self.families)
        read = self.whole(rng, family, rng.choice(names_of(family)))
        return Operation([read, *in_database(1, [read])], "multi")

    def operation(self, rng, writes=True):
        draw = rng.random()
        if draw < 0.1:
            return self.look(rng)
        if draw < 0.35:
            return self.block(rng, writes and rng.random() < 0.7)
        return Operation([self.command(rng, "ruwba" if writes else "ru")])

    def pipeline(self, rng):
        """Operations to be sent at once. A client may be disconnected while it blocks, so nothing
        follows a command that blocks."""
        operations = []
        for _ in range(rng.choice((1, 1, 1, 2, 3, 6))):
            operations.append(self.operation(rng))
            if operations[-1].waits:
                break
        return operations

    def long_operation(self, rng, number, writes):
        """One that a client repeats on the first family's key of this number."""
        family = self.families[0]
        name = names_of(family)[number % KEYS_OF_FAMILY]
        read = self.whole(rng, family, name)
        commands = [read, Command(("SPIN", str(SPINS))), read]
        if writes:
            copy = ("COPY", "large" + family, name, "REPLACE")
            commands.append(Command(copy, read.keys, writes=True))
        return Operation(commands, "script", repeated=True)

    def last_looks(self, rng):
        """Reads of all that clients can have changed."""
        reads = [self.whole(rng, f, name) for f in self.families for name in names_of(f)]
        reads += [self.whole(rng, "string", name) for name in WEIGHT_NAMES]
        return [Operation([read, *in_database(1, [read])], "multi") for read in reads]
