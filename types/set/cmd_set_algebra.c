/* cmd_set_algebra.c - intersection, union and difference of sets, answered or stored.
 *
 * No result is made aside: members go to the reply, or to the builder of the target's new value, as
 * they are found. What an intersection asks is whether all sets have a member of the smallest. For a
 * union, and for a difference where asking each set would take longer than walking them all,
 * fingerprints of what was met are kept (format/rdb_seen.h); two members with the same one are told
 * apart by asking the sets.
 *
 * A stored member keeps its expiry, as in Redis 8.12. Of several, a union takes the latest and an
 * intersection the earliest; a source in which the member has none does not count.
 *
 * The target may be one of the sources: its old value stays readable until the commit.
 *
 * Process: workers. Locks: exec took those of the keys, all the while. Crash: changes are the
 * transaction's.
 */
#include <stdlib.h>

#include "types/set/cmd_set.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/stored.h"
#include "runtime/memory/expire_fields.h"
#include "runtime/value/type_build.h"
#include "lib/format/rdb_seen.h"
#include "types/set/type_set.h"
#include "types/set/type_set_leaf.h"

enum operation { INTER, UNION, DIFF };

#define SHORT_EXTRA 4u /* bytes that a large set takes for a member besides its name; */
#define LONG_EXTRA 30u /* beyond TYPE_SET_SHORT_MAX */
#define STACK_SETS 16
#define PROGRESS_EVERY 1024u

struct algebra {
    struct cmd *c;
    struct type_at *sets; /* those of absent keys have no entry */
    unsigned n;
    enum operation operation;
    struct type_take *target;      /* NULL: members go to the reply */
    uint64_t found, limit, walked; /* limit 0: none */
    uint64_t bytes;                /* without a target: what a set of the found members takes */
    bool count_only;
    bool failed;          /* tx->want, or no private memory */
    struct rdb_seen seen; /* of the sets before the one that is walked */
    unsigned walking;
    struct buf whole;
    struct type_at stack[STACK_SETS];
};

/* ---- sources --------------------------------------------------------------------------------- */

/* Opens the keys from number `first` on. False: a reply was written, or tx->want. */
static bool
open_sets(struct algebra *a, unsigned first)
{
    struct cmd *c = a->c;
    a->seen.progress = cmd_progress_callback;
    a->seen.arg = c;
    a->n = c->nkeys - first;
    a->sets = a->n <= STACK_SETS ? a->stack : calloc(a->n, sizeof *a->sets);
    if (!a->sets) {
        c->out->buf->failed = true;
        return false;
    }
    for (unsigned i = 0; i < a->n; i++) {
        struct key_ref ref;
        if (!keyspace_open(c, first + i, SHM_TYPE_SET, false, &ref, &a->sets[i]))
            return false;
    }
    return true;
}

static void
close_sets(struct algebra *a)
{
    if (a->sets != a->stack)
        free(a->sets);
    rdb_seen_free(&a->seen);
    buf_destroy(&a->whole);
}

static int
by_length(const void *x, const void *y)
{
    uint64_t a = type_set_length(x), b = type_set_length(y);
    return (a > b) - (a < b);
}

static int
by_length_falling(const void *x, const void *y)
{
    return by_length(y, x);
}

/* ---- members --------------------------------------------------------------------------------- */

/* The expiry that the target's member gets when the walked set brings it. */
static int64_t
stored_expiry(const struct algebra *a, const char *bytes, size_t n)
{
    int64_t expiry_ms = type_set_expiry(&a->sets[a->walking], bytes, n);
    if (a->operation == UNION) {
        const int64_t before_ms = type_set_expiry(&a->target->at, bytes, n);
        return before_ms > expiry_ms ? before_ms : expiry_ms;
    }
    for (unsigned i = 1; a->operation == INTER && i < a->n; i++) {
        const int64_t other_ms = type_set_expiry(&a->sets[i], bytes, n);
        if (other_ms >= 0 && (expiry_ms < 0 || other_ms < expiry_ms))
            expiry_ms = other_ms;
    }
    return expiry_ms;
}

