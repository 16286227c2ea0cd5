"""promises.py - what the manual promises for a shape with these lines of configuration. Pure.

The judges never ask a server for this, or a server that wrongly gave up its list would excuse its
own losses.
"""
import shlex
from typing import NamedTuple


class Promise(NamedTuple):
    """Of two promises the weaker one is the smaller."""

    has_list: bool = False  # replies wait for the servers that etcd lists as in sync
    waits: bool = False  # without one of these, no server leads until all answer
    copies: int = 1  # the number of write-quorum
    # ---- a promise that waits may lack these two ----
    only_copy_waits: bool = False  # so does the only server in sync, if it returns with its log
    emptied_waits: bool = False  # a primary with a new disk takes no write in its first seconds


ASYNCHRONOUS = Promise()


def words(lines, name):
    """The arguments of the last line with this name, or None."""
    return next((shlex.split(line)[1:] for line in reversed(lines) if line.startswith(name + " ")),
                None)


def _word(lines, name, default):
    return (words(lines, name) or [default])[0]


def _evicts_any_key(lines):
    return _word(lines, "maxmemory-policy", "").startswith("allkeys-")


def has_log(shape, lines):
    setting = _word(lines, "appendonly", "auto")
    return setting == "yes" or (setting == "auto" and shape == "sentinels"
                                and words(lines, "save") != [""] and not _evicts_any_key(lines))


def of(shape, lines, is_older=False):
    """is_older: the server is Redis or the release, whose only list is that of in-sync."""
    setting = _word(lines, "write-quorum", "auto")
    copies = int(setting) if setting.isdigit() else 1
    if shape not in ("cluster", "sentinels"):
        return Promise(copies=max(copies, 2) if shape == "group" else copies)
    if setting == "in-sync":
        return Promise(True, True, 1, True, True)
    is_cache = _evicts_any_key(lines) and not words(lines, "database-limit")
    if is_older or setting == "1" or (is_cache and setting == "auto"):
        return Promise(copies=copies)
    puts_service_first = (words(lines, "save") == [""] and not has_log(shape, lines)) or (
        shape == "cluster" and copies == 1
        and words(lines, "cluster-replica-validity-factor") == ["0"])
    return Promise(True, not puts_service_first, copies, only_copy_waits=copies > 1,
                   emptied_waits=copies > 1 or shape == "cluster")
