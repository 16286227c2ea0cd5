#!/usr/bin/python3
"""INFO errorstats never counts an error under another error's code."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def counts(server):
    return {name[len("errorstat_"):]: int(value[len("count="):])
            for name, value in server.info("errorstats").items()}


def main():
    with harness.Kvstash("--worker-balance", "even") as server:
        clients = server.connect_all()
        server.command("CONFIG", "RESETSTAT")
        for name in "tenant%d", "TENANT%d", "T%d x":
            clients[0].pipeline([["FT.SEARCH", name % i, "word"] for i in range(200)])
        clients[0].pipeline([["FT.INFO", "none"], ["SET", "k", 1], ["LPOP", "k"]])
        assert counts(server) == {"ERR": 601, "WRONGTYPE": 1}, counts(server)
        for n, c in enumerate(clients):
            c.pipeline([["EVAL", "return redis.error_reply(ARGV[1])", 0, "own%d_%d x" % (n, i)]
                        for i in range(150)])
        found = counts(server)
        assert found.pop("OTHER") == 175 and found.pop("ERR") == 601, found
        assert list(found.values()) == [1] * 126, found


harness.run(main)
