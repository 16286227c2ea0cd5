/* cmd_stream_claim.c - XCLAIM and XAUTOCLAIM: giving pending entries to another consumer.
 *
 * The log tells of an entry that was given back (XNACK) by an XCLAIM for a consumer without a name, with
 * the time 0, a count, FORCE and JUSTID: servers that know no XNACK take it, too. Here it gives the entry
 * back.
 *
 * Both take a pending entry whose entry was deleted out of the group instead, and tell the log
 * of each by an XCLAIM that says what became of it, as redis-server does.
 *
 * Process: workers, loaders. Locks: exec.c took the key's shard. Crash: changes are the
 * transaction's.
 */
#include <stdio.h>

#include "lib/base/clock.h"
#include "runtime/memory/room_command.h"
#include "runtime/watch/serve.h"
#include "types/stream/cmd_stream.h"
#include "types/stream/stream_reading.h"
#include "runtime/config/redis_version.h"

#define ATTEMPTS 10 /* XAUTOCLAIM looks at so many pending entries for each that it may answer */

/* One claiming command. */
struct claim {
    struct cmd *c;
    struct stream_key key;
    struct stream_place at;
    struct type_stream_group group;
    struct type_stream_consumer consumer; /* self 0: not looked up yet */
    int64_t min_idle_ms, delivered_ms;
    int64_t retry_count; /* -1: one more */
    bool force, just_id, timed;
    uint64_t changes;
    struct rdb_id last; /* LASTID */
};

/* Opens key and group. False: error reply. */
static bool
open_claim(struct claim *m)
{
    struct cmd *c = m->c;
    if (!stream_open_for_group(c, 0, &m->key))
        return false;
    m->at = (struct stream_place){stream_word(c, 1), stream_word(c, 2)};
    if (stream_is_there(&m->key) && type_stream_group_find(&m->key.stream, m->at.group, &m->group))
        return true;
    stream_error_no_group(c);
    return false;
}

/* The entry of a pending one is gone: so is that. False: tx->want. */
static bool
drop_pending(struct claim *m, const struct type_stream_pending *p)
{
    m->changes++;
    return stream_drop_pending(m->c, &m->at, &m->key.stream, &m->group, p);
}

/* Is this XCLAIM what XNACK has told the log? */
static bool
gives_back(const struct claim *m)
{
    return m->timed && m->delivered_ms == 0 && m->retry_count >= 0 && m->force && m->just_id &&
        cmd_arg_len(m->c, 3) == 0;
}

/* Logs and snapshots say "given back" by the time 0 and no name. So a consumer that really has no
 * name gets the time 1 instead. */
static int64_t
time_of_delivery(const struct claim *m)
{
    if (gives_back(m))
        return clock_ns();
    return m->delivered_ms == 0 && cmd_arg_len(m->c, 3) == 0 ? 1 : m->delivered_ms;
}

/* Since Redis 7.2 the consumer is there from now on, also if it gets nothing. False: tx->want. */
static bool
begin_claiming(struct claim *m)
{
    return !redis_is(m->c->engine, REDIS_7_2) || gives_back(m) ||
        stream_consumer_asks(
            m->c, &m->key, &m->at, m->group.self, stream_word(m->c, 3), &m->consumer);
}

/* The consumer has it from now on, and the client is told. False: tx->want. */
static bool
take_pending(struct claim *m, struct type_stream_pending *p)
{
    struct type_stream *s = &m->key.stream;
    bool added;
    if (!m->consumer.self && gives_back(m))
        m->consumer.self = m->group.self;
    if (!m->consumer.self &&
        !stream_consumer(m->c, &m->key, m->group.self, stream_word(m->c, 3), &m->consumer, &added))
        return false;
    if (m->consumer.self != m->group.self && m->consumer.active_ms != cmd_now(m->c) &&
        !stream_consumer_is_active(m->c, s, &m->consumer))
        return false;
    p->consumer = m->consumer.self;
    p->delivered_ms = time_of_delivery(m);
    if (m->retry_count >= 0)
        p->deliveries = (uint64_t)m->retry_count;
    else if (!m->just_id)
        stream_count_delivery(m->c, p);
    if (!type_stream_pending_put(s, m->group.self, p))
        return false;
    if (m->just_id)
        stream_out_id(m->c, p->id);
    else
        stream_out_range(m->c, s, p->id, p->id, 1, false);
    stream_log_claim(m->c, &m->at, s, &m->group, p);
    m->changes++;
    return true;
}

