"""values.py - the arguments that writes.py draws, and the keys that a round begins with.

An argument's name selects its pool: first "ROW NAME", then "GROUP NAME", then "NAME", and last its
type. So a new command needs a line here only if the usual values never make it change data;
tests/server/command/test_coverage says so then. A new type of value needs a line in FILL.

A pool is a pair: ordinary values and extreme ones. A time is either over within SOON_S or days
away, so that no key expires while servers are compared.
"""
import struct

SOON_S = 0.005
TIMEOUT = b"0.0011"  # of blocking commands, and no other argument
INT_MAX, UINT_MAX = 2**63 - 1, 2**64 - 1
DOUBLE_MAX = "1.7976931348623157e308"
LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return %d end)"


def pool(ordinary, extreme=()):
    """Words may stand in one text, with blanks between them."""
    def encoded(values):
        values = values.split() if isinstance(values, str) else values
        return [v if isinstance(v, bytes) else str(v).encode() for v in values]
    return encoded(ordinary), encoded(extreme or ordinary)


INTEGERS = pool("0 1 1 2 2 3 5 10 -1 -2",
                [255, 65536, 2**31 - 1, 2**32 - 1, 2**32, 2**53 + 1, INT_MAX, -INT_MAX - 1, "x"])
DOUBLES = pool("0 1 2 -1 0.5 1.5 0.1 -2.25 10 100",
               [DOUBLE_MAX, "-" + DOUBLE_MAX, "5e-324", "1e17", "-0", "inf", "-inf", "nan", 2**63])
# Among them are words that are options elsewhere: code that rewrites a command must not take them.
TEXTS = pool("a b c d e 1 2 3",
             ["", "\0\r\n", b"\xff\xfe", "x" * 65, "y" * 300, "z" * 9000, "0123456789" * 7000, "-0",
              "1.50", INT_MAX, "*", "~", "LIMIT", "KEEPREF", "FIELDS", "CAS", "FORMAT",
              "GET", "NX"])
BY_TYPE = {"integer": INTEGERS, "double": DOUBLES, "string": TEXTS, "pattern": TEXTS}

SIZES = pool("1 2 3 4 8 20", [0, -1, 1000, INT_MAX])  # a size in between would only fill memory
RATES = pool("0.1 0.01 0.5", "0 1 0.999999 0.001 -1 nan")
IDS = pool("1-1 2-1 3-1 4-1 5-1 6-1 7-1 8-1",
           ["0", "0-1", "9", "99999999999999-5", "%d-%d" % (UINT_MAX, UINT_MAX), "5-%d" % UINT_MAX])
# The first is the digest of "a".
DIGESTS = pool("e6c632b61e964e1f 0123456789abcdef", ["abc", "", "E6C632B61E964E1F"])
BOUNDS = pool("0 1 2 5 -1 -inf +inf (1", "[a (c - + 1e308 nan")
LEX = pool("- + [a [c (b (e")
DATABASES = pool("0 1", "2 -1 16")
DOCUMENT = '{"a":[1,2,[3],{"b":4},5,6],"n":1,"f":1.5,"s":"x","t":true,"o":{"a":[7,8],"n":2}}'
# So many members give an object an index, and these are too long for an entry.
MEMBERS = "".join('"m%d":"a text of some length",' % i for i in range(150))
INDEXED = DOCUMENT.replace('{"a"', '{%s"a"' % MEMBERS).replace(" ", "_")
LONG_TEXT = DOCUMENT.replace('"x"', '"%s"' % ("x" * 4999))  # in parts, and the last is nearly full
JSON = pool([DOCUMENT, "1", '"y"', "[1,2,3]", '{"n":null,"k":2}', "true", "null", "2.5",
             "[0.123456789,60001]"],
            [DOUBLE_MAX, INT_MAX, UINT_MAX, "-0.0", "5e-324", "1e2", '"\\u0000\\ud83d\\ude00"', "{",
             "[" * 100 + "]" * 100, '"%s"' % ("w" * 9000), str(list(range(3000))), '{"":{}}',
             INDEXED])
MOMENTS = pool([*range(0, 400, 15), 1000, 1001, 5000], ["*", 2**53, INT_MAX - 1, INT_MAX, -1, "x"])
AGGREGATORS = pool("avg sum min max count first last range std.p std.s var.p var.s twa twa "
                   "countNaN countAll", ["min,max", ""])
