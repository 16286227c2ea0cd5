"""vector_libraries.py - FAISS and hnswlib as peers in the section `vectors` of scripts/bench.

They search within this process, on one thread, so their time includes no network, parser or reply.
Debian builds both without AVX. To measure other builds, run bench.py with a Python that has them.
"""
import time
from typing import Callable, NamedTuple


class Library(NamedTuple):
    name: str
    find: Callable  # from the queries and an effort to rows of the nearest members' numbers

    def search(self, queries, effort):
        """The names of the members found for each query, and microseconds for all of them."""
        begun = time.thread_time()
        found = self.find(queries, effort)
        cost_us = (time.thread_time() - begun) * 1e6
        return [[b"%d" % number for number in row] for row in found], cost_us


def faiss(members, links, build_effort, nearest):
    """The members are a matrix of floats whose rows have length 1."""
    import faiss as module
    module.omp_set_num_threads(1)
    index = module.IndexHNSWFlat(members.shape[1], links, module.METRIC_INNER_PRODUCT)
    index.hnsw.efConstruction = build_effort
    index.add(members)

    def find(queries, effort):
        index.hnsw.efSearch = effort
        return index.search(queries, nearest)[1]
    return Library("FAISS " + module.__version__, find)


def hnswlib(members, links, build_effort, nearest):
    import hnswlib as module
    index = module.Index("ip", members.shape[1])
    index.init_index(len(members), links, build_effort)
    index.set_num_threads(1)
    index.add_items(members)

    def find(queries, effort):
        index.set_ef(effort)
        return index.knn_query(queries, nearest)[0]
    return Library("hnswlib", find)
