"""commands.py - scripts/bench commands: the processor time of every data command at three sizes,
beside the better peer.

    scripts/bench commands [WORD ...]    words select families or rows: HASHES RENAME

All servers get the same bytes, in turns. A ratio is the median of the rounds, with their range."""
import contextlib
import dataclasses
import json
import pathlib
import resource
import sys
import time

import command_chart
import command_rows
import command_table
import report
import servers
import spread
from command_player import Player, Refused, own_server
from command_scene import Row, Scene, Writer
from command_table import OURS, Result

TURN_NS = 8e6  # what the slowest server works in a turn, unless one request takes longer
SAMPLE = 20  # requests that show what one costs: a single one mostly costs the time to wake up


@dataclasses.dataclass
class Options:
    peers: list[str] = dataclasses.field(default_factory=list)
    results: pathlib.Path | None = None
    writes_manual: bool = False


OPTIONS = Options()  # bench.py sets them


def taking_part(players: list[Player], action) -> dict[Player, object]:
    """What `action(player)` returns. A peer may lack a command; kv-stash must not refuse one."""
    results = {}
    for player in players:
        try:
            results[player] = action(player)
        except Refused:
            if player.name == OURS:
                raise
    return results


def measure_row(players: list[Player], writer: Writer, row: Row, rounds: int) -> Result | None:
    """None: no peer has the command."""
    def costs(count: int) -> dict[Player, float]:
        turn = writer.turn(row, count)
        return taking_part(players, lambda p: p.play(p.own(row, turn), checks=True) / count)

    found = costs(1)
    players = list(found)
    if len(players) < 2:
        return None
    if max(found.values()) >= TURN_NS / 4:  # perhaps only because of work in the background
        found = costs(1)
    if max(found.values()) < TURN_NS / 4:
        found = costs(min(SAMPLE, row.most))
    count = max(1, min(row.most, int(TURN_NS / max(found.values()))))
    count = row.most if row.lingers else count
    turn = writer.turn(row, count)
    turns = {player: player.own(row, turn) for player in players}
    us: dict[str, list[float]] = {player.name: [] for player in players}
    for _ in range(rounds):
        players.append(players.pop(0))  # no server always follows the same one
        for player in players:
            us[player.name].append(player.play(turns[player], row.lingers) / count / 1000)
    return Result(writer.scene.family, row.name, writer.scene.size, us)


def start(stack: contextlib.ExitStack) -> list[Player]:
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))  # for the subscribers
    players = [Player(OURS, stack.enter_context(own_server()))]
    for program in OPTIONS.peers:
        server = servers.Redis()
        server.program = program
        players.append(Player(report.name_of(program), stack.enter_context(server)))
    stack.enter_context(servers.beside_the_generator())
    for player in players:
        player.meter.learn_idle()
    return players


def measure(wanted: dict[Scene, list[Row]], rounds: int) -> list[Result]:
    results, done, total = [], 0, sum(map(len, wanted.values()))
    began = time.monotonic()
    with contextlib.ExitStack() as stack:
        everyone = start(stack)
        for scene, rows in wanted.items():
            print(f"{done} of {total} rows in {time.monotonic() - began:.0f} s; "
                  f"now {scene.family} of {scene.size}", file=sys.stderr, flush=True)
            writer = Writer(scene)
            fill = writer.fill()
            players = list(taking_part(everyone, lambda player: player.enter(writer, fill)))
            for row in rows:
                if result := measure_row(players, writer, row, rounds):
                    results.append(result)
                else:
                    print(f"left out, because no peer has it: {scene.name_of(row)}")
            done += len(rows)
    return results


def run(out: report.Report, short: bool) -> None:
    if OPTIONS.results and OPTIONS.results.exists():
        out.note(f"These figures are from {OPTIONS.results}. Remove it to measure again.")
        saved = json.loads(OPTIONS.results.read_text(encoding="utf-8"))
        facts, results = saved["facts"], [Result(*fields) for fields in saved["results"]]
    else:
        wanted = {scene: rows for scene in (command_rows.SMALLEST if short else command_rows.SCENES)
                  if (rows := [row for row in scene.rows
                               if out.wants(f"{scene.family} {scene.name_of(row)}")])}
        if not wanted:
            families = " ".join(scene.family.upper() for scene in command_rows.SMALLEST)
            sys.exit(f"no row has such a word; name a command, or one of {families}")
        facts = f"{report.machine()}; commit {report.commit()}."
        results = measure(wanted, spread.ROUNDS)
        if not results:
            sys.exit("no peer has these commands; name another one with --peer")
        if OPTIONS.results:
            OPTIONS.results.write_text(json.dumps({"facts": facts, "results": results}),
                                       encoding="utf-8")
    results.sort(key=lambda result: result.ratio, reverse=True)
    command_table.show(out, results)
    picture = pathlib.Path(report.TOP, "docs/pictures" if OPTIONS.writes_manual else "build-logs",
                           "commands.svg")
    picture.parent.mkdir(exist_ok=True)
    picture.write_text(command_chart.draw(results), encoding="utf-8")
    out.note(f"The picture is {picture}")
    if OPTIONS.writes_manual:
        command_table.write_manual(facts, results)
