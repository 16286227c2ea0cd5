"""costs.py - the section `instructions`: what common commands cost here and in the last release.

Callgrind counts them in tests/bench/exec_cost. scripts/released builds the release's program once,
with the options and the compiler of the build under test."""
import collections
import os
import re
import statistics
import subprocess

import contenders
import harness
import instructions
import verdicts

SHORT = "GET", "SET", "SET-maxmemory", "HSET", "ZADD", "RPUSH"
FACTOR = 1.03
# Two runs of one program differ: by up to 6 % because eviction samples at random, and by 1.5 %
# because the tree of a JSON object's members sometimes has one level more.
VARYING = re.compile(r"evicting|JSON.*member")
VARYING_RUNS = 9

Case = collections.namedtuple("Case", "name")


def kinds_in(source):
    return re.findall(r'^    \{"([\w.-]+)", \{\{', source, re.M)


def cases(rng, short):
    del rng  # the program draws its own keys
    with open(os.path.join(harness.TOP, instructions.PROGRAM + ".c"), encoding="utf-8") as f:
        return [Case(kind) for kind in (SHORT if short else kinds_in(f.read()))]


def output(*command):
    return subprocess.check_output(command, cwd=harness.TOP, text=True).strip()


def programs_of(name, everyone):
    """This program of tests/bench, by contender: ours, and that of the last release."""
    ours, release = everyone[0], next((who for who in everyone if who.commit), None)
    build = os.path.dirname(ours.program)
    status = os.path.join(build, "config.status")
    # In a tuned build the compiler lays out the code differently after each change.
    if not release or not os.path.exists(status) or "profile=use" in output(status, "--config"):
        print("skipped: instructions need a release, and the folder of a build that is not tuned")
        return {}
    output("env", "GOALS=tests/bench/" + name, "scripts/build", build)
    theirs = output("scripts/released", "--like", build, release.commit)
    return {ours: os.path.join(build, "tests", "bench", name), release: os.path.join(theirs, name)}


def mean_count(program, kind):
    runs = VARYING_RUNS if VARYING.search(kind) else 1
    return statistics.fmean(instructions.count(program, kind) for _ in range(runs))


def measure(wanted, everyone):
    if not (programs := programs_of("exec_cost", everyone)):
        return
    _, release = programs
    known = kinds_in(output("git", "show", "%s:%s.c" % (release.commit, instructions.PROGRAM)))
    for kind in (case.name for case in wanted if case.name in known):
        counts = contenders.each(programs, lambda who: mean_count(programs[who], kind))
        yield verdicts.Row(kind + ": a request", counts, FACTOR)
