#!/usr/bin/python3
"""The commands of search: what they define, their replies in RESP2 and RESP3, and who may run them.

The library's own tests have the syntax of queries, scores and vectors.
"""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import count, info, keys, play, refused, words  # noqa: E402


def definitions(server, c):
    play(c, "HSET a:1 t pear n 4", "HSET b:1 t pear", "FT.CREATE a PREFIX 1 a: SCHEMA t TEXT",
         "FT.CREATE b PREFIX 1 b: SCHEMA t TEXT", "FT.ALIASADD live a")
    assert c.command("FT._LIST") == ["a", "b"] and keys(c, "live", "pear") == ["a:1"]
    assert refused(c, "FT.CREATE a SCHEMA u TEXT") == "Index already exists"
    assert refused(c, "FT.ALIASADD live b") == "Alias already exists"
    assert "alias itself" in refused(c, "FT.ALIASADD other live")
    play(c, "FT.ALTER live SCHEMA ADD n NUMERIC", "FT.ALIASUPDATE live b")
    assert play(c, "FT.ALIASLIST a") == []
    assert play(c, "FT.ALIASADD next b", "FT.ALIASLIST b") == [b"live", b"next"]
    assert play(c, "FT.ALIASDEL next", "FT.ALIASLIST b") == [b"live"]
    for name in "live", "none":
        assert refused(c, "FT.ALIASLIST " + name).endswith("Index not found: " + name)
    assert keys(c, "a", "@n:[4 4]") == ["a:1"] and keys(c, "live") == ["b:1"]
    assert "Duplicate" in refused(c, "FT.ALTER a SCHEMA ADD m TAG n TAG")
    assert len(info(c, "a")["attributes"]) == 2
    play(c, "FT.SYNUPDATE a fruit pear quince", "FT.ALIASDEL live")
    assert keys(c, "a", "quince") == ["a:1"]
    assert c.command("FT.SYNDUMP", "a") == [b"pear", [b"fruit"], b"quince", [b"fruit"]]
    assert refused(c, "FT.ALIASDEL live") == "Alias does not exist"
    assert refused(c, "FT.DROPINDEX live") == "Unknown Index name"
    assert refused(c, "FT.INFO live") == "Unknown index name"
    assert refused(c, "FT.SEARCH live *") == "live: no such index"
    assert "only DD" in refused(c, "FT.DROPINDEX a KEEPDOCS")
    play(c, "FT.DROPINDEX a", "FT.DROPINDEX b DD")
    assert c.command("KEYS", "*") == [b"a:1"] and c.command("FT._LIST") == []


def synonyms_for_later_writes(server, c):
    """SKIPINITIALSCAN leaves out the keys that are there, until they are written or loaded."""
    play(c, "FT.CREATE i SCHEMA t TEXT", "HSET old t pear", "HSET again t pear", "HSET own t fig",
         "FT.SEARCH i *", "HSET noted t pear", "FT.SYNUPDATE i g SKIPINITIALSCAN fig pear",
         "HSET new t pear", "HSET again t pear", "FT.SYNUPDATE i g SKIPINITIALSCAN pear plum")
    assert sorted(keys(c, "i", "fig")) == ["again", "new", "own"]
    assert sorted(keys(c, "i", "pear fig")) == ["again", "new"]
    play(c, "DEBUG RELOAD")
    assert count(c, "i", "fig") == 5
    play(c, "HSET late t date", "FT.SYNUPDATE i g SKIPINITIALSCAN date")
    assert count(c, "i", "fig") == 5
    play(c, "FT.SYNUPDATE i other a b")
    assert count(c, "i", "fig") == 6


def indexes_are_counted_at_once(server, c):
    def counted_after(*lines):
        return play(c, *lines, "INFO search").split(b"search_number_of_indexes:")[1].split()[0]

    create = "FT.CREATE %s SCHEMA t TAG"
    assert counted_after(create % "a", create % "b", "SELECT 1", create % "a") == b"3"
    assert counted_after("DEBUG RELOAD") == b"3" and counted_after("FLUSHDB") == b"2"
    assert counted_after("SELECT 0", "FT.DROPINDEX a") == b"1" and counted_after("FLUSHALL") == b"0"


