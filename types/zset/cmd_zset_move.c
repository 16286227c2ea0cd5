/* cmd_zset_move.c - ZMOVE, BZMOVE and ZMOVEMEMBER: members that go from one sorted set to another with
 * their scores.
 *
 * The log gets the ZADD and the ZREM that come to the same, which every server knows.
 *
 * Process: workers. Locks: exec took the keys' shards. Crash: changes are the transaction's.
 * Source: the documentation of Redis 8.12.
 */
#include <limits.h>
#include <stdlib.h>

#include "lib/base/real.h"
#include "runtime/clients/waiting.h"
#include "types/zset/cmd_zset.h"
#include "types/zset/zset_result.h"
#include "runtime/exec/keyspace.h"
#include "types/zset/type_zset.h"

#define PROGRESS_EVERY 1024u /* members */

enum condition { ALWAYS, IF_ABSENT, IF_THERE }; /* in the target */

struct moving {
    struct cmd *c;
    struct zset_result found; /* what moves, in the order of the reply */
    struct key_ref ref;       /* the source's */
    struct type_at source;
    bool nothing; /* there is no source, or it is its own target */
};

/* False: a reply was written. */
static bool
moving_begin(struct moving *m, struct cmd *c)
{
    struct key_ref ref;
    struct type_at target;
    *m = (struct moving){.c = c};
    zset_result_init(&m->found, c);
    if (!keyspace_open(c, 0, SHM_TYPE_ZSET, true, &m->ref, &m->source) ||
        !keyspace_open(c, 1, SHM_TYPE_ZSET, true, &ref, &target))
        return false;
    m->nothing = !m->source.entry || m->source.entry == target.entry;
    return true;
}

/* ---- what moves ---- */

/* Members from a rank on, upwards or downwards. */
static void
find_ranks(struct moving *m, struct type_zset_ranks ranks, bool down)
{
    struct type_zset_walk w;
    if (ranks.count == 0)
        return;
    type_zset_walk_begin(&w, &m->source, down ? ranks.from + ranks.count - 1 : ranks.from, down);
    for (uint64_t i = 0; i < ranks.count && type_zset_walk_next(&w); i++) {
        zset_result_add(&m->found, &w.name, w.score);
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(m->c);
    }
}

/* The member of argument i, if it is there and the condition holds. */
static void
find_member(struct moving *m, const struct type_at *target, int i, enum condition when)
{
    const struct resp_arg *name = &m->c->argv[i];
    struct type_zset_spot s, there;
    struct string_view view;
    bool created;
    if (!type_zset_find(&m->source, name->data, name->len, &s) ||
        zset_result_has(&m->found, name->data, name->len))
        return;
    bool is_there = target->entry && type_zset_find(target, name->data, name->len, &there);
    if (when != ALWAYS && is_there != (when == IF_THERE))
        return;
    type_string_view_bytes(&view, name->data, name->len);
    zset_result_get(&m->found, &view, s.score, &created);
}

/* ---- moving ---- */

static void
log_move(struct cmd *c, const struct zset_result *found)
{
    size_t n = found->count;
    struct shm_effect_arg *argv = malloc((2 * n + 2) * sizeof *argv);
    char(*text)[REAL_CHARS] = malloc(n * sizeof *text);
    if (!argv || !text) {
        c->tx->log_failed = true;
        free(argv);
        free(text);
        return;
    }
    argv[0] = (struct shm_effect_arg){"ZADD", 4};
    argv[1] = (struct shm_effect_arg){cmd_arg(c, 2), cmd_arg_len(c, 2)};
    for (size_t i = 0; i < n; i++) {
        const struct zset_member *m = zset_result_at(found, i);
        argv[2 + 2 * i] = (struct shm_effect_arg){text[i], real_write(m->score, text[i])};
        argv[3 + 2 * i] = (struct shm_effect_arg){zset_result_name(found, m), m->len};
    }
    cmd_effect(c, (int)(2 * n + 2), argv);
    argv[0] = (struct shm_effect_arg){"ZREM", 4};
    argv[1] = (struct shm_effect_arg){cmd_arg(c, 1), cmd_arg_len(c, 1)};
    for (size_t i = 0; i < n; i++)
        argv[2 + i] = argv[3 + 2 * i];
    cmd_effect(c, (int)n + 2, argv);
    free(argv);
    free(text);
}

