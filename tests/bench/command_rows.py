"""command_rows.py - the rows of `scripts/bench commands`; command_scene.py explains the templates.

Each family has three sizes. test_command_rows.py fails for a data command that no row sends."""
import functools
import hashlib
import random
import struct
from collections.abc import Callable, Iterator

from command_scene import MOST, STRIDE, VALUE, Command, Row, Scene, member

SHAPES = (10, 400), (1000, 8), (50000, 2)  # elements of a key, and keys
COPIED = 60000  # elements that a turn copies at most
# A turn that waits for the background deletes so many times more. One list of 50,000 elements is
# freed in 60 us, and the servers' timers take several times that during the wait.
LINGERING = 10
STORED = 16 << 20  # bytes that a turn stores at most
FAR = 4000000000  # a time that does not come, in seconds


def plain(*requests: str) -> list[Row]:
    """Rows that need no preparation. `REQUEST, REMARK` tells two of one command apart."""
    return [Row(name_of(text), text.partition(", ")[0]) for text in requests]


def name_of(text: str) -> str:
    request, comma, remark = text.partition(", ")
    return request.split()[0] + comma + remark


def row(text: str, **more) -> Row:
    return Row(name_of(text), text.partition(", ")[0], **more)


def copies(size: int) -> int:
    return max(1, min(1000, COPIED // size))


def on_copy(text: str, size: int) -> Row:
    return row(text, before="COPY {k} c{i}", after="DEL c{i}", most=copies(size))


def new_key(text: str, most: int) -> Row:
    return row(text, after="DEL c{i}", most=most)


def whole(kind: str, most: int, lingers: bool) -> list[Row]:
    """The commands for keys of any type."""
    deleted = most * LINGERING if lingers else most
    return [Row(f"COPY, {kind}", "COPY {k} c{i}", after="DEL c{i}", most=most),
            Row(f"DEL, {kind}", "DEL c{i}", "COPY {k} c{i}", most=deleted, lingers=lingers),
            Row(f"RENAME, {kind}", "RENAME {k} c{i};RENAME c{i} {k}"),
            Row(f"DUMP, {kind}", "DUMP {k}"),
            Row(f"RESTORE, {kind}", "RESTORE c{i} 0 $dump", after="DEL c{i}", most=most),
            Row(f"MEMORY USAGE, {kind}", "MEMORY USAGE {k}")]


def whole_collection(kind: str, size: int) -> list[Row]:
    return whole(kind, copies(size), lingers=size >= 1000)


def filled(command: str, size: int, keys: int, element: Callable[[int], Command],
           then: str = "") -> Callable[[], Iterator[Command]]:
    """`then` is a command that gets the names of the same elements, such as HEXPIRE."""
    def fill() -> Iterator[Command]:
        for key in range(keys):
            first = key * size // 2
            for at in range(first, first + size, 1000):
                numbers = range(at, min(at + 1000, first + size))
                yield command, f"k{key}", *(word for n in numbers for word in element(n))
                if then:
                    yield then, f"k{key}", 9999, "FIELDS", len(numbers), *map(member, numbers)
    return fill


def all_of(size: int, element: Callable[[int], Command]) -> Callable[[], dict[str, Command]]:
    return lambda: {"all": [word for n in range(size) for word in element(n * STRIDE % size)]}


@functools.cache
def text(size: int) -> bytes:
    """It compresses about as well as prose."""
    rng = random.Random(size)
    words = ["".join(rng.choices("abcdefghijklmnopqrstuvwxyz", k=rng.randint(3, 9)))
             for _ in range(2000)]
    return " ".join(rng.choices(words, k=size // 4 + 1)).encode()[:size]


def strings(size: int, keys: int) -> Scene:
    most = min(MOST, STORED // size)
    stored = {"before": "SET c{i} $value", "after": "DEL c{i}", "most": most}
    rows = [row(request, most=most) for request in (
        "SET {k} $value", "SET {k} $value EX 9999, EX", "SET {k} $value XX GET, XX GET",
        "SET {k} $value NX, NX", "SETEX {k} 9999 $value", "PSETEX {k} 9999999 $value",
        "GETSET {k} $value")]
    ten = " ".join(f"c{{i}}:{j} $value" for j in range(10))
    rows += [row(request, after="DEL " + ten.replace(" $value", ""), most=most // 10)
             for request in (f"MSET {ten}", f"MSETNX {ten}", f"MSETEX 10 {ten} EX 9999")]
    rows += plain("GET {k}", "MGET {keys}", "GETEX {k} EX 9999", "STRLEN {k}", "DIGEST {k}",
                  "GETRANGE {k} {half} -1", "SUBSTR {k} 0 9", "SETRANGE {k} 5 0123456789")
    rows += [new_key("SETNX c{i} $value", most), row("APPEND c{i} {v}", **stored),
             row("GETDEL c{i}", **stored), row("DELEX c{i} IFEQ $value", **stored),
             row("DELIFEQ c{i} $value", **stored), *whole("string", most, lingers=False)]
    return Scene("strings", size, keys, lambda: (("SET", f"k{k}", text(size)) for k in range(keys)),
                 rows, lambda: {"value": [text(size)]})


def subsequences(size: int, keys: int) -> Scene:
    return Scene("lcs", size, keys, lambda: [("MSET", "k0", text(size), "k1", text(size)[::-1])],
                 plain("LCS k0 k1"))


def bitmaps(size: int, keys: int) -> Scene:
    def fill() -> Iterator[Command]:
        yield from (("SET", f"k{k}", random.Random(k).randbytes(size)) for k in range(keys))
        yield "SETBIT", "last", size * 8 - 1, 1
    return Scene("bitmaps", size, keys, fill, [
        *plain("GETBIT {k} {p}", "BITCOUNT {k}", "BITCOUNT {k} 5 {half} BIT, bits", "BITPOS last 1",
               "BITFIELD_RO {k} GET u8 {p} GET i32 64", "BITFIELD {k} INCRBY u16 {p} 1",
               "BITOP AND d {kk}, AND", "BITOP XOR d {kk}, XOR", "BITOP NOT d {k}, NOT",
               "BITOP OR d k0 k1 k2 k3 k4 k5 k6, OR of 7", "BITOP DIFF d k0 k1 k2, DIFF",
               "BITOP ONE d k0 k1 k2, ONE"),
        row("SETBIT {k} {p} 1", before="SETBIT {k} {p} 0"),
        new_key(f"SETBIT c{{i}} {size * 8 - 1} 1, new key", min(MOST, STORED // size))])


def hyperloglogs(size: int, keys: int) -> Scene:
    def fill() -> Iterator[Command]:
        yield "PFADD", "k0", *range(size)
        for key in range(1, keys):
            yield from (("COPY", "k0", f"k{key}"), ("PFADD", f"k{key}", f"a{key}", f"b{key}"))
    return Scene("hyperloglogs", size, keys, fill, [
        *plain("PFCOUNT {k}", "PFCOUNT {kk}, 2 keys", "PFCOUNT $all, 30 keys",
               "PFMERGE d {kk}, 2 keys", "PFADD {k} {p}, known"),
        on_copy("PFADD c{i} {x}", 100), on_copy("PFADD c{i} {mm};PFCOUNT c{i}, then PFCOUNT", 100),
        new_key("PFMERGE c{i} $all, 30 keys", 500)],
        lambda: {"all": [f"k{key}" for key in range(keys)]})


def halves(size: int, keys: int) -> Callable[..., Row]:
    """Makes rows that take out or add at most half of the elements in a turn."""
    return functools.partial(row, most=min(MOST, size * keys // 2))


def field(number: int) -> Command:
    return member(number), VALUE


def name(number: int) -> Command:
    return [member(number)]


def hashes(size: int, keys: int) -> Scene:
    some, back = halves(size, keys), "HSET {k} {m} {v}"
    return Scene("hashes", size, keys, filled("HSET", size, keys, field), [
        *plain("HGET {k} {m}", "HMGET {k} {mm}", "HEXISTS {k} {m}", "HSTRLEN {k} {m}", "HLEN {k}",
               "HGETALL {k}", "HKEYS {k}", "HVALS {k}", "HRANDFIELD {k}", "HSETNX {k} {m} {v}",
               "HRANDFIELD {k} 5 WITHVALUES, 5", "HSCAN {k} 0 COUNT 100", "HSET {k} {m} {i:020}",
               "HMSET {k} {m} {i:020} {m2} {v}", "HINCRBY {k} count 1",
               "HINCRBYFLOAT {k} sum 1.25"),
        some("HSET {k} {x} {v}, new field", after="HDEL {k} {x}"), some("HDEL {k} {m}", after=back),
        some("HGETDEL {k} FIELDS 1 {m}", after=back),
        some("HEXPIRE {k} 9999 FIELDS 1 {m}, first", after="HPERSIST {k} FIELDS 1 {m}"),
        new_key("HSET c{i} $all, new key", copies(size)), *whole_collection("hash", size)],
        all_of(size, field))


def expiring_fields(size: int, keys: int) -> Scene:
    one = " FIELDS 1 {m}"
    return Scene("fields", size, keys, filled("HSET", size, keys, field, then="HEXPIRE"), [
        *plain("HEXPIRE {k} 9{p:05}" + one, "HPEXPIRE {k} 9999999 FIELDS 10 {mm}",
               f"HEXPIREAT {{k}} {FAR}" + one, f"HPEXPIREAT {{k}} {FAR}000" + one, "HTTL {k}" + one,
               "HPTTL {k} FIELDS 10 {mm}", "HEXPIRETIME {k}" + one, "HPEXPIRETIME {k}" + one,
               "HGETEX {k} EX 9999" + one, "HSETEX {k} EX 9999 FIELDS 1 {m} {v}",
               "HGET {k} {m}, fields expire", "HGETALL {k}, fields expire"),
        halves(size, keys)("HPERSIST {k}" + one, after="HEXPIRE {k} 9999" + one)])


def lists(size: int, keys: int) -> Scene:
    some, few = halves(size, keys), halves(size // 5, keys)
    rows = plain("LLEN {k}", "LINDEX {k} {p}", "LRANGE {k} 0 9, 10", "LRANGE {k} 0 -1, all",
                 "LPOS {k} {m}", "LREM {k} 0 absent, none", "LSET {k} {p} {m}")
    rows += [some("LINSERT {k} BEFORE {m} {x}", after="LREM {k} 1 {x}"),
             some("LREM {k} 1 {x}", before="LINSERT {k} BEFORE {m} {x}")]
    for end in "LR":
        push, pop = end + "PUSH {k} {x}", end + "POP {k}"
        rows += [some(push, after=pop), some(end + "PUSHX {k} {x}", after=pop),
                 some(pop, before=push), some(f"B{pop} 1", before=push)]
    rows += [few("RPUSH {k} {mm}, 10", after="RPOP {k} 10"),
             few("LMPOP 2 absent {k} LEFT COUNT 10", before="LPUSH {k} {mm}"),
             some("BLMPOP 1 2 absent {k} LEFT", before="LPUSH {k} {x}"),
             on_copy("LTRIM c{i} {half} -1, half", size), *whole_collection("list", size)]
    rows += [some(request, before="RPUSH {k} {x}", after="LPOP d") for request in (
        "LMOVE {k} d RIGHT LEFT", "BLMOVE {k} d RIGHT LEFT 1", "RPOPLPUSH {k} d",
        "BRPOPLPUSH {k} d 1")]
    return Scene("lists", size, keys, filled("RPUSH", size, keys, name), rows)


def arrays(size: int, keys: int) -> Scene:
    """Each key is a full ring. `numbers` has integers, at every thousandth index."""
    def fill() -> Iterator[Command]:
        yield from filled("ARINSERT", size, keys, name)()
        yield "ARMSET", "numbers", *(word for n in range(size) for word in (n * 1000, n))
    some = halves(size, keys)
    rows = plain("ARCOUNT {k}", "ARLEN {k}", "ARNEXT {k}", "ARINFO {k}", "ARGET {k} {p}",
                 "ARGET numbers {p}000, sparse", "ARMGET {k} 0 {p} {half}",
                 "ARGETRANGE {k} 0 9, 10", "ARGETRANGE {k} 0 {size}, all", "ARLASTITEMS {k} 10",
                 "ARSCAN {k} {p} {size} LIMIT 10", "AROP numbers 0 {size}000 SUM, SUM",
                 "AROP {k} 0 {size} MATCH {m}, MATCH", "ARGREP {k} - + MATCH 777, MATCH",
                 "ARGREP {k} - + GLOB *77?, GLOB", "ARGREP {k} - + RE :[0-2]+7$, RE",
                 "ARSET {k} {p} {m}", "ARSET {k} 0 {mm}, 10", "ARMSET {k} {p} {m} {half} {m}",
                 "ARRING {k} {size} {m}", "ARSEEK {k} {size}")
    rows += [some("ARINSERT {k} {m}", reset="ARSEEK {k} {size}",
                  after="ARDELRANGE {k} {size} {size}0"),
             some("ARDEL {k} {p}", after="ARSET {k} {p} {m}"),
             on_copy("ARDELRANGE c{i} 0 {half}, half", size),
             on_copy("ARRING c{i} {half} {m}, resize", size), *whole_collection("array", size)]
    return Scene("arrays", size, keys, fill, rows)


def sets(size: int, keys: int) -> Scene:
    some = halves(size, keys)
    return Scene("sets", size, keys, filled("SADD", size, keys, name), [
        *plain("SISMEMBER {k} {m}", "SMISMEMBER {k} {mm}", "SCARD {k}", "SMEMBERS {k}",
               "SRANDMEMBER {k}", "SRANDMEMBER {k} 5, 5", "SSCAN {k} 0 COUNT 100", "SINTER {kk}",
               "SUNION {kk}", "SDIFF {kk}", "SINTERCARD 2 {kk}", "SINTERSTORE d {kk}",
               "SUNIONSTORE d {kk}", "SDIFFSTORE d {kk}"),
        some("SADD {k} {x}", after="SREM {k} {x}"), some("SREM {k} {m}", after="SADD {k} {m}"),
        some("SMOVE {k} moved {m}", after="SADD {k} {m};SREM moved {m}"),
        some("SPOP {c}", reset="COPY {k} {c} REPLACE", after="DEL {c}"),
        on_copy("SPOP c{i} {half}, half", size), new_key("SADD c{i} $all, new key", copies(size)),
        *whole_collection("set", size)], all_of(size, name))


def integer_sets(size: int, keys: int) -> Scene:
    return Scene("integers", size, keys, filled("SADD", size, keys, lambda n: [n]), [
        *plain(*(request + ", integers" for request in (
            "SISMEMBER {k} {n}", "SMEMBERS {k}", "SINTER {kk}", "SUNIONSTORE d {kk}"))),
        halves(size, keys)("SADD {k} {n}, integers", before="SREM {k} {n}")])


def scored(number: int) -> Command:
    return number, member(number)


def sorted_sets(size: int, keys: int) -> Scene:
    some = halves(size, keys)
    rows = plain(
        "ZSCORE {k} {m}", "ZMSCORE {k} {mm}", "ZCARD {k}", "ZRANK {k} {m}", "ZREVRANK {k} {m}",
        "ZCOUNT {k} {n} +inf", "ZRANGE {k} 0 -1", "ZRANGE {k} 0 -1 WITHSCORES, scores",
        "ZREVRANGE {k} 0 9 WITHSCORES", "ZRANGEBYSCORE {k} {n} +inf LIMIT 0 10",
        "ZREVRANGEBYSCORE {k} +inf -inf LIMIT {half} 10", "ZRANDMEMBER {k}",
        "ZRANGESTORE d {k} 0 {half}", "ZUNION 2 {kk}", "ZINTER 2 {kk} WITHSCORES", "ZDIFF 2 {kk}",
        "ZINTERCARD 2 {kk}", "ZUNIONSTORE d 2 {kk} WEIGHTS 1 0.5", "ZINTERSTORE d 2 {kk}",
        "ZDIFFSTORE d 2 {kk}", "ZSCAN {k} 0 COUNT 100")
    rows += [some(request, after="ZADD {k} {n} {m}") for request in (
        "ZADD {k} {i}.5 {m}, new score", "ZINCRBY {k} 3 {m}", "ZREM {k} {m}",
        "ZREMRANGEBYSCORE {k} {n} {n}")]
    rows += [some(request, before="ZADD {k} -1{i} {x}") for request in (
        "ZPOPMIN {k}", "BZPOPMIN {k} 1", "ZMPOP 1 {k} MIN", "BZMPOP 1 1 {k} MIN",
        "ZREMRANGEBYRANK {k} 0 0")]
    rows += [some(request, before="ZADD {k} 9999999{i} {x}")
             for request in ("ZPOPMAX {k}", "BZPOPMAX {k} 1")]
    rows += [some("ZADD {k} {n}.5 {x}", after="ZREM {k} {x}"),
             on_copy("ZREMRANGEBYRANK c{i} 1 {half}, half", size),
             new_key("ZADD c{i} $all, new key", copies(size)), *whole_collection("zset", size)]
    return Scene("zsets", size, keys, filled("ZADD", size, keys, scored), rows,
                 all_of(size, scored))


def sorted_names(size: int, keys: int) -> Scene:
    return Scene("lex", size, keys, filled("ZADD", size, keys, lambda n: (0, member(n))), [
        *plain("ZRANGEBYLEX {k} [{m} + LIMIT 0 10", "ZREVRANGEBYLEX {k} [{m} - LIMIT 0 10",
               "ZLEXCOUNT {k} [{m} +"),
        halves(size, keys)("ZREMRANGEBYLEX {k} [{m} [{m}", after="ZADD {k} 0 {m}")])


def places(size: int, keys: int) -> Scene:
    def place(n: int) -> Command:
        return f"{13 + n * 0.6180339 % 1:.6f}", f"{52 + n * 0.7548776 % 1:.6f}", member(n)
    return Scene("geo", size, keys, filled("GEOADD", size, keys, place), [
        *plain("GEOPOS {k} {m}", "GEOHASH {k} {m}", "GEODIST {k} {m} {m2} km",
               "GEOSEARCH {k} FROMLONLAT 13.5 52.5 BYRADIUS 5 km ASC COUNT 10",
               "GEOSEARCH {k} FROMMEMBER {m} BYBOX 20 20 km WITHCOORD WITHDIST, WITHCOORD",
               "GEOSEARCH {k} BYPOLYGON 3 13.4 52.4 13.6 52.4 13.5 52.6, BYPOLYGON",
               "GEOSEARCHSTORE d {k} FROMLONLAT 13.5 52.5 BYRADIUS 20 km",
               "GEORADIUS {k} 13.5 52.5 30 km WITHDIST ASC", "GEORADIUS_RO {k} 13.5 52.5 5 km",
               "GEORADIUSBYMEMBER {k} {m} 5 km WITHDIST", "GEORADIUSBYMEMBER_RO {k} {m} 2 km"),
        halves(size, keys)("GEOADD {k} 13.{p} 52.{i} {x}", after="ZREM {k} {x}")])


def streams(size: int, keys: int) -> Scene:
    """Each stream has the group g, which has read all, and the group h, which has read nothing."""
    entry = "sensor 1234 temperature 19.8 note " + VALUE

    def fill() -> Iterator[Command]:
        for key in range(keys):
            yield from (("XADD", f"k{key}", f"{n + 1}-0", *entry.split()) for n in range(size))
            yield "COPY", f"k{key}", f"read:k{key}"
            yield from (("XGROUP", "CREATE", f"read:k{key}", group, 0) for group in "gh")
            yield "XREADGROUP", "GROUP", "g", "a", "COUNT", 5000, "STREAMS", f"read:k{key}", ">"
    some = functools.partial(halves(size, keys), after="DEL {c}")
    rows = plain(
        "XLEN {k}", "XRANGE {k} - +, all", "XRANGE {k} {p} + COUNT 10, 10",
        "XREVRANGE {k} + - COUNT 1", "XREAD COUNT 10 STREAMS {k} {p}", "XSETID {k} {size}-0",
        "XREADGROUP GROUP g a COUNT 10 STREAMS read:{k} 0, history", "XPENDING read:{k} g",
        "XPENDING read:{k} g - + 10, 10", "XCLAIM read:{k} g a 0 {p}-0",
        "XAUTOCLAIM read:{k} g a 0 0 COUNT 10", "XINFO STREAM {k}, STREAM",
        "XINFO GROUPS read:{k}, GROUPS", "XINFO CONSUMERS read:{k} g, CONSUMERS",
        "XGROUP CREATE {k} f $;XGROUP SETID {k} f 0;XGROUP CREATECONSUMER {k} f a;"
        "XGROUP DELCONSUMER {k} f a;XGROUP DESTROY {k} f")
    rows += [some(request, reset="COPY {k} {c}") for request in (
        "XADD {c} * " + entry, "XADD {c} MAXLEN ~ {size} * " + entry + ", MAXLEN",
        "XDEL {c} {nth}-0", "XCFGSET {c} IDMP-MAXSIZE {nth}", "XIDMPRECORD {c} p {x} {nth}-0")]
    rows += [some(request, reset="COPY read:{k} {c}") for request in (
        "XREADGROUP GROUP h a COUNT 1 STREAMS {c} >", "XACK {c} g {nth}-0",
        "XACKDEL {c} g IDS 1 {nth}-0", "XNACK {c} g FAIL IDS 1 {nth}-0",
        "XDELEX {c} DELREF IDS 1 {nth}-0")]
    rows += [on_copy("XTRIM c{i} MAXLEN {half}, half", size), *whole_collection("stream", size)]
    return Scene("streams", size, keys, fill, rows)


def vector_sets(size: int, keys: int) -> Scene:
    def vector(number: int) -> bytes:
        rng = random.Random(number)
        return struct.pack("64f", *(rng.gauss(0, 1) for _ in range(64)))

    def fill() -> Iterator[Command]:
        for n in range(size):
            yield "VADD", "k0", "FP32", vector(n), member(n), "SETATTR", '{"year":1999}'
    some, add = halves(min(size, 100), keys), "VADD {k} FP32 $vector {x}"
    return Scene("vectors", size, keys, fill, [
        *plain("VSIM {k} ELE {m}", "VCARD {k}", "VDIM {k}", "VEMB {k} {m}", "VGETATTR {k} {m}",
               'VSETATTR {k} {m} {{"year":{i}}}', "VINFO {k}", "VISMEMBER {k} {m}",
               "VLINKS {k} {m}", "VRANDMEMBER {k}", "VRANGE {k} [{m} + 10"),
        some(add, after="VREM {k} {x}"), some("VREM {k} {x}", before=add)],
        lambda: {"vector": [vector(-size)]})


def sorts(size: int, keys: int) -> Scene:
    def fill() -> Iterator[Command]:
        yield from filled("RPUSH", size, keys, lambda n: [n * STRIDE % size])()
        for n in range(size):
            yield from (("SET", f"w{n}", n * 31 % 1000), ("HSET", f"h{n}", "name", member(n)))
    return Scene("sort", size, keys, fill, plain(
        "SORT {k}", "SORT_RO {k} DESC LIMIT 0 10", "SORT {k} ALPHA STORE d, ALPHA STORE",
        "SORT {k} BY w*, BY", "SORT {k} BY nosort GET h*->name, GET"))


def counters(size: int) -> Callable[[], Iterator[Command]]:
    return lambda: (("MSET", *(word for n in range(at, at + 100) for word in (f"k{n}", n)))
                    for at in range(0, size, 100))


def keyspace(size: int, keys: int) -> Scene:
    """The size is the number of keys."""
    once = functools.partial(row, most=min(MOST, keys))
    return Scene("keys", size, keys, counters(size), [
        *plain("KEYS *", "KEYS k77*, few", "SCAN 0 COUNT 100", "RANDOMKEY", "DBSIZE", "EXISTS {k}",
               "TYPE {k}", "TOUCH {k}", "OBJECT ENCODING {k}, ENCODING", "SWAPDB 2 3",
               "OBJECT IDLETIME {k}, IDLETIME", "OBJECT REFCOUNT {k}, REFCOUNT",
               "INCR {k}", "DECR {k}", "INCRBY {k} 1000", "DECRBY {k} 1000",
               "MULTI;INCR {k};GET {k};EXEC", "MULTI;INCR {k};DISCARD, DISCARD",
               "WATCH {k};GET {k};MULTI;INCR {k};EXEC, then EXEC",
               "WATCH {keys};UNWATCH", "EXPIRE {k} 9999", "PEXPIRE {k} 9999999",
               f"EXPIREAT {{k}} {FAR}", f"PEXPIREAT {{k}} {FAR}000", "TTL {k}", "PTTL {k}",
               "EXPIRETIME {k}", "PEXPIRETIME {k}", "INCREX {k} EX 9999", "INCRBYFLOAT {k} 1.25"),
        once("PERSIST {k}", before="EXPIRE {k} 9999"), once("UNLINK {k}", after="SET {k} 1"),
        once("RENAMENX {k} {c}", after="RENAME {c} {k}"),
        once("MOVE {k} 1", after="SELECT 1;MOVE {k} 0;SELECT 0")])


def scripts(size: int, keys: int) -> Scene:
    """The size is the number of steps of a script."""
    bodies = {"GET": "for i = 1, ARGV[1] do redis.call('GET', KEYS[1]) end",
              "INCR": "for i = 1, ARGV[1] do redis.call('INCR', KEYS[1]) end",
              "undeclared keys": "for i = 1, ARGV[1] do redis.call('GET', 'k' .. i) end",
              "arithmetic": "local x = 0 for i = 1, ARGV[1] * 10 do x = x + i % 7 end return x",
              "sha1hex": "return redis.sha1hex(string.rep('0123456789', ARGV[1]))",
              "cmsgpack": "local t = {} for i = 1, ARGV[1] do t[i] = {id = i, name = 'abc'} end "
                          "return #cmsgpack.unpack(cmsgpack.pack(t))",
              "cjson": "local t = {} for i = 1, ARGV[1] do t[i] = {id = i, name = 'abc'} end "
                       "return #cjson.decode(cjson.encode(t))"}
    library = ("#!lua name=bench\nredis.register_function{function_name = 'get', flags = "
               f"{{'no-writes'}}, callback = function(KEYS, ARGV) {bodies['GET']} end}}")
    sha = {what: hashlib.sha1(body.encode()).hexdigest() for what, body in bodies.items()}

    def fill() -> Iterator[Command]:
        yield from counters(keys)()
        yield from (("SCRIPT", "LOAD", body) for body in bodies.values())
        yield "FUNCTION", "LOAD", "REPLACE", library
    calls = "EVAL $get", "EVAL_RO $get", "EVALSHA_RO " + sha["GET"], "FCALL get", "FCALL_RO get"
    return Scene("scripts", size, keys, fill, plain(
        *(call + " 1 {k} {size}" for call in calls),
        *(f"EVALSHA {sha[what]} 1 {{k}} {{size}}, {what}" for what in bodies)),
        lambda: {"get": [bodies["GET"]]})


def channels(size: int, keys: int) -> Scene:
    """The size is the number of subscribers."""
    return Scene("pubsub", size, keys, list, [
        *(row(request, most=200) for request in (
            "PUBLISH news {v}, to all", "SPUBLISH news {v}", "PUBLISH user:{p} {v}, to one",
            "PUBLISH room:{p}:a {v}, to a pattern")),
        *plain(*(f"{kind}SUBSCRIBE c{{i}};{kind}UNSUBSCRIBE c{{i}}" for kind in ("", "P", "S")),
               *(f"PUBSUB {what}, {what.split()[0]}" for what in (
                   "CHANNELS", "NUMSUB news", "NUMPAT", "SHARDCHANNELS", "SHARDNUMSUB news")),
               "PING", "INFO", "CLIENT INFO, INFO", "CLIENT LIST, LIST")],
        subscribes="SUBSCRIBE news user:{i};SSUBSCRIBE news;PSUBSCRIBE room:{i}:*")


FAMILIES = (
    (strings, ((20, 2000), (4096, 1000), (262144, 40))),
    (subsequences, ((20, 2), (200, 2), (1000, 2))),
    (bitmaps, ((128, 8), (16384, 8), (2 << 20, 8))),
    (hyperloglogs, ((20, 30), (800, 30), (20000, 30))),
    *((family, SHAPES) for family in (hashes, expiring_fields, lists, sets, sorted_sets,
                                      sorted_names, places, arrays)),
    (integer_sets, ((10, 400), (500, 16), (50000, 2))),
    (streams, ((10, 400), (1000, 8), (50000, 1))),
    (vector_sets, ((10, 1), (300, 1), (5000, 1))),
    (sorts, ((10, 100), (1000, 2), (20000, 2))),
    (keyspace, ((100, 100), (10000, 10000), (200000, 200000))),
    (scripts, ((1, 100), (100, 100), (10000, 100))),
    (channels, ((1, 1), (20, 1), (500, 1))),
)
SCENES = [family(*shape) for family, shapes in FAMILIES for shape in shapes]
SMALLEST = SCENES[::3]
