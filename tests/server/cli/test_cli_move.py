#!/usr/bin/python3
"""kvstash-cli move between groups, clusters and other products, under writers that check."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import examples  # noqa: E402
import harness  # noqa: E402
import moving  # noqa: E402
import replica_tls  # noqa: E402
from moving import Tool, Writers  # noqa: E402

FILLED = 150


def there_and_back(old, new):
    moving.fill(old, FILLED)
    filled = old.contents()
    with Writers(old) as writers:
        moving.switch(old, new, writers)
        assert set(new.on_each("FCALL", "answer", 0)) == {42}
        moving.switch(new, old, writers)
    writers.expect_on(old)
    assert set(old.on_each("FCALL", "answer", 0)) == {42}
    for side in old, new:
        found = side.contents()
        assert not [(k, filled[k], found.get(k)) for k in filled if filled[k] != found.get(k)][:1]


def surveys_for_a_backlog(source, target, tool):
    """Their number limits the rate of writes that a distant site can follow."""
    tool.process.send_signal(signal.SIGSTOP)
    with source.connect() as c:
        for _ in range(100):
            c.pipeline([("INCR", "n")] * 2000)
    assert source.command("CONFIG", "RESETSTAT") == "OK"
    tool.process.send_signal(signal.SIGCONT)
    harness.wait_for("all writes", lambda: target.command("GET", "n") == b"200000")
    return int(re.match(r"calls=(\d+)", source.info("commandstats")["cmdstat_info"])[1])


def a_backlog_takes_few_round_trips():
    with moving.single() as old, moving.single() as new, Tool(old, new) as tool:
        tool.says("following")
        assert surveys_for_a_backlog(old.servers[0], new.servers[0], tool) < 30


def a_backlog_beside_an_open_slot_takes_few_round_trips():
    """Usual batches would need 300."""
    with moving.kvstash_cluster(3) as old, moving.single() as new, Tool(old, new) as tool:
        tool.says("following")
        slot = cluster.slot_of("n") + 1
        owner = moving.owner_of(old, slot)
        other = next(n for n in old.servers if n is not owner)
        assert other.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", owner.id()) == "OK"
        assert owner.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", other.id()) == "OK"
        assert surveys_for_a_backlog(owner, new.servers[0], tool) < 150


def a_comparison_takes_few_round_trips():
    with moving.single("redis-server") as old, moving.single() as new:
        source = old.servers[0]
        assert source.command("MSET", *range(40000)) == "OK"
        moving.run(old, new, "--switch", says="none differs")
        assert int(source.info("stats")["total_reads_processed"]) < 1000


def a_full_target_is_not_said_to_lack_a_type():
    with moving.single() as old, moving.single("redis-server", "--maxmemory", "1") as new:
        assert old.ask("SET", "k", 1) == "OK"
        moving.run(old, new, "--ignore-memory", status=1, says="refuses a trial write: OOM")


def redis_and_group():
    with moving.single(moving.peer("REDIS88")) as old, moving.group() as new:
        there_and_back(old, new)


def fields_that_expire():
    """Redis and Valkey each have their own form for them."""
    with contextlib.ExitStack() as stack:
        programs = moving.peer("VALKEY91"), None, moving.peer("REDIS88"), moving.peer("VALKEY91")
        sides = [stack.enter_context(moving.single(p)) for p in programs]
        first = sides[0].servers[0]
        assert first.command("HSET", "h", "a", 1, "b", 2) == 2
        assert first.command("HPEXPIREAT", "h", 4000000000000, "FIELDS", 1, "a") == [1]
        with Writers(sides[0]) as writers:
            for number, (old, new) in enumerate(zip(sides, sides[1:])):
                source = old.servers[0]
                with Tool(old, new) as tool:
                    tool.says("following: ")
                    assert source.command("RESTORE", number, 0, source.command("DUMP", "h")) == "OK"
                    assert "resuming" in moving.switch(old, new, writers)
        writers.expect_on(sides[-1])
        for key in "h", 0, 1, 2:
            times = sides[-1].servers[0].command("HPEXPIRETIME", key, "FIELDS", 2, "a", "b")
            assert times == [4000000000000, -1]
        moving.run(sides[-1], sides[0], "--switch", says="former data are kept")


def a_valkey_that_refuses_to_hear_a_version():
    """Older ones lack REPLCONF version. The way back asks it for the kept file."""
    with moving.single(moving.peer("VALKEY91")) as old, moving.single() as new:
        source = old.servers[0]
        rules = "-replconf", "+replconf|capa", "+replconf|ack", "+replconf|rdb-only"
        assert source.command("ACL", "SETUSER", "default", *rules) == "OK"
        assert moving.is_error(source.command("REPLCONF", "version", "9.0.0"))
        assert source.command("SET", "a", 1) == "OK"
        moving.run(old, new, "--switch", says="none differs")
        assert "former data are kept" in moving.run(new, old, "--switch", says="none differs")


def vectors_that_redis_does_not_replicate():
    """Its stream lacks a VADD that changes a present element."""
    with moving.single(moving.peer("REDIS88")) as old, moving.single() as new:
        source, target = old.servers[0], new.servers[0]
        for key in "plain", "described":
            assert source.command("VADD", key, "VALUES", 2, 1, 0, "e") == 1
        with Tool(old, new) as tool:
            tool.says("following: ")
        assert source.command("VADD", "plain", "VALUES", 2, 0, 1, "e") == 0
        assert source.command("VADD", "described", "VALUES", 2, 0, 1, "e", "SETATTR", "{}") == 0

        def add_just_before_the_pause():
            for vector in (1, 0), (0, 1):
                source.command("VADD", "late", "VALUES", 2, *vector, "e")

        with moving.Relay(old, b"PAUSE\r\n$4\r\n", add_just_before_the_pause) as relay:
            moving.run(relay, new, "--switch", says="3 keys were copied again")
        for key in "plain", "late":
            assert [round(float(x)) for x in target.command("VEMB", key, "e")] == [0, 1]
        assert target.command("VGETATTR", "described", "e") == b"{}"


def groups_with_failovers():
    with moving.group() as old, moving.group() as new:
        moving.fill(old, FILLED)
        with Writers(old) as writers, Tool(old, new) as tool:
            tool.says("following: ")
            for side in new, old:
                moving.fail_over_group(side)
                tool.says("following: ")
                writers.go_on()
            assert "resuming" in tool.output()
            assert "READONLY kvstash-cli move" in new.on_each("SET", "a", 1)[0].text
            moving.switch(old, new, writers)
            moving.fail_over_group(old)
            assert "READONLY kvstash-cli move" in old.on_each("SET", "a", 1)[0].text
        writers.expect_on(new)


def redis_cluster_and_cluster():
    with moving.redis_cluster(moving.peer("REDIS88"), 3) as old, moving.kvstash_cluster(4) as new:
        there_and_back(old, new)


def valkey_cluster_and_server():
    with moving.redis_cluster(moving.peer("VALKEY91"), 3) as old, moving.single() as new:
        there_and_back(old, new)


def server_and_cluster():
    """Also with search indexes, and commands that span slots."""
    with moving.single() as old, moving.kvstash_cluster(3) as new:
        source, node = old.servers[0], new.servers[1]
        assert source.command("FT.CREATE", "i", "PREFIX", 1, "doc", "SCHEMA", "t", "TEXT") == "OK"
        with Tool(old, new) as tool:
            tool.says("following: ")
            assert source.command("MSET", *(x for i in range(20) for x in ("k%d" % i, i))) == "OK"
            assert source.command("DEL", "k1", "k2", "k3") == 3
            assert source.command("HSET", "doc1", "t", "hello") == 1
            moving.expect_equal(old, new)
            assert "copying again" not in tool.output()
            assert source.command("FT.CREATE", "j", "SCHEMA", "t", "TAG") == "OK"
            tool.says("copying again: the source has run FT.CREATE")
            tool.says("following: ")
            for index in "i", "j":
                query = "FT.SEARCH", index, "*", "NOCONTENT"
                harness.wait_for("an index", lambda q=query: node.command(*q) == [1, b"doc1"])
            assert source.command("RENAME", "k4", "k5") == "OK"
            tool.ends(1, "give these keys one hash tag")
            tool.start("--replace", "--switch")
            tool.ends(0, "none differs")
        moving.expect_equal(old, new)
        with Writers(new) as writers:
            moving.switch(new, old, writers)
        writers.expect_on(old)
        assert sorted(source.command("FT._LIST")) in (["i", "j"], [b"i", b"j"])


def a_cluster_that_follows_is_kept():
    """Its shards' records differ: only one of them gets the last write before a flush."""
    with moving.single() as old, moving.kvstash_cluster(3) as new, Tool(old, new) as tool:
        tool.says("following: ")
        tool.kill()
        owner = moving.owner_of(new, 0)
        other = next(node for node in new.primaries() if node is not owner)
        for node, how, peer in (other, "IMPORTING", owner), (owner, "MIGRATING", other):
            reply = node.command("CLUSTER", "SETSLOT", 0, how, peer.command("CLUSTER", "MYID"))
            assert moving.is_error(reply) and reply.text.startswith("READONLY"), reply
        with old.servers[0].connect() as c:
            assert c.pipeline([("SET", "a", 1), ("FLUSHALL",), ("SET", "b", 1)]) == ["OK"] * 3
        tool.start()
        tool.says("copying again: the source has run FLUSHALL")
        tool.says("following: ")
        moving.expect_equal(old, new)
        (kept,) = tool.kept()
        assert b"kvstash_move" not in pathlib.Path(kept).read_bytes()


