"""items.py - the commands that add and delete a writer's items, and those that find them. Pure.

An item is a key, or a part of a value. Its name has the slot's tag, its kind and a number, and
these decide its database, its value and its expiry. So a reader can check it without any record.
"""
import random
import re

FAR_MS = 4_000_000_000_000  # in the year 2096
DRIFT_MS = 60_000  # MIGRATE sends the time that is left, so its own duration adds to the expiry
SOON_MS = 400
SCRIPT = "return redis.call('RPUSH', KEYS[1], ARGV[1])"
WRONG = "wrong: "  # begins the description of an item that is not as it was written

# Each kind but those of KEYS has one key in each database: how to add to it, and how to read it.
KEYS = ("key", "timed")
PARTS = {
    "element": (lambda key, item: ("RPUSH", key, item), ("LRANGE", 0, -1)),
    "field": (lambda key, item: ("HSET", key, item, number(item)), ("HGETALL",)),
    "member": (lambda key, item: ("SADD", key, item), ("SMEMBERS",)),
    "scored": (lambda key, item: ("ZADD", key, number(item), item),
               ("ZRANGE", 0, -1, "WITHSCORES")),
    "entry": (lambda key, item: ("XADD", key, "*", item, number(item)), ("XRANGE", "-", "+")),
    "scripted": (lambda key, item: ("EVAL", SCRIPT, 1, key, item), ("LRANGE", 0, -1)),
    "first": (lambda key, item: ("RPUSH", key, item), ("LRANGE", 0, -1)),
    "second": (lambda key, item: ("SADD", key, item), ("SMEMBERS",)),
}
REMOVALS = {"field": "HDEL", "member": "SREM", "scored": "ZREM"}
# A writer's steps. The last one is a transaction, whose items have successive numbers.
STEPS = (("key",), ("element",), ("field",), ("timed",), ("member",), ("scored",), ("entry",),
         ("scripted",), ("first", "second"))


def name(tag, its_kind, its_number):
    return "%s%s%06d" % (tag, its_kind, its_number)


def _parse(item):
    return re.fullmatch(r"(\{.*\}|)([a-z]+)(\d*)", item).groups()


def kind(item):
    return _parse(item)[1]


def number(item):
    return int(_parse(item)[2])


def _key(item):
    tag, its_kind, _ = _parse(item)
    return item if its_kind in KEYS else tag + "all-" + its_kind


def database(item, databases):
    return random.Random(number(item)).choice(databases)


def expiry_ms(item):
    """As PEXPIRETIME reports it."""
    return FAR_MS + 2 * DRIFT_MS * number(item) if kind(item) == "timed" else -1


def partner(item):
    """The other item of its transaction, or None."""
    tag, its_kind, _ = _parse(item)
    other = {"first": ("second", 1), "second": ("first", -1)}.get(its_kind)
    return other and name(tag, other[0], number(item) + other[1])


def _in_database(item, databases, command):
    return [("SELECT", database(item, databases))] * (len(databases) > 1) + [command]


def additions(step, databases, value_bytes):
    """The commands that add these items at once."""
    def add(item):
        if kind(item) in PARTS:
            return PARTS[kind(item)][0](_key(item), item)
        expiry = ("PXAT", expiry_ms(item)) if kind(item) == "timed" else ()
        return ("SET", item, item.encode() + random.randbytes(value_bytes), *expiry)

    commands = [c for item in step for c in _in_database(item, databases, add(item))]
    return commands if len(step) == 1 else [("MULTI",), *commands, ("EXEC",)]


def is_deletable(item):
    return kind(item) in (*KEYS, *REMOVALS)


def deletion(item, databases):
    """Every other key expires instead, SOON_MS later."""
    if kind(item) in REMOVALS:
        return _in_database(item, databases, (REMOVALS[kind(item)], _key(item), item))
    return _in_database(item, databases,
                        ("PEXPIRE", item, SOON_MS) if number(item) % 2 else ("DEL", item))


def _parts(its_kind, reply):
    """Yields (item, whether its value is right)."""
    if its_kind == "entry":
        reply = [word for _, pair in reply for word in pair]
    words = [word.decode() for word in reply]
    if its_kind in ("field", "scored", "entry"):
        yield from ((item, value == str(number(item)))
                    for item, value in zip(words[::2], words[1::2]))
    else:
        yield from ((item, True) for item in words)


def find(tag, its_database, databases, ask, has_migrated=False):
    """The items of one database, or None if the server refuses. ask(commands) returns the replies
    from that database, or None. The order of a list or a stream stays."""
    replies = ask([*(("KEYS", tag + key + "*") for key in KEYS),
                   *((read[0], tag + "all-" + part, *read[1:])
                     for part, (_, read) in PARTS.items())])
    keys = replies and sorted(key.decode() for reply in replies[:len(KEYS)] for key in reply)
    values = replies and ask([command for key in keys for command in
                              (("GETRANGE", key, 0, len(key) - 1), ("PEXPIRETIME", key))])
    if values is None:
        return None
    drift_ms = DRIFT_MS * has_migrated
    found = [(key, value == key.encode() and abs(expiry - expiry_ms(key)) <= drift_ms)
             for key, value, expiry in zip(keys, values[::2], values[1::2])]
    for (part, (_, read)), reply in zip(PARTS.items(), replies[len(KEYS):]):
        in_order = list(_parts(part, reply))
        found += sorted(in_order) if read[0] in ("HGETALL", "SMEMBERS") else in_order
    return [item if is_right and database(item, databases) == its_database
            else "%s%s in database %d" % (WRONG, item, its_database) for item, is_right in found]
