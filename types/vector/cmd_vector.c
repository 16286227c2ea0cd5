/* cmd_vector.c - VADD, VREM, VSETATTR, and what all commands on vector sets share.
 *
 * VADD runs twice: first as a command that reads, which looks for the new member's neighbours without any
 * lock; then in its transaction, which puts it in. What the first run found is used only for the same vector
 * and the same set. In MULTI and scripts all happens in the transaction.
 *
 * Process: workers. Locks: exec took the key's. Crash: changes are the transaction's.
 */
#include "types/vector/cmd_vector.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <stdlib.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/replay.h"
#include "runtime/memory/room_command.h"
#include "runtime/server/refusals.h"

#define EFFORT 200u /* EF of VADD */
#define EFFORT_MAX 1000000
#define M_MAX 256 /* each link is changed on both sides, with the lock held */

struct type_vectors_search vector_search;

/* ---- vectors among the arguments ------------------------------------------------------------- */

static bool
read_values(struct cmd *c, int i, struct vector_arg *a)
{
    int64_t dims;
    if (!decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), &dims) || dims < 1 ||
        dims > TYPE_VECTORS_DIMS_MAX || c->argc - i - 1 < dims)
        return false;
    a->dims = (uint32_t)dims;
    a->next = i + 1 + (int)dims;
    for (uint32_t d = 0; d < a->dims; d++) {
        double x;
        if (!real_read(cmd_arg(c, i + 1 + (int)d), cmd_arg_len(c, i + 1 + (int)d), &x))
            return false;
        a->v[d] = (float)x;
    }
    return true;
}

static bool
read_floats(struct cmd *c, int i, struct vector_arg *a)
{
    size_t n = cmd_arg_len(c, i);
    if (n == 0 || n % sizeof(float) || n / sizeof(float) > TYPE_VECTORS_DIMS_MAX)
        return false;
    a->dims = (uint32_t)(n / sizeof(float));
    a->next = i + 1;
    memcpy(a->v, cmd_arg(c, i), n);
    return true;
}

bool
vector_arg_read(struct cmd *c, int i, bool may_reduce, struct vector_arg *a)
{
    static float room[TYPE_VECTORS_DIMS_MAX];
    int64_t reduced = 0;
    *a = (struct vector_arg){.v = room};
    if (may_reduce && i + 2 < c->argc && cmd_arg_is(c, i, "reduce")) {
        if (!decimal_read(cmd_arg(c, i + 1), cmd_arg_len(c, i + 1), &reduced) || reduced <= 0)
            return false;
        i += 2;
    }
    if (i + 1 >= c->argc ||
        !(cmd_arg_is(c, i, "fp32") ? read_floats(c, i + 1, a)
                                   : cmd_arg_is(c, i, "values") && read_values(c, i + 1, a)))
        return false;
    a->reduced = reduced <= a->dims ? (uint32_t)reduced : 0;
    return reduced <= a->dims;
}

bool
vector_arg_seek(struct cmd *c, struct vector_arg *a, const struct type_vectors *s,
    struct type_vectors_sought *q)
{
    float norm;
    if (s->words.from && a->dims == s->words.from) {
        type_vectors_reduce(a->dims, s->words.dims, a->v);
        a->dims = s->words.dims;
    }
    if (!type_vectors_normalize(a->v, s->words.dims, &norm)) {
        if (!replay_is(c)) {
            cmd_error(c, "ERR invalid vector specification");
            return false;
        }
        /* Redis takes a vector without a finite length. It has no direction, like zeros. */
        memset(a->v, 0, s->words.dims * sizeof *a->v);
        norm = 1;
    }
    type_vectors_seek(s, a->v, norm, q);
    return true;
}

bool
vector_open(struct cmd *c, bool for_write, struct key_ref *ref, struct type_at *at,
    struct type_vectors *s, bool *wrong)
{
    s->root = 0;
    *wrong = !keyspace_open(c, 0, SHM_TYPE_VECTORS, for_write, ref, at);
    if (*wrong || !at->entry)
        return false;
    type_vectors_open(s, at);
    return true;
}

void
vector_error_memory(struct cmd *c)
{
    refusals_count(c->engine->region, REFUSAL_PROCESS);
    cmd_error(c, "OOM command not allowed when used memory > 'maxmemory'.");
}

/* ---- VADD ------------------------------------------------------------------------------------ */

struct adding {
    struct vector_arg vector;
    struct type_vectors_sh words; /* what the options say the set is */
    int64_t effort;
    int name, attributes; /* arguments; attributes 0: none were given */
    bool cas;             /* the option CAS is among them */
};

static bool
read_number(struct cmd *c, int i, int64_t min, int64_t max, int64_t *v, const char *error)
{
    if (decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), v) && *v >= min && *v <= max)
        return true;
    cmd_error(c, "%s", error);
    return false;
}

