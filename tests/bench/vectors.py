"""vectors.py - searches in vector sets beside Redis 8, at equal recall.

    KVSTASH_REDIS8      a redis-server of version 8; without it the figures of kv-stash stand alone
    KVSTASH_VECTORS     members, 100000 if not said
    KVSTASH_DIMENSIONS  of each, 300 if not said
    KVSTASH_KEPT        a folder for vectors and sets, which take long to make: the next run loads
                        them from there

Each server searches the set that it has made itself, as its users do. A search of Redis finds less
in its own graph than in that of kv-stash, so there is a second comparison: Redis loads kv-stash's
snapshot, links and all, and both search the same graph. Redis would take an hour to make a set of a
million: above OWN_MAX members there is only the second one. The servers search in turns, and what
counts is their processor time: so other programs on the machine change little."""
import array
import contextlib
import os
import shutil
import subprocess

import report
import servers

PROGRAM = os.path.join(servers.BUILD, "tests/bench/vector_data")
REDIS = os.environ.get("KVSTASH_REDIS8")
KEPT = os.environ.get("KVSTASH_KEPT")
OWN_MAX = 100000
NEAREST = 10
RECALLS = (0.95, 0.98, 0.99)
EFFORTS = (10, 14, 20, 28, 40, 56, 80, 110, 160, 220, 320, 450, 640, 900)
AT_ONCE = 64  # requests under way
PATIENCE_S = 1200  # while a server loads or saves
GOAL = 1 / 8  # of the time that Redis takes for a search


class Redis(servers.Redis):
    def arguments(self):
        return [REDIS if word == "redis-server" else word for word in super().arguments()]


def make(directory, members, dims, queries):
    name = os.path.join(directory, "vectors-%d-%d-%d" % (members, dims, queries))
    if not os.path.exists(name + ".nearest"):
        subprocess.run([PROGRAM, name, str(members), str(dims), str(queries)], check=True)
    return read(name, dims)


def read(name, dims):
    """Members' and queries' vectors, and the names of the members nearest to each query."""
    with open(name + ".members", "rb") as f:
        vectors = f.read()
    with open(name + ".queries", "rb") as f:
        asked = f.read()
    nearest = array.array("i")
    with open(name + ".nearest", "rb") as f:
        nearest.frombytes(f.read())
    size = dims * 4
    return ([vectors[i:i + size] for i in range(0, len(vectors), size)],
            [asked[i:i + size] for i in range(0, len(asked), size)],
            [{b"%d" % n for n in nearest[i:i + NEAREST]} for i in range(0, len(nearest), NEAREST)])


def spent(server):
    """Nanoseconds of each thread that a server has now: more exact than servers.cpu_s."""
    found = {}
    for pid in server.processes():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            for thread in os.listdir("/proc/%d/task" % pid):
                with open("/proc/%d/task/%s/schedstat" % (pid, thread), encoding="ascii") as f:
                    found[thread] = int(f.read().split()[0])
    return found


def send(server, requests):
    """Replies, and microseconds of the server's processor time."""
    replies, before = [], spent(server)
    with server.connect() as c:
        for i in range(0, len(requests), AT_ONCE):
            replies += c.pipeline(requests[i:i + AT_ONCE])
    return replies, sum(ns - before.get(thread, 0) for thread, ns in spent(server).items()) / 1000


def add(server, vectors, first=0, prefix=""):
    """Microseconds for each."""
    requests = [("VADD", "v", "FP32", v, "%s%d" % (prefix, i))
                for i, v in enumerate(vectors, first)]
    replies, cost = send(server, requests)
    assert set(replies) == {1}, set(map(repr, replies))
    return cost / len(requests)


def size_of(server, fill):
    """Bytes of a member, once fill() has made them."""
    before = int(server.info("memory")["used_memory"])
    fill()
    return (int(server.info("memory")["used_memory"]) - before) / server.command("VCARD", "v")


def load(server, path):
    """The set of a snapshot, which another server may have made."""
    shutil.copy(path, os.path.join(server.dir, "dump.rdb"))
    with server.connect(timeout=PATIENCE_S) as c:
        assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"


def fill(server, vectors, path):
    """The set as this server makes it, or has made it before; a snapshot stays at that path."""
    if os.path.exists(path):
        load(server, path)
        return
    add(server, vectors)
    with server.connect(timeout=PATIENCE_S) as c:
        assert c.command("SAVE") == "OK"
    shutil.copy(os.path.join(server.dir, "dump.rdb"), path)


def search(server, asked, nearest, effort, key="v"):
    """Recall, and microseconds for each search."""
    options = "COUNT", NEAREST, "EF", effort, "NOTHREAD"
    replies, cost = send(server, [("VSIM", key, "FP32", v, *options) for v in asked])
    found = sum(len(right & set(reply)) for right, reply in zip(nearest, replies))
    return found / len(asked) / NEAREST, cost / len(asked)


def search_all(tested, asked, nearest):
    """For each server its points, from little effort on until the highest recall is reached."""
    points = [[] for _ in tested]
    for effort in EFFORTS:
        for server, found in zip(tested, points):
            if not found or found[-1][0] < RECALLS[-1]:
                found.append(search(server, asked, nearest, effort))
    return points


def cost_at(points, recall):
    """Between the two measured points around this recall; None: it was not reached."""
    points = sorted(points)
    for (low, cheap), (high, dear) in zip(points, points[1:]):
        if low <= recall <= high:
            return cheap + (dear - cheap) * (recall - low) / max(high - low, 1e-9)
    return points[0][1] if recall < points[0][0] else None


def tell_searches(out, what, points):
    """Points: ours, and those of Redis."""
    for recall in RECALLS:
        found = [cost_at(p, recall) for p in points]
        if found[0] is not None:
            out.row("VSIM, recall %.2f%s" % (recall, what), "us CPU", *found,
                    ratio_goal=GOAL if found[1:] and found[1] else None)


def run(out, short):
    members = int(os.environ.get("KVSTASH_VECTORS", 10000 if short else 100000))
    dims = int(os.environ.get("KVSTASH_DIMENSIONS", 300))
    out.note("%d vectors of %d dimensions in groups of all sizes, bytes (Q8), the %d nearest; "
             "%d requests under way; one worker, all of a server's processes counted"
             % (members, dims, NEAREST, AT_ONCE))
    if REDIS:
        out.compared_with(report.version(REDIS))
    else:
        out.note("KVSTASH_REDIS8 names no redis-server of version 8 to compare with")
    with contextlib.ExitStack() as started:
        ours = started.enter_context(servers.Kvstash(region_size=8 << 30))
        folder = KEPT or ours.dir
        vectors, asked, nearest = make(folder, members, dims, 300 if short else 1000)
        made, redis_made = [os.path.join(folder, "%s-%d-%d.rdb" % (who, members, dims))
                            for who in ("kvstash", "redis")]
        tested, sizes = [ours], [size_of(ours, lambda: fill(ours, vectors, made))]
        if REDIS:
            tested.append(started.enter_context(Redis()))
            sizes.append(size_of(tested[1], lambda: load(tested[1], made)))
        has_own = REDIS and members <= OWN_MAX
        if has_own:
            tested.append(started.enter_context(Redis()))
            fill(tested[2], vectors, redis_made)
        points = search_all(tested, asked, nearest)
        out.row("VADD", "us CPU", *[add(server, asked, prefix="new") for server in tested[:2]])
        out.row("a member", "bytes", *sizes)
        if has_own:
            tell_searches(out, "", [points[0], points[2]])
        tell_searches(out, ", in the same graph" if REDIS else "", points[:2])
