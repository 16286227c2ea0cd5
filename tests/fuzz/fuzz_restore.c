/* fuzz_restore.c - libFuzzer target of RESTORE's payloads, through the command itself and a real region.
 *
 * Byte 0 chooses, the rest is a payload: with bit 0 as it is, else without version and checksum, which are put behind it;
 * with bit 1 hashes become trees at once. Properties: RESTORE answers OK or an error and leaves nothing behind after an
 * error; what it took is given back by DUMP, and that payload restores to an equal value; the region's walk finds nothing
 * wrong and no block is lost.
 *
 * With bit 2 the rest is a piece for RESTORE ... APPEND, and the higher bits choose the value that gets it. A refused piece
 * changes nothing, and a value that has taken one restores from its DUMP.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "tests/lib/rig.h"
#include "runtime/value/type_module.h"
#include "runtime/value/type_rdb.h"

#define EXTENTS 40u
#define CHECK_EVERY 512u

static struct rig rig;

static void
set_number(enum param_id id, int64_t n)
{
    config_put(&rig.engine.control->config.live, (int)id, &(struct param_value){ .number = n });
}

static void
run(int argc, const struct resp_arg *argv, struct buf *reply)
{
    struct rig_line l = { .text = "", .argc = argc, .argv = (struct resp_arg *)argv };
    buf_clear(reply, SIZE_MAX);
    xassert(rig_line_run(&rig, &l, reply));
    xassert(!buf_failed(reply));
}

static struct resp_arg
word(const char *text)
{
    return (struct resp_arg){ .data = text, .len = strlen(text) };
}

/* Restores into a key; true if it was taken. */
static bool
restore(const char *key, const char *payload, size_t len)
{
    struct buf reply;
    buf_init(&reply);
    run(4, (struct resp_arg[]){ word("RESTORE"), word(key), word("0"), { .data = payload, .len = len } }, &reply);
    bool taken = reply.len == 5 && memcmp(reply.data, "+OK\r\n", 5) == 0;
    xassert(taken || (reply.len > 4 && memcmp(reply.data, "-ERR", 4) == 0));
    buf_destroy(&reply);
    return taken;
}

/* The key's DUMP; its payload stands in *payload. */
static void
dump(const char *key, struct buf *reply, struct resp_arg *payload)
{
    run(2, (struct resp_arg[]){ word("DUMP"), word(key) }, reply);
    char *line_end = memchr(reply->data, '\n', reply->len);
    xassert(reply->data[0] == '$' && line_end != NULL);
    payload->data = line_end + 1;
    payload->len = strtoul(reply->data + 1, NULL, 10);
}

/* The reply: two values' digests, each in forty hexadecimal digits. */
static void
check_equal(const char *one, const char *other)
{
    static const char head[] = "*2\r\n+", between[] = "\r\n+";
    struct buf reply;
    buf_init(&reply);
    run(4, (struct resp_arg[]){ word("DEBUG"), word("DIGEST-VALUE"), word(one), word(other) }, &reply);
    const char *first = reply.data + sizeof(head) - 1, *second = first + 40 + sizeof(between) - 1;
    xassert(reply.len == sizeof(head) - 1 + 40 + sizeof(between) - 1 + 40 + 2);
    xassert(memcmp(first, second, 40) == 0 && strspn(first, "0") < 40);
    buf_destroy(&reply);
}

/* A time series has state that only commands use: the open buckets of its rules. Those of the corpus write into the keys d and
 * e. Afterwards the series loses its links, which DUMP would leave out. */
static void
use_series(void)
{
    static const char *const lines[] = { "TS.INFO a DEBUG", "TS.GET e LATEST", "TS.ADD a 5 1 ON_DUPLICATE SUM", "TS.INCRBY a 1",
        "TS.REVRANGE a - + COUNT 9 AGGREGATION twa,last,std.s 7 EMPTY", "TS.RANGE d - + LATEST", "TS.DEL a 20 90",
        "TS.MRANGE - + WITHLABELS FILTER site=north", "COPY a c", "RENAME a b", "RENAME c a", "DEL b d e" };
    struct buf reply;
    buf_init(&reply);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) { /* any of them may be refused */
        struct rig_line l;
        rig_line_parse(&rig, &l, lines[i]);
        run(l.argc, l.argv, &reply);
        rig_line_free(&l);
    }
    buf_destroy(&reply);
}

/* Gives the series a two destinations, whose links a payload for that key can take up. */
static void
prepare_series(void)
{
    rig_do(&rig, "DEL d e; TS.CREATE a; TS.CREATE d; TS.CREATE e; TS.CREATERULE a d AGGREGATION sum 1; "
        "TS.CREATERULE a e AGGREGATION sum 1; DEL a", NULL);
}

