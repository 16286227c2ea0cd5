"""compare.py - are two servers' replies to the same command the same?

The idea: byte for byte, unless the command stands in RULES, the one table of exceptions, each with its reason. An exception
never covers errors: a reply that is an error on either side must be equal in every byte (but for STALE_ERRNO).

A parsed reply is (kind, payload): kind is the first byte as a one-letter str, payload bytes, or a list of replies for
aggregates (maps: keys and values in turn), None for null bulks and arrays.
"""
from collections import Counter

IDLE_FINE_S = 9 * 3600  # beyond that kv-stash counts in steps of 512 s
IDLE_MAX_S = 180 * 86400  # a little less than it can tell
TTL_S = 2  # grain of the clock, and how long one server may answer after the other


def end_of(buf, pos):
    """Where the reply that begins at pos ends; IndexError or ValueError: it is not whole."""
    left = 1
    while left:
        line = buf.index(b"\r\n", pos)
        kind = buf[pos]
        if kind in b"$=":
            n = int(buf[pos + 1:line])
            pos = line + 2 if n < 0 else line + 4 + n
            if pos > len(buf):
                raise IndexError
        else:
            if kind in b"*~>":
                left += max(int(buf[pos + 1:line]), 0)
            elif kind == 37:  # %
                left += 2 * int(buf[pos + 1:line])
            pos = line + 2
        left -= 1
    return pos


def parse(buf, pos=0):
    """(reply, end)."""
    line = buf.index(b"\r\n", pos)
    kind, rest, pos = chr(buf[pos]), bytes(buf[pos + 1:line]), line + 2
    if kind in "$=":
        n = int(rest)
        return ((kind, None), pos) if n < 0 else ((kind, bytes(buf[pos:pos + n])), pos + n + 2)
    if kind in "*~>%":
        n = int(rest) * (2 if kind == "%" else 1)
        if n < 0:
            return (kind, None), pos
        items = []
        for _ in range(n):
            item, pos = parse(buf, pos)
            items.append(item)
        return (kind, items), pos
    return (kind, rest), pos


def freeze(reply):
    kind, payload = reply
    return (kind, tuple(freeze(r) for r in payload)) if isinstance(payload, list) else reply


def pairs(items):
    return list(zip(items[::2], items[1::2]))


# ---- the kinds of exception: functions of (argv, ours, theirs, context) ----------------------------------------------------

def same_kind(argv, a, b, ctx):
    return a[0] == b[0] and (a[1] is None) == (b[1] is None)


def sorted_before(argv, a, b, ctx):
    """SORT and SORT_RO leave redis-server's sorted set a skiplist, however small."""
    return (a[1], b[1]) == (b"listpack", b"skiplist")


def same_shape(argv, a, b, ctx):
    """The same kind and number of elements, all the way down."""
    if a[0] != b[0] or (a[1] is None) != (b[1] is None):
        return False
    if isinstance(a[1], list):
        return len(a[1]) == len(b[1]) and all(same_shape(argv, x, y, ctx) for x, y in zip(a[1], b[1]))
    return True


def any_order(argv, a, b, ctx):
    return a[0] == b[0] and Counter(map(freeze, a[1])) == Counter(map(freeze, b[1]))


def hash_order(argv, a, b, ctx):
    """Any order, but only of a hash whose encoding (asked for just before) is hashtable."""
    if ctx.get("encoding") == b"listpack" or a[0] != b[0] or len(a[1]) != len(b[1]):
        return False
    if argv[0].lower() == b"hgetall":
        return Counter(map(freeze, (("*", list(p)) for p in pairs(a[1])))) == Counter(map(freeze, (("*", list(p)) for p in pairs(b[1]))))
    return any_order(argv, a, b, ctx)


def set_order(argv, a, b, ctx):
    """Any order, but integers of an intset (asked for just before) ascend."""
    return ctx.get("encoding") != b"intset" and any_order(argv, a, b, ctx)


