/* cmd_hash_random.c - HRANDFIELD: fields of a hash drawn at random, each with the same chance.
 *
 * Fields that have expired are not drawn: who meets one draws again. Only if that happens too often are the others counted, for
 * which all are looked at; if few are left, they are gathered, and drawn from there.
 *
 * Process: workers. Locks: exec.c took the key's shard, or the hash is a private copy.
 */
#include <limits.h>
#include <stdlib.h>

#include "types/common/cmd_rows.h"
#include "types/common/drawn.h"
#include "types/common/reply_limit.h"
#include "runtime/exec/keyspace.h"
#include "runtime/value/type_hash_timed.h"
#include "runtime/value/type_value.h"

#define FEW 3u /* distinct fields are picked by chance if they are less than one in so many */
#define FEW_SHOWN 16u /* the same of fields that have not expired */
#define DRAWS 64u     /* before these are counted; and FEW_SHOWN more for each that is found */

struct pair {
    struct string_view field, value;
};

struct hrand {
    struct cmd *c;
    const struct type_at *hash;
    bool values;
    uint64_t shown;        /* fields that have not expired */
    struct pair *gathered; /* all of these; NULL: they are drawn from the hash */
    uint64_t left,
        wanted; /* selection: pairs not yet walked over, and how many of them are still to be taken */
    uint64_t draws; /* that are left */
    bool in_vain;   /* there were too few */
};

/* RESP3 has an array for each pair, RESP2 none. */
static void
out_random(struct hrand *r, const struct string_view *field, const struct string_view *value)
{
    r->draws += FEW_SHOWN;
    if (r->values && r->c->out->version > 2)
        resp_out_array(r->c->out, 2);
    cmd_out_view(r->c, field);
    if (r->values)
        cmd_out_view(r->c, value);
}

static bool
gather_pair(void *arg, const struct string_view *field, const struct string_view *value)
{
    struct hrand *r = arg;
    r->gathered[r->wanted++] = (struct pair){*field, *value};
    return true;
}

/* False: no private memory, and a failed reply. */
static bool
gather(struct hrand *r)
{
    uint64_t length = type_hash_length(r->hash);
    bool few = r->shown < length &&
        (r->shown < length / FEW_SHOWN || !type_value_needs_lock(r->hash->entry));
    if (!few || r->shown == 0)
        return true;
    r->gathered = calloc(r->shown, sizeof *r->gathered);
    r->c->out->buf->failed |= !r->gathered;
    if (r->gathered)
        type_hash_each(r->hash, gather_pair, r);
    r->wanted = 0;
    return r->gathered != NULL;
}

/* False: no draws are left. */
static bool
pick(struct hrand *r, struct pair *p)
{
    struct rand *random = &r->c->engine->exec.random;
    shm_region_rest(r->c->engine->region);
    if (r->gathered) {
        *p = r->gathered[rand_below(random, r->shown)];
        return true;
    }
    while (r->draws > 0) {
        const uint64_t numbers[2] = {rand_next(random), rand_next(random)};
        r->draws--;
        if (type_hash_random(r->hash, numbers, &p->field, &p->value))
            return true;
    }
    r->in_vain = true;
    return false;
}

/* Any pairs, one as often as chance has it. */
static void
out_repeated(struct hrand *r, uint64_t count)
{
    struct pair p;
    for (; count > 0 && reply_may_grow(r->c->out->buf) && pick(r, &p); count--)
        out_random(r, &p.field, &p.value);
}

/* Takes each pair with the chance that makes `wanted` of all (Knuth's algorithm S, TAOCP 3.4.2). */
static bool
select_pair(void *arg, const struct string_view *field, const struct string_view *value)
{
    struct hrand *r = arg;
    if (rand_below(&r->c->engine->exec.random, r->left--) < r->wanted) {
        r->wanted--;
        out_random(r, field, value);
    }
    return r->wanted > 0;
}

/* Few of a large tree: chosen by chance, those met before left out. */
static void
out_distinct(struct hrand *r, uint64_t count)
{
    struct pair p;
    struct drawn drawn;
    bool room = drawn_open(&drawn, count);
    r->c->out->buf->failed |= !room;
    while (room && count > 0 && pick(r, &p)) {
        if (!drawn_add(&drawn, &p.field))
            continue;
        out_random(r, &p.field, &p.value);
        count--;
    }
    drawn_close(&drawn);
}

static void
random_pairs(struct hrand *r, int64_t count)
{
    struct resp_out *out = r->c->out;
    uint64_t n = count < 0 ? (uint64_t)-count : (uint64_t)count;
    if ((count >= 0 && n > r->shown) || r->shown == 0)
        n = r->shown;
    resp_out_array(out, r->values && out->version == 2 ? n * 2 : n);
    if (count < 0 && n > 0) {
        out_repeated(r, n);
    } else if (n > 0 && n <= r->shown / FEW && type_value_needs_lock(r->hash->entry)) {
        out_distinct(r, n);
    } else if (n > 0) {
        r->left = r->shown;
        r->wanted = n;
        type_hash_each(r->hash, select_pair, r);
    }
}

/* The count and WITHVALUES; false: error reply. */
static bool
random_options(struct cmd *c, int64_t *count, bool *values)
{
    if (!cmd_arg_int(c, 2, count))
        return false;
    if (*count == INT64_MIN) {
        cmd_error(c, "ERR value is out of range, value must between %lld and %lld", -LLONG_MAX,
            LLONG_MAX);
        return false;
    }
    *values = c->argc == 4 && cmd_arg_is(c, 3, "withvalues");
    if (c->argc > 3 && !*values) {
        cmd_error_syntax(c);
        return false;
    }
    if (*values && (*count < -(LLONG_MAX / 2) || *count > LLONG_MAX / 2)) {
        cmd_error(c, "ERR value is out of range");
        return false;
    }
    return true;
}

static void
random_one(struct hrand *r)
{
    struct pair p;
    if (r->shown == 0) {
        resp_out_null(r->c->out);
        return;
    }
    if (pick(r, &p))
        out_random(r, &p.field, NULL);
}

static void
out_drawn(struct hrand *r, int64_t count)
{
    if (r->c->argc > 2)
        random_pairs(r, count);
    else
        random_one(r);
}

/* Replies without a look at all fields, though some may have expired. False: that takes too many draws,
 * and nothing is written. */
static bool
draw_at_once(struct hrand *r, int64_t count)
{
    struct buf *reply = r->c->out->buf;
    size_t mark = reply->len;
    uint64_t length = type_hash_length(r->hash);
    if (!type_hash_hides(r->hash) || !type_value_needs_lock(r->hash->entry) || count == 0 ||
        (count > 0 && (uint64_t)count > length / FEW))
        return false;
    r->shown = length;
    r->draws = DRAWS;
    out_drawn(r, count);
    if (r->in_vain)
        buf_truncate(reply, mark);
    return !r->in_vain;
}

void
cmd_hrandfield(struct cmd *c)
{
    struct key_ref ref;
    struct type_at hash;
    struct hrand r = {.c = c, .hash = &hash};
    int64_t count = 1;
    if ((c->argc > 2 && !random_options(c, &count, &r.values)) ||
        !keyspace_open(c, 0, SHM_TYPE_HASH, false, &ref, &hash))
        return;
    if (hash.entry && draw_at_once(&r, count))
        return;
    r.shown = hash.entry ? type_hash_shown(&hash) : 0;
    r.draws = UINT64_MAX / 2; /* one in FEW_SHOWN succeeds */
    if (!gather(&r))
        return;
    out_drawn(&r, count);
    free(r.gathered);
}
