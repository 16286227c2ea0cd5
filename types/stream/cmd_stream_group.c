/* cmd_stream_group.c - XGROUP's subcommands, XACK, XPENDING.
 *
 * Process: workers, loaders. Locks: exec.c took the key's shard. Crash: changes are the
 * transaction's.
 */
#include "runtime/exec/replay.h"
#include "runtime/config/redis_version.h"
#include "runtime/watch/serve.h"
#include "types/stream/cmd_stream.h"
#include "types/stream/cmd_stream_args.h"
#include "runtime/long/exec_offload.h"

/* ---- XGROUP ---- */

struct group_options {
    bool mkstream;
    int64_t read; /* -1: not known */
};

static bool
group_options(struct cmd *c, bool may_make, struct group_options *o)
{
    *o = (struct group_options){.read = -1};
    for (int i = 5; i < c->argc; i++) {
        if (may_make && cmd_arg_is(c, i, "mkstream")) {
            o->mkstream = true;
        } else if (i + 1 < c->argc && cmd_arg_is(c, i, "entriesread")) {
            if (!cmd_arg_int(c, ++i, &o->read))
                return false;
            if (o->read < -1) {
                cmd_error(c, "ERR value for ENTRIESREAD must be positive or -1");
                return false;
            }
        } else {
            cmd_error_subcommand(c);
            return false;
        }
    }
    return true;
}

/* An option that stands there twice is found only behind what is wrong with the key, as in Redis. */
static bool
options_stand_once(struct cmd *c, bool may_make)
{
    if (c->argc <= (may_make ? 8 : 7))
        return true;
    cmd_error_subcommand(c);
    return false;
}

/* Opens the stream, which must be there unless it may be made. */
static bool
open_for_group(struct cmd *c, bool may_make, struct stream_key *key)
{
    if (!stream_open(c, 0, true, key))
        return false;
    if (stream_is_there(key) || may_make)
        return true;
    cmd_error(c,
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM "
        "option to create an empty stream automatically.");
    return false;
}

/* ... and the group that argument 3 names. */
static bool
open_group(struct cmd *c, struct stream_key *key, struct type_stream_group *g)
{
    if (!open_for_group(c, false, key))
        return false;
    if (type_stream_group_find(&key->stream, stream_word(c, 3), g))
        return true;
    stream_error_no_group_of_key(c);
    return false;
}

/* A group cannot have read more entries than the stream ever had: its lag would be negative. Redis
 * 7.0 stores any number. A replica and a loader store what the primary stored. */
static int64_t
entries_read(const struct cmd *c, const struct stream_key *key, int64_t given)
{
    uint64_t added = stream_is_there(key) ? key->stream.facts.added : 0; /* may pass INT64_MAX */
    bool limits = redis_is(c->engine, REDIS_7_2) && !replay_is(c);
    return limits && given > 0 && (uint64_t)given > added ? (int64_t)added : given;
}

/* The log gets the number that was stored, if the client gave another. */
static void
log_entries_read(struct cmd *c, const struct group_options *o, int64_t stored)
{
    if (stored != o->read)
        cmd_effectf(c,
            o->mkstream ? "XGROUP %b %b %b %b MKSTREAM ENTRIESREAD %l"
                        : "XGROUP %b %b %b %b ENTRIESREAD %l",
            cmd_arg(c, 1), cmd_arg_len(c, 1), cmd_arg(c, 2), cmd_arg_len(c, 2), cmd_arg(c, 3),
            cmd_arg_len(c, 3), cmd_arg(c, 4), cmd_arg_len(c, 4), stored);
}

