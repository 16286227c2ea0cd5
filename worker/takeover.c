/* takeover.c - restores a dead worker's connections (see takeover.h).
 *
 * The worker first decides which connections it can continue, which also shows which shared buffers
 * are in use. Then it restores them.
 */
#include "worker/takeover.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "runtime/acl/acl_users.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/tcp_count.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/moving_clients.h"
#include "runtime/clients/saved_session.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/clients/tracking.h"
#include "runtime/clients/waiting.h"
#include "runtime/clients/watch.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/multi.h"
#include "runtime/server/report.h"
#include "runtime/server/part.h"
#include "runtime/server/persist.h"
#include "runtime/server/remote.h"
#include "runtime/server/restoring.h"
#include "shm/shm_crash.h"
#include "shm/shm_mail.h"
#include "worker/accept.h"
#include "worker/admission.h"
#include "worker/inbox.h"
#include "worker/moves.h"
#include "worker/progress.h"
#include "worker/tls13.h"
#include "worker/transit.h"
#include "worker/turn.h"

#define TRIES_MAX 4u   /* successors that may die during one takeover */
#define CRASHES_MAX 5u /* faults of the program within a while */
#define CRASHES_MS 10000
#define DEATHS_MAX 3u /* kills at one request; two may be chance */

/* The flags that a restored session keeps. */
#define KEPT_FLAGS                                                                                 \
    (SESSION_AUTHENTICATED | SESSION_CLOSE_AFTER_REPLY | SESSION_NO_EVICT | SESSION_NO_TOUCH |     \
        SESSION_REPLY_OFF | SESSION_REPLY_SKIP_NEXT | SESSION_REPLY_SKIP | SESSION_READONLY |      \
        SESSION_UNIX | SESSION_LOCAL | SESSION_TLS | SESSION_HEARS | SESSION_FILLS |               \
        SESSION_HANDS | SESSION_DEBUGS | SESSION_ROLLS_BACK)

struct takeover {
    struct worker *worker;
    bool none;    /* all connections must close */
    bool crashed; /* by a fault of the program, */
    int running;  /* when this connection's requests ran; -1: none did */
    unsigned on, busy, closed;
    int *queue; /* the descriptors to restore; NULL: no memory to sort them */
    unsigned queued;
    bool taken[CONN_BUFFERS];
};

/* ---- how far a connection is ----------------------------------------------------------------- */

static struct conn_session_sh *
session_of(int fd)
{
    return conn_table_session(fd, atomic_load(&conn_table_of(fd)->session));
}

/* Needs the connection's byte counts. */
static uint64_t
place_of(int fd)
{
    struct conn_sh *c = conn_table_of(fd);
    return conn_newest(
        atomic_load(&c->place), session_of(fd)->place, (uint32_t)atomic_load(&c->counted));
}

/* Is its client blocked? When a successor ran the command again, it may have found data at once.
 * Then the record has newer replies than the session. */
static bool
is_blocked(int fd)
{
    const struct conn_session_sh *s = session_of(fd);
    return (s->marks & CONN_WAITS) && place_of(fd) == s->place;
}

/* Gets the byte counts; the record then has them for both kinds of sockets. False: they are
 * unknown. */
static bool
count_socket_bytes(int fd, uint32_t *read, uint32_t *sent)
{
    struct conn_sh *c = conn_table_of(fd);
    uint64_t counted = atomic_load(&c->counted);
    if (!(session_of(fd)->flags & SESSION_UNIX)) {
        bool tls = session_of(fd)->flags & SESSION_TLS;
        if (!tcp_count(fd, read, sent) || (tls && !tls13_count(fd, read, sent)))
            return false;
        atomic_store(&c->counted, (uint64_t)*sent << 32 | *read);
        return true;
    }
    *read = (uint32_t)counted;
    *sent = (uint32_t)(counted >> 32);
    return counted != CONN_MOVES;
}

/* The journal notes the last requests that have committed. These notes may be newer than the
 * records. */
