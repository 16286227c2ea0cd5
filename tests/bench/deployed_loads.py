"""deployed_loads.py - the clients of `scripts/bench deployed`.

kvstash-benchmark sends most loads. replay_client.c sends bulk pipelines, and all loads in which a
side waits for replicas. A thread of this program connects for each request."""
import bisect
import concurrent.futures
import contextlib
import hashlib
import os
import random
import select
import struct
import threading
import time
import typing

import cluster
import harness
import servers
import tls
from deployed_setups import Deployment

REPLAY_CLIENT = os.path.join(os.path.dirname(servers.BENCHMARK), "tests", "bench", "replay_client")
REPLAYED = 10000  # requests that it sends again and again
KEY = "key:__rand_int__"
QUEUE, CHANNEL = "queue", "news"
CONSUMERS, SUBSCRIBERS = 32, 20
TOKEN_BUCKET = """
local clock = redis.call('TIME')
local now = clock[1] + clock[2] / 1e6
local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local tokens = math.min(100, (state[1] or 100) + 10 * (now - (state[2] or now)))
if tokens < 1 then return 0 end
redis.call('HSET', KEYS[1], 'tokens', tokens - 1, 'at', now)
return redis.call('EXPIRE', KEYS[1], 600)"""
FILL_BYTES = 8000  # of the values in a pipeline that fills
POLL_S = 0.1  # a thread sees so soon that it is to stop


class Load(typing.NamedTuple):
    rates: tuple[int, ...]  # requests a second; 0: as fast as replies come
    keys: int = 1
    value_bytes: int = 0  # of GET and SET, which find all keys there
    reads_percent: int = 0
    command: tuple = ()  # instead of GET and SET
    connections: int = 32  # 0: a new one for each request
    is_consumed: bool = False
    is_heard: bool = False
    pipeline: int = 1  # requests that a client sends before it reads a reply
    lasts_s: float = 0  # the server still works so long after a request


LOADS = {
    "sessions": Load((4000, 0), 40000, 500, 70),
    "pages": Load((1500, 0), 600, 40000, 90),
    "one writer": Load((0,), 40000, 500, connections=1),
    "50 writers": Load((4000, 0), 40000, 500, connections=50),
    "bulk SET": Load((0,), 40000, 100, connections=1, pipeline=10000),
    "bulk GET": Load((0,), 40000, 500, 100, connections=1, pipeline=10000),
    "expiring": Load((4000, 0), 1000000, command=("SET", KEY, 1, "PX", 200), lasts_s=0.25),
    "limiter": Load((4000, 0), 5000, command=(
        "EVALSHA", hashlib.sha1(TOKEN_BUCKET.encode()).hexdigest(), 1, KEY)),
    "queue": Load((2000, 0), command=("LPUSH", QUEUE, "j" * 400), is_consumed=True),
    "fan-out": Load((1000, 0), command=("PUBLISH", CHANNEL, "m" * 200), is_heard=True),
    "new connections": Load((200,), connections=0),
}

Work = typing.Callable[[threading.Event], list[float]]


def may_refuse(d: Deployment) -> bool:
    """Redis 8.8 answers OOM now and then while it evicts."""
    return not d.is_ours and "--maxmemory" in d.setup.options


def is_replayed(d: Deployment, load: Load) -> bool:
    return d.setup.confirms or load.pipeline > 1


def batch(d: Deployment, load: Load, keys: list[str]) -> bytes:
    """For replay_client. In a cluster all its keys must belong to one primary."""
    reads = [random.randrange(100) < load.reads_percent for _ in keys]
    requests = [harness.encode("GET", key) if is_read else
                harness.encode("SET", key, "v" * load.value_bytes)
                for key, is_read in zip(keys, reads)]
    if d.sends_wait and not all(reads):
        requests.append(harness.encode("WAIT", 1, 0))
    primary = bisect.bisect_left(d.last_slots, cluster.slot_of(keys[0]))
    data = b"".join(requests)
    return struct.pack("4I", primary, len(keys), len(requests) + sum(reads), len(data)) + data


