"""cluster_agent.py - a test that plays the agent of each node: it tells the servers the map of
their cluster, and does their tasks. Real servers, but no etcd cluster: what the cluster is, the
test says."""
import contextlib

import harness

SLOTS = 16384


def key_slot(key):
    """CRC16 of the part that counts, bit by bit, as the specification has it."""
    key = key if isinstance(key, bytes) else key.encode()
    start = key.find(b"{")
    end = key.find(b"}", start + 1)
    if start >= 0 and end > start + 1:
        key = key[start + 1:end]
    crc = 0
    for byte in key:
        crc ^= byte << 8
        for _ in range(8):
            crc = (crc << 1 ^ 0x1021 if crc & 0x8000 else crc << 1) & 0xFFFF
    return crc % SLOTS


def ranges(slots):
    """Sorted slots as pairs of the first and the last of neighbours."""
    found = []
    for slot in slots:
        if found and found[-1][1] == slot - 1:
            found[-1][1] = slot
        else:
            found.append([slot, slot])
    return found


class Apart(harness.Kvstash):
    """A server on a machine of its own (machines.py); the test speaks to it through a file."""

    def __init__(self, machine, *options):
        super().__init__(
            *("--cluster-enabled", "yes", "--cluster-agent", "no", "--protected-mode", "no"),
            *options,
            workers=1,
        )
        self.machine = machine

    def arguments(self):
        return [*self.machine.enter, *super().arguments(), "--unixsocket", self.dir + "/socket"]

    def open_connection(self, **more):
        return harness.Connection(path=self.dir + "/socket", **more)


class Node:
    """One server, and what the map says of it."""

    def __init__(self, server, number):
        self.server = server
        self.id = "%040x" % (0xabc0 + number)
        self.ip = "127.0.0.1"
        self.host = ""
        self.tls_port = 0
        self.epoch = 1
        self.flags = self.facts = ""  # besides its role and address, each with a comma in front
        self.master = None  # a Node: then it is its replica
        self.moves = {}  # slot: the other Node

    @property
    def name(self):
        """As redirections call it."""
        return "%s:%d" % (self.ip, self.server.port)


class Cluster:
    """nodes[i] is the i-th server's; owner[slot] a Node or None."""

    def __init__(self, servers, told=None):
        self.nodes = [Node(s, i) for i, s in enumerate(servers)]
        self.owner = [None] * SLOTS
        self.told = told or [0]  # how many maps; clusters of the same servers share it

    def begin_anew(self, count):
        """The first servers alone, for another case: without slots and keys. Nothing is done to
        servers that have no map yet."""
        part = Cluster([n.server for n in self.nodes[:count]], self.told)
        if self.told[0]:
            part.tell()
            for node in part.nodes:
                assert node.server.command("FLUSHALL") == "OK"
                assert node.server.command("CONFIG", "RESETSTAT") == "OK"
        return part

    @property
    def generation(self):
        """Of the last map that was told."""
        return self.told[0]

    def deal(self, *nodes):
        """The slots go to these nodes, to each as many in a row."""
        for slot in range(SLOTS):
            self.owner[slot] = nodes[slot * len(nodes) // SLOTS]

    def line(self, node, myself):
        role = "slave" if node.master else "master"
        moves = ["[%d-%s-%s]" % (slot, ">" if self.owner[slot] is node else "<", other.id)
                 for slot, other in sorted(node.moves.items()) if node is myself]
        slots = ["%d-%d" % (a, b) if a < b else str(a)
                 for a, b in ranges(s for s in range(SLOTS) if self.owner[s] is node)]
        return " ".join([
            node.id, "%s@%d,%s,tls-port=%d%s" % (
                node.name, node.server.port % 55535 + 10000, node.host, node.tls_port, node.facts),
            ("myself," if node is myself else "") + role + node.flags,
            node.master.id if node.master else "-", "0 0 %d connected" % node.epoch,
            *slots, *moves])

    def text(self, myself):
        last = ["vars currentEpoch 1 lastVoteEpoch 0", ""]
        return "\n".join([self.line(n, myself) for n in self.nodes] + last)

    def tell(self, *nodes):
        """All servers, or those of these nodes, get the map as it is now."""
        self.told[0] += 1
        for node in nodes or self.nodes:
            reply = node.server.command("KVSTASH", "MAP", self.generation, self.text(node))
            assert reply == "OK", reply

    def sweep(self):
        """Keys that were left in slots of other nodes go."""
        for node in (node for node in self.nodes if not node.master):
            fills, left = node.server.command("KVSTASH", "CLEAR")
            while left:
                left = node.server.command("KVSTASH", "CLEAR", "0-%d" % (SLOTS - 1), fills)
                assert isinstance(left, int), left


@contextlib.contextmanager
def started(count, *options, **more):
    """A cluster of so many masters, which have told nobody anything yet."""
    own = ("--cluster-enabled", "yes", "--cluster-agent", "no")
    with contextlib.ExitStack() as stack:
        yield Cluster([
            stack.enter_context(harness.Kvstash(*own, *options, **more)) for _ in range(count)])


def error(reply, text):
    assert isinstance(reply, harness.Error) and reply.text == text, "%r, not %r" % (reply, text)
