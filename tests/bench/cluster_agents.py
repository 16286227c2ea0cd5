#!/usr/bin/python3
"""cluster_agents.py - what grows with the number of a cluster's nodes, and how.

    tests/bench/cluster_agents.py [NODES ...]     10 30 100

Agents and etcd cluster are real, on four machines (network namespaces, so it needs root); all share
this one's cores. Small stand-ins of the servers answer them. Half of the nodes are masters
with a replica each. A row of the table tells

    joined    until all nodes know all others, s
    etcd      processor time of the etcd cluster's three members while nothing changes, % of a core
    agent     processor time of an agent meanwhile, % of a core, and its memory, MB
    known     from an order that changes a slot's owner until all servers have the new map, ms:
              median and worst of 20
    costs     processor time of such a change: etcd, and an agent, ms

The agent under test lies beside $KVSTASH."""
import contextlib
import glob
import os
import re
import selectors
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402
from machines import Network  # noqa: E402

AGENT = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-sentinel")
MACHINES = 4
SERVER, BUS = 6379, 16379
SLOTS = 16384
IDLE_S, CHANGES, JOIN_S = 20, 20, 600
COLUMNS = ("nodes", "joined, s", "etcd, %", "agent, %", "MB", "known, ms", "worst",
           "etcd, ms", "agent, ms")  # fmt: skip
FILE = """port {bus}
dir "{dir}"
bind {ip}
node server {ip} {port} no
node announced "" {port} 0 {bus}
node map "nodes.conf"
fact timeout 15000
"""


def name_of(pid):
    with contextlib.suppress(OSError), open("/proc/%d/comm" % pid, encoding="utf-8") as f:
        return f.read().strip()
    return ""


def spent(pids):
    """Processor time of all their threads, s."""
    total = 0
    for pid in pids:
        for path in glob.glob("/proc/%d/task/*/schedstat" % pid):
            with contextlib.suppress(OSError), open(path, encoding="ascii") as f:
                total += int(f.read().split()[0])
    return total / 1e9


def memory(pid):
    """That nobody else has, MB."""
    with open("/proc/%d/smaps_rollup" % pid, encoding="ascii") as f:
        return sum(int(n) for n in re.findall(r"Private_\w+: +(\d+)", f.read())) / 1024


def bulk(text):
    return b"$%d\r\n%b\r\n" % (len(text.encode()), text.encode())


