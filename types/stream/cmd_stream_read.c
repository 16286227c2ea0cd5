/* cmd_stream_read.c - XREAD and XREADGROUP: their options, and waiting.
 *
 * Process: workers, loaders. Locks: exec.c took the shards of all keys. Crash: changes are the
 * transaction's.
 */
#include <stdio.h>

#include "runtime/clients/waiting.h"
#include "types/stream/cmd_stream.h"
#include "types/stream/stream_reading.h"
#include "runtime/config/redis_version.h"

struct xread {
    struct stream_reading reading; /* for all streams, but `new` and `after` */
    struct stream_share share;     /* entries 0: no MAXCOUNT */
    int first, streams;            /* keys from argument `first` on, then as many ids */
    int64_t block_ms;              /* 0: for ever; -1: not at all */
};

/* The value of MAXCOUNT or MAXSIZE at argument i. */
static bool
read_most(struct cmd *c, int i, const char *name, uint64_t *most)
{
    int64_t number;
    if (!cmd_arg_int(c, i, &number))
        return false;
    if (number <= 0)
        cmd_error(c, "ERR %s must be a positive integer", name);
    *most = (uint64_t)number;
    return number > 0;
}

static bool
read_claim(struct cmd *c, int i, struct xread *x)
{
    if (!cmd_arg_int_range(c, i, INT64_MIN, INT64_MAX, &x->reading.claim_ms,
            "ERR min-idle-time is not an integer"))
        return false;
    if (x->reading.claim_ms < 0)
        cmd_error(c, "ERR min-idle-time must be a positive integer");
    return x->reading.claim_ms >= 0;
}

/* The option at argument *i, which moves to its last word. False: error reply. */
static bool
read_option(struct cmd *c, int *i, bool for_group, struct xread *x)
{
    static const char *const only[] = {"GROUP", "NOACK", "CLAIM"};
    int more = c->argc - *i - 1;
    int64_t number;
    bool group = more >= 2 && cmd_arg_is(c, *i, "group"), no_ack = cmd_arg_is(c, *i, "noack"),
         claim = more && cmd_arg_is(c, *i, "claim");
    if (more && cmd_arg_is(c, *i, "block") && c->engine->exec.in_script &&
        !redis_is(c->engine, REDIS_7_2)) {
        cmd_error(c, "ERR %.*s command is not allowed with BLOCK option from scripts",
            (int)cmd_arg_len(c, 0), cmd_arg(c, 0));
        return false;
    }
    if (more && cmd_arg_is(c, *i, "block"))
        return cmd_arg_timeout_ms(c, ++*i, &x->block_ms);
    if (more && cmd_arg_is(c, *i, "count")) {
        if (!cmd_arg_int(c, ++*i, &number))
            return false;
        x->reading.count = number < 0 ? 0 : (uint64_t)number;
    } else if (more && cmd_arg_is(c, *i, "maxcount")) {
        return read_most(c, ++*i, "MAXCOUNT", &x->share.entries);
    } else if (more && cmd_arg_is(c, *i, "maxsize")) {
        return read_most(c, ++*i, "MAXSIZE", &x->share.bytes);
    } else if ((group || no_ack || claim) && !for_group) {
        cmd_error(c, "ERR The %s option is only supported by XREADGROUP. You called XREAD instead.",
            only[no_ack + 2 * claim]);
        return false;
    } else if (claim) {
        return read_claim(c, ++*i, x);
    } else if (group) {
        x->reading.group = stream_word(c, *i + 1);
        x->reading.consumer = stream_word(c, *i + 2);
        *i += 2;
    } else if (no_ack) {
        x->reading.no_ack = true;
    } else {
        cmd_error_syntax(c);
        return false;
    }
    return true;
}