static void
apply_journal_notes(const struct heritage *h, unsigned slot)
{
    struct shm_journal_sh *j = shm_region_journal(h->region, slot);
    for (unsigned i = 0; i < 2; i++) {
        uint64_t note = atomic_load(&j->note[i].conn);
        int fd = (int)(uint32_t)note - 1;
        struct conn_sh *c = note ? conn_table_at(fd) : NULL;
        uint32_t owner = c ? atomic_load(&c->owner) : 0, read, sent;
        if ((uint32_t)note == CONN_NOTES_BACK && note >> 32 != atomic_load(&j->undone))
            inbox_note_back(h->region, slot, atomic_load(&j->note[i].place));
        if (note >> 32 == atomic_load(&j->undone) || conn_owner_state(owner) != CONN_OPEN ||
            conn_owner_slot(owner) != slot)
            continue;
        if (count_socket_bytes(fd, &read, &sent))
            atomic_store(
                &c->place, conn_newest(place_of(fd), atomic_load(&j->note[i].place), read));
        else
            session_of(fd)->ends = 1; /* the note is useless without counts */
        SHM_POINT();
    }
    for (unsigned i = 0; i < 2; i++)
        atomic_store(&j->note[i].conn, 0);
    SHM_POINT();
}

/* If an early reply (early_reply.h) was sent completely, its request has run. */
static void
apply_early_reply(unsigned slot)
{
    struct conn_slot_sh *s = &conn_table()->slot[slot];
    int fd = (int)atomic_load(&s->early_of) - 1;
    struct conn_sh *c = fd >= 0 ? conn_table_at(fd) : NULL;
    uint64_t place = atomic_load(&s->early);
    uint32_t owner = c ? atomic_load(&c->owner) : 0, read, sent;
    if (conn_owner_state(owner) == CONN_OPEN && conn_owner_slot(owner) == slot &&
        count_socket_bytes(fd, &read, &sent) && sent == (uint32_t)(place >> 32))
        atomic_store(&c->place, conn_newest(place_of(fd), place, read));
    SHM_POINT();
    atomic_store(&s->early_of, 0);
    SHM_POINT();
}

/* ---- half-delivered messages ---- */

/* Limits the end of the replies to `made`. */
static uint64_t
truncate_place(uint64_t place, uint32_t made)
{
    bool behind = (int32_t)((uint32_t)(place >> 32) - made) > 0;
    return behind ? (uint64_t)made << 32 | (uint32_t)place : place;
}

/* The dead worker pushed a message to clients, and did not take it from the mailbox. All clients
 * will get it again, so this removes it from their replies. None of it was sent. */
static void
truncate_half_delivered(const struct worker *w, unsigned slot)
{
    uint32_t letter = conn_message_id(shm_mail_front(w->heritage->region, slot)), read, sent;
    for (int fd = 0; fd <= conn_table_highest(); fd++) {
        struct conn_sh *c = conn_table_of(fd);
        uint32_t owner = atomic_load(&c->owner);
        uint64_t heard = atomic_load(&c->heard);
        if (heard >> 32 != letter || conn_owner_state(owner) != CONN_OPEN ||
            conn_owner_slot(owner) != slot)
            continue;
        if (!count_socket_bytes(fd, &read, &sent) || (int32_t)((uint32_t)heard - sent) < 0)
            continue; /* it closes, or message numbers have wrapped (32 GB) */
        atomic_store(&c->place, truncate_place(atomic_load(&c->place), (uint32_t)heard));
        SHM_POINT();
        session_of(fd)->place = truncate_place(session_of(fd)->place, (uint32_t)heard);
        SHM_POINT();
    }
}

/* takeover_count has counted this client. */
static void
uncount_client(struct worker *w)
{
    atomic_fetch_sub(&w->engine.control->slot[w->engine.slot].clients, 1);
}

/* ---- which connections can be restored ---- */

static bool
is_killed(int fd)
{
    return atomic_load(&conn_table_of(fd)->killed) == (uint32_t)session_of(fd)->id;
}

/* Is its request to blame for the death? */
static bool
caused_death(struct takeover *t, int fd, bool unfinished)
{
    struct conn_sh *c = conn_table_of(fd);
    uint32_t done = (uint32_t)place_of(fd), deaths = atomic_load(&c->deaths);
    if (t->crashed)
        return unfinished && (t->running == fd || t->running < 0); /* or in parsing its input */
    if (t->running != fd || !unfinished)
        return false;
    /* The master kills workers whose requests delay a shutdown. Those requests do not run again. */
    if (atomic_load(&t->worker->engine.control->persist.refuse_writes) & PERSIST_REFUSE_ENDING)
        return true;
    deaths = atomic_load(&c->died_at) == done ? deaths + 1 : 1;
    atomic_store(&c->died_at, done);
    atomic_store(&c->deaths, deaths);
    return deaths >= DEATHS_MAX;
}

