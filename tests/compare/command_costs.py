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


def by_scene(wanted):
    return itertools.groupby(wanted, lambda case: case.scene)


def write_requests(file, wanted):
    for scene, some in by_scene(wanted):
        writer = command_scene.Writer(scene)
        file.writelines([*writer.fill(), COUNT, COUNT])  # the empty turn reports the fill's error
        for case in some:
            if command_scene.DUMP in case.row.request:
                file.write(harness.encode("DUMP", "k0"))
            before, measured, after = writer.turn(case.row, requests_of(case))
            file.writelines([*before, *measured, *after])  # a first turn may take new memory
            file.writelines([*before, COUNT, *measured, COUNT, *after])
    file.flush()


def count(program, path):
    """(instructions, "ok" or an error) of each scene's fill, and then of each of its rows."""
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


def of_rows(wanted, counted):
    """Leaves the fills out. After a failed fill the keys are missing, so all rows of that scene get
    its error: DEL or DUMP would succeed, and do next to nothing."""
    assert len(counted) == len(wanted) + sum(1 for _ in by_scene(wanted)), counted
    rows, results = [], iter(counted)
    for _, some in by_scene(wanted):
        _, fill = next(results)
        for instructions, outcome in itertools.islice(results, len(list(some))):
            rows.append((instructions, outcome if fill == "ok" else fill))
    return rows


def compare(wanted, programs):
    with tempfile.NamedTemporaryFile(prefix="kvstash-requests-") as file:
        write_requests(file, wanted)
        counted = contenders.each(programs,
                                  lambda who: of_rows(wanted, count(programs[who], file.name)))
    for i, case in enumerate(wanted):
        values = {}
        for name, rows in counted.items():
            instructions, outcome = rows[i]
            assert outcome == "ok" or name != verdicts.OURS, f"{case.name}: {outcome}"
            if outcome == "ok":  # a release may lack the command, or the type
                values[name] = instructions / requests_of(case)
        yield verdicts.Row(case.name + ": a request", values, FACTOR, SLACK)


def measure(wanted, everyone):
    """The smallest scenes share a run of valgrind, which takes longer to start than to count."""
    if programs := costs.programs_of(PROGRAM, everyone):
        small = [case for case in wanted if case.scene in command_rows.SMALLEST]
        larger = by_scene(case for case in wanted if case not in small)
        for some in filter(None, [small, *(list(group) for _, group in larger)]):
            yield from compare(some, programs)
