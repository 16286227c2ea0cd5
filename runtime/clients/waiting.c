/* waiting.c - blocks and unblocks this worker's clients (see waiting.h).
 *
 * watch/wait.h has what other processes see of a wait.
 */
#include "runtime/clients/waiting.h"

#include <stdarg.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/call/command_table.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/observing.h"
#include "runtime/clients/undelivered.h"
#include "runtime/clients/blocked_stats.h"
#include "runtime/connections/conn_table.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/own_write.h"
#include "runtime/exec/write_hold.h"
#include "runtime/long/exec_offload.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/stats.h"
#include "runtime/watch/serve.h"
#include "runtime/watch/wait.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_crash.h"

#define HINTS 1021u /* keys for which restore_place remembers an observer */

/* A client's own part: session->waiting. */
struct waiting {
    struct observing *keys; /* NULL: it waits for time alone */
    uint64_t number;        /* that of its observers */
    uint32_t cell;
    bool is_resumed; /* it began to wait with an earlier worker */
    int64_t start_ns, timeout_ms;
    int64_t look_ms, every_ms; /* until the next check of its keys, and between checks; 0: none */
    struct blocked_stats *request;
    waiting_reply_fn *reply; /* replies at the timeout; NULL: a null reply */
    struct buf pins;         /* each a struct pin, and then its bytes */
};

struct pin {
    int arg;
    size_t len;
};

/* ---- beginning ------------------------------------------------------------------------------- */

/* A cell that no client of this worker has; WAIT_MOST: none. */
static unsigned
find_free_cell(struct engine *e)
{
    struct exec_state *x = &e->exec;
    if (!x->waiters && shm_back(e->region, wait_cell(e, e->slot, 0), WAIT_MOST * sizeof(uint64_t)))
        x->waiters = calloc(WAIT_MOST, sizeof(struct session *));
    for (unsigned i = 0; x->waiters && i < WAIT_MOST; i++) {
        unsigned cell = x->next_cell++ % WAIT_MOST;
        if (!x->waiters[cell])
            return cell;
    }
    return WAIT_MOST;
}

static void
refuse_to_block(struct cmd *c)
{
    cmd_error(c, "ERR cannot block: this worker has too many blocked clients or is out of memory");
}

/* Others can serve the client from the commit on, before its worker has saved the wait. A successor
 * then needs the wait's name to know whose reply it finds in the mailbox. */
static void
save_wait_name(const struct cmd *c)
{
    const struct conn_mark *m = &conn_mark;
    if (m->out != c->out->buf)
        return;
    struct conn_session_sh *saved = conn_table_session((int)m->fd, atomic_load(&m->conn->session));
    saved->marks |= CONN_WILL_WAIT;
    SHM_POINT();
    __atomic_store_n(&saved->wait, waiting_name(c->session), __ATOMIC_RELEASE);
    SHM_POINT();
}

/* If the client was blocked on this request when its last worker ended, that wait continues. */
static void
set_start(const struct cmd *c, struct waiting *w)
{
    const struct conn_mark *m = &conn_mark;
    w->start_ns = clock_ns();
    if (m->out != c->out->buf)
        return;
    const struct conn_session_sh *saved = conn_table_session(
        (int)m->fd, atomic_load(&m->conn->session));
    w->is_resumed = (saved->marks & CONN_HAS_START) && (uint32_t)saved->place == m->done;
    if (!w->is_resumed)
        return;
    int64_t waited_ms = (w->start_ns - saved->start_ns) / 1000000;
    w->start_ns = saved->start_ns;
    if (w->timeout_ms > 0)
        w->timeout_ms = w->timeout_ms > waited_ms ? w->timeout_ms - waited_ms : 1;
}

bool
waiting_begin(struct cmd *c, int64_t timeout_ms)
{
    struct exec_state *x = &c->engine->exec;
    struct session *s = c->session;
    if (c->inside || c->tx->bare) {
        c->found_nothing = true;
        return false;
    }
    if (c->nkeys > 0 && exec_offload_back(c))
        return true;
    if (!c->tx->active && c->nkeys > 0) { /* writing observers needs a transaction */
        c->changes_after_all = true;
        return true;
    }
    unsigned cell = find_free_cell(c->engine);
    struct waiting *w = cell < WAIT_MOST ? calloc(1, sizeof *w) : NULL;
    struct blocked_stats *request = w ? blocked_stats_begin(c) : NULL;
    if (!request) {
        free(w);
        refuse_to_block(c);
        return true;
    }
    *w = (struct waiting){
        .cell = cell, .timeout_ms = timeout_ms, .number = ++x->observers, .request = request};
    *(volatile uint64_t *)wait_cell(c->engine, c->engine->slot, cell) = wait_word(
        w->number, WAIT_LASTS);
    x->waiters[cell] = s;
    s->waiting = w;
    s->flags |= SESSION_WAITS;
    set_start(c, w);
    save_wait_name(c);
    return true;
}

