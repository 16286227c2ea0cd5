#!/usr/bin/python3
"""Rights to keys that no argument names: filters, indexes, aliases, SORT and tracking."""
import os
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import keys, play, refused, words  # noqa: E402


def log_in(server, c, rules):
    play(c, "ACL SETUSER app reset on nopass +@connection " + rules)
    app = server.connect()
    play(app, "AUTH app any", "HELLO 3")
    return app


def selectors_stay_apart(server, c):
    play(c, "TS.ADD pay:1 1 5 LABELS kind pay", "FT.CREATE i PREFIX 1 pay: SCHEMA t TAG",
         "RPUSH room:1 a")
    for line in ("TS.MGET FILTER kind=pay", "TS.MRANGE - + FILTER kind=pay", "FT.SEARCH i *",
                 "TS.MREVRANGE - + FILTER kind=pay", "SORT_RO room:1 ALPHA GET pay:*"):
        name = line.split()[0]
        for other in "~* +exists", "~* db=1 +" + name, "%W~* +" + name:
            with log_in(server, c, "~room:* +eval +%s '(%s)'" % (name, other)) as app:
                assert "permission" in refused(app, line), (line, other)
                assert "permission" in refused(app, "EVAL 'return redis.call(unpack(ARGV))' 0 "
                                               + line)
        with log_in(server, c, "'(%%R~* +%s)'" % name) as app:
            play(app, line)
    assert any(b"pay:1" in entry for entry in c.command("ACL", "LOG", 100))
    with log_in(server, c, "+ts.querylabels '(~* +exists)'") as app:
        assert not play(app, "TS.QUERYLABELS VALUES kind")


def invalidated_before(app, last):
    """The keys that the client is told of, up to this one."""
    told = []
    while last not in told:
        told += app.read()[1]
    return sorted(set(told) - {last})


def broadcasts(server, c):
    with log_in(server, c, "db=1 ~a* '(db=2 ~b* +get)' '(~c* +set)' '(%W~d* +get)'") as app:
        play(app, "CLIENT TRACKING ON BCAST")
        lines = [line for db in range(3) for line in
                 ["SELECT %d" % db, "SET all 1"] + ["SET %s%d 1" % (k, db) for k in "abcd"]]
        play(c, "MULTI", *lines, "EXEC", "SET bz 1")
        assert invalidated_before(app, b"bz") == [b"a1", b"all", b"b2"]
        play(c, "ACL SETUSER app clearselectors", "SET b2 2", "SELECT 1", "SET az 1")
        assert invalidated_before(app, b"az") == []
    with log_in(server, c, "'(~* +select|0)' '(~z +get|z)'") as app:
        play(app, "CLIENT TRACKING ON BCAST")
        play(c, "SET secret 1", "SET z 1")
        assert invalidated_before(app, b"z") == []


def tracked_keys(server, c):
    with log_in(server, c, "db=1 ~* +mget") as app:
        play(app, "SELECT 1", "CLIENT TRACKING ON", "MGET k y z")
        play(c, "SET k 1", "SELECT 1", "SET y 1")
        assert invalidated_before(app, b"y") == []
        play(c, "SET k 1", "SET z 1")
        assert invalidated_before(app, b"z") == [b"k"]


def names_are_shared(_, c):
    play(c, "FT.CREATE a SCHEMA t TAG", "FT.CREATE b SCHEMA t TAG", "FT.ALIASADD live a")
    for name in "FT.CREATE", "FT._CREATEIFNX":
        assert "is an alias" in refused(c, name + " live SCHEMA t TAG")
    for name in "FT.ALIASADD", "FT.ALIASUPDATE", "FT._ALIASADDIFNX":
        assert "conflicts" in refused(c, name + " b a") and "conflicts" in refused(c, name + " a a")
    play(c, "SELECT 1", "FT.CREATE live SCHEMA t TAG", "FT.ALIASADD a live")


def stored_collisions_load():
    lines = ["FT.CREATE a PREFIX 1 a SCHEMA t TAG", "FT.ALIASADD b a", "HSET a1 t x", "HSET b1 t x",
             "FT.CREATE b PREFIX 1 b SCHEMA t TAG", "FT.ALIASADD a b"]
    with tempfile.NamedTemporaryFile(suffix=".aof") as log:
        log.write(b"".join(harness.encode(*words(line)) for line in lines))
        log.flush()
        with harness.Kvstash("--restore-from", log.name) as server, server.connect() as c:
            play(c, "DEBUG RELOAD")
            assert keys(c, "a") == ["a1"] and keys(c, "b") == ["b1"]
            play(c, "FT.ALIASDEL a", "FT.DROPINDEX b")
            assert keys(c, "b") == ["a1"]


def main():
    with harness.Kvstash() as server:
        for check in selectors_stay_apart, broadcasts, tracked_keys, names_are_shared:
            with server.connect() as c:
                play(c, "FLUSHALL")
                check(server, c)
    stored_collisions_load()


harness.run(main)
