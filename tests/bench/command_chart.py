"""command_chart.py - draws the ratios of all rows as SVG, sorted, each with its spread."""
import math
from collections.abc import Iterator

import command_table
from cache_chart import text
from command_table import Result
from spread import Ratio

WIDTH, HEIGHT = 780, 400
LEFT, RIGHT, TOP, BOTTOM = 52, 764, 40, 364  # of the plot
WIN, SAME, LOSS = "#2563eb", "#6b7280", "#b45309"
NAMED = 8  # of the worst rows
TICKS = [digit * 10.0 ** power for power in range(-4, 5) for digit in (1, 2, 5)]
START, END = 'text-anchor="start"', 'text-anchor="end"'


def colour(ratio: Ratio) -> str:
    return WIN if ratio.wins else LOSS if ratio.loses else SAME


class Axis:
    """Logarithmic. It encloses all medians, and cuts off a spread that reaches further."""

    def __init__(self, medians: list[float]):
        self.low = max((t for t in TICKS if t < min(*medians, 0.5)), default=TICKS[0])
        self.high = min((t for t in TICKS if t > max(*medians, 2)), default=TICKS[-1])

    def y(self, ratio: float) -> float:
        part = math.log(ratio / self.low) / math.log(self.high / self.low)
        return round(BOTTOM + min(max(part, 0), 1) * (TOP - BOTTOM), 1)

    def grid(self) -> Iterator[str]:
        for tick in TICKS[TICKS.index(self.low):TICKS.index(self.high) + 1]:
            stroke = "#1f2328" if tick == 1 else "#e5e7eb"
            yield f'<path d="M{LEFT} {self.y(tick)}H{RIGHT}" stroke="{stroke}"/>'
            yield text(LEFT - 6, self.y(tick) + 4, f"{tick:g}", END)


def marks(ratios: list[Ratio], axis: Axis) -> Iterator[str]:
    step = (RIGHT - LEFT) / len(ratios)
    width = round(min(step, 2), 2)
    for shade in WIN, SAME, LOSS:
        found = [(round(LEFT + (i + 0.5) * step, 1), ratio) for i, ratio in enumerate(ratios)
                 if colour(ratio) == shade]
        ranges = "".join(f"M{x} {axis.y(r.low)}V{axis.y(r.high)}" for x, r in found)
        dots = "".join(f"M{x} {axis.y(r.median)}h0" for x, r in found)
        yield f'<path d="{ranges}" stroke="{shade}" stroke-width="{width}" opacity=".4"/>'
        yield f'<path d="{dots}" stroke="{shade}" stroke-width="3" stroke-linecap="round"/>'


def legend(results: list[Result]) -> Iterator[str]:
    shades = [colour(result.ratio) for result in results]
    for i, (shade, words) in enumerate(((WIN, "less time"), (SAME, "no difference"),
                                        (LOSS, "more time"))):
        x = RIGHT - 400 + 135 * i
        yield f'<circle cx="{x}" cy="{BOTTOM + 18}" r="4" fill="{shade}"/>'
        yield text(x + 9, BOTTOM + 22, f"{words}: {shades.count(shade)}", START)
    yield text(LEFT, BOTTOM + 22, f"{len(results)} rows, each with the range of its rounds", START)
    losers = [result for result in reversed(results) if result.ratio.loses]
    for i, result in enumerate(losers[:NAMED]):
        yield text(RIGHT - 70, TOP + 14 + 14 * i, f"{result.name}: {result.ratio}",
                   f'{END} fill="{LOSS}" stroke="#ffffff" stroke-width="4" paint-order="stroke"')


def draw(results: list[Result]) -> str:
    results = sorted(results, key=lambda result: result.ratio)
    ratios = [result.ratio for result in results]
    axis = Axis([ratio.median for ratio in ratios])
    title = "Processor time over that of the better peer"
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}"',
        f'viewBox="0 0 {WIDTH} {HEIGHT}" role="img" fill="#1f2328"',
        'font-family="Helvetica, Arial, sans-serif" font-size="11">', f"<title>{title}</title>",
        '<rect width="100%" height="100%" fill="#ffffff"/>',
        text(LEFT, TOP - 16, title + ": lower is better", 'font-weight="bold" font-size="13"'),
        text(RIGHT, TOP - 16, f"geometric mean {command_table.mean(results)}", END),
        *axis.grid(), *marks(ratios, axis), *legend(results), "</svg>\n"])
