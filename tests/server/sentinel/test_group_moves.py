#!/usr/bin/python3
"""test_group_moves.py - a single server becomes a group with sentinels, and the group's data move
on to a redis-server, by the steps of the manual."""
import os
import re
import shlex
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import examples  # noqa: E402
import harness  # noqa: E402
import own_sentinels  # noqa: E402
from own_sentinels import NAME, PASSWORD, READY_S  # noqa: E402
from replica_group import Member, follows, leads  # noqa: E402

DOWN_MS = 2000
ACTS_S = 8  # sentinels or members have replaced a primary by then


def fill_alone(pod, key):
    of_group = "quorum-members", "group", "leader-port", "sentinel-"
    pod.write([line for line in pod.lines if not line.startswith(of_group)])
    pod.start()
    assert pod.command("SET", key, 1) == "OK"
    pod.stop()
    pod.write(pod.lines)


def wait_for_failover_attempt(*pods):
    harness.wait_for("the sentinels try to replace the missing server",
                     lambda: any("+failover-state-select" in p.log() for p in pods), READY_S)


def the_server_with_the_keys_starts_late(group):
    """The sentinels begin with the first listed server as the primary, and find it down."""
    owner, *empty = group
    fill_alone(owner, "old")
    for pod in empty:
        pod.start()
    wait_for_failover_attempt(*empty)
    assert isinstance(empty[0].sentinel("CKQUORUM", NAME), harness.Error)
    owner.start()
    own_sentinels.wait_until_ready(*group)
    assert own_sentinels.primary_of(group) is owner
    assert owner.command("GET", "old") == b"1"
    assert not any("+selected-slave" in p.log() or "may be missing" in p.log() for p in group)


def sentinels_do_not_choose_between_keys(group):
    for pod in group[1:]:
        fill_alone(pod, "from-%d" % pod.port)
        pod.start()
    wait_for_failover_attempt(*group[1:])
    group[0].start()
    for pod in group:
        pod.expect_logged("several servers have keys from before the group")
    time.sleep(ACTS_S)
    assert not any(map(leads, group))
    for pod in group:
        assert "has a primary's data" in pod.sentinel("CKQUORUM", NAME).text


def dissolve(primary, replicas):
    section = examples.read("migration.md").split("## Going back from a group\n")[1]
    lines = re.findall(r"^    each\$ redis-cli -e (-p 26379 )?(.+)$", section, re.M)
    assert len(lines) == 2, lines
    for to_sentinel, line in lines:
        words = shlex.split(line.replace("mymaster", NAME))
        for pod in *replicas, primary:
            assert pod.ask(pod.sentinel_port if to_sentinel else pod.port, *words) == "OK"


def the_data_move_to_redis(group, redis):
    primary = own_sentinels.primary_of(group)
    replicas = [p for p in group if p is not primary]
    redis.start(primary)
    harness.wait_for("its copy", lambda: follows(redis, primary))
    for command in "REPLICAOF", "SLAVEOF":
        assert "is not in quorum-members" in primary.command(command, *redis.at).text
    assert primary.command("SET", "refused", 1) == "OK"

    dissolve(primary, replicas)
    time.sleep(ACTS_S)
    assert primary.command("SET", "dissolved", 1) == "OK"
    harness.wait_for("the last write", lambda: redis.command("EXISTS", "dissolved") == 1)
    assert redis.command("REPLICAOF", "NO", "ONE") == "OK"
    assert primary.command("REPLICAOF", *redis.at) == "OK"
    assert redis.command("SET", "moved", 1) == "OK"
    time.sleep(ACTS_S)
    assert redis.info()["role"] == "master"
    for server in redis, *group:
        harness.wait_for("all keys", lambda s=server: s.command(
            "EXISTS", "old", "refused", "dissolved", "moved") == 4)
    assert all(p.info()["role"] == "slave" for p in group)


def main():
    settings = "sentinel-down-after-milliseconds %d" % DOWN_MS, 'masterauth "%s"' % PASSWORD
    with own_sentinels.pods(*settings) as group:
        harness.case(the_server_with_the_keys_starts_late, group)
        redis = Member("redis-server", settings[1], 'requirepass "%s"' % PASSWORD)
        redis.password = PASSWORD
        try:
            harness.case(the_data_move_to_redis, group, redis)
        finally:
            redis.end()
    with own_sentinels.pods(*settings) as group:
        harness.case(sentinels_do_not_choose_between_keys, group)


harness.run(main)
