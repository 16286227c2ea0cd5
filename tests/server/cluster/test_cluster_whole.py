#!/usr/bin/python3
"""test_cluster_whole.py - a cluster holds all that one server does. Keys of every type, a library,
a search index and a compaction rule go into a cluster, through both kinds of move to new shards,
and through each backup and restore. After each step all are written again, and compared with a
server that stayed alone."""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import shutil
import subprocess
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import restoring  # noqa: E402

CLI = os.path.join(os.path.dirname(os.path.abspath(harness.KVSTASH)), "kvstash-cli")
SLOT = cluster.slot_of("{t}")
LIBRARY = """#!lua name=%s
redis.register_function('%s', function(keys) return redis.call('INCRBY', keys[1], %d) end)"""
CREATE = """JSON.SET {t}json $ [] | CMS.INITBYDIM {t}cms 20 2 | TOPK.RESERVE {t}topk 50
    | TDIGEST.CREATE {t}digest | XGROUP CREATE {t}stream g 0 MKSTREAM
    | SET {t}string a PXAT 99999999999999 | HSET {t}hash f v
    | HPEXPIREAT {t}hash 9999999999999 FIELDS 1 f | TS.CREATE {t}raw | TS.CREATE {t}sums
    | TS.CREATERULE {t}raw {t}sums AGGREGATION sum 100
    | FT.CREATE index PREFIX 1 {t}hash SCHEMA f TEXT n NUMERIC"""
# @ is a number that grows. MIGRATE sends a relative TTL, so only its presence is compared.
USE = """APPEND {t}string @ | GET {t}string | EXPIRE {t}string 9 NX | HINCRBY {t}hash n @
    | HPEXPIRETIME {t}hash FIELDS 1 f | RPUSH {t}list @ | LRANGE {t}list 0 -1 | SADD {t}set @
    | SORT {t}set | ZADD {t}zset @ @ | ZRANGE {t}zset 0 -1 | PFADD {t}hll @ | PFCOUNT {t}hll
    | XADD {t}stream @-1 f v | XREADGROUP GROUP g c STREAMS {t}stream > | XPENDING {t}stream g
    | JSON.ARRAPPEND {t}json $ @ | JSON.GET {t}json | BF.ADD {t}bloom @ | BF.CARD {t}bloom
    | CF.ADD {t}cuckoo @ | CF.COUNT {t}cuckoo 60 | CMS.INCRBY {t}cms a @ | TOPK.ADD {t}topk a
    | TOPK.LIST {t}topk WITHCOUNT | TDIGEST.ADD {t}digest @ | TDIGEST.MIN {t}digest
    | VADD {t}vectors VALUES 2 1 @ @ | VCARD {t}vectors | TS.ADD {t}raw @ 1
    | TS.RANGE {t}sums - + LATEST | FCALL count 1 {t}counter"""
SEARCH = "FT.SEARCH", "index", "v", "RETURN", 1, "n"
numbers = itertools.count(60, 60)


class Node(cluster.Node):
    def __init__(self):
        super().__init__("--cluster-allow-replica-migration", "no", "--cluster-node-timeout", 15000)
        self.metrics_port = 0

    def arguments(self):
        self.metrics_port = harness.free_port()
        return super().arguments() + ["--prometheus-listen", str(self.metrics_port)]

    def expect_strays_metric(self, keys):
        line = "\nkvstash_cluster_stray_keys %d\n" % keys
        harness.wait_for(line, lambda: line in exporting.ask(self.metrics_port, "/metrics")[2])


def run(server, commands):
    with server.connect() as c:
        replies = c.pipeline([command.split() for command in commands.split("|")])
    assert not any(isinstance(r, harness.Error) for r in replies), replies
    return replies