/* Marks as in use the shared buffer that a word names. False: it does not hold these bytes. */
static bool
reserve_buffer(struct takeover *t, uint64_t word, uint32_t from, uint32_t to)
{
    struct buf b;
    if (from == to || transit_has(word))
        return true;
    if (!shared_buffers_find(&t->worker->pieces, word, from, to, &b))
        return false;
    t->taken[shared_buffers_number(word)] = true;
    return true;
}

/* The same for TLS records that were not decrypted, or not sent. */
static bool
reserve_tls_buffers(struct takeover *t, int fd)
{
    struct tls13_need need[2];
    tls13_needs(fd, need);
    return reserve_buffer(t, need[0].word, need[0].from, need[0].to) &&
        reserve_buffer(t, need[1].word, need[1].from, need[1].to);
}

static bool
can_restore(struct takeover *t, int fd)
{
    const struct conn_sh *c = conn_table_of(fd);
    const struct conn_session_sh *s = session_of(fd);
    uint32_t read, sent, once = atomic_load(&c->once);
    if (t->none || s->ends || is_killed(fd) || !count_socket_bytes(fd, &read, &sent))
        return false;
    uint64_t place = place_of(fd);
    uint32_t done = (uint32_t)place, made = (uint32_t)(place >> 32);
    bool unfinished = read != done || is_blocked(fd);
    if ((once && once - done - 1 < read - done) || caused_death(t, fd, unfinished))
        return false;
    if (s->text_buffer && s->text_buffer != TRANSIT)
        t->taken[(s->text_buffer - 1) % CONN_BUFFERS] = true;
    uint64_t out = atomic_load(&c->out);
    return reserve_buffer(t, atomic_load(&c->in), done, read) &&
        (progress_spill_covers(out, made) || reserve_buffer(t, out, sent, made)) &&
        (!(s->flags & SESSION_TLS) || reserve_tls_buffers(t, fd));
}

/* ---- sessions -------------------------------------------------------------------------------- */

/* MULTI queues the command, or it changes only the session. So it runs without the process's
 * transaction, which a slow script may be using (busy_script.h). */
static bool
run_command(struct conn *c, const struct resp_request *request)
{
    struct engine *e = &c->worker->engine;
    struct buf reply;
    struct resp_out out = {.buf = &reply, .version = 2};
    struct cmd cmd;
    if (exec_replay_open(&cmd, e, &c->session, request->argc, request->argv, &out) !=
        EXEC_REPLAY_READY)
        return false;
    if (multi_queues(&c->session, cmd.row))
        return multi_add(c->session.multi, cmd.row, request->argc, request->argv);
    buf_init(&reply);
    cmd.row->run(&cmd);
    bool ok = buf_pending(&reply) > 0 && buf_head(&reply)[0] != '-';
    buf_destroy(&reply);
    return ok;
}

/* Runs a request that restores a part of the session. */
static bool
run_saved(struct conn *c, const struct resp_request *request)
{
    struct engine *e = &c->worker->engine;
    enum saved_session_result taken = c->session.multi
        ? SAVED_SESSION_OTHER
        : saved_session_take(e, &c->session, request);
    if (taken != SAVED_SESSION_OTHER)
        return taken == SAVED_SESSION_TAKEN;
    struct exec_keys outer = exec_keys_enter(&e->exec); /* a script may be using it */
    bool ok = run_command(c, request);
    exec_keys_leave(&e->exec, outer);
    return ok;
}

/* Puts the blocked command back in front of the client's input. If the record cannot name that
 * input, the saved session still has the command. */
static bool
requeue_blocked_request(struct conn *c, const char *bytes, size_t n)
{
    struct buf next, old = c->in;
    buf_init(&next);
    shared_buffers_lend(&c->worker->pieces, &next);
    buf_append(&next, bytes, n);
    buf_append(&next, buf_pending(&old) ? buf_head(&old) : "", buf_pending(&old));
    if (buf_failed(&next)) {
        buf_destroy(&next);
        return false;
    }
    c->in = next;
    c->done -= (uint32_t)n;
    progress_input(c);
    buf_destroy(&old);
    return true;
}

