#!/usr/bin/python3 -B
"""The pure parts of scripts/storm: seeds draw sound rounds, the table is complete, and the judges
accept right results and find each fault that is planted in them. It starts no server."""
import math
import os
import sys

sys.path.insert(1, os.path.abspath(__file__ + "/../../../lib"))
import draw  # noqa: E402
import grid  # noqa: E402
import harness  # noqa: E402
import items  # noqa: E402
import manual  # noqa: E402
import promises  # noqa: E402
import reasons  # noqa: E402
import storm_judge  # noqa: E402
import table  # noqa: E402
import table_judge  # noqa: E402

CASE = table.Case("cluster", "log+", "region", "replica")
AUTO, TWO, IN_SYNC = (promises.of("sentinels", lines)
                      for lines in ([], ["write-quorum 2"], ["write-quorum in-sync"]))


def outcome(alone, final, **changes):
    ages = [age for age in (alone, final) if age is not None]
    return table.Outcome(alone, 5, final, min(ages, default=None), [1, 2, 3],
                         [1, 2, 3][:final or 0], [1, 2, 3], [])._replace(**changes)


def kinds(lineup, ours, has_reason=False, case=CASE, **others):
    return sorted(table_judge.judge(case, {lineup: ours, **others}, has_reason)[lineup])


def seeds_draw_sound_rounds():
    for shape in draw.SERVERS:
        assert draw.storm(shape, 7, 6)["rounds"][:4] == draw.storm(shape, 7, 4)["rounds"]
        texts = [text for seed in range(100) for text in draw.storm(shape, seed, 4)["rounds"]]
        assert len(set(texts)) > 390
        rounds = [draw.parse_round(shape, text) for text in texts]
        for events in rounds:
            assert sum(event.verb == "wipe" for event in events) <= 1, events
            for n, event in enumerate(events):
                later = [e.verb for e in events[n:] if e.servers[0] == event.servers[0]]
                assert draw.ENDS.get(event.verb, event.verb) in later, events
        verbs = {event.verb for events in rounds for event in events}
        assert verbs >= {*draw.PLANNED, *draw.FAILURES}
        assert ({"move", "cancel", "reshard"} <= verbs) == (shape == "cluster")
        assert 10 < sum(draw.is_planned(shape, events) for events in rounds) < 200
        overlaps = [a.verb in draw.ENDS and b.verb in draw.ENDS for a, b, *_ in rounds]
        assert sum(overlaps) > 100


def most_seeds_have_the_default_quorum():
    for shape in draw.SERVERS:
        drawn = [promises.words(draw.storm(shape, seed, 1)["lines"], "write-quorum") or ["auto"]
                 for seed in range(100)]
        assert drawn.count(["auto"]) > 60
        assert {word for word, in drawn} == {"auto", *draw.QUORUMS[shape]}


def an_outage_ends_with_its_own_event():
    events = draw.parse_round("group", "0 cut a0 a1, 1 kill a0, 2 reconnect a1, 3 start a0")
    forever = (0, math.inf)
    assert draw.outages(events) == {"a0": [forever, (1, 3)], "a1": [forever]}


def settings_decide_the_promise():
    cache, no_files, at_once = ("maxmemory-policy allkeys-lru", 'save ""',
                                "cluster-replica-validity-factor 0")
    for shape, lines, has_list, waits in (
            ("cluster", [], True, True), ("sentinels", ["appendonly no"], True, True),
            ("group", [], False, False), ("replica", [], False, False),
            ("cluster", ["write-quorum 2", "write-quorum 1"], False, False),
            ("cluster", [cache], False, False), ("cluster", [cache, "write-quorum 2"], True, True),
            ("cluster", [cache, "database-limit 1 1mb"], True, True),
            ("sentinels", [no_files], True, False), ("cluster", [at_once], True, False),
            ("cluster", [no_files, "appendonly yes"], True, True),
            ("cluster", [cache, no_files, at_once, "write-quorum in-sync"], True, True)):
        assert promises.of(shape, lines)[:2] == (has_list, waits), (shape, lines)
    assert min(AUTO, promises.of("sentinels", [], is_older=True)) == promises.ASYNCHRONOUS


