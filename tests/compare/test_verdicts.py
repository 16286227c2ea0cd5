#!/usr/bin/python3 -B
"""The judge of scripts/compare fails a loss, and accepted.txt excuses only what it names."""
import unittest

from verdicts import ACCEPTED, OK, OURS, WORSE, Judge, Row, parse_accepted


def verdict(name, ours, old, redis):
    judge = Judge(parse_accepted(["# a reason", "redis x1.5 memory: set", "old +9 memory: hash"]))
    return judge.judge("memory", Row(name, {OURS: ours, "old": old, "redis": redis}, 1.03, 1))


class Verdicts(unittest.TestCase):
    def test_a_loss_against_any_contender_fails(self):
        self.assertEqual(verdict("list", 104, 100, 100), OK)
        self.assertEqual(verdict("list", 105, 100, 200), WORSE)
        self.assertEqual(verdict("list", 105, 200, 100), WORSE)

    def test_an_entry_has_one_contender_and_a_bound(self):
        self.assertEqual(verdict("set", 150, 150, 100), ACCEPTED)
        self.assertEqual(verdict("set", 152, 152, 100), WORSE)
        self.assertEqual(verdict("set", 150, 100, 100), WORSE)
        self.assertEqual(verdict("hash", 9, 0, 9), ACCEPTED)
        self.assertEqual(verdict("hash", 10, 0, 10), WORSE)

    def test_an_entry_needs_its_reason_and_its_bound(self):
        for lines in ["# another's reason", "", "redis x2 memory"], ["# a reason", "redis memory"]:
            self.assertRaisesRegex(ValueError, ":%d:" % len(lines), parse_accepted, lines)


unittest.main()