def compare(alone, *servers):
    commands = USE.replace("@", str(next(numbers)))
    expected = run(alone, commands)
    for server in servers:
        replies = run(server, commands)
        assert replies == expected, [pair for pair in zip(replies, expected) if pair[0] != pair[1]]
    found = [1, b"{t}hash", [b"n", alone.command("HGET", "{t}hash", "n")]]
    for server in alone, *servers:  # a loaded index is built in the background
        harness.wait_for("the search result", lambda s=server: s.command(*SEARCH) == found)


def load(server, name, step):
    code = LIBRARY % (name, name, step)
    assert server.command("FUNCTION", "LOAD", "REPLACE", code) == name.encode()


def execute(*words, status=0):
    done = subprocess.run(words, capture_output=True, text=True, timeout=harness.WAIT_S)
    assert done.returncode == status, done
    return done.stdout + done.stderr


def tool(name, server, *words, status=0):
    return execute(CLI, name, "-p", str(server.port), *words, status=status)


def settle(nodes):
    """All serve by one map, and know each other's first epoch."""

    def view(node):
        return frozenset((i, words[5], *words[7:]) for i, words in node.nodes().items())

    def serves(node):
        lease_ms = int(node.info("replication").get("sentinel_lease_ms", 0))
        return lease_ms > 0 and cluster_nodes.info(node)["cluster_state"] == "ok"

    harness.wait_for("one map", lambda: all(map(serves, nodes)) and len(set(map(view, nodes))) == 1)


def move(nodes, source, target):
    since = len(source.read_log())
    cluster.import_slots(target, SLOT, SLOT)
    source.expect_logged("deleted the keys that migrations left", since)
    settle(nodes)


def other_databases_stop_the_start():
    def never_loaded(server, ended):
        while not ended.wait(0.002):
            with contextlib.suppress(OSError, EOFError):
                assert server.info("persistence")["loading"] == "1"

    def read_files(server):
        folder = pathlib.Path(server.dir)
        return {f: f.read_bytes() for f in (*folder.glob("appendonlydir/*"), *folder.glob("*.rdb"))}

    def expect_refusal(server, words, *more):
        server.stop()
        before = read_files(server)
        assert before
        ended = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as threads:
            watcher = threads.submit(never_loaded, server, ended)
            try:
                said = execute(*server.arguments(), *server.options, *as_node, *more, status=1)
                assert words in said, said
            finally:
                ended.set()
            watcher.result()
        assert before == read_files(server)
        server.start()

    as_node = "--cluster-enabled", "yes", "--cluster-port", str(cluster.agent_port())
    with harness.Kvstash(workers=1) as server:
        run(server, "SET a 0 | SELECT 1 | MSET a 1 b 1 | SAVE")
        expect_refusal(server, "2 keys in database 1")
    with harness.Kvstash("--appendonly", "yes", workers=1) as server:
        run(server, "SET a 0 | SELECT 1 | MSET a 1 b 1")
        expect_refusal(server, "2 keys in database 1")
        tool("snapshot", server, server.dir + "/backup")
        expect_refusal(server, "2 keys in database 1", "--restore-from", server.dir + "/backup")
        token = pathlib.Path(server.dir, "kvstash.token").read_text("ascii")
        assert "restored" not in token, "the old data would win an election as a backup"
        run(server, "TS.CREATE raw")
        for end in "x", "y", "{raw}z":
            run(server, "TS.CREATE " + end)
            run(server, "TS.CREATERULE raw %s AGGREGATION sum 100" % end)
        run(server, "SELECT 1 | MOVE b 0 | COPY a c DB 0 | FLUSHDB")
        run(server, "SELECT 1 | FT.CREATE index SCHEMA f TEXT")
        expect_refusal(server, "a search index in database 1")
        run(server, "SELECT 1 | FT.DROPINDEX index")
        run(server, "RPUSH l b | SORT l BY * GET * STORE sorted")
        digest = server.command("DEBUG", "DIGEST")
        server.stop()
        server.options += as_node
        server.start()
        assert server.command("DEBUG", "DIGEST") == digest
        server.expect_logged(" 2 compaction rules join time series in different slots")
        server.stop()
        server.options = server.options[: -len(as_node)]
        server.start()
        run(server, "SWAPDB 0 1 | SWAPDB 0 1")
        expect_refusal(server, "BGREWRITEAOF")