/* asked: the last request is the one on which the client blocked, or still blocks. */
static bool
run_all_saved(struct conn *c, const char *bytes, size_t n, bool asked)
{
    const struct resp_limits limits = {.bulk_max = INT64_MAX};
    struct resp_parser parser;
    struct resp_request request;
    struct buf b;
    bool ok = true;
    buf_init(&b);
    buf_append(&b, bytes, n);
    resp_parser_init(&parser);
    while (ok && resp_parse(&parser, &b, &limits, &request) == RESP_PARSE_REQUEST) {
        if (!asked || request.bytes < buf_pending(&b))
            ok = run_saved(c, &request);
        else if (is_blocked(c->session.fd)) /* a client that has left must not get data */
            ok = !waiting_has_gone(&c->session) &&
                requeue_blocked_request(c, buf_head(&b), request.bytes);
        resp_parser_release(&parser, &b);
    }
    ok = ok && buf_pending(&b) == 0 && !buf_failed(&b);
    resp_parser_destroy(&parser);
    buf_destroy(&b);
    return ok;
}

/* The user may have been deleted since, and another one may have its name. */
static bool
restore_user(struct conn *c, const char *name, uint64_t number)
{
    struct engine *e = &c->worker->engine;
    struct acl_user *u = name[0] ? acl_users_take(e, name, strlen(name)) : NULL;
    if (name[0] && (!u || u->id != number)) {
        acl_users_drop(e, u);
        return false;
    }
    acl_users_become(e, &c->session, u);
    return true;
}

/* The user's rights may have changed since. */
static bool
may_keep_subscriptions(const struct conn *c)
{
    struct engine *e = &c->worker->engine;
    const struct session *s = &c->session;
    if (!session_listens(s))
        return true;
    struct acl_user *u = s->user ? acl_users_refer(s->user)
                                 : acl_users_take(e, ACL_DEFAULT, strlen(ACL_DEFAULT));
    bool may = u && parts_session_permitted(s, u);
    acl_users_drop(e, u);
    return may;
}

/* Reads the text that progress.c has written. */
static bool
restore_session_text(struct conn *c, struct conn_session_sh *s)
{
    const char *text = s->text;
    if (s->text_buffer) {
        uint64_t word = (uint64_t)s->text_buffer << 32;
        if (!transit_find(&c->worker->pieces, c->session.fd, CONN_TRANSIT_WORDS, word, 0, s->bytes,
                &c->words))
            return false;
        s->ends |= !c->words.lent;
        s->text_buffer = (uint32_t)(shared_buffers_word(&c->worker->pieces, &c->words, 0) >> 32);
        text = c->words.data;
    }
    const char *end = text + s->bytes, *name = text + strnlen(text, s->bytes) + 1;
    if (name >= end || !memchr(name, '\0', (size_t)(end - name)))
        return false;
    c->session.name = name[0] ? strdup(name) : NULL;
    const char *requests = name + strlen(name) + 1;
    return restore_user(c, text, s->user) && (!name[0] || c->session.name) &&
        run_all_saved(c, requests, (size_t)(end - requests), s->marks & CONN_WAITS);
}

/* Replies that may have waited for the disk or for replicas wait for all that was written so
 * far. */
static void
hold_again(struct conn *c)
{
    struct engine *e = &c->worker->engine;
    struct session *s = &c->session;
    uint64_t newest = atomic_load(&e->region->header->ticket) - 1;
    s->written = newest;
    if (buf_pending(&c->out) == 0)
        return;
    s->wrote = true;
    if (e->exec.log_always)
        s->durable = newest;
    /* also if this server is no longer a primary: then nothing confirms them */
    if (quorum_applies(e, s))
        session_await_quorum(s, newest);
    s->needs_setting = true; /* the client may have opted out only after some of them */
}

/* ---- restoring ---- */

/* Finds the connection's bytes where the dead worker had them. False: no memory for those that must
 * be copied. */
static bool
restore_buffers(struct conn *c, uint64_t place)
{
    struct shared_buffers *p = &c->worker->pieces;
    uint64_t counted = atomic_load(&c->record->counted);
    c->came = (uint32_t)counted;
    c->went = (uint32_t)(counted >> 32);
    c->done = (uint32_t)place;
    uint32_t made = (uint32_t)(place >> 32);
    uint64_t out = atomic_load(&c->record->out);
    if (out >> 32 == CONN_SPILLED && !progress_spill_load(c, made))
        return false;
    if (out >> 32 != CONN_SPILLED && made != c->went)
        shared_buffers_find(p, out, c->went, made, &c->out);
    if (c->came == c->done)
        return true;
    uint64_t in = atomic_load(&c->record->in);
    if (!transit_find(p, c->session.fd, CONN_TRANSIT_INPUT, in, c->done, c->came, &c->in))
        return false;
    progress_input(c);
    SHM_POINT();
    return true;
}

