"""search_vectors.py - the rows of searches.py for vector fields, beside FAISS and hnswlib.

    KVSTASH_VECTORS   how many, 30000 if not said; of pictures at most 60000

There are two sets: made-up vectors of 384 dimensions, and the pictures of vectors.py. Each
query asks for the ten nearest by cosine. Scans are compared with FAISS's flat index, and graphs
(M 16, effort 200) with hnswlib. The libraries run inside this process, on one thread, and get one
query at a time.
"""
import os
import time

import harness
import vector_libraries
import vectors

NEAREST, QUERIES, RECALL = 10, 200, 0.98
EFFORTS = (16, 24, 32, 48, 64, 96, 128, 192, 256)
FILTERS = {"all": 100, "10 %": 10, "1 %": 1}  # each lets so many of a hundred through
BYTES_GOALS, GRAPH_GOAL_US = {"FLAT": 528, "HNSW": 1148}, 525  # for the made-up vectors


def made_up(numpy, count):
    """Groups in a space of 48 dimensions, and some noise in all 384. With length 1."""
    rng = numpy.random.default_rng(1)
    inner = rng.normal(size=(100, 48))[rng.integers(100, size=count)] + rng.normal(size=(count, 48))
    found = inner @ rng.normal(size=(48, 384)) + 3 * rng.normal(size=(count, 384))
    return vectors.normalized(found, 384)


def library_us(work, items):
    """Processor time for one item, and the results."""
    before = time.process_time()
    results = [work(item) for item in items]
    return (time.process_time() - before) * 1e6 / len(items), results


class Index:
    """An index of a searches.Server over these members."""

    def __init__(self, server, algorithm, members):
        self.server, self.count = server, len(members)
        server.c.command(*("FT.CREATE v PREFIX 1 v: SCHEMA n NUMERIC v VECTOR %s 6 TYPE FLOAT32 "
                           "DIM %d DISTANCE_METRIC COSINE" % (algorithm, members.shape[1])).split())
        writes = [["HSET", "v:%d" % n, "n", n % 100, "v", v.tobytes()]
                  for n, v in enumerate(members)]
        self.add_us = server.timed(writes, then=self.wait_linked)[0]

    def info(self):
        reply = self.server.c.command("FT.INFO", "v")
        return dict(zip(reply[::2], reply[1::2]))

    def wait_linked(self):
        while self.info().get("unlinked_vectors"):
            time.sleep(1)
        self.server.wait_quiet()

    def bytes_each(self):
        """RediSearch leaves the vectors out of its total."""
        info = self.info()
        total, own = float(info["total_index_memory_sz_mb"]), float(info["vector_index_sz_mb"])
        return (total if "unlinked_vectors" in info else total + own) * 2**20 / self.count

    def ask(self, asked, share=100, option=""):
        query = "%s=>[KNN %d @v $q %s]" % (
            "*" if share == 100 else "@n:[0 (%d]" % share, NEAREST, option)
        us, replies = sorted(self.server.timed([
            ["FT.SEARCH", "v", query, "NOCONTENT", "PARAMS", 2, "q", q.tobytes(), "DIALECT", 2]
            for q in asked]) for _ in range(3))[1]
        return us, [[int(key[2:]) for key in reply[1:]] for reply in replies]

    def asker(self, asked):
        option = "EF_MIN 1 " if "unlinked_vectors" in self.info() else ""  # only kv-stash has it
        return lambda effort: self.ask(asked, option="%sEF_RUNTIME %d" % (option, effort))

    def drop(self):
        assert not isinstance(self.server.c.command("FT.DROPINDEX", "v", "DD"), harness.Error)
        self.server.wait_quiet()


def recall_of(found, exact):
    return sum(len(set(a) & set(b)) for a, b in zip(found, exact)) / len(exact) / NEAREST


def cost_at_recall(search, exact, recall):
    """Of search(effort). Where the least effort finds more than that, it is that one's cost."""
    points = []
    for effort in EFFORTS:
        us, found = search(effort)
        points.append((recall_of(found, exact), us))
        if points[-1][0] >= recall:
            break
    return vectors.cost_at(points, recall) if len(points) > 1 else points[0][1]


def by_faiss(numpy, members, asked):
    """{filter: (microseconds, the nearest)}"""
    import faiss
    faiss.omp_set_num_threads(1)
    flat, found = faiss.IndexFlatIP(members.shape[1]), {}
    flat.add(members)
    for name, share in FILTERS.items():
        bits = numpy.packbits(numpy.arange(len(members)) % 100 < share, bitorder="little")
        passes = faiss.IDSelectorBitmap(len(members), faiss.swig_ptr(bits))
        options = faiss.SearchParameters(sel=passes) if share < 100 else None
        found[name] = library_us(
            lambda q, options=options: flat.search(q[None], NEAREST, params=options)[1][0], asked)
    return found


def by_hnswlib(members, asked):
    """Microseconds for adding, and a search for cost_at_recall."""
    add_us, (graph,) = library_us(
        lambda rows: vector_libraries.hnswlib(rows, vectors.M, vectors.BUILD_EFFORT, NEAREST),
        [members])

    def search(effort):
        rounds = [library_us(lambda q: graph.find(q, effort)[0], asked) for _ in range(3)]
        return sorted(rounds, key=lambda result: result[0])[1]
    return add_us / len(members), search


def compare(out, servers, numpy, name, members, asked):
    def row(what, unit, measure, baseline=None, **goal):
        own, *others = map(measure, indexes)
        out.row("%s: %s" % (name, what), unit, own, baseline, more=(None, *others), **goal)
        out.show()

    scans = by_faiss(numpy, members, asked)
    exact, has_goals = scans["all"][1], name == "made up"
    for algorithm, most in BYTES_GOALS.items():
        indexes = [Index(server, algorithm, members) for server in servers]
        row("%s, a vector" % algorithm, "bytes", Index.bytes_each, goal=most if has_goals else None)
        if algorithm == "HNSW":
            add_us, search = by_hnswlib(members, asked)
            row("HNSW, adding a vector", "us CPU", lambda i: i.add_us, add_us, ratio_goal=1)
            for recall, goal in ((RECALL, {"goal": GRAPH_GOAL_US if has_goals else None}),
                                 (0.96, {"ratio_goal": 1}), (0.99, {"ratio_goal": 1})):
                row("HNSW, recall %.3f or more" % recall, "us CPU",
                    lambda i, recall=recall: cost_at_recall(i.asker(asked), exact, recall),
                    cost_at_recall(search, exact, recall), **goal)
        else:
            assert recall_of(indexes[0].ask(asked)[1], exact) > 0.998  # FAISS adds in floats
        for passes, share in list(FILTERS.items())[algorithm == "HNSW":]:
            row("%s, over %s" % (algorithm, passes), "us CPU",
                lambda i, share=share: i.ask(asked, share)[0], scans[passes][0], ratio_goal=1)
        for index in indexes:
            index.drop()


def run(out, short, servers):
    """servers: searches.Server of kv-stash, and of the peer if it has search."""
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # idle threads would spin, and count for the libraries
    import numpy
    count = int(os.environ.get("KVSTASH_VECTORS", 8000 if short else 30000))
    out.note("%d vectors, the nearest ten; their rows are beside FAISS (scans) and hnswlib" % count)
    made = made_up(numpy, count + QUERIES)
    compare(out, servers, numpy, "made up", made[QUERIES:], made[:QUERIES])
    members, asked, _ = vectors.pictures(min(count, 60000))
    compare(out, servers, numpy, "pictures", members, asked[:QUERIES])