class Standin:
    """What an agent wants to hear of a server: it does as it is told, and has no data."""

    def __init__(self, place, number):
        self.place, self.ip = place, place.address
        self.port, self.bus = SERVER + number, BUS + number
        self.dir = tempfile.mkdtemp(prefix="kvstash-test-")
        self.group = self.etcd = self.primary = ""
        self.token = self.leads = self.until = 0
        self.map, self.tasks, self.done, self.failed, self.process = "", [], 0, "", None

    def start(self):
        path = self.dir + "/node.conf"
        with open(path, "w", encoding="utf-8") as f:
            f.write(FILE.format(bus=self.bus, dir=self.dir, ip=self.ip, port=self.port))
        with open(self.dir + "/log", "wb") as log:
            self.process = subprocess.Popen(
                [*self.place.enter, AGENT, "--node", path], stdout=log, stderr=log
            )

    def own(self):
        """Words of its line in the map."""
        found = re.search(r"(?m)^(\w+) (.*myself.*)$", self.map)
        return [found[1], *found[2].split()] if found else []

    def state(self):
        now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        left = max(0, self.until - now // 1000000) if self.leads else 0
        return bulk(
            "server:x\r\nmanaged:%d\r\ngroup:%s\r\ntoken:%d\r\nleads:%d\r\nled:0\r\nrole:%s\r\n"
            "data:%d\r\noffset:0\r\ncomplete:1\r\nleader:%s\r\nlink:up\r\nlease_ms:%d\r\n"
            "lasts_ms:0\r\nclock_ns:%d\r\npriority:100\r\nvotes:0\r\nengine:%s\r\n"
            % (
                *(self.token > 0, self.group, self.token, self.leads),
                "follower" if self.primary else "leader",
                *(self.token, self.primary, left, now, self.etcd),
            )
        )

    def info(self):
        text = "run_id:%040d\r\nkvstash_version:1\r\n" % self.port
        if not self.primary:
            return bulk(text + "role:master\r\n")
        return bulk(
            text + "role:slave\r\nmaster_host:%s\r\nmaster_port:%s\r\nmaster_link_status:up\r\n"
            "slave_priority:100\r\n" % tuple(self.primary.split())
        )

    def take_role(self, token, how, *more):
        if how == "FREE":
            self.group, self.token, self.leads, self.primary = "", 0, 0, ""
            return
        self.token, self.group = int(token), more[-1] if more else ""
        self.primary = " ".join(more[:2]) if how == "FOLLOW" else ""
        if how in ("LEAD", "ADOPT"):
            self.leads = self.token
            self.until = time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000000 + 1000
        else:
            self.leads = 0

    def answer_kvstash(self, what, *more):
        if what == "MAP":
            self.map = more[1]
            return b"+OK\r\n"
        if what == "TASK" and more:
            self.done += more[1] == "done"
            self.failed = more[2] if more[1] == "failed" else ""
            return b"+OK\r\n"
        if what == "TASK":
            words = self.tasks.pop(0) if self.tasks else None
            return harness.encode(*words) if words else b"*0\r\n"
        if what == "ROLE":
            self.take_role(*more)
        elif what == "LEASE":
            self.until = (int(more[1]) // 1000000) + int(more[2])
        elif what == "ENGINE" and more[0] == self.etcd:
            self.etcd = more[1]
        return self.state()

    def answer(self, command, *words):
        if command == "KVSTASH":
            return self.answer_kvstash(*words)
        if command == "INFO":
            return self.info()
        if command == "SUBSCRIBE":
            return b"*3\r\n" + bulk("subscribe") + bulk(words[0]) + b":1\r\n"
        return {"PING": b"+PONG\r\n", "PUBLISH": b":0\r\n"}.get(command, b"+OK\r\n")

    def end(self):
        if self.process:
            self.process.wait(harness.STOP_S)
        shutil.rmtree(self.dir, ignore_errors=True)


class Client(harness.Connection):
    """A connection that an agent has made."""

    def __init__(self, sock, node):
        self.sock, self.node, self.have = sock, node, bytearray()

    def _more(self):
        raise BlockingIOError  # an unfinished request

    def turn(self):
        data = self.sock.recv(1 << 18)
        self.have += data
        with contextlib.suppress(BlockingIOError):
            while self.have:
                self.sock.sendall(self.node.answer(*(w.decode() for w in self.read())))
        return bool(data)


class Cluster:
    def __init__(self, machines, count):
        self.poll = selectors.DefaultSelector()
        self.nodes = [Standin(machines[i % MACHINES], i // MACHINES) for i in range(count)]
        for n in self.nodes:
            thread = threading.Thread(target=self.listen, args=(n,))
            thread.start()
            thread.join()

    def listen(self, node):
        """A socket stays on the machine where it was made."""
        node.place.take_thread()
        sock = harness.socket.create_server((node.ip, node.port))
        self.poll.register(sock, selectors.EVENT_READ, node)

    def serve(self, condition, seconds=JOIN_S):
        """Until it is true, or the time is over; returns whether it is."""
        end = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > end:
                return False
            for key, _ in self.poll.select(0.01):
                if isinstance(key.data, Standin):
                    sock = key.fileobj.accept()[0]
                    self.poll.register(sock, selectors.EVENT_READ, Client(sock, key.data))
                    continue
                try:
                    lives = key.data.turn()
                except ConnectionError:
                    lives = False
                if not lives:
                    self.poll.unregister(key.fileobj)
                    key.fileobj.close()
        return True

    def order(self, node, *words):
        """CLUSTER with these words; returns when it is done. A busy machine may need several."""
        before = node.done
        while node.done == before:
            node.failed = ""
            node.tasks.append([1, *words])
            assert self.serve(lambda: node.done > before or node.failed), (node.ip, words)
            if node.failed:
                print("%s: %s" % (words[0], node.failed), file=sys.stderr, flush=True)

    def all_know(self, condition):
        assert self.serve(lambda: all(condition(n) for n in self.nodes)), "not all know it"

    def join(self):
        first, count = self.nodes[0], len(self.nodes)
        masters = self.nodes[:count // 2]
        for n in self.nodes:
            n.start()
        self.all_know(Standin.own)
        for i, n in enumerate(masters):
            slots = [(i + more) * SLOTS // len(masters) for more in (0, 1)]
            self.order(n, "ADDSLOTS", "%d-%d" % (slots[0], slots[1] - 1))
        begun = time.monotonic()
        for n in self.nodes[1:]:
            self.order(n, "MEET", first.ip, first.port, first.bus)
        self.all_know(lambda n: n.map.count("connected") == count)
        joined = time.monotonic() - begun
        for master, n in zip(masters, self.nodes[count // 2:]):
            self.order(n, "REPLICATE", master.own()[0])
        self.all_know(lambda n: n.map.count("slave") == count - len(masters))
        return joined

    def processes(self):
        """Those of the etcd cluster, and the agents."""
        agents = [n.process.pid for n in self.nodes]
        return [p for a in agents for p in harness.children_of(a) if name_of(p) == "etcd"], agents

    def end(self):
        for n in self.nodes:
            if n.process:
                n.process.terminate()
        for n in self.nodes:
            n.end()


def measure(count):
    with Network(MACHINES) as machines:
        cluster = Cluster(machines, count)
        try:
            joined = cluster.join()
            cluster.serve(lambda: len(cluster.processes()[0]) == 3, 60)
            cluster.serve(lambda: False, 10)  # the etcd cluster's members copy their data
            etcds, agents = cluster.processes()
            kinds = etcds, agents
            before, begun = [spent(k) for k in kinds], time.monotonic()
            cluster.serve(lambda: False, IDLE_S)
            took = time.monotonic() - begun
            idle = [(spent(k) - b) / took for k, b in zip(kinds, before)]
            before, begun, known = [spent(k) for k in kinds], time.monotonic(), []
            owner = cluster.nodes[0]
            for turn in range(CHANGES):
                at = time.monotonic()
                cluster.order(owner, "ADDSLOTS" if turn % 2 else "DELSLOTS", "0-0")
                first = " 0-" if turn % 2 else " 1-"
                cluster.all_know(lambda n, first=first: first in n.map)
                known.append(1000 * (time.monotonic() - at))
            took = time.monotonic() - begun
            costs = [
                1000 * (spent(k) - b - i * took) / CHANGES for k, b, i in zip(kinds, before, idle)
            ]
            row = (
                *(count, "%.1f" % joined, "%.1f" % (100 * idle[0])),
                *("%.2f" % (100 * idle[1] / count), "%.1f" % statistics.mean(map(memory, agents))),
                *("%.0f" % statistics.median(known), "%.0f" % max(known)),
                *("%.0f" % costs[0], "%.1f" % (costs[1] / count)),
            )
        finally:
            cluster.end()
    print("| %s |" % " | ".join(map(str, row)), flush=True)


def main():
    print("| %s |\n|%s" % (" | ".join(COLUMNS), "---|" * len(COLUMNS)), flush=True)
    for count in map(int, sys.argv[1:] or (10, 30, 100)):
        measure(count)


harness.run(main)