static bool
read_option(struct cmd *c, struct adding *a, int *i)
{
    bool has_value = *i + 1 < c->argc;
    int64_t m = 0;
    if (cmd_arg_is(c, *i, "cas")) { /* no transaction waits for a search anyway */
        a->cas = true;
    } else if (cmd_arg_is(c, *i, "noquant")) {
        a->words.code = TYPE_VECTORS_FLOATS;
    } else if (cmd_arg_is(c, *i, "q8")) {
        a->words.code = TYPE_VECTORS_BYTES;
    } else if (cmd_arg_is(c, *i, "bin")) {
        a->words.code = TYPE_VECTORS_SIGNS;
    } else if (has_value && cmd_arg_is(c, *i, "ef")) {
        return read_number(c, ++*i, 1, EFFORT_MAX, &a->effort, "ERR invalid EF");
    } else if (has_value && cmd_arg_is(c, *i, "m")) {
        int64_t most = replay_is(c) ? TYPE_VECTORS_M_MAX : M_MAX;
        if (!read_number(c, ++*i, TYPE_VECTORS_M_MIN, most, &m, "ERR invalid M"))
            return false;
        a->words.m = (uint16_t)m;
    } else if (has_value && cmd_arg_is(c, *i, "setattr")) {
        a->attributes = ++*i;
    } else {
        cmd_error(c, "ERR invalid option after element");
        return false;
    }
    return true;
}

static bool
read_adding(struct cmd *c, struct adding *a)
{
    *a = (struct adding){
        .effort = EFFORT, .words = {.code = TYPE_VECTORS_BYTES, .m = TYPE_VECTORS_M}};
    if (!vector_arg_read(c, 2, true, &a->vector)) {
        cmd_error(c, "ERR invalid vector specification");
        return false;
    }
    a->name = a->vector.next;
    if (a->name >= c->argc) {
        cmd_error_arity(c);
        return false;
    }
    for (int i = a->name + 1; i < c->argc; i++)
        if (!read_option(c, a, &i))
            return false;
    a->words.dims = a->vector.reduced ? a->vector.reduced : a->vector.dims;
    a->words.from = a->vector.reduced ? a->vector.dims : 0;
    if (type_vectors_may_reduce(a->words.from, a->words.dims))
        return true;
    cmd_error(c,
        "ERR REDUCE from %u to %u dimensions needs a matrix of more than 64 MB; ask for fewer",
        a->words.from, a->words.dims);
    return false;
}

/* Does the set take such vectors? */
static bool
goes_with(struct cmd *c, const struct adding *a, const struct type_vectors *s)
{
    const struct type_vectors_sh *w = &s->words;
    uint32_t dims = a->vector.dims, reduced = a->vector.reduced;
    if (w->code != a->words.code)
        cmd_error(c, "ERR asked quantization mismatch with existing vector set");
    else if (w->m != a->words.m)
        cmd_error(c, "ERR asked M value mismatch with existing vector set");
    else if (w->from ? w->dims != reduced : w->dims != dims)
        cmd_error(c, "ERR Vector dimension mismatch - got %u but set has %u", dims, w->dims);
    else if (reduced && !w->from)
        cmd_error(c, "ERR cannot add projection to existing set without projection");
    else if (w->from && dims != w->from)
        cmd_error(c,
            "ERR Input dimension mismatch for projection - got %u but projection expects %u", dims,
            w->from);
    else
        return true;
    return false;
}

static bool
fits(struct cmd *c, const struct type_vectors *s, size_t attributes)
{
    const char *limit = type_vectors_limit(s, attributes);
    if (limit)
        cmd_error(c, "ERR %s", limit);
    return !limit;
}

/* What a first run without a transaction has found. */
static struct {
    struct type_vectors_plan plan;
    struct type_vectors_sought sought;
    struct type_vectors set; /* its root is 0: nothing was found */
} ahead;

/* The member's level is drawn by its name and its key's position: whoever plans it anew, for a death or
 * a busy lock, draws the same. Nobody can choose it, as positions are secret. */
static bool
plan(struct cmd *c, const struct adding *a, const struct type_vectors *s,
    const struct type_vectors_sought *q)
{
    uint64_t name = XXH3_64bits(cmd_arg(c, a->name), cmd_arg_len(c, a->name));
    struct rand draws = {.s = {c->keys[0].position, name | 1}};
    rand_next(&draws);
    vector_search.rest = cmd_progress_callback;
    vector_search.arg = c;
    return type_vectors_plan(&ahead.plan, &vector_search, s, q, (uint32_t)a->effort, &draws);
}

/* Without a lock. Whatever is wrong is found again in the transaction, and told there. */
static void
look_ahead(struct cmd *c, struct adding *a)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    size_t mark = c->out->buf->len;
    ahead.set.root = 0;
    if (keyspace_peek(c, 0, &ref) && shm_entry_type(ref.place.entry) == SHM_TYPE_VECTORS) {
        keyspace_value(c, &ref, SHM_TYPE_VECTORS, &at);
        type_vectors_open(&s, &at);
        if (goes_with(c, a, &s) && vector_arg_seek(c, &a->vector, &s, &ahead.sought)) {
            cmd_leave_read(c);
            if (plan(c, a, &s, &ahead.sought))
                ahead.set = s;
        }
    }
    buf_truncate(c->out->buf, mark);
    c->failed = false;
    c->tx->want = SHM_WANT_NOTHING;
    c->changes_after_all = true;
}

