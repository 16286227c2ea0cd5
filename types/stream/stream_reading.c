/* stream_reading.c - see stream_reading.h.
 *
 * The log gets what redis-server writes: an XCLAIM with LASTID for each entry delivered, XGROUP
 * SETID and CREATECONSUMER where nothing stays pending; and, where redis-server leaves out what
 * changed, the same commands: for how many entries a group has read, for a consumer that got
 * nothing, and for deliveries counted when a consumer reads again what it has pending.
 */
#include "types/stream/stream_reading.h"

#include "runtime/memory/room_command.h"
#include "types/stream/stream_idle.h"
#include "runtime/config/redis_version.h"
#include "runtime/exec/replay.h"
#include "runtime/long/exec_offload.h"
#include "runtime/long/stored.h"

/* ---- the log ---- */

/* Replicas that have XNACK get that. The others and the file get the XCLAIM for a consumer without
 * a name that cmd_stream_claim.c takes for it. */
static void
log_given_back(struct cmd *c, const struct stream_place *at, const struct type_stream_pending *p)
{
    static const char script[] =
        "local k,g,id,n=KEYS[1],unpack(ARGV) "
        "if type(redis.pcall('XNACK',k,g,'FAIL','IDS',1,id,'RETRYCOUNT',n,'FORCE'))=='table' then "
        "redis.call('XCLAIM',k,g,'',0,id,'TIME',0,'RETRYCOUNT',n,'FORCE','JUSTID') end";
    char id[TYPE_STREAM_ID_TEXT];
    size_t n = type_stream_id_write(p->id, id);
    replay_effectf(c, REPLAY_FILE, "XCLAIM %b %b %s 0 %b TIME 0 RETRYCOUNT %l FORCE JUSTID",
        at->key.bytes, at->key.len, at->group.bytes, at->group.len, "", id, n,
        (int64_t)p->deliveries);
    replay_effectf(c, REPLAY_REPLICAS, "EVAL %s 1 %b %b %b %l", script, at->key.bytes, at->key.len,
        at->group.bytes, at->group.len, id, n, (int64_t)p->deliveries);
}

void
stream_log_claim(struct cmd *c, const struct stream_place *at, const struct type_stream *s,
    const struct type_stream_group *g, const struct type_stream_pending *p)
{
    char id[TYPE_STREAM_ID_TEXT], last[TYPE_STREAM_ID_TEXT];
    struct string_view name;
    struct buf whole = {0};
    if (!shm_tx_logging(c->tx)) {
        cmd_effect_none(c);
        return;
    }
    if (type_stream_is_given_back(g->self, p)) {
        log_given_back(c, at, p);
        return;
    }
    type_stream_name(s, p->consumer, &name);
    if (!name.bytes && buf_reserve(&whole, name.len)) {
        type_string_copy(&name, 0, whole.data, name.len);
        name.bytes = whole.data;
    }
    if (name.bytes)
        cmd_effectf(c, "XCLAIM %b %b %b 0 %b TIME %l RETRYCOUNT %l FORCE JUSTID LASTID %b",
            at->key.bytes, at->key.len, at->group.bytes, at->group.len, name.bytes, name.len, id,
            type_stream_id_write(p->id, id), type_stream_delivered_ms(g->self, p),
            (int64_t)p->deliveries, last, type_stream_id_write(g->last, last));
    else
        c->tx->log_failed = true;
    buf_destroy(&whole);
}

bool
stream_drop_pending(struct cmd *c, const struct stream_place *at, struct type_stream *s,
    const struct type_stream_group *g, const struct type_stream_pending *p)
{
    char id[TYPE_STREAM_ID_TEXT];
    if (type_stream_is_given_back(g->self, p)) { /* it has no consumer for an XCLAIM */
        cmd_effectf(c, "XACK %b %b %b", at->key.bytes, at->key.len, at->group.bytes, at->group.len,
            id, type_stream_id_write(p->id, id));
        stream_log_group(c, at, g); /* what XCLAIM's LASTID would have told */
    } else {
        stream_log_claim(c, at, s, g, p); /* XCLAIM removes such an id, too */
    }
    return type_stream_pending_remove(s, g->self, p);
}