void
waiting_ends_with(struct session *s, waiting_reply_fn *reply)
{
    s->waiting->reply = reply;
}

/* Writes the command in the form that an observer stores. */
static void
put_observer_command(struct buf *b, const struct cmd_words *words, int resp)
{
    const struct wait_what head = {.argc = (uint32_t)words->n, .resp = (uint32_t)resp};
    buf_append(b, &head, sizeof head);
    for (int i = 0; i < words->n; i++) {
        uint64_t len = words->arg[i].len;
        buf_append(b, &len, sizeof len);
        buf_append(b, words->arg[i].data, len);
    }
}

/* How often a load has wiped the shards, with their observers. */
static _Atomic uint64_t *
wipes_of(const struct engine *e)
{
    return part_shared(e->control, PART_waiting);
}

/* Moves the new observer of a resumed wait to its old place in the key's queue. A worker resumes
 * its clients in order, so the search starts at the one before: else the time would grow with the
 * square of their number. That observer stays where it is as long as its wait lasts and nothing is
 * wiped. */
static void
restore_place(struct engine *e, const struct waiting *w, const struct observed_key *key)
{
    static struct hint {
        struct shm_observer_sh *observer;
        uint64_t position, wait, wipes;
    } hints[HINTS];
    struct hint *h = &hints[key->position % HINTS];
    uint64_t wipes = atomic_load(wipes_of(e));
    bool holds = h->position == key->position && h->wipes == wipes &&
        waiting_in_cell(e, e->slot, h->wait % WAIT_MOST) == h->wait;
    struct shm_observer_sh *o = shm_observe_sort_last(&e->tx,
        shm_region_shard(e->region, key->position), key->position, wait_start_ns,
        holds ? h->observer : NULL);
    *h = (struct hint){o, key->position, wait_name(w->number, w->cell), wipes};
}

void
waiting_for(struct cmd *c, unsigned k, enum shm_type type, const char *format, ...)
{
    struct engine *e = c->engine;
    struct waiting *w = c->session->waiting;
    struct cmd_words words;
    struct buf what;
    va_list ap;
    xassert(type < 1u << WAIT_TYPE_BITS); /* an observer's state has no room for later types */
    if (!c->tx->active || !w || c->tx->want != SHM_WANT_NOTHING)
        return;
    if (!observing_make_room(e, &w->keys, SHM_OBSERVER_WAITS)) {
        c->tx->want = SHM_WANT_HEAP;
        return;
    }
    va_start(ap, format);
    cmd_words(&words, format, ap);
    va_end(ap);
    buf_init(&what);
    put_observer_command(&what, &words, c->session->resp);
    buf_append(&what, &w->start_ns, sizeof w->start_ns);
    const struct observed_key key = {.position = c->keys[k].position, .db = c->db};
    bool for_group = type == SHM_TYPE_STREAM && (c->row->flags & CMD_WRITE); /* XREADGROUP */
    uint32_t named = w->keys->count < WAIT_NAMED_MAX ? w->keys->count : WAIT_NAMED_MAX;
    uint32_t state = named << WAIT_NAMED_SHIFT | w->cell << WAIT_CELL_SHIFT |
        (for_group ? WAIT_FOR_GROUP : 0) | type;
    w->keys->id = w->number;
    w->keys->key[w->keys->count++] = key;
    if (buf_failed(&what))
        c->tx->want = SHM_WANT_HEAP;
    else if (observing_add(e, w->keys, &key, state, buf_head(&what), buf_pending(&what)) &&
        w->is_resumed)
        restore_place(e, w, &key);
    buf_destroy(&what);
}

void
waiting_pin(struct cmd *c, int arg, const char *bytes, size_t n)
{
    struct waiting *w = c->session->waiting;
    const struct pin pin = {.arg = arg, .len = n};
    if (!c->tx->active || !w)
        return;
    buf_append(&w->pins, &pin, sizeof pin);
    buf_append(&w->pins, bytes, n);
    if (buf_failed(&w->pins))
        c->tx->want = SHM_WANT_HEAP;
}