def bad_input_is_refused():
    def is_refused(function, *arguments):
        try:
            function(*arguments)
        except ValueError as e:
            return "'%s'" % arguments[-1] in str(e)
        return False

    assert draw.parse_seeds("3,8,20-22") == [3, 8, 20, 21, 22]
    for text in "", "x", "5-3", "1,", "-1":
        assert is_refused(draw.parse_seeds, text), text
    for text in "", "kill a0", "0 kill b0", "0 move a0", "nan kill a0", "0 burn a0":
        assert is_refused(draw.parse_round, "group", text), text


def the_table_is_complete():
    four = "region,log,snapshot,nothing"
    assert sum(case.matches("*/%s/%s" % (four, four)) for case in table.CASES) == 2 * 4 * 4 * 3
    assert CASE.matches(str(CASE)) and not CASE.matches("cluster/log")
    assert not CASE.matches(str(CASE) + "/more")
    for primary, replica, batches in (("log+", "nothing", {1, 2, 3}), ("nothing", "log", {1, 2}),
                                      ("new-disk", "snapshot", {1}), ("nothing", "nothing", set())):
        assert CASE._replace(primary=primary, replica=replica).surviving() == batches


def the_table_judge_finds_losses():
    right = outcome(None, 3)
    assert kinds("build", right, redis=right) == []
    assert kinds("build", outcome(2, 2), redis=outcome(2, 2)) == []
    assert kinds("build", outcome(2, 2), redis=right) == ["OLDER"]
    assert kinds("build", outcome(2, 2), redis=outcome(2, 2), release=right) == ["OLDER"]
    assert kinds("build", outcome(None, 2), case=CASE._replace(first="both")) == ["OLDER"]
    assert kinds("build", outcome(0, 3), redis=right) == ["OLDER"]
    assert kinds("build", outcome(2, 2), redis=outcome(2, 3)) == ["OLDER"]
    assert kinds("build", outcome(2, 2, confirmed=[1, 2], kept=[]), redis=right) == []
    assert kinds("build", outcome(2, 2, kept=[1, 2])) == ["DESTROYED"]
    assert kinds("build", outcome(2, 3, confirmed=[1, 2, 3, 4])) == ["DESTROYED"]
    assert kinds("build", outcome(None, None)) == ["STUCK"]
    assert kinds("build", outcome(None, 3, crashes=["SIGSEGV"])) == ["CRASH"]


def the_table_judge_finds_waits():
    waits, serves = outcome(None, 3), outcome(0, 0)
    assert kinds("build", waits, redis=serves) == ["WAITS"]
    assert kinds("build", waits, True, redis=serves, release=waits) == []
    assert kinds("build", waits, True, redis=serves, release=serves) == ["WAITS"]
    assert kinds("build", waits, redis=waits, release=serves) == []
    assert kinds("build", outcome(0, 0, alone_s=30), redis=serves, release=serves) == ["LATE"]


def mixed_nodes_may_have_only_the_faults_of_the_release():
    right, older = outcome(None, 3), outcome(2, 2)
    assert kinds("release", older, redis=right) == ["OLDER"]
    assert kinds("old-primary", older, redis=right, release=older) == []
    assert kinds("old-primary", older, redis=right, release=right) == ["OLDER"]
    assert kinds("old-primary", outcome(1, 1), redis=right, release=older) == ["OLDER"]
    assert kinds("old-replica", outcome(2, 2, kept=[]), release=older) == ["DESTROYED"]


def any_play_of_the_release_excuses_only_mixed_nodes():
    right, destroyed = outcome(2, 2), outcome(2, 2, kept=[])

    def after(lineup, ours, *replays):
        seen = {lineup: ours, "release": right}
        return sorted(table_judge.judge(CASE, seen, False, replays=replays)[lineup])

    assert after("old-replica", destroyed, right, destroyed, right) == []
    assert after("old-replica", destroyed, right, outcome(None, None)) == ["DESTROYED"]
    assert after("old-replica", outcome(1, 1, kept=[]), destroyed) == ["OLDER"]
    assert after("old-replica", right, outcome(None, 3)) == []
    assert after("build", destroyed, destroyed) == ["DESTROYED"]