def prefixes_of_any_bytes(server, c):
    """A write looks at the first byte of its key before it asks the indexes."""
    names = [b"", b"a", b"!", b"A1", b"\xe1\xff", b"\0"]
    for number, prefix in enumerate(reversed(names)):
        assert c.command("FT.CREATE", number, "PREFIX", 1, prefix, "SCHEMA", "n", "TAG") == "OK"
        c.pipeline([["HSET", name, "n", "round%d" % number] for name in names])
        assert count(c, number, "@n:{round%d}" % number) == (1 if prefix else len(names)), prefix
    assert count(c, 0, "@n:{round%d}" % number) == 1


def forms_of_redis(server, c):
    """Redis sends these to its replicas, and each may come twice."""
    for ft in "FT.", "_FT.":
        for line in ("_CREATEIFNX i SCHEMA t TEXT", "_ALTERIFNX i SCHEMA ADD n AS m NUMERIC",
                     "_ALIASADDIFNX x i", "_ALIASADDIFNX y i", "_ALIASDELIFX y"):
            play(c, ft + line, ft + line)
        play(c, ft + "ALIASUPDATE z i", ft + "SYNUPDATE i g a b", "HSET k n 1")
        assert keys(c, "x", "@m:[1 1]") == keys(c, "z") == ["k"] and refused(c, "FT.INFO y")
        play(c, *[ft + "_DROPINDEXIFX i _FORCEKEEPDOCS"] * 2)
        assert c.command("FT._LIST") == [] and c.command("DEL", "k") == 1


def deleting_spares_other_keys(server, c):
    play(c, "FT.CREATE i PREFIX 1 k FILTER @n>0 SCHEMA n NUMERIC", "HSET k1 n 1", "HSET k2 n 0",
         "HSET k3 n many", "SET k4 1", "HSET other n 1", "FT.DROPINDEX i DD")
    assert sorted(c.command("KEYS", "*")) == [b"k2", b"k3", b"k4", b"other"]


def databases(server, c):
    play(c, "FT.CREATE i SCHEMA t TAG", "HSET zero t x", "SELECT 1", "FT.CREATE i SCHEMA n NUMERIC",
         "HSET one n 1", "SWAPDB 0 1", "HSET late t x")
    assert keys(c, "i", "@t:{x}") == ["zero", "late"]
    play(c, "FLUSHDB")
    assert c.command("FT._LIST") == []
    play(c, "SELECT 0")
    assert keys(c, "i", "@n:[1 1]") == ["one"]


def transactions(server, c):
    search = "FT.SEARCH i * NOCONTENT"
    assert play(c, "MULTI", "HSET a t x", "FT.CREATE i SCHEMA t TAG", search, "HSET b t x", "DEL a",
                search, "FT.DROPINDEX i DD", "DBSIZE", "EXEC")[2::3] == [[1, b"a"], [1, b"b"]]
    play(c, "FT.CREATE i SCHEMA t TAG")
    script = "redis.call('HSET', 'k', 't', 'x') return redis.call('FT.SEARCH', 'i', '@t:{x}')"
    assert c.command("EVAL", script, 0) == [1, b"k", [b"t", b"x"]]
    assert c.command("EVAL_RO", "return redis.call('FT.SEARCH', 'i', '*')[1]", 0) == 1
    assert c.command("EVAL", "return redis.call('FT._LIST')", 0) == ["i"]