static bool
store_member(struct algebra *a, const char *bytes, size_t n)
{
    struct type_take *t = a->target;
    if (__builtin_expect(!t->timed, 1))
        return type_set_build_add(t, bytes, n);
    return type_set_become_timed(&t->at) &&
        type_set_add_until(&t->at, bytes, n, stored_expiry(a, bytes, n)) >= 0;
}

/* False: enough, or failed. */
static bool
found(struct algebra *a, const struct string_view *member, const char *bytes)
{
    if (a->target) {
        a->failed = !store_member(a, bytes, member->len);
        return !a->failed;
    }
    if (!a->count_only)
        cmd_out_view(a->c, member);
    a->found++;
    a->bytes += member->len + (member->len > TYPE_SET_SHORT_MAX ? LONG_EXTRA : SHORT_EXTRA);
    return !a->failed && a->found != a->limit;
}

/* The member's bytes in one piece. NULL: no private memory. */
static const char *
bytes_of(struct algebra *a, const struct string_view *member)
{
    const char *bytes = type_string_whole(member, &a->whole);
    a->failed |= !bytes;
    if (++a->walked % PROGRESS_EVERY == 0)
        cmd_progress(a->c);
    return bytes;
}

/* How many of the sets from `from` to before `to` have it? All are asked for `all`, else the first
 * one that has it ends the search. */
static bool
asked(const struct algebra *a, unsigned from, unsigned to, bool all, const char *bytes, size_t n)
{
    for (unsigned i = from; i < to; i++)
        if (type_set_has(&a->sets[i], bytes, n) != all)
            return !all;
    return all;
}

static bool
take_if_in_all(void *arg, const struct string_view *member)
{
    struct algebra *a = arg;
    const char *bytes = bytes_of(a, member);
    return bytes && (!asked(a, 1, a->n, true, bytes, member->len) || found(a, member, bytes));
}

static bool
take_if_in_no_other(void *arg, const struct string_view *member)
{
    struct algebra *a = arg;
    const char *bytes = bytes_of(a, member);
    return bytes && (asked(a, 1, a->n, false, bytes, member->len) || found(a, member, bytes));
}

/* Notes a member: 1 it is new for sure, 0 another had the same fingerprint, -1 no private
 * memory. */
static int
note(struct algebra *a, const char *bytes, size_t n)
{
    switch (rdb_seen_add(&a->seen, bytes, n)) {
    case RDB_SEEN_NEW:
        return 1;
    case RDB_SEEN_BEFORE:
        return 0;
    default:
        a->failed = true;
        return -1;
    }
}

static bool
note_member(void *arg, const struct string_view *member)
{
    struct algebra *a = arg;
    const char *bytes = bytes_of(a, member);
    return bytes && note(a, bytes, member->len) >= 0;
}

/* Of the set that is walked those that none before it has. */
static bool
take_if_new(void *arg, const struct string_view *member)
{
    struct algebra *a = arg;
    const char *bytes = bytes_of(a, member);
    if (!bytes)
        return false;
    int new = a->target || a->n == 1 ? 1 : note(a, bytes, member->len);
    bool before = new == 0 && asked(a, 0, a->walking, false, bytes, member->len);
    return new >= 0 && (before || found(a, member, bytes));
}

/* Of the first set those that are not among the others' members, which were noted. */
static bool
take_if_not_noted(void *arg, const struct string_view *member)
{
    struct algebra *a = arg;
    const char *bytes = bytes_of(a, member);
    int new = bytes ? note(a, bytes, member->len) : -1;
    bool other = new == 0 && asked(a, 1, a->n, false, bytes, member->len);
    return new >= 0 && (other || found(a, member, bytes));
}

