/* serve.c - see serve.h. */
#include "runtime/watch/serve.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "runtime/call/command_table.h"
#include "runtime/config/redis_version.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/keyspace.h"
#include "runtime/pubsub/channels.h"
#include "runtime/watch/hangup.h"
#include "runtime/watch/wait.h"
#include "shm/shm_proc.h"

#define LOOKED_BACK 8u       /* for the same key, which one command may change often */
#define LOOKED_THROUGH 1000u /* waits, for others of one client */

struct ready_key {
    uint64_t position;
    unsigned shard, db;
    uint64_t wait; /* of this worker, which alone is served; 0: all are */
};

static void
note(struct engine *e, const struct ready_key *k)
{
    struct exec_state *x = &e->exec;
    for (unsigned i = x->ready_count; i > 0 && i + LOOKED_BACK > x->ready_count; i--)
        if (x->ready[i - 1].position == k->position && x->ready[i - 1].db == k->db &&
            x->ready[i - 1].wait == k->wait)
            return;
    if (x->ready_count == x->ready_room) {
        unsigned room = x->ready_room ? 2 * x->ready_room : LOOKED_BACK;
        struct ready_key *more = realloc(x->ready, room * sizeof *more);
        if (!more) {
            e->tx.want = SHM_WANT_HEAP;
            return;
        }
        x->ready = more;
        x->ready_room = room;
    }
    x->ready[x->ready_count++] = *k;
}

void
serve_note(struct engine *e, unsigned shard, unsigned db, uint64_t position)
{
    note(e, &(struct ready_key){.position = position, .shard = shard, .db = db});
}

void
serve_note_look(struct engine *e, unsigned shard, unsigned db, uint64_t position, uint64_t wait)
{
    note(e, &(struct ready_key){.position = position, .shard = shard, .db = db, .wait = wait});
}

void
serve_note_stream(struct cmd *c)
{
    for (unsigned k = 0; k < c->nkeys; k++)
        if (shm_observe_any(c->engine->region, c->keys[k].shard))
            serve_note(c->engine, c->keys[k].shard, c->db, c->keys[k].position);
}

void
serve_note_all(struct engine *e, unsigned shard, unsigned db)
{
    const struct shm_observer_sh *o = NULL;
    while ((o = shm_observe_next_of_all(e->region, shard, o)))
        if (o->kind == SHM_OBSERVER_WAITS && o->db == db)
            serve_note(e, shard, db, o->position);
}

/* ---- serving --------------------------------------------------------------------------------- */

#define NO_TYPE ((unsigned)SHM_TYPES)

/* NO_TYPE: no such key. */
static unsigned
type_of(struct cmd *c, const struct ready_key *k)
{
    unsigned type;
    bool there = keyspace_at(c, k->shard, k->db, k->position, &type) == KEYSPACE_THERE;
    return there ? type : NO_TYPE;
}

/* A client's command. */
struct words {
    struct buf bytes;
    struct wait_what head;
    struct resp_arg *argv; /* into the bytes; NULL: there is none */
};

static void
free_words(struct words *w)
{
    free(w->argv);
    buf_destroy(&w->bytes);
    *w = (struct words){0};
}

/* Copies out what the observer waits with. False: no private memory. */
static bool
get_words(const struct shm_region *r, const struct shm_observer_sh *o, struct words *w)
{
    *w = (struct words){0};
    buf_init(&w->bytes);
    if (!buf_reserve(&w->bytes, o->what.len))
        return false;
    shm_blob_read(r, &o->what, 0, w->bytes.data, o->what.len);
    memcpy(&w->head, w->bytes.data, sizeof w->head);
    w->argv = malloc(w->head.argc * sizeof *w->argv);
    if (!w->argv)
        return false;
    const char *at = w->bytes.data + sizeof w->head;
    for (uint32_t i = 0; i < w->head.argc; i++) {
        uint64_t len;
        memcpy(&len, at, sizeof len);
        w->argv[i] = (struct resp_arg){.data = at + sizeof len, .len = len};
        at += sizeof len + len;
    }
    return true;
}

#define CONSUMER 3u /* XREADGROUP GROUP group consumer ... */

/* Are two XREADGROUPs the same, but for the consumer? Then both find something, or neither. */
static bool
ask_the_same(const struct words *a, const struct words *b)
{
    bool same = a->argv && b->argv && a->head.argc == b->head.argc;
    for (uint32_t i = 0; same && i < a->head.argc; i++)
        same = i == CONSUMER ||
            (a->argv[i].len == b->argv[i].len &&
                memcmp(a->argv[i].data, b->argv[i].data, a->argv[i].len) == 0);
    return same;
}

