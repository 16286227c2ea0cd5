"""command_table.py - the results of `scripts/bench commands`, and their part of the manual."""
import itertools
import pathlib
import re
import statistics
import sys
import textwrap
import typing

import manual
import report
from spread import Ratio

OURS = "kv-stash"
LIMIT = 1.5  # the manual names each row above it, with its cause
CAUSES = pathlib.Path(__file__).with_name("command_causes.txt")
UNKNOWN = "The cause is not known."


class Result(typing.NamedTuple):
    family: str
    row: str
    size: int
    us: dict[str, list[float]]  # of a request, by server and round

    @property
    def name(self) -> str:
        return f"{self.row} [{self.size}]"

    def ratios_to(self, peer: str) -> list[float]:
        return [ours / theirs for ours, theirs in zip(self.us[OURS], self.us[peer])]

    @property
    def peer(self) -> str:
        """The one beside which kv-stash does worst, so a row wins only if it beats every peer."""
        return max(sorted(self.us.keys() - {OURS}),
                   key=lambda peer: Ratio.of(self.ratios_to(peer)).rank)

    @property
    def ratios(self) -> list[float]:
        return self.ratios_to(self.peer)

    @property
    def ratio(self) -> Ratio:
        return Ratio.of(self.ratios)


def mean(results: list[Result]) -> Ratio:
    """Each round has its geometric mean over all rows."""
    return Ratio.of(map(statistics.geometric_mean, zip(*(result.ratios for result in results))))


def worst(results: list[Result]) -> Result:
    return max(results, key=lambda result: result.ratio.rank)


def far_behind(results: list[Result]) -> list[Result]:
    return [result for result in results if result.ratio.loses and result.ratio.median > LIMIT]


def counts(results: list[Result]) -> str:
    wins, losses = sum(r.ratio.wins for r in results), sum(r.ratio.loses for r in results)
    return (f"Of {len(results)} rows, kv-stash wins {wins} and loses {losses}; "
            f"{len(results) - wins - losses} show no difference. "
            f"{len(far_behind(results))} are above {LIMIT}.")


def show(out: report.Report, results: list[Result]) -> None:
    out.table(["family", "row [size]", "kv-stash, us", "peer, us", "the better peer", "ratio"],
              [[r.family, r.name, *(statistics.median(r.us[name]) for name in (OURS, r.peer)),
                r.peer, str(r.ratio)] for r in results])
    out.note(f"\n{counts(results)} The geometric mean is {mean(results)}.")


def parse_causes(text: str) -> list[tuple[re.Pattern[str], str]]:
    """The entries of command_causes.txt, whose head has the format. Raises ValueError."""
    causes = []
    for number, line in enumerate(text.splitlines(), 1):
        if line and not line.startswith("#"):
            pattern, arrow, cause = line.partition(" => ")
            try:
                if not arrow or not cause.strip():
                    raise re.error("write `REGEX => CAUSE`")
                causes.append((re.compile(pattern.strip()), cause.strip()))
            except re.error as error:
                raise ValueError(f"{CAUSES.name}:{number}: {error}") from None
    return causes


def by_cause(results: list[Result], causes_text: str) -> dict[str, list[Result]]:
    causes, groups = parse_causes(causes_text), {}
    for result in far_behind(results):
        cause = next((cause for pattern, cause in causes if pattern.match(result.name)), UNKNOWN)
        groups.setdefault(cause, []).append(result)
    return groups


def item(cause: str, results: list[Result]) -> list[str]:
    """The cause, and below it a line for each row with all its sizes."""
    rows = itertools.groupby(sorted(results, key=lambda r: (r.row, r.size)), lambda r: r.row)
    return [*textwrap.wrap(cause, manual.COLUMNS, initial_indent="- ", subsequent_indent="  "),
            *(f"  - {row} " + ", ".join(f"[{r.size}] {r.ratio}" for r in sizes)
              for row, sizes in rows)]


def write_manual(facts: str, results: list[Result]) -> None:
    groups, last = by_cause(results, CAUSES.read_text(encoding="utf-8")), worst(results)
    manual.replace_section("commands", [
        "", facts, "", "![The ratios of all rows, sorted](pictures/commands.svg)", "",
        "| what | the better peer | ratio |", "|---|---|---|",
        f"| {manual.ALL_COMMANDS}: geometric mean | that of each row | {mean(results)} |",
        f"| {manual.WORST_COMMAND}: {last.name} | {last.peer} | {last.ratio} |",
        "", counts(results), *[""] * bool(groups),
        *(line for cause, rows in groups.items() for line in item(cause, rows))])
    manual.write_readme()
    for result in groups.get(UNKNOWN, []):
        print(f"{CAUSES.name} has no cause for {result.name}: {result.ratio}", file=sys.stderr)
