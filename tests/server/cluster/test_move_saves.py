#!/usr/bin/python3
"""Moved keys are on some disk at every moment, and a move brings no deleted key back."""
import concurrent.futures
import itertools
import os
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = 500
SLOW = {"rdb-key-save-delay": 200000}
SWEEPS_S = 2


def keys_of(slot):
    tag = next(n for n in itertools.count() if cluster.slot_of(str(n)) == slot)
    return ["{%d}%d;" % (tag, n) for n in range(KEYS)]


def fill(node, slot):
    words = [word for key in keys_of(slot) for word in (key, 1)]
    harness.wait_for("the keys", lambda: node.command("MSET", *words) == "OK")
    assert node.command("SAVE") == "OK"


def count(node, slot):
    return node.ask("CLUSTER", "COUNTKEYSINSLOT", slot)


def await_file(node, slot, keys):
    path, names = pathlib.Path(node.dir, "dump.rdb"), [key.encode() for key in keys_of(slot)]
    harness.wait_for("%d keys in the snapshot" % keys, lambda: path.is_file() and sum(
        map(path.read_bytes().__contains__, names)) == keys)


def reboot(node):
    node.kill_everything()
    os.unlink(node.region)
    node.start()


def agree(*nodes):
    harness.wait_for("one map", lambda: all(
        cluster_nodes.info(n)["cluster_state"] == "ok" for n in nodes) and
        tool("check", nodes[0].at).returncode == 0)


