#!/usr/bin/python3
"""kvstash-cli estimate comes within a fifth of a real server, from a snapshot and from a running
Redis. It reads little of a large server, needs little memory, and explains its failures.

    test_cli_estimate.py FOLDER    only compares, with the values of that folder (sample_values.py)
"""
import json
import os
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import sample_values  # noqa: E402
import seeds  # noqa: E402

CLI = harness.KVSTASH + "-cli"
KIND_BYTES = 1500000


def cli(*words, status=0, stdin=subprocess.DEVNULL):
    done = subprocess.run([CLI, "estimate", *map(str, words)], capture_output=True, text=True,
                          stdin=stdin, timeout=harness.WAIT_S, check=False)
    assert done.returncode == status, (done.returncode, done.stderr)
    return done.stdout + done.stderr


def estimate(*words, **more):
    return json.loads(cli("--json", "--quiet", *words, **more))


def address_of(server):
    return "--server", "127.0.0.1:%d" % server.port


def snapshot_of(redis):
    assert redis.command("SAVE") == "OK"
    return os.path.join(redis.dir, "dump.rdb")


def store(server, commands):
    with server.connect() as c:
        for at in range(0, len(commands), 200):
            replies = c.pipeline(commands[at:at + 200])
            assert not any(isinstance(reply, harness.Error) for reply in replies), replies


def real_bytes(commands):
    """What the keys take in a new server, plain and compressed."""
    def number(name):
        return int(server.info("memory")[name])

    def used():
        with server.connect() as c:
            server.wait_alone(c)
        return number("used_memory") - number("mem_clients_normal")

    with harness.Kvstash("--cold-after", 0) as server:
        empty = used()
        store(server, commands)
        plain = used() - empty
        assert server.command("CONFIG", "SET", "cold-compression", "yes") == "OK"
        passes = number("cold_passes")
        harness.wait_for("the values are cold", lambda: number("cold_passes") >= passes + 3)
        return plain, used() - empty


def compare(redis, name, commands, *options):
    assert redis.command("FLUSHALL") == "OK"
    store(redis, commands)
    plain, cold = real_bytes(commands)
    print("%-14s server    %8d -> %8d bytes" % (name, plain, cold))
    for source, words in ("snapshot", [snapshot_of(redis)]), ("Redis", address_of(redis)):
        both = estimate(*words, *options)["both"]
        errors = both["plain_bytes"] / plain - 1, both["compressed_bytes"] / cold - 1
        saved = both["plain_bytes"] - both["compressed_bytes"]
        print("%-14s %-9s %+7.1f%% -> %+7.1f%%, saves %d for %d" % (
            "", source, *(100 * e for e in errors), saved, plain - cold), flush=True)
        assert max(map(abs, errors)) < 0.2, (name, source, both)
        assert abs(saved - (plain - cold)) < max(0.2 * (plain - cold), 0.03 * plain), both


def one_hash(kinds):
    return [("HSET", "orders", key, order) for _, key, order in kinds["json"]]


def odd_shapes(kinds):
    """Values that stay plain, beside large hashes, long keys and expiries."""
    orders = [command[2] for command in kinds["json"]]
    commands = [("SET", "count:%d" % i, i, "EX", 9999) for i in range(3000)]
    commands += [("HSET", "user:%d" % i, "name", "n%d" % i, "city", "x" * 40) for i in range(3000)]
    commands += [("HSET", "orders:%d" % (i % 4), i, order) for i, order in enumerate(orders)]
    commands += [("SET", "%d" % i + "k" * 2500, order) for i, order in enumerate(orders[:100])]
    return commands + [("SET", "too long", "x" * ((1 << 20) + 1))]


def agrees_with_a_server(redis, kinds):
    for name, commands in kinds.items():
        compare(redis, name, commands)
    compare(redis, "all, sampled", sum(kinds.values(), []), "--sample", 3000)


