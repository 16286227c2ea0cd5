/* cmd_bloom.c - commands on Bloom filters (type_bloom.h).
 *
 * Replies are RedisBloom's, as Redis 8 has it. A filter that an item makes gets its measures from
 * the parameters bf-*, which others may have set otherwise: so the log has a BF.RESERVE in front of
 * the item.
 *
 * Process: workers. Locks: exec took the key's. Crash: changes are the transaction's.
 */
#include "types/sketch/cmd_bloom.h"

#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "lib/base/real.h"
#include "runtime/exec/keyspace.h"
#include "runtime/server/control.h"
#include "types/sketch/type_bloom.h"
#include "runtime/value/type_flat.h"

#define ERROR_CAP 0.25 /* larger ones become this */
#define CAPACITY_MAX (1 << 30)
#define GROWTH_MAX 32768
#define PIECE_MAX (16u << 20) /* of BF.SCANDUMP */

/* What a new filter is made for. */
struct reserve {
    double error;
    int64_t capacity, growth;
    bool fixed; /* it does not grow */
};

static struct reserve
usual(struct cmd *c)
{
    char error[PARAM_TEXT_MAX];
    config_read_text(c->engine, PARAM_BF_ERROR_RATE, error);
    int64_t growth = config_number(c->engine, PARAM_BF_EXPANSION_FACTOR);
    return (struct reserve){.error = fmin(strtod(error, NULL), ERROR_CAP),
        .capacity = config_number(c->engine, PARAM_BF_INITIAL_SIZE),
        .growth = growth,
        .fixed = growth == 0};
}

/* Makes the key's filter. False: an error was replied, or tx->want. */
static bool
make(struct cmd *c, struct type_at *v, const struct reserve *r)
{
    /* BF.INSERT takes an expansion with NONSCALING, but the BF.RESERVE in the log cannot tell it. */
    int64_t growth = r->fixed && r->growth > 0 ? usual(c).growth : r->growth;
    if (type_bloom_fits((uint64_t)r->capacity, r->error, !r->fixed))
        return type_bloom_make(v, (uint64_t)r->capacity, r->error, (uint32_t)growth, !r->fixed);
    cmd_error(c,
        "ERR Insufficient memory to create filter: a filter can take at most 2 GiB; lower the "
        "capacity, raise the error rate, or spread the items over several keys");
    return false;
}

/* ---- BF.RESERVE ------------------------------------------------------------------------------ */

/* With all measures: where it is applied, the parameters may be others. */
static void
log_reserve(struct cmd *c, const struct reserve *r)
{
    char error[REAL_CHARS];
    size_t n = real_write(r->error, error);
    const char *growth = r->fixed && r->growth > 0 ? "NONSCALING" : "EXPANSION";
    cmd_effectf(c,
        r->fixed && r->growth > 0 ? "BF.RESERVE %b %b %l %s" : "BF.RESERVE %b %b %l %s %l",
        cmd_arg(c, 1), cmd_arg_len(c, 1), error, n, r->capacity, growth, r->growth);
}

static bool
read_error_rate(struct cmd *c, struct reserve *r)
{
    long double rate;
    if (!cmd_parse_long_double(cmd_arg(c, 2), cmd_arg_len(c, 2), &rate)) {
        cmd_error(c, "ERR bad error rate");
        return false;
    }
    r->error = (double)rate;
    if (!(r->error > 0 && r->error < 1)) {
        cmd_error(c, "ERR error rate must be in the range (0.000000, 1.000000)");
        return false;
    }
    r->error = fmin(r->error, ERROR_CAP);
    return true;
}

/* Words that are neither option are passed over, as in Redis. */
static bool
read_growth(struct cmd *c, struct reserve *r)
{
    int at = 0;
    bool nonscaling = false;
    for (int i = 4; i < c->argc; i++) {
        nonscaling |= cmd_arg_is(c, i, "nonscaling");
        if (!at && cmd_arg_is(c, i, "expansion"))
            at = i;
    }
    if (!at) {
        r->fixed |= nonscaling;
        return true;
    }
    if (at + 1 == c->argc) {
        cmd_error(c, "ERR no expansion");
        return false;
    }
    if (!decimal_read(cmd_arg(c, at + 1), cmd_arg_len(c, at + 1), &r->growth)) {
        cmd_error(c, "ERR bad expansion");
        return false;
    }
    if (nonscaling && r->growth != 0) {
        cmd_error(c, "Nonscaling filters cannot expand");
        return false;
    }
    r->fixed = r->growth == 0;
    if (r->growth >= 0 && r->growth <= GROWTH_MAX)
        return true;
    cmd_error(c, "ERR expansion must be in the range [0, %d]", GROWTH_MAX);
    return false;
}

