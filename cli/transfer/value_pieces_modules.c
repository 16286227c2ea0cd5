/* value_pieces_modules.c - the pieces of JSON documents, time series, filters and sketches.
 *
 * The folders of these types describe their layouts in files. A t-digest has no pieces: each of its
 * commands works on a copy, so it cannot fill a server.
 */
#include "cli/transfer/value_pieces_parts.h"
#include "lib/format/rdb_module.h"
#include "lib/json/json_split.h"

#define SERIES_PLAIN 1u /* a flag of the head */
#define PLAIN_CHUNK_PARTS 4u
#define COMPRESSED_CHUNK_PARTS 11u
#define SAMPLE_RUNS 32u
#define SAMPLE_RUN_BYTES (16u << 10)
#define FILTER_MAX_BYTES (RDB_FILTER_STRING_MAX - (1u << 20)) /* the server judges a larger one */

/* ---- parts ---- */

bool
pieces_skim(struct rdb_read *r, enum rdb_module_opcode kind, uint64_t *n)
{
    enum rdb_module_opcode found;
    return rdb_module_skim(r, &found, n) && found == kind;
}

bool
pieces_read_numbers(struct rdb_read *r, uint64_t *numbers, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!pieces_skim(r, RDB_MODULE_UINT, &numbers[i]))
            return false;
    return true;
}

static bool
read_opcode(struct rdb_read *r, enum rdb_module_opcode kind)
{
    uint64_t opcode = 0;
    return rdb_read_length(r, &opcode) && opcode == kind;
}

static bool
read_double_bits(struct rdb_read *r, uint64_t *bits)
{
    return read_opcode(r, RDB_MODULE_DOUBLE) && rdb_read_u64(r, bits);
}

static bool
read_text(struct pieces *p, struct rdb_string *s)
{
    return read_opcode(&p->r, RDB_MODULE_STRING) && rdb_read_string(&p->r, s, &p->scratch);
}

void
pieces_put_numbers(struct pieces *p, const uint64_t *numbers, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        rdb_out_length(&p->out, RDB_MODULE_UINT);
        rdb_out_length(&p->out, numbers[i]);
    }
}

void
pieces_copy(struct pieces *p, size_t from, size_t to)
{
    buf_append(&p->out, p->item->value.data + from, to - from);
}

/* ---- JSON ---- */

static bool
put_json_piece(void *arg, unsigned depth, const char *text, size_t n)
{
    struct pieces *p = arg;
    rdb_out_length(&p->out, depth == 0 ? RDB_MODULE_STRING : depth);
    rdb_out_string(&p->out, text, n, RDB_COMPRESS_FAST);
    if (depth > 0)
        return pieces_append(p, 1);
    rdb_out_length(&p->out, RDB_MODULE_EOF);
    return pieces_begin(p);
}

static bool
pieces_of_json(struct pieces *p)
{
    struct rdb_string text;
    return read_text(p, &text) && read_opcode(&p->r, RDB_MODULE_EOF) &&
        json_split(rdb_string_bytes(&text), text.len, RESTORE_PIECE_BYTES, put_json_piece, p);
}

/* ---- time series ---- */

static bool
skip_chunk(struct rdb_read *r, unsigned parts)
{
    uint64_t n[COMPRESSED_CHUNK_PARTS];
    return pieces_read_numbers(r, n, parts - 1) && pieces_skim(r, RDB_MODULE_STRING, n);
}

/* Does a count stand here, with so many chunks and the end behind it? So the tool finds the end of
 * the head without knowing the states of rules. */
static bool
is_at_chunks(struct rdb_read r, unsigned parts)
{
    uint64_t chunks;
    bool ok = pieces_read_numbers(&r, &chunks, 1) && chunks > 0;
    for (; ok && chunks > 0; chunks--)
        ok = skip_chunk(&r, parts);
    return ok && read_opcode(&r, RDB_MODULE_EOF);
}

static bool
copy_chunk(struct pieces *p, unsigned parts)
{
    const size_t from = p->r.at;
    const bool ok = skip_chunk(&p->r, parts);
    pieces_copy(p, from, p->r.at);
    return ok;
}