def slots_move_at_the_source(old):
    """A reader of the target never misses a key that moves."""
    with moving.single() as new:
        moving.fill(old, FILLED)
        target = new.servers[0]
        for i in range(3):
            assert old.ask("SET", "{w%d}still" % i, i) == "OK"

        def read(c, _):
            assert c.command("MGET", "{w0}still", "{w1}still", "{w2}still") == [b"0", b"1", b"2"]

        def other_than_owner(slot):
            return next(n for n in old.primaries() if n is not moving.owner_of(old, slot))

        with Writers(old) as writers, Tool(old, new) as tool:
            tool.says("following: ")
            with harness.Beside(target, read):
                for tag in "w0", "w1", "w0":
                    slot = cluster.slot_of(tag)
                    moving.move_slot_by_keys(old, slot, other_than_owner(slot))
                    writers.go_on()
                for _ in range(2):
                    slot = cluster.slot_of("w2")
                    moving.move_slots_at_once(old, slot - 200, slot + 200, other_than_owner(slot))
                    writers.go_on()
            assert "copying again" not in tool.output()
            moving.switch(old, new, writers)
        writers.expect_on(new)


def slots_move_in_redis():
    with moving.redis_cluster(moving.peer("REDIS88"), 3) as old:
        slots_move_at_the_source(old)


