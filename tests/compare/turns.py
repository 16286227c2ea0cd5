"""turns.py - the section `turns`: in a drawn mix of clients (mixes.py), does every request get its
turn, and is little work done twice?

A request is passed by the slow ones that are sent after it and answered before it. Each of those
counts with its processor time, and the unit is a round: one request of each slow client.

The contender `alone` is this build with one worker, no offload workers, and one client at a time.
It gives the cost of each request, so the build needs no optimization. Releases take no part."""
import collections
import contextlib
import os
import random
import signal
import tempfile
import threading
import time

import contenders
import harness
import mixes
import seeds
import tls_parts
import verdicts
import waiting
import workers

ALONE = "alone"
MIXES = 200
SHORT_MIXES = 7, 11, 14  # one with each trouble
ROUNDS, REDIS_ROUNDS = 16, 2  # of a run; a request that starves is passed by nearly all of them
ROUND_MIN_NS = 50e6
PASSED_SLACK = 8  # rounds; work on other keys passes a request that waits for its turn
COST_FACTOR, COST_SLACK_S = 4, 1  # a request may move once, and restart twice
HOPELESS = 8  # times the cost of all requests: a server that has used so much answers no more
KILLS = 3
REST_S = 0.005  # between the short requests of one role
SHORT_PART = 0.1  # of the slow work: a short role does no more, however long the run takes
TRIAL_NS = 20e6
# The machine may be so busy that a script of milliseconds takes seconds.
OPTIONS = "--busy-reply-threshold", 600000

Answer = collections.namedtuple("Answer", "sent answered role")


def cases(rng, short):
    del rng
    numbers = SHORT_MIXES if short else range(1, MIXES + 1)
    return [mixes.Mix((seeds.SEED - 1) * MIXES + number) for number in numbers]


class Request:
    """A role's commands, encoded once."""

    def __init__(self, role):
        self.first = b"".join(harness.encode(*command) for command in role.first)
        self.last = contenders.batch(role.request)
        self.first_replies = len(role.first)

    def begin(self, c):
        c.send_raw(self.first)
        lines = 0
        while lines < self.first_replies:
            more = c.sock.recv(1 << 16)
            assert more and b"-" not in more, "while it queued: %.200r" % more
            lines += more.count(b"\n")

    def finish(self, c):
        """False: a watched key has made it fail."""
        c.send_raw(self.last)
        reply = bytearray(b"\n")
        while not reply.endswith(contenders.END):
            more = c.sock.recv(1 << 16)
            assert more, "the server closed the connection"
            reply += more
        assert b"\n-" not in reply, reply[reply.index(b"\n-") + 1:][:200]
        return not reply.startswith(b"\n*-1")


def cost_ns(server, role, only_last=False):
    request, costs = Request(role), []
    with server.connect() as c:
        waiting.run(c, role.setup)
        for _ in range(2):
            began = waiting.spent_ns(server)
            request.begin(c)
            began = waiting.spent_ns(server) if only_last else began
            request.finish(c)
            c.command("PING")  # the kernel counts a process's time when it sleeps, or at a tick
            costs.append(waiting.spent_ns(server) - began)
    return sum(costs) / len(costs)


def speed_of(server, work):
    """Steps in a millisecond."""
    steps = 8
    while (spent := cost_ns(server, mixes.trial(work, steps), only_last=True)) < TRIAL_NS:
        steps *= 4 if spent < TRIAL_NS / 4 else 2
    return steps * 1e6 / spent


