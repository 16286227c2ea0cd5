"""storm_play.py - plays the rounds of a seed on real servers while clients write."""
import concurrent.futures
import threading
import time

import draw
import promises
import storm_judge
from node import PORT, Node
from shapes import note, require, within
from writer import Writer

HEAL_S = 90
MOVING_SLOTS = (0, 1)
SLOW_RATE, SLOW_VALUE_BYTES = "4mbit", 2000  # full syncs and moves then take seconds
ON_ONE_NODE = {"start": Node.start, "stop": Node.stop, "kill": Node.kill, "power": Node.power_off,
               "wipe": Node.lose_disk, "freeze": Node.freeze, "thaw": Node.thaw,
               "reconnect": Node.reconnect}


def shard_of(shape, slot):
    return next((shard for shard in shape.shards() if shard and shape.owns(shard[0], slot)), [])


def agreed_items(shape, writer):
    """A list with the items that all servers of the writer's shard have, or an empty one."""
    copies = [writer.items_at(node) for node in shard_of(shape, writer.slot)]
    return copies[:1] if all(copy is not None and copy == copies[0] for copy in copies) else []


class Round:
    def __init__(self, shape, job, writers, text):
        self.shape, self.job, self.writers = shape, job, writers
        self.events = draw.parse_round(job["shape"], text)
        self.verbs = {event.verb for event in self.events}
        require("all servers are ready", shape.is_whole)
        self.shards = sorted(shape.shards(), key=lambda shard: not shape.owns(shard[0], 0))
        self.nodes = {letter + str(n): node for letter, shard in zip("abc", self.shards)
                      for n, node in enumerate(shard)}
        self.faults, self.undone = {}, 0
        self.pool = concurrent.futures.ThreadPoolExecutor(64)
        self.commands = []  # futures
        self.happened = []  # events, with the names of hosts and the time of day
        note("round", self.nodes, text)

    def prepare(self):
        """All servers have the same data, and have saved them."""
        for writer in self.writers:
            items, = require("the replicas are equal", lambda: agreed_items(self.shape, writer))
            shards = [shard_of(self.shape, writer.slot)]
            if self.verbs & {"move", "reshard"} and writer.slot in MOVING_SLOTS:
                shards.append(self.shards[1])
                writer.has_migrated |= "reshard" in self.verbs
            writer.begin(items, [[node.name for node in shard] for shard in shards])
        for node in self.shape.servers:
            require("%s saves" % node, lambda: node.ask("SAVE") == "OK")
            node.disk.sync()

    def command(self, verb, node):
        """An operator's command, which may well fail in a storm."""
        if verb == "failover":
            note(verb, node, self.shape.failover(node))
        elif verb == "reshard":
            source, target = (n.text("CLUSTER", "MYID") for n in (self.nodes["a0"], node))
            self.shape.tool("reshard", "%s:%d" % (node.address, PORT), "--cluster-from", source,
                            "--cluster-to", target, "--cluster-slots", str(len(MOVING_SLOTS)))
        else:
            words = {"save": ["BGREWRITEAOF" if node.setting("appendonly") == "yes" else "BGSAVE"],
                     "move": ["CLUSTER", "MIGRATION", "IMPORT", *MOVING_SLOTS],
                     "cancel": ["CLUSTER", "MIGRATION", "CANCEL", "ALL"]}[verb]
            note(verb, node, node.ask(*words))

    def act(self, verb, node, *others):
        if exits := node.exits():  # a kill would hide them
            self.faults["CRASH"] = exits[0]
        note("event:", verb, node, *others)
        event = draw.Event(time.time(), verb, tuple(n.name for n in (node, *others)))
        if verb in ON_ONE_NODE:
            ON_ONE_NODE[verb](node)
        elif verb == "cut":
            node.cut(*others or self.shape.nodes)
        elif verb == "lag":
            self.shape.lag(node)
        elif verb == "upgrade":
            node.upgrade(self.job["upgrade"])
        else:
            self.commands.append(self.pool.submit(self.command, verb, node))
        self.happened.append(event if verb in draw.ENDS else event._replace(at_s=time.time()))

    def run_events(self):
        """Each machine has a thread, so that a slow shutdown delays no other machine's events."""
        def run(name):
            for event in self.events:
                if event.servers[0] == name:
                    time.sleep(max(0, began + event.at_s - time.monotonic()))
                    self.act(event.verb, *(self.nodes[server] for server in event.servers))

        began = time.monotonic() + 2
        list(self.pool.map(run, self.nodes))
        for node in self.shape.nodes:
            node.thaw()
            node.reconnect()
        self.shape.start()
        for command in self.commands:
            command.result()
        note("all machines run, and reach each other")

    def moves_have_ended(self):
        lists = [node.ask("CLUSTER", "MIGRATION", "STATUS", "ALL") for node in self.shape.servers]
        return all(move[move.index(b"state") + 1] in (b"completed", b"canceled", b"failed")
                   for moves in lists if isinstance(moves, list) for move in moves)

    def fix_open_slots(self):
        """As the manual asks after an interrupted reshard. Returns whether none was open."""
        is_open = any("[" in node.text("CLUSTER", "NODES") for node in self.shape.servers)
        if is_open:
            self.shape.tool("fix", "%s:%d" % (self.shape.servers[0].address, PORT))
        return not is_open

    def recover(self):
        """What does not return to normal by itself, or None."""
        if not within(HEAL_S, self.shape.is_whole):
            return "not all servers are ready and linked: %s" % self.shape.shards()
        if "move" in self.verbs and not within(HEAL_S, self.moves_have_ended):
            return "a move does not end"
        if "reshard" in self.verbs and not within(HEAL_S, self.fix_open_slots):
            return "redis-cli --cluster fix leaves a slot open"
        soon = time.time() + 2
        for writer in self.writers:
            if not within(HEAL_S, lambda: writer.has_written_since(soon)):
                return "slot %d takes no write: %s" % (writer.slot, writer.error)
        # Without writers, the caller judges by itself, and may have changed write-quorum.
        if self.writers and not within(HEAL_S, self.shape.is_protected):
            return "a primary has no replica in sync"
        return None if within(HEAL_S, self.shape.is_whole) else "a server has dropped out again"

    def judge(self, writer):
        agreed = within(HEAL_S, lambda: agreed_items(self.shape, writer))
        if not agreed:
            return {"DIFFER": "a replica differs from its primary"}
        servers, promise = self.shape.servers, self.shape.promise()
        facts = storm_judge.Facts(
            votes=self.job["shape"] == "group",
            is_planned=draw.is_planned(self.job["shape"], self.events),
            syncs_always=all(n.setting("appendonly") == "yes"
                             and n.setting("appendfsync") == "always" for n in servers),
            losses={n.name: n.losses for n in servers},
            kept=b"".join(self.shape.kept_files().values()), promise=promise,
            has_log=all(promises.has_log(self.shape.name, n.lines["server"]) for n in servers),
            outages=draw.outages(self.happened),
            reshard_target=tuple(writer.history.shards[-1]) * (
                "reshard" in self.verbs and writer.slot in MOVING_SLOTS),
            promotes_after_power_cut=self.job["shape"] == "sentinels" and promise.copies == 1)
        if undone := storm_judge.undone(writer.history, agreed[0]):
            note("slot", writer.slot, "has undone", storm_judge.describe(undone), "with copies",
                 [write.copies for write in undone])
        self.undone += len(undone)
        return storm_judge.faults(writer.history, agreed[0], facts)

    def run(self):
        self.prepare()
        stop = threading.Event()
        writing = [self.pool.submit(writer.write_until, stop) for writer in self.writers]
        self.run_events()
        stuck = self.recover()
        stop.set()
        for writer, future in zip(self.writers, writing):
            future.result()
            for kind, text in ({} if stuck else self.judge(writer)).items():
                self.faults.setdefault(kind, "slot %d: %s" % (writer.slot, text))
        if stuck:
            self.faults["STUCK"] = stuck
        if crashed := self.shape.crashes():
            self.faults["CRASH"] = "; ".join(crashed)


def open_writers(shape, job):
    """The writers of odd slots send WAIT."""
    slots = [*MOVING_SLOTS, *(slot + 1 for slot in shape.slots if slot not in MOVING_SLOTS)]
    replicas = len(shape.servers) // len(shape.slots) - 1
    writers = [Writer(shape, slot, replicas * (slot % 2)) for slot in slots]
    for writer in writers:
        writer.fill(SLOW_VALUE_BYTES if job["is_slow"] else 50)
    return writers


def play(shape, job):
    """Stops after the first round with a fault."""
    shape.rate = SLOW_RATE if job["is_slow"] else None
    shape.form(job["lines"])
    shape.wait_until_ready()
    writers, result = open_writers(shape, job), {"writes": 0, "undone": 0}
    for number, text in enumerate(job["rounds"], 1):
        r = Round(shape, job, writers, text)
        r.run()
        result["writes"] += sum(len(writer.history.writes) for writer in writers)
        result["undone"] += r.undone
        result["faults"] = {kind: "round %d, %s" % (number, why) for kind, why in r.faults.items()}
        if r.faults:
            break
    return result
