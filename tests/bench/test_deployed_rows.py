#!/usr/bin/python3 -B
"""`scripts/bench deployed` adds rounds until a row is stable, stops at its bound, and marks what is
not stable. Each row has a name of its own, and says which side had a log or waited."""
import math
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import deployed  # noqa: E402
import deployed_table  # noqa: E402
import harness  # noqa: E402
import manual  # noqa: E402
import spread  # noqa: E402
from deployed_setups import OURS  # noqa: E402
from deployed_table import Row, Sample  # noqa: E402
from spread import Ratio  # noqa: E402

MOST = 20


def rounds_taken(*rows):
    """Each row has the ratios that its rounds would give."""
    count = 0
    while spread.needs_round([ratios[:count] for ratios in rows if count], MOST):
        count += 1
    return count


def rounds_are_added_until_all_rows_are_stable():
    steady, noisy, paused = [1.0, 1.05] * MOST, [1.0, 2.0] * MOST, [9.0] + [1.0] * MOST
    assert rounds_taken(steady) == spread.ROUNDS
    assert rounds_taken(paused) == 9, "nine rounds are the first to leave one out at each end"
    assert rounds_taken([0.1] + paused[1:]) == 9
    assert rounds_taken(noisy) == rounds_taken(steady, noisy) == MOST


def the_range_holds_the_true_median():
    """In 15 of 16 cases or more, and one round less at each end would not."""
    for count in range(spread.ROUNDS, 40):
        _, low, high = Ratio.around_median(random.sample(range(count), count))
        assert low + high == count - 1
        misses = [2 * sum(math.comb(count, k) for k in range(left_out + 1)) / 2 ** count
                  for left_out in (low, low + 1)]
        assert misses[0] <= 1 / 16 < misses[1], (count, misses)


def row_of(name, ratios, paused_rounds=0):
    ours = [Sample(ratio, 0, 0, 1e3, 1e3, had_log=i >= paused_rounds, waited=True)
            for i, ratio in enumerate(ratios)]
    theirs = [Sample(1, 0, 0, 1e3, 1e3, had_log=True) for _ in ratios]
    return Row(name, "us", {OURS: ours, "peer": theirs})


def a_row_shows_its_promises_and_its_stability():
    steady, noisy = row_of("a", [2] * 5), row_of("b", [4, 8, 16] * 5, paused_rounds=1)
    assert deployed_table.full_line(steady).startswith("| a | yes / yes | yes / no |")
    assert deployed_table.full_line(steady).endswith("| 5 | 2.00 (2.00–2.00) |")
    assert deployed_table.full_line(noisy).startswith("| b | partly / yes | yes / no |")
    assert deployed_table.full_line(noisy).endswith("| 15 | 8.00 (4.00–16) ~ |")
    assert not steady.is_even
    assert str(deployed_table.mean([steady, noisy])) == "4.00 (4.00–4.00)"


def headlines_compare_like_with_like():
    even = Row("a", "us", {OURS: [Sample(2, 0, 0)] * 5, "peer": [Sample(1, 0, 0)] * 5})
    alike, unlike, worst = deployed_table.for_manual([even, row_of("b", [8] * 5)])[2:5]
    assert "the same log" in alike and "| 2.00 " in alike and "| 2.00 " in worst
    assert "only kv-stash" in unlike and "| 8.00 " in unlike


def names_are_unique_and_fit_the_manual():
    names = [name for trial in deployed.TRIALS for name in trial.rows]
    assert len(set(names)) == len(names)
    lines = deployed_table.for_manual([row_of(name, [2, 4] * 5) for name in names])
    assert max(map(len, lines)) <= manual.COLUMNS, max(lines, key=len)


def main():
    harness.case(rounds_are_added_until_all_rows_are_stable)
    harness.case(the_range_holds_the_true_median)
    harness.case(a_row_shows_its_promises_and_its_stability)
    harness.case(headlines_compare_like_with_like)
    harness.case(names_are_unique_and_fit_the_manual)


harness.run(main)
