"""cache_chart.py - draws misses over real memory as SVG, with one panel for each load."""
import html
import math
from collections.abc import Iterator

from cache_replay import Point

COLUMNS, WIDTH, HEIGHT = 3, 260, 210  # of panels
LEFT, RIGHT, TOP, BOTTOM = 48, 242, 30, 168  # of the plot in a panel
COLOURS = ("#b45309", "#2563eb", "#6b7280", "#047857")
STEPS = 4  # of an axis, about


def ticks(values: list[float]) -> range:
    """Round numbers that enclose the values."""
    low, high = min(values), max(values)
    step = next(digit * 10 ** power for power in range(9) for digit in (1, 2, 5)
                if digit * 10 ** power * STEPS >= high - low)
    return range(int(low // step) * step, int(high // step + 1) * step + 1, step)


def place(value: float, axis: range, begin: int, end: int) -> float:
    return round(begin + (value - axis[0]) / (axis[-1] - axis[0]) * (end - begin), 1)


def text(x: float, y: float, words: str, more: str = "") -> str:
    return f'<text x="{x}" y="{y}" {more}>{html.escape(words)}</text>'


def line(number: int, points: list[tuple[float, float]]) -> Iterator[str]:
    """Each server has two curves in one colour. The first is dashed."""
    colour = COLOURS[number // 2 % len(COLOURS)]
    path = " ".join(f"{x},{y}" for x, y in points)
    yield (f'<polyline points="{path}" fill="none" stroke="{colour}" '
           f'stroke-width="{2.2 if number < 2 else 1.2}" '
           f'stroke-dasharray="{"none" if number % 2 else "5 3"}"/>')
    yield "".join(f'<circle cx="{x}" cy="{y}" r="2.2" fill="{colour}"/>' for x, y in points)


def panel(title: str, curves: list[list[Point]]) -> Iterator[str]:
    xs = ticks([point.real_mb for curve in curves for point in curve])
    ys = ticks([100 * point.miss_ratio for curve in curves for point in curve])
    yield text((LEFT + RIGHT) / 2, TOP - 10, title, 'font-weight="bold" font-size="13"')
    yield text((LEFT + RIGHT) / 2, BOTTOM + 31, "real memory, MB")
    for mb in xs:
        yield text(place(mb, xs, LEFT, RIGHT), BOTTOM + 16, str(mb))
    for percent in ys:
        y = place(percent, ys, BOTTOM, TOP)
        yield f'<path d="M{LEFT} {y}H{RIGHT}" stroke="#e5e7eb"/>'
        yield text(LEFT - 6, round(y + 4, 1), f"{percent} %", 'text-anchor="end"')
    for number, curve in reversed(list(enumerate(curves))):
        yield from line(number, [(place(mb, xs, LEFT, RIGHT), place(100 * ratio, ys, BOTTOM, TOP))
                                 for mb, ratio in curve])


def legend(names: list[str]) -> Iterator[str]:
    yield text(LEFT, TOP - 10, "Misses: lower is better",
               'text-anchor="start" font-weight="bold" font-size="13"')
    for number, name in enumerate(names):
        y = TOP + 14 + 20 * number
        yield from line(number, [(LEFT, y), (LEFT + 30, y)])
        yield text(LEFT + 38, y + 4, name, 'text-anchor="start"')


def draw(panels: dict[str, dict[str, list[Point]]]) -> str:
    """panels: curves by load and name. All loads have the same names in the same order."""
    cells = [legend(list(next(iter(panels.values()))))]
    cells += [panel(title, list(curves.values())) for title, curves in panels.items()]
    width, height = COLUMNS * WIDTH, math.ceil(len(cells) / COLUMNS) * HEIGHT
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}"',
             f'viewBox="0 0 {width} {height}" role="img" fill="#1f2328" text-anchor="middle"',
             'font-family="Helvetica, Arial, sans-serif" font-size="11">',
             "<title>Misses over real memory, by load, server and policy</title>",
             '<rect width="100%" height="100%" fill="#ffffff"/>']
    for number, cell in enumerate(cells):
        row, column = divmod(number, COLUMNS)
        lines += [f'<g transform="translate({column * WIDTH} {row * HEIGHT})">', *cell, "</g>"]
    return "\n".join([*lines, "</svg>\n"])