def the_manual_has_each_reason():
    for when, pattern, page, quotation in reasons.rows():
        assert when in ("always", "list")
        assert any(case.matches(pattern) for case in table.CASES), pattern
        assert reasons.is_in_manual(page, quotation), "%s lacks '%s'" % (page, quotation)
    assert reasons.page_for(CASE, AUTO) and not reasons.page_for(CASE, promises.ASYNCHRONOUS)


def the_grid_puts_each_case_in_its_place():
    both = CASE._replace(primary="nothing", first="both")
    cells = {CASE: grid.cell(CASE, outcome(None, 2), {"OLDER": ""}),
             both: grid.cell(both, outcome(None, 3), {})}
    assert list(grid.draw("cluster", cells)) == ["          | region",
                                                 "          | prim.  both   repl.",
                                                 "log+      |               ->2kO",
                                                 "nothing   |        3"]


def storm_kinds(left, writes, p=(), r=(), **changes):
    """p and r: what the primary and the replica lose."""
    history = storm_judge.History({"old"}, writes, {"doubtful"}, [["p", "r"]])
    facts = storm_judge.Facts(False, False, False, {"p": p, "r": r}, b"")._replace(**changes)
    return sorted(storm_judge.faults(history, left.split(), facts))


def the_storm_judge_finds_losses():
    alone = storm_judge.Write("new", False, 100, "p", 1, ())
    copied, power, disk = alone._replace(copies=2), [(101, "power")], [(101, "disk")]
    deletion = copied._replace(item="old", deletes=True)
    assert storm_kinds("old new doubtful", [copied]) == storm_kinds("", [deletion]) == []
    assert storm_kinds("new", [copied]) == storm_kinds("old deleted", []) == ["OLD"]
    assert storm_kinds("old new new", [copied]) == ["TWICE"]
    assert storm_kinds("old", [deletion]) == ["LOST"]
    assert storm_kinds("old", [alone]) == ["DESTROYED"]
    assert storm_kinds("old", [alone], kept=b"new") == storm_kinds("old", [alone], power) == []
    assert storm_kinds("old", [alone], kept=b"new", is_planned=True) == ["LOST"]
    assert storm_kinds("old", [copied], power) == ["LOST"]
    assert storm_kinds("old", [copied], power, [(99, "disk")]) == ["LOST"]
    assert storm_kinds("old", [copied], power, power) == []
    assert storm_kinds("old", [copied], disk, power, syncs_always=True) == []
    assert storm_kinds("old", [copied], disk, power, syncs_always=True, votes=True) == ["LOST"]
    assert storm_kinds("old", [copied], power, kept=b"new") == []
    assert storm_kinds("old", [copied], power, kept=b"new", votes=True) == ["LOST"]
    assert storm_kinds("old", [copied], (), power, kept=b"new") == ["LOST"]


def a_replica_that_lost_power_may_replace_only_a_silent_primary():
    def is_lost(first, r=((101, "power"),), third=((101, "disk"),), before=(), **changes):
        writes = [storm_judge.Write("lost", False, 100, "p", 3, ()), *before, first]
        history = storm_judge.History({"old"}, writes, set(), [["p", "r", "third"]])
        facts = storm_judge.Facts(False, False, False, {"p": (), "r": r, "third": third}, b"lost",
                                  promotes_after_power_cut=True)._replace(**changes)
        return "LOST" in storm_judge.faults(history, ["old", "new"], facts)

    late = storm_judge.Write("new", False, 110, "r", 1, ())
    assert not is_lost(late) and not is_lost(late._replace(down=("third",)), third=())
    assert not is_lost(late, before=[storm_judge.Write("empty", False, 108, "third", 1, ())])
    assert is_lost(late._replace(sent=103)) and is_lost(late, third=())
    assert is_lost(late, third=[(150, "power")])
    assert is_lost(late, before=[storm_judge.Write("copied", False, 108, "third", 3, ())])
    for losses in (), [(150, "power")], [(101, "disk")]:
        assert is_lost(late, r=losses), losses
    for change in ({"kept": b""}, {"votes": True}, {"promise": AUTO},
                   {"promotes_after_power_cut": False}):
        assert is_lost(late, **change), change


