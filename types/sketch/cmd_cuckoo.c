/* cmd_cuckoo.c - commands on cuckoo filters (type_cuckoo.h).
 *
 * Replies are RedisBloom's, as Redis 8 has it. A filter that an item makes gets its measures from
 * the parameters cf-*, which others may have set otherwise: so the log has a CF.RESERVE in front of
 * the item.
 *
 * Process: workers. Locks: exec took the key's. Crash: changes are the transaction's.
 */
#include "types/sketch/cmd_cuckoo.h"

#include <ctype.h>
#include <inttypes.h>

#include "runtime/exec/keyspace.h"
#include "runtime/exec/replay.h"
#include "runtime/server/control.h"
#include "types/sketch/type_cuckoo.h"
#include "runtime/value/type_flat.h"

#define CAPACITY_MAX (1 << 30)
#define COMPACT_STEPS 1000u   /* for each table that CF.COMPACT may empty */
#define PIECE_MAX (16u << 20) /* of CF.SCANDUMP */

/* What a new filter is made for. */
struct reserve {
    int64_t capacity, slots, tries, growth;
};

static struct reserve
usual(const struct cmd *c)
{
    return (struct reserve){.capacity = config_number(c->engine, PARAM_CF_INITIAL_SIZE),
        .slots = config_number(c->engine, PARAM_CF_BUCKET_SIZE),
        .tries = config_number(c->engine, PARAM_CF_MAX_ITERATIONS),
        .growth = config_number(c->engine, PARAM_CF_EXPANSION_FACTOR)};
}

/* Makes the key's filter. False: an error was replied, or tx->want. */
static bool
make(struct cmd *c, struct type_at *v, const struct reserve *r)
{
    if (r->capacity < r->slots * 2)
        cmd_error(c, "ERR Could not create filter");
    else if (!type_cuckoo_fits((uint64_t)r->capacity, (uint32_t)r->slots))
        cmd_error(c,
            "ERR Insufficient memory to create filter: a filter can take at most 2 GiB; lower the "
            "capacity, or spread the items over several keys");
    else
        return type_cuckoo_make(
            v, (uint64_t)r->capacity, (uint32_t)r->slots, (uint32_t)r->tries, (uint32_t)r->growth);
    return false;
}

/* ---- CF.RESERVE ------------------------------------------------------------------------------ */

/* With all measures: where it is applied, the parameters may be others. */
static void
log_reserve(struct cmd *c, const struct reserve *r)
{
    cmd_effectf(c, "CF.RESERVE %b %l BUCKETSIZE %l MAXITERATIONS %l EXPANSION %l", cmd_arg(c, 1),
        cmd_arg_len(c, 1), r->capacity, r->slots, r->tries, r->growth);
}

/* The number behind an option, wherever it stands; other words are passed over, as in Redis. */
static bool
read_option(
    struct cmd *c, const char *word, const char *shown, int64_t min, int64_t max, int64_t *n)
{
    int at = 3;
    while (at < c->argc && !cmd_arg_is(c, at, word))
        at++;
    if (at == c->argc)
        return true;
    if (at + 1 == c->argc || !decimal_read(cmd_arg(c, at + 1), cmd_arg_len(c, at + 1), n))
        cmd_error(c, "Couldn't parse %s", shown);
    else if (*n < min || *n > max)
        cmd_error(c, "%s: value must be in the range [%ld, %ld]", shown, min, max);
    else
        return true;
    return false;
}

static bool
read_reserve(struct cmd *c, struct reserve *r)
{
    if (!decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &r->capacity)) {
        cmd_error(c, "Bad capacity");
        return false;
    }
    if (!read_option(c, "maxiterations", "MAXITERATIONS", 1, 65535, &r->tries) ||
        !read_option(c, "bucketsize", "BUCKETSIZE", 1, TYPE_CUCKOO_SLOTS_MAX, &r->slots) ||
        !read_option(c, "expansion", "EXPANSION", 0, 32768, &r->growth))
        return false;
    if (r->capacity >= r->slots * 2 && r->capacity <= CAPACITY_MAX)
        return true;
    cmd_error(c, "Capacity must be in the range [2 * BUCKETSIZE, %d]", CAPACITY_MAX);
    return false;
}