def scan_step(argv, a, b, ctx):
    """Cursors are each server's own; a walk that both end at once has met the same elements."""
    (ka, (ca, ea)), (kb, (cb, eb)) = a, b
    if ka != kb or ca[0] != cb[0] or ea[0] != eb[0]:
        return False
    name = argv[0].lower()
    of_hash = name in (b"hscan", b"zscan")
    if name == b"hscan" and ctx.get("encoding") == b"listpack":
        return False
    of_key = of_hash or name == b"sscan"
    began_with = argv[2:3] if of_key else argv[1:2]  # a key may be called 0
    if ca[1] == b"0" and cb[1] == b"0" and began_with == [b"0"]:
        if name == b"zscan":  # behind a SORT redis-server writes scores otherwise
            return Counter((m[1], float(s[1])) for m, s in pairs(ea[1])) == Counter((m[1], float(s[1])) for m, s in pairs(eb[1]))
        if of_hash:
            return Counter(map(freeze, (("*", list(p)) for p in pairs(ea[1])))) == Counter(map(freeze, (("*", list(p)) for p in pairs(eb[1]))))
        return any_order(argv, ea, eb, ctx)
    return True


def by_name(argv, a, b, ctx):
    """In a skiplist with different scores redis-server finds other ranges of names at each try."""
    return ctx.get("encoding") != b"listpack" and (argv[0].lower() != b"zrange" or b"BYLEX" in map(bytes.upper, argv)) and a[0] == b[0]


def near(per_second):
    """Times of this unit; ctx["late_s"] tells by how much more than TTL_S one server may have run a command after the other."""
    def rule(argv, a, b, ctx):
        most = (TTL_S + ctx.get("late_s", 0)) * per_second
        return a[0] == b[0] == ":" and int(a[1]) > 0 and int(b[1]) > 0 and abs(int(a[1]) - int(b[1])) <= most
    return rule


def near_times(argv, a, b, ctx):
    """Equal, but for points in time, which are near; in XPENDING's rows and XINFO CONSUMERS so is the time since."""
    most = (TTL_S + ctx.get("late_s", 0)) * 1000

    def same(x, y, idle=False):
        if isinstance(x[1], list) and isinstance(y[1], list):
            rows = argv[0].lower() == b"xpending" and [r[0] for r in x[1]] == ["$", "$", ":", ":"]
            return x[0] == y[0] and len(x[1]) == len(y[1]) and all(
                same(p, q, rows and i == 2 or i > 0 and x[1][i - 1][1] in (b"idle", b"inactive")) for i, (p, q) in enumerate(zip(x[1], y[1])))
        if x[0] == y[0] == ":" and (idle or min(int(x[1]), int(y[1])) > 10 ** 12):
            return abs(int(x[1]) - int(y[1])) <= most
        return x == y
    return same(a, b)


def info_fields(argv, a, b, ctx):
    """Every section and field that Redis tells, in any order; those named after what was run may differ."""
    def names(r):
        lines = {line.split(b":")[0] for line in r[1].split(b"\r\n")}
        return {n for n in lines if not n.startswith((b"cmdstat_", b"errorstat_", b"latency_percentiles_"))}
    return a[0] == b[0] and names(a) >= names(b)


def memory_fields(argv, a, b, ctx):
    """Every name that Redis tells."""
    ours, theirs = ({k[1] for k, _ in pairs(r[1])} for r in (a, b))
    return a[0] == b[0] and ours >= theirs


def client_fields(argv, a, b, ctx):
    """Lines of the same fields in the same order; behind them those of Redis 7.2, capa= of Valkey if the client has said
    CLIENT CAPA, and worker=, which is kv-stash's own."""
    ours, theirs = ([[f.split(b"=")[0] for f in line.split(b" ")] for line in r[1].splitlines()] for r in (a, b))
    own = [[name for name in line if name != b"capa"] for line in ours]
    return a[0] == b[0] and own == [line + [b"lib-name", b"lib-ver", b"worker"] for line in theirs]


