"""newer_commands.py - random requests of the commands and options that came after Redis 7.0.

No reply may depend on the clock or on chance, so that it can be recorded: times are absolute and
far away or long past, entries have given ids, and searches are exact. Each generator is a list of
templates. In a template <name> draws from POOLS, [words] is optional, and (a|b) is a choice.
"""
import re

FAR_S = (4102444800, 4133980800, 5000000000)
POOLS = {
    "string": "s0 s1 s2 s0 s1 s2 none h0",
    "counter": "n0 n1 n2 s0",
    "hash": "h0 h1 h2 h0 h1 h2 none s0",
    "zset": "z0 z1 z2 none",
    "stream": "x0 x1 x0 x1 x0 x1 none",
    "vectors": "v0 v1 v0 v1 v0 v1 none s0",
    "value": "a b c 1 7 -3 2.5 hello",
    "digest": "e6c632b61e964e1f 575a0b1c44d8843f 0000000000000000",
    "whole": "0 1 2 3 5 -1 -4 10 100 -100 9223372036854775807 -9223372036854775808",
    "real": "0 1 0.5 -2.25 10 1e3 -100",
    "small": "0 1 2 3 5",
    "count": "1 2 3 10",
    "seconds": "%d %d %d" % FAR_S,
    "ms": "%d000 %d500 %d001" % FAR_S,
    "field": "f0 f1 f2 f3 f4",
    "member": "a b c d e f g h",
    "group": "g0 g0 g1",
    "consumer": "ann bob",
    "id": " ".join("%d-1" % i for i in range(1, 13)),
    "references": "KEEPREF DELREF ACKED",
    "attribute": '{"year":1980,"kind":"dry_red","tags":["a","b"],"seen":false} {"year":"1990"} {} '
    '{"year":2001,"kind":"red","tags":[1,2],"seen":true} '
    '{"year":-5e2,"kind":"","tags":[],"seen":null}',
    "term": '.year .year .kind .tags .seen .none 0 1 2 1980 -500 "red" "a" "" "1990" null',
    "list": '.tags .kind .year ["red","a"] [1,1980] [] "dark_red"',
    "compare": "== != < <= > >=",
    "reckon": "+ - * / % **",
    "array": "a0 a1 a0 a1 a0 a1 s0",
    "index": "0 0 1 2 3 4 5 7 12 02 9223372036854775808 18446744073709551614",
    "element": "a ab Ab hello 1 7 -3 300 2.5 3.4 1e3 -0.0 9223372036854775807",
    "regex": r"^a l{2} ^.$ \d\.\d [[:upper:]] (a|7)$ b** [^a-z]+",
    "junk": "x 0 -1 99 NX FIELDS IDS COUNT 1.5",
}
FIELDS = "FIELDS (1 <field>|2 <field> <field>|3 <field> <field> <field>)"
IDS = "IDS (1 <id>|2 <id> <id>|3 <id> <id> <id>)"
TIME = "EXAT <seconds>|PXAT <ms>"
# A filter is one argument: ~ stands for a blank in it.
CONDITION = ("[not~]{~(<term>~<compare>~<term>|<term>~in~<list>|"
             "<term>~<reckon>~2~<compare>~<term>|<term>)~}")

