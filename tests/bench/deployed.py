"""deployed.py - scripts/bench deployed: what application loads cost in the set-ups that people run,
at a fixed rate, at saturation and idle, beside the better peer.

    scripts/bench deployed [WORD ...] [--row NAME]    both select rows: GROUP IDLE

The programs take turns. A round measures a window inside a running load, so it leaves out the
clients' connecting, and includes the steady work in the background, such as expiry. The first round
does not count, because it pays for fresh memory. Rounds are added until the ratio is stable."""
import contextlib
import itertools
import pathlib
import sys
import tempfile
import time
import typing

import commands
import deployed_loads
import deployed_setups
import deployed_table
import harness
import manual
import report
import servers
import spread
import starts
import tls_parts
from deployed_setups import FILES, IDLE, OURS, Deployment, Setup, Shape
from deployed_table import Row, Sample


class Plan(typing.NamedTuple):
    most_rounds: int
    warm_s: float  # in each turn, before its window
    window_s: float
    idle_s: float
    rest_s: float  # after a fill
    managed_rest_s: float  # new sentinels ask etcd more often for a minute
    elements: int  # of each type, for FILES


FULL = Plan(20, 0.3, 1, 5, 1, 70, 200000)
SHORT = Plan(8, 0.03, 0.1, 0.3, 0.1, 0, 100000)
DOZES_AFTER_S = 2.5  # an idle kv-stash has slowed its timers by then
TASKS = "loading the log", "a save", "loading a snapshot"  # the rows of FILES
FILLS = "fill,hfill,lfill,sfill,zfill"


class Trial(typing.NamedTuple):
    """One load at one rate. Its rounds give a row for each side of the set-up, or for each task."""
    setup: Setup
    load: str
    rate: int = 0

    @property
    def name(self) -> str:
        pace = f", {self.rate:,} a second" if self.rate else ", saturated"
        return f"{self.setup.name}: {self.load}{'' if self.load in (IDLE, FILES) else pace}"

    @property
    def rows(self) -> list[str]:
        if self.load == FILES:
            return [f"{self.setup.name}: {task}" for task in TASKS]
        return [self.name + side for side in deployed_setups.sides_of(self.setup)]


TRIALS = [Trial(setup, load, rate) for setup in deployed_setups.SETUPS for load in setup.loads
          for rate in ((0,) if load in (IDLE, FILES) else deployed_loads.LOADS[load].rates)]


class Usage(typing.NamedTuple):
    cpu_s: float
    wakeups: int
    disk_bytes: int
    at_s: float

    def since(self, before: "Usage") -> "Usage":
        return Usage(*(a - b for a, b in zip(self, before)))

    def sample(self, count: float, cpu_units_per_s: float) -> Sample:
        return Sample(self.cpu_s * cpu_units_per_s / count, self.wakeups / count,
                      self.disk_bytes / count)


