"""vectors.py - searches in vector sets beside Redis 8, FAISS and hnswlib, at equal recall.

The vectors are pictures of Fashion-MNIST (Zalando Research, MIT licence; Debian's package
dataset-fashion-mnist), with 784 numbers each.

    KVSTASH_REDIS8      a redis-server of version 8; without it the libraries are the only peers
    KVSTASH_VECTORS     members, 20000 if not said; there are 60000 pictures
    KVSTASH_DIMENSIONS  instead of pictures, vectors of this length from vector_data.c
    KVSTASH_KEPT        a folder for vectors and servers' sets, which take long to make: the next
                        run loads them from there

Each searches the graph that it has made itself, as its users do, with the same M and effort. Redis
would take an hour to make a set of a million: above OWN_MAX members it loads kv-stash's snapshot,
links and all, and the libraries are left out. They all search in turns, and what counts is their
processor time: so other programs on the machine change little."""
import contextlib
import gzip
import os
import shutil
import subprocess
import tempfile

import report
import servers
import vector_libraries

PROGRAM = os.path.join(servers.BUILD, "tests/bench/vector_data")
PICTURES = "/usr/share/datasets/fashion-mnist/%s-images-idx3-ubyte.gz"
PIXELS, IDX_HEAD = 784, 16  # of a picture; bytes in front of the first one in a file
REDIS = os.environ.get("KVSTASH_REDIS8")
KEPT = os.environ.get("KVSTASH_KEPT")
OWN_MAX = 100000
CODES = "Q8", "NOQUANT"
M, BUILD_EFFORT = 16, 200
NEAREST = 10
QUERIES = 1000
RECALLS = (0.96, 0.99)
EFFORTS = (10, 12, 14, 17, 20, 24, 28, 34, 40, 56, 80, 110, 160, 220, 320, 450, 640, 900)
RECALL_GAIN_MIN = 0.0003  # of the next effort; bytes alone never find all neighbours
ROUNDS = 5  # the fastest one counts
AT_ONCE = 64  # requests under way
PATIENCE_S = 1200  # while a server loads or saves
GOAL = 1  # of the time of the fastest peer


# ---- vectors: matrices of floats, whose rows have length 1 ---------------------------------------

def numpy():
    """Only the sections on vectors need this package."""
    import numpy as module
    return module


def normalized(numbers, dims):
    rows = numbers.reshape(-1, dims).astype("float32")
    return rows / numpy().linalg.norm(rows, axis=1, keepdims=True)


