#!/usr/bin/python3
"""kvstash-cli check before a move: what it says of a running server, that it changes nothing there,
and that it refuses JSON lines whose documents the server would refuse."""
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
REDIS88, VALKEY91 = os.environ.get("REDIS88"), os.environ.get("VALKEY91")


def cli(*words, program=CLI, env=None):
    done = subprocess.run([program, *map(str, words)], stdout=subprocess.PIPE, text=True, env=env,
                          stderr=subprocess.STDOUT, timeout=harness.WAIT_S, check=False)
    return done.returncode, done.stdout


def check(server, status, *lines, options=()):
    """The check ends with this status, and its report has lines that match these."""
    got, said = cli("check", "--server", "127.0.0.1:%d" % server.port, *options)
    assert got == status and all(re.search("^" + line, said, re.M) for line in lines), (got, said)
    return said


def check_usual():
    with harness.Redis() as redis, redis.connect() as c:
        check(redis, 0, "works +types +there are no keys", "Next: .*kvstash-cli move")
        c.pipeline([("SET", b"k\0%d" % i, i) for i in range(1200)])
        c.pipeline([("SELECT", 9), ("SET", "k", 1), ("XADD", "s", "*", "f", "v")])
        assert c.command("ACL", "SETUSER", "app", "on", ">secret", "~it's\"*", "+@read") == "OK"
        assert c.command("CONFIG", "SET", "masterauth", "secret", "activedefrag", "no") == "OK"
        state = [("DEBUG", "DIGEST"), ("CONFIG", "GET", "*"), ("ACL", "LIST")]
        before, sent = c.pipeline(state), redis.info("commandstats")
        said = check(redis, 0, "works +types +string: 1201 keys", "works +types +stream: 1 keys",
                     "works +users +2 of 2", r"works +settings +(\d+) of \1 ", "works +commands")
        sent = {name for name, _ in redis.info("commandstats").items() - sent.items()}
        reads = "info", "command|info", "select", "scan", "type", "config|get", "acl|list"
        assert sent == {"cmdstat_" + name for name in reads}, sent
        assert c.pipeline(state) == before and "secret" not in said

        assert c.command("CONFIG", "SET", "requirepass", "secret") == "OK"
        check(redis, 3, "kvstash-cli: .*--pass")
        check(redis, 3, "kvstash-cli: .*WRONGPASS", options=("--pass", "wrong"))
        check(redis, 0, options=("--pass", "secret"))
        assert c.command("ACL", "SETUSER", "app", "+info", "+@connection") == "OK"
        check(redis, 1, "UNCHECKED +settings +CONFIG: NOPERM", "UNCHECKED +users",
              "UNCHECKED +types", "Next: check again",
              options=("--user", "app", "--pass", "secret"))
    with harness.Redis("--rename-command", "PSYNC", "") as redis:
        check(redis, 0, "note +server .*PSYNC", "Next: .*export")


def check_redis_8():
    if not REDIS88:
        print("skipped: arrays and modules, as REDIS88 does not name a redis-server 8.8")
        return
    with harness.Redis(program=REDIS88) as redis, redis.connect() as c:
        assert c.command("VADD", "v", "VALUES", 2, 1, 2, "e") == 1
        assert c.command("ACL", "SETUSER", "app", "+@all", "-@array", "-hotkeys") == "OK"
        check(redis, 0, "works +modules +vectorset is built in", "works +types +vectorset: 1")
        assert c.command("ARSET", "a", 0, "x") == 1
        check(redis, 0, "works +types +array: 1")