/* Copies all that precedes the count of chunks. Returns the parts of a chunk; 0: it is damaged. */
static unsigned
copy_series_head(struct pieces *p)
{
    enum { RETENTION, CHUNK_SIZE, FLAGS, NUMBERS };
    enum rdb_module_opcode kind;
    uint64_t n[NUMBERS];
    const size_t head = p->r.at;
    if (!pieces_skim(&p->r, RDB_MODULE_STRING, n) || !pieces_read_numbers(&p->r, n, NUMBERS))
        return 0;
    const unsigned parts = n[FLAGS] & SERIES_PLAIN ? PLAIN_CHUNK_PARTS : COMPRESSED_CHUNK_PARTS;
    while (!is_at_chunks(p->r, parts))
        if (!rdb_module_skim(&p->r, &kind, n))
            return 0;
    pieces_copy(p, head, p->r.at);
    return parts;
}

/* Runs of chunks from all parts of the series, because a gap between two chunks takes memory. */
bool
value_pieces_sample_series(const struct item *item, struct buf *sample)
{
    struct pieces p = {.item = item, .r = rdb_read_of(item->value.data, 0, item->value.len)};
    struct buf runs = {0};
    uint64_t id = 0, chunks = 0, taken = 0;
    bool ok = rdb_read_length(&p.r, &id);
    rdb_out_length(&p.out, id);
    const unsigned parts = ok ? copy_series_head(&p) : 0;
    ok = parts > 0 && pieces_read_numbers(&p.r, &chunks, 1);
    for (; ok && chunks > 0; chunks--) {
        const size_t at = p.r.at, run = at * SAMPLE_RUNS / item->value.len;
        ok = skip_chunk(&p.r, parts);
        if (ok && runs.len < (run + 1) * SAMPLE_RUN_BYTES) {
            buf_append(&runs, item->value.data + at, p.r.at - at);
            taken++;
        }
    }
    pieces_put_numbers(&p, &taken, 1);
    buf_append(&p.out, runs.data, runs.len);
    rdb_out_length(&p.out, RDB_MODULE_EOF);
    ok = ok && !buf_failed(&runs) && !buf_failed(&p.out);
    buf_destroy(&runs);
    *sample = p.out;
    return ok;
}

static bool
pieces_of_series(struct pieces *p)
{
    uint64_t chunks = 0;
    const unsigned parts = copy_series_head(p);
    pieces_put_numbers(p, &(uint64_t){1}, 1);
    bool ok = parts > 0 && pieces_read_numbers(&p->r, &chunks, 1) && copy_chunk(p, parts);
    rdb_out_length(&p->out, RDB_MODULE_EOF);
    for (ok = ok && pieces_begin(p); ok && --chunks > 0;)
        ok = copy_chunk(p, parts) && pieces_append(p, RESTORE_PIECE_BYTES);
    return ok;
}

/* ---- filters: LOADCHUNK takes RedisBloom's packed head, and then the bytes of all tables ---- */

static void
put_packed(struct pieces *p, uint64_t n, size_t bytes)
{
    buf_append(&p->out, &n, bytes); /* little-endian */
}

/* p->out has the head. A chunk's number is its end, counted from 1. */
static bool
load_chunks(struct pieces *p, const char *command)
{
    enum rdb_module_opcode kind = RDB_MODULE_UINT;
    uint64_t before = 1, n;
    bool ok = !buf_failed(&p->out) &&
        pieces_command(p, command, 1, (struct resp_arg){.data = p->out.data, .len = p->out.len});
    buf_truncate(&p->out, 0);
    while (ok && kind != RDB_MODULE_EOF) {
        struct rdb_read part = p->r;
        struct rdb_string s = {.bytes = ""};
        struct resp_arg range;
        ok = rdb_module_skim(&p->r, &kind, &n);
        if (ok && read_opcode(&part, RDB_MODULE_STRING))
            ok = before + n <= FILTER_MAX_BYTES && rdb_read_filter_string(&part, &s, &p->scratch);
        for (size_t at = 0; ok && (range = pieces_next_range(&s, &at)).len > 0; at += range.len)
            ok = pieces_command(p, command, before + at + range.len, range);
        before += s.len;
    }
    return ok;
}

static bool
put_bloom_layer(struct pieces *p, struct rdb_read *r)
{
    uint64_t capacity, error = 0, hashes, per_item = 0, bits, power, bytes, items;
    if (!pieces_read_numbers(r, &capacity, 1) || !read_double_bits(r, &error) ||
        !pieces_read_numbers(r, &hashes, 1) || !read_double_bits(r, &per_item) ||
        !pieces_read_numbers(r, &bits, 1) || !pieces_read_numbers(r, &power, 1) ||
        !pieces_skim(r, RDB_MODULE_STRING, &bytes) || !pieces_read_numbers(r, &items, 1))
        return false;
    const uint64_t wide[] = {bytes, bits, items, error, per_item};
    buf_append(&p->out, wide, sizeof wide);
    put_packed(p, hashes, sizeof(uint32_t));
    put_packed(p, capacity, sizeof(uint64_t));
    put_packed(p, power, sizeof(uint8_t));
    return true;
}

