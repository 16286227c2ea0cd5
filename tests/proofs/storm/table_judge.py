"""table_judge.py - compares the outcomes of one case. Pure. Faults are {kind: explanation}."""
from promises import ASYNCHRONOUS
from table import ALONE

SLOWER_S = 10  # more than a busy machine and an election in etcd add


def waits(ours, other):
    return ours.alone is None and other.alone is not None


def older(ours, other, name):
    """other: the outcome of Redis or of the release, or None."""
    if not other:
        return {}
    newest = max(set(ours.confirmed) - {ALONE})  # `write-quorum` may have refused a batch
    for when, a, b in (("in the end", ours.final, other.final),
                       ("for a while", ours.oldest, other.oldest)):
        if a is not None and b is not None and a < min(b, newest):
            return {"OLDER": "%s it serves %d of the batches, and %s %d" % (when, a, name, b)}
    return {}


def faults(case, ours, redis=None):
    """What no version may do."""
    found = {}
    if ours.crashes:
        found["CRASH"] = "; ".join(ours.crashes)
    due = (case.surviving() | {ALONE}) & set(ours.confirmed)
    if ours.final is None:
        found["STUCK"] = "both servers are back, but are no primary with its replica"
    elif gone := due - set(ours.served) - set(ours.kept):
        found["DESTROYED"] = "the batches %s are neither served nor in a kept file" % sorted(gone)
    if case.first == "both" and ours.final is not None and ours.final < len(due):
        found["OLDER"] = "both answer, and serve %d of their %d batches" % (ours.final, len(due))
    return found | older(ours, redis, "Redis")


def delays(ours, redis, release, has_reason):
    """Where this build comes back later than it should. release may be None. has_reason: the
    manual explains why a server waits in this case."""
    if not redis or redis.alone is None:
        return {}
    both_serve = release and release.alone is not None
    if ours.alone is None and both_serve:
        return {"WAITS": "it waits, although Redis and the release serve"}
    if ours.alone is None:
        return {} if has_reason else {"WAITS": "Redis serves, and waits.txt names no reason"}
    if both_serve and ours.alone_s > max(release.alone_s, redis.alone_s) + SLOWER_S:
        return {"LATE": "it serves after %d s, the release after %d s, and Redis after %d s"
                % (ours.alone_s, release.alone_s, redis.alone_s)}
    return {}


def mixed_faults(case, mixed, release, redis):
    """Where mixed nodes do worse than the release alone."""
    known = faults(case, release, redis)
    found = {kind: text for kind, text in faults(case, mixed, redis).items() if kind not in known}
    return found | older(mixed, release, "the release") | delays(mixed, redis, release, True)


def common(first, *others):
    """The faults of the first verdict whose kind all the others have too."""
    return {kind: text for kind, text in first.items() if all(kind in other for other in others)}


def must_serve(case, promise):
    """A server that is alone must serve if it is in sync and has its region. With auto so must a
    primary that has gone on without its replica, and has its log."""
    return (case.matches("*/region*/*/primary")
            or (case.matches("*/*/running,region/replica") and not case.primary_is_ahead)
            or (case.matches("*/log+,default+/*/primary") and not promise.only_copy_waits))


def list_faults(case, ours, promise):
    """If a shard waits for its servers in sync, nobody ever serves less than the newest copy."""
    found, due = {}, len(case.surviving() & set(ours.confirmed))
    if ours.oldest is not None and ours.oldest < due:
        found["OLDER"] = "it serves %d of %d batches that have a copy" % (ours.oldest, due)
    if ours.alone is None and promise.copies == 1 and must_serve(case, promise):
        found["WAITS"] = "it waits, although it has every acknowledged write"
    return found


def judge(case, outcomes, has_reason, promise=ASYNCHRONOUS, replays=()):
    """Takes {lineup: Outcome}, and returns {lineup: faults}. promise: that of this build.
    replays: further outcomes of the release. They excuse only mixed nodes."""
    redis, release = outcomes.get("redis"), outcomes.get("release")

    def of(lineup, ours):
        if lineup == "redis":
            return {}
        if lineup == "build":
            # The release has no list by default, so it serves where the manual makes a list wait.
            may_wait = promise.waits and ours.alone is None and (has_reason or promise.copies > 1)
            return (older(ours, release, "the release") | faults(case, ours, redis)
                    | ({} if may_wait else delays(ours, redis, release, has_reason))
                    | (list_faults(case, ours, promise) if promise.waits else {}))
        if lineup == "release" or not release:
            return faults(case, ours, redis)
        return common(*(mixed_faults(case, ours, play, redis) for play in (release, *replays)))

    return {lineup: of(lineup, ours) for lineup, ours in outcomes.items()}