/* A commit after the saved session's place was EXEC's: in MULTI no other command runs. */
static bool
restore_transaction(struct conn *c, const struct conn_session_sh *s)
{
    struct engine *e = &c->worker->engine;
    if (c->session.multi && (int32_t)(c->done - (uint32_t)s->place) > 0) {
        multi_end(e, &c->session);
        watch_done(e, &c->session);
        return true;
    }
    if (c->session.multi)
        c->session.multi->aborted = s->marks & CONN_ABORTED;
    c->queued = c->session.multi ? c->session.multi->count : -1;
    return !(s->marks & CONN_WATCHES) || c->session.watch || watch_lost(e, &c->session);
}

static bool
restore_session(struct conn *c, struct conn_session_sh *s)
{
    c->queued = -1;
    c->wait = s->wait;
    c->session.db = s->db;
    c->session.resp = (int)s->resp;
    c->session.last_command = moving_clients_take_command(s);
    if (!restore_session_text(c, s) || !restore_transaction(c, s) ||
        !subscriptions_are_recorded(&c->session) || !may_keep_subscriptions(c))
        return false;
    if (c->session.next.once && c->done != (uint32_t)s->place) /* that request has run */
        memset(&c->session.next, 0, sizeof c->session.next);
    tracking_redirect_forget(&c->worker->engine, &c->session);
    hold_again(c);
    c->closing = s->flags & SESSION_CLOSE_AFTER_REPLY;
    clients_update(&c->worker->engine, &c->session);
    return true;
}

/* Has the connection brought bytes from another worker? */
static bool
in_transit(int fd)
{
    const struct conn_tls_sh *tls = conn_table_tls(fd);
    return transit_has(atomic_load(&conn_table_of(fd)->in)) ||
        session_of(fd)->text_buffer == TRANSIT ||
        ((session_of(fd)->flags & SESSION_TLS) && tls && transit_has(atomic_load(&tls->came)));
}

/* Frees those bytes before the connection closes, because its descriptor may be reused then. If
 * this process dies in between, its successor closes the connection. */
static void
drop_transit(int fd)
{
    session_of(fd)->ends = true;
    transit_end(fd);
}

/* Closes a connection that this process has not restored. */
static void
close_unrestored(struct takeover *t, int fd)
{
    session_of(fd)->ends = true; /* for the next successor, which would miss the copy */
    progress_spill_discard(fd);
    transit_end(fd);
    restoring_forget(t->worker->engine.control, session_of(fd)->id);
    conn_table_close(fd);
    uncount_client(t->worker);
    t->closed++;
}

static void
restore_connection(struct takeover *t, int fd)
{
    struct worker *w = t->worker;
    struct conn_session_sh *s = session_of(fd);
    bool travels = in_transit(fd);
    atomic_fetch_add(&w->engine.region->slots[w->engine.slot].progress, 1); /* many take long */
    uint32_t flags = s->flags & KEPT_FLAGS;
    if ((uint32_t)place_of(fd) != (uint32_t)s->place) /* it applied to one request */
        flags &= ~(uint32_t)SESSION_REPLY_SKIP;
    accept_await_room(w);
    struct conn *c = conn_resume(w, fd, flags, s->id, s->created_ms);
    if (!c) {
        close_unrestored(t, fd);
        return;
    }
    if (s->marks & CONN_PRIORITY)
        admission_give_priority(&w->engine, &c->session);
    atomic_store(&c->record->heard, 0); /* it was truncated, or is another mailbox's */
    /* The client is listed before its kill mark is read; pairs with clients_kill. */
    atomic_thread_fence(memory_order_seq_cst);
    if (is_killed(fd) || !restore_buffers(c, place_of(fd)) || !restore_session(c, s)) {
        if (travels)
            drop_transit(fd);
        progress_forbid_takeover(c);
        progress_spill_discard(fd);
        conn_close(c);
        t->closed++;
        return;
    }
    if (!conn_open_input(c)) {
        t->closed++;
        return;
    }
    SHM_POINT();
    if (travels)
        transit_end(fd);
    t->on++;
    t->busy += c->in.len > 0 || conn_unsent(c) > 0;
    if (c->in.len > 0 && !c->closing)
        turn_ready(c);
    else if (conn_unsent(c) > 0 || c->closing)
        turn_pushed(c);
}