/* The text that the member has afterwards: the given one, or the one that it had. */
static void
attributes_of(const struct cmd *c, const struct adding *a, const struct type_vectors *s,
    const struct shm_entry_sh *old, char text[TYPE_VECTORS_ATTRIBUTES_MAX], size_t *n)
{
    struct string_view kept;
    type_string_view_bytes(&kept, "", 0);
    if (a->attributes)
        type_string_view_bytes(&kept, cmd_arg(c, a->attributes), cmd_arg_len(c, a->attributes));
    else if (old)
        kept = type_vectors_attributes(s, old);
    *n = kept.len;
    if (kept.len && kept.len <= TYPE_VECTORS_ATTRIBUTES_MAX)
        memcpy(text, kept.bytes, kept.len);
}

/* The neighbours that were found ahead in that set, if it is this one, and for this vector. False: tx->want. */
static bool
find_neighbours(struct cmd *c, const struct adding *a, const struct type_vectors *s,
    const struct type_vectors_sought *q, const struct type_vectors *searched)
{
    bool known = type_vectors_is_same(s, searched) &&
        memcmp(ahead.sought.code, q->code, s->row) == 0;
    if (known || plan(c, a, s, q))
        return true;
    c->tx->want = SHM_WANT_HEAP;
    return false;
}

/* Redis 8.8 crashes when it loads a log with CAS, which changes nothing in the result. */
static void
log_without_cas(struct cmd *c, const struct adding *a)
{
    struct shm_effect_arg *words = malloc((size_t)c->argc * sizeof *words);
    int n = 0;
    if (!words) {
        c->tx->want = SHM_WANT_HEAP;
        return;
    }
    for (int i = 0, text = 0; i < c->argc; i++) {
        bool is_option = i > a->name && i != text;
        if (is_option && cmd_arg_is(c, i, "setattr"))
            text = i + 1;
        if (!is_option || !cmd_arg_is(c, i, "cas"))
            words[n++] = (struct shm_effect_arg){cmd_arg(c, i), cmd_arg_len(c, i)};
    }
    cmd_effect(c, n, words);
    free(words);
}

/* In its transaction: first all that may be refused, then the changes. */
void
cmd_vadd(struct cmd *c)
{
    static struct type_vectors_sought q;
    static char text[TYPE_VECTORS_ATTRIBUTES_MAX];
    struct adding a;
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    size_t n, len;
    bool wrong;
    if (!read_adding(c, &a))
        return;
    if (!c->tx->active) {
        look_ahead(c, &a);
        return;
    }
    struct type_vectors searched = ahead.set;
    ahead.set.root = 0; /* it was found for this run alone, also if that is refused */
    const char *name = cmd_arg(c, a.name);
    len = cmd_arg_len(c, a.name);
    bool found = vector_open(c, true, &ref, &at, &s, &wrong);
    if (wrong || (found && !goes_with(c, &a, &s)))
        return;
    if (!found)
        type_vectors_imagine(&s, &a.words);
    const struct shm_entry_sh *old = found ? type_vectors_find(&s, name, len) : NULL;
    attributes_of(c, &a, &s, old, text, &n);
    if (!fits(c, &s, n) || !vector_arg_seek(c, &a.vector, &s, &q))
        return;
    if ((!found && !type_vectors_make(&at, &a.words, &s)) ||
        !find_neighbours(c, &a, &s, &q, &searched) || (old && !type_vectors_remove(&s, old)) ||
        !type_vectors_add(&s, &vector_search, name, len, &q, text, n, &ahead.plan))
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    if (a.cas)
        log_without_cas(c, &a);
    resp_out_bool(c->out, !old);
}

/* ---- VREM, VSETATTR -------------------------------------------------------------------------- */

void
cmd_vrem(struct cmd *c)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    bool wrong;
    const struct shm_entry_sh *e = NULL;
    if (vector_open(c, true, &ref, &at, &s, &wrong))
        e = type_vectors_find(&s, cmd_arg(c, 2), cmd_arg_len(c, 2));
    if (wrong)
        return;
    if (e) {
        if (!type_vectors_remove(&s, e) ||
            (type_vectors_count(&s) == 0 && !keyspace_delete(c, &ref)))
            return;
        keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
        if (!keyspace_found(&ref))
            keyspace_changed(c, &ref, KEYSPACE_GENERIC, "del", 0);
    }
    resp_out_bool(c->out, e != NULL);
}

void
cmd_vsetattr(struct cmd *c)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    bool wrong;
    const struct shm_entry_sh *e = NULL;
    if (vector_open(c, true, &ref, &at, &s, &wrong))
        e = type_vectors_find(&s, cmd_arg(c, 2), cmd_arg_len(c, 2));
    if (wrong || (e && !fits(c, &s, cmd_arg_len(c, 3))))
        return;
    if (e) {
        if (cmd_arg_len(c, 3) > 0)
            room_command_limit_growth(c);
        if (!type_vectors_set_attributes(&s, e, cmd_arg(c, 3), cmd_arg_len(c, 3)))
            return;
        keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    }
    resp_out_bool(c->out, e != NULL);
}
