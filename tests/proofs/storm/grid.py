"""grid.py - draws the outcomes of the table as text. Pure."""
import table

LEGEND = """\
Rows: what the primary has (+: the replica lacks the last batch). Columns: what the replica has, and
who returns first. 2>3: that server alone serves 2 batches of keys, and the pair then 3. -: nobody
serves. k: a kept file has a batch that is not served. ?: no verdict. A capital is a fault: Older,
Destroyed, Stuck, Waits, Late, Crash."""
LABEL, CELL = 10, 7


def cell(case, outcome, faults):
    if outcome is None:
        return "?"
    ages = [outcome.final] if case.first == "both" else [outcome.alone, outcome.final]
    return (">".join("-" if age is None else str(age) for age in ages)
            + "k" * bool(set(outcome.kept) - set(outcome.served))
            + "".join(kind[0] for kind in sorted(faults)))


def _line(label, groups):
    columns = ("".join(text.ljust(CELL) for text in group).ljust(3 * CELL) for group in groups)
    return "| ".join([label.ljust(LABEL), *columns]).rstrip()


def draw(shape, cells):
    """The lines for {case: text}. Rows and columns without a case are left out."""
    cases = [case for case in cells if case.shape == shape]
    replicas = [has for has in table.REPLICAS if any(case.replica == has for case in cases)]
    yield _line("", [[has] for has in replicas])
    yield _line("", [["prim.", "both", "repl."]] * len(replicas))
    for primary in table.PRIMARIES:
        if any(case.primary == primary for case in cases):
            yield _line(primary, [[cells.get((shape, primary, replica, first), "")
                                   for first in table.FIRST] for replica in replicas])