/* Takes the shards of its keys. False: the whole transaction runs again with them. */
static bool
reach_keys(struct cmd *c)
{
    bool all = true;
    for (unsigned i = 0; i < c->nkeys; i++)
        all &= exec_tx_reach_shard(c, c->keys[i].shard);
    return all;
}

/* Runs the client's command. False: it has found nothing either, or all is undone (tx->want). */
static bool
run(struct cmd *outer, const struct shm_observer_sh *o, const struct words *w, struct resp_out *out,
    uint32_t *popped)
{
    struct session client = {
        .id = outer->session ? outer->session->id : 0, /* to caches it is the writer's change */
        .resp = (int)w->head.resp,
        .db = o->db,
        .flags = SESSION_AUTHENTICATED};
    struct cmd c = {.row = command_find(w->argv[0].data, w->argv[0].len),
        .argc = (int)w->head.argc,
        .argv = w->argv,
        .out = out,
        .session = &client,
        .engine = outer->engine,
        .tx = outer->tx,
        .db = o->db,
        .time_ms = cmd_now(outer),
        .inside = true};
    *out = redis_out(outer->engine, client.resp, out->buf);
    xassert(c.row);
    if (!exec_find_keys(&c, 0))
        c.tx->want = SHM_WANT_HEAP;
    else if (reach_keys(&c))
        c.row->run(&c);
    if (c.tx->want == SHM_WANT_NOTHING)
        exec_tx_effect(&c);
    outer->dirty += c.dirty;
    /* XREAD takes nothing away, so a successor may ask it again if the reply gets lost */
    *popped = c.row->flags & CMD_WRITE ? c.popped : CMD_POPPED_IS_BACK;
    return !c.found_nothing && c.tx->want == SHM_WANT_NOTHING;
}

/* The same, unless it is known to be in vain: of hundreds of workers that wait for a group, each new entry
 * would run the commands of all. in_vain: the last of a group that has found nothing since the key changed. */
static bool
run_or_skip(struct cmd *outer, const struct shm_observer_sh *o, struct words *in_vain,
    struct resp_out *out, uint32_t *popped)
{
    struct words w;
    bool for_group = o->state & WAIT_FOR_GROUP, served = false;
    if (!get_words(outer->engine->region, o, &w))
        outer->tx->want = SHM_WANT_HEAP;
    else if (!for_group || !ask_the_same(in_vain, &w))
        served = run(outer, o, &w, out, popped);
    if (served || for_group)
        free_words(in_vain);
    if (served || !for_group)
        free_words(&w);
    else
        *in_vain = w;
    return served;
}

/* Before Redis 7.2 a client that waited for a consumer group was told in other words that it has gone. */
static void
reword(struct resp_out *out)
{
    static const char nogroup[] = "-NOGROUP ";
    if (out->buf->len < sizeof nogroup || memcmp(out->buf->data, nogroup, sizeof nogroup - 1) != 0)
        return;
    buf_truncate(out->buf, 0);
    resp_out_error(out, "NOGROUP the consumer group this client was blocked on no longer exists");
}

/* The client of this wait has closed its connection. Needs CHANNELS. */
static void
note_gone(struct engine *e, unsigned worker, uint64_t wait)
{
    volatile uint64_t *cell = wait_cell(e, worker, wait % WAIT_MOST);
    if (*cell == wait_word(wait / WAIT_MOST, WAIT_LASTS))
        *cell = wait_word(wait / WAIT_MOST, WAIT_GONE);
}

/* Is the client there, and has its worker got nothing else for it yet? Needs CHANNELS. */
static bool
still_waits(struct engine *e, const struct shm_observer_sh *o)
{
    const volatile uint64_t *cell = wait_cell(e, o->slot, wait_cell_of(o->state));
    const uint64_t waits = wait_word(o->id, WAIT_LASTS);
    if (!shm_observe_lives(e->region, o) || shm_proc_is_dead(e->region, o->slot) ||
        shm_mail_address(e->region, o->slot).generation == 0 || *cell != waits)
        return false;
    hangup_look(e, o->slot, note_gone);
    return *cell == waits;
}

