#!/usr/bin/python3 -B
"""main.py - the program of scripts/compare; README.md explains the method.

A section is a module with cases(rng, short), whose results have a `name`, and with
measure(cases, contenders), which yields a verdicts.Row for each figure."""
import argparse
import os
import random
import re
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [HERE + "/../lib", HERE + "/../bench"]
import command_costs  # noqa: E402
import contenders  # noqa: E402
import costs  # noqa: E402
import harness  # noqa: E402
import products  # noqa: E402
import seeds  # noqa: E402
import sizes  # noqa: E402
import survivors  # noqa: E402
import turns  # noqa: E402
import verdicts  # noqa: E402
import waiting  # noqa: E402

SECTIONS = {"memory": sizes, "eviction": survivors, "instructions": costs,
            "commands": command_costs, "waiting": waiting, "turns": turns, "products": products}


def arguments():
    parser = argparse.ArgumentParser(
        prog="scripts/compare", description="Fails where $KVSTASH serves a user worse than an "
        "earlier release or Redis. KVTEST_SEED draws other loads.")
    parser.add_argument("--short", action="store_true", help="fewer cases, as in CI")
    parser.add_argument("--only", metavar="REGEX", default="", help="the cases with such a name")
    parser.add_argument("--list", action="store_true", help="name the cases, and run none")
    parser.add_argument("--verbose", action="store_true", help="print all figures, not only losses")
    parser.add_argument("--against", metavar="NAME", action="append",
                        help="a version, a commit or `redis`; may be repeated "
                        "(default: the last two releases, and Redis)")
    parser.add_argument("section", nargs="*", help=", ".join(SECTIONS))
    options = parser.parse_args()
    for name in set(options.section) - set(SECTIONS):
        parser.error("no section %r; there are: %s" % (name, ", ".join(SECTIONS)))
    try:
        wanted = re.compile(options.only).search
    except re.error as error:
        parser.error("--only: %s" % error)
    options.cases = {}
    for name in options.section or SECTIONS:
        drawn = SECTIONS[name].cases(random.Random(seeds.SEED), options.short)
        if cases := [case for case in drawn if wanted(case.name)]:
            options.cases[name] = cases
    if not options.cases:
        parser.error("no case matches %r; --list names them" % options.only)
    return options


def main():
    options = arguments()
    if options.list:
        for section, cases in options.cases.items():
            print(*("%s: %s" % (section, case.name) for case in cases), sep="\n")
        return
    with open(HERE + "/accepted.txt", encoding="utf-8") as f:
        judge = verdicts.Judge(verdicts.parse_accepted(f))
    everyone = contenders.find(options.against)
    for section, cases in options.cases.items():
        began = time.monotonic()
        print("%s: %d cases" % (section, len(cases)), flush=True)
        for row in SECTIONS[section].measure(cases, everyone):
            verdict = judge.judge(section, row)
            if verdict == verdicts.WORSE or options.verbose:
                print("%-8s %s: %s" % (verdict, section, row), flush=True)
        print("%s took %.0f s" % (section, time.monotonic() - began), flush=True)
    print("%s; KVTEST_SEED=%d" % (judge.summary(), seeds.SEED))
    if judge.counts[verdicts.WORSE]:
        sys.exit(1)


harness.run(main)