void
stream_log_group(struct cmd *c, const struct stream_place *at, const struct type_stream_group *g)
{
    char last[TYPE_STREAM_ID_TEXT];
    cmd_effectf(c, "XGROUP SETID %b %b %b ENTRIESREAD %l", at->key.bytes, at->key.len,
        at->group.bytes, at->group.len, last, type_stream_id_write(g->last, last),
        g->read < 0 ? -1 : g->read); /* a count that has gone round is no argument */
}

static void
log_consumer(struct cmd *c, const struct stream_place *at, struct type_stream_word name)
{
    cmd_effectf(c, "XGROUP CREATECONSUMER %b %b %b", at->key.bytes, at->key.len, at->group.bytes,
        at->group.len, name.bytes, name.len);
}

/* ---- consumers ---- */

bool
stream_consumer(struct cmd *c, struct stream_key *key, uint64_t group, struct type_stream_word name,
    struct type_stream_consumer *consumer, bool *added)
{
    *added = !type_stream_consumer_find(&key->stream, group, name, consumer);
    if (*added) {
        const bool urgent = c->tx->urgent;
        room_command_limit_growth(c);
        *consumer = (struct type_stream_consumer){
            .group = group, .name = name, .seen_ms = cmd_now(c), .active_ms = -1};
        stream_changed_aside(c, key, "xgroup-createconsumer", 1);
        if (!type_stream_consumer_add(&key->stream, consumer))
            return false;
        room_command_end_growth(c, urgent); /* it may claim entries, and so drain a full server */
        return true;
    }
    consumer->seen_ms = cmd_now(c);
    return type_stream_consumer_write(&key->stream, consumer);
}

bool
stream_consumer_asks(struct cmd *c, struct stream_key *key, const struct stream_place *at,
    uint64_t group, struct type_stream_word name, struct type_stream_consumer *consumer)
{
    bool added;
    if (!stream_consumer(c, key, group, name, consumer, &added))
        return false;
    cmd_effect_none(c); /* when it was seen is nothing for the log */
    if (added)
        log_consumer(c, at, name);
    return true;
}

bool
stream_consumer_is_active(
    struct cmd *c, struct type_stream *s, struct type_stream_consumer *consumer)
{
    consumer->active_ms = cmd_now(c);
    return type_stream_consumer_write(s, consumer);
}

void
stream_count_delivery(const struct cmd *c, struct type_stream_pending *p)
{
    if (p->deliveries != INT64_MAX || !redis_is(c->engine, REDIS_7_2))
        p->deliveries++;
}

/* ---- what a read may give ---- */

bool
stream_may_give(const struct cmd *c, const struct stream_share *share)
{
    return !share->any ||
        (share->entries > 0 &&
            (share->bytes == 0 || buf_pending(c->out->buf) - share->from < share->bytes));
}

static void
note_given(struct stream_share *share)
{
    share->any = true;
    share->entries--;
}

/* ---- delivering ---- */

/* One delivery under way. */
struct delivery {
    struct cmd *c;
    struct stream_key *key;
    struct type_stream *s; /* the key's */
    const struct stream_reading *r;
    struct stream_place at;
    struct type_stream_group group;
    struct type_stream_consumer consumer;
    struct resp_deferred count; /* of the entries in the reply */
    bool out_only, noted_only;  /* which part of the delivery is done now; neither: both */
};

/* Does the count of what the group has read go on with this entry? Not behind a gap; since Redis
 * 7.2 neither if entries that it has not read were trimmed. */
static bool
counts_on(const struct delivery *d, struct rdb_id id)
{
    const struct type_stream_facts *f = &d->s->facts;
    if (d->group.read == -1)
        return false;
    if (!redis_is(d->c->engine, REDIS_7_2))
        return !type_stream_has_gap(f, id);
    return type_stream_id_compare(d->group.last, f->first) >= 0 &&
        !type_stream_has_gap(f, d->group.last);
}