static bool
read_options(struct cmd *c, bool for_group, struct xread *x)
{
    int i = 1;
    *x = (struct xread){.block_ms = -1, .reading.claim_ms = -1};
    for (; i < c->argc && !(i + 1 < c->argc && cmd_arg_is(c, i, "streams")); i++)
        if (!read_option(c, &i, for_group, x))
            return false;
    x->first = i + 1;
    x->streams = (c->argc - x->first) / 2;
    if (i >= c->argc) {
        cmd_error_syntax(c);
    } else if ((c->argc - x->first) % 2) {
        cmd_error(c,
            "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
            "specified.");
    } else if (x->share.entries && x->share.entries < x->reading.count) {
        cmd_error(c, "ERR MAXCOUNT must be greater than or equal to COUNT");
    } else if (for_group && !x->reading.group.bytes) {
        cmd_error(c, "ERR Missing GROUP option for XREADGROUP");
    } else if ((unsigned)x->streams !=
        c->nkeys) { /* a word with a NUL in it: its keys are not locked */
        cmd_error_syntax(c);
    } else {
        return true;
    }
    return false;
}

/* From where on a stream is read. */
static bool
read_from(struct cmd *c, int i, const struct stream_key *key, struct stream_reading *r)
{
    const char *wrong = NULL;
    struct rdb_id top = stream_is_there(key) ? type_stream_top(&key->stream) : TYPE_STREAM_ID_MIN;
    if (cmd_arg_is(c, i, "$")) {
        r->after = stream_is_there(key) ? key->stream.facts.last : TYPE_STREAM_ID_MIN;
        if (r->group.bytes)
            wrong = "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read "
                    "the history of this "
                    "consumer by specifying a proper ID, or use the > ID to get new messages. The "
                    "$ ID would just return "
                    "an empty result set.";
    } else if (cmd_arg_is(c, i, "+") && redis_is(c->engine, REDIS_7_2)) {
        /* the newest entry, whatever COUNT says */
        r->count = 1;
        r->after = top;
        if (r->group.bytes)
            wrong = "ERR The + ID is meaningless in the context of XREADGROUP: you want to read "
                    "the history of this consumer by specifying a proper ID, or use the > ID to "
                    "get new messages. The + ID would just return an empty result set.";
        else if (!type_stream_id_prev(&r->after)) /* there is none */
            r->after = stream_is_there(key) ? key->stream.facts.last : TYPE_STREAM_ID_MIN;
    } else if (cmd_arg_is(c, i, ">")) {
        r->new = true;
        if (!r->group.bytes)
            wrong = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP "
                    "<group> <consumer> option.";
    } else if (!stream_arg_id(c, i, &r->after)) {
        return false;
    } else { /* to redis-server the greatest id is another word for > */
        r->new = r->group.bytes &&type_stream_id_compare(r->after, TYPE_STREAM_ID_MAX) == 0;
    }
    if (wrong)
        cmd_error(c, "%s", wrong);
    return !wrong;
}

/* Looks stream number k up, and what is wanted of it. False: error reply. */
static bool
open_one(struct cmd *c, const struct xread *x, unsigned k, struct stream_key *key,
    struct stream_reading *r)
{
    struct type_stream_group g;
    int arg = x->first + (int)k;
    *r = x->reading;
    if (!(r->group.bytes ? stream_open_for_group(c, k, key) : stream_open(c, k, false, key)))
        return false;
    if (r->group.bytes &&
        !(stream_is_there(key) && type_stream_group_find(&key->stream, r->group, &g))) {
        cmd_error(c,
            "NOGROUP No such key '%.*s' or consumer group '%.*s' in XREADGROUP with GROUP option",
            (int)cmd_arg_len(c, arg), cmd_arg(c, arg), (int)r->group.len, r->group.bytes);
        return false;
    }
    return read_from(c, arg + x->streams, key, r);
}

/* What the client asks for besides the key. It is the same for all its streams (wait_words.h). */
static void
write_options(const struct xread *x, char *to, size_t room)
{
    const struct stream_reading *r = &x->reading;
    int n = snprintf(to, room, " COUNT %lu", (unsigned long)r->count);
    if (x->share.entries)
        n += snprintf(to + n, room - (size_t)n, " MAXCOUNT %lu", (unsigned long)x->share.entries);
    if (x->share.bytes)
        n += snprintf(to + n, room - (size_t)n, " MAXSIZE %lu", (unsigned long)x->share.bytes);
    if (r->claim_ms >= 0)
        n += snprintf(to + n, room - (size_t)n, " CLAIM %ld", (long)r->claim_ms);
    if (r->no_ack)
        snprintf(to + n, room - (size_t)n, " NOACK");
}

