/* rdb_form.c - types of values (see rdb_form.h).
 *
 * The table says how each type is put together, so that stepping over a value is one loop; only streams and modules have
 * more to them.
 *
 * Process: any. Locks: none. Fails: damaged input is told in the cursor.
 */
#include "lib/format/rdb_form.h"

#include <string.h>

#include "lib/format/rdb_compact.h"
#include "lib/format/rdb_dragonfly.h"

static const struct rdb_form_row rows[RDB_FORMS] = {
    [RDB_FORM_STRING] = {"string", RDB_STRING, "s", NULL},
    [RDB_FORM_LIST] = {"list", RDB_LIST, "", "s"},
    [RDB_FORM_SET] = {"set", RDB_SET, "", "s"},
    [RDB_FORM_ZSET] = {"zset-v1", RDB_ZSET, "", "st"},
    [RDB_FORM_HASH] = {"hash", RDB_HASH, "", "ss"},
    [RDB_FORM_ZSET_2] = {"zset-v2", RDB_ZSET, "", "s8"},
    [RDB_FORM_MODULE_1] = {"module-v1", RDB_MODULE, "", NULL},
    [RDB_FORM_MODULE_2] = {"module-v2", RDB_MODULE, "l", NULL},
    [RDB_FORM_HASH_ZIPMAP] = {"hash-zipmap", RDB_HASH, "s", NULL},
    [RDB_FORM_LIST_ZIPLIST] = {"list-ziplist", RDB_LIST, "s", NULL},
    [RDB_FORM_SET_INTSET] = {"set-intset", RDB_SET, "s", NULL},
    [RDB_FORM_ZSET_ZIPLIST] = {"zset-ziplist", RDB_ZSET, "s", NULL},
    [RDB_FORM_HASH_ZIPLIST] = {"hash-ziplist", RDB_HASH, "s", NULL},
    [RDB_FORM_LIST_QUICKLIST] = {"quicklist", RDB_LIST, "", "s"},
    [RDB_FORM_STREAM_LISTPACKS] = {"stream", RDB_STREAM, "", "ss"},
    [RDB_FORM_HASH_LISTPACK] = {"hash-listpack", RDB_HASH, "s", NULL},
    [RDB_FORM_ZSET_LISTPACK] = {"zset-listpack", RDB_ZSET, "s", NULL},
    [RDB_FORM_LIST_QUICKLIST_2] = {"quicklist-v2", RDB_LIST, "", "ls"},
    [RDB_FORM_STREAM_LISTPACKS_2] = {"stream-v2", RDB_STREAM, "", "ss"},
    [RDB_FORM_SET_LISTPACK] = {"set-listpack", RDB_SET, "s", NULL},
    [RDB_FORM_STREAM_LISTPACKS_3] = {"stream-v3", RDB_STREAM, "", "ss"},
    [RDB_FORM_HASH_METADATA_PRE_GA] = {"hash-hashtable-md-pre-release", RDB_HASH, "", "lss"},
    [RDB_FORM_HASH_LISTPACK_EX_PRE_GA] = {"hash-listpack-md-pre-release", RDB_HASH, "s", NULL},
    [RDB_FORM_HASH_METADATA] = {"hash-hashtable-md", RDB_HASH, "8", "lss"},
    [RDB_FORM_HASH_LISTPACK_EX] = {"hash-listpack-md", RDB_HASH, "8s", NULL},
    [RDB_FORM_STREAM_LISTPACKS_4] = {"stream-v4", RDB_STREAM, "", "ss"},
    [RDB_FORM_STREAM_LISTPACKS_5] = {"stream-v5", RDB_STREAM, "", "ss"},
    [RDB_FORM_ARRAY] = {"array", RDB_ARRAY, "", NULL},
    [RDB_FORM_HASH_COMPACT_PACK] = {"hash-compact-listpack", RDB_HASH, "", NULL},
    [RDB_FORM_HASH_COMPACT_PACK_REF] = {"hash-template-listpack", RDB_HASH, "", NULL},
    [RDB_FORM_HASH_COMPACT] = {"hash-compact", RDB_HASH, "", NULL},
    [RDB_FORM_HASH_COMPACT_REF] = {"hash-template", RDB_HASH, "", NULL},
    [RDB_FORM_BITMAP] = {"bitmap", RDB_STRING, "ls", NULL},
    [RDB_FORM_SET_LISTPACK_EX] = {"set-listpack-md", RDB_SET, "8s", NULL},
    [RDB_FORM_SET_METADATA] = {"set-hashtable-md", RDB_SET, "8", "ls"},
    [RDB_FORM_DRAGONFLY_JSON] = {"JSON of Dragonfly", RDB_MODULE, "s", NULL},
    [RDB_FORM_DRAGONFLY_HASH] = {"hash of Dragonfly", RDB_HASH, "", "sss"},
    [RDB_FORM_DRAGONFLY_SET] = {"set of Dragonfly", RDB_SET, "", "ss"},
    [RDB_FORM_DRAGONFLY_BLOOM] = {"Bloom filter of Dragonfly", RDB_MODULE, "", NULL},
    [RDB_FORM_DRAGONFLY_BLOOM_CHUNKS] = {"Bloom filter of Dragonfly", RDB_MODULE, "", NULL},
    [RDB_FORM_DRAGONFLY_COUNT_MIN] = {"count-min sketch of Dragonfly", RDB_MODULE, "", NULL},
    [RDB_FORM_DRAGONFLY_TOP_K] = {"top-k of Dragonfly", RDB_MODULE, "", NULL},
    [RDB_FORM_DRAGONFLY_CUCKOO] = {"cuckoo filter of Dragonfly", RDB_MODULE, "", NULL},
    [RDB_FORM_HASH_VALKEY] = {"hash-with-expiries", RDB_HASH, "", "ss8"},
    [RDB_FORM_PATH_HASH] = {"pathhash", RDB_MODULE, "", NULL},
};