bool
takeover_was_answered(unsigned slot, uint64_t wait, bool again)
{
    uint32_t read, sent;
    for (int fd = 0; fd <= conn_table_highest() && conn_table(); fd++) {
        uint32_t owner = atomic_load(&conn_table_of(fd)->owner);
        if (conn_owner_state(owner) == CONN_OPEN && conn_owner_slot(owner) == slot &&
            session_of(fd)->wait == wait) {
            count_socket_bytes(fd, &read, &sent);
            bool answered = !is_blocked(fd) && !(session_of(fd)->marks & CONN_WILL_WAIT);
            session_of(fd)->ends |= !answered && !again;
            return answered;
        }
    }
    return false;
}

unsigned
takeover_count(unsigned slot)
{
    unsigned n = 0;
    for (int fd = 0; fd <= conn_table_highest() && conn_table(); fd++) {
        uint32_t owner = atomic_load(&conn_table_of(fd)->owner);
        n += conn_owner_state(owner) == CONN_OPEN && conn_owner_slot(owner) == slot;
    }
    return n;
}

/* ---- all connections ---- */

/* The dead worker's own descriptors have no owner now, but requests that it sent to other servers
 * may still arrive there. */
static void
inherit_own_descriptors(unsigned slot)
{
    for (int fd = 0; fd <= conn_table_highest(); fd++) {
        uint32_t owner = atomic_load(&conn_table_of(fd)->owner);
        if (conn_owner_state(owner) == CONN_OWN && conn_owner_slot(owner) == slot)
            remote_inherit(fd);
    }
}

void
takeover_begin(struct worker *w, unsigned slot)
{
    struct conn_table_sh *t = conn_table();
    if (!t)
        return;
    conn_table_take(slot);
    w->shared = &t->slot[slot];
    shm_crash_arm(atomic_exchange(&w->shared->crash_asked, 0));
    shm_crash_at_work(atomic_load(&t->deaths_ms));
    panic_mark(&w->shared->crashed);
    w->inherits = shm_mail_inherit(w->heritage->region, slot);
    if (w->inherits)
        truncate_half_delivered(w, slot);
    apply_journal_notes(w->heritage, slot);
    apply_early_reply(slot);
    inherit_own_descriptors(slot);
}

/* A connection's input or state may be the cause of repeated crashes. */
static void
judge_death(struct takeover *t)
{
    struct conn_slot_sh *s = t->worker->shared;
    int64_t now = clock_ms();
    t->crashed = atomic_load(&s->crashed);
    t->running = (int)atomic_load(&s->running) - 1;
    t->none = atomic_fetch_add(&s->tries, 1) >= TRIES_MAX;
    if (!t->crashed) {
        atomic_store(&s->running, 0); /* so that the next successor does not count it again */
        return;
    }
    if (now - atomic_load(&s->crashes_ms) > CRASHES_MS) {
        atomic_store(&s->crashes_ms, now);
        atomic_store(&s->crashes, 0);
    }
    t->none |= atomic_fetch_add(&s->crashes, 1) >= CRASHES_MAX;
}

/* Calls fn for each descriptor in a state that is this slot's. */
static void
each_in_state(struct takeover *t, enum conn_state state,
    void (*fn)(struct takeover *t, int fd, uint32_t owner))
{
    unsigned slot = t->worker->engine.slot;
    for (int fd = 0; fd <= conn_table_highest(); fd++) {
        uint32_t owner = atomic_load(&conn_table_of(fd)->owner);
        if (conn_owner_state(owner) == state &&
            (conn_owner_slot(owner) == slot ||
                ((state == CONN_PASSED || state == CONN_MOVED) && conn_owner_to(owner) == slot)))
            fn(t, fd, owner);
    }
}

static void
close_unless_restorable(struct takeover *t, int fd, uint32_t owner)
{
    (void)owner;
    if (!can_restore(t, fd))
        close_unrestored(t, fd);
}

/* When its client began to wait. Other clients come after all that wait. */
static int64_t
wait_start_of(int fd)
{
    const struct conn_session_sh *s = session_of(fd);
    return !is_blocked(fd) ? INT64_MAX : s->marks & CONN_HAS_START ? s->start_ns : 0;
}

