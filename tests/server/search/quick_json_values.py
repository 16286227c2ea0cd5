#!/usr/bin/python3
"""A JSON value keeps its type in filters, steps and replies, in each dialect."""
import itertools
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import keys, play, refused  # noqa: E402

# JSON text, the field's type, its reply before dialect 3, and whether it is true.
VALUES = [("null", "TAG", None, False), ("null", "NUMERIC", None, False),
          ("null", "TEXT", None, False), ("false", "TAG", b"0", False), ("true", "TAG", b"1", True),
          ("0", "NUMERIC", b"0", False), ("2.5", "NUMERIC", b"2.5", True),
          ('"false"', "TAG", b"false", True), ('"null"', "TEXT", b"null", True),
          ('"0"', "TAG", b"0", True), ('""', "TEXT", b"", False)]


def aggregate(c, steps):
    return [dict(zip(row[::2], row[1::2])) for row in play(c, "FT.AGGREGATE i * " + steps)[1:]]


def each_value_in_each_step(c):
    for (text, kind, shown, truth), sortable in itertools.product(VALUES, ("", "SORTABLE")):
        schema = f"SCHEMA $.v AS v {kind} {sortable}"
        play(c, "FLUSHALL", "FT.CREATE i ON JSON " + schema, """JSON.SET k $ '{"v":%s}'""" % text,
             "FT.CREATE true ON JSON FILTER @v " + schema,
             "FT.CREATE none ON JSON FILTER !exists(@v) " + schema)
        assert (keys(c, "true"), keys(c, "none")) == (["k"] * truth, ["k"] * (shown is None)), text
        for dialect, load in itertools.product((1, 2, 3, 4), ("", "LOAD 1 @v")):
            reply = shown if dialect < 3 else b"[%s]" % text.encode()
            assert play(c, f"FT.SEARCH i * RETURN 1 v DIALECT {dialect}")[2] == [b"v", reply]
            (row,) = aggregate(c, f"{load} APPLY !!@v AS t APPLY exists(@v) AS e DIALECT {dialect}")
            assert (int(row[b"t"]), int(row[b"e"])) == (truth, shown is not None), (text, row)
            assert not load or row[b"v"] == reply, (text, row)


def steps_get_the_first_match(c):
    play(c, "FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC $.t AS t TEXT",
         """JSON.SET a $ '{"n":[100,1],"t":"oak"}'""", """JSON.SET b $ '{"n":9,"t":null}'""",
         """JSON.SET c $ '{"n":[],"t":"elm","id":9007199254740993}'""")
    assert [row[b"n"] for row in aggregate(c, "LOAD 1 n SORTBY 1 @n DIALECT 3")] == \
        [b"[9]", b"[[100,1]]", b"[[]]"]
    assert aggregate(c, "LOAD 1 n GROUPBY 0 REDUCE SUM 1 @n AS s DIALECT 4") == [{b"s": b"109"}]
    assert aggregate(c, "LOAD 1 t APPLY upper(@t) AS u DIALECT 3")[0] == \
        {b"t": b'["oak"]', b"u": b"OAK"}
    assert keys(c, "i", "*", "SORTBY", "t") == ["c", "a", "b"]
    assert play(c, "FT.SEARCH i elm RETURN 1 $.id")[2] == [b"$.id", b"9007199254740993"]
    assert play(c, "FT.SEARCH i '@n:[9 9]' SORTBY t WITHSORTKEYS RETURN 1 t HIGHLIGHT") == \
        [1, b"b", None, [b"t", None]]


def a_sortable_boolean_is_shown_as_a_word(c):
    play(c, "FT.CREATE i ON JSON SCHEMA $.b AS b TAG SORTABLE $.b AS plain TAG",
         """JSON.SET k $ '{"b":true}'""")
    assert aggregate(c, """FILTER "@b == 'true' && @b == 1" GROUPBY 2 @b @plain""") == \
        [{b"b": b"true", b"plain": b"1"}]


def missing_values_in_the_filter_of_an_index(c):
    play(c, "HSET k b 1")
    for condition, passes in (("@a>0 || @b==1", 1), ("@a || @b", 1), ("!(0==@a)", 1), ("@a!=0", 0),
                              ("@a && @b", 0), ("@a+1 || @b", 0)):
        play(c, "FT._DROPINDEXIFX i", f"FT.CREATE i FILTER '{condition}' SCHEMA a TAG b TAG")
        assert len(keys(c, "i")) == passes, condition
    play(c, "FT.CREATE all SCHEMA a TAG b TAG")
    assert "Could not find" in refused(c, "FT.AGGREGATE all * FILTER '@a>0 || @b==1'")


def distance_between_texts_of_an_array(c):
    play(c, "FT.CREATE i ON JSON SCHEMA $ AS t TEXT", """JSON.SET k $ '["oak","elm"]'""")
    assert [keys(c, "i", "oak elm", "SLOP", slop) for slop in (98, 99)] == [[], ["k"]]


def main():
    with harness.Kvstash() as server:
        for case in (each_value_in_each_step, steps_get_the_first_match,
                     a_sortable_boolean_is_shown_as_a_word, distance_between_texts_of_an_array,
                     missing_values_in_the_filter_of_an_index):
            with server.connect() as c:
                harness.case(case, c)
                play(c, "FLUSHALL")


harness.run(main)