void
waiting_write_request(
    const struct session *s, int argc, const struct resp_arg *argv, struct resp_out *out)
{
    const struct buf *pins = &s->waiting->pins;
    size_t at = 0;
    resp_out_array(out, (uint64_t)argc);
    for (int i = 0; i < argc; i++) {
        struct pin pin = {.arg = -1};
        if (at < pins->len)
            memcpy(&pin, pins->data + at, sizeof pin);
        if (pin.arg == i) {
            resp_out_bulk(out, pins->data + at + sizeof pin, pin.len);
            at += sizeof pin + pin.len;
        } else {
            resp_out_bulk(out, argv[i].data, argv[i].len);
        }
    }
    xassert(at == pins->len);
}

/* ---- looking again --------------------------------------------------------------------------- */

#define LOOK_LEAST_MS 10
#define LOOK_MOST_MS 1000
#define LOOK_PATIENCE_US 1000u /* for each lock; the next look comes anyway */

static int64_t
clamp_look_ms(int64_t ms)
{
    return ms < LOOK_LEAST_MS ? LOOK_LEAST_MS : ms > LOOK_MOST_MS ? LOOK_MOST_MS : ms;
}

void
waiting_looks_again(struct cmd *c, int64_t first_ms, int64_t every_ms)
{
    struct waiting *w = c->session->waiting;
    int64_t every = clamp_look_ms(every_ms), first = first_ms < 0 ? every : first_ms + 1;
    if (!w || !c->tx->active)
        return;
    w->every_ms = w->every_ms && w->every_ms < every ? w->every_ms : every;
    w->look_ms = w->look_ms && w->look_ms < first ? w->look_ms : first;
}

int64_t
waiting_next_look_ms(const struct session *s)
{
    return s->waiting ? s->waiting->look_ms : 0;
}

/* Runs only this client's command again. If each client ran the commands of all, the work would
 * grow with the square of their number. */
void
waiting_look(struct engine *e, struct session *s)
{
    const struct observing *keys = s->waiting->keys;
    uint64_t set[EXEC_SHARD_WORDS] = {0};
    uint16_t shards[SHM_SHARDS_MAX];
    struct cmd c;
    unsigned n = 0;
    s->waiting->look_ms = s->waiting->every_ms;
    if (!keys || write_hold_is_on(e))
        return;
    observing_add_shards(e, keys, set);
    for (unsigned shard = 0; shard < e->region->nshards; shard++)
        if (set[shard / 64] >> (shard % 64) & 1)
            shards[n++] = (uint16_t)shard;
    if (!own_write_begin(&c, e, shards, n, LOOK_PATIENCE_US))
        return;
    for (unsigned i = 0; i < keys->count; i++)
        serve_note_recheck(e, shm_region_shard(e->region, keys->key[i].position), keys->key[i].db,
            keys->key[i].position, keys->id);
    own_write_commit(&c);
}

/* ---- the end, at the client's worker --------------------------------------------------------- */

/* Frees the cell, so that no writer serves the client any more. */
static struct observing *
free_wait(struct engine *e, struct session *s)
{
    struct waiting *w = s->waiting;
    struct observing *keys = w->keys;
    *(volatile uint64_t *)wait_cell(e, e->slot, w->cell) = 0;
    e->exec.waiters[w->cell] = NULL;
    blocked_stats_free(w->request);
    buf_destroy(&w->pins);
    free(w);
    s->waiting = NULL;
    s->flags &= ~(uint64_t)SESSION_WAITS;
    return keys;
}

/* The transaction was undone: the client does not wait. */
static void
on_transaction_undone(struct cmd *c)
{
    if (c->session && c->session->waiting)
        free(free_wait(c->engine, c->session));
}

/* Claims the wait for this worker, unless a writer has served it. A writer holds the lock from
 * reading the cell to the end of its transaction. */
static bool
claim_wait(struct engine *e, const struct waiting *w)
{
    volatile uint64_t *cell = wait_cell(e, e->slot, w->cell);
    channels_lock(e);
    bool mine = *cell == wait_word(w->number, WAIT_LASTS);
    if (mine)
        *cell = 0;
    channels_unlock(e);
    return mine;
}

/* The client gets what it waited for; an error counts as one of its command. */
static void
resume_with_reply(struct engine *e, struct session *s, const char *reply, size_t n)
{
    if (n > 0 && reply[0] == '-') {
        stats_error(e, reply + 1, n - 1, false);
        stats_failed(e, stats_id(command_find_row(s->last_command, strlen(s->last_command))));
        e->exec.errors++;
    }
    e->hooks.resume(e->hooks.arg, s, reply, n);
}

