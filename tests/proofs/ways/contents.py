"""contents.py - all that clients can see of a server's data, in a form that can be compared.

DEBUG DIGEST leaves out times of expiry, streams' groups and libraries, so commands read those. A
type without a line in READS is compared by its digest.
"""
import harness

DATABASES = 3  # that writes.py uses
READS = {
    "string": [["GET"]],
    "list": [["LRANGE", 0, -1]],
    "set": [["SMEMBERS"]],
    "zset": [["ZRANGE", 0, -1, "WITHSCORES"]],
    "hash": [["HGETALL"]],
    "stream": [["XINFO STREAM", "FULL", "COUNT", 0]],
    "array": [["ARSCAN", 0, 2**64 - 2], ["ARNEXT"]],
    "ReJSON-RL": [["JSON.GET"]],
    "vectorset": [["VRANGE", "-", "+", -1]],
    "TDIS-TYPE": [["TDIGEST.MIN"], ["TDIGEST.MAX"], ["TDIGEST.QUANTILE", 0.1, 0.5, 0.9]],
    "TSDB-TYPE": [["TS.INFO"], ["TS.RANGE", "-", "+"], ["TS.GET", "LATEST"]],
}
EXPIRIES = {"hash": ("HPEXPIRETIME", "FIELDS"), "set": ("SPEXPIRETIME", "MEMBERS")}
DIGESTED_TOO = ("ReJSON-RL", "TDIS-TYPE", "TSDB-TYPE", "vectorset")
# Fields of XINFO STREAM and TS.INFO that tell how a server stores the value.
LAYOUT = {b"radix-tree-keys", b"radix-tree-nodes", "memoryUsage", "chunkCount"}

# Reading changes these fields of XINFO STREAM too, and no server logs that.
NOT_LOGGED = {b"seen-time", b"active-time", b"iids-duplicates"}


def reads(key, kind, digests):
    commands = [[*name.split(), key, *rest] for name, *rest in READS.get(kind, ())]
    if digests and kind != "none" and (kind not in READS or kind in DIGESTED_TOO):
        commands.append(["DEBUG", "DIGEST-VALUE", key])
    return [["PEXPIRETIME", key], *commands]


def flatten(value, path, into):
    """Gives each field of nested maps a path of its own, so that a difference names the field."""
    if isinstance(value, dict):
        for name, part in value.items():
            if name not in LAYOUT:
                flatten(part, (*path, name), into)
    elif isinstance(value, list) and value and isinstance(value[0], dict):
        for part in value:
            flatten(part, (*path, part.get(b"name", part.get(b"library_name"))), into)
    else:
        into[path] = "nan" if value != value else value


def read_series(c, path, info, samples, latest, into):
    """The index of labels must know the series by each of them."""
    into.update({(*path, name): repr(part) for name, part in info.items() if name not in LAYOUT})
    into[(*path, "value")], into[(*path, "latest")] = repr(samples), repr(latest)
    for name, value in info["labels"].items():
        if b"=" not in name and not name.endswith(b"!"):
            assert path[1] in c.command("TS.QUERYINDEX", name + b"=" + value), (path, name)


def read_digested(c, db, keys, into):
    """Takes a fifth of the time. Redis has the same digests of strings."""
    sums, *times = c.pipeline([["DEBUG", "DIGEST-VALUE", *keys],
                               *(["PEXPIRETIME", key] for key in keys)])
    into.update({(db, key): ("string", *facts) for key, *facts in zip(keys, times, sums)})


def read_database(c, db, digests, bulk, into):
    keys = c.pipeline([["SELECT", db], ["KEYS", "*"]])[1]
    if bulk:
        # Numbered keys are strings. Redis has other digests of arrays, so these are read in full.
        digested = {key for key in keys if bulk in key
                    and (key[-1:].isdigit() or c.command("TYPE", key) != "array")}
        read_digested(c, db, sorted(digested), into)
        keys = [key for key in keys if key not in digested]
    kinds = c.pipeline([["TYPE", key] for key in keys])
    asked = [reads(key, kind, digests) for key, kind in zip(keys, kinds)]
    replies = iter(c.pipeline([command for commands in asked for command in commands]))
    for key, kind, commands in zip(keys, kinds, asked):
        expiry, *parts = [next(replies) for _ in commands]
        if commands[-1][0] == "DEBUG":
            into[db, key, "digest with rules" if kind == "TSDB-TYPE" else "digest"] = parts.pop()
        if kind == "none" or (kind in EXPIRIES and not parts[0]):  # all members have expired
            continue
        into[db, key] = (kind, expiry)
        if kind == "stream":
            flatten(parts[0], (db, key), into)
        elif kind == "TSDB-TYPE":
            read_series(c, (db, key), *parts, into)
        else:
            into[db, key, "value"] = sorted(parts[0]) if kind == "set" else \
                repr(parts) if kind == "TDIS-TYPE" else parts  # NaN differs from itself
        if kind in EXPIRIES:
            fields, (name, keyword) = sorted(parts[0]), EXPIRIES[kind]
            times = c.command(name, key, keyword, len(fields), *fields)
            if not isinstance(times, harness.Error):  # in older servers no member expires
                into.update({(db, key, "expiry", f): t for f, t in zip(fields, times) if t != -1})


def read_indexes(c, db, into):
    """Of the selected database: definitions, documents, and the aliases that values.py has."""
    names = c.command("FT._LIST")
    for name in [*names, "x", "y"] if names and isinstance(names, list) else ():
        info, synonyms, found = c.pipeline([
            ["FT.INFO", name], ["FT.SYNDUMP", name],
            ["FT.SEARCH", name, "*", "NOCONTENT", "LIMIT", 0, 1000, "TIMEOUT", 0]])
        if isinstance(info, dict):
            into[db, name, "index"] = (list(info.values())[:4], info.get("stopwords_list"),
                                       synonyms, sorted(row["id"] for row in found["results"]))


def read(server, digests=True, databases=DATABASES, indexes=True, bulk=None):
    """{(database, key, part ...): value}. digests: False for servers of other makers, whose digests
    of modules' values are their own. bulk: a part of the names of keys to read by digest."""
    found = {}
    with server.connect() as c:
        c.command("HELLO", 3)
        for db in range(databases):
            read_database(c, db, digests, bulk, found)
            if indexes:
                read_indexes(c, db, found)
        for library in c.command("FUNCTION", "LIST", "WITHCODE"):
            found["library", library[b"library_name"]] = library[b"library_code"]
    return found


def difference(expected, found, ignored=()):
    """The first difference as a text, or None. ignored: last parts of paths."""
    for path in [*expected, *found]:
        if expected.get(path) != found.get(path) and path[-1] not in ignored:
            a, b = repr(expected.get(path)), repr(found.get(path))
            same = next((i for i, (x, y) in enumerate(zip(a, b)) if x != y), 0)
            start = max(0, same - 60)
            where = " ".join("%.30r" % part for part in path)
            return "%s is %.200s instead of %.200s" % (where, b[start:], a[start:])
    return None