static bool
read_reserve(struct cmd *c, struct reserve *r)
{
    if (!read_error_rate(c, r))
        return false;
    if (!decimal_read(cmd_arg(c, 3), cmd_arg_len(c, 3), &r->capacity)) {
        cmd_error(c, "ERR bad capacity");
        return false;
    }
    if (r->capacity < 1 || r->capacity > CAPACITY_MAX) {
        cmd_error(c, "ERR capacity must be in the range [1, %d]", CAPACITY_MAX);
        return false;
    }
    return read_growth(c, r);
}

void
cmd_bf_reserve(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    if (c->argc > 7) {
        cmd_error_arity(c);
        return;
    }
    struct reserve r = usual(c);
    if (!read_reserve(c, &r) || !keyspace_open(c, 0, SHM_TYPE_BLOOM, true, &ref, &v))
        return;
    if (v.entry) {
        cmd_error(c, "ERR item exists");
        return;
    }
    if (!make(c, &v, &r))
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    log_reserve(c, &r);
    resp_out_ok(c->out);
}

/* ---- items in -------------------------------------------------------------------------------- */

/* An error in a list is one of its elements, and the command has not failed. */
static void
refuse(struct cmd *c, bool in_list, const char *error)
{
    if (in_list)
        resp_out_error(c->out, error);
    else
        cmd_error(c, "%s", error);
}

/* Adds an item and replies. False: no more can be added; see tx->want. */
static bool
add_one(struct cmd *c, struct type_at *v, int i, bool in_list, uint64_t *added)
{
    if (in_list && !cmd_step(c, type_bloom_steps(v, cmd_arg_len(c, i))))
        return false;
    switch (type_bloom_add(v, cmd_arg(c, i), cmd_arg_len(c, i))) {
    case TYPE_BLOOM_FAILED:
        return false;
    case TYPE_BLOOM_FULL:
        refuse(c, in_list, "ERR non scaling filter is full");
        return false;
    case TYPE_BLOOM_TOO_BIG:
        refuse(c, in_list, "ERR problem inserting into filter");
        return true;
    case TYPE_BLOOM_NEW:
        *added += 1;
        resp_out_bool(c->out, true);
        return true;
    case TYPE_BLOOM_THERE:
        break;
    }
    resp_out_bool(c->out, false);
    return true;
}

/* The arguments from `first` on. With `create` a missing filter is made, for `asked`, or if that is
 * NULL, as the parameters say. */
static void
add_items(struct cmd *c, int first, bool create, const struct reserve *asked, bool is_list)
{
    struct reserve r = {0};
    struct key_ref ref;
    struct type_at v;
    struct resp_deferred list = {0};
    uint64_t added = 0;
    if (!keyspace_open(c, 0, SHM_TYPE_BLOOM, true, &ref, &v))
        return;
    bool fresh = !v.entry;
    if (fresh && !create) {
        cmd_error(c, "ERR not found");
        return;
    }
    if (fresh) /* reading the parameters takes as long as adding an item */
        r = asked ? *asked : usual(c);
    if (fresh && !make(c, &v, &r))
        return;
    if (is_list)
        list = resp_out_deferred_begin(c->out);
    int i = first;
    while (i < c->argc && add_one(c, &v, i, is_list, &added))
        i++;
    if (c->tx->want != SHM_WANT_NOTHING)
        return;
    if (is_list) /* the error that ended it is the last one */
        resp_out_deferred_array(c->out, list, (size_t)(i - first) + (i < c->argc));
    if (!added && !fresh)
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, added ? added : 1);
    if (fresh)
        log_reserve(c, &r);
    /* Without the items that a full filter refused: a replica would report their error. */
    if ((fresh || i < c->argc) && i > first)
        cmd_effect(c, i, (const struct shm_effect_arg *)(const void *)c->argv);
}

void
cmd_bf_add(struct cmd *c)
{
    add_items(c, 2, true, NULL, false);
}

void
cmd_bf_madd(struct cmd *c)
{
    add_items(c, 2, true, NULL, true);
}

/* ---- BF.INSERT ------------------------------------------------------------------------------- */

/* Is it the word's beginning that tells the options apart, as in RedisBloom? */
static char
letter(const struct cmd *c, int arg, size_t i)
{
    return i < cmd_arg_len(c, arg) ? (char)tolower((unsigned char)cmd_arg(c, arg)[i]) : '\0';
}