/* The group has read up to this entry. */
static void
advance(struct delivery *d, struct rdb_id id)
{
    const struct type_stream_facts *f = &d->s->facts;
    if (counts_on(d, id))
        d->group.read = (int64_t)((uint64_t)d->group.read + 1); /* goes round as in redis-server */
    else if (f->added > 0)
        d->group.read = type_stream_read_count(f, id);
    /* ENTRIESREAD or XSETID may have set a wrong count. Newer servers refuse a file with more. */
    if (d->group.read > 0 && (uint64_t)d->group.read > f->added &&
        redis_is(d->c->engine, REDIS_7_2))
        d->group.read = (int64_t)f->added;
    d->group.last = id;
}

static bool
make_pending(struct delivery *d, struct rdb_id id)
{
    const struct type_stream_pending p = {
        .id = id, .consumer = d->consumer.self, .delivered_ms = cmd_now(d->c), .deliveries = 1};
    if (!type_stream_pending_put(d->s, d->group.self, &p))
        return false;
    stream_log_claim(d->c, &d->at, d->s, &d->group, &p);
    return true;
}

/* Entries of others that they have left alone for long, and such as were given back. Returns how many, or
 * -1. */
static int64_t
take_over(struct delivery *d, uint64_t most)
{
    struct stream_idle idle;
    struct type_stream_walk w;
    int64_t now = cmd_now(d->c);
    uint64_t i = 0;
    bool ok = true;
    stream_idle_find(d->s, d->group.self, d->r->claim_ms, now, most, &idle);
    if (buf_failed(&idle.entries))
        d->c->tx->want = SHM_WANT_HEAP;
    for (; ok && i < stream_idle_count(&idle) && stream_may_give(d->c, d->r->share); i++) {
        struct type_stream_pending p = stream_idle_at(&idle, i);
        int64_t since = now - type_stream_delivered_ms(d->group.self, &p);
        type_stream_walk_begin(&w, d->s, p.id, p.id, false);
        if (type_stream_walk_next(&w))
            stream_out_entry(d->c, &w, 2);
        d->c->out->buf->failed |= w.failed;
        type_stream_walk_end(&w);
        resp_out_int(d->c->out, since < 0 ? 0 : since);
        resp_out_int(d->c->out, (int64_t)p.deliveries);
        note_given(d->r->share);
        p.consumer = d->consumer.self;
        p.delivered_ms = now;
        stream_count_delivery(d->c, &p);
        ok = type_stream_pending_put(d->s, d->group.self, &p);
        stream_log_claim(d->c, &d->at, d->s, &d->group, &p);
    }
    buf_destroy(&idle.entries);
    return ok && d->c->tx->want == SHM_WANT_NOTHING ? (int64_t)i : -1;
}

static void
out_new(const struct delivery *d, struct type_stream_walk *w, bool claims)
{
    stream_out_entry(d->c, w, claims ? 2 : 0);
    if (claims) { /* since the last delivery, and how many there were */
        resp_out_int(d->c->out, 0);
        resp_out_int(d->c->out, 0);
    }
    note_given(d->r->share);
}

/* The group has got n entries. Returns n, or -1. */
static int64_t
write_group(struct delivery *d, uint64_t n)
{
    if (n == 0)
        return 0;
    stream_log_group(d->c, &d->at, &d->group); /* LASTID does not say how many entries were read */
    return type_stream_group_write(d->s, &d->group) ? (int64_t)n : -1;
}

/* Entries that the group has not had. Returns how many, or -1. */
static int64_t
deliver_new(struct delivery *d, uint64_t most)
{
    struct type_stream_walk w;
    struct rdb_id from = d->group.last;
    uint64_t n = 0;
    bool ok = true, claims = d->r->claim_ms >= 0;
    if (d->noted_only &&
        d->r->no_ack) /* out_apart has advanced the group, and nothing is pending */
        return write_group(d, most);
    type_stream_id_next(&from);
    type_stream_walk_begin(&w, d->s, from, TYPE_STREAM_ID_MAX, false);
    for (; ok && n < most && (d->noted_only || stream_may_give(d->c, d->r->share)) &&
         type_stream_walk_next(&w);
         n++) {
        struct rdb_id id = w.entry.id;
        advance(d, id);
        if (!d->noted_only)
            out_new(d, &w, claims);
        if (d->out_only)
            continue;
        ok = (d->r->no_ack || make_pending(d, id)) &&
            (d->noted_only || !exec_offload_at(d->c, n + 1));
    }
    d->c->out->buf->failed |= w.failed;
    type_stream_walk_end(&w);
    if (d->out_only)
        return (int64_t)n;
    return ok ? write_group(d, n) : -1;
}

