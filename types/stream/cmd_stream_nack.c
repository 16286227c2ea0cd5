/* cmd_stream_nack.c - XNACK: a consumer gives pending entries back, and others take them at once.
 *
 * The log gets an XCLAIM that means the same (cmd_stream_claim.c).
 *
 * Process: workers, loaders. Locks: exec.c took the key's shard. Crash: changes are the
 * transaction's. Source: the documentation of Redis 8.8.
 */
#include "lib/base/clock.h"
#include "runtime/exec/replay.h"
#include "runtime/memory/room_command.h"
#include "runtime/watch/serve.h"
#include "types/stream/cmd_stream.h"
#include "types/stream/stream_reading.h"

enum mode { SILENT, FAIL, FATAL };

struct nack {
    enum mode mode;
    bool force;
    int64_t retry_count; /* -1: as the mode says */
    int first, end;      /* ids */
};

static bool
read_mode(struct cmd *c, struct nack *n)
{
    static const char *const words[] = {"silent", "fail", "fatal"};
    for (unsigned i = 0; i < sizeof words / sizeof *words; i++)
        if (cmd_arg_is(c, 3, words[i])) {
            *n = (struct nack){.mode = i, .retry_count = -1};
            return true;
        }
    cmd_error(c, "ERR mode must be SILENT, FAIL, or FATAL");
    return false;
}

/* IDS at argument *i, which moves to the last id. */
static bool
read_ids(struct cmd *c, int *i, struct nack *n)
{
    int64_t count;
    struct rdb_id id;
    if (!cmd_arg_int_range(
            c, *i + 1, 1, INT64_MAX, &count, "ERR numids must be a positive integer"))
        return false;
    if (count > c->argc - *i - 2) {
        cmd_error(c, "ERR number of IDs doesn't match numids");
        return false;
    }
    n->first = *i + 2;
    n->end = n->first + (int)count;
    for (*i = n->first; *i < n->end; ++*i)
        if (!stream_arg_id(c, *i, &id))
            return false;
    --*i;
    return true;
}

static bool
read_retry_count(struct cmd *c, int i, struct nack *n)
{
    if (!cmd_arg_int(c, i, &n->retry_count))
        return false;
    if (n->retry_count < 0)
        cmd_error(c, "ERR Invalid RETRYCOUNT value, must be >= 0");
    return n->retry_count >= 0;
}

static bool
read_options(struct cmd *c, struct nack *n)
{
    if (!read_mode(c, n))
        return false;
    for (int i = 4; i < c->argc; i++) {
        bool more = i + 1 < c->argc;
        if (cmd_arg_is(c, i, "force")) {
            n->force = true;
        } else if (more && cmd_arg_is(c, i, "retrycount")) {
            if (!read_retry_count(c, ++i, n))
                return false;
        } else if (more && !n->first && cmd_arg_is(c, i, "ids")) {
            if (!read_ids(c, &i, n))
                return false;
        } else {
            cmd_error(
                c, "ERR Unrecognized XNACK option '%.*s'", (int)cmd_arg_len(c, i), cmd_arg(c, i));
            return false;
        }
    }
    if (!n->first)
        cmd_error(c, "ERR syntax error, expected IDS keyword");
    return n->first != 0;
}

static uint64_t
count_deliveries(const struct nack *n, uint64_t before)
{
    if (n->retry_count >= 0)
        return (uint64_t)n->retry_count;
    if (n->mode == FATAL)
        return INT64_MAX;
    return n->mode == SILENT && before > 0 ? before - 1 : before;
}

/* Gives one back: 1, 0 if it is not pending, -1. If its entry was deleted, nobody can take it: then it is
 * pending no longer, unless the command comes from Redis, which keeps it. */
static int
give_back(struct cmd *c, struct stream_key *key, const struct nack *n,
    const struct type_stream_group *g, struct rdb_id id)
{
    const struct stream_place at = {stream_word(c, 1), stream_word(c, 2)};
    struct type_stream_pending p;
    bool pending = type_stream_pending_find(&key->stream, g->self, id, &p);
    if (!pending && !n->force)
        return 0;
    if (!type_stream_has(&key->stream, id) && !(pending && replay_is(c))) {
        c->dirty += pending;
        return !pending || stream_drop_pending(c, &at, &key->stream, g, &p) ? 0 : -1;
    }
    if (!pending) {
        room_command_limit_growth(c);
        p = (struct type_stream_pending){.id = id};
    }
    p.consumer = g->self;
    p.delivered_ms = clock_ns();
    p.deliveries = count_deliveries(n, p.deliveries);
    if (!type_stream_pending_put(&key->stream, g->self, &p))
        return -1;
    stream_log_claim(c, &at, &key->stream, g, &p);
    return 1;
}

void
cmd_xnack(struct cmd *c)
{
    struct stream_key key;
    struct type_stream_group g;
    struct nack n;
    struct rdb_id id;
    int64_t given = 0;
    if (!stream_open_for_group(c, 0, &key))
        return;
    if (!stream_is_there(&key) || !type_stream_group_find(&key.stream, stream_word(c, 2), &g)) {
        stream_error_no_group(c);
        return;
    }
    if (!read_options(c, &n))
        return;
    for (int i = n.first; i < n.end; i++) {
        stream_read_id(c, i, &id);
        int done = give_back(c, &key, &n, &g, id);
        if (done < 0)
            return;
        given += done;
    }
    c->dirty += (uint64_t)given; /* without an event */
    if (given > 0)               /* a reader with CLAIM may gain */
        serve_note_group(c);
    resp_out_int(c->out, given);
}