class Run:
    """The clients repeat their requests until the slow ones have done so many rounds of work."""

    def __init__(self, roles, costs, rounds):
        self.roles, self.costs = roles, costs
        self.weights = [cost * role.is_slow for role, cost in zip(roles, costs)]
        self.round_ns = max(sum(self.weights), ROUND_MIN_NS)
        self.wanted_ns, self.done_ns = rounds * self.round_ns, 0
        self.answers, self.faults, self.commits = [], [], collections.Counter()
        self.lock = threading.Lock()

    def repeat(self, number, c):
        role, request = self.roles[number], Request(self.roles[number])
        used_ns = 0
        try:
            while self.done_ns < self.wanted_ns and not self.faults:
                if not role.is_slow:
                    time.sleep(REST_S * role.clients)
                    if used_ns * role.clients > SHORT_PART * self.done_ns:
                        continue
                used_ns += self.costs[number]
                request.begin(c)
                sent = time.monotonic()
                committed = request.finish(c)
                with self.lock:
                    self.answers.append(Answer(sent, time.monotonic(), number))
                    self.commits[number] += committed
                    self.done_ns += self.weights[number]
        except (AssertionError, OSError) as error:
            self.faults.append("%s: %s" % (role.text, error))

    def alone_ns(self):
        return sum(self.costs[answer.role] for answer in self.answers)

    def play(self, server, connect, kills=()):
        """Returns the processor time. kills: ascending parts of the work, and random numbers."""
        kills = list(kills)
        with contextlib.ExitStack() as stack:
            admin = stack.enter_context(server.connect())
            waiting.run(admin, [command for role in self.roles for command in role.setup])
            threads = [threading.Thread(target=self.repeat, name=role.text, daemon=True,
                                        args=(number, stack.enter_context(connect())))
                       for number, role in enumerate(self.roles) for _ in range(role.clients)]
            began = waiting.spent_ns(server)
            for thread in threads:
                thread.start()
            while late := [thread for thread in threads if thread.is_alive()]:
                late[0].join(0.1)
                if kills and self.done_ns >= kills[0][0] * self.wanted_ns:
                    kill_worker(server, kills.pop(0)[1])
                if waiting.spent_ns(server) - began > HOPELESS * max(self.wanted_ns,
                                                                     self.alone_ns()):
                    self.faults += ["no answer: " + thread.name for thread in late]
                    break
            spent = waiting.spent_ns(server) - began
            self.faults += [] if self.faults else self.miscounted(admin)
        return spent

    def miscounted(self, c):
        counts = {number: int(c.command("HGET", *role.counter) or 0)
                  for number, role in enumerate(self.roles) if role.counter}
        return ["%d replies, but %d effects: %s" % (self.commits[n], count, self.roles[n].text)
                for n, count in counts.items() if count != self.commits[n]]

    def most_passed(self):
        """The rounds that have passed the worst request, and its role."""
        slow = [answer for answer in self.answers if self.weights[answer.role]]
        return max(((sum(self.weights[other.role] for other in slow
                         if own.sent < other.sent and other.answered < own.answered)
                     / self.round_ns, own.role)
                    for own in self.answers if not self.roles[own.role].blocks), default=(0, 0))


def kill_worker(server, choice):
    pids = workers.all_of(server)
    with contextlib.suppress(ProcessLookupError, IndexError):  # an offload worker may have ended
        os.kill(pids[int(choice * len(pids))], signal.SIGKILL)


def play_ours(who, mix, run, authority):
    rng, port = random.Random(mix.number), harness.free_port()
    kills = sorted((rng.uniform(0, 0.9), rng.random()) for _ in range(KILLS))
    has_tls = mix.trouble == "TLS"
    server = who.server(*OPTIONS, "--worker-balance", mix.balance,
                        *authority.options(port) * has_tls, workers=mix.workers)
    context = authority.context("server")
    try:
        server.start()
        connect = (lambda: tls_parts.Connection(port, context)) if has_tls else server.connect
        spent = run.play(server, connect, kills * (mix.trouble == "kills"))
        if not run.faults:  # else it may be too busy to stop
            server.stop()
        return spent
    finally:
        server.discard()


def passed_in_redis(who, roles, costs):
    run = Run(roles, costs, REDIS_ROUNDS)
    with who.server(*OPTIONS) as server:
        run.play(server, server.connect)
    assert not run.faults, "in Redis: %s" % run.faults[0]
    return run.most_passed()[0]


def judge(mix, roles, costs, everyone, authority):
    run = Run(roles, costs, ROUNDS)
    spent = play_ours(everyone[0], mix, run, authority)
    yield verdicts.Row("%s: failed requests%s" % (mix.name, "".join(
        " (%s)" % fault for fault in run.faults[:3])), {verdicts.OURS: len(run.faults), ALONE: 0})
    if run.faults:
        return
    yield verdicts.Row("%s: seconds of processor time" % mix.name,
                       {verdicts.OURS: spent / 1e9, ALONE: run.alone_ns() / 1e9},
                       factor=COST_FACTOR, slack=COST_SLACK_S)
    if mix.trouble == "kills":  # a killed worker's clients wait for its successor, and others pass
        return
    rounds, worst = run.most_passed()
    others = {who.name: passed_in_redis(who, roles, costs) for who in everyone if who.is_redis}
    yield verdicts.Row("%s: rounds that passed %s" % (mix.name, roles[worst].text),
                       {verdicts.OURS: rounds, **(others or {ALONE: 0})}, slack=PASSED_SLACK)


def measure(wanted, everyone):
    with everyone[0].server(*OPTIONS, "--offload-workers", 0, workers=1) as alone, \
            tempfile.TemporaryDirectory() as folder:
        authority = tls_parts.Authority(folder)
        authority.issue("server")
        speeds = {work: speed_of(alone, work) for work in [*mixes.LOOPS, *mixes.QUEUED]}
        for mix in wanted:
            alone.command("FLUSHALL")
            roles = mix.roles(speeds)
            costs = [cost_ns(alone, role) for role in roles]
            yield from judge(mix, roles, costs, everyone, authority)
