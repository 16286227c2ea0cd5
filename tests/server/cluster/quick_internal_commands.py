#!/usr/bin/python3
"""The subcommands that only sentinels, agents and other nodes send, each by itself. Released
versions send them too, so their replies must stay as they are."""
import itertools
import os
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import managed  # noqa: E402
from cluster_agent import SLOTS, error, key_slot, started  # noqa: E402


def handed_slots_redirect(one, two):
    slot = key_slot("b")
    assert one.server.command("SET", "b", 1) == "OK"
    with one.server.connect() as c:
        assert c.command("KVSTASH", "RELEASE", slot, two.id) == 1
        assert c.command("KVSTASH", "HANDED", slot, two.id) == "OK"
    error(one.server.command("GET", "b"), "MOVED %d %s" % (slot, two.name))


def receipts_tell_of_lost_keys(two):
    slot = key_slot("a")
    ask = "KVSTASH", "RECEIVED", slot
    assert two.server.command("SET", "a", 1) == "OK"
    assert two.server.command(*ask) is None, "a cache saves nothing"
    with harness.settings({"save": "3600 1"}, two.server):
        receipt = two.server.command(*ask)
    assert two.server.command("DEL", "a") == 1
    assert two.server.command(*ask, receipt) >= two.server.command("KVSTASH", "RECEIVED")
    for keys in 0, 1:  # as many keys as before may be other keys
        assert two.server.command(*ask, "%d %s=0" % (keys, "f" * 40)) == -1
    for wrong in "", "x", "0", "1", "1 f=0", "1 %s=" % ("f" * 40), "1" * 5000:
        reply = two.server.command(*ask, wrong)
        error(reply, "ERR The receipt must be a reply of KVSTASH RECEIVED")


def strays_are_counted(cluster, one, two):
    slot = key_slot("a")
    assert two.server.command("MSET", "a", 1, "{a}2", 1) == "OK"
    assert two.server.command("KVSTASH", "STRAYS", "0-16383") == [0, b""]
    cluster.owner[slot] = one
    cluster.tell(two)
    assert two.server.command("KVSTASH", "STRAYS", "0-16383") == [2, b"%d" % slot]
    assert two.server.command("KVSTASH", "STRAYS", "0-10") == [0, b""]


def imported_keys_are_scanned(cluster, one, two):
    for slot in 0, 16383:
        source, target = (one, two) if cluster.owner[slot] is one else (two, one)
        error(target.server.command("KVSTASH", "IMPORTED", slot, 0),
              "TRYAGAIN This node is not a primary that imports the slot")
        source.moves[slot], target.moves[slot] = target, source
        cluster.tell()
        tag = next(tag for tag in map("{{{}}}".format, itertools.count()) if key_slot(tag) == slot)
        keys = [b"%s%d" % (tag.encode(), n) for n in range(1200)]
        with target.server.connect() as c:
            c.pipeline([words for key in keys for words in (("ASKING",), ("SET", key, 1))])
            steps = [c.command("KVSTASH", "IMPORTED", slot, 0)]
            while steps[-1][0] != b"0":
                steps.append(c.command("KVSTASH", "IMPORTED", slot, steps[-1][0]))
            assert len(steps) > 1 and {key for _, some in steps for key in some} == set(keys)
            error(c.command("KVSTASH", "IMPORTED", slot, 1 << 50), "ERR Invalid cursor")
        assert source.server.command("KVSTASH", "IN-DOUBT") == []


def a_shard_message_stays_on_the_node(one):
    with one.server.connect() as subscriber:
        assert subscriber.command("SSUBSCRIBE", "c")[0] == b"ssubscribe"
        assert one.server.command("KVSTASH", "SPUBLISH", "c", "text") == 1
        assert subscriber.read() == [b"smessage", b"c", b"text"]


def a_node_has_one_link_for_messages(one, two):
    with one.server.connect() as subscriber, one.server.connect() as old:
        assert subscriber.command("SUBSCRIBE", "c")[0] == b"subscribe"
        assert old.command("KVSTASH", "NODE", two.id) == "OK"
        with one.server.connect() as new:
            assert new.command("KVSTASH", "NODE", two.id) == "OK"
            assert old.read_to_end() == b""
            assert new.command("KVSTASH", "PUBLISH", "c", "text") == 1
        assert subscriber.read() == [b"message", b"c", b"text"]


