"""cases_stream.py - what replicas get besides the primary's changes, and what they do not: how many
bytes that was, what scripts keep from them, and when keys were used."""
import time

import harness
import replica_pair as pair

SIZE = 100000
WRITE = "redis.set_repl(redis[KEYS[1]]) return redis.call('SET', KEYS[1], 'x')"


def bytes_are_counted(s):
    """INFO tells how many a primary has sent by replication, and how many its replica has got."""
    primary, replica = s.ours, s.second
    primary.command("SET", "copied", "x" * SIZE)
    pair.follow(replica, primary)
    primary.command("SET", "streamed", "x" * SIZE)
    pair.wait_for_all(replica, primary)
    harness.wait_for(  # they are counted after they were sent
        "the bytes", lambda: int(primary.info("stats")["total_net_repl_output_bytes"]) > SIZE
    )
    sent, got = primary.info("stats"), replica.info("stats")
    assert int(got["total_net_repl_input_bytes"]) > SIZE, got
    assert int(got["total_net_input_bytes"]) > int(got["total_net_repl_input_bytes"]), got
    assert sent["total_net_repl_input_bytes"] == got["total_net_repl_output_bytes"] == "0"


def scripts_may_keep_it(s):
    """What they write reaches replicas unless redis.set_repl says REPL_NONE."""
    primary, replica = s.ours, s.second
    s.begin_anew()
    pair.follow(replica, primary)
    for flags in "REPL_NONE", "REPL_REPLICA", "REPL_SLAVE", "REPL_AOF", "REPL_ALL":
        assert primary.command("EVAL", WRITE, 1, flags) == "OK"
    pair.wait_for_all(replica, primary)
    expected = [b"REPL_ALL", b"REPL_AOF", b"REPL_REPLICA", b"REPL_SLAVE", b"mark"]
    got = sorted(replica.command("KEYS", "*"))
    assert got == expected, got


def write(primary, replica, *command):
    """The replica has it when this returns."""
    with primary.connect() as c:
        assert not isinstance(c.command(*command), harness.Error), command
        assert c.command("WAIT", 1, 1000 * harness.REPLY_S) == 1, "the replica does not follow"
    assert replica.command("EXISTS", command[1]) == 1


def uses_are_noted(s):
    """A replica knows when, and how often, the primary's writes used its keys, as one that is a
    redis-server does: once it leads, it evicts by that."""
    primary, replica = s.redis, s.ours
    s.begin_anew()
    pair.follow(replica, primary)
    begun = time.monotonic()
    write(primary, replica, "RPUSH", "list", 1)
    idle = replica.command("OBJECT", "IDLETIME", "list")
    assert idle <= time.monotonic() - begun + 2, "a new key was idle for %d s" % idle

    harness.wait_for("idle", lambda: replica.command("OBJECT", "IDLETIME", "list") >= 4)
    begun = time.monotonic()
    write(primary, replica, "RPUSH", "list", 2)
    idle = replica.command("OBJECT", "IDLETIME", "list")
    assert idle <= time.monotonic() - begun + 2, "a key just written was idle for %d s" % idle

    with harness.settings({"maxmemory-policy": "allkeys-lfu"}, replica):
        write(primary, replica, "SET", "new", 1)
        assert replica.command("OBJECT", "FREQ", "new") == 5, "uses of a new key"


CASES = bytes_are_counted, scripts_may_keep_it, uses_are_noted