def chosen_fields(argv, a, b, ctx):
    """As many fields, in replies of the same form."""
    if isinstance(a[1], list):
        return a[0] == b[0] and b[1] is not None and len(a[1]) == len(b[1]) and [x[0] for x in a[1]] == [x[0] for x in b[1]]
    return same_kind(argv, a, b, ctx)


def hello(argv, a, b, ctx):
    """All but the connection's id."""
    def without_id(r):
        return [(k, v if k[1] != b"id" else v[0]) for k, v in pairs(r[1])]
    return a[0] == b[0] and without_id(a) == without_id(b)


def older_arguments(arguments):
    """Those that redis-server 7.0.15 takes, too."""
    out = []
    for argument in arguments[1]:
        facts = {key[1]: value for key, value in pairs(argument[1])}
        since = facts.get(b"since", ("$", b"0.0"))[1].split(b".")
        if (int(since[0]), int(since[1])) <= (7, 0):
            if b"arguments" in facts:
                facts[b"arguments"] = older_arguments(facts[b"arguments"])
            out.append(sorted(map(repr, facts.items())))
    return arguments[0], out


def docs_of(reply, known):
    """COMMAND DOCS without sentences: summaries, complexities, histories and what replaces a command are prose."""
    out = []
    for name, doc in pairs(reply[1]):
        if name[1].decode() not in known:
            continue
        facts = []
        for key, value in pairs(doc[1]):
            if key[1] == b"subcommands":
                value = docs_of(value, known)
            if key[1] == b"arguments":
                value = older_arguments(value)
            if key[1] not in (b"summary", b"complexity", b"history", b"replaced_by"):
                facts.append((key[1], value))
        out.append((name[1], doc[0], sorted(map(repr, facts))))
    return sorted(out)


def command_docs(argv, a, b, ctx):
    """Of the commands that both have."""
    return a[0] == b[0] and docs_of(a, ctx["known"]) == docs_of(b, ctx["known"])


def known_commands(argv, a, b, ctx):
    """What redis-server lists, as far as both have it."""
    ours, theirs = ({r[1] for r in reply[1] if r[1].decode() in ctx["known"]} for reply in (a, b))
    return a[0] == b[0] and ours == theirs


# Parameters that the test itself starts the servers with, or that tell of the program's own.
OWN_PARAMETERS = {b"port", b"dir", b"save", b"logfile", b"pidfile", b"daemonize", b"bind", b"enable-debug-command"}


def config_pairs(argv, a, b, ctx):
    """The same names, but for kv-stash's own; the same values."""
    ours, theirs = ({k[1]: v[1] for k, v in pairs(r[1])} for r in (a, b))
    return a[0] == b[0] and ours.keys() >= theirs.keys() and all(ours[k] == theirs[k] for k in theirs if k not in OWN_PARAMETERS)


# Types of values in RDB.
ZSET_2, ZSET_LISTPACK = b"\x05", b"\x11"


def dump_of_table(argv, a, b, ctx):
    """Dumps list a hashtable's fields in table order, and compressors may differ: their content is compared by RESTORE in
    keyspace walks. A small sorted set that SORT has read is no listpack in redis-server any more."""
    if a[0] != "$" or b[0] != "$" or a[1] is None or b[1] is None:
        return False
    return a[1][:1] == b[1][:1] or (a[1][:1], b[1][:1]) == (ZSET_LISTPACK, ZSET_2)


def idle_time(argv, a, b, ctx):
    """Near, or just used here: Redis's small integers share one object and its clock. (cases/*.txt looks closer.)"""
    ours, theirs = int(a[1]), int(b[1])
    near = abs(ours - theirs) <= (60 if theirs < IDLE_FINE_S else 512) or min(ours, theirs) > IDLE_MAX_S
    return a[0] == b[0] == ":" and (ours <= 60 or near)