static bool
is_series(const struct buf *payload)
{
    struct rdb_read r = rdb_read_of(payload->data, 1, payload->len);
    uint64_t id;
    return payload->data[0] == (char)rdb_form_byte(RDB_FORM_MODULE_2) && rdb_read_length(&r, &id) &&
        type_module_of(id) == SHM_TYPE_SERIES;
}

/* A few bytes of a roaring bitmap can stand for a string that is larger than the rig's region. */
static bool
is_long_bitmap(const struct buf *payload)
{
    struct rdb_read r = rdb_read_of(payload->data, 1, payload->len);
    uint64_t len = 0;
    return payload->data[0] == (char)RDB_FORM_BITMAP && rdb_read_length(&r, &len) && len > 1u << 16;
}

static void
check_taken(bool series)
{
    struct buf reply;
    struct resp_arg payload;
    buf_init(&reply);
    if (series)
        use_series();
    dump("a", &reply, &payload);
    xassert(restore("b", payload.data, payload.len));
    check_equal("a", "b");
    buf_destroy(&reply);
    rig_do(&rig, "DEL a b; !reclaim-all", NULL);
}

/* A few bytes can give a sketch more counters than the rig's region holds. */
static bool
is_large_sketch(const char *info)
{
    struct buf reply = { 0 };
    bool is_large = false;
    run(2, (struct resp_arg[]){ word(info), word("a") }, &reply);
    buf_append(&reply, "", 1);
    uint64_t product = 1;
    for (const char *at = strstr(reply.data, "th\r\n:"); at; at = strstr(at + 1, "th\r\n:")) { /* width and depth */
        product *= strtoull(strchr(at, ':') + 1, NULL, 10);
        is_large |= product > 1u << 16;
    }
    buf_destroy(&reply);
    return is_large;
}

static void
append_piece(unsigned choice, const char *piece, size_t len)
{
    static const char *const values[] = {
        "XADD a 1 f v; XGROUP CREATE a g 0; XREADGROUP GROUP g c STREAMS a >",
        "JSON.SET a $ {}",
        "VADD a VALUES 4 1 2 3 4 a M 4; VADD a VALUES 4 4 3 2 1 b M 4",
        "TS.CREATE a ENCODING UNCOMPRESSED; TS.MADD @samples:a:1:30",
        "TS.CREATE a; TS.MADD @samples:a:1:30",
        "CMS.INITBYDIM a 1 1",
        "TOPK.RESERVE a 3 1 1 0.9; TOPK.ADD a x",
    };
    struct buf reply = { 0 };
    rig_do(&rig, values[choice % (sizeof values / sizeof *values)], NULL);
    rig_do(&rig, "COPY a before", NULL);
    run(5, (struct resp_arg[]){ word("RESTORE"), word("a"), word("0"), { .data = piece, .len = len }, word("APPEND") }, &reply);
    if (reply.data[0] == '-')
        check_equal("a", "before");
    else if (!is_large_sketch("CMS.INFO") && !is_large_sketch("TOPK.INFO"))
        check_taken(false);
    buf_destroy(&reply);
    rig_do(&rig, "DEL a before; !reclaim-all", NULL);
}

static void
check_now_and_then(void)
{
    static unsigned runs;
    static uint64_t used;
    if (runs++ % CHECK_EVERY != 0)
        return;
    rig_check(&rig, "fuzz");
    uint64_t now = 0;
    for (unsigned i = 0; i < rig.region.nshards; i++)
        now += rig.region.shards[i].used_bytes;
    xassert(used == 0 || now <= used + 65536); /* the table's own first segments come once */
    if (used == 0)
        used = now;
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct buf payload;
    if (len < 2)
        return 0;
    if (rig.page == NULL)
        rig_open(&rig, EXTENTS);
    set_number(PARAM_ENABLE_DEBUG_COMMAND, 1);
    set_number(PARAM_HASH_MAX_LISTPACK_ENTRIES, bytes[0] & 2 ? 0 : 512);
    if (bytes[0] & 4) {
        append_piece(bytes[0] >> 3, (const char *)bytes + 1, len - 1);
        check_now_and_then();
        return 0;
    }
    buf_init(&payload);
    buf_append(&payload, bytes + 1, len - 1);
    if (!(bytes[0] & 1))
        type_rdb_save_footer(&payload);
    bool series = is_series(&payload);
    if (series)
        prepare_series();
    if (!is_long_bitmap(&payload) && restore("a", payload.data, payload.len))
        check_taken(series);
    buf_destroy(&payload);
    check_now_and_then();
    return 0;
}
