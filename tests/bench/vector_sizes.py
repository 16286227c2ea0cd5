"""vector_sizes.py - what commands on a vector set cost at a size, and at a tenth of it; and how
long others wait.

KVSTASH_VECTORS says how many members there are, 1000000 if not said. A wait is the longest of
another client, whose key lies in the same shard; the least of three tries, as other programs make
clients wait, too."""
import contextlib
import os
import random
import threading
import time

import servers
import vectors

DIMS = 64
ASKED = 1000
TRIES = 3
PATIENCE_S = 600
NEIGHBOUR = "beside{v}"


def costs(server, asked, members):
    """Microseconds of processor time for each of some commands."""
    names = random.Random(1).choices(range(members), k=ASKED)
    asked, found = [v.tobytes() for v in asked], {}
    for what, requests in {
            "VSIM": [("VSIM", "v", "FP32", v, "EF", 100) for v in asked],
            "VADD": [("VADD", "v", "FP32", v, "new%d" % i) for i, v in enumerate(asked)],
            "VREM": [("VREM", "v", "new%d" % i) for i in range(len(asked))],
            "VSETATTR": [("VSETATTR", "v", name, "{}") for name in names],
            "VLINKS": [("VLINKS", "v", name) for name in names],
            "VRANDMEMBER, 10 elements": [("VRANDMEMBER", "v", 10)] * ASKED,
            "VINFO": [("VINFO", "v")] * ASKED}.items():
        found[what] = vectors.send(server, requests)[1] / len(requests)
    return found


class Neighbour(threading.Thread):
    """Asks for a key of the same shard again and again, and notes the longest wait."""

    def __init__(self, connection):
        super().__init__(daemon=True)
        self.connection, self.ending, self.longest_s = connection, False, 0

    def run(self):
        while not self.ending:
            begin = time.monotonic()
            self.connection.command("GET", NEIGHBOUR)
            self.longest_s = max(self.longest_s, time.monotonic() - begin)


def wait_ms(server, *commands):
    """The longest wait beside the last of these commands, which another worker runs."""
    found = []
    for _ in range(TRIES):
        c, beside = server.connect_all(timeout=PATIENCE_S)
        other = Neighbour(beside)
        for words in commands[:-1]:
            assert c.command(*words) in (1, "OK")
        other.start()
        assert c.command(*commands[-1]) in (1, "OK")
        time.sleep(0.05)  # the housekeeper frees what the command has let go
        other.ending = True
        other.join()
        c.command("DEL", "copy{v}", "other{v}")
        c.close()
        beside.close()
        found.append(other.longest_s * 1000)
    return min(found)


def waits(server):
    copy = "COPY", "v", "copy{v}"
    found = {"another client's wait beside " + words[-1][0]: wait_ms(server, *words) for words in (
        [copy], [copy, ("RENAME", "copy{v}", "other{v}")], [copy, ("DEL", "copy{v}")], [("SAVE",)])}
    server.kill_everything()
    begin = time.monotonic()
    server.start()
    found["start on a killed server's memory"] = (time.monotonic() - begin) * 1000
    return found


def tell(out, found, tenth, unit):
    for what, figure in found.items():
        out.row(what, unit, figure, tenth[what])


def run(out, short):
    members = int(os.environ.get("KVSTASH_VECTORS", 10000 if short else 1000000))
    tenth = members // 10
    out.note("%d vectors of %d dimensions; beside them: the first %d" % (members, DIMS, tenth))
    out.compared_with("a tenth")
    with contextlib.ExitStack() as started:
        even = ("--worker-balance", "even")  # for a client on each worker
        server = started.enter_context(servers.Kvstash(*even, workers=2, region_size=8 << 30))
        server.command("SET", NEIGHBOUR, "x")
        made, asked, _ = vectors.generated(server.dir, members, DIMS)
        figures = []
        for begin, end in (0, tenth), (tenth, members):
            vectors.add(server, made[begin:end], first=begin)
            figures.append((costs(server, asked, end), waits(server)))
    (few_costs, few_waits), (all_costs, all_waits) = figures
    tell(out, all_costs, few_costs, "us CPU")
    tell(out, all_waits, few_waits, "ms")