def definitions_change_the_catalog(one):
    empty = one.server.command("KVSTASH", "CATALOG")[0]
    create = harness.encode("FT.CREATE", "words", "SCHEMA", "t", "TAG")
    assert one.server.command("KVSTASH", "DEFINE", create) == "OK"
    assert one.server.command("FT._LIST") == ["words"]
    assert one.server.command("KVSTASH", "CATALOG")[0] != empty
    assert b"\r\nwords\r\n" in one.server.command("KVSTASH", "CATALOG", "TEXT")
    assert one.server.command("KVSTASH", "DEFINE", harness.encode("FT.DROPINDEX", "words")) == "OK"
    assert one.server.command("KVSTASH", "CATALOG")[0] == empty


def parts_keep_to_their_slots(one):
    """replication/cluster/fanout_part.h has the format of the head, and read_context in
    search/commands/search_fanout.c that of the context."""
    slots = 1 << key_slot("b")
    head = struct.pack("<Q", 1) + slots.to_bytes(SLOTS // 8, "little") + struct.pack("<Q", 0)
    with one.server.connect() as c:
        create = harness.encode("FT.CREATE", "tags", "SCHEMA", "t", "TAG")
        assert c.command("KVSTASH", "DEFINE", create) == "OK"
        checksum = c.command("KVSTASH", "CATALOG")[0]  # of its only index
        context = struct.pack("<12q", checksum, 0, 0, 0, 2, 0, 2, 200, 1000, 1000, 0, 0)
        assert c.command("HSET", "{b}1", "t", "inside") == 1
        assert c.command("HSET", "{c}1", "t", "outside") == 1
        part = c.command("KVSTASH", "PART", head, context, "FT.TAGVALS", "tags", "t")
        assert b"inside" in part and b"outside" not in part, part
        part = c.command("KVSTASH", "WRITEPART", head, context, "FT.DROPINDEX", "tags", "DD")
        assert isinstance(part, bytes), part
        assert c.command("EXISTS", "{b}1") == 0 and c.command("DEL", "{c}1") == 1


def slots_are_handed_with_an_offset(one, two):
    """The offset is one of the stream, which begins when the new owner asks for it."""
    with one.server.connect() as stream, one.server.connect() as c:
        assert c.command("CONFIG", "SET", "repl-diskless-sync-delay", 0) == "OK"
        stream.send("SYNC")
        harness.wait_for("the stream", lambda: b"state=online" in c.command("INFO", "replication"))
        offset = c.command("KVSTASH", "HAND", key_slot("c"), two.id)
        assert c.command("KVSTASH", "REPLICATED") >= offset >= 0
        assert c.command("KVSTASH", "REPLICATED", offset, 0) == 1, "it has no replica to wait for"
        assert c.command("KVSTASH", "KEEP", key_slot("c")) == "OK"
    assert one.server.command("SET", "c", 2) == "OK"


def a_part_runs_no_other_command(one):
    assert one.server.command("SET", "c", 1) == "OK"
    for request in ("KVSTASH", "PART"), ("KVSTASH", "WRITEPART"):
        assert isinstance(one.server.command(*request, "", "", "DEL", "c"), harness.Error)
    assert one.server.command("GET", "c") == b"1"


def a_group_is_recorded_once(server):
    assert b"engine:one" in server.command("KVSTASH", "ENGINE", "", "one")
    assert server.command("KVSTASH", "ENGINE", "", "two").text.startswith("STALE")
    assert server.command("KVSTASH", "GROUP", "two", "127.0.0.1:1", "").text.startswith("STALE")
    assert server.command("KVSTASH", "LEASE", 7, 1, 100).text.startswith("STALE")
    assert b"members:127.0.0.1:1\r" in server.command("KVSTASH", "GROUP", "one", "127.0.0.1:1", "")


def a_primary_serves_with_a_lease(server):
    assert managed.order(server, 1, "adopt", "m")["leads"] == "1"
    managed.lease(server, 1, 600_000)
    assert server.command("SET", "k", 1) == "OK" and managed.state(server)["group"] == "m"
    managed.order(server, 1, "free")


def a_restore_replaces_all_keys(server):
    with server.connect() as c:
        assert c.command("SET", "old", 1) == "OK"
        assert c.command("KVSTASH", "PRECHECK", "SIZE", c.command("DUMP", "old")) > 0
        assert c.command("KVSTASH", "RESTORE", "BEGIN", 7) == 0
        assert c.command("KVSTASH", "RESTORE", "MARK") == "OK"
        assert server.command("KVSTASH", "RECEIPTS")[3:5] == [1, 1], "one runs, and has marked"
        assert server.command("GET", "old").text.startswith("LOADING")
        assert c.command("KVSTASH", "RESTORE", "CLEAR") == "OK"
        assert c.command("SET", "new", 1) == c.command("KVSTASH", "RESTORE", "END") == "OK"
        assert c.command("KVSTASH", "RESTORE", "LEAVE") == "OK"
    assert server.command("KEYS", "*") == [b"new"]


def a_lone_server_refuses_what_groups_do(server):
    assert "server of quorum-members" in server.command("KVSTASH", "TAKEOVER").text
    assert "needs a cluster's node" in server.command("KVSTASH", "USERS").text


def help_names_all_subcommands(server):
    helps = {name: server.command(name, "HELP") for name in ("KVSTASH", "COMMANDLOG", "CLUSTER")}
    served = [name.decode().upper().split("|") for name in server.command("COMMAND", "LIST")]
    for container, lines in helps.items():
        named = {line.split()[0] for line in lines[1::2]}
        assert named == {words[1] for words in served if words[:-1] == [container]}, named


def a_move_has_one_writer(server):
    name = "kvstash_move"
    head = "#!lua name=%s\nredis.register_function('%s', function() return 1 end)" % (name, name)
    record = head + "\n-- following 5 1 2 3 4 %s:7:0" % ("f" * 40)
    with server.connect() as first, server.connect() as second:
        assert first.command("KVSTASH", "MOVE", "BEGIN") == "OK"
        for wrong in head, record + ":", record + "\nerror()", record.replace("following", "x"):
            assert "is no record" in first.command("KVSTASH", "MOVE-RECORD", wrong).text
        assert first.command("KVSTASH", "MOVE-RECORD", record) == "OK"
        assert first.pipeline([("MULTI",), ("SET", "late", 1)]) == ["OK", "QUEUED"]
        assert second.command("KVSTASH", "MOVE", "BEGIN") == "OK"
        assert second.command("KVSTASH", "MOVE", "GET") == record.encode()
        assert second.command("KVSTASH", "MOVE-RECORD", "") == "OK"
        for late in ("EXEC",), ("SET", "late", 1):
            assert "READONLY kvstash-cli move" in first.command(*late).text
    assert server.command("KVSTASH", "MOVE", "GET") == b"" and server.command("EXISTS", "late") == 0


def a_move_keeps_the_meaning_of_json(server):
    """In the stream of a kv-stash, JSON.MERGE leaves the nulls of a new document out."""
    for writer, document in ((), b"{}"), (("REDIS",), b'{"a":null}'):
        with server.connect() as c:
            assert c.command("KVSTASH", "MOVE", "BEGIN", *writer) == "OK"
            assert c.command("JSON.MERGE", "merged", "$", '{"a":null}') == "OK"
        assert server.command("JSON.GET", "merged") == document
        assert server.command("DEL", "merged") == 1


def main():
    with harness.Kvstash() as server:
        a_lone_server_refuses_what_groups_do(server)
        a_restore_replaces_all_keys(server)
        a_move_has_one_writer(server)
        a_move_keeps_the_meaning_of_json(server)
        a_primary_serves_with_a_lease(server)
        a_group_is_recorded_once(server)
    with started(2) as cluster:
        one, two = cluster.nodes
        cluster.deal(one, two)
        cluster.tell()
        a_shard_message_stays_on_the_node(one)
        a_node_has_one_link_for_messages(one, two)
        definitions_change_the_catalog(one)
        parts_keep_to_their_slots(one)
        a_part_runs_no_other_command(one)
        slots_are_handed_with_an_offset(one, two)
        handed_slots_redirect(one, two)
        receipts_tell_of_lost_keys(two)
        strays_are_counted(cluster, one, two)
        imported_keys_are_scanned(cluster, one, two)
        help_names_all_subcommands(one.server)


harness.run(main)