unsigned
rdb_form_of_byte(unsigned byte, bool valkey)
{
    if (valkey && byte >= RDB_TYPE_HASH_VALKEY)
        return rdb_form(RDB_FORM_VALKEY_BASE + byte) ? RDB_FORM_VALKEY_BASE + byte : RDB_FORMS;
    return byte < RDB_FORMS_REDIS ? byte : RDB_FORMS;
}

const char *
rdb_form_unread_name(unsigned byte, bool valkey)
{
    return byte == 36 && !valkey ? "rate limiter" : NULL;
}

unsigned
rdb_form_byte(unsigned form)
{
    if (rdb_dragonfly_is(form))
        return form - RDB_FORM_DRAGONFLY_JSON + RDB_TYPE_DRAGONFLY_FIRST;
    return form > RDB_FORM_VALKEY_BASE ? form - RDB_FORM_VALKEY_BASE : form;
}

unsigned
rdb_form_version(unsigned form)
{
    static const struct {
        unsigned last_form, version;
    } versions[] = {{RDB_FORM_STREAM_LISTPACKS, 9}, {RDB_FORM_STREAM_LISTPACKS_2, 10}, {RDB_FORM_STREAM_LISTPACKS_3, 11},
        {RDB_FORM_HASH_LISTPACK_EX, 12}, {RDB_FORM_STREAM_LISTPACKS_4, 13}, {RDB_FORM_ARRAY, 14}, {RDB_FORM_HASH_COMPACT_REF, 15},
        {RDB_FORM_BITMAP, 16}, {RDB_FORM_SET_METADATA, 17}, {RDB_FORM_DRAGONFLY_CUCKOO, RDB_VERSION_DRAGONFLY},
        {RDB_FORM_HASH_VALKEY, RDB_VERSION_VALKEY}};
    for (size_t i = 0; i < sizeof versions / sizeof versions[0]; i++)
        if (form <= versions[i].last_form)
            return versions[i].version;
    return RDB_VERSION_VALKEY + 1;
}

const struct rdb_form_row *
rdb_form(unsigned type)
{
    return type < RDB_FORMS && rows[type].name ? &rows[type] : NULL;
}

const char *
rdb_family_name(enum rdb_family family)
{
    static const char *const names[] = {"string", "list", "set", "zset", "hash", "stream", "array", "module"};
    return names[family];
}

/* ---- stepping over ------------------------------------------------------------------------------------------------ */

/* Steps over what the letters say (struct rdb_form_row). */
static bool
skip_parts(struct rdb_read *r, const char *letters)
{
    uint64_t n;
    const uint8_t *p;
    bool ok = true;
    for (; *letters && ok; letters++) {
        switch (*letters) {
        case 's':
            ok = rdb_read_skip_string(r);
            break;
        case 'l':
            ok = rdb_read_length(r, &n);
            break;
        case '8':
            ok = rdb_read_bytes(r, 8, &p);
            break;
        case 't':
            ok = rdb_read_skip_text_double(r);
            break;
        }
    }
    return ok;
}

/* A count, and so many times what the letters say. Each takes a byte at least, so the loop ends with the data. */
static bool
skip_counted(struct rdb_read *r, const char *letters)
{
    uint64_t count;
    bool ok = rdb_read_length(r, &count);
    for (; ok && count > 0; count--)
        ok = skip_parts(r, letters);
    return ok;
}

static bool
skip_groups(struct rdb_read *r, unsigned type)
{
    uint64_t groups, consumers;
    bool ok = rdb_read_length(r, &groups);
    for (; ok && groups > 0; groups--) {
        ok = skip_parts(r, type == RDB_FORM_STREAM_LISTPACKS ? "sll" : "slll") && skip_counted(r, "88" "8l") &&
            rdb_read_length(r, &consumers);
        for (; ok && consumers > 0; consumers--)
            ok = skip_parts(r, type >= RDB_FORM_STREAM_LISTPACKS_3 ? "s88" : "s8") && skip_counted(r, "88");
        ok = ok && (type != RDB_FORM_STREAM_LISTPACKS_5 || skip_counted(r, "88"));
    }
    return ok;
}

