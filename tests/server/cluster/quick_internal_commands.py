#!/usr/bin/python3
"""The subcommands that only sentinels, agents and other nodes send, each by itself. Released
versions send them too, so their replies must stay as they are."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster_agent import error, key_slot, started  # noqa: E402


def handed_slots_redirect(one, two):
    slot = key_slot("b")
    assert one.server.command("SET", "b", 1) == "OK"
    with one.server.connect() as c:
        assert c.command("KVSTASH", "RELEASE", slot, two.id) == 1
        assert c.command("KVSTASH", "HANDED", slot, two.id) == "OK"
    error(one.server.command("GET", "b"), "MOVED %d %s" % (slot, two.name))


def strays_are_counted(cluster, one, two):
    slot = key_slot("a")
    assert two.server.command("MSET", "a", 1, "{a}2", 1) == "OK"
    assert two.server.command("KVSTASH", "STRAYS", "0-16383") == [0, b""]
    cluster.owner[slot] = one
    cluster.tell(two)
    assert two.server.command("KVSTASH", "STRAYS", "0-16383") == [2, b"%d" % slot]
    assert two.server.command("KVSTASH", "STRAYS", "0-10") == [0, b""]


def a_shard_message_stays_on_the_node(one):
    with one.server.connect() as subscriber:
        assert subscriber.command("SSUBSCRIBE", "c")[0] == b"ssubscribe"
        assert one.server.command("KVSTASH", "SPUBLISH", "c", "text") == 1
        assert subscriber.read() == [b"smessage", b"c", b"text"]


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


def help_names_all_subcommands(server):
    served = [name.decode().upper().split("|") for name in server.command("COMMAND", "LIST")]
    for request in ("KVSTASH", "HELP"), ("COMMANDLOG", "HELP"):
        named = {line.split()[0] for line in server.command(*request)[1::2]}
        assert named == {words[1] for words in served if words[:-1] == [request[0]]}, named


def main():
    with started(2) as cluster:
        one, two = cluster.nodes
        cluster.deal(one, two)
        cluster.tell()
        a_shard_message_stays_on_the_node(one)
        a_part_runs_no_other_command(one)
        handed_slots_redirect(one, two)
        strays_are_counted(cluster, one, two)
    with harness.Kvstash() as server:
        a_group_is_recorded_once(server)
        help_names_all_subcommands(server)


harness.run(main)