static bool
is_idle(const struct claim *m, const struct type_stream_pending *p)
{
    return m->min_idle_ms == 0 || type_stream_is_given_back(m->group.self, p) ||
        cmd_now(m->c) - p->delivered_ms >= m->min_idle_ms;
}

/* ---- XCLAIM ---- */

/* An option's number at argument i. */
static bool
option_number(struct cmd *c, int i, const char *name, int64_t *v)
{
    char error[64];
    snprintf(error, sizeof error, "ERR Invalid %s option argument for XCLAIM", name);
    return cmd_arg_int_range(c, i, INT64_MIN, INT64_MAX, v, error);
}

/* The option at argument *i, which moves to its last word. False: error reply. */
static bool
claim_option(struct claim *m, int *i)
{
    struct cmd *c = m->c;
    bool more = *i + 1 < c->argc;
    int64_t idle;
    if (cmd_arg_is(c, *i, "force"))
        return m->force = true;
    if (cmd_arg_is(c, *i, "justid"))
        return m->just_id = true;
    if (more && cmd_arg_is(c, *i, "idle")) {
        if (!option_number(c, ++*i, "IDLE", &idle))
            return false;
        m->delivered_ms = (int64_t)((uint64_t)cmd_now(c) - (uint64_t)idle);
        return true;
    }
    if (more && cmd_arg_is(c, *i, "time"))
        return (m->timed = true) && option_number(c, ++*i, "TIME", &m->delivered_ms);
    if (more && cmd_arg_is(c, *i, "retrycount"))
        return option_number(c, ++*i, "RETRYCOUNT", &m->retry_count);
    if (more && cmd_arg_is(c, *i, "lastid"))
        return stream_arg_id(c, ++*i, &m->last);
    cmd_error(c, "ERR Unrecognized XCLAIM option '%.*s'", (int)cmd_arg_len(c, *i), cmd_arg(c, *i));
    return false;
}

/* Everything behind the group; *ids: how many ids there are, from argument 5 on. */
static bool
claim_options(struct claim *m, int *ids)
{
    struct cmd *c = m->c;
    struct rdb_id id;
    int i = 5;
    m->delivered_ms = m->retry_count = -1;
    if (!cmd_arg_int_range(c, 4, INT64_MIN, INT64_MAX, &m->min_idle_ms,
            "ERR Invalid min-idle-time argument for XCLAIM"))
        return false;
    m->min_idle_ms = m->min_idle_ms < 0 ? 0 : m->min_idle_ms;
    while (i < c->argc && stream_read_id(c, i, &id))
        i++;
    *ids = i - 5;
    for (; i < c->argc; i++)
        if (!claim_option(m, &i))
            return false;
    if (m->delivered_ms < 0 ||
        m->delivered_ms > cmd_now(c)) /* not given, or of a clock that is wrong */
        m->delivered_ms = cmd_now(c);
    return true;
}

/* Claims one id; returns 1 if the client was told, 0, or -1. */
static int
claim_id(struct claim *m, struct rdb_id id)
{
    struct type_stream *s = &m->key.stream;
    struct type_stream_pending p = {.id = id};
    bool pending = type_stream_pending_find(s, m->group.self, id, &p);
    if (!type_stream_has(s, id))
        return !pending || drop_pending(m, &p) ? 0 : -1;
    if (pending ? !is_idle(m, &p) : !m->force)
        return 0;
    if (!pending) {
        room_command_limit_growth(m->c);
        p = (struct type_stream_pending){.id = id, .deliveries = 1};
    }
    return take_pending(m, &p) ? 1 : -1;
}

void
cmd_xclaim(struct cmd *c)
{
    struct claim m = {.c = c};
    int ids;
    uint64_t told = 0;
    if (!open_claim(&m) || !claim_options(&m, &ids) || !begin_claiming(&m))
        return;
    bool ahead = type_stream_id_compare(m.last, m.group.last) > 0;
    if (ahead) {
        m.group.last = m.last;
        if (!type_stream_group_write(&m.key.stream, &m.group))
            return;
    }
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    for (int i = 5; i < 5 + ids; i++) {
        struct rdb_id id;
        stream_read_id(c, i, &id);
        int done = claim_id(&m, id);
        if (done < 0)
            return;
        told += (uint64_t)done;
    }
    if (ahead && (m.changes == 0 || gives_back(&m))) { /* no XCLAIM tells it */
        stream_log_group(c, &m.at, &m.group);
        m.changes++;
    }
    c->dirty += m.changes;
    if (told > 0 && (m.force || m.delivered_ms < cmd_now(c))) /* a reader with CLAIM may gain */
        serve_note_group(c);
    resp_out_deferred_array(c->out, place, told);
}