/* What producers have sent. */
static bool
skip_idmp(struct rdb_read *r)
{
    uint64_t producers;
    bool ok = skip_parts(r, "ll") && rdb_read_length(r, &producers);
    for (; ok && producers > 0; producers--)
        ok = skip_parts(r, "s") && skip_counted(r, "sll");
    return ok && skip_parts(r, "ll");
}

bool
rdb_form_has_aux(const struct rdb_read *r, const char *name)
{
    size_t n = strlen(name);
    const uint8_t *p = r->bytes + r->at;
    return rdb_read_left(r) > 2 + n && p[0] == RDB_OP_AUX && p[1] == n && memcmp(p + 2, name, n) == 0;
}

static bool
skip_stream(struct rdb_read *r, unsigned type)
{
    const uint8_t *opcode;
    bool ok = skip_parts(r, type == RDB_FORM_STREAM_LISTPACKS ? "lll" : "llllllll") && skip_groups(r, type) &&
        (type < RDB_FORM_STREAM_LISTPACKS_4 || skip_idmp(r));
    while (ok && (rdb_form_has_aux(r, RDB_AUX_IDMP) || rdb_form_has_aux(r, RDB_AUX_ACTIVE)))
        ok = rdb_read_bytes(r, 1, &opcode) && skip_parts(r, "ss");
    return ok;
}

bool
rdb_form_skip_module(struct rdb_read *r)
{
    static const char *const parts[] = {[RDB_MODULE_SINT] = "l", [RDB_MODULE_UINT] = "l", [RDB_MODULE_FLOAT] = "f",
        [RDB_MODULE_DOUBLE] = "8", [RDB_MODULE_STRING] = "s"};
    uint64_t op;
    const uint8_t *p;
    while (rdb_read_length(r, &op)) {
        if (op == RDB_MODULE_EOF)
            return true;
        if (op > RDB_MODULE_STRING)
            return rdb_read_fail_at(r, r->at - 1, "unknown opcode in module data");
        if (!(op == RDB_MODULE_FLOAT ? rdb_read_bytes(r, 4, &p) : skip_parts(r, parts[op])))
            return false;
    }
    return false;
}

static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

void
rdb_form_module_name(uint64_t id, char name[RDB_MODULE_NAME])
{
    for (unsigned i = 0; i < 9; i++) /* 9 letters of 6 bits, then 10 bits of the encoding's version */
        name[i] = letters[id >> (10 + 6 * (8 - i)) & 63];
    name[9] = 0;
}

uint64_t
rdb_form_module_id(const char *name, unsigned version)
{
    uint64_t id = 0;
    for (unsigned i = 0; i < RDB_MODULE_NAME - 1; i++)
        id = id << 6 | (uint64_t)(strchr(letters, name[i]) - letters);
    return id << 10 | version;
}

/* rdb_array.h has the form. */
static bool
skip_array(struct rdb_read *r)
{
    static const char *const values[] = {"s", "8", "8", "s"}; /* string, integer, double, short string */
    uint64_t count, has_insertion, kind;
    if (!rdb_read_length(r, &count) || !rdb_read_length(r, &has_insertion) || !skip_parts(r, has_insertion ? "l" : ""))
        return false;
    for (; count > 0; count--) {
        if (!skip_parts(r, "l") || !rdb_read_length(r, &kind))
            return false;
        if (kind >= sizeof values / sizeof values[0])
            return rdb_read_fail_at(r, r->at - 1, "unknown array element type");
        if (!skip_parts(r, values[kind]))
            return false;
    }
    return true;
}

/* count | for each path: its name, and the fields of a hash. */
static bool
skip_path_hash(struct rdb_read *r)
{
    uint64_t paths = 0;
    bool ok = rdb_read_length(r, &paths);
    for (; ok && paths > 0; paths--)
        ok = skip_parts(r, "s") && skip_counted(r, "ss");
    return ok;
}

bool
rdb_form_skip(struct rdb_read *r, unsigned type)
{
    const struct rdb_form_row *row = rdb_form(type);
    if (!row)
        return rdb_read_fail(r, "unknown value type");
    if (type == RDB_FORM_MODULE_1)
        return rdb_read_fail(r, "a module value in the old format cannot be read or skipped without the module");
    if (type == RDB_FORM_ARRAY)
        return skip_array(r);
    if (type == RDB_FORM_PATH_HASH)
        return skip_path_hash(r);
    if (rdb_dragonfly_is_sketch(type))
        return rdb_dragonfly_skip_sketch(r, type);
    if (rdb_compact_is(type))
        return rdb_compact_skip(r, type);
    if (!skip_parts(r, row->head) || (row->element && !skip_counted(r, row->element)))
        return false;
    if (rdb_form_has_module(type))
        return rdb_form_skip_module(r);
    if (row->family == RDB_STREAM)
        return skip_stream(r, type);
    return true;
}