void
cmd_cf_reserve(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct reserve r = usual(c);
    if (c->argc % 2 == 0) {
        cmd_error_arity(c);
        return;
    }
    if (!read_reserve(c, &r) || !keyspace_open(c, 0, SHM_TYPE_CUCKOO, true, &ref, &v))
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

/* For the item at this argument. False: the command returns at once (cmd_step). */
static bool
count_steps(struct cmd *c, const struct type_at *v, int arg)
{
    return cmd_step(c, v->entry ? type_cuckoo_steps(v, cmd_arg_len(c, arg)) : 1);
}

struct insert {
    struct reserve reserve;
    int first; /* argument that is an item */
    bool once, is_list, create;
    bool made; /* the filter is new */
};

/* Numbers in RESP2 and from CF.INSERTNX, else truth values; -1: there is no room. */
static void
reply_added(struct cmd *c, const struct insert *in, enum type_cuckoo_added added)
{
    int64_t number = added == TYPE_CUCKOO_NEW ? 1 : added == TYPE_CUCKOO_THERE ? 0 : -1;
    if (number < 0 && !in->is_list)
        cmd_error(
            c, "%s", added == TYPE_CUCKOO_FULL ? "Filter is full" : "ERR Insufficient memory");
    else if (c->out->version < 3 || (in->is_list && in->once))
        resp_out_int(c->out, number);
    else
        resp_out_bool(c->out, number > 0);
}

/* The key's filter, to be added to. False: an error was replied, or tx->want. */
static bool
open_or_make(struct cmd *c, struct insert *in, struct key_ref *ref, struct type_at *v)
{
    struct type_cuckoo_info info;
    if (!keyspace_open(c, 0, SHM_TYPE_CUCKOO, true, ref, v))
        return false;
    in->made = !v->entry;
    if (in->made && in->create)
        return make(c, v, &in->reserve);
    if (in->made) {
        cmd_error(c, "ERR not found");
        return false;
    }
    if (replay_is(c)) /* the leader has taken it, by its own parameter */
        return true;
    type_cuckoo_info(v, &info);
    if ((int64_t)info.tables < config_number(c->engine, PARAM_CF_MAX_EXPANSIONS))
        return true;
    cmd_error(c, "Maximum expansions reached");
    return false;
}

static void
insert(struct cmd *c, struct insert *in)
{
    struct key_ref ref;
    struct type_at v;
    struct type_cuckoo_full full[TYPE_CUCKOO_FULL_KNOWN] = {{0, 0}};
    uint64_t changes = 0;
    if (!open_or_make(c, in, &ref, &v))
        return;
    if (in->is_list)
        resp_out_array(c->out, (size_t)(c->argc - in->first));
    for (int i = in->first; i < c->argc; i++) {
        if (!count_steps(c, &v, i))
            return;
        enum type_cuckoo_added added = type_cuckoo_add(
            &v, cmd_arg(c, i), cmd_arg_len(c, i), in->once, full);
        if (added == TYPE_CUCKOO_FAILED)
            return;
        changes += added == TYPE_CUCKOO_NEW;
        reply_added(c, in, added);
    }
    if (changes || in->made)
        keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, changes ? changes : 1);
    if (in->made) {
        log_reserve(c, &in->reserve);
        cmd_effect(c, c->argc, (const struct shm_effect_arg *)(const void *)c->argv);
    }
}

static void
add(struct cmd *c, bool once)
{
    struct insert in = {.reserve = usual(c), .first = 2, .once = once, .create = true};
    insert(c, &in);
}

void
cmd_cf_add(struct cmd *c)
{
    add(c, false);
}

void
cmd_cf_addnx(struct cmd *c)
{
    add(c, true);
}

/* RedisBloom tells options apart by their first letter. */
static int
letter(const struct cmd *c, int arg)
{
    return cmd_arg_len(c, arg) ? tolower((unsigned char)cmd_arg(c, arg)[0]) : 0;
}

static bool
read_capacity(struct cmd *c, int arg, struct reserve *r)
{
    if (!decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), &r->capacity))
        cmd_error(c, "Bad capacity");
    else if (r->capacity < r->slots * 2 || r->capacity > CAPACITY_MAX)
        cmd_error(c, "Capacity must be in the range [cf-bucket-size * 2, %d]", CAPACITY_MAX);
    else
        return true;
    return false;
}

