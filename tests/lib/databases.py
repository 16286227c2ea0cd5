"""databases.py - what tests of database-limit share."""
import harness


def usage(server, db):
    """The database's line in INFO databases, with numbers as such; bytes are 0 if it has none."""
    line = server.info("databases").get("database_%d" % db, "bytes=0")
    pairs = (pair.split("=") for pair in line.split(","))
    return {name: int(value) if value.isdigit() else value for name, value in pairs}


def wait_counted(server):
    harness.wait_for("all shards are counted",
                     lambda: server.info("databases")["database_uncounted_shards"] == "0")


def set_limits(server, triples):
    reply = server.command("CONFIG", "SET", "database-limit", triples)
    assert reply == "OK", reply


def connect(server, db):
    c = server.connect()
    assert c.command("SELECT", db) == "OK"
    return c


def write(c, count, first=0, size=1000, more=()):
    """Sets so many keys, and returns the errors."""
    errors = []
    for begin in range(first, first + count, 200):
        keys = range(begin, min(begin + 200, first + count))
        replies = c.pipeline([["SET", "key:%d" % i, "v" * size, *more] for i in keys])
        errors += [reply for reply in replies if reply != "OK"]
    return errors
