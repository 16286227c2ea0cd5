#!/usr/bin/python3
"""bench.py - compares kv-stash with redis-server and with its goals; called by scripts/bench.

Every figure of a pair is the median of rounds that alternate between the two servers, and its ratio the median of the rounds'
ratios: whatever else the machine does meets both. Servers run on core 0, the load generator (kvstash-benchmark) on core 1.
The figures are Markdown tables with goal and verdict in each row. --json FILE gets the same rows.

Sections are the functions of sections.py, one row each in SECTIONS.
"""
import argparse
import json
import os
import pathlib
import shutil
import signal
import sys

sys.dont_write_bytecode = True

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import application_table  # noqa: E402
import cache  # noqa: E402
import commands  # noqa: E402
import compression  # noqa: E402
import harness  # noqa: E402
import manual  # noqa: E402
import report  # noqa: E402
import sections  # noqa: E402
import servers  # noqa: E402


def arguments():
    names = "\n".join("  %-12s %s" % (s.name, s.title) for s in sections.SECTIONS)
    parser = argparse.ArgumentParser(prog="scripts/bench", formatter_class=argparse.RawDescriptionHelpFormatter,
                                     description="Measures the server against redis-server and its goals.",
                                     epilog="sections:\n" + names)
    parser.add_argument("--short", action="store_true", help="fewer and shorter rounds: a look, not a measurement")
    parser.add_argument("--json", metavar="FILE", help="write the rows there as well")
    parser.add_argument("--peer", metavar="PROGRAM", action="append",
                        help="compare with this server, which takes redis-server's options; `cache`, `commands`, `compression` and "
                             "`deployed` take several; `commands` and `deployed` take $REDIS88 and $VALKEY91 by default")
    parser.add_argument("--program", metavar="FILE",
                        help="measure this kvstash, and the kvstash-sentinel beside it, in the place of build/kvstash")
    parser.add_argument("--row", metavar="NAME", action="append", default=[],
                        help="run the rows whose names contain this text, such as 'cluster, WAIT' or 'MSET [262144]'; may be repeated")
    parser.add_argument("--manual", metavar="PROGRAM", nargs="+",
                        help="run `summary` beside each of these servers, and write its table into docs/performance.md; "
                             "after `commands`, `deployed`, `cache`, `applications` or `compression`, the tables of that section")
    parser.add_argument("--values", metavar="DIR", type=pathlib.Path,
                        help="`compression` uses the SET or HSET commands of this folder's files KIND.resp or KIND.resp.xz")
    parser.add_argument("--traces", metavar="DIR", type=pathlib.Path, help="`cache` also replays the traces of this folder")
    parser.add_argument("--peer-results", metavar="FILE", type=pathlib.Path,
                        help="`cache` saves the peers' results there, and reuses them")
    parser.add_argument("--results", metavar="FILE", type=pathlib.Path,
                        help="`commands` saves its figures there; if the file exists, it prints those and measures nothing")
    parser.add_argument("--minutes", type=float, default=30, help="how long `applications --manual` measures (default 30)")
    parser.add_argument("section", nargs="*", help="run only these; behind `long`, words in capitals name the rows: long SORT MULTI")
    options = parser.parse_args()
    options.words = [word for word in options.section if word.isupper()] + [name.upper() for name in options.row]
    options.section = [word for word in options.section if not word.isupper()]
    if options.words and options.section not in (["long"], ["long-10m"], ["applications"], ["cache"], ["commands"], ["compression"], ["deployed"]):
        parser.error("only `long`, `long-10m`, `applications`, `cache`, `commands`, `compression` and `deployed` have rows to be named")
    if options.manual and options.section == ["compression"]:
        if options.words or not options.values:
            parser.error("`compression --manual` needs --values, and takes no rows")
    elif options.manual and (options.short or options.words or options.section not in ([], ["cache"], ["commands"], ["deployed"], ["applications"])):
        parser.error("--manual takes no section but `compression`, or `cache`, `commands`, `deployed` or `applications` without --short and rows")
    if options.program and options.manual:
        parser.error("--manual names the commit of this checkout, so it takes no --program")
    if options.program and not (os.path.isfile(options.program) and os.access(options.program, os.X_OK)):
        parser.error("--program: %s is no program" % options.program)
    known = {s.name for s in sections.SECTIONS}
    for name in options.section:
        if name not in known:
            parser.error("no section %r; there are: %s" % (name, ", ".join(sorted(known))))
    return options


def main():
    options = arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # an exception, so that servers are ended
    if options.program:
        harness.KVSTASH = os.path.abspath(options.program)
    if options.manual and not options.section:
        manual.write_table(options.manual)
        return
    peers = options.manual or options.peer or ["redis-server"]
    newest = [os.environ[name] for name in ("REDIS88", "VALKEY91") if os.environ.get(name)]
    commands.OPTIONS = commands.Options(options.manual or options.peer or newest or peers, options.results, bool(options.manual))
    if options.section in (["commands"], ["deployed"]):
        peers = commands.OPTIONS.peers
    for program in peers:
        if not shutil.which(program):
            sys.exit("scripts/bench: there is no program %s; `eval \"$(scripts/peers)\"` installs the peers" % program)
    options.peer = peers[0]
    cache.OPTIONS = cache.Options(peers, options.traces, options.peer_results, bool(options.manual))
    compression.OPTIONS = compression.Options(peers, options.values, bool(options.manual))
    servers.PEER["program"] = options.peer
    if options.manual and options.section == ["applications"]:
        application_table.write(options.minutes)
        return
    out = report.Report(options.short, options.peer, options.words)
    out.facts["program"] = harness.KVSTASH
    out.heading()
    for section in sections.SECTIONS:
        if not options.section or section.name in options.section:
            out.section(section.name, section.title)
            section.run(out, options.short)
            out.flush()
    if options.json:
        with open(options.json, "w", encoding="utf-8") as f:
            json.dump(out.as_dict(), f, indent=1)
            f.write("\n")
    missed = [r for r in out.rows if r["verdict"] == "missed"]
    if goals := sum(r["verdict"] != "" for r in out.rows):
        print("\n%d of %d goals met" % (goals - len(missed), goals))
    sys.exit(1 if missed and not options.short else 0)


if __name__ == "__main__":
    main()