def replies(server, c):
    play(c, "FT.CREATE i SCHEMA t TEXT g TAG n NUMERIC SORTABLE", "HSET k t pear g Red n 2")
    search = words("FT.SEARCH i pear WITHSCORES WITHSORTKEYS SORTBY n RETURN 1 g SCORER DOCSCORE")
    assert c.command(*search) == [1, b"k", b"1", b"#2", [b"g", b"Red"]]
    assert c.command("FT.TAGVALS", "i", "g") == [b"red"]
    lines = c.command("FT.EXPLAINCLI", "i", "pear -@g:{x}")
    assert "\n".join(lines) + "\n" == c.command("FT.EXPLAIN", "i", "pear -@g:{x}").decode()
    assert c.command("FT.INFO", "i")[8:10] == ["num_docs", 1]
    play(c, "HSET bad n many")
    assert info(c, "i")["hash_indexing_failures"] == 1 and b"bad" in info(c, "i")["Index Errors"]
    assert c.command("FT.CREATE", "two\r\nlines", "SCHEMA", "a\nb", "TAG") == "OK"
    assert c.command("FT._LIST") == ["i", b"two\r\nlines"]
    with server.connect() as three:
        three.command("HELLO", 3)
        row = {"id": b"k", "score": 1.0, "sortkey": b"#2", "extra_attributes": {b"g": b"Red"},
               "values": []}
        assert three.command(*search) == {"attributes": [], "format": "STRING", "results": [row],
                                          "total_results": 1, "warning": []}
        assert three.command("FT.INFO", "i")["attributes"][2]["flags"] == ["SORTABLE", "UNF"]
        rows = play(three, "FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 AS c")["results"]
        assert rows == [{"extra_attributes": {b"g": b"Red", b"c": b"1"}, "values": []}]


def hybrid(server, c):
    play(c, "FT.CREATE i SCHEMA t TEXT v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2",
         "HSET a t fig v 9", "HSET b t jam v 1")
    reply = play(c, "FT.HYBRID i SEARCH fig VSIM @v $q PARAMS 2 q 0")
    assert play(c, "FT.HYBRID i 2 SEARCH fig VSIM @v $q PARAMS 2 q 0")[:4] == reply[:4]
    assert "2 subqueries" in refused(c, "FT.HYBRID i 3 SEARCH fig VSIM @v $q PARAMS 2 q 0")
    assert reply[::2] == [b"total_results", b"results", b"warnings", b"execution_time"]
    assert [row[row.index(b"__key") + 1] for row in reply[3]] == [b"a", b"b"]


def cursors(server, c):
    play(c, "FT.CREATE i SCHEMA n NUMERIC", *["HSET k%d n %d" % (n, n) for n in range(5)])
    begin = "FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 2"
    rows, cursor = play(c, begin)
    assert rows[1:] == [[b"n", b"0"], [b"n", b"1"]]
    one, other = server.connect_all()
    assert one.command("FT.CURSOR", "READ", "i", cursor, "COUNT", 1) == [[5, [b"n", b"2"]], cursor]
    assert play(other, "MULTI", "FT.CURSOR READ i %d" % cursor, "EXEC") == \
        [[[5, [b"n", b"3"], [b"n", b"4"]], 0]]
    assert "Cursor not found" in refused(c, "FT.CURSOR READ i %d" % cursor)
    cursor = play(c, begin)[1]
    one.command("HELLO", 3)
    assert "RESP2" in refused(one, "FT.CURSOR READ i %d" % cursor)
    play(c, "FT.CURSOR DEL i %d" % cursor, begin + " MAXIDLE 1")
    assert refused(c, "FT.CURSOR DEL i %d" % cursor) == "Cursor does not exist"
    harness.wait_for("the idle one is freed", lambda: info(c, "i")["cursor_stats"][-1] == 0)
    play(c, *[begin] * 128)
    assert "Too many cursors" in refused(c, begin)
    one.close()
    other.close()