static bool
put_into_target(struct cmd *c, const struct zset_result *found)
{
    struct key_ref ref;
    struct type_at target;
    uint64_t changes = 0;
    if (!keyspace_open(c, 1, SHM_TYPE_ZSET, true, &ref, &target))
        return false;
    for (size_t i = 0; i < found->count; i++) {
        const struct zset_member *m = zset_result_at(found, i);
        struct type_zset_spot s;
        if (type_zset_find(&target, zset_result_name(found, m), m->len, &s) && s.score == m->score)
            continue;
        if (!type_zset_put(&target, &s, m->score))
            return false;
        changes++;
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(c);
    }
    if (changes > 0)
        keyspace_changed(c, &ref, KEYSPACE_ZSET, "zadd", changes);
    return true;
}

static bool
take_from_source(struct cmd *c, const struct zset_result *found)
{
    struct key_ref ref;
    struct type_at source;
    if (!keyspace_open(c, 0, SHM_TYPE_ZSET, true, &ref, &source))
        return false;
    bool all = type_zset_length(&source) == found->count;
    for (size_t i = 0; !all && i < found->count; i++) {
        const struct zset_member *m = zset_result_at(found, i);
        struct type_zset_spot s;
        if (!type_zset_find(&source, zset_result_name(found, m), m->len, &s) ||
            !type_zset_remove(&source, &s))
            return false;
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(c);
    }
    if (all && !keyspace_delete(c, &ref))
        return false;
    keyspace_changed(c, &ref, KEYSPACE_ZSET, "zrem", found->count);
    if (all)
        keyspace_changed(c, &ref, KEYSPACE_GENERIC, "del", 0);
    return true;
}

/* Moves what was found, and replies with it. False: there is none, and no reply. */
static bool
moving_end(struct moving *m)
{
    struct cmd *c = m->c;
    struct zset_result *found = &m->found;
    if (buf_failed(&found->names) || buf_failed(&found->members)) {
        c->tx->want = SHM_WANT_HEAP;
        return true;
    }
    if (found->count == 0)
        return false;
    if (!put_into_target(c, found) || !take_from_source(c, found))
        return true;
    log_move(c, found);
    resp_out_array(c->out, found->count);
    for (size_t i = 0; i < found->count; i++) {
        const struct zset_member *member = zset_result_at(found, i);
        resp_out_array(c->out, 2);
        resp_out_bulk(c->out, zset_result_name(found, member), member->len);
        resp_out_double(c->out, member->score);
    }
    return true;
}

/* ---- ZMOVE, BZMOVE ---- */

struct choice {
    enum { LOWEST, HIGHEST, BY_SCORE } by;
    struct type_zset_scores scores;
    int64_t count; /* INT64_MAX: all */
};

static bool
read_score(struct cmd *c, int i, double *score, bool *open)
{
    const struct resp_arg *a = &c->argv[i];
    *open = a->len > 0 && a->data[0] == '(';
    if (real_read_loosely(a->data + *open, a->len - *open, score))
        return true;
    cmd_error(c, "ERR min or max is not a float");
    return false;
}

/* COUNT at argument i, or nothing. */
static bool
read_count(struct cmd *c, int i, struct choice *how)
{
    if (i == c->argc)
        return true;
    if (i + 2 == c->argc && cmd_arg_is(c, i, "count"))
        return cmd_arg_int_range(
            c, i + 1, 1, LONG_MAX, &how->count, "ERR count should be greater than 0");
    cmd_error_syntax(c);
    return false;
}