def into_a_cluster(alone, nodes):
    tool("snapshot", alone, alone.dir + "/one.rdb")
    tool("import", nodes[0], "--cluster", alone.dir + "/one.rdb")
    compare(alone, nodes[0])


def at_once_to_a_new_shard(alone, nodes):
    load(nodes[1], "count", 1000)  # without slots it takes the source's code
    move(nodes, nodes[0], nodes[1])
    compare(alone, nodes[1])


def key_by_key_to_a_new_shard(alone, nodes):
    _, source, target = nodes
    migrate = "MIGRATE", "127.0.0.1", target.port, "", 0, 60000, "KEYS"
    assert target.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id()) == "OK"
    assert source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id()) == "OK"
    assert source.command(*migrate, "{t}raw") == "OK"
    with contextlib.closing(cluster.Client([source])) as client:
        for write in ("TS.ADD", "{t}raw", 10**6, 1), ("TS.ADD", "{t}sums", 10**6, 1):
            assert client.command(*write).text.startswith("TRYAGAIN")
    assert source.command(*migrate, *source.command("CLUSTER", "GETKEYSINSLOT", SLOT, 99)) == "OK"
    assert target.ask("CLUSTER", "SETSLOT", SLOT, "NODE", target.id()) == "OK"
    settle(nodes)
    compare(alone, target)


def one_file_of_all_primaries(alone, nodes):
    first, _, owner = nodes
    file = alone.dir + "/all"
    load(first, "count", 1000)
    for name in "snapshot", "export":
        assert "library 'count'" in tool(name, first, "--cluster", file, status=1)
    run(first, "FUNCTION FLUSH")
    assert first.command("FUNCTION", "LOAD", LIBRARY % ("other", "COUNT", 1)) == b"other"
    for name in "export", "snapshot":
        said = tool(name, first, "--cluster", file, status=1)
        assert "library 'other' also has the function 'count'" in said, said
    with harness.Kvstash("--restore-from", file, workers=1) as restored:
        assert restored.command("DBSIZE") == alone.command("DBSIZE")
    run(first, "FUNCTION FLUSH")
    load(first, "both", 1)
    load(owner, "both", 1)
    said = tool("export", first, "--cluster", file, status=1)
    assert "2 function libraries" in said and "1 compaction rules" in said, said
    tool("snapshot", first, "--cluster", file)
    with harness.Kvstash("--restore-from", file, workers=1) as restored:
        compare(alone, owner, restored)


def one_command_restores_all_primaries(alone, nodes):
    """A first run is killed, and the second one brings back what the first has kept."""
    first, _, owner = nodes
    large, kept = restoring.make_backup(alone.dir, 3 * restoring.KEYS), alone.dir + "/kept"
    assert "add --cluster" in tool("restore", first, large, status=1)
    with restoring.stopped_midway(first, "--cluster", large, "--keep", kept):
        pass
    for node in first, owner:
        assert restoring.is_loading(node.command("DBSIZE"))
    for step in "HAND", "RELEASE":  # a node without the mark would serve the incomplete slot
        assert restoring.is_loading(owner.command("KVSTASH", step, SLOT, nodes[1].id()))
    assert first.command("CLUSTER", "INFO").startswith(b"cluster_state:ok")
    tool("restore", owner, "--cluster", large)
    assert first.command("DBSIZE") + owner.command("DBSIZE") == 3 * restoring.KEYS
    assert owner.command("FT._LIST") == owner.command("FUNCTION", "LIST") == []
    tool("restore", first, "--cluster", kept, "--no-keep")
    assert first.command("DBSIZE") == 0
    compare(alone, owner)


def expect_backups_to_report_a_stray(node, file):
    for name in "snapshot", "export":
        said = tool(name, node, "--cluster", file, status=1)
        assert said.count("left out: 1 keys") == 1, said