def cursors_leave_room_for_keys(server, c):
    play(c, "FT.CREATE i SCHEMA n NUMERIC")
    c.pipeline([["HSET", n, "n", n, "text", "x" * 100000] for n in range(20)])
    play(c, "CONFIG SET maxmemory 24mb maxmemory-policy allkeys-lru")
    begin = "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 1"
    cursor = play(c, begin)[1]
    assert refused(c, begin).startswith("OOM all cursors together are limited to 1/8")
    play(c, "FT.CURSOR DEL i %d" % cursor, begin)
    assert c.command("DBSIZE") == 20
    play(c, "CONFIG SET maxmemory 0 maxmemory-policy noeviction")


def expiry(server, c):
    """What has expired is gone before anything deletes it."""
    play(c, "DEBUG SET-ACTIVE-EXPIRE 0", "FT.CREATE i SCHEMA a TAG b TAG", "HSET k a x b x",
         "HSET gone a x", "HPEXPIRE k 100 FIELDS 1 a", "PEXPIRE gone 100", "FT.SEARCH i *",
         "SET clock 1 PX 101")
    harness.wait_for("the time is over", lambda: c.command("GET", "clock") is None)
    assert play(c, "MULTI", "FT.SEARCH i @a:{x}", "EXEC") == [[0]] and count(c, "i", "@a:{x}") == 0
    assert play(c, "FT.SEARCH i @b:{x}") == [1, b"k", [b"b", b"x"]]
    assert info(c, "i")["num_docs"] == 1
    play(c, "DEBUG SET-ACTIVE-EXPIRE 1")


def rights(server, c):
    play(c, "FT.CREATE own PREFIX 2 ann: ann2: SCHEMA t TEXT", "FT.CREATE all SCHEMA t TEXT",
         "FT.ALIASADD everything all", "ACL SETUSER ann on nopass %R~ann* +@search")
    with server.connect() as ann:
        play(ann, "AUTH ann x", "FT.SEARCH own *", "FT.CREATE new PREFIX 1 ann:x SCHEMA t TEXT")
        assert ann.command("FT._LIST") == ["own", "new"]
        for line in ("FT.SEARCH all *", "FT.AGGREGATE everything *", "FT.INFO all",
                     "FT.TAGVALS all t", "FT.CURSOR READ all 1", "FT.DROPINDEX all",
                     "FT.DROPINDEX own DD", "FT.CREATE x PREFIX 2 ann: an SCHEMA t TEXT",
                     "FT.ALTER all SCHEMA ADD n TAG", "FT.ALIASUPDATE everything own",
                     "FT.ALIASDEL everything", "FT.SYNDUMP all", "FT.ALIASLIST all"):
            play(c, "ACL LOG RESET")
            assert refused(ann, line).startswith("NOPERM"), line
            (entry,) = c.command("ACL", "LOG")
            assert entry[entry.index(b"object") + 1].decode() in line.split(), (line, entry)
        # These match the prefix as a key, but not every key that begins with it.
        for pattern in "ann:", "*:", "ann?", "ann[:*", "*[^a*":
            assert c.command("ACL", "SETUSER", "ann", "resetkeys", "~ann2:*", "~" + pattern) == "OK"
            assert refused(ann, "FT.SEARCH own *").startswith("NOPERM"), pattern
        play(c, "ACL SETUSER ann allkeys -@dangerous")
        for name in "FT.DROPINDEX", "FT._DROPINDEXIFX", "_FT._DROPINDEXIFX":
            assert refused(ann, name + " own DD").startswith("NOPERM"), name
        play(ann, "FT.SEARCH own *")
        play(c, "ACL SETUSER ann -@search")
        assert refused(ann, "FT.SEARCH own *").startswith("NOPERM")
    play(c, "ACL DELUSER ann")


def parameters(server, c):
    play(c, "FT.CREATE i SCHEMA t TEXT u TEXT", "HSET k t red u tea")
    assert count(c, "i", "@t:red tea") == 0
    play(c, "FT.CONFIG SET default_dialect 2", "FT.CONFIG SET ON_TIMEOUT FAIL", "FT.CONFIG HELP")
    assert count(c, "i", "@t:red tea") == 1
    assert c.command("FT.CONFIG", "GET", "default_d*") == [["DEFAULT_DIALECT", b"2"]]
    assert refused(c, "FT.CONFIG SET DEFAULT_DIALECT 9") and refused(c, "FT.CONFIG SET NOGC 1")
    assert "always fail" in refused(c, "FT.CONFIG SET ON_TIMEOUT RETURN")
    play(c, "CONFIG SET search-default-dialect 1")


