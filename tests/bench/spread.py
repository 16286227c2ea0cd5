"""spread.py - a ratio with its spread, as the tables of the manual print it."""
import math
import statistics
import typing

# Rounds of a ratio. If they are independent, the true median lies between the lowest and the
# highest of five in 15 of 16 cases.
ROUNDS = 5
STABLE_WITHIN = 1.1  # neither end of a stable range is further from the median, as a factor


def digits(value: float) -> str:
    return f"{value:.0f}" if value >= 10 else f"{value:.2f}"


class Ratio(typing.NamedTuple):
    median: float
    low: float
    high: float

    @classmethod
    def of(cls, ratios: typing.Iterable[float]) -> "Ratio":
        found = sorted(ratios)
        return cls(statistics.median(found), found[0], found[-1])

    @classmethod
    def around_median(cls, ratios: typing.Iterable[float]) -> "Ratio":
        """The narrowest range that holds the true median as surely as that of ROUNDS rounds does.
        More rounds narrow it, and let it leave out those that a pause of the machine has hit."""
        found = sorted(ratios)
        count, left_out = len(found), 0
        # The true median lies below the range if at most `left_out` rounds fell below it.
        while sum(math.comb(count, k) for k in range(left_out + 2)) <= 2 ** (count - ROUNDS):
            left_out += 1
        return cls.of(found[left_out:count - left_out])

    @property
    def wins(self) -> bool:
        """It goes by the printed digits, so that a reader comes to the same result."""
        return round(self.high, 2) < 1

    @property
    def loses(self) -> bool:
        return round(self.low, 2) > 1

    @property
    def rank(self) -> tuple[bool, bool, float]:
        """Sorts wins first, then ratios that show no difference, then losses."""
        return self.loses, not self.wins, self.median

    def __str__(self) -> str:
        middle = digits(self.median) if self.wins or self.loses else "≈1"
        return f"{middle} ({digits(self.low)}–{digits(self.high)})"


def is_stable(ratios: list[float]) -> bool:
    if len(ratios) < ROUNDS:
        return False
    median, low, high = Ratio.around_median(ratios)
    return median / STABLE_WITHIN <= low and high <= median * STABLE_WITHIN


def needs_round(rows: list[list[float]], most: int) -> bool:
    """`rows` has the ratios so far of each row that these rounds measure together."""
    return not rows or any(len(ratios) < most and not is_stable(ratios) for ratios in rows)
