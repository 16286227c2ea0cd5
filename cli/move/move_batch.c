/* move_batch.c - see move_batch.h. */
#include "cli/move/move_batch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/transfer/import_request.h"
#include "lib/base/xassert.h"

#define KEPT_BYTES (4u << 20)

struct batch_shard {
    struct buf out;
    size_t requests; /* in `out`; after it is sent, replies that are due */
    uint64_t db;     /* that the last request is for */
    bool is_sent;
    bool in_multi; /* only for a Redis Cluster: MULTI has been added, */
    unsigned slot; /* for this slot */
};

static bool
is_one_transaction(const struct move_batch *b)
{
    return b->to->product == MOVE_KVSTASH || !move_side_is_cluster(b->to);
}

bool
move_batch_open(struct move_batch *b, struct move_side *to)
{
    *b = (struct move_batch){.to = to, .shard = calloc(move_side_count(to), sizeof *b->shard)};
    return b->shard || move_fail_for_memory(to->fault);
}

void
move_batch_close(struct move_batch *b)
{
    for (unsigned i = 0; b->shard && i < move_side_count(b->to); i++)
        buf_destroy(&b->shard[i].out);
    free(b->shard);
    *b = (struct move_batch){0};
}

/* ---- collecting ------------------------------------------------------------------------------ */

static void
add_request(struct batch_shard *s, int argc, const struct resp_arg *argv)
{
    link_request(&s->out, argc, argv);
    s->requests++;
}

static void
add_word(struct batch_shard *s, const char *word)
{
    add_request(s, 1, (struct resp_arg[]){import_text(word)});
}

static void
end_multi(struct batch_shard *s)
{
    if (s->in_multi)
        add_word(s, "EXEC");
    s->in_multi = false;
}

void
move_batch_set_transaction(struct move_batch *b, bool on)
{
    b->in_transaction = on;
    for (unsigned i = 0; !on && !is_one_transaction(b) && i < move_side_count(b->to); i++)
        end_multi(&b->shard[i]);
}

void
move_batch_add(struct move_batch *b, unsigned shard, unsigned slot, uint64_t db, int argc,
    const struct resp_arg *argv)
{
    struct batch_shard *s = &b->shard[shard];
    const size_t before = s->out.len;
    char number[24];
    if (s->in_multi && slot != s->slot)
        end_multi(s);
    if (b->in_transaction && !is_one_transaction(b) && !s->in_multi) {
        add_word(s, "MULTI");
        s->in_multi = true;
        s->slot = slot;
    }
    xassert(db == 0 || !move_side_is_cluster(b->to));
    if (!move_side_is_cluster(b->to) && (s->requests == 0 || db != s->db)) {
        snprintf(number, sizeof number, "%" PRIu64, s->db = db);
        add_request(s, 2, (struct resp_arg[]){import_text("SELECT"), import_text(number)});
    }
    add_request(s, argc, argv);
    b->bytes += s->out.len - before;
    b->commands++;
}

void
move_batch_flush_libraries(struct move_batch *b, unsigned shard, const struct move_record *record)
{
    xassert(b->in_transaction && record->count == 0);
    move_batch_add(b, shard, MOVE_NO_SLOT, 0, 2,
        (struct resp_arg[]){import_text("FUNCTION"), import_text("FLUSH")});
    if (is_one_transaction(b))
        return;
    move_side_request_record(b->to, record, &b->shard[shard].out);
    b->shard[shard].requests++;
}

/* ---- committing ------------------------------------------------------------------------------ */

static bool
put_without_positions(struct move_batch *b, unsigned shard, const struct move_record *record)
{
    struct move_record open = *record;
    open.count = 0;
    return move_side_put_record(b->to, shard, &open);
}

/* kv-stash takes all locks for the record, so there it comes first. In Redis it comes last, after
 * any FUNCTION FLUSH. Nothing is sent behind MULTI before its reply: after a refusal, each command
 * would run alone. */
