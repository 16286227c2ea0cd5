"""cases_owners.py - whose a group is: its sentinels give it up and get it back, its servers get
other addresses, and redis-sentinels take it over. Case by case, with the same three servers."""
import contextlib

import harness
from managed import state
from replica_group import follow
from sentinels import NAME, name_another, settle


def takes_writes(member):
    with contextlib.suppress(OSError, EOFError):
        return member.command("SET", "k", 1) == "OK"
    return False


def primary_of(members):
    found = []  # of one look: a moment later it may be without a lease
    harness.wait_for("one leads", lambda: found.extend(filter(takes_writes, members)) or found)
    return found[0]


def wait_for_managed(members, wanted):
    harness.wait_for(
        "servers that sentinels manage, or not",
        lambda: all(state(m)["managed"] == wanted for m in members),
    )


def remove(members, sentinels):
    """To all sentinels, one right behind the other."""
    wait_for_managed(members, "1")
    for s in sentinels:
        assert s.command("SENTINEL", "REMOVE", NAME) == "OK"
    wait_for_managed(members, "0")


def is_given_up(members, sentinels):
    """SENTINEL MONITOR may name another primary."""
    old = primary_of(members)
    new, other = (m for m in members if m is not old)
    remove(members, sentinels)
    assert new.command("REPLICAOF", "NO", "ONE") == "OK"
    follow(new, old, other)
    for s in sentinels:
        words = "SENTINEL", "MONITOR", NAME, "127.0.0.1", new.port, 2
        assert s.command(*words) == "OK"
    wait_for_managed(members, "1")
    assert all(s.primary() == new.at for s in sentinels)
    harness.wait_for("a write", lambda: takes_writes(new))


def knows_group(member, members, sentinels):
    facts = state(member)
    known = len(facts["members"].split()), len(facts["sentinels"].split())
    return known == (len(members), len(sentinels))


def has_new_addresses(members, sentinels):
    """Nobody tells the sentinels where the servers are now."""
    for m in members:
        harness.wait_for("it knows its group", lambda m=m: knows_group(m, members, sentinels))
    for m in members:
        m.kill()
    for m in members:
        m.move()
        m.start()
    primary_of(members)
    primary = settle(members, sentinels)  # the first one may take writes before the others follow
    harness.wait_for("clients find it", lambda: takes_writes(primary))


def lines_of(path):
    with open(path, encoding="utf-8") as f:
        return f.readlines()


def goes_back_to_redis(members, sentinels):
    """They get the files as they were before the group was removed, and change its primary."""
    monitors = "sentinel monitor %s %s %d " % (NAME, *primary_of(members).at)
    files = []
    for s in sentinels:  # each writes its file a moment after it names the primary
        harness.wait_for("its file", lambda s=s: monitors in "".join(lines_of(s.file)))
        files.append([line for line in lines_of(s.file) if not line.startswith("engine")])
    remove(members, sentinels)
    for s, lines in zip(sentinels, files):
        s.process.terminate()
        s.process.wait(harness.STOP_S)
        with open(s.file, "w", encoding="utf-8") as f:
            f.writelines(lines)
        s.own = False
        s.start()
    for s in sentinels:
        harness.wait_for("it knows a replica", s.answers)
    old = next(m for m in members if m.at == sentinels[0].primary())
    sentinels[0].fail_over()
    harness.wait_for("another leader", lambda: name_another(sentinels, old))
    primary = settle(members, sentinels, old)
    harness.wait_for("a write", lambda: takes_writes(primary))