def slots_move_in_kvstash():
    with moving.kvstash_cluster(3) as old:
        slots_move_at_the_source(old)


def a_rule_outlasts_the_move_of_its_slot():
    """DUMP leaves out the rules of a time series, and no stream names their destinations."""
    with moving.kvstash_cluster(3) as old, moving.single() as new:
        target, slot = new.servers[0], cluster.slot_of("r")
        for key in "{r}samples", "{r}sums":
            assert old.ask("TS.CREATE", key) == "OK"
        assert old.ask("TS.CREATERULE", "{r}samples", "{r}sums", "AGGREGATION", "sum", 2) == "OK"
        owner = moving.owner_of(old, slot)
        other = next(n for n in old.servers if n is not owner)

        def add_samples(first):
            for time_ms in range(first, first + 10):
                assert owner.command("TS.ADD", "{r}samples", time_ms, 1) == time_ms

        with Tool(old, new) as tool:
            tool.says("following: ")
            assert other.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", owner.id()) == "OK"
            assert owner.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", other.id()) == "OK"
            add_samples(0)
            harness.wait_for("samples", lambda: target.command("TS.GET", "{r}samples")[:1] == [9])
            for node in other, owner:
                assert node.ask("CLUSTER", "SETSLOT", slot, "STABLE") == "OK"
            add_samples(10)
            tool.says("copying again: time series with rules have moved")
            tool.says("following: ")
        moving.run(old, new, "--switch", says="none differs")
        assert target.command("TS.ADD", "{r}samples", 100, 1) == 100
        assert len(target.command("TS.RANGE", "{r}sums", "-", "+")) == 10