static bool
read_choice(struct cmd *c, bool waits, struct choice *how)
{
    *how = (struct choice){.by = LOWEST, .count = 1};
    if (cmd_arg_is(c, 3, "max"))
        how->by = HIGHEST;
    else if (!waits && c->argc >= 6 && cmd_arg_is(c, 3, "byscore"))
        *how = (struct choice){.by = BY_SCORE, .count = INT64_MAX};
    else if (!cmd_arg_is(c, 3, "min")) {
        cmd_error_syntax(c);
        return false;
    }
    if (how->by != BY_SCORE)
        return read_count(c, waits ? 5 : 4, how);
    return read_score(c, 4, &how->scores.min, &how->scores.min_open) &&
        read_score(c, 5, &how->scores.max, &how->scores.max_open) && read_count(c, 6, how);
}

/* False: nothing moved, and no reply. */
static bool
move(struct cmd *c, const struct choice *how, bool *same)
{
    struct moving m;
    bool replied = true;
    *same = false;
    if (moving_begin(&m, c)) {
        uint64_t length = m.nothing ? 0 : type_zset_length(&m.source);
        struct type_zset_ranks ranks = {0, length};
        if (how->by == BY_SCORE && length > 0)
            ranks = type_zset_by_score(&m.source, &how->scores);
        if ((uint64_t)how->count < ranks.count) {
            ranks.from += how->by == HIGHEST ? ranks.count - (uint64_t)how->count : 0;
            ranks.count = (uint64_t)how->count;
        }
        find_ranks(&m, ranks, how->by == HIGHEST);
        *same = m.nothing && m.source.entry;
        replied = moving_end(&m);
    }
    zset_result_free(&m.found);
    return replied;
}

void
cmd_zmove(struct cmd *c)
{
    struct choice how;
    bool same;
    if (read_choice(c, false, &how) && !move(c, &how, &same))
        resp_out_null_array(c->out);
}

void
cmd_bzmove(struct cmd *c)
{
    struct choice how;
    int64_t timeout_ms;
    bool same;
    if (!read_choice(c, true, &how) || !cmd_arg_timeout(c, 4, &timeout_ms) || move(c, &how, &same))
        return;
    if (!same && waiting_begin(c, timeout_ms))
        waiting_for(c, 0, SHM_TYPE_ZSET, "BZMOVE %b %b %s 0 COUNT %l", cmd_arg(c, 1),
            cmd_arg_len(c, 1), cmd_arg(c, 2), cmd_arg_len(c, 2), how.by == HIGHEST ? "MAX" : "MIN",
            how.count);
    else
        resp_out_null_array(c->out);
}

/* ---- ZMOVEMEMBER ---- */

/* Returns the argument of the first member; 0: the error reply was written. */
static int
read_members(struct cmd *c, enum condition *when)
{
    int i = 3;
    int64_t n;
    *when = cmd_arg_is(c, i, "nx") ? IF_ABSENT : cmd_arg_is(c, i, "xx") ? IF_THERE : ALWAYS;
    i += *when != ALWAYS;
    if (i + 2 >= c->argc || !cmd_arg_is(c, i, "members")) {
        cmd_error_syntax(c);
        return 0;
    }
    if (!cmd_arg_int_range(c, i + 1, 1, INT_MAX, &n, "ERR num-members should be greater than 0"))
        return 0;
    if (n != c->argc - i - 2) {
        cmd_error(c, "ERR The `num-members` parameter must match the number of arguments");
        return 0;
    }
    return i + 2;
}

void
cmd_zmovemember(struct cmd *c)
{
    struct moving m;
    struct key_ref ref;
    struct type_at target;
    enum condition when;
    int first = read_members(c, &when);
    if (!first)
        return;
    if (moving_begin(&m, c) && keyspace_open(c, 1, SHM_TYPE_ZSET, true, &ref, &target)) {
        for (int i = first; i < c->argc && !m.nothing; i++)
            find_member(&m, &target, i, when);
        if (!moving_end(&m))
            resp_out_null_array(c->out);
    }
    zset_result_free(&m.found);
}
