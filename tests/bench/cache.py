"""cache.py - scripts/bench cache: misses at equal real memory, and their figures in the manual.

A peer runs with several values of maxmemory. Its misses are then interpolated at the real memory
that kv-stash took, because the same maxmemory costs each server another amount."""
import dataclasses
import itertools
import math
import pathlib
import statistics
from collections.abc import Iterable

import cache_chart
import cache_loads
import cache_replay
import manual
import report
import spread
from cache_replay import OURS, Point, Run

LRU, LFU, LRFU = "allkeys-lru", "allkeys-lfu", "allkeys-lrfu"
PEER_LIMIT_MB = {32: 36, 64: 72, 128: 144, 1024: 1088}  # to take a little more than kv-stash
COMPARED_MB = (64, 1024)
LEAST_RATIO = 1e-6  # stands for no misses, which have no logarithm
DOCS = pathlib.Path(report.TOP, "docs")

Curves = dict[tuple[str, str], list[Point]]  # by program and policy, in the order of the limits


@dataclasses.dataclass
class Options:
    peers: list[str] = dataclasses.field(default_factory=list)
    traces: pathlib.Path | None = None
    results: pathlib.Path | None = None
    writes_manual: bool = False


OPTIONS = Options()  # bench.py sets them


def misses_at(curve: list[Point], real_mb: float) -> float:
    """Interpolates on logarithmic scales. Below the curve its first point counts, which favours
    the peer. Above it nothing is known: NaN."""
    curve = sorted(curve)
    if real_mb <= curve[0].real_mb:
        return curve[0].miss_ratio
    for low, high in itertools.pairwise(curve):
        if real_mb <= high.real_mb:
            part = math.log(real_mb / low.real_mb) / math.log(high.real_mb / low.real_mb)
            return math.pow(low.miss_ratio, 1 - part) * math.pow(high.miss_ratio, part)
    return math.nan


def measure(load: cache_loads.Load) -> Curves:
    runs = [Run(OURS, policy, limit) for policy in (LRU, LRFU) for limit in load.limits_mb]
    runs += [Run(peer, policy, PEER_LIMIT_MB[limit])
             for peer in OPTIONS.peers for policy in (LRU, LFU) for limit in load.limits_mb]
    requests = load.requests()
    points = cache_replay.measure(runs, requests, OPTIONS.results)
    ours_mb = max(points[run].real_mb for run in runs
                  if run.program == OURS and run.limit_mb in COMPARED_MB)
    # A peer that never took as much as kv-stash needs one more point.
    more = [run._replace(limit_mb=math.ceil(ours_mb * 1.05)) for run in runs
            if run.limit_mb == runs[-1].limit_mb and points[run].real_mb < ours_mb]
    if more:
        points |= cache_replay.measure(more, requests, OPTIONS.results)
    curves: Curves = {}
    for run in runs + more:
        curves.setdefault((run.program, run.policy), []).append(points[run])
    return curves


def mean(values: Iterable[float]) -> float:
    return math.exp(statistics.fmean(math.log(max(value, LEAST_RATIO)) for value in values))


def compare(load: cache_loads.Load, curves: Curves, policy: str) -> list[float]:
    """kv-stash's real MB, its misses in percent, and each peer's. LRU stands against LRU, and LRFU
    against the better one of LRU and LFU."""
    ours = next(point for limit, point in zip(load.limits_mb, curves[OURS, policy])
                if limit in COMPARED_MB)
    rivals = (LRU,) if policy == LRU else (LRU, LFU)
    return [ours.real_mb, 100 * ours.miss_ratio,
            *(100 * min(misses_at(curves[peer, rival], ours.real_mb) for rival in rivals)
              for peer in OPTIONS.peers)]


def rows_of(results: dict[cache_loads.Load, Curves], policy: str) -> dict[str, list[float]]:
    rows = {load.name: compare(load, curves, policy) for load, curves in results.items()}
    if traces := [rows[load.name] for load in results if load.is_trace]:
        rows["mean of the traces"] = [mean(column) for column in zip(*traces)]
    return rows


def write_manual(results: dict[cache_loads.Load, Curves]) -> None:
    names = {program: cache_replay.name_of(program) for program in (OURS, *OPTIONS.peers)}
    lines = ["", f"{report.machine()}; commit {report.commit()}."]
    for policy, rival in (LRFU, "each peer's better policy"), (LRU, "the same policy"):
        lines += ["", f"Misses in percent with `{policy}`, beside {rival}:", "",
                  f"| load | real MB | {' | '.join(names.values())} |",
                  "|---" * (len(names) + 2) + "|"]
        rows = rows_of(results, policy)
        for name, (real_mb, *misses) in rows.items():
            cells = " | ".join(f"{percent:.1f}" for percent in misses)
            lines.append(f"| {name} | {real_mb:.0f} | {cells} |")
        ratio = spread.Ratio.of(ours / max(min(peers), LEAST_RATIO)
                                for _, ours, *peers in (rows[load.name] for load in results))
        lines += ["", f"Over these loads, the ratio to the better peer is {ratio}."]
    manual.replace_section("cache", lines)
    panels = {load.name: {f"{names[program]}, {policy}": curve
                          for (program, policy), curve in curves.items()}
              for load, curves in results.items() if len(load.limits_mb) > 1}
    (DOCS / "pictures" / "cache-misses.svg").write_text(cache_chart.draw(panels), encoding="utf-8")


def run(out: report.Report, short: bool) -> None:
    loads = cache_loads.seeded() + (cache_loads.traces(OPTIONS.traces) if OPTIONS.traces else [])
    results = {load: measure(load) for load in loads
               if out.wants(load.name) and not (short and load.limits_mb == cache_loads.LARGE_MB)}
    out.compared_with("peer")
    out.add_columns("real MB")
    for policy in LRU, LRFU:
        for name, (real_mb, ours, *peers) in rows_of(results, policy).items():
            for peer, theirs in zip(OPTIONS.peers, peers):
                out.row(f"{name}, {policy}, beside {cache_replay.name_of(peer)}", "% misses", ours,
                        theirs, ratio_goal=1 if policy == LRFU else None, more=(real_mb,))
    if OPTIONS.writes_manual:
        write_manual(results)