IDLE = pool("0", [-1, 10**9, INT_MAX])

BY_NAME = {
    "seconds": pool([10**6, 10**7], [0, -1, 2**31, INT_MAX // 1000, INT_MAX]),
    "milliseconds": pool([10**9, 10**10, 10**9, 1], [0, -1, 2, 2**45, INT_MAX]),
    "unix-time-seconds": pool([4102444800, 5000000000], [0, 1, -1, 2**36, INT_MAX // 1000]),
    "unix-time-milliseconds": pool([4102444800123, 5 * 10**12], [0, 1, -1, 2**46 - 1, INT_MAX]),
    "ttl": pool([0, 0, 4102444800123], [1, -1, INT_MAX]),
    "timeout": pool([TIMEOUT]),
    "xreadgroup milliseconds": pool("1"),
    "migrate timeout": pool("60000"),
    "host": pool("127.0.0.1"),
    "username": pool("default"),
    **dict.fromkeys(["db", "destination-db", "index1", "index2"], DATABASES),
    "lset index": pool(INTEGERS[0], [2**31 - 1, -2**31]),  # Redis 7.2 cuts it to 32 bits
    **dict.fromkeys(["array index", "array start", "array end"],
                    pool("0 1 2 3 5 100 255 256 300 599", [4096, 2**32, 2**63, UINT_MAX - 1, -1])),
    "array size": pool("3 5 300 600 600", [0, 1, INT_MAX]),
    "frequency": pool("0 5 255", "256 -1"),
    "sort pattern": pool("# nosort string:* hash:*->a"),
    "offset": pool("0 1 2 7 100", [70000, -1, "#3", INT_MAX]),
    "setbit value": pool("0 1"),
    "encoding": pool("u8 i5 u1 i64", "u63 u64"),
    "operation": pool("AND OR XOR NOT DIFF DIFF1 ANDOR ONE"),
    "pfdebug subcommand": pool("TODENSE GETREG DECODE ENCODING"),
    **dict.fromkeys(["ifdeq-digest", "ifdne-digest"], DIGESTS),
    **dict.fromkeys(["ifeq-value", "delifeq value"], pool("a a 1")),
    "cl.throttle max-burst": pool("4 20", [0, -1, INT_MAX]),
    "cl.throttle count": pool("1 2", [0, INT_MAX]),
    "cl.throttle period": pool([10**6], [0, -1, INT_MAX]),
    "lowerbound": pool("-100 0", [-INT_MAX - 1, "-inf", "0.5"]),
    "upperbound": pool("100 3", [INT_MAX, "inf", "2.5"]),
    **dict.fromkeys(["min", "max"], BOUNDS),
    **dict.fromkeys(["zremrangebylex min", "zremrangebylex max"], LEX),
    **dict.fromkeys(["zrangestore min", "zrangestore max"], pool("0 1 -1 5 - + [b", BOUNDS[1])),
    "sorted-set weight": DOUBLES,
    "longitude": pool("13 13.4 14 12.5", "180 -180 0 181"),
    "latitude": pool("38 38.1 37.5 39", "85.05112878 -85.05112878 0 90"),
    **dict.fromkeys(["radius", "geo width", "geo height"], pool("1 200 500000", "0 1e300 -1")),
    **dict.fromkeys(["id", "last-id", "max_deleted_entry_id", "stream start"], IDS),
    # When a server forgets ids that are too old depends on its clock.
    "xidmprecord stream-id": pool(["99999999999999-%d" % n for n in range(4)], IDS[1][4:5]),
    "xadd id": pool("20-1 21-* 22-* 30 99999999999999-*", IDS[1]),
    "xsetid last-id": pool("8-1 50-1 99999999999999-9", IDS[1]),
    "xreadgroup id": pool("> > > 0", IDS[1]),
    "threshold": pool("0 1 3 5 7 100", IDS[1] + [INT_MAX]),
    **dict.fromkeys(["group", "groupname"], pool("g g g h", ["", "G" * 70])),
    **dict.fromkeys(["consumer", "consumername"], pool("ann bob eve", ["", "C" * 9000])),
    "min-idle-time": IDLE,
    "entries_added": pool("8 20 100", INTEGERS[1]),
    "idmp-duration": pool("80000 86400", "0 86401"),
    **dict.fromkeys(["capacity", "expansion", "bucketsize", "maxiterations", "width", "depth",
                     "topk", "compression", "dim"], SIZES),
    **dict.fromkeys(["error", "error_rate", "probability", "decay"], RATES),
    "cms width": pool("8", SIZES[1]),
    "cms depth": pool("2", SIZES[1]),
    "cms bytes": pool("1 2 4", "0 3 8"),
    "cms weight": INTEGERS,
    "cms increment": pool([1, 2, 5, 2**31], INTEGERS[1]),
    "topk increment": pool("1 2 5", "0 -1 1000 100001 x"),
    "item": pool(list("abcdefghijklmnop"), TEXTS[1]),
    "path": pool("$ . $.a $.a .a $..a $.n $..n .f $.s $.t $.o $.new $.*",
                 ["$..*", "$.a[-1]", "$.a[0:2]", "$.a[0,0]", "$.a[?(@>1)]", "$.x.y", "$[", ""]),
    **dict.fromkeys(["json value", "json", "attributes"], JSON),
    "json.strappend value": pool(['"y"'], JSON[1]),
    **{"json.num%sby value" % how: DOUBLES for how in ("incr", "mult", "pow")},
    "build-exploration-factor": pool("10 200", "0 1 1000000"),
    "numlinks": pool("16 16 4", "0 256 300 4096"),
    "timeseries timestamp": MOMENTS,
    "timeseries from": pool(MOMENTS[0] + [b"-"], MOMENTS[1]),
    "timeseries to": pool(MOMENTS[0] + [b"+"], MOMENTS[1]),
    "timeseries value": pool("1 2 3 0.1 -2.25 21.37 nan", DOUBLES[1]),
    "timeseries label": pool("a a b c", TEXTS[1][:6] + ["TIMESTAMP", "RETENTION", "ON_DUPLICATE",
                                                        "UNCOMPRESSED", "LABELS"]),
    "timeseries retention": pool("0 0 100 700", INTEGERS[1]),
    "timeseries size": pool("48 4096", "0 100 1048576"),
    "timeseries aggregator": AGGREGATORS,
    "timeseries duration": pool("10 30 100", [0, 1, INT_MAX]),
    "timeseries align": pool("0 7 1003", [-1, INT_MAX]),
    # mend() parts these at their blanks.
    "search index": pool("i i i i j k l"),
    "search alias": pool("x y"),
    "search option": pool(["PREFIX 1 search:", "ON JSON", "STOPWORDS 1 a", "LANGUAGE german"]),
    "search field": pool(["f%d %s" % (n, ("TAG", "TEXT", "NUMERIC SORTABLE")[n % 3])
                          for n in range(30)], ["a TAG", "v VECTOR", "\0\r\n TEXT"]),
    "suggestion string": pool("fig fig Fig figs plum", TEXTS[1]),
    **dict.fromkeys(["library-name", "function"], pool("one two")),
    "function-code": pool([LIBRARY % (n, n, i) for n in ("one", "two", "three") for i in (1, 2)]),
}
COORDINATES = pool("0 1 -1 0.5 3", "3e38 -3e38 1e-45 nan inf")


def vector(form, coordinates):
    """VADD's words behind FP32 or VALUES."""
    if form == b"FP32":
        return [struct.pack("<%df" % len(coordinates), *map(float, coordinates))]
    return [b"%d" % len(coordinates), *coordinates]


def mend(words):
    """Changes what a row's grammar allows and its command never takes."""
    if words[0] == b"GEOSEARCHSTORE" and b"BYPOLYGON" in words[5:]:
        del words[3:words.index(b"BYPOLYGON", 5)]  # a polygon has no centre
    if words[0] == b"TS.DELETERULE" and words[1] == words[2]:
        words[2] = b"timeseries:3"  # a destination of RULES
    if words[0].startswith((b"FT.", b"_FT.")) and not words[0].startswith((b"FT.SUG", b"FT.DICT")):
        words[:] = [part for word in words for part in word.split(b" ")]


# For each group of rows: the commands that give key K a value, in one or more variants.
MANY = " ".join("m%d" % i for i in range(150))
ENTRIES = "; ".join("XADD K %d-1 a %d" % (i, i) for i in range(1, 9))
SERIES = "TS.CREATE K DUPLICATE_POLICY LAST LABELS a 1; TS.MADD " + " ".join(
    "K %d %s" % (i, i % 7 / 4) for i in range(300))
# The destinations are keys that writes are drawn for, too. Their shards differ from run to run.
RULES = "; ".join("DEL timeseries:{0}; TS.CREATE timeseries:{0} LABELS b 2; "
                  "TS.CREATERULE K timeseries:{0} AGGREGATION {1}".format(*rule)
                  for rule in ((2, "twa 30"), (3, "avg 10 3")))
FILL = {
    "string": ["SET K a", "SET K 1", "SET K 1 PX 500000000"],
    "bitmap": ["SET K abcdef", "SETBIT K 200000 1"],
    "hyperloglog": ["PFADD K a b", "PFADD K " + MANY],
    "list": ["RPUSH K 3 1 2 1 2 3", "RPUSH K a b c d e " + MANY],
    "set": ["SADD K 1 2 3", "SADD K a b c d e " + MANY,
            "SADD K a b c 1 2; SPEXPIRE K 500000000 MEMBERS 3 a b 1"],
    "hash": ["HSET K a 1 b 2 c x 1 1.5", "HSET K a 1 b 2 " + MANY,
             "HSET K a 1 b 2 c 3; HPEXPIRE K 500000000 FIELDS 2 a b"],
    "sorted-set": ["ZADD K 1 a 2 b 3 c 4 d 5 1", "ZADD K 0 a 0 b 0 c 0 d 0 e",
                   "ZADD K 1 a 2 b " + " ".join("%d m%d" % (i, i) for i in range(150))],
    "array": ["ARRING K 5 a 1 2.5 d e f", "ARMSET K 1 a 5 b 300 c 4294967296 d",
              "ARINSERT K " + " ".join([MANY] * 4)],
    "geo": ["GEOADD K 13.3 38.1 a 13.1 38.05 b 13.5 37.9 c 15 37.5 d"],
    "stream": [ENTRIES + "; XGROUP CREATE K g 0; XREADGROUP GROUP g ann COUNT 5 STREAMS K >"
               "; XACK K g 1-1 2-1"],
    "json": ["JSON.SET K $ " + DOCUMENT, "JSON.SET K $ " + INDEXED, "JSON.SET K $ " + LONG_TEXT],
    "bf": ["BF.RESERVE K 0.01 4", "BF.RESERVE K 0.01 2 NONSCALING"],
    "cf": ["CF.RESERVE K 4 EXPANSION 1; CF.INSERT K ITEMS a b c d e f g h i"
           "; CF.DEL K a; CF.DEL K b",
           "CF.RESERVE K 4 EXPANSION 0"],
    "cms": ["CMS.INITBYDIM K 8 2; CMS.INCRBY K a 1"],
    "topk": ["TOPK.RESERVE K 2 4 2 0.9"],
    "tdigest": ["TDIGEST.CREATE K COMPRESSION 2; TDIGEST.ADD K 1 2 3",
                "TDIGEST.CREATE K; TDIGEST.ADD K 1",
                # Its weight doubles with each merge, up to the greatest that a digest takes.
                "TDIGEST.CREATE K COMPRESSION 5; TDIGEST.ADD K 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15"
                + " 16" * 48 + "; TDIGEST.MERGE K 1 K" * 57],
    "timeseries": ["TS.ADD K 100 1", SERIES, SERIES.replace("; ", "; %s; " % RULES),
                   "TS.CREATE K RETENTION 300 DUPLICATE_POLICY SUM; " + RULES],
    "search": ["FT.CREATE i SCHEMA a TAG; FT.ALIASADD x i; HSET K a 1 b 2"],
    "suggestion": ["FT.SUGADD K fig 1", "FT.SUGADD K fig 2 PAYLOAD a; FT.SUGADD K plum 3",
                   "FT.DICTADD K a b c d e"],
    "module": ["VADD K VALUES 3 1 0 0 a; VADD K VALUES 3 0 1 0 b SETATTR {}",
               "VADD K VALUES 66 %sa NOQUANT; VADD K VALUES 66 %sb NOQUANT"  # with bytes
               % ("1 0.3 -2 " * 22, "0 1 0.7 " * 22)],
}