def a_successor_may_forget_only_while_it_leads():
    def kinds_after(power_at, left="old after", down=("p",), **changes):
        writes = [storm_judge.Write("w", False, 100, "p", 2, ()),
                  storm_judge.Write("before", False, 101, "r", 1, ()),
                  storm_judge.Write("after", False, 110, "r", 1, down)]
        return storm_kinds(left, writes, (), [(power_at, "power")],
                           **{"kept": b"w before", **changes})

    assert kinds_after(105) == []
    assert kinds_after(100.5) == kinds_after(111) == ["LOST"]
    assert kinds_after(105, down=()) == kinds_after(105, "old before after") == ["LOST"]
    assert kinds_after(105, votes=True) == kinds_after(105, promise=AUTO) == ["LOST"]
    assert kinds_after(105, kept=b"") == ["DESTROYED", "LOST"]


def the_storm_judge_finds_a_stale_successor():
    for seconds, down, expected in (9, ("r",), ["STALE"]), (3, ("r",), []), (9, (), []):
        writes = [storm_judge.Write("w%d" % n, False, n, "p", 1, down) for n in (0, seconds)]
        writes.append(storm_judge.Write("new", False, 20, "r", 1, ()))
        assert storm_kinds("old new", writes, kept=b"w0 w3 w9") == expected


def the_storm_judge_holds_a_list_to_its_promise():
    alone, power = storm_judge.Write("new", False, 100, "p", 1, (), 1), [(101, "power")]
    copied = alone._replace(copies=2, listed=2)
    for promise in AUTO, TWO, IN_SYNC:
        facts = {"kept": b"new", "promise": promise, "has_log": True}
        assert storm_kinds("old", [alone], (), power, **facts) == ["LOST"]
        assert storm_kinds("old", [alone], power, **facts) == []
        assert storm_kinds("old", [alone], power, syncs_always=True, **facts) == ["LOST"]
        assert storm_kinds("old", [copied], power, **facts) == ["LOST"]
        assert storm_kinds("old", [copied], power, power, **facts) == []
    facts = storm_judge.Facts(False, False, False, {"p": power, "r": (), "third": ()}, b"", AUTO)
    assert storm_judge.is_promised(facts, [["p", "r", "third"]], copied)


def only_the_last_server_in_sync_may_return_with_its_log():
    def is_lost(primary="p", listed=2, p=((102, "power"),), **changes):
        writes = [storm_judge.Write("lost", False, 100, "p", 2, (), listed),
                  storm_judge.Write("new", False, 110, primary, 1, (), 1)]
        facts = {"kept": b"lost", "promise": AUTO, "has_log": True, "outages": {"r": [(101, 120)]}}
        return "LOST" in storm_kinds("old new", writes, p, **facts | changes)

    assert not is_lost() and not is_lost(listed=1, outages={})
    for change in ({"promise": TWO}, {"promise": IN_SYNC}, {"has_log": False}, {"kept": b""},
                   {"syncs_always": True}, {"outages": {"r": [(103, 120)]}}, {"primary": "r"},
                   {"p": [(102, "power"), (102, "disk")]}):
        assert is_lost(**change), change


def a_reshard_may_lose_keys_only_if_its_whole_target_fails():
    power, away = [(101, "power")], {"r": [(99, 120)]}
    assert storm_kinds("", [], power, power, reshard_target=("p", "r")) == []
    assert storm_kinds("", [], power, outages=away, reshard_target=("p", "r")) == []
    assert storm_kinds("", [], power, reshard_target=("p", "r")) == ["OLD"]
    assert storm_kinds("", [], outages=away, reshard_target=("r",)) == ["OLD"]
    assert storm_kinds("", [], power, power) == ["OLD"]


def only_the_first_writes_of_an_emptied_primary_may_be_lost():
    def is_lost(sent=101, listed=0, p=((90, "disk"),), **changes):
        facts = {"kept": b"lost", "promise": AUTO, "outages": {"p": [(90, 100)]}}
        write = storm_judge.Write("lost", False, sent, "p", 1, (), listed)
        return "LOST" in storm_kinds("old", [write], p, **facts | changes)

    assert not is_lost() and not is_lost(110, outages={"r": [(80, 108)]})
    for change in ({"sent": 110}, {"listed": 1}, {"p": [(90, "power")]}, {"kept": b""},
                   {"promise": TWO}, {"promise": IN_SYNC}, {"promise": promises.of("cluster", [])}):
        assert is_lost(**change), change


