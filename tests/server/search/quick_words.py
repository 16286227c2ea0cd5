#!/usr/bin/python3
"""Words beyond ASCII: case, punctuation, accents and Chinese; sounds; corrections of spelling."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import count, info, play, refused  # noqa: E402


def finds(c, index, *queries):
    for query in queries:
        assert count(c, index, query) == 1, (index, query)


def case_is_folded(c):
    play(c, "FT.CREATE i STOPWORDS 1 daß SCHEMA t TEXT NOSTEM g TAG",
         "FT.CREATE tr STOPWORDS 1 MI LANGUAGE turkish SCHEMA t TEXT g TAG",
         "HSET k t 'ΚΟΣΜΟΣ Straße IRMAK İzmir' g ΚΟΣΜΟΣ,Weiß,ID", "FT.SYNUPDATE i s weg STRAẞE")
    finds(c, "i", "κοσμος", "ΚΟΣ*", "DASS STRASSE", "weg", "irmak izmir", "@g:{κοσμος}",
          "@g:{WEIẞ}")
    finds(c, "tr", "ırmak mı", "Irm*", "izmir", "İZMİR", "@g:{id}")
    assert count(c, "tr", "irmak") == count(c, "i", "@g:{weiss}") == 0
    assert [tag.decode() for tag in play(c, "FT.TAGVALS i g")] == ["id", "weiß", "κοσμος"]


def long_tags(c):
    """The index has the first 4,096 bytes of a tag, or fewer if a character would be cut there."""
    heads = ["x" * 4096, "y" * 4095, "z " * 9000 + "z"]
    tags = [head + tail for head in heads for tail in ("", "ä", "äb", "ö")]
    play(c, "FT.CREATE i SCHEMA g TAG g AS exact TAG CASESENSITIVE n NUMERIC",
         "FT.CREATE j ON JSON SCHEMA $.g[*] AS g TAG")
    for n, tag in enumerate(tags):
        play(c, "HSET h%d n %d g 'one, %s '" % (n, n, tag),
             """JSON.SET j%d $ '{"g": ["one", "%s"]}'""" % (n, tag))
    for n, tag in enumerate(tags):
        finds(c, "i", "@g:{%s}" % tag.upper(), "@exact:{%s}" % tag,
              "@n:[%d %d] @g:{%s}" % (n, n, tag))
        finds(c, "j", "@g:{%s}" % tag)
        assert count(c, "i", "-@g:{%s}" % tag) == len(tags) - 1


def unicode_words(c):
    play(c, "FT.CREATE i UNICODEWORDS SCHEMA t TEXT", "FT.CREATE plain SCHEMA t TEXT",
         "HSET k t '«rose» cat’s ten\u00a0miles cafe\u0301 up\\—down'", "DEBUG RELOAD")
    finds(c, "i", "rose", "cat", "cat’s", "mile", "CAFÉ", "cafe\u0301", '"ten miles"', "«ro*",
          "rose — cat", "up\\—down")
    assert count(c, "plain", "rose|cat|miles|café") == count(c, "i", "down") == 0
    assert play(c, "FT.SEARCH i 'rose $p' PARAMS 2 p — DIALECT 2") == [0]
    assert play(c, "FT.SEARCH i rose HIGHLIGHT")[2][1].decode().startswith("«<b>rose</b>»")
    assert info(c, "i")["index_options"] == ["UNICODEWORDS"]


def chinese(c):
    play(c, "FT.CREATE i LANGUAGE chinese SCHEMA t TEXT", "FT.CREATE plain SCHEMA t TEXT",
         "FT.CREATE each LANGUAGE_FIELD l SCHEMA t TEXT",
         "HSET k l chinese t 我们今天在北京学习Linux系统，然后喝咖啡。", "HSET long t 茶" + "朋友" * 200)
    finds(c, "i", "北京", "咖啡", "linux", "北京咖啡", '"今天在北京"', "咖*", "朋友")
    finds(c, "each", "北京")
    finds(c, "plain", "我*", "*京*")
    assert count(c, "i", '京|朋|友|"北京咖啡"') == count(c, "plain", "北京") == 0
    assert play(c, "FT.SEARCH each $p PARAMS 2 p 北京咖啡 LANGUAGE chinese DIALECT 2")[0] == 1
    assert "在<b>北京</b>学" in play(c, "FT.SEARCH i 北京 HIGHLIGHT RETURN 1 t")[2][1].decode()


def chinese_pieces(c):
    """The dictionary splits 数据库, 服务器 and 北京大学."""
    play(c, "FT.CREATE i LANGUAGE chinese SCHEMA t TEXT",
         "HSET k t 北京大学的学生在Linux服务器上使用数据库，维生素c￥5999，５Ｇ")
    for word in "数据库", "服务器", "北京大学", "linux服务器", "维生素c":
        finds(c, "i", word, word + "*", "*" + word, "*%s*" % word, "%" + word + "%")
    finds(c, "i", "北京大*", "5999", "￥5999", "5g", "５ｇ", "５Ｇ*")
    assert count(c, "i", "数据表*") == 0
    play(c, "FT.SYNUPDATE i one 数据库 db 资料库", "HSET apart t 库的数据")
    finds(c, "i", "db", "资料库", "使用资料库", "(使用 db)=>{$slop:0}")
    assert play(c, "FT.SEARCH i db VERBATIM") == [0]
    assert "<b>数据" in play(c, "FT.SEARCH i db HIGHLIGHT")[2][1].decode()
    play(c, "HSET short t 内存db", "FT.SYNUPDATE i two SKIPINITIALSCAN 服务器 host")
    assert count(c, "i", "host") == 0
    play(c, "HSET later t 服务器")
    finds(c, "i", "内存数据库", "host")


def sounds(c):
    play(c, "FT.CREATE i SCHEMA t TEXT PHONETIC dm:fr u TEXT",
         "HSET k t 'Jon Smyth Émile François 2015' u Philip")
    finds(c, "i", "john", "@t:smith", "emil", "fransoi", "(john smith)=>{$slop:0; $phonetic:true}",
          "jon=>{$phonetic:false}", "@u:philip=>{$phonetic:false}")
    for query in "filip", '"john"', "@u:john", "2016", "(john smith)=>{$phonetic:false}", "john*":
        assert count(c, "i", query) == 0, query
    assert play(c, "FT.SEARCH i john VERBATIM") == [0]
    assert play(c, "FT.SEARCH i john HIGHLIGHT RETURN 1 t")[2][1].startswith(b"<b>Jon</b> Smyth")
    assert "PHONETIC" in refused(c, "FT.SEARCH i @u:filip=>{$phonetic:true}")
    for pair in ("knight:NT laugh:LF schmidt:XMT school:SKL michael:MKL accident:AKST edge:AJ "
                 "thumb:0M xavier:SF island:ALNT nation:NXN wright:RT danger:TNJR").split():
        word, code = pair.split(":")
        assert "<%s(" % code in play(c, "FT.EXPLAIN i " + word).decode(), pair


def any_bytes(c):
    """A text finds itself as a phrase, however odd it is."""
    rng = random.Random(1)
    pieces = [x.encode() for x in [*"茶北京𠀀々⺀Iıßﬃΐ\u0301，’ -", "\\—", "\\茶"]] + [b"\xe8\x8c", b"\xff"]
    play(c, "FT.CREATE zh LANGUAGE chinese SCHEMA t TEXT",
         "FT.CREATE tr LANGUAGE turkish UNICODEWORDS SCHEMA t TEXT PHONETIC dm:en")
    for _ in range(60):
        text = b"x" + b"".join(rng.choice(pieces) * rng.choice((1, 1, 2, 70)) for _ in range(8))
        c.command("HSET", "k", "t", text)
        for index in "zh", "tr":
            reply = c.command("FT.SEARCH", index, b'"%s"' % text, "HIGHLIGHT", "SUMMARIZE")
            assert isinstance(reply, list) and reply[0] == 1, (index, text, reply)


def rarity(c):
    """TFIDF counts one document more than there are."""
    play(c, "FT.CREATE i SCHEMA t TEXT", "HSET a t plum", "HSET b t pear")
    assert play(c, "FT.SEARCH i plum WITHSCORES NOCONTENT SCORER TFIDF") == [1, b"a", b"2"]


def spelling(c):
    def corrections(line):
        ((_, _, found),) = play(c, "FT.SPELLCHECK i " + line)
        return [(word.decode(), float(score)) for score, word in found]

    play(c, "FT.CREATE i PREFIX 1 k SCHEMA t TEXT u TEXT", "HSET k1 t pear u peas",
         "HSET k2 t pear", "HSET k3 t peak", "FT.SEARCH i *", "DEL k3")
    assert corrections("'the pear Peak pe*'") == [("pear", 1), ("peas", 0.5)]
    assert corrections("@u:peak") == [("peas", 0.5)]
    assert corrections("bexr") == [] and corrections("bexr DISTANCE 2") == [("pear", 1)]
    assert play(c, "FT.DICTADD d pear fig Peat") == 3 and play(c, "FT.DICTDEL d fig jam") == 1
    assert play(c, "DEBUG RELOAD", "FT.DICTDUMP d") == [b"Peat", b"pear"]
    assert corrections("@t:peak TERMS INCLUDE d TERMS INCLUDE d") == [("pear", 1), ("Peat", 0)]
    assert play(c, "MULTI", "FT.SPELLCHECK i peat TERMS EXCLUDE d", "EXEC") == [[]]
    assert play(c, "FT.DICTDUMP none") == []
    for wrong in "DISTANCE 5", "DISTANCE", "TERMS d", "TERMS INCLUDE", "TERMS INCLUDE k1":
        assert refused(c, "FT.SPELLCHECK i x " + wrong)
    play(c, "ACL SETUSER ann on nopass ~k* +@all", "HELLO 3 AUTH ann x")
    assert play(c, "FT.SPELLCHECK i bear") == {"results": {b"bear": [{b"pear": 1.0}]}}
    assert refused(c, "FT.SPELLCHECK i x TERMS INCLUDE d").startswith("NOPERM")
    play(c, "RESET")


def main():
    with harness.Kvstash() as server:
        for case in (case_is_folded, long_tags, unicode_words, chinese, chinese_pieces, sounds,
                     any_bytes, rarity, spelling):
            with server.connect() as c:
                harness.case(case, c)
                play(c, "FLUSHALL")


harness.run(main)
