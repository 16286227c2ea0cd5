#!/usr/bin/python3
"""What a command costs grows no faster than its work: processor time of the server at N and 4 N.

    tests/server/command/test_growth.py [N [COMMAND ...]]

N is the number of elements or keys, in thousands: 1000 shows in minutes what millions cost. The
commands come from the server's own table: one that takes keys and has no line in FEEDS fails the
test. What makes a large value of others is run once more in a fresh server with longer names,
where results stay, so that the region has to grow while the command runs.
GROWTH_VERBOSE=1 shows all costs.
"""
import contextlib
import hashlib
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

SMALL = 3  # thousand
LARGE = 20  # where the region is to grow: 4 times that, with names of LONG bytes, is more than is
LONG = 450  # committed ahead
FACTOR = 8  # 16 is the square; N log N and a larger N's cache misses stay below,
GROWING = 12  # also where the memory is new and comes from the system meanwhile
FLOOR_NS = 15e6  # what a busy machine adds to anything,
GROWING_NS = 100e6  # and committing memory for the reserve
TRIES = 3  # at 4 N the least cost of so many counts, at N the highest: noise makes nothing fail
GREW = 24  # bytes an element: the command has made a large value
QUIET_NS = 3e5
BYTES = 64  # of a string, for each element
SHA = hashlib.sha1(b"return(#KEYS)").hexdigest()
# Their replies are several, or have binary strings or statuses.
READ_IN_FULL = ("SSUBSCRIBE", "SUNSUBSCRIBE", "BF.SCANDUMP", "CF.SCANDUMP", "TS.GET", "TS.INFO",
                "TS.NRANGE", "TS.NREVRANGE", "TS.RANGE", "TS.REVRANGE")
VERBOSE = "GROWTH_VERBOSE" in os.environ