static bool
pieces_of_bloom(struct pieces *p)
{
    enum { ITEMS, LAYERS, OPTIONS, GROWTH, NUMBERS };
    uint64_t n[NUMBERS];
    struct rdb_read r = p->r;
    bool ok = pieces_read_numbers(&r, n, NUMBERS);
    buf_truncate(&p->out, 0);
    for (unsigned i = ITEMS; ok && i < NUMBERS; i++)
        put_packed(p, n[i], i == ITEMS ? sizeof(uint64_t) : sizeof(uint32_t));
    for (uint64_t i = 0; ok && i < n[LAYERS]; i++)
        ok = put_bloom_layer(p, &r);
    return ok && load_chunks(p, "BF.LOADCHUNK");
}

static bool
pieces_of_cuckoo(struct pieces *p)
{
    enum { TABLES, BUCKETS, ITEMS, DELETED, SLOTS, TRIES, GROWTH, NUMBERS };
    uint64_t n[NUMBERS];
    if (!pieces_read_numbers(&p->r, n, NUMBERS))
        return false;
    const uint64_t wide[] = {n[ITEMS], n[BUCKETS], n[DELETED], n[TABLES]};
    buf_truncate(&p->out, 0);
    buf_append(&p->out, wide, sizeof wide);
    for (unsigned i = SLOTS; i < NUMBERS; i++)
        put_packed(p, n[i], sizeof(uint16_t));
    return load_chunks(p, "CF.LOADCHUNK");
}

/* ---- sketches ---- */

/* From the cursor on both have: width, depth, one other part, counters of `size` bytes, the rest. */
static bool
pieces_of_counters(struct pieces *p, size_t size)
{
    static const char zero[sizeof(uint64_t)];
    enum rdb_module_opcode kind;
    struct rdb_string s;
    struct resp_arg range;
    uint64_t measures[2], n;
    bool ok = pieces_read_numbers(&p->r, measures, 2);
    const size_t other = p->r.at;
    ok = ok && rdb_module_skim(&p->r, &kind, &n);
    pieces_put_numbers(p, (uint64_t[]){1, 1}, 2);
    pieces_copy(p, other, p->r.at);
    rdb_out_length(&p->out, RDB_MODULE_STRING);
    rdb_out_string(&p->out, zero, size, RDB_PLAIN);
    if (!ok || !read_text(p, &s) || s.len != measures[0] * measures[1] * size ||
        s.len == RDB_STRING_MAX)
        return false;
    pieces_copy(p, p->r.at, p->r.n);
    ok = pieces_begin(p);
    for (size_t at = 0; ok && (range = pieces_next_range(&s, &at)).len > 0; at += range.len) {
        rdb_out_length(&p->out, measures[0]);
        rdb_out_length(&p->out, measures[1]);
        rdb_out_length(&p->out, at);
        rdb_out_string(&p->out, range.data, range.len, RDB_COMPRESS_FAST);
        ok = pieces_append(p, 1);
    }
    return ok;
}

static bool
pieces_of_count_min(struct pieces *p)
{
    return pieces_of_counters(p, sizeof(uint32_t));
}

static bool
pieces_of_top_k(struct pieces *p)
{
    uint64_t k;
    if (!pieces_read_numbers(&p->r, &k, 1))
        return false;
    pieces_put_numbers(p, &k, 1);
    return pieces_of_counters(p, 2 * sizeof(uint32_t));
}

bool
pieces_of_module(struct pieces *p)
{
    static const struct {
        const char *name;
        unsigned version;
        bool (*make)(struct pieces *p);
    } types[] = {
        {"ReJSON-RL", 3, pieces_of_json},
        {"vectorset", 0, pieces_of_vectors},
        {"TSDB-TYPE", 8, pieces_of_series},
        {"TSDB-TYPE", 9, pieces_of_series},
        {"MBbloom--", 4, pieces_of_bloom},
        {"MBbloomCF", 4, pieces_of_cuckoo},
        {"CMSk-TYPE", 0, pieces_of_count_min},
        {"TopK-TYPE", 0, pieces_of_top_k},
    };
    uint64_t id;
    if (!rdb_read_length(&p->r, &id))
        return false;
    rdb_out_length(&p->out, id);
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (id == rdb_form_module_id(types[i].name, types[i].version))
            return types[i].make(p);
    return false;
}
