/* cmd_stream_info.c - XINFO: what a stream, its groups and their consumers are like.
 *
 * Process: workers. Locks: exec.c took the key's shard for reading.
 */
#include "types/stream/cmd_stream.h"
#include "types/stream/cmd_stream_args.h"
#include "types/stream/stream_idmp.h"
#include "runtime/long/exec_offload.h"
#include "runtime/config/redis_version.h"

#define FULL_COUNT 10 /* XINFO STREAM FULL without COUNT */

/* Opens the stream of argument 2, which must be there. */
static bool
open_info(struct cmd *c, struct stream_key *key)
{
    if (!stream_open(c, 0, false, key))
        return false;
    if (!stream_is_there(key))
        cmd_error_no_such_key(c);
    return stream_is_there(key);
}

/* ---- one field of a reply ---- */

static void
out_number(struct cmd *c, const char *name, uint64_t v)
{
    resp_out_bulk_str(c->out, name);
    resp_out_int(c->out, (int64_t)v);
}

/* The time since this moment; -1: there was none. */
static void
out_since(struct cmd *c, const char *name, int64_t when_ms)
{
    int64_t since = cmd_now(c) - when_ms;
    out_number(c, name, (uint64_t)(when_ms < 0 ? -1 : since < 0 ? 0 : since));
}

static void
out_id(struct cmd *c, const char *name, struct rdb_id id)
{
    resp_out_bulk_str(c->out, name);
    stream_out_id(c, id);
}

static void
out_name(struct cmd *c, const struct type_stream *s, uint64_t self)
{
    resp_out_bulk_str(c->out, "name");
    stream_out_name(c, s, self);
}

/* How many entries the group has yet to read. False: that is not known. */
static bool
lag_of(const struct cmd *c, const struct type_stream *s, const struct type_stream_group *g,
    int64_t *lag)
{
    const struct type_stream_facts *f = &s->facts;
    if (redis_is(c->engine, REDIS_7_2) && f->length == 0) { /* nothing, however much there was */
        *lag = 0;
        return true;
    }
    if (redis_is(c->engine, REDIS_7_2) && type_stream_id_compare(g->last, f->first) < 0 &&
        type_stream_id_compare(f->deleted, f->first) < 0) { /* all that is there, and no gaps */
        *lag = (int64_t)f->length;
        return true;
    }
    return type_stream_lag(f, g, lag);
}

/* What GROUPS and STREAM FULL tell alike. */
static void
out_progress(struct cmd *c, const struct type_stream *s, const struct type_stream_group *g)
{
    int64_t lag;
    out_id(c, "last-delivered-id", g->last);
    resp_out_bulk_str(c->out, "entries-read");
    if (g->read == -1)
        resp_out_null(c->out);
    else
        resp_out_int(c->out, g->read);
    resp_out_bulk_str(c->out, "lag");
    if (lag_of(c, s, g, &lag))
        resp_out_int(c->out, lag);
    else
        resp_out_null(c->out);
}

/* ---- GROUPS, CONSUMERS ---- */

void
cmd_xinfo_groups(struct cmd *c)
{
    struct stream_key key;
    if (!open_info(c, &key))
        return;
    const struct type_stream *s = &key.stream;
    struct type_stream_several groups = type_stream_groups(s);
    resp_out_array(c->out, groups.count);
    for (uint64_t i = 0; i < groups.count; i++) {
        struct type_stream_group g;
        type_stream_group_at(s, groups.first + i, &g);
        resp_out_map(c->out, 6);
        out_name(c, s, g.self);
        out_number(c, "consumers", type_stream_consumers(s, g.self).count);
        out_number(c, "pending", type_stream_pending_of(s, g.self).count);
        out_progress(c, s, &g);
    }
}

void
cmd_xinfo_consumers(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_group g;
    if (!open_info(c, &key))
        return;
    const struct type_stream *s = &key.stream;
    if (!type_stream_group_find(s, stream_word(c, 3), &g)) {
        stream_error_no_group_of_key(c);
        return;
    }
    struct type_stream_several consumers = type_stream_consumers(s, g.self);
    resp_out_array(c->out, consumers.count);
    for (uint64_t i = 0; i < consumers.count; i++) {
        struct type_stream_consumer consumer;
        type_stream_consumer_at(s, consumers.first + i, &consumer);
        bool newer = redis_is(c->engine, REDIS_7_2);
        resp_out_map(c->out, newer ? 4 : 3);
        out_name(c, s, consumer.self);
        out_number(c, "pending", type_stream_owned_of(s, consumer.self).count);
        out_since(c, "idle", consumer.seen_ms);
        if (newer)
            out_since(c, "inactive", consumer.active_ms);
    }
}

/* ---- STREAM ---- */

/* Pending entries of a group (with their consumers) or of a consumer, up to `most` (0: all). */
static void
out_pending(
    struct cmd *c, const struct type_stream *s, uint64_t group, uint64_t consumer, uint64_t most)
{
    struct type_stream_pending p;
    struct rdb_id from = TYPE_STREAM_ID_MIN;
    uint64_t n = 0;
    resp_out_bulk_str(c->out, "pending");
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    for (bool more = true;
         more && (most == 0 || n < most) && type_stream_pending_from(s, group, consumer, from, &p);
         n++) {
        if (c->tx->want != SHM_WANT_NOTHING || exec_offload_at(c, n))
            break; /* the reply is taken back */
        resp_out_array(c->out, consumer ? 3 : 4);
        stream_out_id(c, p.id);
        if (!consumer)
            stream_out_owner(c, s, group, &p);
        resp_out_int(c->out, type_stream_delivered_ms(group, &p));
        resp_out_int(c->out, (int64_t)p.deliveries);
        from = p.id;
        more = type_stream_id_next(&from);
    }
    resp_out_deferred_array(c->out, place, n);
}

