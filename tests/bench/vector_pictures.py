"""vector_pictures.py - searches among real pictures, beside FAISS and hnswlib, at equal recall.

The pictures are those of Fashion-MNIST (Zalando Research, MIT licence; Debian's package
dataset-fashion-mnist), with 784 numbers each. All three make an HNSW with M 16 and an effort of
200, and find the ten nearest by cosine. The libraries search within this process, on one thread;
kv-stash's time includes the network, the parser and the reply.

    KVSTASH_PICTURES   members, 20000 if not said; at most 60000"""
import gzip
import os
import time

import servers
import vectors

FOLDER = "/usr/share/datasets/fashion-mnist"
DIMS, HEAD = 784, 16  # numbers of a picture; bytes in front of the first one in an IDX file
M, EFFORT = 16, 200
RECALLS = (0.96, 0.99)
EFFORTS = (10, 12, 14, 17, 20, 24, 28, 34, 40, 56, 80, 110, 160)
ROUNDS = 5  # the fastest one counts


def pictures(numpy, name, count):
    """With length 1."""
    with gzip.open(os.path.join(FOLDER, name + "-images-idx3-ubyte.gz")) as f:
        raw = f.read(HEAD + count * DIMS)[HEAD:]
    found = numpy.frombuffer(raw, numpy.uint8).reshape(count, DIMS).astype(numpy.float32)
    return found / numpy.linalg.norm(found, axis=1, keepdims=True)


def library_search(search, asked, nearest):
    """Makes a function like vectors.search of search(asked, effort), which returns row numbers."""
    def timed(effort):
        begun = time.process_time()
        found = search(asked, effort)
        cost = (time.process_time() - begun) * 1e6
        right = sum(len(n & {b"%d" % i for i in f}) for n, f in zip(nearest, found))
        return right / len(asked) / vectors.NEAREST, cost / len(asked)
    return timed


def by_faiss(members):
    import faiss
    faiss.omp_set_num_threads(1)
    index = faiss.IndexHNSWFlat(DIMS, M)  # at length 1 distances have the order of cosines
    index.hnsw.efConstruction = EFFORT
    index.add(members)

    def search(asked, effort):
        index.hnsw.efSearch = effort
        return index.search(asked, vectors.NEAREST)[1]
    return search


def by_hnswlib(members):
    import hnswlib
    index = hnswlib.Index("ip", DIMS)
    index.init_index(len(members), M, EFFORT)
    index.set_num_threads(1)
    index.add_items(members)

    def search(asked, effort):
        index.set_ef(effort)
        return index.knn_query(asked, vectors.NEAREST)[0]
    return search


def by_server(server, key, members, asked, nearest, *options):
    adds = [("VADD", key, "FP32", v.tobytes(), i, "M", M, "EF", EFFORT, *options)
            for i, v in enumerate(members)]
    assert set(vectors.send(server, adds)[0]) == {1}
    questions = [v.tobytes() for v in asked]
    return lambda effort: vectors.search(server, questions, nearest, effort, key)


def costs(searches):
    """For each search, its microseconds at each of RECALLS. They take turns in each round."""
    points = {name: [] for name in searches}
    for effort in EFFORTS:
        due = [name for name, found in points.items() if not found or found[-1][0] < RECALLS[-1]]
        rounds = [[searches[name](effort) for name in due] for _ in range(ROUNDS)]
        for name, results in zip(due, zip(*rounds)):
            points[name].append(min(results))
    return {name: [vectors.cost_at(found, r) for r in RECALLS] for name, found in points.items()}


def run(out, short):
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # idle threads would spin, and count for the libraries
    import numpy
    count = int(os.environ.get("KVSTASH_PICTURES", 3000 if short else 20000))
    members, asked = pictures(numpy, "train", count), pictures(numpy, "t10k", 1000)
    order = numpy.argpartition(-(asked @ members.T), vectors.NEAREST)[:, :vectors.NEAREST]
    nearest = [{b"%d" % i for i in row} for row in order]
    out.note("%d pictures of Fashion-MNIST, the %d nearest by cosine; M %d; the libraries have no "
             "network" % (count, vectors.NEAREST, M))
    out.compared_with("the faster library")
    libraries = {"FAISS": by_faiss, "hnswlib": by_hnswlib}
    with servers.Kvstash() as server:
        searches = {name: library_search(make(members), asked, nearest)
                    for name, make in libraries.items()}
        for code in "Q8", "NOQUANT":
            searches[code] = by_server(server, code, members, asked, nearest, code)
        found = costs(searches)
    for i, recall in enumerate(RECALLS):
        for name in libraries:
            out.row("%s, recall %.2f" % (name, recall), "us CPU", found[name][i])
        fastest = min(found[name][i] for name in libraries)
        for code in "Q8", "NOQUANT":
            if code == "NOQUANT" or found[code][i]:  # bytes alone may not reach this recall
                out.row("VSIM, %s, recall %.2f" % (code, recall), "us CPU", found[code][i], fastest,
                        ratio_goal=1)
