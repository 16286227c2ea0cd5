"""cores.py - a simulation of what limits writes when each of many workers has a core.

This is no measurement: machines with two cores cannot show it. Each worker runs commands without
pause. A command has steps, and some steps need a thing that only one worker can have at a time: a
lock, or the cache line of the log's counter. Workers get such a thing in the order in which they
ask, and it takes TRANSFER_NS to come from another core. Network cards, the kernel's locks and the
bandwidth of memory are left out.

Only the persister's row is measured, by tests/bench/log_cost with the rings of so many workers."""
import heapq
import os
import random
import subprocess

import servers

WORKERS = (1, 8, 16, 32, 64)
SET_NS = 450  # in pipelines of 16, by `scripts/bench get-set`,
LOCKED_NS = 200  # of which it holds its shard so long
MAIL_NS = 110  # a message to one receiver, by tests/bench/mail_cost
TRANSFER_NS = 60  # assumed, for cores of one socket
MAIL_LOCKS = 9  # SHM_MAIL_LOCKS
COMMANDS = 100000  # of one simulation


def shards_for(workers):
    """As master/start/region_open.c chooses them."""
    return max(64, 8 * workers)


def set_steps(chance, shards, inside=()):
    """Steps are ("work", nanoseconds), ("take", thing) and ("drop", thing)."""
    shard = ("shard", chance.randrange(shards))
    return [("work", chance.uniform(0, 2 * (SET_NS - LOCKED_NS))), ("take", shard),
            ("work", LOCKED_NS), *inside, ("drop", shard)]


def using(thing, work_ns=0):
    return [("take", thing), ("work", work_ns), ("drop", thing)]


# For each row: the steps of one command, from a generator of chance and the number of workers.
CASES = {
    "SET, 64 shards": lambda chance, _: set_steps(chance, 64),
    "SET, 8 shards for each worker (default)": lambda chance, n: set_steps(chance, shards_for(n)),
    "SET and a message, if all mailboxes had one lock": lambda chance, n: set_steps(
        chance, shards_for(n), using("mail", MAIL_NS)),
    "SET and a message, %d locks for mailboxes" % MAIL_LOCKS: lambda chance, n: set_steps(
        chance, shards_for(n), using(("mail", chance.randrange(n) % MAIL_LOCKS), MAIL_NS)),
    "SET with the log: what its counter allows": lambda chance, n: set_steps(
        chance, shards_for(n), using("counter")),
}


class Simulation:
    """Of one case, from a fixed seed."""

    def __init__(self, case, workers):
        self.case, self.workers = case, workers
        self.chance = random.Random(1)
        self.steps = [iter(()) for _ in range(workers)]
        self.events = [(0, worker) for worker in range(workers)]  # when each goes on
        self.queues = {}  # by thing: its holder, then the workers that wait
        self.last_holder = {}
        self.begun = 0

    def give(self, thing, now_ns):
        worker = self.queues[thing][0]
        moves = self.last_holder.get(thing, worker) != worker
        self.last_holder[thing] = worker
        heapq.heappush(self.events, (now_ns + TRANSFER_NS * moves, worker))

    def go_on(self, worker, now_ns):
        """Until the worker has to work or to wait."""
        for kind, what in self.steps[worker]:
            if kind == "work":
                heapq.heappush(self.events, (now_ns + what, worker))
                return
            queue = self.queues.setdefault(what, [])
            if kind == "take":
                queue.append(worker)
                if len(queue) == 1:
                    self.give(what, now_ns)
                return
            queue.pop(0)
            if queue:
                self.give(what, now_ns)
        self.begun += 1
        self.steps[worker] = iter(self.case(self.chance, self.workers))
        heapq.heappush(self.events, (now_ns, worker))

    def millions_a_second(self, commands):
        now_ns = 0
        while self.begun < commands + self.workers:
            now_ns, worker = heapq.heappop(self.events)
            self.go_on(worker, now_ns)
        return commands / now_ns * 1000


def merged_millions_a_second():
    """By the number of workers."""
    program = os.path.join(servers.BUILD, "tests", "bench", "log_cost")
    done = subprocess.run([program], capture_output=True, text=True, check=True)
    lines = (line.split() for line in done.stdout.splitlines())
    return {int(workers): 1000 / float(ns) for workers, ns in lines}


def run(out, short):
    out.note("Millions of commands a second, simulated: a SET takes %d ns, and a cache line %d ns "
             "from one core to another. The last row is measured, without writing a file"
             % (SET_NS, TRANSFER_NS))
    commands = COMMANDS // 10 if short else COMMANDS
    rows = [(what, [Simulation(case, n).millions_a_second(commands) for n in WORKERS])
            for what, case in CASES.items()]
    merged = merged_millions_a_second()
    rows.append(("SET with the log: what the persister merges", [merged[n] for n in WORKERS]))
    out.table(["workers", *map(str, WORKERS)], [[what, *figures] for what, figures in rows])