static bool
send_transaction(struct move_batch *b, unsigned shard, const struct move_record *record)
{
    struct batch_shard *s = &b->shard[shard];
    struct link *link = move_side_link(b->to, shard);
    struct buf head = {0};
    if (!move_side_tell(b->to, shard, RESTORE_WORDS("MULTI")))
        return false;
    move_side_request_record(b->to, record, b->to->product == MOVE_KVSTASH ? &head : &s->out);
    s->requests++;
    add_word(s, "EXEC");
    const bool ok = (b->to->product != MOVE_KVSTASH || link_send(link, &head)) &&
        link_send(link, &s->out);
    buf_destroy(&head);
    return ok || move_fail_as(b->to->fault, link->error);
}

static bool
send_shard(struct move_batch *b, unsigned shard, const struct move_record *record)
{
    struct link *link = move_side_link(b->to, shard);
    if (is_one_transaction(b))
        return send_transaction(b, shard, record);
    return b->shard[shard].requests == 0 ||
        (put_without_positions(b, shard, record) &&
            (link_send(link, &b->shard[shard].out) || move_fail_as(b->to->fault, link->error)));
}

/* An error deeper in a reply is the result for one item, which the source has had too. */
static const char *
error_in(const struct resp_value *reply, bool may_be_exec)
{
    for (size_t i = 0; may_be_exec && reply->type == RESP_ARRAY && i < reply->count; i++)
        if (reply->child[i].type == RESP_ERROR)
            return reply->child[i].text;
    return reply->type == RESP_ERROR ? reply->text : NULL;
}

static void
explain(struct move_batch *b, unsigned shard, const char *error)
{
    struct move_side *to = b->to;
    restore_servers_fail(&to->servers, "%s has refused a write of the source: %.500s",
        to->servers.all[shard].name, error);
    move_fail_as(to->fault, to->servers.error);
    if (to->fault->kind == MOVE_FAULT_FINAL)
        move_fail(to->fault, MOVE_FAULT_FINAL,
            "%s. Correct the cause, and run the tool again; --replace makes a new copy%s",
            to->servers.error, move_side_expiry_hint(to));
}

/* Reads all replies, also after an error. *is_torn: a part of the transaction has taken effect. */
static bool
read_replies(struct move_batch *b, unsigned shard, bool *is_torn)
{
    struct batch_shard *s = &b->shard[shard];
    struct link *link = move_side_link(b->to, shard);
    bool ok = true, is_queued = false;
    for (; s->requests > 0; s->requests--) {
        struct resp_value *reply = link_read(link);
        if (!reply)
            return ok && move_fail_as(b->to->fault, link->error);
        const char *error = error_in(reply, is_queued);
        *is_torn |= error && reply->type == RESP_ARRAY;
        if (error && ok)
            explain(b, shard, error);
        ok &= !error;
        is_queued = reply->type == RESP_SIMPLE && strcmp(reply->text, "QUEUED") == 0;
        resp_value_destroy(reply);
    }
    return ok;
}

static bool
finish_shard(struct move_batch *b, unsigned shard, const struct move_record *record)
{
    bool is_torn = false;
    if (read_replies(b, shard, &is_torn))
        return is_one_transaction(b) || move_side_put_record(b->to, shard, record);
    const struct move_fault cause = *b->to->fault;
    if (is_torn)
        put_without_positions(b, shard, record);
    *b->to->fault = cause;
    return false;
}

bool
move_batch_commit(struct move_batch *b, move_batch_record_fn *record_of, void *arg, bool to_all)
{
    const unsigned count = move_side_count(b->to);
    bool ok = true;
    xassert(!b->in_transaction);
    for (unsigned i = 0; i < count && ok; i++) {
        b->shard[i].is_sent = to_all || b->shard[i].requests > 0;
        ok = !b->shard[i].is_sent || send_shard(b, i, record_of(arg, i));
    }
    for (unsigned i = 0; i < count && ok; i++) {
        ok = !b->shard[i].is_sent || finish_shard(b, i, record_of(arg, i));
        buf_clear(&b->shard[i].out, KEPT_BYTES);
    }
    b->bytes = b->commands = 0;
    return ok;
}