static int
by_wait_start(const void *a, const void *b)
{
    int one = *(const int *)a, other = *(const int *)b;
    int64_t x = wait_start_of(one), y = wait_start_of(other);
    return x != y ? (x > y) - (x < y) : one - other;
}

static void
queue_for_restore(struct takeover *t, int fd, uint32_t owner)
{
    (void)owner;
    if (t->queue)
        t->queue[t->queued++] = fd;
    else
        restore_connection(t, fd);
}

/* Requests run in this order, so data that came meanwhile go to the client that has waited
 * longest. */
static void
resume_in_order(struct takeover *t)
{
    t->queue = calloc((size_t)conn_table_highest() + 1, sizeof *t->queue);
    each_in_state(t, CONN_OPEN, queue_for_restore);
    if (!t->queue)
        return;
    qsort(t->queue, t->queued, sizeof *t->queue, by_wait_start);
    for (unsigned i = 0; i < t->queued; i++)
        restore_connection(t, t->queue[i]);
    free(t->queue);
}

/* It was accepted, and nothing was read. */
static void
serve_new(struct takeover *t, int fd, uint32_t owner)
{
    accept_found(t->worker, fd, owner & CONN_TLS);
}

/* The connection was on its way to or from this worker. The other worker may claim it first. */
static void
claim_passed(struct takeover *t, int fd, uint32_t owner)
{
    bool tls;
    (void)owner;
    if (conn_table_receive(fd, &tls))
        accept_found(t->worker, fd, tls);
}

/* The same for one that was served. */
static void
claim_moved(struct takeover *t, int fd, uint32_t owner)
{
    (void)owner;
    if (conn_table_join(fd))
        moves_take(t->worker, fd);
}

void
takeover_one(struct worker *w, int fd)
{
    struct takeover t = {.worker = w};
    if (!is_killed(fd)) {
        const uint64_t id = session_of(fd)->id;
        restore_connection(&t, fd);
        if (t.closed > 0)
            log_notice("client id=%lu was closed when it moved to worker %u: memory is short, or "
                       "the client has lost its rights or its connection",
                (unsigned long)id, w->engine.slot);
        return;
    }
    if (in_transit(fd))
        drop_transit(fd);
    restoring_forget(w->engine.control, session_of(fd)->id);
    conn_table_close(fd);
    uncount_client(w);
}

/* An interrupted accept or close leaves an orphaned socket. */
static void
look_for_orphans(struct worker *w)
{
    struct conn_slot_sh *s = w->shared;
    uint32_t accepts = atomic_load(&s->accepts);
    if (accepts % 2) {
        atomic_store(&s->orphan_kind, atomic_load(&s->kind));
        atomic_store(&s->accepts, accepts + 1);
    }
    orphan_sockets_find(w);
}

static void
log_takeover(const struct takeover *t, int64_t since_ns)
{
    if (t->on + t->closed > 0)
        log_notice("worker %u took over %u connections from its predecessor, %u of them in the "
                   "middle of a request or reply, in %ld us; %u were lost",
            t->worker->engine.slot, t->on, t->busy, (long)(clock_ns() - since_ns) / 1000,
            t->closed);
}

void
takeover_finish(struct worker *w)
{
    static struct takeover t; /* too large for the stack */
    int64_t begun = clock_ns();
    char *memory = w->shared ? conn_table_buffers(w->engine.slot) : NULL;
    if (!w->shared)
        return;
    t.worker = w;
    judge_death(&t);
    w->pieces.memory = memory;
    persist_look(&w->engine);
    t.none |= !subscriptions_begin_resume(&w->engine);
    each_in_state(&t, CONN_OPEN, close_unless_restorable);
    shared_buffers_begin(&w->pieces, memory, t.taken);
    rooms_begin(&w->rooms, &w->pieces);
    resume_in_order(&t);
    subscriptions_end_resume(&w->engine);
    SHM_POINT();
    inbox_put_back(w);
    inbox_catch_up(w);
    SHM_POINT();
    atomic_store(&w->shared->running, 0);
    atomic_store(&w->shared->crashed, 0);
    SHM_POINT();
    each_in_state(&t, CONN_PASSED, claim_passed);
    each_in_state(&t, CONN_MOVED, claim_moved);
    each_in_state(&t, CONN_NEW, serve_new);
    look_for_orphans(w);
    atomic_store(&w->shared->tries, 0);
    log_takeover(&t, begun);
}