void
cmd_xgroup_create(struct cmd *c)
{
    struct stream_key key;
    struct group_options o;
    struct type_stream_group g, present;
    if (!group_options(c, true, &o) || !open_for_group(c, o.mkstream, &key) ||
        !options_stand_once(c, true))
        return;
    g = (struct type_stream_group){
        .name = stream_word(c, 3), .read = entries_read(c, &key, o.read)};
    if (!cmd_arg_is(c, 4, "$")) {
        if (!stream_arg_id(c, 4, &g.last))
            return;
    } else if (stream_is_there(&key)) {
        g.last = key.stream.facts.last;
    }
    if (stream_is_there(&key) && type_stream_group_find(&key.stream, g.name, &present)) {
        cmd_error(c, "BUSYGROUP Consumer Group name already exists");
        return;
    }
    bool made = !stream_is_there(&key);
    if ((made && !type_stream_create(&key.stream, &key.at)) ||
        !type_stream_group_add(&key.stream, &g))
        return;
    if (made)
        keyspace_changed(c, &key.ref, KEYSPACE_STREAM, NULL, 0);
    stream_changed_aside(c, &key, "xgroup-create", 1);
    log_entries_read(c, &o, g.read);
    resp_out_ok(c->out);
}

void
cmd_xgroup_setid(struct cmd *c)
{
    struct stream_key key;
    struct group_options o;
    struct type_stream_group g;
    if (!group_options(c, false, &o) || !open_group(c, &key, &g) || !options_stand_once(c, false))
        return;
    if (cmd_arg_is(c, 4, "$"))
        g.last = key.stream.facts.last;
    else if (!stream_arg_any_id(c, 4, &g.last))
        return;
    g.read = entries_read(c, &key, o.read);
    if (!type_stream_group_write(&key.stream, &g))
        return;
    stream_changed_aside(c, &key, "xgroup-setid", 1);
    serve_note_group(c);
    log_entries_read(c, &o, g.read);
    resp_out_ok(c->out);
}

void
cmd_xgroup_destroy(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_group g;
    if (!open_for_group(c, false, &key))
        return;
    bool found = type_stream_group_find(&key.stream, stream_word(c, 3), &g);
    if (found && !type_stream_group_remove(&key.stream, &g))
        return;
    if (found) {
        stream_changed_aside(c, &key, "xgroup-destroy", 1);
        serve_note_group(c);
    }
    resp_out_int(c->out, found);
}

void
cmd_xgroup_createconsumer(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_group g;
    struct type_stream_consumer consumer;
    if (!open_group(c, &key, &g))
        return;
    bool found = type_stream_consumer_find(&key.stream, g.self, stream_word(c, 4), &consumer);
    consumer = (struct type_stream_consumer){
        .group = g.self, .name = stream_word(c, 4), .seen_ms = cmd_now(c), .active_ms = -1};
    if (!found && !type_stream_consumer_add(&key.stream, &consumer))
        return;
    if (!found)
        stream_changed_aside(c, &key, "xgroup-createconsumer", 1);
    resp_out_int(c->out, !found);
}

void
cmd_xgroup_delconsumer(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_group g;
    struct type_stream_consumer consumer;
    if (!open_group(c, &key, &g))
        return;
    bool found = type_stream_consumer_find(&key.stream, g.self, stream_word(c, 4), &consumer);
    uint64_t pending = found ? type_stream_owned_of(&key.stream, consumer.self).count : 0;
    if (found && !type_stream_consumer_remove(&key.stream, &consumer))
        return;
    if (found)
        stream_changed_aside(c, &key, "xgroup-delconsumer", 1);
    resp_out_int(c->out, (int64_t)pending);
}

/* ---- XACK ---- */

void
cmd_xack(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_group g;
    struct type_stream_pending p;
    struct rdb_id id;
    int64_t n = 0;
    if (!stream_open_for_group(c, 0, &key))
        return;
    bool found = stream_is_there(&key) &&
        type_stream_group_find(&key.stream, stream_word(c, 2), &g);
    for (int i = 3; i < c->argc && found; i++)
        if (!stream_arg_id(c, i, &id))
            return;
    for (int i = 3; i < c->argc && found; i++) {
        stream_read_id(c, i, &id);
        if (!type_stream_pending_find(&key.stream, g.self, id, &p))
            continue;
        if (!type_stream_pending_remove(&key.stream, g.self, &p))
            return;
        n++;
    }
    c->dirty += (uint64_t)n; /* without an event */
    resp_out_int(c->out, n);
}

/* ---- XPENDING ---- */

/* What is to be shown of the pending entries. */
struct pending_range {
    int64_t idle_ms, count;
    struct rdb_id from, to;
    int consumer; /* argument; 0: of all */
};