def a_series_without_rules_moves_without_a_copy():
    """First its slot is open while the old shard still has it. Then the slot moves at once."""
    with moving.kvstash_cluster(3) as old, moving.single() as new, Tool(old, new) as tool:
        target, slot = new.servers[0], cluster.slot_of("s")
        owner = moving.owner_of(old, slot)
        other = next(n for n in old.servers if n is not owner)

        def add_sample(time_ms):
            assert old.ask("TS.ADD", "s", time_ms, 1) == time_ms
            newest = "TS.GET", "s"
            harness.wait_for("the sample", lambda: target.command(*newest) == old.ask(*newest))

        tool.says("following: ")
        add_sample(1)
        assert other.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", owner.id()) == "OK"
        assert owner.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", other.id()) == "OK"
        add_sample(2)
        harness.suspend(tool.process.pid)  # a redirection would count as a rule
        for node in other, owner:
            assert node.ask("CLUSTER", "SETSLOT", slot, "STABLE") == "OK"
        moving.move_slots_at_once(old, slot, slot, other)
        tool.process.send_signal(signal.SIGCONT)
        add_sample(3)
        time.sleep(6)  # a new copy would begin now
        assert tool.process.poll() is None and "copying again" not in tool.output()


def a_busy_slot_is_followed_by_commands_again():
    with moving.kvstash_cluster(3) as old, moving.single() as new, Tool(old, new) as tool:
        tool.says("following: ")
        slot, target = cluster.slot_of("n"), new.servers[0]
        owner = next(n for n in old.servers if n is not moving.owner_of(old, slot))
        harness.suspend(tool.process.pid)
        moving.move_slots_at_once(old, slot, slot, owner)
        load = "redis-benchmark", "-p", str(owner.port), "-c", "1", "-l", "INCR", "n"
        with subprocess.Popen(load, stdout=subprocess.DEVNULL) as writer:
            try:
                harness.wait_for("a write", lambda: owner.command("GET", "n"))
                tool.process.send_signal(signal.SIGCONT)
                harness.wait_for("an INCR", lambda: "cmdstat_incr" in target.info("commandstats"))
            finally:
                writer.kill()
        moving.expect_equal(old, new)


def a_stray_key_keeps_no_key_out_of_the_copy():
    """The source may be lost right after the copy. Here it refuses to give single values."""
    with moving.redis_cluster("redis-server", 3) as old, moving.single() as new:
        slot = cluster.slot_of("n")
        owner = moving.owner_of(old, slot)
        assert owner.command("SET", "n", "own") == "OK"
        for other in (n for n in old.servers if n is not owner):
            with other.connect() as c:
                assert c.pipeline([
                    ("CLUSTER", "SETSLOT", slot, "IMPORTING", owner.command("CLUSTER", "MYID")),
                    ("ASKING",), ("SET", "n", "stray"), ("ASKING",), ("SET", "{n}2", "stray"),
                    ("CLUSTER", "SETSLOT", slot, "STABLE"),
                ]) == 6 * ["OK"]
        assert owner.command("ACL", "SETUSER", "default", "-dump") == "OK"
        moving.run(old, new, status=1, says="copied ")
        assert new.servers[0].command("MGET", "n", "{n}2") == [b"own", None]


def know_each_other(nodes):
    ids = [n.command("CLUSTER", "MYID") for n in nodes]
    views = [n.command("CLUSTER", "NODES") for n in nodes]
    return all(one in view for one in ids for view in views)