/* Reads what stands in front of the items. False: an error was replied. */
static bool
read_insert(struct cmd *c, struct insert *in)
{
    int i = 2;
    for (; i < c->argc && letter(c, i) != 'i'; i++) {
        if (letter(c, i) == 'n') {
            in->create = false;
        } else if (letter(c, i) != 'c') {
            cmd_error(c, "Unknown argument received");
            return false;
        } else if (++i < c->argc && !read_capacity(c, i, &in->reserve)) {
            return false;
        }
    }
    in->first = i + 1;
    if (in->first < c->argc)
        return true;
    cmd_error_arity(c);
    return false;
}

static void
insert_list(struct cmd *c, bool once)
{
    struct insert in = {.reserve = usual(c), .once = once, .is_list = true, .create = true};
    if (read_insert(c, &in))
        insert(c, &in);
}

void
cmd_cf_insert(struct cmd *c)
{
    insert_list(c, false);
}

void
cmd_cf_insertnx(struct cmd *c)
{
    insert_list(c, true);
}

/* ---- questions, and items out ---------------------------------------------------------------- */

/* How often an item is there; nothing is in a key of another type, as in Redis. */
static uint64_t
count_of(struct cmd *c, struct type_at *v, int arg)
{
    return v->entry ? type_cuckoo_count(v, cmd_arg(c, arg), cmd_arg_len(c, arg)) : 0;
}

static void
open_if_there(struct cmd *c, struct key_ref *ref, struct type_at *v)
{
    *v = (struct type_at){0};
    if (keyspace_read(c, 0, ref) && shm_entry_type(ref->place.entry) == SHM_TYPE_CUCKOO)
        keyspace_value(c, ref, SHM_TYPE_CUCKOO, v);
}

void
cmd_cf_exists(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    open_if_there(c, &ref, &v);
    if (count_steps(c, &v, 2))
        resp_out_bool(c->out, count_of(c, &v, 2) > 0);
}

void
cmd_cf_mexists(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    open_if_there(c, &ref, &v);
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc && count_steps(c, &v, i); i++)
        resp_out_bool(c->out, count_of(c, &v, i) > 0);
}

void
cmd_cf_count(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    open_if_there(c, &ref, &v);
    if (count_steps(c, &v, 2))
        resp_out_int(c->out, (int64_t)count_of(c, &v, 2));
}

void
cmd_cf_del(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    bool was;
    if (!keyspace_write(c, 0, &ref) || shm_entry_type(ref.place.entry) != SHM_TYPE_CUCKOO) {
        cmd_error(c, "Not found");
        return;
    }
    keyspace_value(c, &ref, SHM_TYPE_CUCKOO, &v);
    if (!count_steps(c, &v, 2) || !type_cuckoo_delete(&v, cmd_arg(c, 2), cmd_arg_len(c, 2), &was))
        return;
    if (was)
        keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_bool(c->out, was);
}

/* The key's filter. False: there is none, as was replied. */
static bool
open_there(struct cmd *c, bool for_write, struct key_ref *ref, struct type_at *v)
{
    return keyspace_open_there(c, 0, SHM_TYPE_CUCKOO, for_write, "ERR not found", ref, v);
}

/* False: there is no filter, as was replied. */
static bool
read_info(struct cmd *c, struct type_cuckoo_info *i)
{
    struct key_ref ref;
    struct type_at v;
    if (!open_there(c, false, &ref, &v))
        return false;
    type_cuckoo_info(&v, i);
    return true;
}

void
cmd_cf_info(struct cmd *c)
{
    struct type_cuckoo_info i;
    if (!read_info(c, &i))
        return;
    const struct {
        const char *name;
        uint64_t value;
    } facts[] = {{"Size", i.size}, {"Number of buckets", i.buckets},
        {"Number of filters", i.tables}, {"Number of items inserted", i.items},
        {"Number of items deleted", i.deleted}, {"Bucket size", i.slots},
        {"Expansion rate", i.growth}, {"Max iterations", i.tries}};
    size_t n = sizeof facts / sizeof facts[0];
    resp_out_map(c->out, n);
    for (size_t k = 0; k < n; k++) {
        resp_out_simple(c->out, facts[k].name);
        resp_out_int(c->out, (int64_t)facts[k].value);
    }
}

