#!/usr/bin/python3
"""With the default `worker-balance load`, idle clients share the first worker, a load gets all
workers, and clients that cannot move later do not pile up. No request is lost on the way."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

GROUP, CLIENTS_MAX = 32, 256  # worker/balance.c, worker/spread.h
# Keeps a worker busy on any machine, without using a core.
WORK = ("DEBUG", "SLEEP", 0.003)


@contextlib.contextmanager
def clients(server, count):
    with contextlib.ExitStack() as stack:
        found = []
        for _ in range(count):
            found.append(stack.enter_context(server.connect()))
            assert found[-1].command("PING") == "PONG"
        yield found


def per_worker(server):
    lines = server.command("CLIENT", "LIST").decode().splitlines()
    found = [int(line.split("worker=")[1].split()[0]) for line in lines]
    return [found.count(worker) for worker in range(server.workers)]


def gather(server, many):
    def are_together():
        time.sleep(0.1)  # asking must not be a load
        return {server.worker_of(c) for c in many} == {0}
    harness.wait_for("all clients are on the first worker", are_together)


def keep_busy(many, until, requests=lambda number, turn: [], check=lambda turn, replies: True,
              work=WORK):
    """Each client has two batches under way, until its workers satisfy `until`."""
    def send(number, turn):
        batch = [*requests(number, turn), work, ("CLIENT", "INFO")]
        many[number].send_raw(b"".join(harness.encode(*words) for words in batch))

    def read(number, turn):
        *replies, slept, info = [many[number].read() for _ in range(len(requests(0, 0)) + 2)]
        assert slept == "OK" and check(turn, replies), (number, turn, replies, slept)
        return int(info.split(b"worker=")[1].split()[0])

    end, turn, done = time.monotonic() + harness.WAIT_S, 0, False
    for number in range(len(many)):
        send(number, 0)
    while not done:
        assert time.monotonic() < end, "the clients were not spread"
        for number in range(len(many)):
            send(number, turn + 1)
        done = until({read(number, turn) for number in range(len(many))})
        turn += 1
    for number in range(len(many)):
        read(number, turn)


def a_load_gets_both_workers(server):
    """Its clients connect to an idle server, among others that stay idle."""
    with clients(server, 20) as many:
        gather(server, many)
        for c in many:
            assert c.command("SELECT", 3) == "OK"
        keep_busy(many[:6], lambda used: used == {0, 1}, lambda n, _: [("INCR", n)],
                  lambda turn, replies: replies == [turn + 1])
        gather(server, many)
        assert many[0].command("DBSIZE") == 6


def moved_clients_outlive_their_workers(server):
    """Each script runs once, whichever worker dies after the clients were spread."""
    def kill_next(used):
        if used == {0, 1}:
            os.kill(victims.pop(), signal.SIGKILL)
        return not victims

    count = "return redis.call('INCR', 'undeclared' .. ARGV[1])"
    work = ("EVAL", "for i = 1, 1000000 do end return {ok = 'OK'}", 0)
    with clients(server, 16) as many:
        victims = [workers.of(many[0], worker)[0] for worker in (0, 1)]
        gather(server, many)
        keep_busy(many, kill_next, lambda n, _: [("EVAL", count, 0, n)],
                  lambda turn, replies: replies == [turn + 1], work)


def consumers_move_between_their_waits(server):
    with clients(server, 12) as many:
        gather(server, many)
        end = time.monotonic() + harness.WAIT_S
        used = set()
        while used != {0, 1}:
            assert time.monotonic() < end, "the consumers were not spread"
            for c in many:
                c.send_raw(harness.encode("BLPOP", "jobs", 0) + harness.encode(*WORK) * 3 +
                           harness.encode("CLIENT", "INFO"))
            server.command("RPUSH", "jobs", *range(len(many)))
            replies = [[c.read() for _ in range(5)] for c in many]
            assert sorted(int(r[0][1]) for r in replies) == list(range(len(many)))
            used = {int(r[4].split(b"worker=")[1].split()[0]) for r in replies}


@contextlib.contextmanager
def tied_clients(server, moves, requests, replies):
    """New clients send these requests, until so many have gone to the second worker for them."""
    def add():
        c = stack.enter_context(server.connect())
        c.command("HELLO", 3)
        before, *got, after = c.pipeline([("CLIENT", "INFO"), *requests, ("CLIENT", "INFO")])
        assert got == replies, got
        moved[c] = b"worker=0" in before and b"worker=1" in after
        assert len(moved) < CLIENTS_MAX, per_worker(server)
        return sum(moved.values()) == moves

    moved = {}
    with contextlib.ExitStack() as stack:
        with clients(server, 8) as others:
            gather(server, others)
        harness.wait_for("clients on the second worker", add)
        yield list(moved)


def subscribers_do_not_pile_up(server):
    with tied_clients(server, 5, [("SUBSCRIBE", "news")], [[b"subscribe", b"news", 1]]) as many:
        assert len(many) > GROUP, "a few subscribers stay together"
        assert server.command("PUBLISH", "news", "x") == len(many)
        assert all(c.read() == [b"message", b"news", b"x"] for c in many)


def tracking_clients_do_not_pile_up(server):
    script = ("EVAL", "return redis.call('GET', KEYS[2])", 2, "other", "cached")
    server.command("SET", "cached", 1)
    with tied_clients(server, 5, [("CLIENT", "TRACKING", "on"), script], ["OK", b"1"]) as many:
        server.command("SET", "cached", 2)
        assert all(c.read() == [b"invalidate", [b"cached"]] for c in many)


def a_worker_gets_a_limited_number(server):
    with clients(server, CLIENTS_MAX), contextlib.ExitStack() as stack:
        later = (stack.enter_context(server.connect()) for _ in range(2 * CLIENTS_MAX))
        harness.wait_for("a client elsewhere", lambda: server.worker_of(next(later)) == 1)


def a_stopped_first_worker_keeps_nobody_out(server):
    with clients(server, 1) as (c,):
        gather(server, [c])
        pid = workers.of(c, 0)[0]
        harness.stop_at_rest(pid)
        with clients(server, 2) as late:
            assert {server.worker_of(other) for other in late} == {1}
            os.kill(pid, signal.SIGKILL)
            gather(server, [c, *late])


def even_on_request(server):
    with clients(server, 40) as many:
        gather(server, many)
        with harness.settings({"worker-balance": "even"}, server):
            harness.wait_for("they are spread", lambda: min(per_worker(server)) >= 15)


def a_full_region_loses_no_client():
    """The second worker has no memory for the records of half of these clients."""
    with harness.Kvstash(region_size=64 << 20) as server, clients(server, 160) as many:
        gather(server, many)
        key, rounds = 0, []
        for size in 500000, 7000:
            while many[0].command("SET", key, b"x" * size) == "OK":
                key += 1
        keep_busy(many, lambda used: rounds.append(used) or rounds.count({0, 1}) == 3)


def a_redirect_follows_a_moving_client():
    """A key changes while the target waits for the second worker, which is stopped. If a slow
    machine makes the server notice that first, the target stays and gets the same service."""
    def tie_tracker():
        tracker.command("UNWATCH")
        gather(server, [tracker, target])
        tracker.command("WATCH", "nothing")
        return server.worker_of(tracker) == 0

    with harness.Kvstash() as server, clients(server, GROUP + 2) as many:
        gather(server, many)
        tracker, target, *subscribers = many
        for c in subscribers:
            c.command("SUBSCRIBE", "news")
        target.command("HELLO", 3)
        target_id, pid = target.command("CLIENT", "ID"), workers.of(tracker, 1)[0]
        harness.wait_for("the tracker is tied to the first worker", tie_tracker)
        harness.stop_at_rest(pid)
        target.send("SUBSCRIBE", "other")
        tracker.command("PING")
        replies = tracker.pipeline([("CLIENT", "TRACKING", "on", "REDIRECT", target_id),
                                    ("GET", "cached"), ("SET", "cached", 1)])
        assert replies == ["OK", None, "OK"], replies
        tracker.command("PING")
        os.kill(pid, signal.SIGCONT)
        assert {target.read()[0], target.read()[0]} == {b"subscribe", b"invalidate"}
        assert tracker.command("CLIENT", "TRACKINGINFO")[1] == [b"on"]


def main():
    harness.balance_by_load()
    with harness.Kvstash("--offload-workers", 0) as server:
        for case in (a_load_gets_both_workers, consumers_move_between_their_waits,
                     subscribers_do_not_pile_up, tracking_clients_do_not_pile_up,
                     a_worker_gets_a_limited_number, a_stopped_first_worker_keeps_nobody_out,
                     moved_clients_outlive_their_workers, even_on_request):
            harness.case(case, server)
    harness.case(a_full_region_loses_no_client)
    harness.case(a_redirect_follows_a_moving_client)


harness.run(main)