def limits(server, c):
    play(c, "FT.CREATE i SCHEMA t TEXT", "HSET a t pear", "HSET b t plum")
    before = play(c, "CONFIG GET search-m* search-default-scorer")
    assert play(c, "FT.CONFIG GET MAXAGG*") == [["MAXAGGREGATERESULTS", b"unlimited"]]
    assert count(c, "i", "p*") == 0
    play(c, "FT.CONFIG SET MINPREFIX 1", "FT.CONFIG SET MAXSEARCHRESULTS -1")
    assert play(c, "FT.SEARCH i p* LIMIT 0 %d" % (2**63 - 1))[0] == 2
    play(c, "FT.CONFIG SET MAXSEARCHRESULTS 1", "FT.CONFIG SET MAXAGGREGATERESULTS 1",
         "FT.CONFIG SET MAXEXPANSIONS 1", "FT.CONFIG SET DEFAULT_SCORER tfidf")
    assert play(c, "FT.SEARCH i pe*|pl* NOCONTENT WITHSCORES") == [2, b"a", b"2"]
    assert count(c, "i", "p*") == 2
    server.expect_logged("search-max-prefix-expansions has no effect below")
    for command in "FT.SEARCH", "FT.AGGREGATE":
        assert refused(c, command + " i * LIMIT 0 2") == "LIMIT exceeds maximum of 1"
    assert c.command("CONFIG", "SET", *before) == "OK"


def old_commands(server, c):
    play(c, "HSET k t x", "FT.CREATE i SCHEMA t TAG")
    assert "only KEEPDOCS" in refused(c, "FT.DROP i DD")
    assert play(c, "FT.DROP i KEEPDOCS", "DBSIZE") == 1
    assert play(c, "FT.CREATE i SCHEMA t TAG", "FT.DROP i ''", "DBSIZE") == 0
    assert "'FT.ADD': it is not supported" in refused(c, "FT.ADD i k 1 FIELDS t x")
    play(c, "FT.CREATE i SCHEMA t TEXT")
    for line, names in (("%s i", "FT.SETPAYLOAD FT._DROPIFX TS.READ"),
                        ("FT.CURSOR %s i 0", "GC PROFILE"),
                        ("FT.CREATE j %s", "TEMPORARY PAYLOAD_FIELD NOSCOREIDX"),
                        ("FT.CREATE j LANGUAGE %s", "malay"),
                        ("FT.SEARCH i x %s", "WITHRAWIDS WITHPAYLOADS EXPLAINSCORE"),
                        ("FT.AGGREGATE i x %s", "WITHSORTKEYS"),
                        ("FT.SPELLCHECK i x %s", "FULLSCOREINFO")):
        for name in names.split():
            error = refused(c, line % name)
            assert name in error and "not supported" in error, error
    # An absent sort value does not hide a field that has the name of its alias.
    play(c, "FT.CREATE j SCHEMA n AS rank NUMERIC", "HSET k rank high")
    assert play(c, "FT.SEARCH j * SORTBY rank") == [1, b"k", [b"rank", b"high"]]


def less_usual_syntax(server, c):
    play(c, "FT.CREATE i SCHEMA t TEXT SORTABLE weight NUMERIC SORTABLE tag TAG separator AS s TEXT"
         " nostem NUMERIC", *["HSET k%d tag 'no %d x'" % (n, n) for n in range(11)])
    assert [f[3] for f in info(c, "i")["attributes"]] == ["t", "weight", "tag", "s", "nostem"]
    for tag in "$a $b x", "no  $b x | $a":
        assert play(c, "FT.SEARCH i '@tag:{%s}' PARAMS 4 a no b 7 DIALECT 2 RETURN 3 __key AS id"
                    % tag) == [1, b"k7", [b"id", b"k7"]]
    assert [len(play(c, "FT.AGGREGATE i * SORTBY 0" + more)) for more in ("", " MAX 2")] == [12, 3]


