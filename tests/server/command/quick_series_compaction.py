#!/usr/bin/python3
"""ts-compaction-policy gives new series their rules; replicas and files keep what it made."""
import os
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_agent  # noqa: E402
import harness  # noqa: E402
from searching import play, refused  # noqa: E402

POLICY = "sum:1s:1d;std.p:1M:0:5m"
OTHER = "--ts-compaction-policy", "max:1h:0"


def info(c, key):
    fields = c.command("TS.INFO", key)
    return dict(zip(fields[::2], fields[1::2]))


def destinations(c, key):
    return [rule[0].decode() for rule in info(c, key)["rules"]]


def check_syntax(c):
    for bad in ("mean:1s:0", "sum", "sum:1s", "sum:0:0", "sum:5:0", "sum:1w:0", "sum:-1s:0",
                "sum:1s:0:0:0", "sum:1s:0x", "sum:999999999999d:0", "sum:1s:0;" * 33):
        assert "rule" in refused(c, "CONFIG SET ts-compaction-policy " + bad), bad


def check_rules(c):
    play(c, "TS.ADD before 1 1", "CONFIG SET ts-compaction-policy " + POLICY, "TS.CREATE plain",
         "TS.ADD a 10 1 LABELS room hall", "TS.MADD a 20 2 a 1000 4 before 2 2",
         "MULTI", "TS.INCRBY b 1 TIMESTAMP 1", "TS.DECRBY c 1", "EXEC",
         "EVAL \"redis.call('TS.ADD', KEYS[1], '*', 1)\" 1 d", "SET e_SUM_1000 x", "TS.ADD e 1 1")
    for key in "abcd":
        assert destinations(c, key) == [key + "_SUM_1000", key + "_STD.P_60000_5"]
    assert destinations(c, "before") == destinations(c, "plain") == []
    assert destinations(c, "e") == ["e_STD.P_60000_5"] and play(c, "GET e_SUM_1000") == b"x"
    assert play(c, "TS.MGET FILTER room=hall aggregation=SUM time_bucket=1000") == [
        [b"a_SUM_1000", [], [0, "3"]]]
    assert info(c, "a_SUM_1000")["retentionTime"] == 86400000


def check_refusals(server, c):
    keys = play(c, "ACL SETUSER app on nopass +ts.add ~exact ~own:*", "DBSIZE")
    for line in ("TS.ADD %s 1 1" % ("k" * 3000), "TS.ADD %s 1 1" % ("k" * 9000),
                 "TS.ADD k 1 1 LABELS a " + "x" * 4000):
        assert "4 KiB" in refused(c, line)
    with server.connect() as app:
        play(app, "AUTH app any", "TS.ADD own:1 1 1")
        assert refused(app, "TS.ADD exact 1 1").startswith("NOPERM")
    assert play(c, "DBSIZE") == keys + 3


def check_copies(server, replica, c):
    assert play(c, "TS.ADD last 1 1", "WAIT 1 0") == 1
    digest = play(c, "WAITAOF 1 0 0", "SAVE", "DEBUG DIGEST")
    assert replica.command("DEBUG", "DIGEST") == digest
    assert server.info("stats")["sync_full"] == "1"
    for name in "appendonlydir", "dump.rdb":
        with harness.Kvstash("--restore-from", os.path.join(server.dir, name), *OTHER) as second:
            assert second.command("DEBUG", "DIGEST") == digest, name


def check_log_of_redis():
    """Redis logs only the sample."""
    with tempfile.NamedTemporaryFile(suffix=".aof") as log:
        log.write(harness.encode("TS.ADD", "k", 1, 1))
        log.flush()
        with harness.Kvstash("--restore-from", log.name, "--loadmodule", "redistimeseries.so",
                             "COMPACTION_POLICY", "max:1s:0") as server, server.connect() as c:
            assert destinations(c, "k") == ["k_MAX_1000"]


def check_cluster():
    node = harness.Kvstash("--cluster-enabled", "yes", "--cluster-agent", "no", *OTHER)
    with node, node.connect() as c:
        cluster = cluster_agent.Cluster([node])
        cluster.deal(*cluster.nodes)
        cluster.tell()
        for key, made in ("k", ["{k}_MAX_3600000"]), ("{a}k", ["{a}k_MAX_3600000"]), ("a}k", []):
            play(c, "TS.ADD %s 1 1" % key)
            assert destinations(c, key) == made


def main():
    # With a limit, the region's check also recounts the bytes of the database.
    server = harness.Kvstash("--appendonly", "yes", "--database-limit", "0 100mb noeviction",
                             "--repl-diskless-sync-delay", 0)
    with server, server.connect() as c:
        with harness.Kvstash("--replicaof", "127.0.0.1", server.port, *OTHER) as replica:
            assert play(c, "SET linked 1", "WAIT 1 0") == 1
            check_syntax(c)
            check_rules(c)
            check_refusals(server, c)
            check_copies(server, replica, c)
    check_log_of_redis()
    check_cluster()


harness.run(main)
