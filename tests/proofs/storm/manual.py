"""manual.py - reads the table of docs/failures.md, and judges what a client saw by a cell. Pure
but for that file. A cell is "LOSS; PAUSE", in the words below."""
import math
import pathlib
from typing import NamedTuple

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/failures.md"
LOG = ["appendonly yes"]
ASYNCHRONOUS = ["write-quorum 1"]


class Row(NamedTuple):
    title: str
    shape: str
    lines: list


ROWS = {"single": Row("a single server", "single", []),
        "replica": Row("with a replica", "replica", []),
        "sentinels": Row("under sentinels", "sentinels", []),
        "group": Row("a group", "group", LOG),
        "cluster": Row("a cluster", "cluster", LOG),
        "sentinels-async": Row("sentinels, quorum 1", "sentinels", ASYNCHRONOUS),
        "cluster-async": Row("a cluster, quorum 1", "cluster", LOG + ASYNCHRONOUS)}
COLUMNS = ("process", "machine", "disk", "network", "replica", "power")

# Writes may be lost if they were sent from so many seconds after the failure, up to so many.
# A storm's timeouts are 5 s.
LOSSES = {"none": (math.inf, 0), "lag": (-1, 2), "unsaved": (-3, 3), "lease": (-1, 6),
          "split": (-1, math.inf), "all": (-math.inf, math.inf)}
# The longest pause in seconds, with the 0.2 s between a client's writes.
# With "repair" and "manual" it counts from the operator's action.
PAUSES = {"0 s": 1.2, "1 s": 1.2, "failover": 15, "repair": 60, "manual": 10}


def read():
    """{row: {column: [loss, pause]}}, without the cells that have a dash."""
    section = PAGE.read_text().split("\n## The table\n")[1].split("\n## ")[0]
    lines = [[cell.strip() for cell in line.strip("|").split("|")]
             for line in section.splitlines() if line.startswith("|")]
    texts = {line[0]: line[1:] for line in lines}
    return {name: {column: text.split("; ")
                   for column, text in zip(COLUMNS, texts[row.title], strict=True) if text != "-"}
            for name, row in ROWS.items()}


def fault(cell, lost, pause_s):
    """lost: when each undone write was sent, in seconds after the failure. None: the cell holds."""
    (first, last), longest = LOSSES[cell[0]], PAUSES[cell[1]]
    if wrong := [at for at in lost if not first <= at <= last]:
        return "%d writes are lost from %.1f s on, but the manual says '%s'" % (
            len(wrong), wrong[0], cell[0])
    if pause_s > longest:
        return "writes pause for %.1f s, but the manual says '%s'" % (pause_s, cell[1])
    return None
