"""compression.py - scripts/bench compression: what cold-compression gains and costs, beside other
servers; and their figures in docs/performance.md."""
import dataclasses
import pathlib
import random
import re
import statistics
from collections.abc import Iterable

import compression_cache
import compression_memory
import compression_servers as shared
import compression_times
import manual
import report
import sample_values
import spread

# The manual has the times that compression raises.
COSTS = "GET of an idle key", "SET into a full cache", "load, elapsed"
GOAL = 0.4  # of the memory without compression
HAS_GOAL = re.compile("api|json|page|model")  # in the name of a kind
GENERATED_BYTES = 1500000
MB = 1 << 20

Row = list[str | float | None]


@dataclasses.dataclass
class Options:
    peers: list[str] = dataclasses.field(default_factory=list)
    values: pathlib.Path | None = None
    writes_manual: bool = False


OPTIONS = Options()  # bench.py sets them


def table(note: str, names: list[str], rows: Iterable[Row]) -> list[str]:
    """Prints the lines, and returns them."""
    lines = ["", note, "", f"| {' | '.join(names)} |", "|---" * len(names) + "|"]
    lines += [f"| {' | '.join(map(report.number, row))} |" for row in rows]
    print("\n".join(lines), flush=True)
    return lines


def mean_bytes(commands: list[sample_values.Command]) -> int:
    return shared.value_bytes(commands) // len(commands)


def memory(out: report.Report, all_of: list[shared.Contender], halves: shared.Halves,
           total: int) -> list[str]:
    results = {c: compression_memory.measure(c, halves, total) for c in all_of}
    rows: list[Row] = []
    for kind, commands in halves.measured.items():
        plain, cold = results[shared.PLAIN][kind], results[shared.COLD][kind]
        rows.append([kind, mean_bytes(commands),
                     *(2**30 / 1e3 / results[c][kind].key_bytes for c in all_of)])
        out.row(f"{kind}: MEMORY USAGE of a key", "bytes", cold.once_bytes, plain.once_bytes)
        out.row(f"{kind}: real memory of a key", "bytes", cold.key_bytes, plain.key_bytes,
                ratio_goal=GOAL if HAS_GOAL.search(kind) else None)
    return table(f"Thousands of keys for each GB of real memory, with {total // MB} MB of values:",
                 ["values", "bytes", *(c.name for c in all_of)], rows)


def cache(all_of: list[shared.Contender], halves: shared.Halves,
          strings: list[sample_values.Command], limit: int) -> list[str]:
    results = compression_cache.measure(all_of, halves, strings, limit)
    return table(f"A full cache with `maxmemory {limit // MB}mb` and `allkeys-lru`:",
                 ["", *(c.name for c in all_of)],
                 [["misses, %", *(100 * r.miss_ratio for r in results)],
                  ["thousands of keys", *(r.keys / 1e3 for r in results)],
                  ["peak of real memory, MB", *(r.peak_bytes / MB for r in results)]])


def times_note(halves: shared.Halves, kind: str) -> str:
    return f"Microseconds for a key of {kind} ({mean_bytes(halves.measured[kind])} bytes):"


def times(all_of: list[shared.Contender], halves: shared.Halves, kind: str,
          total: int) -> None:
    us = {c: compression_times.measure(c, halves, kind, total) for c in all_of}
    table(times_note(halves, kind), ["", *(c.name for c in all_of)],
          [[what, *(us[c].get(what) for c in all_of)] for what in sorted(us[shared.COLD])])


def costs(halves: shared.Halves, kind: str, total: int) -> list[str]:
    """The manual's times, from rounds that alternate between compression off and on."""
    both = shared.PLAIN, shared.COLD
    rounds = [[compression_times.measure(c, halves, kind, total) for c in both]
              for _ in range(spread.ROUNDS)]
    rows: list[Row] = []
    for what in COSTS:
        pairs = [(plain[what], cold[what]) for plain, cold in rounds]
        ratio = spread.Ratio.of(cold / plain for plain, cold in pairs)
        rows.append([what, *map(statistics.median, zip(*pairs)), str(ratio)])
    return table(times_note(halves, kind), ["", *(c.name for c in both), "ratio"], rows)


def run(out: report.Report, short: bool) -> None:
    if OPTIONS.values:
        halves = shared.Halves(sample_values.read(OPTIONS.values))
    else:
        out.note("The values are generated. For real ones, name a folder with --values.")
        halves = shared.Halves(sample_values.generate(random.Random(1), GENERATED_BYTES))
    all_of, total = shared.contenders(OPTIONS.peers), (64 if short else 192) * MB
    strings = {kind: commands for kind, commands in halves.measured.items()
               if all(command[0] == b"SET" for command in commands)}
    lines = []
    if out.wants("MEMORY"):
        lines += memory(out, all_of, halves, 2 * total)
    if strings and out.wants("CACHE"):
        lines += cache(all_of, halves, sum(strings.values(), []), total // 2)
    if strings and out.wants("TIMES"):
        first, largest = next(iter(strings)), max(strings, key=lambda k: mean_bytes(strings[k]))
        for kind in dict.fromkeys([first, largest]):
            if OPTIONS.writes_manual:
                lines += costs(halves, kind, total)
            else:
                times(all_of, halves, kind, total)
    print()
    out.compared_with("without compression")
    if OPTIONS.writes_manual:
        facts = f"{report.machine()}; commit {report.commit()}{'; --short' * short}."
        manual.replace_section("compression", ["", facts, *lines])
