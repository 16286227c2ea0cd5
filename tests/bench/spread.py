"""spread.py - a ratio with its spread, as the tables of the manual print it."""
import statistics
import typing

# Rounds of a ratio. If they are independent, the true median lies between the lowest and the
# highest of five in 15 of 16 cases.
ROUNDS = 5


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
