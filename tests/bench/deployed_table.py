"""deployed_table.py - the rows of `scripts/bench deployed`, for the terminal and the manual."""
import statistics
import typing

import manual
import report
import spread
from deployed_setups import OURS

LISTED_ABOVE = 1.25  # the manual has the rows above this ratio
UNSTABLE = "~"
LEGEND = (f"A cell has kv-stash's figure, then the better peer's. {UNSTABLE} marks a ratio that "
          "did not become stable.")


class Sample(typing.NamedTuple):
    """One round of one program. Costs are for a request, a second or a task, as the unit says."""
    cpu: float
    wakeups: float
    disk_bytes: float
    p50_us: float | None = None
    p99_us: float | None = None
    per_s: float | None = None
    had_log: bool = False
    waited: bool = False  # for a replica


FIGURES, PROMISES = Sample._fields[:-2], Sample._fields[-2:]


class Row(typing.NamedTuple):
    name: str
    unit: str
    rounds: dict[str, list[Sample]]  # by program

    def values(self, program: str, field: str) -> list:
        return [getattr(sample, field) for sample in self.rounds[program]]

    def median(self, program: str, field: str) -> float | None:
        found = self.values(program, field)
        return None if None in found else statistics.median(found)

    @property
    def peer(self) -> str:
        """The one that needs less processor time."""
        return min(sorted(self.rounds.keys() - {OURS}), key=lambda name: self.median(name, "cpu"))

    @property
    def ratios(self) -> list[float]:
        return [a.cpu / b.cpu for a, b in zip(self.rounds[OURS], self.rounds[self.peer])]

    @property
    def ratio(self) -> spread.Ratio:
        return spread.Ratio.around_median(self.ratios)

    @property
    def is_stable(self) -> bool:
        return spread.is_stable(self.ratios)

    @property
    def marked_ratio(self) -> str:
        return str(self.ratio) if self.is_stable else f"{self.ratio} {UNSTABLE}"

    @property
    def is_even(self) -> bool:
        """Both sides have promised the same in every round."""
        return all(self.values(OURS, field) == self.values(self.peer, field) for field in PROMISES)

    def pair(self, field: str) -> str:
        ours, theirs = (self.median(name, field) for name in (OURS, self.peer))
        return "" if ours is None else f"{report.number(ours)} / {report.number(theirs)}"

    def promise(self, field: str) -> str:
        found = (self.values(name, field) for name in (OURS, self.peer))
        return " / ".join("yes" if all(kept) else "partly" if any(kept) else "no" for kept in found)

    def as_dict(self) -> dict:
        return {"what": self.name, "unit": self.unit, "peer": self.peer, "verdict": "",
                "ratio": self.ratio.median, "spread": self.ratio, "is_stable": self.is_stable,
                "rounds": {program: [sample._asdict() for sample in samples]
                           for program, samples in self.rounds.items()}}


def line(*cells: object) -> str:
    return f"| {' | '.join(map(str, cells))} |"


def head(*names: str) -> list[str]:
    return [line(*names), "|---" * len(names) + "|"]


FULL_HEAD = head("row", "log", "waits", "unit", "time", "wake-ups", "bytes to disk", "p50, us",
                 "p99, us", "a second", "the better peer", "rounds", "ratio")


def full_line(row: Row) -> str:
    return line(row.name, *map(row.promise, PROMISES), row.unit, *map(row.pair, FIGURES), row.peer,
                len(row.ratios), row.marked_ratio)


def mean(rows: list[Row]) -> spread.Ratio:
    """Rows differ in their rounds, so each is dealt into as many parts as the shortest can fill."""
    parts = [[statistics.median(row.ratios[first::spread.ROUNDS]) for row in rows]
             for first in range(spread.ROUNDS)]
    return spread.Ratio.of(map(statistics.geometric_mean, parts))


def for_manual(rows: list[Row]) -> list[str]:
    """The means, the worst even row, and all rows above LISTED_ABOVE, in the manual's columns."""
    rows = sorted(rows, key=lambda row: row.ratio.median, reverse=True)
    even = [row for row in rows if row.is_even]
    uneven = [row for row in rows if not row.is_even]
    means = (("with the same log and waits", even),
             ("only kv-stash logs, or waits for replicas", uneven))
    listed = [line(row.name, *map(row.promise, PROMISES), row.marked_ratio, row.pair("p99_us"))
              for row in rows if row.ratio.median > LISTED_ABOVE]
    return [*head("what", "the better peer", "ratio"),
            *(line(f"{manual.DEPLOYED}: {what}", "that of each row", mean(those))
              for what, those in means if those),
            *(line(f"{manual.WORST_DEPLOYED}: {row.name}, with the same log and waits",
                   row.peer, row.ratio)
              for row in even[:1]),
            "", f"Of {len(rows)} rows, {sum(row.ratio.wins for row in rows)} win, "
                f"{sum(row.ratio.loses for row in rows)} lose, and {len(listed)} are above "
                f"{LISTED_ABOVE}. {sum(not row.is_stable for row in rows)} did not become stable "
                f"({UNSTABLE}).",
            *(["", *head("row", "log", "waits", "ratio", "p99, us"), *listed] if listed else [])]