# A line for each case: a command, '=', the requests that it needs before, and at last the one that
# is measured. {n} is the number of elements; a word that begins with '*' is a list of so many (see
# words_of); '{n}x' in front of a request repeats it. What is made or changed is t, or u; what is
# read are the values of BASE.
BASE = """
SADD set:10 a b c d e f g h i j
SADD set:{n} *members; SADD odd:{n} *others; SADD ints:{n} *numbers; RPUSH list:{n} *members
ZADD zset:{n} *scored; ZADD zodd:{n} *rescored; ZADD lex:{n} *level; GEOADD geo:{n} *places
HSET hash:{n} *fields; SETRANGE string:{n} {bytes} x; MSET *strings; PFADD pf:{n} *members
EVAL *stream_of 1 stream:{n} {n}; XGROUP CREATE stream:{n} g 0
ARINSERT array:{n} *members
JSON.SET doc:{n} $ *document; EVAL *suggestions_of 1 words:{n} {n}
"""
FEEDS = """
append = SETRANGE t {bytes} x; APPEND t *blob
arcount = ARCOUNT array:{n}
ardel = COPY array:{n} t; ARDEL t *numbers
ardelrange = COPY array:{n} t; ARDELRANGE t *numbers
arget = ARGET array:{n} 5
argetrange = ARGETRANGE array:{n} 1 {n}
argrep = ARGREP array:{n} - + RE m.*7$ GLOB m*3 MATCH 55 NOCASE
arinfo = ARINFO array:{n} FULL
arinsert = ARINSERT t *members
arlastitems = ARLASTITEMS array:{n} {n}
arlen = ARLEN array:{n}
armget = ARMGET array:{n} *numbers
armset = ARMSET t *rescored
arnext = ARNEXT array:{n}
arop = AROP array:{n} 0 {n} SUM
arring = COPY array:{n} t; ARSEEK t 5; ARRING t {bytes} a
arscan = ARSCAN array:{n} {n} 0
arseek = ARSEEK array:{n} {n}
arset = COPY array:{n} t; ARSET t 5 *others
bf.add = BF.RESERVE t 0.01 {n}; BF.ADD t a
bf.card = BF.RESERVE t 0.01 {n}; BF.CARD t
bf.debug = BF.RESERVE t 0.01 {n}; BF.DEBUG t
bf.exists = BF.RESERVE t 0.01 {n}; BF.EXISTS t a
bf.info = BF.RESERVE t 0.01 {n}; BF.INFO t
bf.insert = BF.INSERT t ITEMS *members
bf.loadchunk = BF.RESERVE t 0.01 {n}; BF.LOADCHUNK t 5 abcd
bf.madd = BF.RESERVE t 0.01 {n}; BF.MADD t *members
bf.mexists = BF.RESERVE t 0.01 {n}; BF.MEXISTS t *members
bf.reserve = BF.RESERVE t 0.01 {n}
bf.scandump = BF.RESERVE t 0.01 {n}; BF.SCANDUMP t 1
bitcount = BITCOUNT string:{n}
bitfield = BITFIELD t *bitsets
bitfield_ro = BITFIELD_RO string:{n} *bitgets
bitop = BITOP XOR t string:{n} string:{n}
bitop = BITOP OR t *keys
bitpos = BITPOS string:{n} 1
bitrangeintarray = BITRANGEINTARRAY string:{n} 0 -1 ZEROS
blmove = COPY list:{n} t; BLMOVE t t LEFT RIGHT 0
lmovem = COPY list:{n} t; LMOVEM t u RIGHT LEFT COUNT {n} OBO
blmovem = COPY list:{n} t; BLMOVEM t u LEFT RIGHT 0 COUNT {n} BULK
blmpop = COPY list:{n} t; BLMPOP 0 1 t LEFT COUNT {n}
blmpop = BLMPOP 0.01 {n} *absent LEFT
blpop = BLPOP *absent 0.01
blpop = BLPOP *absent list:{n} 0
brpop = BRPOP *absent 0.01
brpoplpush = COPY list:{n} t; BRPOPLPUSH t t 0
bzmove = COPY zset:{n} t; BZMOVE t u MIN 0 COUNT {n}
zmove = COPY zset:{n} t; ZMOVE t u BYSCORE -inf +inf
zmovemember = COPY zset:{n} t; ZMOVEMEMBER t u MEMBERS {n} *members
zmpop = COPY zset:{n} t; BZMPOP 0 1 t MIN COUNT {n}
bzmpop = BZMPOP 0.01 {n} *absent MIN
bzpopmax = BZPOPMAX *absent 0.01
bzpopmin = BZPOPMIN *absent 0.01
cf.add = CF.RESERVE t {n}; CF.ADD t a
cf.addnx = CF.RESERVE t {n}; CF.ADDNX t a
cf.compact = CF.RESERVE t {n}; CF.COMPACT t
cf.count = CF.RESERVE t {n}; CF.COUNT t a
cf.debug = CF.RESERVE t {n}; CF.DEBUG t
cf.del = CF.RESERVE t {n}; CF.INSERT t ITEMS *members; CF.DEL t m1
cf.exists = CF.RESERVE t {n}; CF.EXISTS t a
cf.info = CF.RESERVE t {n}; CF.INFO t
cf.insert = CF.INSERT t ITEMS *members
cf.insertnx = CF.RESERVE t {n}; CF.INSERTNX t ITEMS *members
cf.loadchunk = CF.RESERVE t {n}; CF.LOADCHUNK t 5 abcd
cf.mexists = CF.RESERVE t {n}; CF.MEXISTS t *members
cf.reserve = CF.RESERVE t {n}
cf.scandump = CF.RESERVE t {n}; CF.ADD t a; CF.SCANDUMP t 1
cl.throttle = CL.THROTTLE t {n} 1 1000 {n}
cms.incrby = CMS.INITBYDIM t {n} 4; CMS.INCRBY t *counted
cms.info = CMS.INITBYDIM t {n} 4; CMS.INFO t
cms.initbydim = CMS.INITBYDIM t {n} 4
cms.initbyprob = CMS.INITBYPROB t 0.0001 0.01
cms.merge = CMS.INITBYDIM t {n} 4; CMS.INITBYDIM u {n} 4; CMS.INCRBY u *counted; CMS.MERGE t 2 t u
cms.query = CMS.INITBYDIM t {n} 4; CMS.QUERY t *members
copy = COPY set:{n} t
copy = COPY ints:{n} t
copy = COPY zset:{n} t
copy = COPY hash:{n} t
copy = COPY list:{n} t
copy = COPY array:{n} t
copy = COPY string:{n} t
copy = COPY stream:{n} t
decr = SET t 5; DECR t
decrby = SET t 5; DECRBY t 2
del = MSET *fresh; DEL *fresh_keys
del = COPY zset:{n} t; DEL t
delex = SETRANGE t {bytes} x; DELEX t IFNE x
delifeq = SET t *blob; DELIFEQ t *blob
digest = DIGEST string:{n}
dump = DUMP zset:{n}
dump = DUMP hash:{n}
dump = DUMP stream:{n}
eval = EVAL return(#KEYS) {n} *keys
eval_ro = EVAL_RO return(#KEYS) {n} *keys
evalsha = SCRIPT LOAD return(#KEYS); EVALSHA {sha} {n} *keys
evalsha_ro = SCRIPT LOAD return(#KEYS); EVALSHA_RO {sha} {n} *keys
exists = EXISTS *keys
expire = EXPIRE zset:{n} 1000
expireat = EXPIREAT zset:{n} 4000000000
expiretime = EXPIRETIME zset:{n}
fcall = FUNCTION LOAD REPLACE *library; FCALL growth {n} *keys
fcall_ro = FUNCTION LOAD REPLACE *library; FCALL_RO growth {n} *keys
ft.dictadd = FT.DICTADD t *members
ft.dictdel = COPY set:{n} t; FT.DICTDEL t *others
ft.dictdump = FT.DICTDUMP set:{n}
ft.sugadd = COPY words:{n} t; FT.SUGADD t new 1
ft.sugdel = COPY words:{n} t; FT.SUGDEL t m5
ft.sugget = FT.SUGGET words:{n} m MAX {n}
ft.sugget = FT.SUGGET words:{n} m123 FUZZY
ft.suglen = FT.SUGLEN words:{n}
geoadd = GEOADD t *places
geodist = GEODIST geo:{n} m1 m2
geohash = GEOHASH geo:{n} *members
geopos = GEOPOS geo:{n} *members
georadius = GEORADIUS geo:{n} 10 10 5000 km
georadius = GEORADIUS geo:{n} 10 10 5000 km ASC STORE t
georadius_ro = GEORADIUS_RO geo:{n} 10 10 5000 km
georadiusbymember = GEORADIUSBYMEMBER geo:{n} m1 5000 km
georadiusbymember_ro = GEORADIUSBYMEMBER_RO geo:{n} m1 5000 km
geosearch = GEOSEARCH geo:{n} FROMLONLAT 10 10 BYBOX 5000 5000 km DESC
geosearch = GEOSEARCH geo:{n} BYPOLYGON 4 0 0 40 0 40 40 0 40
geosearchstore = GEOSEARCHSTORE t geo:{n} FROMLONLAT 10 10 BYRADIUS 5000 km
get = GET string:{n}
getbit = GETBIT string:{n} 100
getdel = COPY string:{n} t; GETDEL t
getex = GETEX string:{n} EX 1000
getrange = GETRANGE string:{n} 10 -10
getset = COPY string:{n} t; GETSET t *blob
hdel = COPY hash:{n} t; HDEL t *names
hexists = HEXISTS hash:{n} f1
hexpire = COPY hash:{n} t; HEXPIRE t 1000 FIELDS {n} *names
hexpireat = COPY hash:{n} t; HEXPIREAT t 4102444800 FIELDS {n} *names
hexpiretime = HEXPIRETIME hash:{n} FIELDS {n} *names
hget = HGET hash:{n} f1
hgetall = HGETALL hash:{n}
hgetdel = COPY hash:{n} t; HGETDEL t FIELDS {n} *names
hgetex = COPY hash:{n} t; HGETEX t EX 1000 FIELDS {n} *names
hincrby = HINCRBY hash:{n} number 1
hincrbyfloat = HINCRBYFLOAT hash:{n} number 1
hkeys = HKEYS hash:{n}
hlen = HLEN hash:{n}
hmget = HMGET hash:{n} *names
hmset = HMSET t *fields
hpersist = COPY hash:{n} t; HEXPIRE t 1000 FIELDS {n} *names; HPERSIST t FIELDS {n} *names
hpexpire = COPY hash:{n} t; HPEXPIRE t 1000000 FIELDS {n} *names
hpexpireat = COPY hash:{n} t; HPEXPIREAT t 4102444800000 FIELDS {n} *names
hpexpiretime = HPEXPIRETIME hash:{n} FIELDS {n} *names
hpttl = HPTTL hash:{n} FIELDS {n} *names
hrandfield = HRANDFIELD hash:{n} {n} WITHVALUES
hrandfield = HRANDFIELD hash:{n} -{n}
hscan = HSCAN hash:{n} 0 COUNT {n}
hset = HSET t *fields
hset = COPY hash:{n} t; HSET t *refields
hsetex = HSETEX t EX 1000 FIELDS {more} *fields
hsetnx = HSETNX hash:{n} f1 x
hstrlen = HSTRLEN hash:{n} f1
httl = HTTL hash:{n} FIELDS {n} *names
hvals = HVALS hash:{n}
incr = SET t 5; INCR t
incrby = SET t 5; INCRBY t 2
incrbyfloat = SET t 5; INCRBYFLOAT t 2
increx = SET t 5; INCREX t
json.arrappend = COPY doc:{n} t; JSON.ARRAPPEND t $..t 1
json.arrindex = JSON.ARRINDEX doc:{n} $.items {{}}
json.arrinsert = COPY doc:{n} t; JSON.ARRINSERT t $..t 0 1
json.arrlen = JSON.ARRLEN doc:{n} $..t
json.arrpop = COPY doc:{n} t; JSON.ARRPOP t $..t
json.arrtrim = COPY doc:{n} t; JSON.ARRTRIM t $..t 1 0
json.clear = COPY doc:{n} t; JSON.CLEAR t $..t
json.debug|memory = JSON.DEBUG MEMORY doc:{n} $..t
json.del = COPY doc:{n} t; JSON.DEL t $..t
json.forget = COPY doc:{n} t; JSON.FORGET t $.items[*]
json.get = JSON.GET doc:{n} $..*
json.get = JSON.GET doc:{n} $.items[?(@.id>5)].t
json.merge = COPY doc:{n} t; JSON.MERGE t $.items[*] {{"a":1}}
json.mget = JSON.MGET doc:{n} doc:{n} $..t
json.mset = JSON.MSET t $ *document
json.numincrby = COPY doc:{n} t; JSON.NUMINCRBY t $..id 70000
json.nummultby = COPY doc:{n} t; JSON.NUMMULTBY t $..id 1.5
json.numpowby = COPY doc:{n} t; JSON.NUMPOWBY t $..id 2
json.objkeys = JSON.OBJKEYS doc:{n} $.items[*]
json.objlen = JSON.OBJLEN doc:{n} $.items[*]
json.resp = JSON.RESP doc:{n}
json.set = JSON.SET t $ *document
json.set = COPY doc:{n} t; JSON.SET t $..id [1,2,3]
json.strappend = COPY doc:{n} t; JSON.STRAPPEND t $..t[0] "a"
json.strlen = JSON.STRLEN doc:{n} $..t[0]
json.toggle = COPY doc:{n} t; JSON.TOGGLE t $..on
json.type = JSON.TYPE doc:{n} $..t
lcs = SETRANGE t {root} x; SETRANGE u {root} x; LCS t u
lindex = LINDEX list:{n} {half}
linsert = COPY list:{n} t; LINSERT t BEFORE m{half} x
llen = LLEN list:{n}
lmove = COPY list:{n} t; LMOVE t t LEFT RIGHT
lmpop = COPY list:{n} t; LMPOP 1 t LEFT COUNT {half}
lmpop = LMPOP {n} *absent LEFT
lpop = COPY list:{n} t; LPOP t {half}
lpos = LPOS list:{n} m{half} COUNT 0
lpush = LPUSH t *members
lpushx = RPUSH t 1; LPUSHX t *members
lrange = LRANGE list:{n} 0 -1
lrem = RPUSH t *alike; LREM t 0 x
lrem = RPUSH t *alternate; LREM t 0 x
lset = COPY list:{n} t; LSET t {half} x
ltrim = COPY list:{n} t; LTRIM t {quarter} {half}
memory|usage = MEMORY USAGE zset:{n} SAMPLES 0
mget = MGET *keys
migrate = MIGRATE 127.0.0.1 {port} "" 1 10000 COPY REPLACE KEYS *keys
move = COPY zset:{n} t; MOVE t 1
mset = MSET *fresh
msetex = MSETEX {n} *fresh EX 1000
msetnx = MSETNX *fresh
object|encoding = OBJECT ENCODING zset:{n}
object|freq = CONFIG SET maxmemory-policy allkeys-lfu; OBJECT FREQ zset:{n}
object|idletime = CONFIG SET maxmemory-policy noeviction; OBJECT IDLETIME zset:{n}
object|refcount = OBJECT REFCOUNT zset:{n}
persist = PERSIST zset:{n}
pexpire = PEXPIRE zset:{n} 1000000
pexpireat = PEXPIREAT zset:{n} 4000000000000
pexpiretime = PEXPIRETIME zset:{n}
pfadd = PFADD t *members
pfcount = PFCOUNT *pfs
pfdebug = PFDEBUG GETREG pf:{n}
pfmerge = PFMERGE t *pfs
psetex = PSETEX t 1000000 *blob
pttl = PTTL zset:{n}
rename = COPY zset:{n} t; RENAME t u
rename = COPY set:{n} t; RENAME t u
rename = COPY hash:{n} t; RENAME t u
rename = COPY list:{n} t; RENAME t u
renamenx = COPY zset:{n} t; RENAMENX t u
restore = RESTORE t 0 *dump_of_zset
restore = RESTORE t 0 *dump_of_hash
restore = RESTORE t 0 *dump_of_list
restore = RESTORE t 0 *dump_of_stream
restore-asking = RESTORE-ASKING t 0 *dump_of_zset
rpop = COPY list:{n} t; RPOP t {half}
rpoplpush = COPY list:{n} t; RPOPLPUSH t t
rpush = RPUSH t *members
rpushx = RPUSH t 1; RPUSHX t *members
sadd = SADD t *members
sadd = SADD t *numbers
saddex = SADDEX t EX 1000 MEMBERS {n} *members
scard = SCARD set:{n}
sdiffcard = SDIFFCARD 2 set:{n} odd:{n}
sdiff = SDIFF set:{n} odd:{n}
sdiffstore = SDIFFSTORE t set:{n} odd:{n}
sdiffstore = SDIFFSTORE t set:{n} *absent
set = SET t *blob
setbit = SETBIT t {bits} 1
setex = SETEX t 1000 *blob
setnx = SETNX t *blob
setrange = SETRANGE t 10 *blob
sexpire = COPY set:{n} t; SEXPIRE t 1000 MEMBERS {n} *members
sexpireat = COPY set:{n} t; SEXPIREAT t 4102444800 MEMBERS 1 m1
sexpiretime = SEXPIRETIME set:{n} MEMBERS {n} *members
sinter = SINTER set:{n} odd:{n}
sintercard = SINTERCARD 2 set:{n} odd:{n}
sinterstore = SINTERSTORE t *alike_sets
sinterstore = SINTERSTORE t set:{n} set:{n}
sismember = SISMEMBER set:{n} m1
smembers = SMEMBERS set:{n}
smismember = SMISMEMBER set:{n} *members
smove = COPY set:{n} t; SMOVE t u m1
sort = SORT set:{n} ALPHA
sort = SORT set:{n} ALPHA STORE t
sort = SORT ints:{n} BY key:* GET key:*
sort_ro = SORT_RO ints:{n} DESC
spersist = SADDEX t EX 1000 MEMBERS {n} *members; SPERSIST t MEMBERS {n} *members
spexpire = COPY set:{n} t; SPEXPIRE t 1000000 MEMBERS {n} *members
spexpireat = COPY set:{n} t; SPEXPIREAT t 4102444800000 MEMBERS {n} *members
spexpiretime = SPEXPIRETIME set:{n} MEMBERS {n} *members
spop = COPY set:{n} t; SPOP t {half}
spttl = SPTTL set:{n} MEMBERS {n} *members
spublish = SPUBLISH c x
srandmember = SRANDMEMBER set:{n} {half}
srandmember = SRANDMEMBER set:{n} -{n}
srem = COPY set:{n} t; SREM t *others
sscan = SSCAN set:{n} 0 COUNT {n}
ssubscribe = SSUBSCRIBE *absent
strlen = STRLEN string:{n}
sttl = STTL set:{n} MEMBERS {n} *members
substr = SUBSTR string:{n} 10 -10
sunion = SUNION set:{n} odd:{n}
sunioncard = SUNIONCARD 2 set:{n} odd:{n}
sunionstore = SUNIONSTORE t set:{n} odd:{n}
sunionstore = SUNIONSTORE t *absent set:{n}
sunsubscribe = SUNSUBSCRIBE *absent
tdigest.add = TDIGEST.CREATE t; TDIGEST.ADD t *numbers
tdigest.byrank = TDIGEST.CREATE t; TDIGEST.ADD t *numbers; TDIGEST.BYRANK t {half}
tdigest.byrevrank = TDIGEST.CREATE t; TDIGEST.ADD t *numbers; TDIGEST.BYREVRANK t {half}
tdigest.cdf = TDIGEST.CREATE t; TDIGEST.ADD t *numbers; TDIGEST.CDF t *numbers
tdigest.create = TDIGEST.CREATE t COMPRESSION {n}
tdigest.info = TDIGEST.CREATE t COMPRESSION {n}; TDIGEST.INFO t
tdigest.max = TDIGEST.CREATE t COMPRESSION {n}; TDIGEST.MAX t
tdigest.merge = TDIGEST.CREATE u COMPRESSION {n}; TDIGEST.ADD u *numbers; TDIGEST.MERGE t 2 u u
tdigest.min = TDIGEST.CREATE t COMPRESSION {n}; TDIGEST.MIN t
tdigest.quantile = TDIGEST.CREATE t; TDIGEST.ADD t *numbers; TDIGEST.QUANTILE t *shares
tdigest.rank = TDIGEST.CREATE t; TDIGEST.ADD t *numbers; TDIGEST.RANK t {half}
tdigest.reset = TDIGEST.CREATE t COMPRESSION {n}; TDIGEST.ADD t *numbers; TDIGEST.RESET t
tdigest.revrank = TDIGEST.CREATE t; TDIGEST.ADD t *numbers; TDIGEST.REVRANK t {half}
tdigest.trimmed_mean = TDIGEST.CREATE t; TDIGEST.ADD t *numbers; TDIGEST.TRIMMED_MEAN t 0.1 0.9
topk.add = TOPK.RESERVE t 10; TOPK.ADD t *members
topk.count = TOPK.RESERVE t 10; TOPK.COUNT t *members
topk.incrby = TOPK.RESERVE t 10 {n} 7 0.9; TOPK.INCRBY t *counted
topk.info = TOPK.RESERVE t 10 {n} 7 0.9; TOPK.INFO t
topk.list = TOPK.RESERVE t 10 {n} 7 0.9; TOPK.INCRBY t *counted; TOPK.LIST t
topk.query = TOPK.RESERVE t 10; TOPK.QUERY t *members
topk.reserve = TOPK.RESERVE t {n}
touch = TOUCH *keys
ts.add = TS.CREATE t; TS.MADD *samples; TS.ADD t 5 1
ts.alter = TS.CREATE t; TS.MADD *samples; TS.ALTER t RETENTION 5 LABELS a b
ts.create = TS.CREATE t *members
ts.createrule = TS.CREATE t; TS.CREATE u; TS.MADD *samples; TS.CREATERULE t u AGGREGATION avg 9
ts.decrby = TS.CREATE t; TS.MADD *samples; TS.DECRBY t 1
ts.del = TS.CREATE t; TS.MADD *samples; TS.DEL t 9 +
ts.deleterule = TS.CREATE t; TS.CREATE u; TS.CREATERULE t u AGGREGATION avg 9; TS.DELETERULE t u
ts.get = TS.CREATE t; TS.MADD *samples; TS.GET t
ts.incrby = TS.CREATE t; TS.MADD *samples; TS.INCRBY t 1
ts.info = TS.CREATE t; TS.MADD *samples; TS.INFO t DEBUG
ts.madd = TS.CREATE t; TS.CREATE u; TS.CREATERULE t u AGGREGATION twa 30; TS.MADD *samples
ts.nrange = TS.CREATE t; TS.MADD *samples; TS.NRANGE 2 t t - +
ts.nrevrange = TS.CREATE t; TS.MADD *samples; TS.NREVRANGE 2 t t - +
ts.range = TS.CREATE t; TS.MADD *samples; TS.RANGE t - + AGGREGATION twa 7 EMPTY
ts.revrange = TS.CREATE t; TS.MADD *samples; TS.REVRANGE t - +
ttl = TTL zset:{n}
type = TYPE zset:{n}
unlink = MSET *fresh; UNLINK *fresh_keys
vadd = {n}x VADD t VALUES 2 1 2 a
vcard = VADD t VALUES 2 1 2 a; VCARD t
vdim = VADD t VALUES 2 1 2 a; VDIM t
vemb = VADD t VALUES 2 1 2 a; VEMB t a
vgetattr = VADD t VALUES 2 1 2 a SETATTR {{}}; VGETATTR t a
vinfo = VADD t VALUES 2 1 2 a; VINFO t
vismember = VADD t VALUES 2 1 2 a; VISMEMBER t a
vlinks = VADD t VALUES 2 1 2 a; VLINKS t a
vrandmember = VADD t VALUES 2 1 2 a; VRANDMEMBER t -{n}
vrange = VADD t VALUES 2 1 2 a; VRANGE t - +
vrem = VADD t VALUES 2 1 2 a; VREM t a
vsetattr = VADD t VALUES 2 1 2 a; VSETATTR t a {{}}
vsim = VADD t VALUES 2 1 2 a; VSIM t VALUES 2 1 2
watch = WATCH *keys
xack = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XACK t g *ids
xackdel = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XACKDEL t g IDS {n} *ids
xadd = COPY stream:{n} t; XADD t * *fields
xadd = COPY stream:{n} t; XADD t MAXLEN = 10 * a b
xautoclaim = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XAUTOCLAIM t g d 0 0 COUNT {n}
xcfgset = COPY stream:{n} t; XADD t IDMP p 1 * f v; XCFGSET t IDMP-DURATION 5
xclaim = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XCLAIM t g d 0 *ids
xdel = COPY stream:{n} t; XDEL t *ids
xdelex = COPY stream:{n} t; XDELEX t IDS {n} *ids
xgroup|create = COPY stream:{n} t; XGROUP CREATE t h 0
xgroup|createconsumer = XGROUP CREATECONSUMER stream:{n} g e
xgroup|delconsumer = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XGROUP DELCONSUMER t g c
xgroup|destroy = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XGROUP DESTROY t g
xgroup|setid = XGROUP SETID stream:{n} g 0
xidmprecord = COPY stream:{n} t; XIDMPRECORD t p 1 1-1
xinfo|consumers = XINFO CONSUMERS stream:{n} g
xinfo|groups = XINFO GROUPS stream:{n}
xinfo|stream = XINFO STREAM stream:{n} FULL COUNT 0
xlen = XLEN stream:{n}
xnack = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XNACK t g FAIL IDS {n} *ids
xpending = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XPENDING t g - + {n}
xrange = XRANGE stream:{n} - +
xread = XREAD COUNT {n} STREAMS stream:{n} 0
xread = XREAD BLOCK 10 STREAMS *absent *zeros
xreadgroup = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >
xreadgroup = COPY stream:{n} t; XREADGROUP GROUP g c STREAMS t >; XREADGROUP GROUP g d CLAIM 0 \
STREAMS t >
xrevrange = XREVRANGE stream:{n} + -
xsetid = XSETID stream:{n} 99999999-0
xtrim = COPY stream:{n} t; XTRIM t MAXLEN = 10
zadd = ZADD t *scored
zadd = COPY zset:{n} t; ZADD t *rescored
zcard = ZCARD zset:{n}
zcount = ZCOUNT zset:{n} 10 {half}
zdiff = ZDIFF 2 zset:{n} zodd:{n}
zdiffstore = ZDIFFSTORE t 2 zset:{n} zodd:{n}
zdiffstore = ZDIFFSTORE t {more} zset:{n} *absent
zincrby = ZINCRBY zset:{n} 0 m1
zinter = ZINTER 2 zset:{n} zodd:{n} WITHSCORES
zintercard = ZINTERCARD 2 zset:{n} zodd:{n}
zinterstore = ZINTERSTORE t 2 zset:{n} set:{n}
zlexcount = ZLEXCOUNT lex:{n} - +
zmpop = COPY zset:{n} t; ZMPOP 1 t MIN COUNT {half}
zmpop = ZMPOP {n} *absent MIN
zmscore = ZMSCORE zset:{n} *members
zpopmax = COPY zset:{n} t; ZPOPMAX t {half}
zpopmin = COPY zset:{n} t; ZPOPMIN t {half}
zrandmember = ZRANDMEMBER zset:{n} {half}
zrandmember = ZRANDMEMBER zset:{n} -{n}
zrange = ZRANGE zset:{n} 0 -1 WITHSCORES
zrangebylex = ZRANGEBYLEX lex:{n} - +
zrangebyscore = ZRANGEBYSCORE zset:{n} -inf +inf
zrangestore = ZRANGESTORE t zset:{n} 0 -1
zrank = ZRANK zset:{n} m{half}
zrem = COPY zset:{n} t; ZREM t *others
zremrangebylex = COPY lex:{n} t; ZREMRANGEBYLEX t [m2 [m6
zremrangebyrank = COPY zset:{n} t; ZREMRANGEBYRANK t {quarter} {half}
zremrangebyscore = COPY zset:{n} t; ZREMRANGEBYSCORE t {quarter} {half}
zrevrange = ZREVRANGE zset:{n} 0 -1
zrevrangebylex = ZREVRANGEBYLEX lex:{n} + -
zrevrangebyscore = ZREVRANGEBYSCORE zset:{n} +inf -inf
zrevrank = ZREVRANK zset:{n} m{half}
zscan = ZSCAN zset:{n} 0 COUNT {n}
zscore = ZSCORE zset:{n} m1
zunion = ZUNION 2 zset:{n} zodd:{n}
zunionstore = ZUNIONSTORE t 2 zset:{n} zodd:{n}
zunionstore = ZUNIONSTORE t {more} zset:{n} *absent
dbsize = DBSIZE
exec = MULTI; {n}x INCR t; EXEC
flushdb = SELECT 3; MSET *fresh; FLUSHDB
keys = KEYS nothing*
randomkey = RANDOMKEY
scan = SCAN 0 COUNT {n}
swapdb = SWAPDB 1 2
"""