def shared_or_not(argv, a, b, ctx):
    if a == (":", b"1") and b[0] == ":" and ctx.get("in_exec"):
        return int(b[1]) > 1  # in Redis the queued commands refer to the value, too
    return {a, b} == {(":", b"1"), (":", b"2147483647")}


# SORT of redis-server 7.0.15 takes an ERANGE for its own that an earlier command has met.
STALE_ERRNO = b"ERR One or more scores can't be converted into double"


def errors_equal(argv, ours, theirs):
    """Of two texts that differ; None: that reply is no error."""
    if [w.lower() for w in argv[:2]] == [b"client", b"list"]:  # it takes Valkey's filters, too
        return theirs == b"ERR syntax error"
    if argv[0].lower() in (b"sort", b"sort_ro") and ours is None:
        return theirs == STALE_ERRNO
    if None not in (ours, theirs) and theirs.startswith(b"ERR Unknown argument"):  # of FUNCTION LIST: line ends at its end stay blanks
        return ours.rstrip(b" ") == theirs.rstrip(b" ")
    other_words = (b"ERR Error compiling script", b"ERR Error compiling function")  # of Lua 5.3
    return all(text and text.startswith(other_words) for text in (ours, theirs))


# Administration runs when the transaction has committed, so these see what later commands of it did.
BEHIND = {b"debug|digest", b"debug|digest-value"}


def each_alone(argv, a, b, ctx):
    """The replies in a transaction's are compared as those of their commands."""
    inner = dict(ctx, in_exec=True)

    def same(command, x, y):
        name = rule_name(command)
        if b"|".join(command[:2]).lower() in BEHIND:
            return same_kind(command, x, y, inner)
        if command[0] == b"OBJECT":
            inner["encoding"] = x[1]
        if "-" in (x[0], y[0]):
            return x == y or errors_equal(command, *(r[1] if r[0] == "-" else None for r in (x, y)))
        return x == y or (name is not None and RULES[name][0](command, x, y, inner))
    return a[0] == b[0] and len(a[1]) == len(b[1]) == len(ctx["queued"]) and all(map(same, ctx["queued"], a[1], b[1]))


