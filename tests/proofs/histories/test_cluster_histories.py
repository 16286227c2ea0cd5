#!/usr/bin/python3 -B
"""With default settings, a cluster's primaries answer as one server could have, through
partitions, failovers and slot moves of both kinds. Without the option the judge finds a violation.

    tests/proofs/histories/test_cluster_histories.py [ROUNDS]

The machines and their events are those of ../storm, so this needs root. The seed draws the commands
and the order of the rounds. After a failure the machines' logs stay in the folder that it prints.
"""
import concurrent.futures
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import types

sys.path[1:1] = [os.path.abspath(__file__ + path) for path in ("/../../../lib", "/../../storm")]
import harness  # noqa: E402
import linearizable  # noqa: E402
import machines  # noqa: E402
import sandbox  # noqa: E402
import seeds  # noqa: E402
import shapes  # noqa: E402
import slot_writers  # noqa: E402
import storm_play  # noqa: E402
from operations import Command, Operation  # noqa: E402

CLIENTS = 5
REPLY_S = 20  # no server runs a request later than this
REFUSALS = ("MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY")
TAGS = [slot_writers.tags(slot, slot, 1)[0] for slot in storm_play.MOVING_SLOTS]
PARTITION = "0 cut a0, 15 reconnect a0"
ROUNDS = [PARTITION,
          "0 cut a0 a1, 5 kill a0, 16 start a0",
          "0 lag a1, 0.2 power a0, 1.5 reconnect a1, 12 start a0",  # while a1 is still listed
          "0 failover a1, 4 freeze a1, 14 thaw a1",
          "0 move b0, 3 cut b0, 16 reconnect b0",
          "0 lag a1, 0.3 reshard b0, 1.5 kill a0, 2 reconnect a1, 12 start a0",
          "0 reshard b0, 3 lag b1, 4 kill b0, 5 reconnect b1, 14 start b0"]


class Client:
    """Follows redirections. After an error it asks any node, so also a deposed primary."""

    def __init__(self, shape, keys):
        self.shape, self.keys, self.rng = shape, keys, random.Random(random.random())
        self.connection, self.timeline = None, []

    def turn_to(self, node):
        if self.connection:
            self.connection.close()
        self.connection = None
        try:
            self.connection = node and node.connect(timeout=REPLY_S)
        except OSError:
            pass

    def send(self, name, key, *more):
        """Records the command unless it was refused. Returns whether it got its reply."""
        command = Command((name, key, *more), frozenset({(0, key)}), writes=name != "GET")
        operation, asking = Operation([command], start=time.time()), []
        if not self.connection:
            self.turn_to(self.rng.choice(self.shape.servers))
        for _ in range(3):
            if not self.connection:
                break
            try:
                reply = self.connection.pipeline([*asking, command.words])[-1]
                code, *rest = reply.text.split() if isinstance(reply, harness.Error) else [None]
                if code in REFUSALS:
                    asking = [("ASKING",)] * (code == "ASK")
                    self.turn_to(self.shape.at(rest[1]) if code in ("MOVED", "ASK") else None)
                    continue
                operation.answer(reply)
            except (OSError, EOFError):
                self.turn_to(None)
            operation.end = time.time()
            self.timeline.append(operation)
            break
        return operation.reply is not None

    def run(self, done):
        while not done.wait(self.rng.random() * 0.1):
            key, number = self.rng.choice(self.keys), str(self.rng.randrange(10**6))
            self.send(*self.rng.choice([("GET", key), ("GET", key), ("INCRBY", key, number),
                                        ("SET", key, number, "GET"), ("GETDEL", key)]))
        for key in self.keys:
            shapes.require("a last read", lambda: self.send("GET", key))
        self.turn_to(None)


def judge_round(shape, model, number, text):
    keys = ["%s%d-%d" % (tag, number, n) for tag in TAGS for n in range(3)]
    events, done = storm_play.Round(shape, {"shape": "cluster"}, [], text), threading.Event()
    clients = [Client(shape, keys) for _ in range(CLIENTS)]
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        running = [pool.submit(client.run, done) for client in clients]
        try:
            events.run()
        finally:
            done.set()
        for future in running:
            future.result()
    assert not events.faults, events.faults
    timelines = [client.timeline for client in clients]
    linearizable.check(model, types.SimpleNamespace(prepare=lambda _: None), timelines)
    shapes.note("linearizable:", sum(map(len, timelines)), "operations")


def judge_cluster(shape, model):
    shape.form([])
    texts = random.sample(ROUNDS, len(ROUNDS))
    for number in range(harness.number(len(ROUNDS))):
        judge_round(shape, model, number, texts[number % len(texts)])
    for node in shape.servers:
        assert node.ask("CONFIG", "SET", "write-quorum", 1) == "OK"
    shapes.require("replication is asynchronous",
                   lambda: not any("write_quorum_state" in n.replication() for n in shape.servers))
    try:
        judge_round(shape, model, -1, PARTITION)
    except linearizable.Violation:
        return
    raise AssertionError("the judge finds no violation with write-quorum 1")


def in_sandbox():
    network = machines.Network(1)
    with network as (clients,):
        clients.take_thread()
        shape = shapes.Cluster(
            network, [{"program": harness.KVSTASH, "settings": []}])
        with harness.Kvstash("--offload-workers", 0, workers=1) as model:
            try:
                judge_cluster(shape, model)
            finally:
                for node in shape.nodes:
                    node.power_off()


def main():
    if obstacle := sandbox.obstacle():
        raise harness.Skip(obstacle)
    logs = tempfile.mkdtemp(prefix="kvstash-histories-")
    done = subprocess.run(sandbox.command(os.path.abspath(__file__), *sys.argv[1:], "inside"),
                          env={**os.environ, "KVSTASH": os.path.abspath(harness.KVSTASH),
                               "KVTEST_SEED": str(seeds.SEED)}, cwd=logs, check=False)
    assert done.returncode == 0, "the logs stay in " + logs
    shutil.rmtree(logs)


harness.run(in_sandbox if "inside" in sys.argv else main)