def pictures(members):
    """Members, queries, and the numbers of the members nearest to each query."""
    def read(name, count):
        with gzip.open(PICTURES % name) as f:
            pixels = f.read(IDX_HEAD + count * PIXELS)[IDX_HEAD:]
        assert len(pixels) == count * PIXELS, "there are only %d pictures" % (len(pixels) // PIXELS)
        return normalized(numpy().frombuffer(pixels, "uint8"), PIXELS)

    stored, asked = read("train", members), read("t10k", QUERIES)
    return stored, asked, numpy().argpartition(-(asked @ stored.T), NEAREST)[:, :NEAREST]


def generated(folder, members, dims):
    """The same from vector_data.c."""
    name = os.path.join(folder, "vectors-%d-%d" % (members, dims))
    if not os.path.exists(name + ".nearest"):
        subprocess.run([PROGRAM, name, str(members), str(dims), str(QUERIES)], check=True)
    stored, asked = (normalized(numpy().fromfile(name + ending, "float32"), dims)
                     for ending in (".members", ".queries"))
    return stored, asked, numpy().fromfile(name + ".nearest", "int32").reshape(-1, NEAREST)


# ---- servers -------------------------------------------------------------------------------------

class Redis(servers.Redis):
    def arguments(self):
        return [REDIS if word == "redis-server" else word for word in super().arguments()]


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


def add(server, vectors, code="Q8", first=0):
    """Microseconds for each. Their names are the numbers from `first` on."""
    requests = [("VADD", "v", "FP32", v.tobytes(), i, code, "M", M, "EF", BUILD_EFFORT)
                for i, v in enumerate(vectors, first)]
    replies, cost = send(server, requests)
    assert set(replies) == {1}, set(map(repr, replies))
    return cost / len(requests)


class ServedSet:
    """A running server's set of the members. The server loads it from `path`; if there is no such
    file, it makes the set and leaves a snapshot there."""

    def __init__(self, server, code, members, path):
        self.server, self.code = server, code
        dump = os.path.join(server.dir, "dump.rdb")
        before = int(server.info("memory")["used_memory"])
        with server.connect(timeout=PATIENCE_S) as c:
            if os.path.exists(path):
                shutil.copy(path, dump)
                assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
            else:
                add(server, members, code)
                assert c.command("SAVE") == "OK"
                shutil.copy(dump, path)
        self.member_bytes = (int(server.info("memory")["used_memory"]) - before) / len(members)

    def search(self, queries, effort):
        """As vector_libraries.Library.search."""
        options = "COUNT", NEAREST, "EF", effort, "NOTHREAD"
        return send(self.server, [("VSIM", "v", "FP32", v.tobytes(), *options) for v in queries])


# ---- the comparison ------------------------------------------------------------------------------

def wants_more_effort(points):
    recalls = [0, 0] + [recall for recall, _ in points]
    return not points or recalls[-3] + RECALL_GAIN_MIN < recalls[-1] < RECALLS[-1]


def measure(searchers, asked, nearest):
    """For each searcher its points: recall and microseconds of a search, as the effort grows."""
    names = [{b"%d" % number for number in row} for row in nearest]
    points = {searcher: [] for searcher in searchers}
    for effort in EFFORTS:
        due = [searcher for searcher in searchers if wants_more_effort(points[searcher])]
        rounds = [[searcher.search(asked, effort) for searcher in due] for _ in range(ROUNDS)]
        for searcher, results in zip(due, zip(*rounds)):
            found, cost = sorted(results, key=lambda result: result[1])[ROUNDS // 2]
            right = sum(len(true.intersection(row)) for true, row in zip(names, found))
            points[searcher].append((right / len(asked) / NEAREST, cost / len(asked)))
    return points


def cost_at(points, recall):
    """Between the two measured points around this recall; None: it was not reached."""
    points = sorted(points)
    for (low, cheap), (high, dear) in zip(points, points[1:]):
        if low <= recall <= high:
            return cheap + (dear - cheap) * (recall - low) / max(high - low, 1e-9)
    return points[0][1] if recall < points[0][0] else None


def tell_searches(out, ours, redis, libraries, points):
    """A row for each code that reaches a recall. Redis counts with the faster of its codes."""
    for recall in RECALLS:
        costs = {searcher: cost_at(found, recall) for searcher, found in points.items()}
        peers = [costs[searcher] for searcher in redis + libraries]
        fastest = min(filter(None, peers), default=None)
        for own in filter(costs.get, ours):
            out.row("VSIM, %s, recall %.2f" % (own.code, recall), "us CPU", costs[own], fastest,
                    ratio_goal=GOAL, more=[cost or "not reached" for cost in peers])


def tell_sets(out, ours, redis, new, first):
    """What further members cost. The libraries have no part in this."""
    for i, own in enumerate(ours):
        both = [own, *redis[i:i + 1]]
        out.row("a member, %s, beside Redis" % own.code, "bytes", *(s.member_bytes for s in both))
        out.row("VADD, %s, beside Redis" % own.code, "us CPU",
                *(add(s.server, new, s.code, first) for s in both))


def run(out, short):
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # idle threads would spin on the servers' core
    count = int(os.environ.get("KVSTASH_VECTORS", 3000 if short else 20000))
    dims = int(os.environ.get("KVSTASH_DIMENSIONS", 0))
    kind = "generated vectors of %d dimensions" % dims if dims else "pictures of Fashion-MNIST"
    out.note("%d %s, the %d nearest by cosine; M %d. Servers: one worker, %d requests under way, "
             "all processes counted. The libraries have no network. Times are medians, "
             "interpolated between the two measured recalls around the row's"
             % (count, kind, NEAREST, M, AT_ONCE))
    out.note(report.version(REDIS) if REDIS
             else "KVSTASH_REDIS8 names no redis-server of version 8 to compare with")
    with contextlib.ExitStack() as started:
        started.enter_context(servers.beside_the_generator())
        folder = KEPT or started.enter_context(tempfile.TemporaryDirectory())
        members, asked, nearest = generated(folder, count, dims) if dims else pictures(count)
        has_own = count <= OWN_MAX

        def served(server, code, maker):
            path = os.path.join(folder, "%s-%s-%d-%d.rdb" % (maker, code, count, dims))
            return ServedSet(started.enter_context(server), code, members, path)

        ours = [served(servers.Kvstash(region_size=8 << 30), code, "kvstash") for code in CODES]
        redis = [served(Redis(), code, "redis" if has_own else "kvstash")
                 for code in CODES if REDIS]
        libraries = [make(members, M, BUILD_EFFORT, NEAREST)
                     for make in (vector_libraries.faiss, vector_libraries.hnswlib) if has_own]
        out.compared_with("the fastest peer")
        out.add_columns(*("Redis, " + s.code for s in redis), *(each.name for each in libraries))
        points = measure(ours + redis + libraries, asked, nearest)
        tell_searches(out, ours, redis, libraries, points)
        tell_sets(out, ours, redis, asked, count)
