#!/usr/bin/python3
"""Long commands on sketches and long filters of VSIM go to an offload worker, get the right answer,
and report progress, so that an impatient master kills nobody.

A number on the command line makes the commands so many times as long."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

TIMES = harness.number(1)
OPTIONS = ["--worker-timeout", "2000", "--cf-max-expansions", "65536"]
FEW = ["i%d" % i for i in range(2000 * TIMES)]  # too few to be long by their number alone
MANY = ["i%d" % i for i in range(12000 * TIMES)]
NUMBERS = list(range(len(FEW)))
PAIRS = [word for item in FEW for word in (item, 1)]
CUCKOO = [["CF.RESERVE", "k", 4, "EXPANSION", 1], ["CF.INSERT", "k", "ITEMS", *["a"] * 2000]]
DEEP = [["CMS.INITBYDIM", "k", 10, 500]]
WIDE = [["CMS.INITBYDIM", key, 100000, 2] for key in "kl"] + [["CMS.INCRBY", "l", "a", 1]]
TOP = [["TOPK.RESERVE", "k", 20000, 8, 7, 0.9], ["TOPK.ADD", "k", "i0"]]
DIGEST = [["TDIGEST.CREATE", "k", "COMPRESSION", 50000], ["TDIGEST.ADD", "k", *range(5000)]]
VECTORS = [["VADD", "k", "VALUES", 2, 1, i, i, "SETATTR", '{"n":%d}' % i] for i in range(200)]
CONDITIONS = " or ".join([".n == -1"] * 2000 * TIMES + [".n == 7"])

# What comes before, the long command, and what must be true of its reply.
CASES = [
    ([], ["BF.MADD", "k", *MANY], lambda r: len(r) == len(MANY)),
    ([["BF.ADD", "k", "i0"]], ["BF.MEXISTS", "k", *MANY], lambda r: r[0] == 1 and sum(r) < 9),
    (CUCKOO, ["CF.MEXISTS", "k", *FEW, "a"], lambda r: len(r) == len(FEW) + 1 and r[-1] == 1),
    (CUCKOO, ["CF.INSERTNX", "k", "ITEMS", *FEW, "a"], lambda r: r[0] == 1 and r[-1] == 0),
    (CUCKOO, ["CF.COMPACT", "k"], lambda r: r == "OK"),
    (DEEP, ["CMS.INCRBY", "k", *PAIRS], lambda r: r[0] == 1 and len(r) == len(FEW)),
    (DEEP, ["CMS.QUERY", "k", *FEW], lambda r: r == [0] * len(FEW)),
    (DEEP, ["CMS.QUERY", "k", "x" * 100000 * TIMES], lambda r: r == [0]),
    (WIDE, ["CMS.MERGE", "k", 20 * TIMES, *["l"] * 20 * TIMES], lambda r: r == "OK"),
    (TOP, ["TOPK.ADD", "k", *FEW], lambda r: r == [None] * len(FEW) or TIMES > 1),
    (TOP, ["TOPK.QUERY", "k", *FEW], lambda r: r[0] == sum(r) == 1),
    (TOP, ["TOPK.COUNT", "k", *FEW], lambda r: r[0] == sum(r) == 1),
    (TOP, ["TOPK.LIST", "k"], lambda r: r == [b"i0"]),
    (DIGEST, ["TDIGEST.ADD", "k", *range(len(MANY))], lambda r: r == "OK"),
    (DIGEST, ["TDIGEST.CDF", "k", *NUMBERS], lambda r: 0.19 < float(r[1000]) < 0.21),
    (DIGEST, ["TDIGEST.RANK", "k", *NUMBERS], lambda r: abs(r[1000] - 1000) <= 1),
    (DIGEST, ["TDIGEST.BYRANK", "k", *NUMBERS], lambda r: abs(float(r[1000]) - 1000) <= 1),
    (DIGEST, ["TDIGEST.QUANTILE", "k", *[1, 0] * len(FEW)], lambda r: r[-2:] == [b"4999", b"0"]),
    (DIGEST, ["TDIGEST.MERGE", "l", 10 * TIMES, *["k"] * 10 * TIMES], lambda r: r == "OK"),
    (VECTORS, ["VSIM", "k", "ELE", 0, "TRUTH", "FILTER", CONDITIONS], lambda r: r == [b"7"]),
]


def main():
    with harness.Kvstash(*OPTIONS) as server, server.connect() as c:
        for before, command, is_right in CASES:
            c.pipeline([["FLUSHALL"], *before])
            reply = c.command(*command)
            assert is_right(reply), "%s: %.200r" % (command[0], reply)
            c.pipeline([["FLUSHALL"], *before])
            again, line = c.pipeline([["MULTI"], command, ["CLIENT", "INFO"], ["EXEC"]])[-1]
            assert again == reply, command[0]
            assert int(line.split(b"worker=")[1]) >= server.workers, "%s stayed" % command[0]
        refused = c.command("VSIM", "k", "ELE", 0, "FILTER", "!" * (4 << 20) + "1")
        assert refused.text == "ERR FILTER expression is longer than 4194304 bytes"
        assert b"process_restarts:0" in c.command("INFO", "stats")


harness.run(main)