/* What the consumer has pending: one more delivery, or no fields if the entry has been deleted. */
static bool
deliver_again(struct delivery *d, struct type_stream_pending *p)
{
    if (stream_out_range(d->c, d->s, p->id, p->id, 1, false) == 0) {
        resp_out_array(d->c->out, 2);
        stream_out_id(d->c, p->id);
        resp_out_null_array(d->c->out);
        return true;
    }
    p->delivered_ms = cmd_now(d->c);
    stream_count_delivery(d->c, p);
    if (!type_stream_pending_put(d->s, d->group.self, p))
        return false;
    stream_log_claim(d->c, &d->at, d->s, &d->group, p);
    return true;
}

static int64_t
deliver_pending(struct delivery *d)
{
    struct rdb_id from = d->r->after;
    struct type_stream_pending p;
    uint64_t n = 0, most = d->r->count ? d->r->count : UINT64_MAX;
    while (n < most && stream_may_give(d->c, d->r->share) && type_stream_id_next(&from) &&
        type_stream_pending_from(d->s, d->group.self, d->consumer.self, from, &p)) {
        if (!deliver_again(d, &p))
            return -1;
        note_given(d->r->share);
        from = p.id;
        n++;
    }
    return (int64_t)n;
}

/* ---- one stream ---- */

/* Is there something that the client may take over? Else *next_ms is when there may be. */
static bool
has_idle(
    struct cmd *c, const struct type_stream *s, uint64_t group, int64_t claim_ms, int64_t *next_ms)
{
    struct stream_idle idle;
    stream_idle_find(s, group, claim_ms, cmd_now(c), 1, &idle);
    bool any = stream_idle_count(&idle) > 0;
    *next_ms = idle.next_ms;
    buf_destroy(&idle.entries);
    return any;
}

int64_t
stream_reading_next_ms(struct cmd *c, const struct stream_key *key, const struct stream_reading *r)
{
    struct type_stream_group g;
    int64_t next_ms = -1;
    if (type_stream_group_find(&key->stream, r->group, &g))
        has_idle(c, &key->stream, g.self, r->claim_ms, &next_ms);
    return next_ms;
}

bool
stream_reading_ready(struct cmd *c, const struct stream_key *key, const struct stream_reading *r)
{
    const struct type_stream *s = &key->stream;
    struct type_stream_group g;
    struct rdb_id after = r->after;
    int64_t next_ms;
    if (r->group.bytes && !r->new)
        return true;
    if (r->group.bytes) {
        xassert(type_stream_group_find(s, r->group, &g));
        after = g.last;
    }
    return (s->facts.length > 0 && type_stream_id_compare(type_stream_top(s), after) > 0) ||
        (r->group.bytes && r->claim_ms >= 0 && has_idle(c, s, g.self, r->claim_ms, &next_ms));
}

/* Does the command read the stream before its transaction, while others have the shard (long/stored.h)? */
static bool
is_apart(const struct cmd *c)
{
    return c->engine->exec.stores && !c->tx->active;
}

/* Its transaction begins. False: tx->want. */
static bool
begin_to_change(struct cmd *c, struct stream_key *key)
{
    if (!stored_change_in_place(c, &key->ref, &key->at))
        return false;
    type_stream_open(&key->stream, &key->at);
    return true;
}

/* A long delivery: the reply is made first. Only then the group is told. Returns how many entries it has, or
 * -1. */
static int64_t
out_apart(struct delivery *d, uint64_t most)
{
    const struct type_stream_group before = d->group;
    d->out_only = true;
    int64_t n = deliver_new(d, most);
    d->out_only = false;
    d->noted_only = true;
    resp_out_deferred_array(d->c->out, d->count, (size_t)n); /* this moves the whole reply */
    if (!d->r->no_ack) /* it walks again, to note each entry as pending */
        d->group = before;
    return begin_to_change(d->c, d->key) ? n : -1;
}

