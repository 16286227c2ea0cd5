"""cases_tools.py - redis-cli as a replica: --rdb, --functions-rdb and --replica; and what PUBLISH
leaves out of the append-only file."""
import os
import subprocess
import time

import harness

LIBRARY = "#!lua name=l\nredis.register_function('f', function() return 'called' end)"


def cli(server, *words):
    done = subprocess.run(
        ["redis-cli", "-p", str(server.port), *words],
        timeout=60,
        check=False,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    assert done.returncode == 0, done
    return done.stdout.decode()


def loaded(path):
    """A redis-server with this file."""
    redis = harness.Redis("--dbfilename", "copy.rdb")
    os.rename(path, os.path.join(redis.dir, "copy.rdb"))
    return redis


def copies(server):
    """Whole copies of one moment, and of the functions alone."""
    path = os.path.join(server.dir, "copy")
    assert "Transfer finished with success" in cli(server, "--rdb", path)
    with loaded(path) as redis:
        assert redis.command("DBSIZE") == server.command("DBSIZE") > 1000
        assert redis.command("DEBUG", "DIGEST") == server.command("DEBUG", "DIGEST")
        assert redis.command("FCALL", "f", 0) == b"called"
    assert "Transfer finished with success" in cli(server, "--functions-rdb", path)
    with loaded(path) as redis:
        assert redis.command("DBSIZE") == 0
        assert redis.command("FCALL", "f", 0) == b"called"
    reply = server.command("REPLCONF", "rdb-filter-only", "keys")
    assert reply.text == "ERR Unsupported rdb-filter-only option: keys"


def shows_stream(server):
    """redis-cli --replica prints each command that replicas get; a database is selected once."""
    with subprocess.Popen(
        ["stdbuf", "-oL", "redis-cli", "-p", str(server.port), "--replica"],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    ) as shown:
        try:
            for line in shown.stdout:
                if b"Logging commands" in line:
                    break
            with server.connect() as c:
                for db, value in (0, "first"), (0, "second"), (3, "third"), (3, "last"):
                    c.command("SELECT", db)
                    c.command("SET", "seen", value)
                    time.sleep(0.05)  # each is sent alone
            lines = []
            while not lines or b"last" not in lines[-1]:
                lines.append(shown.stdout.readline())
                assert lines[-1], "it has ended"
            lines = [line.decode().strip() for line in lines if b"PING" not in line]
            assert lines == [
                '"SELECT","0"',
                '"SET","seen","first"',
                '"SET","seen","second"',
                '"SELECT","3"',
                '"SET","seen","third"',
                '"SET","seen","last"',
            ], lines
        finally:
            shown.terminate()


def messages_are_no_data(s):
    """PUBLISH goes to replicas, and not into the file; replies that wait for the disk come all the
    same."""
    redis = s.redis
    with harness.Kvstash("--appendonly", "yes", "--appendfsync", "always") as server:
        redis.command("REPLICAOF", "127.0.0.1", server.port)
        harness.wait_for(
            "the link", lambda: redis.info("replication")["master_link_status"] == "up"
        )
        with redis.connect() as listener, server.connect() as c:
            listener.command("SUBSCRIBE", "news")
            for i in range(100):
                assert c.command("PUBLISH", "news", i) == 0
                assert listener.read() == [b"message", b"news", b"%d" % i]
            assert c.command("SET", "a", "1") == "OK"
            c.command("MULTI")
            c.command("PUBLISH", "news", "both")
            c.command("SET", "b", "2")
            assert c.command("EXEC") == [0, "OK"]
            harness.wait_for("both", lambda: redis.command("GET", "b") == b"2")
        files = os.path.join(server.dir, "appendonlydir")
        for name in os.listdir(files):
            with open(os.path.join(files, name), "rb") as f:
                assert b"PUBLISH" not in f.read(), name
        before = server.info("persistence")["aof_current_size"]
        for i in range(50):
            assert server.command("PUBLISH", "news", i) == 0
        assert server.info("persistence")["aof_current_size"] == before
        redis.command("REPLICAOF", "NO", "ONE")
        server.stop()
        server.start()
        assert server.command("MGET", "a", "b") == [b"1", b"2"]


def redis_cli_follows(s):
    server = s.ours
    server.command("DEBUG", "POPULATE", 1000)
    server.command("ZADD", "zset", 1, "a", 2.5, "b")
    server.command("FUNCTION", "LOAD", LIBRARY)
    copies(server)
    shows_stream(server)


CASES = redis_cli_follows, messages_are_no_data