static void
out_full_consumers(struct cmd *c, const struct type_stream *s, uint64_t group, uint64_t most)
{
    struct type_stream_several consumers = type_stream_consumers(s, group);
    resp_out_bulk_str(c->out, "consumers");
    resp_out_array(c->out, consumers.count);
    for (uint64_t i = 0; i < consumers.count; i++) {
        struct type_stream_consumer consumer;
        type_stream_consumer_at(s, consumers.first + i, &consumer);
        bool newer = redis_is(c->engine, REDIS_7_2);
        resp_out_map(c->out, newer ? 5 : 4);
        out_name(c, s, consumer.self);
        out_number(c, "seen-time", (uint64_t)consumer.seen_ms);
        if (newer)
            out_number(c, "active-time", (uint64_t)consumer.active_ms);
        out_number(c, "pel-count", type_stream_owned_of(s, consumer.self).count);
        out_pending(c, s, group, consumer.self, most);
    }
}

static void
out_full(struct cmd *c, const struct type_stream *s, uint64_t most)
{
    struct type_stream_several groups = type_stream_groups(s);
    resp_out_bulk_str(c->out, "entries");
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    resp_out_deferred_array(
        c->out, place, stream_out_range(c, s, TYPE_STREAM_ID_MIN, TYPE_STREAM_ID_MAX, most, false));
    resp_out_bulk_str(c->out, "groups");
    resp_out_array(c->out, groups.count);
    for (uint64_t i = 0; i < groups.count; i++) {
        struct type_stream_group g;
        type_stream_group_at(s, groups.first + i, &g);
        uint64_t nacked = type_stream_owned_of(s, g.self).count;
        bool shows_nacked = nacked > 0 || redis_is(c->engine, REDIS_8_8);
        resp_out_map(c->out, shows_nacked ? 8 : 7);
        out_name(c, s, g.self);
        out_progress(c, s, &g);
        out_number(c, "pel-count", type_stream_pending_of(s, g.self).count);
        if (shows_nacked)
            out_number(c, "nacked-count", nacked);
        out_pending(c, s, g.self, 0, most);
        out_full_consumers(c, s, g.self, most);
    }
}

#define IDMP_FIELDS 6

/* What producers have sent. */
static void
out_idmp(struct cmd *c, const struct type_stream *s)
{
    struct type_stream_idmp m = stream_idmp(c, s);
    struct type_stream_idmp_count tracked = type_stream_idmp_count(s, &m, cmd_now(c));
    out_number(c, "idmp-duration", m.duration_s);
    out_number(c, "idmp-maxsize", m.most);
    out_number(c, "pids-tracked", tracked.producers);
    out_number(c, "iids-tracked", tracked.ids);
    out_number(c, "iids-added", m.added);
    out_number(c, "iids-duplicates", m.duplicates);
}

static void
out_ends(struct cmd *c, const struct type_stream *s)
{
    static const char *const names[] = {"first-entry", "last-entry"};
    out_number(c, "groups", type_stream_groups(s).count);
    for (unsigned last = 0; last < 2; last++) {
        resp_out_bulk_str(c->out, names[last]);
        if (stream_out_range(c, s, TYPE_STREAM_ID_MIN, TYPE_STREAM_ID_MAX, 1, last) == 0)
            resp_out_null(c->out);
    }
}

/* [FULL [COUNT n]]. */
static bool
info_options(struct cmd *c, bool *full, int64_t *count)
{
    *full = c->argc > 3;
    *count = FULL_COUNT;
    if (*full &&
        ((c->argc != 4 && c->argc != 6) || !cmd_arg_is(c, 3, "full") ||
            (c->argc == 6 && !cmd_arg_is(c, 4, "count")))) {
        cmd_error_subcommand(c);
        return false;
    }
    if (c->argc == 6 && !cmd_arg_int(c, 5, count))
        return false;
    *count = *count < 0 ? FULL_COUNT : *count;
    return true;
}

void
cmd_xinfo_stream(struct cmd *c)
{
    struct stream_key key;
    bool full;
    int64_t count;
    if (!open_info(c, &key) || !info_options(c, &full, &count))
        return;
    const struct type_stream *s = &key.stream;
    bool shows_idmp = redis_is(c->engine, REDIS_8_6) || stream_uses_idmp(c, s);
    resp_out_map(c->out, (full ? 9 : 10) + (shows_idmp ? IDMP_FIELDS : 0));
    out_number(c, "length", s->facts.length);
    out_number(c, "radix-tree-keys", type_stream_nodes(s));
    out_number(c, "radix-tree-nodes", type_stream_radix_nodes(s));
    out_id(c, "last-generated-id", s->facts.last);
    out_id(c, "max-deleted-entry-id", s->facts.deleted);
    out_number(c, "entries-added", s->facts.added);
    out_id(c, "recorded-first-entry-id", s->facts.first);
    if (shows_idmp)
        out_idmp(c, s);
    if (full)
        out_full(c, s, (uint64_t)count);
    else
        out_ends(c, s);
}
