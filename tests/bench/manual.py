"""manual.py - writes the table of docs/performance.md (scripts/bench --manual PROGRAM...)."""
import os

import report
import servers
import summary

PAGE = os.path.join(report.TOP, "docs", "performance.md")
BEGIN, END = "<!-- scripts/bench --manual writes from here -->\n", "<!-- to here -->\n"


def rows_beside(peer):
    servers.PEER["program"] = peer
    out = report.Report(short=False, peer=peer)
    out.heading()
    summary.run(out, short=False)
    out.flush()
    return [dict(row, peer=report.version(peer).replace(" server v=", " ")) for row in out.rows]


def line_of(rows):
    """Of the same row beside each peer, the one that is worst for kv-stash."""
    row = max(rows, key=lambda r: r["ratio"] or 0)
    ours, theirs, ratio = (report.number(row[name]) for name in ("kvstash", "redis", "ratio"))
    if (row["ratio"] or 0) > 1:
        ratio = "**%s**" % ratio
    return "| %s |" % " | ".join((row["what"], row["unit"], ours, theirs, row["peer"], ratio))


def write_table(peers):
    lines = ["", "%s; commit %s." % (report.machine(), report.commit()), "",
             "| what | unit | kv-stash | peer | the better peer | ratio |", "|---" * 6 + "|"]
    lines += map(line_of, zip(*map(rows_beside, peers)))
    replace_figures(PAGE, lines)


def replace_figures(page: str | os.PathLike[str], lines: list[str], begin: str = BEGIN) -> None:
    with open(page, encoding="utf-8") as f:
        before, rest = f.read().split(begin)
    with open(page, "w", encoding="utf-8") as f:
        f.write(before + begin + "\n".join(lines) + "\n\n" + END + rest.split(END)[1])