/* The value of the option at argument i. */
static bool
read_measure(struct cmd *c, int i, struct reserve *r)
{
    long double rate;
    const char *text = cmd_arg(c, i + 1);
    size_t n = cmd_arg_len(c, i + 1);
    if (letter(c, i, 0) == 'c') {
        if (decimal_read(text, n, &r->capacity) && r->capacity >= 1 && r->capacity <= CAPACITY_MAX)
            return true;
        cmd_error(c, "Bad capacity");
    } else if (letter(c, i, 1) == 'r') {
        if (cmd_parse_long_double(text, n, &rate) && (double)rate > 0 && (double)rate < 1) {
            r->error = fmin((double)rate, ERROR_CAP);
            return true;
        }
        cmd_error(c, "Bad error rate");
    } else {
        if (decimal_read(text, n, &r->growth) && r->growth >= 0 && r->growth <= GROWTH_MAX)
            return true;
        cmd_error(c, "Bad expansion");
    }
    return false;
}

/* Reads what stands in front of the items. Returns the first item's place; 0: an error
 * was replied. */
static int
read_insert(struct cmd *c, struct reserve *r, bool *create)
{
    int i = 2;
    for (; i < c->argc && letter(c, i, 0) != 'i'; i++) {
        char kind = letter(c, i, 0);
        if (kind == 'n' && letter(c, i, 2) == 'c') {
            *create = false;
        } else if (kind == 'n') {
            r->fixed = true;
        } else if (kind != 'c' && kind != 'e') {
            cmd_error(c, "Unknown argument received");
            return 0;
        } else if (i + 1 == c->argc) {
            break;
        } else if (!read_measure(c, i++, r)) {
            return 0;
        }
    }
    r->fixed |= r->growth == 0;
    if (i + 1 < c->argc)
        return i + 1;
    cmd_error_arity(c);
    return 0;
}

void
cmd_bf_insert(struct cmd *c)
{
    bool create = true;
    struct reserve r = usual(c);
    int first = read_insert(c, &r, &create);
    if (first)
        add_items(c, first, create, &r, true);
}

/* ---- questions ------------------------------------------------------------------------------- */

/* Nothing is in a key of another type, as in Redis. */
static bool
open_if_there(struct cmd *c, struct type_at *v)
{
    struct key_ref ref;
    if (!keyspace_read(c, 0, &ref) || shm_entry_type(ref.place.entry) != SHM_TYPE_BLOOM)
        return false;
    keyspace_value(c, &ref, SHM_TYPE_BLOOM, v);
    return true;
}

void
cmd_bf_exists(struct cmd *c)
{
    struct type_at v;
    bool there = open_if_there(c, &v);
    resp_out_bool(c->out, there && type_bloom_has(&v, cmd_arg(c, 2), cmd_arg_len(c, 2)));
}

void
cmd_bf_mexists(struct cmd *c)
{
    struct type_at v;
    bool there = open_if_there(c, &v);
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc; i++) {
        if (!cmd_step(c, there ? type_bloom_steps(&v, cmd_arg_len(c, i)) : 1))
            return;
        resp_out_bool(c->out, there && type_bloom_has(&v, cmd_arg(c, i), cmd_arg_len(c, i)));
    }
}

/* The key's filter. False: there is none, as was replied. */
static bool
open_there(struct cmd *c, bool for_write, struct key_ref *ref, struct type_at *v)
{
    return keyspace_open_there(c, 0, SHM_TYPE_BLOOM, for_write, "ERR not found", ref, v);
}

void
cmd_bf_card(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct type_bloom_info info = {0};
    if (!keyspace_open(c, 0, SHM_TYPE_BLOOM, false, &ref, &v))
        return;
    if (v.entry)
        type_bloom_info(&v, &info);
    resp_out_int(c->out, (int64_t)info.items);
}

/* ---- pieces ---------------------------------------------------------------------------------- */

/* The place of the next piece, then the piece. Places count the bits' bytes from 1 on. */
static void
dump_piece(struct cmd *c, const struct type_at *v, int64_t from)
{
    struct string_view value;
    size_t place, n;
    if (from < 1 || !type_bloom_piece(v, (uint64_t)from - 1, &place, &n)) {
        resp_out_int(c->out, 0);
        resp_out_bulk(c->out, "", 0);
        return;
    }
    n = n < PIECE_MAX ? n : PIECE_MAX;
    type_string_view(&value, v->region, v->entry);
    resp_out_int(c->out, from + (int64_t)n);
    cmd_out_view_range(c, &value, place, n);
}

void
cmd_bf_scandump(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct buf head;
    int64_t from;
    if (!open_there(c, false, &ref, &v))
        return;
    if (!decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &from)) {
        cmd_error(c, "Second argument must be numeric");
        return;
    }
    resp_out_array(c->out, 2);
    if (from != 0) {
        dump_piece(c, &v, from);
        return;
    }
    buf_init(&head);
    type_bloom_head(&v, &head);
    c->out->buf->failed |= buf_failed(&head);
    resp_out_int(c->out, 1);
    resp_out_bulk(c->out, buf_head(&head), buf_pending(&head));
    buf_destroy(&head);
}