def batches_path(d: Deployment) -> str:
    return os.path.join(d.primary.dir, "batches")


def prepare(d: Deployment, load: Load) -> None:
    """kvstash-benchmark cannot fill a cluster; there the round that warms up does."""
    for primary in d.primaries:
        assert primary.command("FLUSHALL", "SYNC") == "OK"
    assert isinstance(d.primary.command("SCRIPT", "LOAD", TOKEN_BUCKET), bytes)
    if load.value_bytes and len(d.primaries) == 1:
        servers.load(d.primary, "-t", "fill", "-k", load.keys, "-d", load.value_bytes,
                     "-P", FILL_BYTES // load.value_bytes + 1, allows_errors=may_refuse(d))
    if is_replayed(d, load):
        keys = [f"key:{random.randrange(load.keys):012d}" for _ in range(REPLAYED)]
        with open(batches_path(d), "wb") as f:
            f.writelines(batch(d, load, keys[at:at + load.pipeline])
                         for at in range(0, REPLAYED, load.pipeline))


@contextlib.contextmanager
def in_thread(work: Work) -> typing.Iterator[dict]:
    """`work` returns the seconds of each request. The result is like kvstash-benchmark's."""
    stop, result, begun = threading.Event(), {}, time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(work, stop)
        try:
            yield result
        finally:
            stop.set()
            seconds = time.monotonic() - begun
    if took := sorted(done.result()):
        result.update(commands=len(took), seconds=seconds, p50_us=took[len(took) // 2] * 1e6,
                      p99_us=took[len(took) * 99 // 100] * 1e6)


def connect_often(d: Deployment, rate: int) -> Work:
    context = d.authority.context()
    context.set_ecdh_curve("prime256v1")  # a system may prefer P-384, which costs ten times as much

    def work(stop: threading.Event) -> list[float]:
        took, first = [], time.monotonic()
        while not stop.wait(first + len(took) / rate - time.monotonic()):
            begun = time.monotonic()
            tls.connect(d.tls_port, context, None)
            took.append(time.monotonic() - begun)
        return took
    return work


def listen(stack: contextlib.ExitStack, d: Deployment, count: int, *command: str) -> None:
    """So many subscribers read what comes, until the stack ends."""
    clients = [stack.enter_context(d.primary.connect()) for _ in range(count)]
    for c in clients:
        assert c.command(*command)[2] == 1

    def work(stop: threading.Event) -> list[float]:
        while not stop.is_set():
            for sock in select.select([c.sock for c in clients], [], [], POLL_S)[0]:
                assert sock.recv(1 << 20), f"{d.name} has closed a subscriber"
        return []
    stack.enter_context(in_thread(work))


def start(stack: contextlib.ExitStack, d: Deployment, load: Load, rate: int) -> dict:
    """The load runs until the stack ends. Then the result has kvstash-benchmark's figures."""
    if load.is_heard:
        listen(stack, d, SUBSCRIBERS, "SUBSCRIBE", CHANNEL)
    if d.setup.hears_events:
        listen(stack, d, 1, "PSUBSCRIBE", "__keyevent@0__:*")
    if load.is_consumed:
        stack.callback(d.primary.command, "DEL", QUEUE)
        stack.enter_context(
            servers.load_meanwhile(d.primary, "-c", CONSUMERS, "BRPOP", QUEUE, 0.5))
    if load.connections == 0:
        return stack.enter_context(in_thread(connect_often(d, rate)))
    if is_replayed(d, load):
        return stack.enter_context(servers.client_meanwhile(
            [REPLAY_CLIENT, batches_path(d), load.connections, rate,
             *(primary.port for primary in d.primaries)]))
    what = load.command or ("-t", "mixed", "--reads", load.reads_percent, "-d", load.value_bytes)
    return stack.enter_context(servers.load_meanwhile(
        d.primary, *d.client_options(), "-c", load.connections, "-k", load.keys, "--rate", rate,
        "--seed", random.randrange(1, 1 << 30), *what, allows_errors=may_refuse(d)))
