"""table.py - all cases of a primary and its replica that fail and return. Pure."""
import fnmatch
import itertools
from typing import NamedTuple

# The batches of keys, in the order in which a case writes them.
SAVED, REPLICATED, LAST, ALONE = 1, 2, 3, 4

SHAPES = ("cluster", "sentinels")
# With "+" the replica misses the last batch.
PRIMARIES = ("region", "region+", "log", "log+", "default", "default+", "snapshot", "nothing",
             "new-disk")
REPLICAS = ("running", "region", "log", "default", "snapshot", "nothing")
# The others have default settings.
APPENDONLY = {"log": "yes", "snapshot": "no", "nothing": "no"}
FIRST = ("primary", "both", "replica")


class Case(NamedTuple):
    shape: str
    primary: str  # what each has after the failure
    replica: str
    first: str  # who returns first

    def __str__(self):
        return "/".join(self)

    @property
    def primary_is_ahead(self):
        return self.primary.endswith("+")

    @property
    def holdings(self):
        return self.primary.rstrip("+"), self.replica

    def surviving(self):
        """The batches of which a copy outlives the failure, if the servers have regions."""
        if {"running", "region", "log", "default"} & set(self.holdings):
            return {SAVED, REPLICATED, LAST} if self.primary_is_ahead else {SAVED, REPLICATED}
        return {SAVED} if "snapshot" in self.holdings else set()

    def matches(self, pattern):
        """A pattern is the beginning of a name. Each part may have wildcards, and alternatives
        with commas."""
        parts = pattern.split("/")
        return len(parts) <= len(self) and all(
            any(fnmatch.fnmatchcase(word, choice) for choice in part.split(","))
            for word, part in zip(self, parts))


def _is_played(case):
    """A node of a cluster writes no default log. The two servers of a pair seldom differ in it."""
    if "default" in case.holdings:
        return case.shape == "sentinels" and not set(APPENDONLY) & set(case.holdings)
    # A node of a Redis cluster that has a new disk is a stranger to the others.
    return not case.matches("cluster/new-disk")


CASES = [case for case in map(Case._make, itertools.product(SHAPES, PRIMARIES, REPLICAS, FIRST))
         if _is_played(case)]


class Outcome(NamedTuple):
    """What clients saw in one play of a case. An age is the number of the newest batch that a
    primary had together with all batches before it; 0 means that it had none."""

    alone: int | None  # the age that the first server served; None if it waited, or was not alone
    alone_s: float  # after how many seconds
    final: int | None  # the age when both were back; None if they did not become a pair again
    oldest: int | None  # the lowest age at which a primary took a write
    confirmed: list  # the batches that a primary has confirmed
    served: list  # those that the last primary has
    kept: list  # those in kept files
    crashes: list