/* What is new, behind what may be taken over. Returns how many, or -1. */
static int64_t
deliver_fresh(struct delivery *d, uint64_t most)
{
    int64_t old = d->r->claim_ms >= 0 ? take_over(d, most) : 0;
    int64_t new = old < 0 ? -1 : deliver_new(d, most - (uint64_t)old);
    bool has_got = new >= 0 && (old > 0 || (new > 0 && !d->r->no_ack));
    if (has_got && !stream_consumer_is_active(d->c, d->s, &d->consumer))
        return -1;
    return new < 0 ? -1 : old + new;
}

/* The stream's entries for a consumer. */
static int64_t
deliver(struct delivery *d)
{
    bool added;
    int64_t most = d->r->count && d->r->count < INT64_MAX ? (int64_t)d->r->count : INT64_MAX;
    if (is_apart(d->c))
        most = out_apart(d, (uint64_t)most);
    if (most < 0)
        return -1;
    room_command_limit_growth(d->c);
    if (!stream_consumer(d->c, d->key, d->group.self, d->r->consumer, &d->consumer, &added))
        return -1;
    cmd_effect_none(d->c); /* but for what is told now */
    if (added && d->r->no_ack)
        log_consumer(d->c, &d->at, d->r->consumer);
    int64_t n = d->r->new ? deliver_fresh(d, (uint64_t)most) : deliver_pending(d);
    if (added && !d->r->no_ack && n == 0)
        log_consumer(d->c, &d->at, d->r->consumer);
    /* since 7.2 it is no change to read one's pending entries again */
    d->c->dirty += (d->r->new &&n > 0) || !redis_is(d->c->engine, REDIS_7_2);
    return n;
}

/* Entries behind an id, without a group. */
static uint64_t
out_behind(
    struct cmd *c, const struct type_stream *s, struct rdb_id from, const struct stream_reading *r)
{
    struct type_stream_walk w;
    uint64_t n = 0;
    type_stream_walk_begin(&w, s, from, TYPE_STREAM_ID_MAX, false);
    for (; (r->count == 0 || n < r->count) && stream_may_give(c, r->share) &&
         type_stream_walk_next(&w);
         n++) {
        stream_out_entry(c, &w, 0);
        note_given(r->share);
        if (exec_offload_at(c, n + 1))
            break; /* the reply is taken back */
    }
    c->out->buf->failed |= w.failed;
    type_stream_walk_end(&w);
    return n;
}

bool
stream_reading_in_vain(struct cmd *c, struct stream_key *key, const struct stream_reading *r)
{
    struct stream_place at = {{key->ref.name, key->ref.name_len}, r->group};
    struct type_stream_group g;
    struct type_stream_consumer consumer;
    if (is_apart(c) && !begin_to_change(c, key)) /* others have got all since the command began */
        return false;
    if (!redis_is(c->engine, REDIS_7_2))
        return true;
    xassert(type_stream_group_find(&key->stream, r->group, &g));
    return stream_consumer_asks(c, key, &at, g.self, r->consumer, &consumer);
}

bool
stream_reading_out(struct cmd *c, struct stream_key *key, const struct stream_reading *r)
{
    struct rdb_id from = r->after;
    struct delivery d = {.c = c,
        .key = key,
        .s = &key->stream,
        .r = r,
        .at = {{key->ref.name, key->ref.name_len}, r->group}};
    int64_t n;
    if (c->out->version == 2)
        resp_out_array(c->out, 2);
    resp_out_bulk(c->out, key->ref.name, key->ref.name_len);
    d.count = resp_out_deferred_begin(c->out);
    size_t count_bytes = buf_pending(c->out->buf) - d.count.at; /* MAXSIZE does not count it yet */
    r->share->from += count_bytes;
    if (r->group.bytes) {
        xassert(type_stream_group_find(d.s, r->group, &d.group));
        n = deliver(&d);
    } else {
        type_stream_id_next(&from);
        n = (int64_t)out_behind(c, d.s, from, r);
    }
    r->share->from -= count_bytes;
    if (!d.noted_only) /* else out_apart has written the count */
        resp_out_deferred_array(c->out, d.count, n < 0 ? 0 : (size_t)n);
    return n >= 0;
}