/* ---- operations ------------------------------------------------------------------------------ */

static void
intersect(struct algebra *a)
{
    qsort(a->sets, a->n, sizeof *a->sets, by_length);
    type_set_each(&a->sets[0], take_if_in_all, a); /* of an empty set nothing */
}

static void
unite(struct algebra *a)
{
    for (a->walking = 0; a->walking < a->n && !a->failed && (!a->limit || a->found < a->limit);
         a->walking++)
        type_set_each(&a->sets[a->walking], take_if_new, a);
}

static bool
is_int(void *arg, const struct string_view *member)
{
    int64_t number;
    (void)arg;
    return type_string_view_int(member, &number);
}

/* Redis chooses by the same numbers whether it asks the others for each member of the first set, or
 * puts the first set into the result and takes the others' members out again. The second way may
 * leave a hashtable of integers, and so it does here. */
static void
subtract(struct algebra *a)
{
    uint64_t first = type_set_length(&a->sets[0]), asking = 0, walking = 0;
    for (unsigned i = 0; i < a->n; i++) {
        if (i > 0 && a->sets[0].entry == a->sets[i].entry) /* from itself, or from nothing */
            return;
        asking += a->sets[i].entry ? first : 0;
        walking += type_set_length(&a->sets[i]);
    }
    if (asking / 2 <= walking) {
        qsort(a->sets + 1, a->n - 1, sizeof *a->sets, by_length_falling);
        while (a->n > 1 && !a->sets[a->n - 1].entry) /* need not be asked */
            a->n--;
        type_set_each(&a->sets[0], take_if_in_no_other, a);
        return;
    }
    if (a->target &&
        ((int64_t)first > a->target->at.limits.entries ||
            !type_set_each(&a->sets[0], is_int, NULL)))
        a->target->at.limits.entries = 0;
    for (unsigned i = 1; i < a->n && !a->failed; i++)
        type_set_each(&a->sets[i], note_member, a);
    if (!a->failed)
        type_set_each(&a->sets[0], take_if_not_noted, a);
}

static void
run(struct algebra *a, enum operation operation)
{
    static void (*const operations[])(struct algebra *) = {
        [INTER] = intersect, [UNION] = unite, [DIFF] = subtract};
    a->operation = operation;
    operations[operation](a);
    if (a->failed && a->c->tx->want == SHM_WANT_NOTHING) {
        if (a->target)
            a->c->tx->want = SHM_WANT_HEAP;
        else
            a->c->out->buf->failed = true;
    }
}

/* ---- commands -------------------------------------------------------------------------------- */

static void
answer(struct cmd *c, enum operation operation)
{
    struct algebra a = {.c = c};
    if (open_sets(&a, 0)) {
        struct resp_deferred place = resp_out_deferred_begin(c->out);
        run(&a, operation);
        resp_out_deferred_set(c->out, place, a.found);
    }
    close_sets(&a);
}

/* The result did not fit into the region. Its size decides whether keys are evicted for it, so the
 * operation runs again and only counts. */
static void
note_result_size(struct algebra *a, enum operation operation)
{
    struct shm_tx *tx = a->target->at.tx;
    const bool is_timed = a->target->timed;
    a->target = NULL;
    a->count_only = true;
    a->failed = false;
    rdb_seen_free(&a->seen);
    a->seen = (struct rdb_seen){.progress = cmd_progress_callback, .arg = a->c};
    run(a, operation);
    a->failed = true;
    tx->needed_bytes = a->bytes + (is_timed ? a->found * TYPE_SET_TIMED_EXTRA : 0);
}

static bool
has_no_expiry(void *arg, const struct string_view *member)
{
    struct algebra *a = arg;
    const char *bytes = bytes_of(a, member);
    return bytes && type_set_expiry(&a->sets[a->walking], bytes, member->len) < 0;
}

