"""storm_judge.py - judges what a round has left of one slot. Pure. Faults are {kind: explanation}.

A writer adds each item (items.py) once, and deletes only those that were there before the round.
"""
import time
from typing import NamedTuple

from items import WRONG, partner
from promises import ASYNCHRONOUS, Promise

STALE_S = 5  # a server that was down for less may still count as linked
SILENT_S = 4  # a primary is down 5 s after its last PING, which may be a second old
SYNCED_S = 30  # a replica that does not vote confirms a write before its disk has it
UNNOTICED_S = 5  # by then the sentinels have seen that a primary has a new disk


class Write(NamedTuple):
    """A confirmed write."""

    item: str
    deletes: bool
    sent: float  # seconds since the epoch
    primary: str
    copies: int  # servers that had it, according to WAIT, the quorum or the in-sync list
    down: tuple  # servers that did not run
    listed: int = 0  # servers in sync just after it; 0: the primary has reported no list


class History(NamedTuple):
    old: set  # the items that all servers had saved before the round
    writes: list
    doubtful: set  # the items of writes that got an error, or no reply
    shards: list  # the servers of each shard that may have had the slot


class Facts(NamedTuple):
    votes: bool
    is_planned: bool
    syncs_always: bool
    losses: dict  # {server: [(time, "power" or "disk")]}
    kept: bytes  # the contents of all kept files
    promise: Promise = ASYNCHRONOUS
    has_log: bool = False  # the servers write append-only files
    outages: dict = {}  # {server: [(from, to)]}: it was down, frozen, cut off or lagging
    promotes_after_power_cut: bool = False  # sentinels do, unless a number or a list forbids it
    reshard_target: tuple = ()  # the servers of the shard to which the slot moved key by key


def may_forget(facts, server, write):
    def is_synced(when):
        at_once = facts.votes or server == write.primary
        return facts.syncs_always and (at_once or when > write.sent + SYNCED_S)

    return any(when > write.sent and (what == "disk" or not is_synced(when))
               for when, what in facts.losses[server])


def is_promised(facts, shards, write):
    """Planned events lose nothing. Otherwise one of the write's copies must be left. If a shard
    waits for its servers in sync, any copy counts, even the primary's only one. If not, a voting
    majority or the whole shard must have had the write."""
    def keeps(shard):
        forgetful = [server for server in shard if may_forget(facts, server, write)]
        has_own = write.primary in shard and write.primary not in forgetful
        if facts.promise.waits:
            return has_own or len(forgetful) < write.copies
        return (facts.votes or write.copies >= len(shard)) and len(forgetful) < write.copies

    return facts.is_planned or all(map(keeps, shards))


def lost_between(facts, server, what, after, before):
    """Did the server lose its "power" or its "disk" between these times?"""
    return any(after < when < before and kind == what for when, kind in facts.losses[server])


def has_forgetful_successor(history, facts, write):
    """Did the primary fall silent, and a replica take over that had lost its power, because no
    server with the write was there? Writes to a server on a new disk are no takeover."""
    def lost(server, what, before):
        return lost_between(facts, server, what, write.sent, before)

    later = [w for w in history.writes
             if w.sent >= write.sent and not (w.copies == 1 and lost(w.primary, "disk", w.sent))]
    last, first = next(((a, b) for a, b in zip(later, later[1:]) if b.primary != write.primary),
                       (None, None))
    if not facts.promotes_after_power_cut or not first or first.sent - last.sent <= SILENT_S:
        return False
    others = [server for shard in history.shards for server in shard if server != write.primary]
    then = facts._replace(losses={server: [loss for loss in losses if loss[0] < first.sent]
                                  for server, losses in facts.losses.items()})
    return (lost(first.primary, "power", first.sent) and may_forget(then, first.primary, write)
            and all(server in first.down or may_forget(then, server, write) for server in others))


def later_primary_forgot(history, facts, write, gone):
    """Did a later primary lose its power and its own last write, and then lead again while the
    other servers of its shard were down? gone: the undone writes."""
    def forgot(last, first):
        others = {server for shard in history.shards if last.primary in shard
                  for server in shard} - {last.primary}
        return (first.primary == last.primary
                and lost_between(facts, last.primary, "power", last.sent, first.sent)
                and last in gone and may_forget(facts, last.primary, write)
                and others <= set(first.down))

    later = [w for w in history.writes if w.sent >= write.sent]
    return any(map(forgot, later, later[1:]))


def was_out(facts, server, after, before):
    return any(start < before and after < end for start, end in facts.outages.get(server, ()))