static bool
pending_range(struct cmd *c, struct pending_range *r)
{
    int i = 3;
    if (c->argc < 6 || c->argc > 9) {
        cmd_error_syntax(c);
        return false;
    }
    if (cmd_arg_is(c, 3, "idle")) {
        if (!cmd_arg_int(c, 4, &r->idle_ms))
            return false;
        if (c->argc < 8) {
            cmd_error_syntax(c);
            return false;
        }
        i += 2;
    }
    if (i + 3 < c->argc)
        r->consumer = i + 3;
    return cmd_arg_int(c, i + 2, &r->count) && stream_arg_start(c, i, &r->from) &&
        stream_arg_end(c, i + 1, &r->to);
}

/* How many there are, the first, the last, and how many each consumer has. */
static void
out_pending_summary(struct cmd *c, const struct type_stream *s, const struct type_stream_group *g)
{
    struct type_stream_pending first, last;
    struct type_stream_several pending = type_stream_pending_of(s, g->self),
                               consumers = type_stream_consumers(s, g->self);
    uint64_t shown = 0;
    resp_out_array(c->out, 4);
    resp_out_int(c->out, (int64_t)pending.count);
    if (pending.count == 0) {
        resp_out_null(c->out);
        resp_out_null(c->out);
        resp_out_null_array(c->out);
        return;
    }
    type_stream_pending_at(s, pending.first, &first);
    type_stream_pending_at(s, pending.first + pending.count - 1, &last);
    stream_out_id(c, first.id);
    stream_out_id(c, last.id);
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    for (uint64_t i = 0; i < consumers.count; i++) {
        struct type_stream_consumer consumer;
        type_stream_consumer_at(s, consumers.first + i, &consumer);
        uint64_t owned = type_stream_owned_of(s, consumer.self).count;
        if (owned == 0)
            continue;
        resp_out_array(c->out, 2);
        stream_out_name(c, s, consumer.self);
        resp_out_bulk_int(c->out, (int64_t)owned);
        shown++;
    }
    resp_out_deferred_array(c->out, place, shown);
}

static void
out_pending(
    struct cmd *c, const struct type_stream *s, uint64_t group, const struct type_stream_pending *p)
{
    int64_t idle = cmd_now(c) - p->delivered_ms;
    bool given_back = type_stream_is_given_back(group, p);
    resp_out_array(c->out, 4);
    stream_out_id(c, p->id);
    stream_out_owner(c, s, group, p);
    resp_out_int(c->out, given_back ? -1 : idle < 0 ? 0 : idle);
    resp_out_int(c->out, (int64_t)p->deliveries);
}

static void
out_pending_range(struct cmd *c, const struct type_stream *s, const struct type_stream_group *g,
    const struct pending_range *r)
{
    struct type_stream_consumer consumer = {0};
    struct type_stream_pending p;
    struct rdb_id from = r->from;
    int64_t n = 0;
    uint64_t seen = 0;
    if (r->consumer &&
        !type_stream_consumer_find(s, g->self, stream_word(c, r->consumer), &consumer)) {
        resp_out_array(c->out, 0);
        return;
    }
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    while (n < r->count && type_stream_pending_from(s, g->self, consumer.self, from, &p) &&
        type_stream_id_compare(p.id, r->to) <= 0) {
        if (exec_offload_at(c, ++seen))
            break; /* the reply is taken back */
        if (r->idle_ms == 0 || type_stream_is_given_back(g->self, &p) ||
            cmd_now(c) - p.delivered_ms >= r->idle_ms) {
            out_pending(c, s, g->self, &p);
            n++;
        }
        from = p.id;
        if (!type_stream_id_next(&from))
            break;
    }
    resp_out_deferred_array(c->out, place, (size_t)n);
}

void
cmd_xpending(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_group g;
    struct pending_range r = {0};
    if ((c->argc != 3 && !pending_range(c, &r)) || !stream_open(c, 0, false, &key))
        return;
    if (!stream_is_there(&key) || !type_stream_group_find(&key.stream, stream_word(c, 2), &g)) {
        stream_error_no_group(c);
        return;
    }
    if (c->argc == 3)
        out_pending_summary(c, &key.stream, &g);
    else
        out_pending_range(c, &key.stream, &g, &r);
}
