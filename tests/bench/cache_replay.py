"""cache_replay.py - replays a load against servers, and measures misses and peak real memory.

Neither depends much on speed, so several servers run at once, and peers' results can be reused."""
import concurrent.futures
import contextlib
import hashlib
import json
import os
import pathlib
import subprocess
import tempfile
from typing import NamedTuple

import harness
import report
import servers

OURS = "kv-stash"
CLIENT = os.path.join(os.path.dirname(harness.KVSTASH), "tests", "bench", "cache_client")
SECONDS = 20
MEMORY_EVERY_S = 0.5
AT_ONCE_MB = 2500  # the sum of the limits of the servers that run together


class Run(NamedTuple):
    program: str  # OURS, or a peer's
    policy: str
    limit_mb: int


class Point(NamedTuple):
    real_mb: float
    miss_ratio: float


def name_of(program: str) -> str:
    return OURS if program == OURS else str(report.version(program)).replace(" server v=", " ")


def server_for(run: Run) -> harness.Server:
    options = "--maxmemory", f"{run.limit_mb}mb", "--maxmemory-policy", run.policy
    if run.program == OURS:
        return harness.Kvstash(*options, region_size=(run.limit_mb + 1024) << 20, check=False)
    peer = harness.Redis(*options, program=run.program)
    peer.any_version = True
    return peer


def real_bytes(server: harness.Server) -> int:
    shared = os.stat(server.region).st_blocks * 512 if isinstance(server, harness.Kvstash) else 0
    pids = [server.process.pid, *servers.descendants(server.process.pid)]
    return shared + sum(int(servers.private_bytes(pid)) for pid in pids)


def replay(server: harness.Server, path: str) -> Point:
    command, peak = [CLIENT, str(server.port), str(SECONDS)], 0
    with open(path, "rb") as trace:
        with subprocess.Popen(command, stdin=trace, stdout=subprocess.PIPE) as client:
            while client.returncode is None:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    output = client.communicate(timeout=MEMORY_EVERY_S)[0]
                peak = max(peak, real_bytes(server))
    if client.returncode != 0:
        raise SystemExit(f"the replay against {server.name} failed; see the message above")
    return Point(peak / 2**20, float(output))


def replay_together(runs: list[Run], requests: bytes) -> list[Point]:
    with contextlib.ExitStack() as stack:
        trace = stack.enter_context(tempfile.NamedTemporaryFile())
        trace.write(requests)
        trace.flush()
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(runs)))
        started = [stack.enter_context(server_for(run)) for run in runs]
        return list(pool.map(replay, started, [trace.name] * len(runs)))


def read_results(path: pathlib.Path | None) -> dict[str, Point]:
    if not path or not path.exists():
        return {}
    try:
        return {key: Point(*point) for key, point in json.loads(path.read_bytes()).items()}
    except (OSError, ValueError, TypeError, AttributeError) as error:
        raise SystemExit(f"{path} holds no results ({error}); name another file") from error


def measure(runs: list[Run], requests: bytes, results: pathlib.Path | None) -> dict[Run, Point]:
    """Peers' points come from the file `results` if it has them, and are added to it otherwise."""
    saved, digest = read_results(results), hashlib.sha256(requests).hexdigest()[:16]
    keys = {run: f"{name_of(run.program)}, {run.policy}, {run.limit_mb} MB, {SECONDS} s, {digest}"
            for run in runs if run.program != OURS}
    points = {run: saved[key] for run, key in keys.items() if key in saved}
    at_once = max(1, AT_ONCE_MB // max(run.limit_mb for run in runs))
    while some := [run for run in runs if run not in points][:at_once]:
        points.update(zip(some, replay_together(some, requests)))
        saved.update({keys[run]: points[run] for run in some if run in keys})
        if results:
            results.write_text(json.dumps(saved, indent=1) + "\n", encoding="utf-8")
    return points