def words_of(name, n, pad):
    """The list that a word stands for; `pad` makes its names longer."""
    numbers = range(n)
    lists = {
        "members": lambda: ["m%d" % i + pad for i in numbers],
        "others": lambda: ["m%d" % (i * 2) + pad for i in numbers],
        "numbers": lambda: [str(i) for i in numbers],
        "document": lambda: [
            '{"items":[%s]}'
            % ",".join('{"id":%d,"on":true,"t":["%s"]}' % (i, pad) for i in numbers)
        ],
        "scored": lambda: [w for i in numbers for w in (str(i), "m%d" % i + pad)],
        "counted": lambda: [w for i in numbers for w in ("m%d" % i + pad, "3")],
        "shares": lambda: [str(i / n) for i in numbers],
        "rescored": lambda: [w for i in numbers for w in (str(n - i), "m%d" % i + pad)],
        "level": lambda: [w for i in numbers for w in ("0", "m%d" % i + pad)],
        "places": lambda: [
            w
            for i in numbers
            for w in ("%.4f" % (i % 3599 / 20 - 90), "%.4f" % (i % 1601 / 20 - 40), "m%d" % i + pad)
        ],
        "fields": lambda: ["number", "1"]
        + [w for i in numbers for w in ("f%d" % i + pad, "v%d" % i)],
        "refields": lambda: [
            w for i in numbers for w in ("f%d" % (i * 2) + pad, "a longer value %d" % i)
        ],
        "names": lambda: ["f%d" % i + pad for i in numbers],
        "strings": lambda: [w for i in numbers for w in ("key:%d" % i, "%d" % i + pad)],
        "keys": lambda: ["key:%d" % i for i in numbers],
        "fresh": lambda: [w for i in numbers for w in ("fresh:%d" % i, "v")],
        "fresh_keys": lambda: ["fresh:%d" % i for i in numbers],
        "absent": lambda: ["absent:%d" % i for i in numbers],
        "zeros": lambda: ["0"] * n,
        "alike_sets": lambda: ["set:10"] * n,
        "alike": lambda: ["x"] * n,
        "alternate": lambda: [w for i in range(n // 2) for w in ("x", "m%d" % i + pad)],
        "ids": lambda: ["%d-0" % (i + 1) for i in numbers],
        "blob": lambda: ["x" * (n * BYTES)],
        "pfs": lambda: ["pf:%d" % n] * (n // 100),
        "bitsets": lambda: [w for i in numbers for w in ("SET", "u8", str(i * 64), "7")],
        "bitgets": lambda: [w for i in numbers for w in ("GET", "u8", str(i * 64))],
        "suggestions_of": lambda: [
            "for i = 1, ARGV[1] do redis.call('FT.SUGADD', KEYS[1], 'm' .. i, i) end"
        ],
        "stream_of": lambda: [
            "for i = 1, tonumber(ARGV[1]) do " "redis.call('XADD', KEYS[1], i .. '-0', 'a', i) end"
        ],
        "library": lambda: [
            "#!lua name=growth\nredis.register_function{function_name='growth', "
            "callback=function(keys) return #keys end, flags={'no-writes'}}"
        ],
    }
    return lists[name]()


class Refused(Exception):
    """What FEEDS has is no good."""


class Server:
    """The server under test: requests to it, and what its processes and its values take."""

    def __init__(self, server, other_port, pad=""):
        self.server, self.other_port, self.pad = server, other_port, pad
        self.ns_by_pid = {}
        self.info = server.connect()

    def request(self, text, n, name):
        """The bytes of a request, and how many it is."""
        times, args, names = 1, [], {"t": name, "u": name + "u", '""': ""}
        values = {
            "n": n,
            "more": n + 1,
            "half": n // 2,
            "quarter": n // 4,
            "bytes": n * BYTES,
            "bits": n * BYTES * 8 - 1,
            "root": int((n * 100) ** 0.5),
            "sha": SHA,
            "port": self.other_port,
        }
        for word in text.split():
            if word.startswith("*dump_of_"):
                args.append(self.info.command("DUMP", "%s:%d" % (word[9:], n)))
            elif word == "*samples":
                args += [w for i in range(n) for w in (name, i * 10, i % 97 / 4)]
            elif word[0] == "*" and len(word) > 1:
                args += words_of(word[1:], n, self.pad)
            elif word == "{n}x":
                times = n
            else:
                args.append(names.get(word, word.format(**values)))
        return harness.encode(*args) * times, times

    def used_ns(self):
        """When nothing is left to do: what the housekeeper frees later belongs to the command."""
        before, now = -1e9, self._used_ns()
        while now - before > QUIET_NS:
            time.sleep(0.003)
            before, now = now, self._used_ns()
        return now

    def _used_ns(self):
        """Offload workers come and go. One that has ended counts with what it had used."""
        master = self.server.process.pid
        for pid in [master] + harness.children_of(master):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
                    open("/proc/%d/schedstat" % pid, encoding="ascii") as f:
                self.ns_by_pid[pid] = int(f.read().split()[0])
        return sum(self.ns_by_pid.values())

    def memory(self):
        text = self.info.command("INFO", "memory").decode()
        return int(text.split("used_memory:", 1)[1].split("\r", 1)[0])

    def run(self, requests, n, name):
        """What the last request cost in ns, and by how many bytes the values grew."""
        with self.server.connect(timeout=300) as c:
            for text in requests:
                data, times = self.request(text, n, name)
                memory, before = self.memory(), self.used_ns() if text is requests[-1] else 0
                c.send_raw(data)
                read = c.read_raw if times > 1 or text.split()[0] in READ_IN_FULL else c.read_huge
                for _ in range(times):
                    reply = read()
                    if reply.startswith(b"-"):
                        raise Refused("%.200s: %r" % (text, reply))
            return self.used_ns() - before, self.memory() - memory

    def clean(self, requests, n, name):
        names = [name, name + "u"]
        if any("*fresh" in r for r in requests):
            names += words_of("fresh_keys", n, "")
        self.info.command("UNLINK", *names)

    def fill(self, n, asked):
        """Makes those values of BASE that are in these requests."""
        for text in BASE.strip().replace("\n", ";").split(";"):
            if any(word in asked for word in text.split() if word.endswith(":{n}")) or not asked:
                self.run([text], n, "t")


def keyed_commands(rows):
    """Names of the commands that take keys, and of all, from COMMAND's reply."""
    keyed, names = set(), set()
    for row in rows:
        name = row[0].decode()
        names.add(name)
        if (row[3] != 0 or row[8]) and name != "clusterscan":  # its cursor is no key
            keyed.add(name)
        inner = keyed_commands(row[9])
        keyed |= inner[0]
        names |= inner[1]
    return keyed, names


def read_feeds(wanted):
    for line in FEEDS.strip().split("\n"):
        command, requests = line.split(" = ", 1)
        if not wanted or command in wanted:
            yield command, [r.strip() for r in requests.split(";")]


def compare(server, requests, n, name, stays=False):
    """What is wrong, None: it grows as it should; and did it make a large value? The costs are
    those of some tries. Results are removed unless they are to stay."""
    small, large, grown = 0, 1e18, 0
    factor, floor_ns = (GROWING, GROWING_NS) if stays else (FACTOR, FLOOR_NS)
    for i in range(TRIES):
        names = ["%s:%d:%d" % (name, i, k) for k in (1, 4)]
        try:
            small = max(small, server.run(requests, n, names[0])[0])
            if not stays:
                server.clean(requests, n, names[0])
            ns, grown = server.run(requests, 4 * n, names[1])
            large = min(large, ns)
        except Refused as e:
            return str(e), False
        if not stays or large > factor * small + floor_ns:
            server.clean(requests, 4 * n, names[1])
        if large <= factor * small + floor_ns:
            break
    told = "%-80.80s %9.2f %9.2f ms" % ("; ".join(requests), small / 1e6, large / 1e6)
    if VERBOSE:
        print(told, flush=True)
    return None if large <= factor * small + floor_ns else told, grown > GREW * 4 * n


def main():
    small = int(sys.argv[1]) * 1000 if len(sys.argv) > 1 else SMALL * 1000
    large = max(small, LARGE * 1000)
    wrong, makers = [], {}
    room = max(4 << 30, large * 4 * LONG * 100)
    with harness.Kvstash(region_size=1 << 30) as other:
        with harness.Kvstash(region_size=room) as kvstash:
            keyed, names = keyed_commands(kvstash.command("COMMAND"))
            fed = {command for command, _ in read_feeds([])}
            assert not keyed - fed, "these have no line in FEEDS: %s" % sorted(keyed - fed)
            assert not fed - names, "no such commands: %s" % sorted(fed - names)
            server = Server(kvstash, other.port)
            server.fill(small, "")
            server.fill(4 * small, "")
            for command, requests in read_feeds(sys.argv[2:]):
                what, much = compare(server, requests, small, "t")
                wrong += [what] if what else []
                much = much or command in ("sunionstore", "sinterstore", "sdiffstore")  # packed
                if much and "*" not in requests[-1]:  # else it is as large as the request
                    makers.setdefault(command, requests)
        with harness.Kvstash(region_size=room) as kvstash:
            server = Server(kvstash, other.port, "x" * LONG)
            asked = " ".join(r for requests in makers.values() for r in requests)
            for n in (large, 4 * large) if makers else ():
                server.fill(n, asked)
            for command, requests in makers.items():
                what, _ = compare(server, requests, large, command, True)
                wrong += ["while the region grows: " + what] if what else []
    assert not wrong, "cost at N and at 4 N:\n" + "\n".join(wrong)


harness.run(main)
