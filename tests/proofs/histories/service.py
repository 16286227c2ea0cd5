"""service.py - what a history must show beside right replies: every request gets its turn, and
clients stay connected.

A disturbance is (start, end) of the death, stop or upgrade of a process, in a history's time.
"""
import bisect
import itertools

from linearizable import Violation

# Operations on a request's keys that may begin after it and end before it. A fair queue lets each
# other client pass a few times. The rest is room for a busy machine, on which a worker may not run
# for a while; a request that starves passes any bound.
LONG_OVERTAKERS = 40
OVERTAKERS = 2000
DEATHS = 3  # during one request, after which the server takes the request for their cause
HANDED_OVER = ("BLMOVE", "XREADGROUP")  # another client's write changes data for them as they wait


def during(operation, disturbances):
    return sum(start <= operation.end and operation.start <= end for start, end in disturbances)


def check_turns(timelines, disturbances):
    """Returns the most long operations that have overtaken one request."""
    by_start = sorted(itertools.chain(*timelines), key=lambda operation: operation.start)
    starts, most = [operation.start for operation in by_start], 0
    for timeline in timelines:
        for before, operation in zip([None, *timeline], timeline):
            if operation.waits or during(operation, disturbances):
                continue
            first_in_line = max(operation.start, before.end if before else 0)
            first, last = bisect.bisect(starts, first_in_line), bisect.bisect(starts, operation.end)
            later = by_start[first:last]
            passed = [o for o in later if o.end < operation.end and o.keys & operation.keys]
            long = sum(other.repeated for other in passed)
            if long > LONG_OVERTAKERS or len(passed) > OVERTAKERS:
                raise Violation("overtaken by %d (%d long): %s" % (len(passed), long, operation))
            most = max(most, long)
    return most


def check_connections(lost, deaths):
    """lost: for each connection that the server has closed, the operations without a reply. Of the
    manual's list of disconnections, only two cases can occur with this workload."""
    for operations in lost:
        died = during(operations[0], deaths)
        handed_over = operations[-1].waits and operations[-1].name in HANDED_OVER
        if died < (1 if handed_over else DEATHS):
            raise Violation(
                "disconnected after %d deaths, in no case that the manual lists:\n%s"
                % (died, "\n".join(map(str, operations)))
            )