/* Ends the wait without data. */
static void
end_unserved(struct engine *e, struct session *s, const char *error)
{
    struct buf b;
    struct resp_out out = {.buf = &b, .version = s->resp};
    waiting_reply_fn *reply = s->waiting->reply;
    struct observing *keys = free_wait(e, s);
    buf_init(&b);
    if (error)
        resp_out_error(&out, error);
    else if (reply)
        reply(e, s, &out);
    else
        resp_out_null_array(&out);
    observing_end(e, keys);
    resume_with_reply(e, s, buf_head(&b), buf_pending(&b));
    buf_destroy(&b);
}

bool
waiting_time_out(struct engine *e, struct session *s)
{
    if (!claim_wait(e, s->waiting))
        return false;
    end_unserved(e, s, NULL);
    return true;
}

void
waiting_close_all(struct engine *e, const char *error)
{
    for (unsigned i = 0; e->exec.waiters && i < WAIT_MOST; i++) {
        struct session *s = e->exec.waiters[i];
        if (!s ||
            !claim_wait(e, s->waiting)) /* the reply of one that is served now is on its way */
            continue;
        s->flags |= SESSION_CLOSE_AFTER_REPLY;
        end_unserved(e, s, error);
    }
}

void
waiting_judge(struct engine *e, waiting_judge_fn *fn)
{
    char error[WAITING_ERROR_MAX];
    for (unsigned i = 0; e->exec.waiters && i < WAIT_MOST; i++) {
        struct session *s = e->exec.waiters[i];
        const struct observing *keys = s ? s->waiting->keys : NULL;
        if (keys && keys->count > 0 && fn(e, s, keys->key[0].position, error) &&
            claim_wait(e, s->waiting))
            end_unserved(e, s, error);
    }
}

static bool
is_forbidden(struct engine *e, struct session *s, uint64_t position, char error[WAITING_ERROR_MAX])
{
    _Static_assert(ACL_PERMIT_ERROR_MAX <= WAITING_ERROR_MAX, "room for the error");
    const struct blocked_stats *request = s->waiting->request;
    (void)position;
    const struct command_request q = {
        request->row, request->argc, request->argv, s->db, e->region->databases};
    return !acl_permit_request(e, s, &q, error);
}

void
waiting_check_rights(struct engine *e)
{
    waiting_judge(e, is_forbidden);
}

void
waiting_leave(struct engine *e, struct session *s)
{
    if (!s->waiting)
        return;
    claim_wait(e, s->waiting); /* if it was served, the mail finds no client */
    observing_end(e, free_wait(e, s));
}

/* It takes no lock, because the caller may be in a transaction. If a writer serves the client at
 * this moment, the client's worker puts the data back. */