/* Stream number k brings something to the client when it has more. */
static void
wait_for_stream(struct cmd *c, const struct xread *x, unsigned k, const struct stream_reading *r)
{
    char options[160], words[256], id[TYPE_STREAM_ID_TEXT];
    int arg = x->first + (int)k;
    write_options(x, options, sizeof options);
    if (r->group.bytes) {
        snprintf(words, sizeof words, "XREADGROUP GROUP %%b %%b%s BLOCK 0 STREAMS %%b >", options);
        waiting_for(c, k, SHM_TYPE_STREAM, words, r->group.bytes, r->group.len, r->consumer.bytes,
            r->consumer.len, cmd_arg(c, arg), cmd_arg_len(c, arg));
    } else if (cmd_arg_is(c, arg + x->streams, "+")) {
        snprintf(words, sizeof words, "XREAD%s BLOCK 0 STREAMS %%b +", options);
        waiting_for(c, k, SHM_TYPE_STREAM, words, cmd_arg(c, arg), cmd_arg_len(c, arg));
    } else {
        snprintf(words, sizeof words, "XREAD%s BLOCK 0 STREAMS %%b %%b", options);
        waiting_for(c, k, SHM_TYPE_STREAM, words, cmd_arg(c, arg), cmd_arg_len(c, arg), id,
            type_stream_id_write(r->after, id));
    }
}

/* The client waits for what comes behind the ids that it has. False: it may not. */
static bool
wait_for_streams(struct cmd *c, const struct xread *x)
{
    struct stream_key key;
    struct stream_reading r;
    char id[TYPE_STREAM_ID_TEXT];
    if (x->block_ms < 0 || !waiting_begin(c, x->block_ms))
        return false;
    for (unsigned k = 0; k < c->nkeys; k++) {
        int arg = x->first + (int)k;
        if (!open_one(c, x, k, &key, &r))
            return true;
        if (cmd_arg_is(c, arg + x->streams, "$") || cmd_arg_is(c, arg + x->streams, "+"))
            waiting_pin(c, arg + x->streams, id, type_stream_id_write(r.after, id));
        wait_for_stream(c, x, k, &r);
        if (r.claim_ms >= 0)
            waiting_looks_again(c, stream_reading_next_ms(c, &key, &r), r.claim_ms);
    }
    return true;
}

/* Everything is looked at first, so an error leaves nothing changed; then each stream that has
 * something is read. */
static void
read_streams(struct cmd *c, bool for_group)
{
    struct stream_key key;
    struct stream_reading r;
    struct xread x;
    struct resp_deferred place = {0};
    size_t served = 0;
    if (!read_options(c, for_group, &x))
        return;
    for (unsigned k = 0; k < (unsigned)x.streams; k++)
        if (!open_one(c, &x, k, &key, &r))
            return;
    struct stream_share share = x.share;
    share.entries = share.entries ? share.entries : UINT64_MAX;
    x.reading.share = &share;
    for (unsigned k = 0; k < (unsigned)x.streams && stream_may_give(c, &share); k++) {
        if (!open_one(c, &x, k, &key, &r) || !stream_is_there(&key))
            continue;
        if (!stream_reading_ready(c, &key, &r)) {
            if (for_group && !stream_reading_in_vain(c, &key, &r))
                return;
            continue;
        }
        if (served++ == 0) {
            place = resp_out_deferred_begin(c->out);
            share.from = buf_pending(c->out->buf);
        }
        if (!stream_reading_out(c, &key, &r))
            return;
    }
    if (served == 0 && !wait_for_streams(c, &x))
        resp_out_null_array(c->out);
    else if (served == 0)
        return;
    else if (c->out->version == 2)
        resp_out_deferred_array(c->out, place, served);
    else
        resp_out_deferred_map(c->out, place, served);
}

void
cmd_xread(struct cmd *c)
{
    read_streams(c, false);
}

void
cmd_xreadgroup(struct cmd *c)
{
    read_streams(c, true);
}
