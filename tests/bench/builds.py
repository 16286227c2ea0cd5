"""builds.py - another build of kv-stash, such as that of scripts/run, beside the tuned one.

    scripts/bench --peer THERE/build/kvstash builds"""
import random
import struct

import filled
import servers
import summary

KEYS, VECTORS, DIMENSIONS = 100000, 2000, 256


def add_vectors(server):
    rng = random.Random(1)
    with server.connect() as c:
        for i in range(VECTORS):
            vector = struct.pack("%df" % DIMENSIONS, *(rng.gauss(0, 1) for _ in range(DIMENSIONS)))
            assert c.command("VADD", "v", "FP32", vector, "%012d" % i) == 1


def run(out, short):
    del short  # it takes half a minute
    if not servers.PEER["program"].endswith("kvstash"):
        out.note("left out: --peer names no build of kv-stash")
        return
    out.compared_with("tuned")
    other = servers.Kvstash()
    other.program = servers.PEER["program"]
    with other, servers.Kvstash() as tuned:
        both = other, tuned
        filled.fill(KEYS, *both)
        for depth in 1, 16:
            summary.commands(out, both, "get,set", ", pipeline %d" % depth, "-k", KEYS, "-P", depth)
        for server in both:
            add_vectors(server)
        pair, = servers.pairs(*both, *summary.ROUNDS, "-k", VECTORS,
                              "VSIM", "v", "ELE", "__rand_int__")
        out.pair("VSIM among %d vectors of %d dimensions" % (VECTORS, DIMENSIONS), pair)