void
waiting_kill(struct engine *e, unsigned worker, uint64_t wait)
{
    uint64_t waits = wait_word(wait / WAIT_MOST, WAIT_LASTS);
    uint64_t gone = wait_word(wait / WAIT_MOST, WAIT_GONE);
    if (wait != 0)
        __atomic_compare_exchange_n(wait_cell(e, worker, wait % WAIT_MOST), &waits, gone, false,
            __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

int64_t
waiting_start_ns(const struct session *s)
{
    return s->waiting->start_ns;
}

int64_t
waiting_timeout_ms(const struct session *s)
{
    return s->waiting->timeout_ms;
}

uint64_t
waiting_name(const struct session *s)
{
    return s->waiting ? wait_name(s->waiting->number, s->waiting->cell) : 0;
}

/* The client was connected when it was served, but this worker may have been busy since. */
bool
waiting_has_gone(const struct session *s)
{
    return clients_killed(s) || fd_peer_has_closed(s->fd);
}

uint64_t
waiting_name_in_message(const char *bytes, bool *comes_back)
{
    struct wait_message head;
    memcpy(&head, bytes, sizeof head);
    *comes_back = head.popped != CMD_POPPED_NOTHING;
    return wait_name(head.number, head.cell);
}

/* The client that this message is for; NULL: it has left. */
static struct session *
receiver_of(const struct engine *e, const struct wait_message *head)
{
    struct session *s = e->exec.waiters ? e->exec.waiters[head->cell] : NULL;
    return s && s->waiting->number == head->number ? s : NULL;
}

static bool
has_left(const struct engine *e, const struct wait_message *head)
{
    const struct session *s = receiver_of(e, head);
    return !s || (!head->unblocked && waiting_has_gone(s));
}

bool
waiting_must_put_back(const struct engine *e, const char *bytes)
{
    struct wait_message head;
    memcpy(&head, bytes, sizeof head);
    return head.popped != CMD_POPPED_NOTHING && head.popped != CMD_POPPED_IS_BACK &&
        has_left(e, &head);
}

void
waiting_take_back(struct engine *e, const char *bytes, size_t len, uint64_t place)
{
    struct wait_message head;
    memcpy(&head, bytes, sizeof head);
    undelivered_keep(e, head.popped, head.db, place, bytes + sizeof head, len - sizeof head);
}

static void
deliver_reply(struct engine *e, const char *bytes, size_t len, bool gone)
{
    struct wait_message head;
    memcpy(&head, bytes, sizeof head);
    struct session *s = receiver_of(e, &head);
    if (gone)
        waiting_take_back(e, bytes, len, 0);
    if (!s)
        return;
    if (!gone)
        blocked_stats_end(e, s, s->waiting->request, head.ns);
    if (head.unblocked) {
        char error[WAITING_ERROR_MAX] = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
        if (head.unblocked == WAIT_UNBLOCKED_KEY_LEFT)
            e->exec.cluster->redirect(e, s, s->waiting->keys->key[0].position, error, sizeof error);
        end_unserved(e, s, head.unblocked == WAIT_UNBLOCKED_TIMEOUT ? NULL : error);
        return;
    }
    observing_end(e, free_wait(e, s));
    if (gone) {
        s->end = SESSION_END_LOGGED; /* it left or was killed: the log has no line for that */
        s->flags |= SESSION_CLOSE_NOW;
    }
    s->popped = gone ? CMD_POPPED_NOTHING : (uint8_t)head.popped;
    s->popped_db = head.db;
    resume_with_reply(e, s, bytes + sizeof head, gone ? 0 : len - sizeof head);
}

bool
waiting_deliver_if_there(struct engine *e, const char *bytes, size_t len)
{
    struct wait_message head;
    memcpy(&head, bytes, sizeof head);
    if (has_left(e, &head))
        return false;
    deliver_reply(e, bytes, len, false);
    return true;
}

void
waiting_deliver(struct engine *e, const char *bytes, size_t len)
{
    if (!waiting_deliver_if_there(e, bytes, len))
        deliver_reply(e, bytes, len, true);
}

void
waiting_inherit(struct engine *e)
{
    e->exec.observers = (uint64_t)(e->tx.generation & 0xffff)
        << 32; /* unlike the predecessor's, whose sockets may close later */
    channels_lock(e);
    shm_back_clear(e->region, wait_cell(e, e->slot, 0), WAIT_MOST * sizeof(uint64_t));
    channels_unlock(e);
}

/* The commit looks at all keys of the database that clients wait for. */
static bool
db_flushed(struct engine *e, unsigned shard, unsigned db)
{
    if (shard == PART_ALL) /* a wipe leaves no observers */
        atomic_fetch_add(wipes_of(e), 1);
    else if (shm_observe_any(e->region, shard))
        serve_note_all(e, shard, db);
    return true;
}

static bool
dbs_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    return db_flushed(c->engine, shard, a) && db_flushed(c->engine, shard, b);
}

const struct part part_waiting = {.name = "waiting",
    .shared = sizeof(uint64_t),
    .each = WAIT_MOST * sizeof(uint64_t),
    .each_later = {0, WAIT_MOST * sizeof(uint64_t)},
    .inherit = waiting_inherit,
    .undone = on_transaction_undone,
    .db_flushed = db_flushed,
    .dbs_swapped = dbs_swapped};

/* ---- CLIENT UNBLOCK -------------------------------------------------------------------------- */

bool
waiting_unblock(struct cmd *c, unsigned worker, uint64_t wait, bool error)
{
    struct engine *e = c->engine;
    const struct wait_message head = {.number = wait / WAIT_MOST,
        .cell = (uint32_t)(wait % WAIT_MOST),
        .unblocked = error ? WAIT_UNBLOCKED_ERROR : WAIT_UNBLOCKED_TIMEOUT};
    if ((!c->tx->active && !shm_tx_begin(c->tx)) || !channels_enter(e) ||
        *wait_cell(e, worker, head.cell) != wait_word(head.number, WAIT_LASTS))
        return false;
    wait_send(e, shm_mail_address(e->region, worker), &head, NULL, 0);
    return true;
}

uint64_t
waiting_in_cell(const struct engine *e, unsigned worker, unsigned cell)
{
    uint64_t word = *(volatile uint64_t *)wait_cell(e, worker, cell),
             number = word >> WAIT_STATE_BITS;
    return word == wait_word(number, WAIT_LASTS) ? wait_name(number, cell) : 0;
}