def add_modules(listener, valkey):
    """Passes one client's commands on, and answers as Valkey does with its search and Bloom
    modules, of which no package exists."""
    db = b"0"
    with listener.accept()[0] as client, client.makefile("rb") as asked, valkey.connect() as c:
        for head in asked:
            words = [asked.read(int(asked.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
            db = words[1] if words[0] == b"SELECT" else db
            c.send(*[b"ping" if word == b"ft._list" else word for word in words])
            reply = c.read_raw()
            if words == [b"FT._LIST"]:
                reply = harness.encode(b"index" + db)
            elif words == [b"TYPE", b"filter\x1b"]:
                reply = b"+bloomfltr\r\n"
            client.sendall(reply)


def check_valkey():
    if not VALKEY91:
        print("skipped: Valkey and its modules, as VALKEY91 does not name a valkey-server 9.1")
        return
    with harness.Redis(program=VALKEY91) as valkey, valkey.connect() as c:
        said = check(valkey, 0, r"note +server +Valkey version 9\.1", "works +modules +lua is")
        assert "not built in" not in said, said
        c.pipeline([("SET", "k", 1), ("SELECT", 3), ("SET", "filter\x1b", 1)])
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=add_modules, args=(listener, valkey), daemon=True).start()
            check(types.SimpleNamespace(port=listener.getsockname()[1]), 1,
                  "FAILS +modules .* index0 of database 0 .*rdb-skip-modules search",
                  "FAILS +modules .* index3 of database 3 ", "works +types +string: 1 keys",
                  r'FAILS +types +bloomfltr .*"filter\\x1[bB]" in database 3'
                  '.*rdb-skip-modules bf$')


def check_program(folder):
    """The verdicts are those of the kvstash beside kvstash-cli: here one that has less."""
    program = shutil.copy(CLI, folder)
    with harness.Redis() as redis:
        assert redis.command("SADD", "s", "m") == 1
        words = "check", "--server", "localhost:%d" % redis.port
        status, said = cli(*words, program=program, env={"PATH": folder})
        assert status == 3 and "cannot run kvstash" in said, said
        with open(folder + "/kvstash", "w", encoding="utf-8") as f:
            f.write('#!/bin/sh\n[ $1 = --features ] && { %s $1 | grep -vE " (sadd|set)$"; exit; }\n'
                    'sed \'s/^hz /xy /; s/^timeout /yz /; s/+@all/+@none/\' | %s "$@"\n'
                    % (harness.KVSTASH, harness.KVSTASH))
        os.chmod(folder + "/kvstash", 0o755)
        status, said = cli(*words, program=program)
        failures = [line for line in said.splitlines() if line.startswith("FAILS")]
        assert status == 1 and len(failures) == 5, said
        for name in " set is", " sadd is", "'xy'", "'yz'", "+@none":
            assert any(name in line for line in failures), said


def check_mistakes():
    for address in "localhost", "localhost:", ":1", "localhost:1x", "localhost:65536":
        status, said = cli("check", "--server", address)
        assert status == 3 and "HOST:PORT" in said, said
    assert cli("check", "--server", "127.0.0.1:%d" % harness.free_port())[0] == 3
    assert cli("check", "--server", "127.0.0.1:1", "dump.rdb")[0] == 2


def check_documents(folder):
    wrong = "NaN", '{"a":Infinity}', "[-Infinity]", "1e999", '["\\ud800"]', "[" * 200 + "]" * 200
    with open(folder + "/keys.jsonl", "w", encoding="utf-8") as f:
        for i, value in enumerate(['{"a":"NaN"}', *wrong]):
            f.write('{"db":0,"key":"k%d","type":"json","value":%s}\n' % (i, value))
    status, said = cli("check", folder + "/keys.jsonl")
    assert status == 1 and "1 can be read, %d cannot" % len(wrong) in said, said
    status, said = cli("export", "--from", folder + "/keys.jsonl", "-f", "rdb", folder + "/k.rdb")
    assert status == 1 and "line 2" in said, said
    with harness.Kvstash("--restore-from", folder + "/k.rdb") as server:
        assert server.command("KEYS", "*") == [b"k0"]


def main():
    check_usual()
    check_redis_8()
    check_valkey()
    check_mistakes()
    with tempfile.TemporaryDirectory() as folder:
        check_program(folder)
        check_documents(folder)


harness.run(main)