/* What CF.INFO tells, but for the size, as one line. */
void
cmd_cf_debug(struct cmd *c)
{
    struct type_cuckoo_info i;
    if (!read_info(c, &i))
        return;
    resp_out_bulkf(c->out,
        "bktsize:%" PRIu64 " buckets:%" PRIu64 " items:%" PRIu64 " deletes:%" PRIu64
        " filters:%" PRIu64 " max_iterations:%" PRIu64 " expansion:%" PRIu64,
        i.slots, i.buckets, i.items, i.deleted, i.tables, i.tries, i.growth);
}

void
cmd_cf_compact(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct type_cuckoo_info info;
    if (!open_there(c, true, &ref, &v))
        return;
    type_cuckoo_info(&v, &info);
    if (!cmd_step(c, info.tables * COMPACT_STEPS) || !type_cuckoo_compact(&v))
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}

/* ---- pieces ---------------------------------------------------------------------------------- */

/* The place of the next piece, then the piece. Places count the slots from 1 on. A table that is no
 * longer than a piece comes whole, as in RedisBloom. */
static void
dump_piece(struct cmd *c, const struct type_at *v, int64_t from)
{
    struct string_view value;
    size_t place, before, n;
    if (!type_cuckoo_piece(v, (uint64_t)from - 1, &place, &before, &n)) {
        resp_out_int(c->out, 0);
        resp_out_null(c->out);
        return;
    }
    if (before + n <= PIECE_MAX) {
        place -= before;
        n += before;
    }
    n = n < PIECE_MAX ? n : PIECE_MAX;
    type_string_view(&value, v->region, v->entry);
    resp_out_int(c->out, from + (int64_t)n);
    cmd_out_view_range(c, &value, place, n);
}

void
cmd_cf_scandump(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct type_cuckoo_info info;
    char head[TYPE_CUCKOO_HEAD];
    int64_t from;
    if (!decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &from) || from < 0) {
        cmd_error(c, "Invalid position");
        return;
    }
    if (!open_there(c, false, &ref, &v))
        return;
    type_cuckoo_info(&v, &info);
    resp_out_array(c->out, 2);
    if (info.items == 0) {
        resp_out_int(c->out, 0);
        resp_out_null(c->out);
    } else if (from == 0) {
        type_cuckoo_head(&v, head);
        resp_out_int(c->out, 1);
        resp_out_bulk(c->out, head, sizeof head);
    } else {
        dump_piece(c, &v, from);
    }
}

static bool
load_head(struct cmd *c, struct type_at *v)
{
    if (v->entry)
        cmd_error(c, "ERR item exists");
    else if (cmd_arg_len(c, 3) != TYPE_CUCKOO_HEAD)
        cmd_error(c, "Invalid header");
    else if (type_cuckoo_make_from(v, cmd_arg(c, 3)))
        return true;
    else if (c->tx->want == SHM_WANT_NOTHING)
        cmd_error(c, "Couldn't create filter!");
    return false;
}

/* `behind`: the place behind the piece. */
static bool
load_piece(struct cmd *c, struct type_at *v, int64_t behind)
{
    size_t place, before, room, n = cmd_arg_len(c, 3);
    if (!v->entry)
        cmd_error(c, "ERR not found");
    else if (n == 0 || behind <= 0 || (uint64_t)behind - 1 < n ||
        !type_cuckoo_piece(v, (uint64_t)behind - 1 - n, &place, &before, &room) || n > room)
        cmd_error(c, "Couldn't load chunk!");
    else
        return type_flat_write(v, place, cmd_arg(c, 3), n);
    return false;
}

void
cmd_cf_loadchunk(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    int64_t place;
    if (!decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &place) || place == 0) {
        cmd_error(c, "Invalid position");
        return;
    }
    if (!keyspace_open(c, 0, SHM_TYPE_CUCKOO, true, &ref, &v) ||
        !(place == 1 ? load_head(c, &v) : load_piece(c, &v, place)))
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}
