/* serve.c - see serve.h. */
#include "runtime/watch/serve.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "runtime/call/command_table.h"
#include "runtime/config/redis_version.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/keyspace.h"
#include "runtime/pubsub/channels.h"
#include "runtime/watch/hangup.h"
#include "runtime/watch/ready.h"
#include "runtime/watch/wait.h"
#include "runtime/watch/wait_words.h"
#include "shm/shm_proc.h"

#define LOOKED_BACK 8u /* for the same key, which one command may change often */

bool
serve_may_gain(const char *event)
{
    static const char *const in_vain[] = {"expire", "persist", "xtrim", "xdel"};
    for (size_t i = 0; event && i < sizeof in_vain / sizeof *in_vain; i++)
        if (strcmp(event, in_vain[i]) == 0)
            return false;
    return true;
}

static void
add_ready_key(struct engine *e, const struct ready_key *k)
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
    add_ready_key(e, &(struct ready_key){.position = position, .shard = shard, .db = db});
}

void
serve_note_recheck(struct engine *e, unsigned shard, unsigned db, uint64_t position, uint64_t wait)
{
    add_ready_key(
        e, &(struct ready_key){.position = position, .shard = shard, .db = db, .wait = wait});
}

void
serve_note_group(struct cmd *c)
{
    xassert(c->nkeys == 1);
    if (shm_observe_any(c->engine->region, c->keys[0].shard))
        serve_note(c->engine, c->keys[0].shard, c->db, c->keys[0].position);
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
type_of_key(struct cmd *c, const struct ready_key *k)
{
    unsigned type;
    bool there = keyspace_at(c, k->shard, k->db, k->position, &type) == KEYSPACE_THERE;
    return there ? type : NO_TYPE;
}

/* One round of serving, before a commit. */
struct serving {
    struct cmd *cmd;
    struct ready ready;
    /* The last XREADGROUP that has found nothing at the present key. Hundreds of consumers may wait
     * for a group, and each new entry would run the commands of all. */
    struct wait_words in_vain;
    bool is_asked[SHM_SLOTS_MAX]; /* hangup_poll has run for this worker */
};

/* Takes the shards of its keys. False: the whole transaction runs again with them.
 *
 * A late shard needs a current clock (exec_tx.h). The outer command has ended, so its clock may
 * advance. Else a long transaction would run again for the destination of each BLMOVE. */
static bool
reach_keys(struct cmd *outer, struct cmd *c)
{
    bool all = true;
    for (unsigned i = 0; i < c->nkeys; i++) {
        const unsigned shard = c->keys[i].shard;
        if (!shm_tx_holds(c->tx, shard) && shm_tx_try_enter(c->tx, shard))
            c->time_ms = outer->time_ms = c->engine->exec.wall_ms = cmd_read_clock(c->engine);
        all &= exec_tx_reach_shard(c, shard);
    }
    return all;
}

/* Runs the client's command. False: it has found nothing again, or the transaction has failed
 * (tx->want). */
static bool
run_blocked_command(struct cmd *outer, const struct shm_observer_sh *o, const struct wait_words *w,
    struct resp_out *out, uint32_t *popped)
{
    struct session client = {
        .id = outer->session ? outer->session->id : 0, /* to caches it is the writer's change */
        .resp = (int)w->head.resp,
        .db = o->db,
        .flags = SESSION_AUTHENTICATED};
    struct cmd c = {.row = command_find_row(w->argv[0].data, w->argv[0].len),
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
    else if (reach_keys(outer, &c))
        c.row->run(&c);
    if (c.tx->want == SHM_WANT_NOTHING)
        exec_tx_effect(&c);
    outer->dirty += c.dirty;
    /* XREAD takes nothing away, so a successor may ask it again if the reply gets lost */
    *popped = c.row->flags & CMD_WRITE ? c.popped : CMD_POPPED_IS_BACK;
    return !c.found_nothing && c.tx->want == SHM_WANT_NOTHING;
}

/* The same for n waits of one client, unless it is known to find nothing. Only a reader of streams
 * has several. */
static bool
run_or_skip(struct serving *s, const struct shm_observer_sh *const *wait, size_t n,
    struct resp_out *out, uint32_t *popped)
{
    const struct shm_region *r = s->cmd->engine->region;
    struct wait_words w;
    bool for_group = wait[0]->state & WAIT_FOR_GROUP, served = false;
    if (!(n > 1 ? wait_words_join_streams(r, wait, n, &w) : wait_words_read(r, wait[0], &w)))
        s->cmd->tx->want = SHM_WANT_HEAP;
    else if (!for_group || !wait_words_ask_the_same(&s->in_vain, &w))
        served = run_blocked_command(s->cmd, wait[0], &w, out, popped);
    if (served || for_group)
        wait_words_free(&s->in_vain);
    if (served || !for_group)
        wait_words_free(&w);
    else
        s->in_vain = w;
    return served;
}

/* The first of the client's waits, up to `o`, whose key exists. */
static const struct shm_observer_sh *
first_with_key(struct cmd *c, const struct ready_client *client, const struct shm_observer_sh *o)
{
    const struct shm_observer_sh *const *end = client->wait + client->waits;
    for (const struct shm_observer_sh *const *p = client->wait; p < end && *p != o; p++) {
        const struct ready_key k = {.position = (*p)->position,
            .shard = shm_region_shard(c->engine->region, (*p)->position),
            .db = (*p)->db};
        if (type_of_key(c, &k) != NO_TYPE)
            return *p;
    }
    return o;
}

static unsigned
awaited_type(const struct shm_observer_sh *o)
{
    return o->state & ((1u << WAIT_TYPE_BITS) - 1);
}

/* Since Redis 7.2 a command that waited runs again as a whole: a pop takes from the first key that
 * it names, and a read gives all its streams. Only changed keys can have something. */
static bool
run_whole(
    struct serving *s, const struct shm_observer_sh *o, struct resp_out *out, uint32_t *popped)
{
    const bool reads = awaited_type(o) == SHM_TYPE_STREAM;
    if (!ready_has_several(&s->ready) || (!reads && wait_named(o->state) == 0) ||
        !redis_is(s->cmd->engine, REDIS_7_2))
        return run_or_skip(s, &o, 1, out, popped);
    struct ready_client *client = ready_client_of(&s->ready, s->cmd->engine->region, o);
    if (!client) {
        s->cmd->tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (!reads) {
        o = first_with_key(s->cmd, client, o);
        return run_or_skip(s, &o, 1, out, popped);
    }
    if (client->has_run) /* serving other clients adds nothing to its streams */
        return false;
    client->has_run = true;
    return run_or_skip(s, client->wait, client->waits, out, popped);
}

/* Before Redis 7.2, a blocked client got another error text when its consumer group was deleted. */
static void
reword_nogroup(struct resp_out *out)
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

/* Is the client still connected, and not served yet? Needs CHANNELS. */
static bool
still_waits(struct serving *s, const struct shm_observer_sh *o)
{
    struct engine *e = s->cmd->engine;
    if (o->slot >= e->control->workers) /* a killed server with more workers has left it */
        return false;
    const volatile uint64_t *cell = wait_cell(e, o->slot, wait_cell_of(o->state));
    const uint64_t waits = wait_word(o->id, WAIT_LASTS);
    if (!shm_observe_lives(e->region, o) || shm_proc_is_dead(e->region, o->slot) ||
        shm_mail_address(e->region, o->slot).generation == 0 || *cell != waits)
        return false;
    if (!s->is_asked[o->slot])
        hangup_poll(e, o->slot, note_gone);
    s->is_asked[o->slot] = true;
    return *cell == waits;
}

/* False: the client stays blocked. */
static bool
serve_one(struct serving *s, const struct shm_observer_sh *o, unsigned type)
{
    struct cmd *c = s->cmd;
    struct buf reply;
    int64_t begun_ns = clock_ns();
    struct resp_out out = {.buf = &reply, .version = 2};
    struct wait_message head = {.number = o->id, .cell = wait_cell_of(o->state), .db = o->db};
    const struct shm_mail_address to = shm_mail_address(c->engine->region, o->slot);
    bool for_group = o->state & WAIT_FOR_GROUP, fits = awaited_type(o) == type;
    if (type == NO_TYPE && exec_cluster_is_split(c->engine, o->position)) {
        head.unblocked = WAIT_UNBLOCKED_KEY_LEFT;
        wait_send(c->engine, to, &head, NULL, 0);
        return true;
    }
    buf_init(&reply);
    /* since Redis 7.2 the command runs then, too, and reports itself that the stream is gone */
    bool rewords = for_group && !redis_is(c->engine, REDIS_7_2), lost = !fits && rewords;
    bool served = lost || run_whole(s, o, &out, &head.popped);
    if (lost)
        resp_out_error(&out, "UNBLOCKED the stream key no longer exists");
    else if (rewords)
        reword_nogroup(&out);
    head.ns = (uint64_t)(clock_ns() - begun_ns);
    if (buf_failed(&reply))
        c->tx->want = SHM_WANT_HEAP;
    else if (served)
        wait_send(c->engine, to, &head, buf_head(&reply), buf_pending(&reply));
    buf_destroy(&reply);
    return served;
}

/* Moves the noted keys to the queue. Serving notes further ones. */
static bool
take_noted(struct serving *s)
{
    struct exec_state *x = &s->cmd->engine->exec;
    for (unsigned i = 0; i < x->ready_count && s->cmd->tx->want == SHM_WANT_NOTHING; i++)
        if (!ready_add(&s->ready, &x->ready[i]))
            s->cmd->tx->want = SHM_WANT_HEAP;
    x->ready_count = 0;
    return s->cmd->tx->want == SHM_WANT_NOTHING;
}

/* Serves the clients in the order in which they blocked, as long as the key has something for
 * them. */
static void
serve_key(struct serving *s, const struct ready_key *k)
{
    struct cmd *c = s->cmd;
    const struct shm_region *r = c->engine->region;
    struct shm_observer_sh *o = shm_observe_next(r, k->shard, k->db, k->position, NULL), *next;
    unsigned type = type_of_key(c, k);
    bool there = type != NO_TYPE, more = true;
    for (; o && more && c->tx->want == SHM_WANT_NOTHING; o = next) {
        next = shm_observe_next(r, k->shard, k->db, k->position, o);
        if (o->kind != SHM_OBSERVER_WAITS ||
            (k->wait && (o->id != k->wait || o->slot != c->engine->slot)) ||
            (awaited_type(o) != type && !(o->state & WAIT_FOR_GROUP)))
            continue;
        cmd_progress(c);
        if (still_waits(s, o)) {
            if (!serve_one(s, o, type))
                continue;
            take_noted(s); /* the next client may name a key that BLMOVE has just filled */
            type = type_of_key(c, k);
            more = !there || type != NO_TYPE;
        }
        if (c->tx->want == SHM_WANT_NOTHING)
            shm_observe_remove(c->tx, k->shard, o);
    }
    wait_words_free(&s->in_vain);
}

void
serve_noted(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    struct exec_keys outer = exec_keys_enter(x); /* c may use its keys again */
    struct serving s = {.cmd = c};
    const struct ready_key *k;
    if (channels_enter(c->engine))
        while (take_noted(&s) && (k = ready_next(&s.ready)))
            serve_key(&s, k);
    ready_close(&s.ready);
    x->ready_count = 0;
    exec_keys_leave(x, outer);
}
