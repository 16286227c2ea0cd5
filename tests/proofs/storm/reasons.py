"""reasons.py - reads waits.txt: where the manual explains that kv-stash waits and Redis serves."""
import pathlib

HERE = pathlib.Path(__file__).resolve().parent


def rows():
    """["always" or "list", pattern of cases, page, quotation] for each line."""
    lines = (HERE / "waits.txt").read_text().splitlines()
    return [line.split(None, 3) for line in lines if line and not line.startswith("#")]


def is_in_manual(page, quotation):
    return quotation in " ".join((HERE.parents[2] / page).read_text().split())


def page_for(case, promise):
    """The page that explains why a server waits in this case, or None."""
    return next((page for when, pattern, page, quotation in rows()
                 if (when == "always" or promise.waits) and case.matches(pattern)
                 and is_in_manual(page, quotation)), None)
