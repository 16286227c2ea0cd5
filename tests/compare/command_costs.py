"""command_costs.py - the section `commands`: the instructions of the rows of `scripts/bench
commands`, here and in the last release.

Callgrind counts them in tests/bench/request_cost, which has no sockets and no other processes. So
the rows with subscribers are missing, and so is work in the background."""
import collections
import itertools
import os
import re
import subprocess
import tempfile

import command_rows
import command_scene
import contenders
import costs
import harness
import servers
import verdicts

PROGRAM = "request_cost"
SHORT = "strings", "hashes", "lists", "sets", "zsets"  # at their smallest size
FACTOR, SLACK = 1.1, 100
ELEMENTS, MOST = 2000, 10  # a turn has as many requests as have these elements, within 1 and MOST
COUNT = harness.encode("COUNT")

Case = collections.namedtuple("Case", "name scene row")


def cases(rng, short):
    del rng  # the rows are fixed
    scenes = [scene for scene in command_rows.SMALLEST if scene.family in SHORT]
    return [Case(scene.name_of(row), scene, row)
            for scene in (scenes if short else command_rows.SCENES) if not scene.subscribes
            for row in scene.rows]


def requests_of(case):
    return max(1, min(MOST, case.row.most, ELEMENTS // case.scene.size))


def write_requests(file, wanted):
    for scene, some in itertools.groupby(wanted, lambda case: case.scene):
        writer = command_scene.Writer(scene)
        file.writelines(writer.fill())
        for case in some:
            if command_scene.DUMP in case.row.request:
                file.write(harness.encode("DUMP", "k0"))
            before, measured, after = writer.turn(case.row, requests_of(case))
            file.writelines([*before, *measured, *after])  # a first turn may take new memory
            file.writelines([*before, COUNT, *measured, COUNT, *after])
    file.flush()


def count(program, path):
    """(instructions, "ok" or an error) of each row."""
    with tempfile.NamedTemporaryFile("r", prefix="kvstash-counts-") as counts:
        done = subprocess.run(
            ["valgrind", "--tool=callgrind", "--toggle-collect=run_counted", "--combine-dumps=yes",
             "--dump-after=run_counted", "--dump-line=no", "--read-inline-info=no",
             "--callgrind-out-file=" + counts.name, program, path],
            capture_output=True, text=True, check=False, timeout=servers.RUN_S,
            env={"PATH": os.environ["PATH"]})  # a test's seed would change the hashes
        assert done.returncode == 0, f"{program}: {done.stderr[-2000:]}"
        totals = map(int, re.findall(r"^totals: (\d+)", counts.read(), re.M))
        return list(zip(totals, re.findall(r"^counted: (.*)", done.stdout, re.M)))


def compare(wanted, programs):
    with tempfile.NamedTemporaryFile(prefix="kvstash-requests-") as file:
        write_requests(file, wanted)
        counted = contenders.each(programs, lambda who: count(programs[who], file.name))
    assert all(len(rows) == len(wanted) for rows in counted.values()), counted
    for i, case in enumerate(wanted):
        values = {}
        for name, rows in counted.items():
            instructions, outcome = rows[i]
            assert outcome == "ok" or name != verdicts.OURS, f"{case.name}: {outcome}"
            if outcome == "ok":  # a release may lack the command
                values[name] = instructions / requests_of(case)
        yield verdicts.Row(case.name + ": a request", values, FACTOR, SLACK)


def measure(wanted, everyone):
    """The smallest scenes share a run of valgrind, which takes longer to start than to count."""
    if programs := costs.programs_of(PROGRAM, everyone):
        small = [case for case in wanted if case.scene in command_rows.SMALLEST]
        larger = itertools.groupby((case for case in wanted if case not in small),
                                   lambda case: case.scene)
        for some in filter(None, [small, *(list(group) for _, group in larger)]):
            yield from compare(some, programs)