RULES = {
    "exec": (each_alone, "as its commands"),
    "randomkey": (same_kind, "which key is chance"),
    "keys": (any_order, "tables have no order"),
    "hgetall": (hash_order, "tables have no order; listpacks do and must be equal"),
    "hkeys": (hash_order, "as hgetall"),
    "hvals": (hash_order, "as hgetall"),
    "smembers": (set_order, "tables have no order"),
    "sinter": (any_order, "tables have no order"),
    "sunion": (any_order, "tables have no order"),
    "sdiff": (any_order, "tables have no order"),
    "spop": (any_order, "tables have no order"),
    "sscan": (scan_step, "cursors and order are the server's own"),
    "srandmember": (chosen_fields, "which member is chance"),
    "scan": (scan_step, "cursors and order are the server's own"),
    "hscan": (scan_step, "cursors and order are the server's own"),
    "zlexcount": (by_name, "chance, where scores differ"),
    "zrangebylex": (by_name, "chance, where scores differ"),
    "zrevrangebylex": (by_name, "chance, where scores differ"),
    "zrange": (by_name, "chance with BYLEX, where scores differ"),
    "zscan": (scan_step, "cursors and order are the server's own"),
    "hrandfield": (chosen_fields, "which field is chance"),
    "zrandmember": (chosen_fields, "which member is chance"),
    "ttl": (near(1), "clock"),
    "pttl": (near(1000), "clock"),
    "expiretime": (near(1), "clock: relative times were set at slightly different moments"),
    "pexpiretime": (near(1000), "clock"),
    "time": (same_shape, "clock"),
    "dump": (dump_of_table, "order of tables, compressor"),
    "xpending": (near_times, "clock"),
    "xinfo|consumers": (near_times, "clock"),
    "xinfo|stream": (near_times, "clock"),
    "script|help": (same_kind, "prose"),
    "function|list": (any_order, "tables have no order"),
    "function|dump": (same_kind, "tables have no order"),
    "function|help": (same_kind, "prose"),
    "xinfo|help": (same_kind, "prose"),
    "xgroup|help": (same_kind, "prose"),
    "object|encoding": (sorted_before, "SORT turns redis-server's sorted sets into skiplists"),
    "object|idletime": (idle_time, "clock; Redis's small integers share one; kv-stash's tells of nine hours at most"),
    "object|refcount": (shared_or_not, "Redis makes a copy (COPY) of a small shared integer that is not shared; here every small integer counts as shared"),
    "object|help": (same_kind, "prose"),
    "memory|usage": (same_kind, "the server's own memory"),
    "memory|stats": (memory_fields, "the server's own memory"),
    "memory|doctor": (same_kind, "prose"),
    "memory|malloc-stats": (same_kind, "prose"),
    "memory|help": (same_kind, "prose"),
    "module|help": (same_kind, "prose"),
    "info": (info_fields, "the server's own numbers"),
    "lolwut": (same_kind, "prose"),
    "hello": (hello, "the connection's id"),
    "client|id": (same_kind, "the server's own numbers"),
    "client|info": (client_fields, "the server's own numbers"),
    "client|list": (client_fields, "the server's own numbers"),
    "client|help": (same_kind, "prose"),
    "config|help": (same_kind, "prose"),
    "config|get": (config_pairs, "tables have no order; kv-stash has parameters of its own"),
    "command": (same_kind, "fewer commands"),
    "command|count": (same_kind, "fewer commands"),
    "command|docs": (command_docs, "prose, fewer commands, tables have no order"),
    "command|list": (known_commands, "fewer commands"),
    "command|help": (same_kind, "prose"),
    "pubsub|help": (same_kind, "prose"),
    "slowlog|get": (same_kind, "clock"),
    "slowlog|len": (same_kind, "clock"),
    "slowlog|help": (same_kind, "prose"),
    "latency|latest": (same_kind, "clock"),
    "latency|doctor": (same_kind, "prose"),
    "latency|histogram": (same_kind, "clock"),
    "latency|history": (same_kind, "clock"),
    "latency|reset": (same_kind, "clock"),
    "latency|help": (same_kind, "prose"),
    "acl|help": (same_kind, "prose"),
    "debug|object": (same_kind, "addresses, clock, the server's own sizes"),
    "debug|help": (same_kind, "prose"),
}


def rule_name(argv, rules=None):
    """The row of RULES, or of others, for these arguments, or None."""
    rules = RULES if rules is None else rules
    name = argv[0].lower().decode("latin-1")
    if len(argv) > 1:
        both = name + "|" + argv[1].lower().decode("latin-1")
        if both in rules:
            return both
    return name if name in rules else None


def note(ctx, argv, reply):
    """What a reply tells that later ones are judged by."""
    if reply == b"+QUEUED\r\n":
        ctx["queued"].append(argv)
    elif argv[0].upper() == b"MULTI" and reply == b"+OK\r\n":
        ctx["queued"] = []
    elif argv[0] == b"OBJECT":
        ctx["encoding"] = reply.split(b"\r\n")[1] if reply[:1] == b"$" and reply[1:2] != b"-" else None


def equal(argv, ours, theirs, ctx):
    """Compares two replies' bytes, which differ. argv: the command; ctx: what the driver knows (encoding, known)."""
    if ours[:1] == b"-" or theirs[:1] == b"-":
        return errors_equal(argv, *(r[1:-2] if r[:1] == b"-" else None for r in (ours, theirs)))
    name = rule_name(argv)
    if name is None:
        return False
    try:
        return RULES[name][0](argv, parse(ours)[0], parse(theirs)[0], ctx)
    except (TypeError, ValueError, IndexError):  # of another form than the rule expects
        return False
