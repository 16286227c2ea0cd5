#!/usr/bin/python3
"""With the default `worker-balance load`, idle clients share the first worker, a load gets all
workers, and new clients avoid a full or stuck worker. No request is lost or overtaken."""
import contextlib
import os
import signal
import ssl
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402
import workers  # noqa: E402

CLIENTS_MAX = 256  # worker/spread.h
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


def worker_in(client_info):
    return int(client_info.split(b"worker=")[1].split()[0])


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
        return worker_in(info)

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
            used = {worker_in(r[4]) for r in replies}


def no_request_waits_for_placement(server):
    """It runs in the worker that has read it, so a later PUBLISH there cannot overtake it."""
    for request in (("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*"), ("SSUBSCRIBE", "news"),
                    ("CLIENT", "TRACKING", "on")):
        with clients(server, 40) as many:
            for c in many:
                c.command("HELLO", 3)
                before, _, after = c.pipeline([("CLIENT", "INFO"), request, ("CLIENT", "INFO")])
                assert worker_in(before) == worker_in(after), request


def new_clients_avoid_a_full_worker(server):
    """One client fills a worker, and the other worker has more clients."""
    def work(c, _):
        places.append(worker_in(c.pipeline([WORK] * 8 + [("CLIENT", "INFO")])[-1]))

    def are_elsewhere(some):
        time.sleep(0.02)
        return places and places[-1] not in {server.worker_of(c) for c in some}

    def new_ones_are_elsewhere():
        with clients(server, 10) as late:
            return are_elsewhere(late)

    places = []
    with clients(server, 12) as many, harness.Beside(server, work):
        harness.wait_for("the light clients have left", lambda: are_elsewhere(many))
        harness.wait_for("ten new clients in a row avoid it", new_ones_are_elsewhere)


def new_clients_avoid_a_busy_script(server):
    with harness.settings({"busy-reply-threshold": 500}, server), clients(server, 1) as (c,):
        c.send("EVAL", "while true do end", 0)
        harness.wait_for("the script is busy", lambda: "has been running" in server.read_log())
        with clients(server, 20) as late:  # each gets PONG
            assert late[0].command("SCRIPT", "KILL") == "OK"
        assert "killed" in c.read().text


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


def tls_clients_join_the_others():
    """Before their first request, since a subscriber stays. Those of TLS 1.2 cannot move, so they
    are spread."""
    def places(version):
        context, found = ca.context(version=version), set()
        with contextlib.ExitStack() as stack:
            for _ in range(8):
                c = stack.enter_context(tls_parts.Connection(port, context))
                found.add(worker_in(c.pipeline([("CLIENT", "INFO"), ("SUBSCRIBE", "news")])[0]))
                time.sleep(0.02)  # handshakes must not be a load
        return found

    port = harness.free_port()
    with tempfile.TemporaryDirectory() as folder:
        ca = tls_parts.Authority(folder)
        ca.issue("server")
        with harness.Kvstash(*ca.options(port), "--tls-auth-clients", "no"):
            # On a busy machine a worker may count as stuck for a moment.
            harness.wait_for("eight together", lambda: places(ssl.TLSVersion.TLSv1_3) == {0})
            harness.wait_for("a spread", lambda: places(ssl.TLSVersion.TLSv1_2) == {0, 1})


def main():
    with harness.Kvstash("--offload-workers", 0) as server:
        for case in (a_load_gets_both_workers, consumers_move_between_their_waits,
                     no_request_waits_for_placement, new_clients_avoid_a_full_worker,
                     new_clients_avoid_a_busy_script,
                     a_worker_gets_a_limited_number, a_stopped_first_worker_keeps_nobody_out,
                     moved_clients_outlive_their_workers, even_on_request):
            harness.case(case, server)
    harness.case(a_full_region_loses_no_client)
    harness.case(tls_clients_join_the_others)


harness.run(main)
