/* cmd_list_move.c - LMOVEM and BLMOVEM: several elements from one list to another.
 *
 * The log gets the push and the pop that come to the same, which every server since 6.2 knows.
 *
 * Process: workers. Locks: exec.c took the keys' shards. Crash: changes are the transaction's.
 * Source: the documentation of Redis 8.10.
 */
#include <limits.h>
#include <stdlib.h>

#include "runtime/clients/waiting.h"
#include "types/list/cmd_list.h"
#include "types/list/lists.h"

#define PROGRESS_EVERY 1024u /* elements */

struct move {
    enum lists_end from, to;
    int64_t count;
    bool exactly;    /* all of them, or none */
    bool one_by_one; /* OBO: from and to the same end, that turns their order */
};

/* ---- arguments ---- */

/* `more`: where COUNT and its kin may stand. */
static bool
read_move(struct cmd *c, int more, struct move *m)
{
    *m = (struct move){.count = 1};
    if (!lists_arg_end(c, 3, &m->from) || !lists_arg_end(c, 4, &m->to))
        return false;
    if (c->argc == more)
        return true;
    m->exactly = cmd_arg_is(c, more, "exactly");
    if (c->argc != more + 3 || !(m->exactly || cmd_arg_is(c, more, "count"))) {
        cmd_error_syntax(c);
        return false;
    }
    m->one_by_one = cmd_arg_is(c, more + 2, "obo");
    if (!m->one_by_one && !cmd_arg_is(c, more + 2, "bulk")) {
        cmd_error_syntax(c);
        return false;
    }
    return cmd_arg_int_range(
        c, more + 1, 1, LONG_MAX, &m->count, "ERR count should be greater than 0");
}

/* ---- elements ---- */

/* Copies of elements, in the order in which they are pushed. */
struct block {
    struct buf bytes;
    struct resp_arg *element;
    unsigned n;
};

static void
block_free(struct block *b)
{
    buf_destroy(&b->bytes);
    free(b->element);
}

/* Takes n elements of the list from an index on, forwards or back. False: tx->want. */
static bool
block_read(struct cmd *c, struct block *b, const struct lists_key *key, uint64_t n,
    enum lists_end end, bool back)
{
    struct type_list_walk w;
    struct string_view v;
    uint64_t first = end == LISTS_LEFT ? 0 : lists_length(key) - n;
    buf_init(&b->bytes);
    b->n = (unsigned)n;
    b->element = malloc(n * sizeof *b->element);
    type_list_walk_begin(&w, &key->list, back ? first + n - 1 : first, back);
    for (unsigned i = 0; b->element && i < b->n; i++) {
        type_elements_view(&v, c->engine->region, type_list_walk_next(&w));
        b->element[i].len = v.len;
        if (buf_reserve(&b->bytes, v.len))
            type_string_copy(&v, 0, b->bytes.data + b->bytes.len, v.len);
        b->bytes.len += v.len;
        if (i % PROGRESS_EVERY == 0)
            cmd_progress(c);
    }
    if (!b->element || buf_failed(&b->bytes)) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    const char *at = b->bytes.data;
    for (unsigned i = 0; i < b->n; at += b->element[i++].len)
        b->element[i].data = b->element[i].len ? at : "";
    return true;
}

/* The elements as they stand in the target. */
static void
reply(struct cmd *c, const struct block *b, enum lists_end to)
{
    resp_out_array(c->out, b->n);
    for (unsigned i = 0; i < b->n; i++) {
        const struct resp_arg *e = &b->element[to == LISTS_RIGHT ? i : b->n - 1 - i];
        resp_out_bulk(c->out, e->data, e->len);
    }
}

static void
log_move(struct cmd *c, const struct move *m, const struct block *b)
{
    struct shm_effect_arg *argv = malloc((b->n + 2ul) * sizeof *argv);
    if (!argv) {
        c->tx->log_failed = true;
        return;
    }
    argv[0] = (struct shm_effect_arg){m->to == LISTS_LEFT ? "LPUSH" : "RPUSH", 5};
    argv[1] = (struct shm_effect_arg){cmd_arg(c, 2), cmd_arg_len(c, 2)};
    for (unsigned i = 0; i < b->n; i++)
        argv[2 + i] = (struct shm_effect_arg){b->element[i].data, b->element[i].len};
    cmd_effect(c, (int)b->n + 2, argv);
    cmd_effectf(c, "%s %b %l", m->from == LISTS_LEFT ? "LPOP" : "RPOP", cmd_arg(c, 1),
        cmd_arg_len(c, 1), (int64_t)b->n);
    free(argv);
}

/* ---- moving ---- */

enum moved { MOVED, MOVED_NOT, MOVED_NOTHING };

/* Of a list that is its own target. Push first: its key stays, with its expiry. */
static bool
push_and_drop(struct cmd *c, const struct move *m, const struct block *b)
{
    struct lists_key source, target;
    return lists_open(c, 1, true, &target) && lists_push(c, &target, m->to, b->element, b->n) &&
        lists_open(c, 0, true, &source) && /* whose place may have changed */
        lists_drop(c, &source, m->from, b->n);
}

/* NOTHING: there are too few, and there is no reply. */
static enum moved
move(struct cmd *c, const struct move *m)
{
    struct lists_key source, target;
    struct block b = {0};
    if (!lists_open(c, 0, true, &source))
        return MOVED_NOT;
    uint64_t length = lists_length(&source);
    if (length == 0 || (m->exactly && length < (uint64_t)m->count))
        return MOVED_NOTHING;
    if (!lists_open(c, 1, true, &target))
        return MOVED_NOT;
    uint64_t n = length < (uint64_t)m->count ? length : (uint64_t)m->count;
    bool same = source.list.entry == target.list.entry, turned = m->one_by_one && m->from == m->to;
    if (n > INT_MAX / 2) {
        cmd_error(c, "ERR too many elements for one LMOVEM");
        return MOVED_NOT;
    }
    /* What is pushed on the left stands there in reverse. An element that returns to its end stays. */
    bool back = (m->to == LISTS_LEFT) != (turned && !same);
    bool ok = block_read(c, &b, &source, n, m->from, back);
    if (ok && !(same && m->from == m->to)) {
        ok = push_and_drop(c, m, &b);
        if (ok)
            log_move(c, m, &b);
    }
    if (ok)
        reply(c, &b, m->to);
    block_free(&b);
    return ok ? MOVED : MOVED_NOT;
}

void
cmd_lmovem(struct cmd *c)
{
    struct move m;
    if (read_move(c, 5, &m) && move(c, &m) == MOVED_NOTHING)
        resp_out_null_array(c->out);
}

void
cmd_blmovem(struct cmd *c)
{
    struct move m;
    int64_t timeout_ms;
    if (!read_move(c, 6, &m) || !cmd_arg_timeout(c, 5, &timeout_ms) || move(c, &m) != MOVED_NOTHING)
        return;
    if (waiting_begin(c, timeout_ms))
        waiting_for(c, 0, SHM_TYPE_LIST, "BLMOVEM %b %b %b %b 0 %s %l %s", cmd_arg(c, 1),
            cmd_arg_len(c, 1), cmd_arg(c, 2), cmd_arg_len(c, 2), cmd_arg(c, 3), cmd_arg_len(c, 3),
            cmd_arg(c, 4), cmd_arg_len(c, 4), m.exactly ? "EXACTLY" : "COUNT", m.count,
            m.one_by_one ? "OBO" : "BULK");
    else
        resp_out_null_array(c->out);
}
