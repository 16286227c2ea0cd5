"""verdicts.py - decides whether a figure is a loss, and whether accepted.txt excuses it."""
import collections
import dataclasses
import re

OURS = "this build"
OK, ACCEPTED, WORSE = "ok", "accepted", "WORSE"


@dataclasses.dataclass
class Row:
    """One figure of several contenders. Less is better. Ours may be `factor` times another's, plus
    `slack`: that much is chance."""
    name: str
    values: dict  # by contender; one that cannot run the case is missing
    factor: float = 1
    slack: float = 0

    def exceeds(self, other, factor=1, slack=0):
        bound = self.values[other] * max(factor, self.factor) + max(slack, self.slack)
        return self.values[OURS] > bound

    def __str__(self):
        return "%s: %s" % (self.name, ", ".join(
            "%s %.10g%s" % (name, round(value, 2), " (!)" * self.exceeds(name))
            for name, value in self.values.items()))


Accepted = collections.namedtuple("Accepted", "other factor slack pattern reason")


def parse_accepted(lines):
    """The entries of accepted.txt, whose head has the format. Raises ValueError."""
    entries, reason = [], ""
    for number, line in enumerate(map(str.strip, lines), 1):
        if not line or line.startswith("#"):
            reason = line and reason + line[1:]
            continue
        found = re.fullmatch(r"(\S+) +([x+])(\d+(?:\.\d+)?) +(.+)", line)
        if not found or not reason:
            raise ValueError("accepted.txt:%d: write the reason as a comment, and below it "
                             "`CONTENDER xFACTOR REGEX` or `CONTENDER +AMOUNT REGEX`" % number)
        other, kind, bound, pattern = found.groups()
        factor, slack = (float(bound), 0) if kind == "x" else (1, float(bound))
        entries.append(Accepted(other, factor, slack, re.compile(pattern), reason.strip()))
    return entries


class Judge:
    def __init__(self, accepted):
        self.accepted, self.counts = accepted, collections.Counter()

    def is_excused(self, section, row, other):
        return any(entry.other == other and entry.pattern.match("%s: %s" % (section, row.name))
                   and not row.exceeds(other, entry.factor, entry.slack) for entry in self.accepted)

    def judge(self, section, row):
        """Counts and returns the verdict. A loss against any one contender is a loss."""
        better = [other for other in row.values if row.exceeds(other)]
        excused = all(self.is_excused(section, row, other) for other in better)
        verdict = OK if not better else ACCEPTED if excused else WORSE
        self.counts[verdict] += len(row.values) > 1
        return verdict

    def summary(self):
        return "%d figures compared: %d worse, %d accepted losses" % (
            self.counts.total(), self.counts[WORSE], self.counts[ACCEPTED])
