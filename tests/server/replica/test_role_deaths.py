#!/usr/bin/python3
"""test_role_deaths.py - the replicator dies at one store after the other while its server changes
its role: the heir finishes that, clients get their answers, and nothing is copied a second time. An
argument: the store to begin with."""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

harness.KVSTASH = os.path.join(  # only a build for tests has DEBUG CRASH-POINT
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)
NEVER = 10**12
FEW = ("--shards", "1")  # stores: a change of the role passes over each shard's lock
SCRIPT = "redis.call('SET', KEYS[1], 1) for i = 1, 60000000 do end"


def is_taken(server, command):
    """False: the replicator has died before the order came, and its replica is not back yet."""
    got = server.command(*command)
    assert got == "OK" or "requires connected replicas" in got.text, (command, got)
    return got == "OK"


def dies(server, store, *command, done=lambda: True):
    """The command is answered and carried out although the replicator dies at this store. False: it
    did not come that far."""
    pid = pair.replicator(server)
    assert server.command("DEBUG", "CRASH-POINT", store, "REPLICATOR") == "OK"
    harness.wait_for("%s is taken" % command[0], lambda: is_taken(server, command))
    harness.wait_for("the end of %s, store %d" % (command[0], store), done)
    assert server.command("DEBUG", "CRASH-POINT", NEVER, "REPLICATOR") == "OK"
    return pair.replicator(server) != pid


def offset(server):
    return server.info("replication")["master_repl_offset"]


def exchange(primary, replica, store):
    primary.command(
        "CLIENT", "PAUSE", 600000, "WRITE"
    )  # no pings either: who has said more than its replica heard needs a copy
    harness.wait_for("equal offsets", lambda: offset(primary) == offset(replica))
    died = dies(replica, store, "REPLICAOF", "NO", "ONE")
    assert replica.command("SET", "led by", replica.name) == "OK"
    died |= dies(primary, store, "REPLICAOF", "127.0.0.1", replica.port)
    primary.command("CLIENT", "UNPAUSE")
    return died


def failover(primary, replica, store):
    def is_done():
        now = primary.info("replication")
        return (
            now.get("master_link_status") == "up" and now["master_failover_state"] == "no-failover"
        )

    harness.wait_for(
        "a follower", lambda: "state=online" in str(primary.info("replication").get("slave0"))
    )
    return dies(primary, store, "FAILOVER", done=is_done)


def begins(primary, replica, store):
    """The worker that is asked for a failover dies: clients write on, here or there."""

    def writes():
        return "OK" in (primary.command("SET", "a", store), replica.command("SET", "a", store))

    harness.wait_for(
        "a follower", lambda: "state=online" in str(primary.info("replication").get("slave0"))
    )
    with primary.connect() as c:
        c.command("DEBUG", "CRASH-POINT", store)
        c.send("FAILOVER")
        try:
            died = c.read() is None
        except (EOFError, ConnectionError):
            died = True
        else:
            c.command("DEBUG", "CRASH-POINT", NEVER)
    harness.wait_for("a server that takes writes", writes)
    harness.wait_for(
        "no failover", lambda: "no-failover" in primary.info("replication")["master_failover_state"]
    )
    return died


def at_each_death_of_its_worker(primary, replica):
    pair.follow(replica, primary)
    store = 1
    while begins(primary, replica, store):
        if primary.info("replication")["role"] == "slave":
            primary, replica = replica, primary
        store += 1
    print("begins: %d deaths" % (store - 1))
    assert store > 2
    for server in primary, replica:
        server.command("REPLICAOF", "NO", "ONE")


def at_each_store(change, primary, replica, last=NEVER):
    """They change places each time."""
    store = int(sys.argv[1]) if len(sys.argv) > 1 else 1
    pair.follow(replica, primary)
    copies = pair.full_copies(primary) + pair.full_copies(replica)
    while store <= last and change(primary, replica, store):
        primary, replica = replica, primary
        pair.wait_for_all(replica, primary)
        assert isinstance(replica.command("SET", "a", 1), harness.Error), "a follower has written"
        assert pair.full_copies(primary) + pair.full_copies(replica) == copies, (
            "store %d: a full copy" % store
        )
        store += 1
    print("%s: %d deaths" % (change.__name__, store - 1))
    assert store > 5
    for server in primary, replica:
        server.command("REPLICAOF", "NO", "ONE")


def waits_for_a_script(primary, replica):
    """REPLICAOF waits for a shard when the replicator dies."""
    script, c = primary.connect_all()
    with script, c:
        script.send("EVAL", SCRIPT, 1, "k")
        c.send("REPLICAOF", "127.0.0.1", replica.port)
        harness.wait_for("the role", lambda: "READONLY" in str(primary.command("SET", "other", 1)))
        os.kill(pair.replicator(primary), signal.SIGKILL)
        script.read()
        assert c.read() == "OK"
    pair.wait_for_all(primary, replica)
    primary.command("REPLICAOF", "NO", "ONE")


def main():
    with harness.Kvstash(*FEW) as a, harness.Kvstash(*FEW) as b:
        at_each_store(exchange, a, b)
        at_each_store(failover, a, b, last=12)  # then it is as with REPLICAOF
        at_each_death_of_its_worker(a, b)
        waits_for_a_script(a, b)


harness.run(main)