def profiles(server, c):
    play(c, "FT.CREATE i SCHEMA t TEXT", "HSET a t 'fig jam'", "HSET b t fig")
    for kind in "SEARCH", "AGGREGATE":
        assert play(c, f"FT.PROFILE i {kind} LIMITED QUERY -jam")[0] == play(c, f"FT.{kind} i -jam")
    for wrong in "HYBRID QUERY x", "SEARCH LIMITED QUERY", "AGGREGATE QUERY * WITHCURSOR":
        assert refused(c, "FT.PROFILE i " + wrong)
    (shard,) = play(c, "HELLO 3", "FT.PROFILE i SEARCH QUERY fig|jam")["Profile"]["Shards"]
    union = shard["Iterators profile"]
    assert union["Type"] == "UNION" and union["Time"] <= shard["Total profile time"]
    assert [(child["Term"], child["Number of reading operations"])
            for child in union["Child iterators"]] == [("fig", 2), ("jam", 1)]


def suggestions(server, c):
    def get(line):
        return play(c, "FT.SUGGET s " + line)

    assert get("a") == [] and play(c, "FT.SUGLEN s") == play(c, "FT.SUGDEL s a") == 0
    play(c, "FT.SUGADD s Äpfel 4 PAYLOAD red", "FT.SUGADD s äpfelchen 6", "FT.SUGADD s plum 1")
    assert get("äp") == ["äpfelchen".encode(), "Äpfel".encode()]
    assert play(c, "FT.SUGADD s Äpfel 2 INCR") == 3
    assert get("ÄP MAX 1 WITHSCORES WITHPAYLOADS") == ["Äpfel".encode(), b"3", b"red"]
    assert get("z") == get("plums") == get("lpu") == get("xlux FUZZY") == []
    for typed in "plums", "lum", "xplu", "pxu", "plm":
        assert get(typed + " FUZZY WITHPAYLOADS") == [b"plum", None], typed
    c.pipeline([["FT.SUGADD", "s", "plum%d" % n, n, "PAYLOAD", "x" * n * 50] for n in range(200)])
    assert get("plum MAX 2 WITHPAYLOADS") == [b"plum", None, b"plum199", b"x" * 9950]
    assert get("plum TRIM") == [b"plum"] and len(get("plu TRIM")) == 5
    for line in "s a nan", "s a inf", "s '' 1", "s a 1 PAYLOAD", "s %s 1" % ("a" * 5000):
        assert refused(c, "FT.SUGADD " + line).startswith("ERR"), line
    assert refused(c, "FT.SUGGET s a MAX 0") and play(c, "FT.SUGDEL s PLUM") == 0
    play(c, "DEL s", "FT.SUGADD s one 1", "ZADD s 0 other")  # a member that is no suggestion
    assert get("o") == [b"one"] and play(c, "ZREM s other", "FT.SUGDEL s one") == 1
    assert play(c, "EXISTS s") == 0 and play(c, "SET s 1")
    assert refused(c, "FT.SUGGET s a").startswith("WRONGTYPE")


def main():
    with harness.Kvstash() as server:
        for case in (definitions, synonyms_for_later_writes, indexes_are_counted_at_once,
                     prefixes_of_any_bytes, forms_of_redis, deleting_spares_other_keys, databases,
                     transactions, replies, hybrid, cursors, cursors_leave_room_for_keys, expiry,
                     rights, parameters, limits, old_commands, less_usual_syntax, profiles,
                     suggestions):
            with server.connect() as c:
                harness.case(case, server, c)
                server.check_region()
                play(c, "FLUSHALL")


harness.run(main)
