#!/usr/bin/python3
"""test_new_addresses.py - three machines, each with a server and a sentinel, are all restarted with
other addresses, as when a network moves. Needs root.

If no file has a name, each sentinel is found by the server of its own machine, and one line at one
sentinel says where the other servers are. If the sentinels announce names, or the servers have
quorum-members, nobody types anything.

    test_new_addresses.py [CASE]
"""
import contextlib
import json
import os
import re
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cases_owners import knows_group, takes_writes  # noqa: E402
from machines import Network  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Sentinel, settle  # noqa: E402


def hosts_of(place):
    """`ip netns exec` shows this file as /etc/hosts there."""
    return "/etc/netns/%s/hosts" % place.name


def all_at(places):
    return " ".join("%s:6379" % p.address for p in places)


def name_all(places):
    """db1 to db3."""
    lines = ["%s db%d\n" % (p.address, n) for n, p in enumerate(places, 1)]
    for p in places:
        os.makedirs(os.path.dirname(hosts_of(p)), exist_ok=True)
        with open(hosts_of(p), "w", encoding="utf-8") as f:
            f.writelines(lines)


def remembers_all(sentinel, sentinels):
    """Its next start knows which sentinels run a member of the etcd cluster. It writes a new member
    into its file some time after that one has got its vote."""
    with open(sentinel.folder() + "engine.json", encoding="utf-8") as f:
        ways = json.load(f)["ways"]
    return all(s.command("SENTINEL", "MYID").decode() in ways for s in sentinels)


def begin(places, more, lines):
    """Three servers and three sentinels, which all run a member of the etcd cluster. more(n): lines
    of the n-th sentinel's file. lines: of each server's."""
    members, sentinels = [Member("kvstash", *lines, place=p) for p in places], []
    places[0].take_thread()
    members[0].start()
    for m in members[1:]:
        m.start(members[0])
    for n, p in enumerate(places, 1):
        sentinels.append(Sentinel(members[0], place=p, own=True, more=more(n)))
    harness.wait_for("a group", lambda: all(s.can_change("3") for s in sentinels))
    harness.wait_for("three members vote", lambda: all(s.votes() for s in sentinels))
    harness.wait_for("all know them", lambda: all(remembers_all(s, sentinels) for s in sentinels))
    harness.wait_for("the servers know their group", lambda: all(
        knows_group(m, members, sentinels) for m in members))
    return members, sentinels


def moves(program, address, members):
    """Its file has the address where it listens, and quorum-members."""
    with open(program.file, encoding="utf-8") as f:
        text = f.read().replace("bind " + program.address, "bind " + address)
    text = re.sub("(?m)^quorum-members .*", "quorum-members " + members, text)
    with open(program.file, "w", encoding="utf-8") as f:
        f.write(text)
    program.address = address


def restart_elsewhere(places, members, sentinels):
    for x in members + sentinels:
        x.kill()
    for place in places:
        net, _, number = place.address.rpartition(".")
        place.move("%s.%d" % (net, int(number) + 10))
    for place, member, sentinel in zip(places, members, sentinels):
        moves(member, place.address, all_at(places))
        moves(sentinel, place.address, "")
        member.at = (member.address, member.port)
    name_all(places)
    for x in members + sentinels:
        x.start()


def ask_primary(members, sentinels, *words):
    """On a busy machine a primary may be without a lease for a while, and refuses clients then."""
    replies = []

    def answers():
        with contextlib.suppress(EOFError, ConnectionError):
            replies.append(settle(members, sentinels).command(*words))
        return replies and not isinstance(replies[-1], harness.Error)

    harness.wait_for("the leader answers", answers)
    return replies[-1]


def lose_all_addresses(places, more, helps=lambda members, sentinels: None, lines=()):
    name_all(places)
    members, sentinels = begin(places, more, lines)
    try:
        assert ask_primary(members, sentinels, "SET", "k", 1) == "OK"
        restart_elsewhere(places, members, sentinels)
        helps(members, sentinels)
        harness.wait_for("the group is back", lambda: any(takes_writes(m) for m in members))
        value = ask_primary(members, sentinels, "GET", "k")
        assert value == b"1", value
    finally:
        for x in sentinels + members:
            x.end()


def say_where_they_are(members, sentinels):
    """As the log asks for."""
    s, (own, *others) = sentinels[0], members
    harness.wait_for("the hint", lambda: "SENTINEL GREET %s HOST:PORT" % NAME in s.log())
    harness.wait_for("its own server", lambda: "slave %s:%d " % own.at in s.log())
    assert s.command("SENTINEL", "GREET", NAME, *["%s:%d" % m.at for m in others]) == "OK"


def nobody_has_a_name(places):
    lose_all_addresses(places, lambda n: [], say_where_they_are)


def sentinels_have_names(places):
    names = "sentinel resolve-hostnames yes", "sentinel announce-ip db%d"
    lose_all_addresses(places, lambda n: [names[0], names[1] % n])


def servers_vote(places):
    """Their files have the new addresses, as these are in quorum-members."""
    lose_all_addresses(places, lambda n: [], lines=["quorum-members " + all_at(places)])


CASES = nobody_has_a_name, sentinels_have_names, servers_vote


def main():
    with Network(3) as places, contextlib.ExitStack() as end:
        for p in places:
            end.callback(shutil.rmtree, os.path.dirname(hosts_of(p)), ignore_errors=True)
        for case in CASES:
            if sys.argv[1:] in ([], [case.__name__]):
                harness.case(case, places)


harness.run(main)