/* May the result get an expiry? The members decide, because a replica or a loader keeps a set's due
 * time after its last expiry has gone, and must not need more memory than the primary. */
static bool
brings_expiry(struct algebra *a, enum operation operation)
{
    const struct type_at *smallest = NULL;
    bool brings = false;
    for (a->walking = 0; a->walking < (operation == DIFF ? 1 : a->n) && !brings; a->walking++) {
        const struct type_at *set = &a->sets[a->walking];
        if (!set->entry || shm_entry_due(set->entry) == SHM_ENTRY_NEVER)
            continue;
        if (operation == INTER && !smallest) {
            smallest = a->sets;
            for (unsigned i = 1; i < a->n; i++)
                smallest = by_length(&a->sets[i], smallest) < 0 ? &a->sets[i] : smallest;
        }
        brings = !type_set_each(smallest ? smallest : set, has_no_expiry, a);
    }
    a->walking = 0;
    return brings;
}

static void
store(struct cmd *c, enum operation operation, const char *event)
{
    struct algebra a = {.c = c};
    struct stored s;
    expire_fields_of_sources(c, 0);
    stored_begin(&s, c, 0, SHM_TYPE_SET);
    struct type_take result = {.at = s.value};
    a.target = &result;
    const bool opened = c->tx->want == SHM_WANT_NOTHING && open_sets(&a, 1);
    result.timed = opened && brings_expiry(&a, operation);
    if (opened)
        run(&a, operation);
    a.failed = !type_build_end(&result, opened && !a.failed);
    s.value = result.at;
    if (opened && s.value.tx->want == SHM_WANT_LIMIT)
        note_result_size(&a, operation);
    close_sets(&a);
    const uint64_t members = a.failed ? 0 : type_set_length(&s.value);
    if (!a.failed && stored_end(&s, members, KEYSPACE_SET, event, 1))
        resp_out_int(c->out, (int64_t)members);
}

void
cmd_sinter(struct cmd *c)
{
    answer(c, INTER);
}

void
cmd_sunion(struct cmd *c)
{
    answer(c, UNION);
}

void
cmd_sdiff(struct cmd *c)
{
    answer(c, DIFF);
}

void
cmd_sinterstore(struct cmd *c)
{
    store(c, INTER, "sinterstore");
}

void
cmd_sunionstore(struct cmd *c)
{
    store(c, UNION, "sunionstore");
}

void
cmd_sdiffstore(struct cmd *c)
{
    store(c, DIFF, "sdiffstore");
}

/* Numbers without members. An exact one is also the answer to APPROX. */
static void
answer_number(struct cmd *c, enum operation operation)
{
    struct algebra a = {.c = c, .count_only = true};
    int64_t keys, limit = 0;
    if (!cmd_arg_int_range(c, 1, 1, INT64_MAX, &keys, "ERR numkeys should be greater than 0"))
        return;
    if (keys > c->argc - 2) {
        cmd_error(c, "ERR Number of keys can't be greater than number of args");
        return;
    }
    for (int i = 2 + (int)keys; i < c->argc; i++) {
        if (operation == UNION && cmd_arg_is(c, i, "approx"))
            continue;
        if (!cmd_arg_is(c, i, "limit") || i + 1 == c->argc) {
            cmd_error_syntax(c);
            return;
        }
        if (!cmd_arg_int_range(c, ++i, 0, INT64_MAX, &limit, "ERR LIMIT can't be negative"))
            return;
    }
    a.limit = (uint64_t)limit;
    if (open_sets(&a, 0)) {
        run(&a, operation);
        resp_out_int(c->out, (int64_t)a.found);
    }
    close_sets(&a);
}

void
cmd_sintercard(struct cmd *c)
{
    answer_number(c, INTER);
}

void
cmd_sunioncard(struct cmd *c)
{
    answer_number(c, UNION);
}

void
cmd_sdiffcard(struct cmd *c)
{
    answer_number(c, DIFF);
}