GENERATORS = {
    "strings": [
        "SET <string> <value> [(IFEQ <value>|IFNE <value>|IFDEQ <digest>|IFDNE <digest>|NX|XX)]"
        " [GET]"
        " [(%s|KEEPTTL)]" % TIME,
        "DELEX <string> [(IFEQ <value>|IFNE <value>|IFDEQ <digest>|IFDNE <digest>)]",
        "DIGEST <string>",
        "MSETEX (1 <string> <value>|2 <string> <value> <counter> <small>) [(NX|XX)]"
        " [(%s|KEEPTTL)]" % TIME,
        "INCREX <counter> [BYINT <whole>] [LBOUND <whole>] [UBOUND <whole>] [SATURATE]"
        " [(%s|PERSIST)] [ENX]"
        % TIME,
        "INCREX f<small> BYFLOAT <real> [LBOUND <real>] [UBOUND <real>] [SATURATE]",
        "BITOP (DIFF|DIFF1|ANDOR|ONE) b <string> [<string>] [<counter>]",
        "GET (b|<string>|<counter>)",
        "PEXPIRETIME (<string>|<counter>)",
        "HSET h0 f v",
    ],
    "hashes": [
        "HSET <hash> <field> <value> [<field> <value>]",
        "HSETEX <hash> [(FNX|FXX)] [(%s|KEEPTTL|PXAT 1)]"
        " FIELDS (1|2 <field> <value>) <field> <value>" % TIME,
        "HGETEX <hash> [(%s|PERSIST|EXAT 1)] %s" % (TIME, FIELDS),
        "HGETDEL <hash> " + FIELDS,
        "(HEXPIREAT <hash> <seconds>|HPEXPIREAT <hash> (<ms>|<ms>|1)) [(NX|XX|GT|LT)] " + FIELDS,
        "(HEXPIRETIME|HPEXPIRETIME|HPERSIST) <hash> " + FIELDS,
        "(HINCRBY|HINCRBYFLOAT) <hash> <field> <small>",
        "HMGET <hash> f0 f1 f2 f3 f4",
        "(HLEN|EXISTS) <hash>",
        "SET s0 v",
    ],
    "sorted sets": [
        "ZADD z(0|1|2) <real> <member> [<real> <member>]",
        "ZREM <zset> <member> <member>",
        "(ZRANK|ZREVRANK) <zset> <member> [WITHSCORE]",
        "(ZUNION|ZINTER) 2 <zset> <zset> [WEIGHTS <count> <count>]"
        " [AGGREGATE (COUNT|COUNT|SUM|MIN)] WITHSCORES",
    ],
    "streams": [
        "XADD x(0|1) [<references>] [MAXLEN (5|10)] <next> f <value>",
        "XADD x(0|1) <next> f <value>",
        "XGROUP CREATE <stream> <group> 0 [ENTRIESREAD (0|99)]",
        "XREADGROUP GROUP <group> <consumer> COUNT <count> STREAMS <stream> (>|>|0)",
        "XDELEX <stream> [<references>] " + IDS,
        "XACKDEL <stream> <group> [<references>] " + IDS,
        "XNACK <stream> <group> (SILENT|FAIL|FATAL) %s [RETRYCOUNT <small>] [FORCE]" % IDS,
        "XTRIM <stream> (MAXLEN (3|8)|MINID <id>) [<references>]",
        "XPENDING <stream> <group>",
        "XRANGE <stream> - +",
        "XREAD STREAMS <stream> +",
        "XCFGSET <stream> [IDMP-DURATION (0|100|500)] [IDMP-MAXSIZE (0|7|100)]",
        "XINFO (GROUPS <stream>|STREAM <stream>)",
    ],
    "vector sets": [
        "VADD v(0|1) VALUES 2 <count> <real> <member> NOQUANT SETATTR <attribute>",
        "VADD v(0|1) VALUES 2 <count> <real> <member> NOQUANT SETATTR <attribute>",
        "VREM <vectors> <member>",
        "VSETATTR <vectors> <member> <attribute>",
        "(VGETATTR|VISMEMBER) <vectors> <member>",
        "(VCARD|VDIM) <vectors>",
        "VRANGE <vectors> (-|`<member>|{<member>) (+|`<member>|{<member>) [(<small>|-1)]",
        "VSIM v(0|1) VALUES 2 1 1 TRUTH FILTER " + CONDITION,
        "VSIM v(0|1) VALUES 2 1 1 TRUTH FILTER %s~(and|or)~%s" % (CONDITION, CONDITION),
        "SET s0 v",
    ],
    "arrays": [
        "ARSET <array> <index> <element> [<element> <element>]",
        "ARMSET <array> <index> <element> [<index> <element>]",
        "(ARINSERT <array>|ARRING <array> <count>) <element> [<element>]",
        "(ARSEEK|ARDEL|ARGET) <array> <index>",
        "(ARDELRANGE|ARGETRANGE|ARMGET) <array> <index> <index>",
        "(ARLEN|ARCOUNT|ARNEXT|TYPE) <array>",
        "ARSCAN <array> <index> <index> [LIMIT <small>]",
        "AROP <array> <index> <index> (SUM|MIN|MAX|AND|OR|XOR|USED|MATCH <element>)",
        "ARGREP <array> (-|<index>) (+|<index>) (EXACT <element>|MATCH <element>|GLOB a*)"
        " [RE <regex>] [(AND|OR)] [NOCASE] [WITHVALUES] [LIMIT <count>]",
        "SET s0 v",
    ],
}
ROUND = 150  # requests, after which all keys go: so they stay small, and ids are found
SPOILED = 0.05
GROUP = re.compile(r"\(([^()\[\]]*)\)|\[([^()\[\]]*)\]")
LITERAL = str.maketrans("{}`", "()[")


def expand(rng, template, next_id):
    def choose(match):
        return rng.choice(match[1].split("|") if match[1] is not None else [match[2], ""])

    def draw(match):
        return next_id if match[1] == "next" else rng.choice(POOLS[match[1]].split())

    while GROUP.search(template):
        template = GROUP.sub(choose, template)
    words = re.sub(r"<(\w+)>", draw, template.translate(LITERAL)).split()
    return [word.replace("~", " ") for word in words]


def requests(rng, templates, count):
    """Some have a word too many or too few, or a wrong one."""
    for i in range(count):
        if i % ROUND == 0:
            yield ["FLUSHALL"]
        words = expand(rng, rng.choice(templates), "%d-1" % (1 + i % ROUND // 6))
        if rng.random() < SPOILED and len(words) > 2:
            at = rng.randrange(2, len(words) + 1)
            words[at:at + rng.randrange(2)] = expand(rng, "[<junk>]", "")
        yield words