def last_move_error(node):
    status = node.command("CLUSTER", "MIGRATION", "STATUS", "ALL")[0]
    return status[status.index(b"last_error") + 1].decode()


def a_backup_from_before_a_move(alone, nodes):
    new, _, old = nodes
    many = ["{t}%d" % n for n in range(200)]  # more than one MIGRATE takes
    run(old, "MSET {t}both old " + " ".join(key + " 1" for key in many))
    cluster.import_slots(old, 0, 0)  # it still has a slot after the move
    tool("snapshot", old, alone.dir + "/old.rdb")
    move(nodes, old, new)
    assert not any("clients cannot reach" in n.read_log() for n in nodes), "leftovers are no strays"
    run(new, "FLUSHALL | FUNCTION FLUSH")  # as in its own backup
    assert new.command("FUNCTION", "LOAD", LIBRARY % ("clash", "both", 1)) == b"clash"
    run(new, "SET {t}both new")
    cluster_nodes.three_vote(nodes)
    old.stop()
    old.options += ["--restore-from", alone.dir + "/old.rdb"]
    old.start()
    old.expect_logged("clients cannot reach 1 keys")
    old.expect_logged("Function both already exists")
    settle(nodes)
    compare(alone, new)
    assert new.command("DEL", *many) == len(many)
    assert new.command("GETDEL", "{t}both") == b"new", "a restored key replaces none"
    assert cluster_nodes.info(old)["cluster_stray_keys"] == "1"
    old.expect_strays_metric(1)
    expect_backups_to_report_a_stray(new, alone.dir + "/all")
    cluster.import_slots(new, 0, 0)
    assert "FUNCTION LOAD there): ERR Function both already exists" in last_move_error(new)
    settle(nodes)
    expect_backups_to_report_a_stray(new, alone.dir + "/all")  # on a primary without slots
    old.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT)
    old.expect_logged("the target has stray keys")
    execute("redis-cli", "--cluster", "fix", new.at, "--cluster-search-multiple-owners")
    settle(nodes)
    assert "cluster_stray_keys" not in cluster_nodes.info(old)
    old.expect_strays_metric(0)
    compare(alone, next(n for n in nodes if SLOT in n.slots()))


def rules_across_slots_are_counted(alone, nodes):
    run(alone, "TS.CREATE a | TS.CREATE b | TS.CREATERULE a b AGGREGATION sum 100")
    tool("snapshot", alone, alone.dir + "/one.rdb")
    said = tool("import", nodes[0], "--cluster", "--replace", alone.dir + "/one.rdb", status=1)
    assert " 1 compaction rules" in said, said
    said = tool("restore", nodes[0], "--cluster", "--no-keep", alone.dir + "/one.rdb")
    assert "rule into 'b' joins different slots" in said, said


def a_backup_on_a_node_that_became_a_replica(alone, nodes):
    primary, replica, _ = nodes
    cluster_nodes.follow(replica, primary)
    replica.stop()
    replica.options += ["--restore-from", alone.dir + "/old.rdb"]
    replica.start()
    replica.expect_logged("run kvstash-cli import --cluster --replace")


def main():
    harness.case(other_databases_stop_the_start)
    if not (shutil.which("etcd") and shutil.which("redis-cli")):
        raise harness.Skip("etcd or redis-cli is not installed")
    with harness.Kvstash(workers=1) as alone, cluster_nodes.started(3, Node) as nodes:
        load(alone, "count", 1)
        run(alone, CREATE)
        compare(alone)
        assert nodes[0].ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        settle(nodes)
        for step in (
            into_a_cluster,
            at_once_to_a_new_shard,
            key_by_key_to_a_new_shard,
            one_file_of_all_primaries,
            one_command_restores_all_primaries,
            a_backup_from_before_a_move,
            rules_across_slots_are_counted,
            a_backup_on_a_node_that_became_a_replica,
        ):
            harness.case(step, alone, nodes)


harness.run(main)