def a_shard_comes_and_goes():
    """With the commands of docs/cluster.md, at the source of a move."""
    section = examples.read("cluster.md").split("## Add or remove a shard\n")[1].split("\n## ")[0]
    lines = re.findall(r"^    db1\$ (.+)$", section.replace("\\\n", ""), re.M)
    with contextlib.ExitStack() as stack:
        new = stack.enter_context(moving.single())
        added = [stack.enter_context(cluster.Node()) for _ in range(2)]
        old = stack.enter_context(moving.kvstash_cluster(3))
        first = moving.owner_of(old, 0)
        nodes = {"1:6380": first, "4:6380": added[0], "4:6381": added[1]}

        def run(line):
            line = re.sub(r"-h (\S+) -p (\d+)", r"-u redis://\1:\2", line)
            line = re.sub(r"10\.0\.0\.(\d:\d+)", lambda found: nodes[found[1]].at, line)
            done = subprocess.run(line, shell=True, capture_output=True, text=True, check=False)
            assert done.returncode == 0 and "ERR" not in done.stdout, done
            if " import " in line:  # redis-cli prints TRYAGAIN and other errors like any reply
                assert re.fullmatch(r"[0-9a-f]{40}\n", done.stdout), done

        moving.fill(old, FILLED)
        with Writers(old) as writers, Tool(old, new, "--no-keep") as tool:
            tool.says("following: ")
            members = list(old.servers)
            for line, node in zip(lines, added):
                run(line)  # it returns before the nodes have met
                members.append(node)
                harness.wait_for("the nodes have met", lambda: know_each_other(members))
            run(lines[2])
            moving.await_owner(old, 0, added[0])
            assert added[1].info()["master_port"] == str(added[0].port)
            tool.says("copying again: slots have moved")
            tool.says("following: ")
            run(lines[3])
            moving.await_owner(old, 0, first)
            harness.wait_for("two replicas", lambda: not any(n.leads() for n in added))
            for line in lines[4:]:
                run(line)
            harness.wait_for("three nodes", lambda: len(first.nodes()) == 3)
            moving.switch(old, new, writers, "--no-keep")
        writers.expect_on(new)
        assert len(new.contents()) == 6 * FILLED + 18


def tls_and_logins():
    """Only the target has TLS. Each side has its own login."""
    with replica_tls.Servers() as servers, moving.single("redis-server") as old:
        source, target = old.servers[0], servers.kvstash()
        new = moving.Side([target])
        new.at = "127.0.0.1:%d" % target.tls_port
        for server, user in (source, "reader"), (target, "writer"):
            rules = "on", ">" + user + "-secret", "~*", "&*", "+@all"
            assert server.command("ACL", "SETUSER", user, *rules) == "OK"
        moving.fill(old, 20)
        login = {"KVSTASHCLI_FROM_AUTH": "reader-secret", "KVSTASHCLI_TO_AUTH": "writer-secret"}
        options = ["--from-user", "reader", "--to-user", "writer", "--to-tls", "--switch"]
        for flag, name in ("cacert", "ca.crt"), ("cert", "client.crt"), ("key", "client.key"):
            options += ["--" + flag, servers.ca.path(name)]
        said = moving.run(old, new, *options, env=login, says="none differs")
        assert "secret" not in said and "lacks the user 'reader'" in said, said
        moving.expect_equal(old, new)


def main():
    wanted = set(sys.argv[1:])
    for case in (
        a_backlog_takes_few_round_trips,
        a_backlog_beside_an_open_slot_takes_few_round_trips,
        a_comparison_takes_few_round_trips,
        a_busy_slot_is_followed_by_commands_again,
        a_full_target_is_not_said_to_lack_a_type,
        redis_and_group,
        fields_that_expire,
        a_valkey_that_refuses_to_hear_a_version,
        vectors_that_redis_does_not_replicate,
        groups_with_failovers,
        redis_cluster_and_cluster,
        valkey_cluster_and_server,
        server_and_cluster,
        a_cluster_that_follows_is_kept,
        slots_move_in_redis,
        slots_move_in_kvstash,
        a_rule_outlasts_the_move_of_its_slot,
        a_series_without_rules_moves_without_a_copy,
        a_stray_key_keeps_no_key_out_of_the_copy,
        a_shard_comes_and_goes,
        tls_and_logins,
    ):
        try:
            if not wanted or case.__name__ in wanted:
                harness.case(case)
        except harness.Skip as reason:
            print("skipped: %s: %s" % (case.__name__, reason))


harness.run(main)
