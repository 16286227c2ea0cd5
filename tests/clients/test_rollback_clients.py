#!/usr/bin/python3
"""test_rollback_clients.py - client libraries report a transaction that was rolled back as an
error, and go on. They know nothing of rollbacks: the server has `rollback-on-error yes`.

    test_rollback_clients.py [redis-py] [ioredis]
"""
import os
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.abspath(HERE + "/../lib"))
import harness  # noqa: E402
import npm  # noqa: E402

try:
    import redis
except ImportError:
    redis = None

TRANSFER = "redis.call('DECRBY', KEYS[1], 30) return redis.call('INCRBY', KEYS[2], 30)"


def error_of(call):
    try:
        call()
    except redis.ResponseError as error:
        return str(error)
    raise AssertionError("it has reported no error")


def redis_py(server):
    if not redis:
        raise harness.Skip("redis-py is not installed")
    r = redis.Redis("127.0.0.1", server.port)
    number, transfer = r.client_id(), r.register_script(TRANSFER)

    def watched(pipe):
        pipe.multi()
        transfer(["ann", "bob"], client=pipe)

    pipe = r.pipeline()
    error = error_of(pipe.decrby("ann", 30).incrby("bob", 30).execute)
    assert "command 2 (incrby) failed: ERR value is not an integer" in error, error
    assert "not an integer" in error_of(lambda: transfer(["ann", "bob"]))
    assert "command 1 (evalsha) failed" in error_of(lambda: r.transaction(watched, "ann"))
    assert "cannot be rolled back" in error_of(pipe.decr("ann").config_set("hz", 5).execute)
    assert r.mget("ann", "bob") == [b"100", b"closed"]
    assert pipe.set("bob", 0).decrby("ann", 30).incrby("bob", 30).execute() == [True, 70, 30]
    assert r.transaction(watched, "ann") == [60]
    assert r.client_id() == number, "it has connected again"


def ioredis(server):
    with npm.project(*npm.BULLMQ) as folder:  # that set has ioredis, and other tests install it
        script = shutil.copy(os.path.join(HERE, "rollback_ioredis.mjs"), folder)
        subprocess.run(["node", script, str(server.port), TRANSFER],
                       check=True, timeout=harness.WAIT_S)


def main():
    server = harness.Kvstash("--rollback-on-error", "yes")
    server.announced = None
    with server:
        for name in sys.argv[1:] or ["redis-py", "ioredis"]:
            server.command("SCRIPT", "FLUSH")
            server.command("MSET", "ann", 100, "bob", "closed")
            harness.case({"redis-py": redis_py, "ioredis": ioredis}[name], server)
            assert server.command("MGET", "ann", "bob") == [b"40", b"60"]


harness.run(main)
