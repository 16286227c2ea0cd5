"""manual_play.py - plays one row of docs/failures.md: each failure, while a client writes."""
import concurrent.futures
import math
import os
import re
import signal
import threading
import time

import manual
import storm_judge
from node import Node
from shapes import Replicated, note, require
from storm_play import agreed_items, shard_of
from writer import Writer

BEFORE_S = 5  # of writes before a failure
LAG_S = 0.6
OPERATOR_S = 4  # until an operator acts


def fail(shape, column, primary, replicas):
    if column in ("machine", "disk") and replicas:  # else they would have all writes by luck
        primary.cut(*shape.nodes)  # also from etcd, where it would drop them from its list
        time.sleep(LAG_S)
    if column == "process":
        worker = re.search(r"^worker.*pid=(\d+)", primary.text("INFO", "processes"), re.M)
        os.kill(int(worker[1]), signal.SIGKILL)
    elif column == "machine":
        primary.power_off()
    elif column == "disk":
        primary.lose_disk()
    elif column == "network" and replicas:
        primary.cut(*shape.nodes)
    elif column == "network":
        primary.execute("iptables", "-A", "INPUT", "-i", "eth0", "-j", "DROP")
    elif column == "replica":
        has_etcd = not (primary.is_redis or isinstance(shape, Replicated))
        assert sum(map(Node.leads_etcd, shape.nodes)) == has_etcd, "who leads etcd is not known"
        victim = min(replicas, key=Node.leads_etcd)
        assert not victim.leads_etcd(), "the only replica leads etcd, whose election takes longer"
        victim.power_off()
    else:
        for node in shape.nodes:  # so that none sees another one fail
            node.freeze()
        for node in shape.nodes:
            node.power_off()


def repair(shape):
    for node in shape.nodes:
        node.reconnect()
    shape.start()
    if isinstance(shape, Replicated):
        for node in shape.nodes:
            shape.assign_role(node)


def disturb(shape, writer, column, pause):
    """Returns the time of the failure, and the longest pause until the shape serves again."""
    def serves():
        return writer.has_written_since(acted + 1) and (
            pause not in ("failover", "manual")
            or writer.history.writes[-1].primary != primary.name)

    primary, *replicas = shard_of(shape, writer.slot)
    time.sleep(BEFORE_S)
    note("failure:", column, primary)
    failed = since = time.time()
    fail(shape, column, primary, replicas)
    if pause in ("repair", "manual"):
        time.sleep(OPERATOR_S)
        since = time.time()
        if pause == "repair":
            repair(shape)
        else:
            shape.promote(replicas[0])
            primary.ask("CLIENT", "KILL", "TYPE", "normal")  # the client turns to the new primary
    acted = time.time()
    require("writes after the failure of " + column, serves)
    times = [since, *(write.sent for write in writer.history.writes if write.sent > since)]
    repair(shape)
    shape.wait_until_ready()
    return failed, max(b - a for a, b in zip(times, times[1:]))


def play_cell(shape, writer, column, pause):
    """Returns the last two arguments of manual.fault, and the damage to any item."""
    items, = require("the replicas are equal", lambda: agreed_items(shape, writer))
    writer.begin(items, [])
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(writer.write_until, stop)
        try:
            require("writes", lambda: writer.has_written_since(0))
            failed, pause_s = disturb(shape, writer, column, pause)
        finally:
            stop.set()
        writing.result()
    items, = require("the replicas are equal", lambda: agreed_items(shape, writer))
    history = writer.history
    old = history.old - set(items) - {write.item for write in history.writes} - history.doubtful
    undone = storm_judge.undone(history, items)
    lost = [-math.inf] * len(old) + [write.sent - failed for write in undone]
    return lost, pause_s, storm_judge.damage(history, items)


def play(shape, job):
    shape.form(job["lines"])
    shape.wait_until_ready()
    writer, result = Writer(shape, 0, 0), {"faults": {}, "seen": []}
    writer.fill(50)
    # A replica goes first, while it runs no member of etcd. A new disk must join etcd again.
    for column in sorted(job["cells"], key=lambda name: (name != "replica", name == "disk")):
        cell = job["cells"][column]
        lost, pause_s, damage = play_cell(shape, writer, column, cell[1])
        result["seen"].append("%s: %d lost, %.1f s" % (column, len(lost), pause_s))
        note(result["seen"][-1])
        if fault := manual.fault(cell, lost, pause_s):
            result["faults"][column.upper()] = fault
        if damage:
            result["faults"]["WRONG"] = damage
            break
    if crashed := shape.crashes():
        result["faults"]["CRASH"] = "; ".join(crashed)
    return result