def only_copy_returned(history, facts, write):
    """Did a primary lose its power when it may have been the only server in sync, and then lead
    again with its log? Each replica that it had last listed must have failed before it."""
    def returned(last, first):
        others = {server for shard in history.shards if last.primary in shard
                  for server in shard} - {last.primary}
        cuts = [when for when, what in facts.losses[last.primary]
                if what == "power" and last.sent < when < first.sent]
        return (cuts and first.primary == last.primary and may_forget(facts, last.primary, write)
                and not lost_between(facts, last.primary, "disk", last.sent, first.sent)
                and sum(was_out(facts, s, 0, cuts[-1]) for s in others) >= last.listed - 1)

    later = [w for w in history.writes if w.sent >= write.sent]
    return (facts.has_log and not facts.promise.only_copy_waits
            and any(map(returned, later, later[1:])))


def went_to_emptied_primary(facts, write):
    """Did a server with a new disk take it without a list, before a sentinel could stop that
    server? Each machine has a sentinel, but that of the new disk knows nothing."""
    def was_just_out(server):
        return was_out(facts, server, write.sent - UNNOTICED_S, write.sent)

    others = set(facts.losses) - {write.primary}
    return (facts.promise.has_list and not facts.promise.emptied_waits and write.listed == 0
            and lost_between(facts, write.primary, "disk", 0, write.sent)
            and (was_just_out(write.primary) or all(map(was_just_out, others))))


def damage(history, items):
    """What is not as a writer has written it. A slot's keys may move one by one, and then have
    different fates."""
    wrong = [item.removeprefix(WRONG) for item in items if item.startswith(WRONG)]
    if wrong:
        return "%d items have a wrong value, expiry or database: %s" % (len(wrong), wrong[0])
    have = set(items)
    halves = sorted(item for item in have - history.old if partner(item) not in {None, *have})
    if halves and len(history.shards) < 2:
        return "%d transactions have left only one item, such as %s" % (len(halves), halves[0])
    return None


def undone(history, items):
    have = set(items)
    return [write for write in history.writes if (write.item in have) == write.deletes]


def describe(writes):
    first, last = (time.strftime("%T", time.localtime(writes[n].sent)) for n in (0, -1))
    return "%d writes from %s to %s, the first one %s at %s" % (
        len(writes), first, last, writes[0].item, writes[0].primary)


def reshard_may_lose(facts):
    """The known gap of docs/limits.md: keys that have moved one by one are unsaved at their target.
    One of its servers has forgotten them, and the others have too, or were away."""
    target = facts.reshard_target
    return (not facts.syncs_always and any(facts.losses[server] for server in target)
            and all(facts.losses[server] or facts.outages.get(server) for server in target))


def faults(history, items, facts):
    """items: those of the slot's primary after the round."""
    def is_kept(write):
        return write.deletes or write.item.encode() in facts.kept

    def primary_had(write):
        return not may_forget(facts, write.primary, write)

    def is_set_aside(write):
        """Without votes, a server that has forgotten writes may lead while those that have them
        are away, as in Redis. They then keep their data in a file. A shard that waits for its
        servers in sync has only the exceptions of write-quorum auto."""
        if facts.votes or not is_kept(write):
            return False
        if went_to_emptied_primary(facts, write):
            return True
        if facts.promise.waits:
            return facts.kept and only_copy_returned(history, facts, write)
        return facts.kept and (not primary_had(write)
                               or later_primary_forgot(history, facts, write, gone)
                               or has_forgetful_successor(history, facts, write))

    def successor(write):
        return next((w.primary for w in history.writes
                     if w.sent > write.sent and w.primary != write.primary), None)

    if wrong := damage(history, items):
        return {"WRONG": wrong}
    found, have, gone = {}, set(items), undone(history, items)
    if changed := (have ^ history.old) - {w.item for w in history.writes} - history.doubtful:
        found["OLD"] = "%d of %d saved items are gone, and %d deleted ones are back" % (
            len(changed - have), len(history.old), len(changed & have))
    if len(have) < len(items):
        found["TWICE"] = "%d writes took effect twice" % (len(items) - len(have))
    if lost := [w for w in gone if is_promised(facts, history.shards, w) and not is_set_aside(w)]:
        found["LOST"] = describe(lost)
    if destroyed := [w for w in gone if primary_had(w) and not is_kept(w)]:
        found["DESTROYED"] = describe(destroyed)
    stale = [w for w in gone if primary_had(w) and successor(w) in w.down]
    if stale and stale[-1].sent - stale[0].sent > STALE_S:
        found["STALE"] = "%s; then %s led" % (describe(stale), successor(stale[0]))
    if found and reshard_may_lose(facts):
        return {kind: text for kind, text in found.items() if kind == "TWICE"}
    return found