def changes_nothing_and_counts_all(redis):
    store(redis, [("FLUSHALL",), ("SELECT", 3), ("SET", "s", "x" * 500), ("RPUSH", "l", 1),
                  ("SELECT", 7), ("HSET", "h", "f", "v"), ("SADD", "set", 1),
                  ("SET", "brief", "x" * 500, "PX", 300)])
    path = snapshot_of(redis)
    time.sleep(0.3)
    harness.wait_for("the key has expired", lambda: "db7:keys=2," in redis.cli("INFO"))
    digest = redis.command("DEBUG", "DIGEST")
    with open(path, "rb") as file:
        results = [estimate(path), estimate("-", stdin=file), estimate(*address_of(redis))]
    for result in results:
        assert result == results[0]
        assert [result[t]["keys"] for t in ("strings", "hashes")] == [1, 1], result
        assert (result["other_keys"], result["keys_read"]) == (2, 4), result
    assert redis.command("DEBUG", "DIGEST") == digest
    said = cli(path)
    assert "would save about" in said and "not compressed: 2." in said and "sample" not in said
    redis.command("FLUSHALL")
    assert "would save nothing" in cli(*address_of(redis))


def reads_little_of_large_data(redis):
    """200 MB of strings, a string of 30 MB, a large hash and a large list."""
    store(redis, [("FLUSHALL",), ("DEBUG", "POPULATE", 2000, "k", 100000), ("SELECT", 1),
                  ("SETRANGE", "huge", 30000000, "x"), ("RPUSH", "list", *["x" * 1000] * 9000),
                  ("HSET", "hash", *(w for i in range(20000) for w in (i, "x" * 1000))),
                  ("CONFIG", "RESETSTAT")])
    sampled = estimate(*address_of(redis))
    assert int(redis.info("stats")["total_net_output_bytes"]) < 110e6
    assert sampled["keys_read"] < 1000 and sampled["both"]["keys"] == 2002, sampled
    assert "Keys in the sample: 13." in cli(*address_of(redis), "--sample", 10)
    limited = ["prlimit", "--data=%d" % (100 << 20), CLI, "estimate", "--json", "--quiet"]
    whole = json.loads(subprocess.check_output(limited + [snapshot_of(redis)]))
    for kind in "strings", "hashes":
        for size in "plain_bytes", "compressed_bytes":
            assert 0.9 < sampled[kind][size] / whole[kind][size] < 1.1, (sampled, whole)


def explains_failures(redis, commands):
    store(redis, [("FLUSHALL",), *commands[:50]])
    path = pathlib.Path(snapshot_of(redis))
    whole = path.read_bytes()
    assert "missing file" in cli(status=2)
    assert "cannot be used with a file" in cli(path, *address_of(redis), status=2)
    assert "HOST:PORT" in cli("--server", "nowhere", status=2)
    assert "Could not connect" in cli("--server", "127.0.0.1:%d" % harness.silent_port(), status=1)
    assert "cannot be opened" in cli(path.with_name("none"), status=1)
    for content, text in ((whole[:len(whole) // 2], "dump.rdb: "),
                          (whole[:-8] + b"12345678", "checksum"),
                          (harness.encode(*commands[0]), "left out: 1 commands")):
        path.write_bytes(content)
        said = cli(path, status=1)
        assert text in said and "would save" not in said, said
    path.write_bytes(whole + harness.encode(*commands[0]))
    said = cli(path, status=1)
    assert "left out: 1 commands" in said and "would save about" in said, said

    with redis.connect() as c:
        c.command("ACL", "SETUSER", "reader", "on", ">word", "~*", "+info", "+select", "+@read")
        login = *address_of(redis), "--user", "reader", "--pass", "word"
        assert estimate(*login)["both"]["keys"] == 50
        c.command("ACL", "SETUSER", "reader", "-getrange")
        assert "GETRANGE: NOPERM" in cli(*login, status=1)
        c.command("CONFIG", "SET", "requirepass", "secret")
        assert "--pass" in cli(*address_of(redis), status=1)
        assert "WRONGPASS" in cli(*address_of(redis), "--pass", "wrong", status=1)


def main():
    redis = harness.Redis()
    redis.any_version = True
    with redis:
        if sys.argv[1:]:
            agrees_with_a_server(redis, sample_values.read(pathlib.Path(sys.argv[1])))
            return
        kinds = sample_values.generate(seeds.generator(), KIND_BYTES)
        harness.case(changes_nothing_and_counts_all, redis)
        harness.case(reads_little_of_large_data, redis)
        harness.case(agrees_with_a_server, redis, kinds)
        harness.case(compare, redis, "one hash", one_hash(kinds))
        harness.case(compare, redis, "odd shapes", odd_shapes(kinds))
        harness.case(explains_failures, redis, kinds["json"])


harness.run(main)