def the_table_judge_holds_a_list_to_its_promise():
    def kinds_of(promise, ours, case=CASE, has_reason=True):
        seen = {"build": ours, "redis": outcome(1, 1), "release": outcome(1, 1)}
        return sorted(table_judge.judge(case, seen, has_reason, promise)["build"])

    waits, only_copy = outcome(None, 3), CASE._replace(first="primary")
    for promise in AUTO, IN_SYNC:
        assert kinds_of(promise, waits) == []
        assert kinds_of(promise, waits, has_reason=False) == ["WAITS"]
        assert kinds_of(promise, outcome(2, 3)) == ["OLDER"]
        assert kinds_of(promise, outcome(None, 2), CASE._replace(primary="log")) == ["WAITS"]
    assert kinds_of(AUTO, waits, only_copy) == ["WAITS"]
    assert kinds_of(IN_SYNC, waits, only_copy) == kinds_of(TWO, waits, only_copy) == []


def a_reader_finds_each_damaged_item():
    def kinds_with(reads, shift=0, shards=1):
        """reads: the replies that are not empty, by command and key."""
        found = items.find("{t}", shift, [0], lambda commands: [reads.get(" ".join(c[:2]), [])
                                                                for c in commands])
        history = storm_judge.History(set(), [], set(found), [["p"]] * shards)
        return sorted(storm_judge.faults(history, found, None))

    half = {"LRANGE {t}all-first": [b"{t}first000001"]}
    right = {"KEYS {t}timed*": [b"{t}timed000007"], "GETRANGE {t}timed000007": b"{t}timed000007",
             "PEXPIRETIME {t}timed000007": items.expiry_ms("timed7"),
             "HGETALL {t}all-field": [b"{t}field000003", b"3"],
             "XRANGE {t}all-entry": [[b"1-0", [b"{t}entry000004", b"4"]]],
             "SMEMBERS {t}all-second": [b"{t}second000002"], **half}
    assert kinds_with(right) == kinds_with(half, shards=2) == []
    assert kinds_with(right, shift=1) == kinds_with(half) == ["WRONG"]
    for read, reply in (("GETRANGE {t}timed000007", b""), ("PEXPIRETIME {t}timed000007", -1),
                        ("PEXPIRETIME {t}timed000007", items.expiry_ms("timed7") + 1),
                        ("HGETALL {t}all-field", [b"{t}field000003", b"4"]),
                        ("LRANGE {t}all-first", [])):
        assert kinds_with(right | {read: reply}) == ["WRONG"], read


def each_cell_of_the_manual_can_fail():
    cells = [cell for row in manual.read().values() for cell in row.values()]
    assert len(cells) == len(manual.ROWS) * len(manual.COLUMNS) - 1
    for cell in cells:
        assert not manual.fault(cell, [], 1) and manual.fault(cell, [], 100)
        assert bool(manual.fault(cell, [-4], 1)) == (cell[0] != "all")
        assert bool(manual.fault(cell, [0], 1)) == (cell[0] == "none")


def main():
    for case in (seeds_draw_sound_rounds, most_seeds_have_the_default_quorum,
                 an_outage_ends_with_its_own_event, settings_decide_the_promise,
                 bad_input_is_refused, the_table_is_complete,
                 the_table_judge_finds_losses, the_table_judge_finds_waits,
                 mixed_nodes_may_have_only_the_faults_of_the_release,
                 any_play_of_the_release_excuses_only_mixed_nodes, the_manual_has_each_reason,
                 the_grid_puts_each_case_in_its_place, the_storm_judge_finds_losses,
                 a_replica_that_lost_power_may_replace_only_a_silent_primary,
                 a_successor_may_forget_only_while_it_leads,
                 the_storm_judge_finds_a_stale_successor,
                 the_storm_judge_holds_a_list_to_its_promise,
                 only_the_last_server_in_sync_may_return_with_its_log,
                 a_reshard_may_lose_keys_only_if_its_whole_target_fails,
                 only_the_first_writes_of_an_emptied_primary_may_be_lost,
                 the_table_judge_holds_a_list_to_its_promise, a_reader_finds_each_damaged_item,
                 each_cell_of_the_manual_can_fail):
        harness.case(case)


harness.run(main)