/* `behind`: the place behind the piece. */
static bool
load_piece(struct cmd *c, struct type_at *v, int64_t behind)
{
    size_t place, room, n = cmd_arg_len(c, 3);
    if (behind <= 0 || (uint64_t)behind < n)
        cmd_error(c, "ERR received bad data");
    else if ((uint64_t)behind == n || !type_bloom_piece(v, (uint64_t)behind - n - 1, &place, &room))
        cmd_error(c, "ERR invalid offset - no link found");
    else if (n > room)
        cmd_error(c, "ERR invalid chunk - Too big for current filter");
    else
        return n == 0 || type_flat_write(v, place, cmd_arg(c, 3), n);
    return false;
}

void
cmd_bf_loadchunk(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    int64_t place;
    if (!decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &place)) {
        cmd_error(c, "ERR Second argument must be numeric");
        return;
    }
    if (!keyspace_open(c, 0, SHM_TYPE_BLOOM, true, &ref, &v))
        return;
    if (!v.entry && place != 1) {
        cmd_error(c, "ERR not found");
        return;
    }
    bool is_head = !v.entry;
    if (is_head ? !type_bloom_make_from(&v, cmd_arg(c, 3), cmd_arg_len(c, 3))
                : !load_piece(c, &v, place)) {
        if (is_head && c->tx->want == SHM_WANT_NOTHING)
            cmd_error(c, "ERR received bad data");
        return;
    }
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}

/* ---- BF.INFO --------------------------------------------------------------------------------- */

static const struct {
    const char *word, *name;
    size_t at; /* in struct type_bloom_info */
} facts[] = {
    {"capacity", "Capacity", offsetof(struct type_bloom_info, capacity)},
    {"size", "Size", offsetof(struct type_bloom_info, size)},
    {"filters", "Number of filters", offsetof(struct type_bloom_info, layers)},
    {"items", "Number of items inserted", offsetof(struct type_bloom_info, items)},
    {"expansion", "Expansion rate", offsetof(struct type_bloom_info, growth)},
};
#define FACTS (sizeof facts / sizeof facts[0])
#define FACT_EXPANSION (FACTS - 1)

static void
put_fact(struct cmd *c, const struct type_bloom_info *info, size_t i)
{
    uint64_t value;
    memcpy(&value, (const char *)info + facts[i].at, sizeof value);
    if (i == FACT_EXPANSION && !info->grows)
        resp_out_null(c->out);
    else
        resp_out_int(c->out, (int64_t)value);
}

/* One fact: a list of it, in RESP3 a map. */
static void
info_one(struct cmd *c, const struct type_bloom_info *info)
{
    size_t i = 0;
    while (i < FACTS && !cmd_arg_is(c, 2, facts[i].word))
        i++;
    if (i == FACTS) {
        cmd_error(c, "Invalid information value");
        return;
    }
    if (c->out->version >= 3) {
        resp_out_map(c->out, 1);
        resp_out_simple(c->out, facts[i].name);
    } else {
        resp_out_array(c->out, 1);
    }
    put_fact(c, info, i);
}

void
cmd_bf_info(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct type_bloom_info info;
    if (c->argc > 3) {
        cmd_error_arity(c);
        return;
    }
    if (!open_there(c, false, &ref, &v))
        return;
    type_bloom_info(&v, &info);
    if (c->argc == 3) {
        info_one(c, &info);
        return;
    }
    resp_out_map(c->out, FACTS);
    for (size_t i = 0; i < FACTS; i++) {
        resp_out_simple(c->out, facts[i].name);
        put_fact(c, &info, i);
    }
}

/* ---- BF.DEBUG -------------------------------------------------------------------------------- */

static void
put_layer(void *arg, const struct type_bloom_layer *l)
{
    struct cmd *c = arg;
    resp_out_bulkf(c->out,
        "bytes:%" PRIu64 " bits:%" PRIu64 " hashes:%u hashwidth:64 capacity:%" PRIu64
        " size:%" PRIu64 " ratio:%g",
        l->bytes, l->bits, l->hashes, l->capacity, l->items, l->error);
}

void
cmd_bf_debug(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct type_bloom_info info;
    if (!open_there(c, false, &ref, &v))
        return;
    type_bloom_info(&v, &info);
    resp_out_array(c->out, 1 + info.layers);
    resp_out_bulkf(c->out, "size:%" PRIu64, info.items);
    type_bloom_layers(&v, put_layer, c);
}