/* ---- XAUTOCLAIM ---- */

static bool
autoclaim_options(struct claim *m, struct rdb_id *from, int64_t *count)
{
    struct cmd *c = m->c;
    *count = 100;
    m->retry_count = -1;
    if (!cmd_arg_int_range(c, 4, INT64_MIN, INT64_MAX, &m->min_idle_ms,
            "ERR Invalid min-idle-time argument for XAUTOCLAIM") ||
        !stream_arg_start(c, 5, from))
        return false;
    m->min_idle_ms = m->min_idle_ms < 0 ? 0 : m->min_idle_ms;
    for (int i = 6; i < c->argc; i++) {
        if (i + 1 < c->argc && cmd_arg_is(c, i, "count")) {
            if (!cmd_arg_int_range(c, ++i, 1, INT64_MAX / (int64_t)sizeof(struct rdb_id), count,
                    "ERR COUNT must be > 0"))
                return false;
        } else if (cmd_arg_is(c, i, "justid")) {
            m->just_id = true;
        } else {
            cmd_error_syntax(c);
            return false;
        }
    }
    m->delivered_ms = cmd_now(c);
    return true;
}

/* What XAUTOCLAIM has to tell: entries claimed, as they are replied, and ids that were deleted. */
struct told {
    struct buf *entries, deleted;
    uint64_t claimed, dropped;
};

/* Looks at pending entries from *next on, which moves to the first that was not looked at, or to
 * 0-0. False: tx->want. */
static bool
claim_from(struct claim *m, struct rdb_id *next, int64_t count, struct told *t)
{
    struct type_stream *s = &m->key.stream;
    struct type_stream_pending p;
    bool more = type_stream_pending_from(s, m->group.self, 0, *next, &p);
    for (int64_t attempts = count * ATTEMPTS; more && attempts > 0 && count > 0; attempts--) {
        *next = p.id;
        if (!type_stream_has(s, p.id)) {
            if (!drop_pending(m, &p))
                return false;
            buf_append(&t->deleted, &p.id, sizeof p.id);
            t->dropped++;
            count--;
        } else if (is_idle(m, &p)) {
            if (!take_pending(m, &p))
                return false;
            t->claimed++;
            count--;
        }
        more = type_stream_id_next(next) &&
            type_stream_pending_from(s, m->group.self, 0, *next, &p);
    }
    *next = more ? p.id : TYPE_STREAM_ID_MIN;
    return true;
}

static void
out_autoclaim(struct cmd *c, struct rdb_id next, const struct buf *entries, const struct told *t)
{
    resp_out_array(c->out, 3);
    stream_out_id(c, next);
    resp_out_array(c->out, t->claimed);
    resp_out_raw(c->out, buf_head(entries), buf_pending(entries));
    resp_out_array(c->out, t->dropped);
    for (uint64_t i = 0; i < t->dropped && !buf_failed(&t->deleted); i++) {
        struct rdb_id id;
        memcpy(&id, buf_head(&t->deleted) + i * sizeof id, sizeof id);
        stream_out_id(c, id);
    }
}

void
cmd_xautoclaim(struct cmd *c)
{
    struct claim m = {.c = c};
    struct rdb_id next;
    int64_t count;
    struct told told = {0};
    struct buf *reply = c->out->buf, entries;
    if (!autoclaim_options(&m, &next, &count) || !open_claim(&m) || !begin_claiming(&m))
        return;
    buf_init(&entries); /* aside: the next id comes in front of them */
    c->out->buf = &entries;
    bool ok = claim_from(&m, &next, count, &told);
    c->out->buf = reply;
    reply->failed |= buf_failed(&entries) || buf_failed(&told.deleted);
    c->dirty += m.changes;
    if (ok)
        out_autoclaim(c, next, &entries, &told);
    buf_destroy(&entries);
    buf_destroy(&told.deleted);
}