def tool(*words):
    return subprocess.run(["redis-cli", "--cluster", *words, "--cluster-yes"], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


def reshard(source, target):
    """Moves the source's lowest slot."""
    agree(source, target)
    return tool("reshard", source.at, "--cluster-from", source.id(), "--cluster-to", target.id(),
                "--cluster-slots", "1", "--cluster-pipeline", "500")


def source_waits_for_one_save(source, target, replica):
    slots = 10, 11, 12, 13
    for slot in slots:
        fill(source, slot)
    harness.wait_for("the replica", lambda: count(replica, slots[-1]) == KEYS)
    assert replica.command("SAVE") == "OK"
    with harness.settings(SLOW, target):
        for slot in slots:
            cluster.import_slots(target, slot, slot)
        assert target.command("DEL", keys_of(13)[0]) == 1
        time.sleep(SWEEPS_S)
        assert [count(source, slot) for slot in slots] == [KEYS] * 4
    for node, slot in itertools.product((source, replica), slots):
        await_file(node, slot, 0)
    await_file(target, 13, KEYS - 1)
    assert target.info("persistence")["rdb_saves"] == "2"


def replica_of_the_target_saves(source, target, replica):
    cluster.import_slots(source, 10, 10)
    await_file(replica, 10, KEYS)
    await_file(target, 10, 0)


def failed_save_stops_nobody(source, target, _):
    """The slot can go back once the operator has given up that disk."""
    fill(source, 5)
    os.mkdir(target.dir + "/folder")
    with harness.settings({"dbfilename": "folder"}, target):
        cluster.import_slots(target, 5, 5)
        target.expect_logged("are not on the disk")
        assert target.command("DEL", keys_of(5)[0]) == 1
        time.sleep(SWEEPS_S)
        assert count(source, 5) == KEYS
        refusal = source.command("CLUSTER", "SETSLOT", 5, "IMPORTING", target.id())
        assert 'CONFIG SET save ""' in repr(refusal), refusal
        assert count(source, 5) == KEYS
        with harness.settings({"save": ""}, target):
            done = reshard(target, source)
        assert done.returncode == 0, done.stdout
    assert target.command("SAVE") == "OK"
    await_file(source, 5, KEYS - 1)


def move_back_waits_for_the_save(source, target, _):
    fill(source, 40)
    with harness.settings(SLOW, target):
        cluster.import_slots(target, 40, 40)
        agree(source, target)
        move = source.ask("CLUSTER", "MIGRATION", "IMPORT", 40, 40)
        status = "CLUSTER", "MIGRATION", "STATUS", "ID", move
        time.sleep(SWEEPS_S)
        assert source.command("SAVE") == "OK"
        assert keys_of(40)[0].encode() in pathlib.Path(source.dir, "dump.rdb").read_bytes()
        assert "appendonly no" in repr(source.ask(*status))
    harness.wait_for("the move back", lambda: 40 in source.slots())
    assert count(source, 40) == KEYS and "has not saved" not in repr(source.ask(*status))
    await_file(target, 40, 0)


def fix_waits_for_the_save(source, target, _):
    """The tool gives the slot to the node with the most keys, which is the source."""
    fill(source, 50)
    fix = "fix", source.at, "--cluster-search-multiple-owners"
    with concurrent.futures.ThreadPoolExecutor() as pool, harness.settings(SLOW, target):
        cluster.import_slots(target, 50, 50)
        assert target.command("DEL", keys_of(50)[0]) == 1
        agree(source, target)
        done = tool(*fix)
        assert target.command("EXISTS", *keys_of(50)) == KEYS - 1, done.stdout
        assert tool("check", source.at).returncode == 0
        claim = pool.submit(source.command, "CLUSTER", "SETSLOT", 50, "NODE", source.id())
        time.sleep(1)
    assert claim.result() == "OK"
    assert source.command("EXISTS", *keys_of(50)) == KEYS - 1


def slot_moves_on_unsaved(first, second, third):
    fill(first, 60)
    with harness.settings(SLOW, second, third):
        cluster.import_slots(second, 60, 60)
        agree(first, second, third)
        refusal = third.command("CLUSTER", "SETSLOT", 60, "IMPORTING", second.id())
        assert "has not saved" in repr(refusal), refusal
        # The move's own snapshot must be fast, so from now on the saves fail instead.
        os.mkdir(second.dir + "/folder")
        assert second.command("CONFIG", "SET", "dbfilename", "folder") == "OK"
        assert second.command("BGSAVE") == "Background saving started"
        assert second.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        cluster.import_slots(third, 60, 60)
        reboot(second)
        reboot(third)
    first.expect_logged("clients cannot reach %d keys" % KEYS)
    assert [count(node, 60) for node in (first, second, third)] == [KEYS, 0, 0]


def receipt_includes_the_last_write(source, *_):
    """Otherwise a snapshot from before a move seems to have its keys."""
    key = keys_of(70)[0]
    with source.connect() as c:
        for _ in range(20):
            before = int(source.info("replication")["master_repl_offset"])
            receipt = c.pipeline([("SET", key, "x" * 1000), ("KVSTASH", "RECEIVED", 70)])[1]
            assert int(receipt.split(b"=")[1]) > before + 1000, (before, receipt)
    assert source.command("DEL", key) == 1


def log_is_synced(source, target, _):
    fill(source, 20)
    with harness.settings({"appendfsync": "no", "appendonly": "yes"}, target):
        harness.wait_for("the log", lambda: target.info()["kvstash_aof_state"] == "on")
        cluster.import_slots(target, 20, 20)
        await_file(source, 20, 0)


def source_keeps_what_the_target_loses(source, target, _):
    fill(source, 30)
    assert target.command("SAVE") == "OK"
    with harness.settings(SLOW, target):
        cluster.import_slots(target, 30, 30)
        reboot(target)
    target.expect_logged("may have lost keys of 1 imported slots")
    source.expect_logged("clients cannot reach %d keys" % KEYS)
    agree(source, target)
    tool("fix", source.at, "--cluster-search-multiple-owners")
    agree(source, target)
    assert cluster.Client([source, target]).command("EXISTS", *keys_of(30)) == KEYS


def lost_keys_join_newer_ones(source, target, _):
    """Clients have written most of them again, so redis-cli --cluster fix would fail."""
    fill(source, 35)
    assert target.command("SAVE") == "OK"
    with harness.settings(SLOW, target):
        cluster.import_slots(target, 35, 35)
        reboot(target)
    harness.wait_for("stray keys", lambda: int(
        cluster_nodes.info(source).get("cluster_stray_keys", 0)) >= KEYS)
    source.expect_logged("create the file kvstash.restored-keys")
    agree(source, target)
    client, newer = cluster.Client([source, target]), keys_of(35)[3:]
    assert {client.command("SET", key, "newer") for key in newer} == {"OK"}
    marker = pathlib.Path(source.dir, "kvstash.restored-keys")
    marker.touch()
    harness.wait_for("they have moved", lambda: not marker.exists())
    assert count(target, 35) == KEYS and set(target.command("MGET", *newer)) == {b"newer"}
    assert source.command("KVSTASH", "CLEAR", 35, source.command("KVSTASH", "CLEAR")[0]) == 0


def deleted_keys_stay_deleted(source, target, _):
    fill(source, 0)
    assert reshard(source, target).returncode == 0
    await_file(target, 0, KEYS)
    with harness.settings({"save": ""}, target):
        assert reshard(target, source).returncode == 0
        reboot(target)
    agree(source, target)
    assert count(target, 0) == KEYS == source.command("DEL", *keys_of(0))
    done = reshard(source, target)
    assert done.returncode != 0 and "stray keys in slot 0" in done.stdout, done.stdout
    fills = target.command("KVSTASH", "CLEAR")[0]
    harness.wait_for("the remedy", lambda: target.command("KVSTASH", "CLEAR", 0, fills) == 0)
    assert reshard(source, target).returncode == 0
    assert count(target, 0) == 0


def new_shard_leaves_no_file(_, target, replica):
    cluster_nodes.follow(replica, target)
    harness.wait_for("its copy", lambda: cluster_nodes.has_copy(replica, target))
    assert replica.info("persistence")["kvstash_replaced_files"] == "0"


def saving_node():
    return cluster.Node("--save", "3600 1", "--enable-protected-configs", "yes",
                        "--cluster-node-timeout", 15000)


def main():
    with cluster_nodes.started(3, saving_node) as (source, target, replica):
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 8000) == "OK"
        assert target.ask("CLUSTER", "ADDSLOTSRANGE", 8001, 16383) == "OK"
        cluster_nodes.follow(replica, source)
        cluster_nodes.three_vote((source, target, replica))
        for case in (source_waits_for_one_save, replica_of_the_target_saves,
                     failed_save_stops_nobody, log_is_synced, source_keeps_what_the_target_loses,
                     lost_keys_join_newer_ones, deleted_keys_stay_deleted, new_shard_leaves_no_file,
                     move_back_waits_for_the_save, fix_waits_for_the_save,
                     receipt_includes_the_last_write):
            harness.case(case, source, target, replica)
    with cluster_nodes.started(3, saving_node) as nodes:
        for node, slots in zip(nodes, ((0, 99), (100, 199), (200, 16383))):
            assert node.ask("CLUSTER", "ADDSLOTSRANGE", *slots) == "OK"
        cluster_nodes.three_vote(nodes)
        harness.case(slot_moves_on_unsaved, *nodes)


harness.run(main)