/* False: the client waits on. */
static bool
serve_one(struct cmd *c, const struct shm_observer_sh *o, unsigned type, struct words *in_vain)
{
    struct buf reply;
    int64_t begun_ns = clock_ns();
    struct resp_out out = {.buf = &reply, .version = 2};
    struct wait_letter head = {.number = o->id, .cell = wait_cell_of(o->state), .db = o->db};
    const struct shm_mail_address to = shm_mail_address(c->engine->region, o->slot);
    bool for_group = o->state & WAIT_FOR_GROUP,
         fits = (o->state & ((1u << WAIT_TYPE_BITS) - 1)) == type;
    if (!fits && !for_group)
        return false;
    buf_init(&reply);
    /* since Redis 7.2 the command runs then, too, and says itself that the stream is gone */
    bool rewords = for_group && !redis_is(c->engine, REDIS_7_2), lost = !fits && rewords;
    bool served = lost || run_or_skip(c, o, in_vain, &out, &head.popped);
    if (lost)
        resp_out_error(&out, "UNBLOCKED the stream key no longer exists");
    else if (rewords)
        reword(&out);
    head.ns = (uint64_t)(clock_ns() - begun_ns);
    if (buf_failed(&reply))
        c->tx->want = SHM_WANT_HEAP;
    else if (served)
        wait_send(c->engine, to, &head, buf_head(&reply), buf_pending(&reply));
    buf_destroy(&reply);
    return served;
}

/* ---- a transaction that changed several keys of one command ---- */

/* The same client's wait for another key that has changed, the first that its command named behind
 * `after` and before `o`. NULL: there is none, or it is too far away. */
static const struct shm_observer_sh *
named_before(struct cmd *c, const struct shm_observer_sh *o, int after, struct ready_key *at)
{
    const struct exec_state *x = &c->engine->exec;
    const struct shm_region *r = c->engine->region;
    const struct shm_observer_sh *first = NULL, *p;
    unsigned looked = 0;
    for (unsigned i = 0; i < x->ready_count; i++) {
        const struct ready_key *k = &x->ready[i];
        p = shm_observe_next(r, k->shard, k->db, k->position, NULL);
        while (p && looked++ < LOOKED_THROUGH && (p->slot != o->slot || p->id != o->id))
            p = shm_observe_next(r, k->shard, k->db, k->position, p);
        if (!p || looked > LOOKED_THROUGH || (int)wait_named(p->state) <= after ||
            wait_named(p->state) >= wait_named(first ? first->state : o->state))
            continue;
        first = p;
        *at = *k;
    }
    return first;
}

/* Since Redis 7.2 a command that waited looks at its keys in the order in which it names them, and
 * not in that in which the transaction has changed them. False: no earlier key has anything. */
static bool
serve_from_earlier(struct cmd *c, const struct shm_observer_sh *o)
{
    const struct shm_observer_sh *p;
    struct ready_key k;
    struct words in_vain = {0};
    bool served = false;
    int after = -1;
    if (c->engine->exec.ready_count < 2 || wait_named(o->state) == 0 ||
        !redis_is(c->engine, REDIS_7_2))
        return false;
    while (!served && c->tx->want == SHM_WANT_NOTHING && (p = named_before(c, o, after, &k))) {
        unsigned type = type_of(c, &k);
        served = type != NO_TYPE && serve_one(c, p, type, &in_vain);
        after = (int)wait_named(p->state);
    }
    free_words(&in_vain);
    return served;
}

/* ---- all that wait ---- */

/* Clients in the order in which they came, as long as there is something for them. */
static void
serve_key(struct cmd *c, const struct ready_key *k)
{
    const struct shm_region *r = c->engine->region;
    struct shm_observer_sh *o = shm_observe_next(r, k->shard, k->db, k->position, NULL), *next;
    unsigned type = type_of(c, k);
    struct words in_vain = {0};
    bool there = type != NO_TYPE, more = true;
    for (; o && more && c->tx->want == SHM_WANT_NOTHING; o = next) {
        next = shm_observe_next(r, k->shard, k->db, k->position, o);
        if (o->kind != SHM_OBSERVER_WAITS ||
            (k->wait && (o->id != k->wait || o->slot != c->engine->slot)))
            continue;
        if (still_waits(c->engine, o)) {
            if (!serve_from_earlier(c, o) && !serve_one(c, o, type, &in_vain))
                continue;
            free_words(&in_vain);
            type = type_of(c, k);
            more = !there || type != NO_TYPE;
        }
        if (c->tx->want == SHM_WANT_NOTHING)
            shm_observe_remove(c->tx, k->shard, o);
        cmd_progress(c);
    }
    free_words(&in_vain);
}

void
serve_noted(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    struct exec_keys outer = exec_keys_enter(x); /* are c's, who may look at them again */
    if (channels_enter(c->engine))
        for (unsigned i = 0; i < x->ready_count && c->tx->want == SHM_WANT_NOTHING; i++) {
            const struct ready_key k = x->ready[i]; /* the list may grow, and move */
            serve_key(c, &k);
        }
    x->ready_count = 0;
    exec_keys_leave(x, outer);
}