def count_of(path: str, field: str) -> int:
    """0: the process or thread has ended."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
            open(path, encoding="utf-8") as f:
        return int(f.read().split(f"\n{field}:")[1].split()[0])
    return 0


def usage(nodes: list[harness.Server]) -> Usage:
    """Of all their processes so far, sentinels and etcd included."""
    pids = [pid for node in nodes for pid in node.processes()]
    wakeups = sum(count_of(f"/proc/{pid}/task/{thread}/status", "voluntary_ctxt_switches")
                  for pid in pids for thread in deployed_setups.threads_of(pid))
    written = sum(count_of(f"/proc/{pid}/io", "write_bytes") for pid in pids)
    return Usage(sum(map(servers.spent_ns, nodes)) / 1e9, wakeups, written, time.monotonic())


def usage_during(d: Deployment, seconds: float) -> list[Usage]:
    """For each side."""
    before = list(map(usage, d.sides()))
    time.sleep(seconds)
    return [usage(nodes).since(earlier) for nodes, earlier in zip(d.sides(), before)]


def in_turns(everyone: list[Deployment], plan: Plan, trial: Trial, unit: str,
             measure: typing.Callable[[Deployment], list[Sample]]) -> list[Row]:
    """`measure` returns a sample for each row of the trial."""
    for d in everyone:
        measure(d)
    rows = [Row(name, unit, {d.name: [] for d in everyone}) for name in trial.rows]
    order, ratios = list(everyone), []
    while spread.needs_round(ratios, plan.most_rounds):
        order.append(order.pop(0))  # no program always comes first
        for d in order:
            for row, sample in zip(rows, measure(d), strict=True):
                row.rounds[d.name].append(sample)
        ratios = [row.ratios for row in rows]
    return rows


def measure_idle(everyone: list[Deployment], plan: Plan, trial: Trial) -> list[Row]:
    """It asks the servers nothing between the turns, which would end their doze."""
    promises = {d.name: {"had_log": d.log_state()[0], "waited": d.waits()} for d in everyone}
    time.sleep(DOZES_AFTER_S)
    return in_turns(everyone, plan, trial, "ms a second", lambda d: [
        used.sample(used.at_s, 1e3)._replace(**promises[d.name])
        for used in usage_during(d, plan.idle_s)])


def measure_load(everyone: list[Deployment], plan: Plan, trial: Trial) -> list[Row]:
    load = deployed_loads.LOADS[trial.load]

    def measure(d: Deployment) -> list[Sample]:
        d.await_promises()
        (had_log, pauses), waited = d.log_state(), d.waits()
        with contextlib.ExitStack() as stack:
            result = deployed_loads.start(stack, d, load, trial.rate)
            time.sleep(max(plan.warm_s, load.lasts_s))
            found = usage_during(d, plan.window_s)
            # The default log may have paused, and a replica that lags may have left the list.
            had_log, waited = had_log and d.log_state() == (True, pauses), waited and d.waits()
        time.sleep(max(plan.warm_s, load.lasts_s))  # its work ends before the next program's turn
        per_s = result["commands"] / result["seconds"]
        return [used.sample(per_s * used.at_s, 1e6)._replace(
                    p50_us=result["p50_us"], p99_us=result["p99_us"], per_s=per_s,
                    had_log=had_log, waited=waited) for used in found]

    for d in everyone:
        deployed_loads.prepare(d, load)
    time.sleep(plan.rest_s)
    return in_turns(everyone, plan, trial, "us a request", measure)


def restart(server: harness.Server, keys: int, has_log: str) -> Usage:
    server.stop()
    if has_log == "yes":  # so that only the log can have the keys
        pathlib.Path(server.dir, "dump.rdb").unlink(missing_ok=True)
    server.options[server.options.index("--appendonly") + 1] = has_log
    begun = len(server.read_log())
    starts.begin(server)
    # Questions would cost kv-stash more than a peer, which seldom answers while it loads.
    harness.wait_for("the load", lambda: server.ready in server.read_log()[begun:], starts.START_S)
    used = usage([server])
    assert server.command("DBSIZE") == keys
    return used


def save(server: harness.Server) -> Usage:
    """A peer's child ends before the look, so its time counts in clock ticks."""
    before = usage([server])
    assert not isinstance(server.command("BGSAVE"), harness.Error)
    while server.info("persistence")["rdb_bgsave_in_progress"] != "0":
        time.sleep(0.1)  # each question costs the server time
    return usage([server]).since(before)


def measure_files(everyone: list[Deployment], plan: Plan, trial: Trial) -> list[Row]:
    def measure(d: Deployment) -> list[Sample]:
        keys = d.primary.command("DBSIZE")
        with_log = restart(d.primary, keys, "yes"), save(d.primary)
        return [*(used.sample(1, 1e3)._replace(had_log=True) for used in with_log),
                restart(d.primary, keys, "no").sample(1, 1e3)]

    for d in everyone:
        servers.load(d.primary, "-t", FILLS, "-k", plan.elements, "-d", 100, "-P", 100)
    return in_turns(everyone, plan, trial, "ms", measure)


def measure_trials(trials: list[Trial], plan: Plan,
                   authority: tls_parts.Authority) -> typing.Iterator[Row]:
    began = time.monotonic()
    for setup, its_trials in itertools.groupby(trials, lambda trial: trial.setup):
        with contextlib.ExitStack() as stack:
            everyone = []
            for trial in its_trials:
                print(f"{trials.index(trial)} of {len(trials)} loads in "
                      f"{time.monotonic() - began:.0f} s; now {trial.name}", file=sys.stderr)
                if not everyone:
                    everyone = [deployed_setups.deploy(stack, setup, program, authority)
                                for program in (OURS, *commands.OPTIONS.peers)]
                    time.sleep(0 if setup.shape is Shape.PLAIN else plan.managed_rest_s)
                measure = {IDLE: measure_idle, FILES: measure_files}.get(trial.load, measure_load)
                yield from measure(everyone, plan, trial)


def run(out: report.Report, short: bool) -> None:
    trials = [trial for trial in TRIALS if any(map(out.wants, trial.rows))]
    if not trials:
        sys.exit("\n  ".join(["no row has such a name; these are the rows:",
                              *(name for trial in TRIALS for name in trial.rows)]))
    rows = []
    out.note(deployed_table.LEGEND)
    print(*deployed_table.FULL_HEAD, sep="\n", flush=True)
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as directory, \
            servers.beside_the_generator():
        authority = tls_parts.Authority(directory)
        authority.issue("server")
        for row in measure_trials(trials, SHORT if short else FULL, authority):
            print(deployed_table.full_line(row), flush=True)
            rows.append(row)
    out.rows += [dict(row.as_dict(), section="deployed") for row in rows]
    lines = ["", f"{report.machine()}; commit {report.commit()}.", "",
             *deployed_table.for_manual(rows)]
    print(*lines, sep="\n")
    if commands.OPTIONS.writes_manual:
        manual.replace_section("deployed", lines)
        manual.write_readme()
