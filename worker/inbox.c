/* inbox.c - takes messages out of the mailbox, and pushes them to clients (see inbox.h). */
#include "worker/inbox.h"

#include <stddef.h>
#include <time.h>

#include "runtime/clients/pubsub_delivery.h"
#include "runtime/clients/tracking.h"
#include "runtime/clients/undelivered.h"
#include "runtime/clients/waiting.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/mail.h"
#include "runtime/watch/wait.h"
#include "worker/conn.h"
#include "worker/progress.h"
#include "worker/takeover.h"
#include "worker/turn.h"

#define MESSAGE_KEPT_BYTES 65536u /* the message buffer keeps this capacity */
#define PUSHED_ENOUGH (4u << 20)  /* bytes that it queues for clients before a flush */
/* A successor tries this often to put data back, while the lock is busy or memory is short. */
#define BACK_TRIES 200
#define BACK_PAUSE_NS 500000 /* from one to the next */

typedef void handler(struct engine *e, const char *bytes, size_t len);

static handler *const handlers[MAIL_KINDS] = {
    [MAIL_PUBLISHED] = pubsub_delivery_handle,
    [MAIL_SERVED] = waiting_deliver,
    [MAIL_CHANGED] = tracking_deliver,
    [MAIL_HANDED_ON] = tracking_redirect_deliver,
};

/* ---- data popped for clients that have gone ---- */

/* The unread messages of a mailbox. */
struct left_mail {
    struct engine *engine; /* this process's */
    unsigned slot;         /* the mailbox's */
    bool lives;            /* its owner is alive, and is this process */
};

/* Queues popped data to be put back, unless the client has got them. Moved elements and pending
 * entries cannot go back. Their client would get other data if its request ran again, so its
 * connection closes. */
static void
queue_put_back(const struct left_mail *left, uint64_t place, const char *bytes, size_t len)
{
    bool comes_back;
    uint64_t wait = waiting_name_in_message(bytes, &comes_back);
    bool stays = left->lives ? !waiting_must_put_back(left->engine, bytes)
                             : takeover_was_answered(left->slot, wait, comes_back);
    if (!stays)
        waiting_take_back(left->engine, bytes, len, left->slot == left->engine->slot ? place : 0);
}

/* Names a message in the mailbox. It begins `from` bytes into this one, which may be a bundle. */
static uint64_t
message_place(const struct shm_letter *letter, size_t from)
{
    return (uint64_t)from << 32 | (uint32_t)letter->at | 1;
}

/* Handles a message that the mailbox's owner has not read, or not to its end. */
static void
queue_left_message(void *arg, const struct shm_letter *letter, const char *bytes)
{
    struct shm_letter inner;
    size_t at = 0;
    if (letter->kind == MAIL_SERVED)
        queue_put_back(arg, message_place(letter, 0), bytes, letter->length);
    if (letter->kind != SHM_MAIL_BUNDLE)
        return;
    for (const char *one; (one = shm_mail_unbundle(bytes, letter->length, &at, &inner));)
        if (inner.kind == MAIL_SERVED)
            queue_put_back(arg, message_place(letter, (size_t)(one - bytes)), one, inner.length);
}

void
inbox_note_back(struct shm_region *r, unsigned slot, uint64_t place)
{
    static const uint32_t is_back = CMD_POPPED_IS_BACK;
    if (place != 0)
        shm_mail_amend(r, slot, (uint32_t)place - 1,
            (size_t)(place >> 32) + offsetof(struct wait_message, popped), &is_back,
            sizeof is_back);
    SHM_POINT();
}

/* The commit notes the message's place (exec/exec_dispatch.c), as it notes a client's request. */
static bool
put_back_noted(struct worker *w, struct buf *reply)
{
    static struct conn_sh nobody;
    struct engine *e = &w->engine;
    struct shm_journal_sh *j = shm_region_journal(e->region, e->slot);
    uint64_t place = undelivered_next(e);
    conn_mark = (struct conn_mark){.out = reply,
        .conn = &nobody,
        .fd = CONN_NOTES_BACK - 1,
        .base = (uint32_t)(place >> 32),
        .done = (uint32_t)place,
        .note = conn_mark.note,
        .quiet = true};
    bool done = undelivered_put_back_next(e, reply);
    conn_mark.out = NULL;
    SHM_POINT();
    if (done)
        inbox_note_back(e->region, e->slot, place);
    for (unsigned i = 0; i < 2; i++)
        if ((uint32_t)atomic_load(&j->note[i].conn) == CONN_NOTES_BACK)
            atomic_store(&j->note[i].conn, 0);
    SHM_POINT();
    return done;
}

/* After `tries` failures, only this process's private memory has the remaining data. */
static void
put_back_all(struct worker *w, int tries)
{
    const struct timespec pause = {.tv_nsec = BACK_PAUSE_NS};
    struct engine *e = &w->engine;
    struct buf reply;
    buf_init(&reply);
    for (; e->exec.undelivered && tries > 0; buf_clear(&reply, SIZE_MAX))
        if (!put_back_noted(w, &reply) && --tries > 0)
            nanosleep(&pause, NULL);
    buf_destroy(&reply);
    for (uint64_t place; (place = undelivered_detach(e)) != 0;)
        inbox_note_back(e->region, e->slot, place);
}

void
inbox_put_back(struct worker *w)
{
    put_back_all(w, BACK_TRIES);
}

static bool
is_for_gone_client(const struct engine *e, const struct shm_letter *letter, const char *bytes)
{
    struct shm_letter inner;
    size_t at = 0;
    if (letter->kind != SHM_MAIL_BUNDLE)
        return letter->kind == MAIL_SERVED && waiting_must_put_back(e, bytes);
    for (const char *one; (one = shm_mail_unbundle(bytes, letter->length, &at, &inner));)
        if (inner.kind == MAIL_SERVED && waiting_must_put_back(e, one))
            return true;
    return false;
}

/* The client of the first message has gone, and others may have too. The data popped last must go
 * back first. The clients' records must not yet say that the wait is over, because a successor
 * would take that for an answer. */
static void
put_back_first(struct worker *w, const struct shm_letter *letter)
{
    struct left_mail own = {.engine = &w->engine, .slot = w->engine.slot, .lives = true};
    shm_mail_left(w->engine.region, w->engine.slot, queue_left_message, &own);
    put_back_all(w, 1);
    shm_mail_read(w->engine.region, w->engine.slot, letter, w->letter.data);
}

/* ---- taking ---------------------------------------------------------------------------------- */

/* There is no private memory for the message. A subscriber would miss it unawares, and a blocked
 * client would wait for ever. */
static void
close_affected_clients(struct worker *w, const struct shm_letter *letter)
{
    bool serves = letter->kind == MAIL_SERVED || letter->kind == SHM_MAIL_BUNDLE;
    uint32_t flags = SESSION_TRACKING | SESSION_HEARS | (serves ? SESSION_WAITS : 0);
    for (struct conn *c = w->conns; c; c = c->next) {
        if (!session_listens(&c->session) && !(c->session.flags & flags))
            continue;
        c->session.flags |= SESSION_CLOSE_NOW;
        turn_pushed(c);
    }
}

static void
handle_message(struct worker *w, const struct shm_letter *letter, const char *bytes)
{
    xassert(letter->kind < MAIL_KINDS);
    if (letter->kind == MAIL_SERVED && w->giving <= w->settled)
        return;
    handlers[letter->kind](&w->engine, bytes, letter->length);
}

/* A bundle has all messages of a long transaction. Blocked clients get their replies first, because
 * a successor may truncate the rest of the bundle and deliver it again. */
static void
handle_bundle(struct worker *w, const char *bundle, size_t len)
{
    struct shm_letter letter;
    const char *bytes;
    for (size_t at = 0; (bytes = shm_mail_unbundle(bundle, len, &at, &letter));)
        if (letter.kind == MAIL_SERVED)
            handle_message(w, &letter, bytes);
    for (size_t at = 0; (bytes = shm_mail_unbundle(bundle, len, &at, &letter));)
        if (letter.kind != MAIL_SERVED)
            handle_message(w, &letter, bytes);
}

static bool
stays_until_delivered(const struct shm_letter *letter)
{
    return letter->kind == MAIL_PUBLISHED || letter->kind == MAIL_SERVED ||
        letter->kind == SHM_MAIL_BUNDLE;
}

static void
take_message(struct worker *w, const struct shm_letter *letter, bool at_rest)
{
    struct engine *e = &w->engine;
    struct buf *b = &w->letter;
    bool whole = buf_reserve(b, letter->length), kept = whole && stays_until_delivered(letter);
    /* A successor invalidates a client's cache only if its record marks it as a redirect target. So
     * the first redirected message leaves the mailbox after that mark is set. It may arrive
     * twice. */
    bool taken_last = kept || letter->kind == MAIL_HANDED_ON;
    w->giving = kept ? shm_mail_front(e->region, e->slot) + 1 : 0;
    if (whole)
        shm_mail_read(e->region, e->slot, letter, b->data);
    /* Usually the client is still connected, and one system call confirms that. */
    bool served = kept && letter->kind == MAIL_SERVED && w->giving > w->settled &&
        waiting_deliver_if_there(e, b->data, letter->length);
    if (kept && !served && at_rest && is_for_gone_client(e, letter, b->data))
        put_back_first(w, letter);
    if (!taken_last)
        shm_mail_take(e->region, e->slot, letter); /* first, to make room for senders */
    if (!whole)
        close_affected_clients(w, letter);
    else if (letter->kind == SHM_MAIL_BUNDLE)
        handle_bundle(w, b->data, letter->length);
    else if (!served)
        handle_message(w, letter, b->data);
    if (taken_last)
        shm_mail_take(e->region, e->slot, letter);
    w->giving = 0;
    buf_clear(b, MESSAGE_KEPT_BYTES);
}

/* Is there a message that begins before `end`? */
static bool
next_before(const struct worker *w, uint64_t end, struct shm_letter *letter)
{
    const struct engine *e = &w->engine;
    return shm_mail_front(e->region, e->slot) < end && shm_mail_next(e->region, e->slot, letter);
}

void
inbox_take(struct worker *w, bool at_rest)
{
    struct shm_letter letter;
    uint64_t end = shm_mail_end(w->engine.region, w->engine.slot);
    w->pushed = 0;
    while (w->pushed < PUSHED_ENOUGH && next_before(w, end, &letter))
        take_message(w, &letter, at_rest);
    tracking_send_invalidations(&w->engine);
    if (shm_mail_front(w->engine.region, w->engine.slot) >= end)
        tracking_mail_is_done(&w->engine);
    uint64_t looks = shm_mail_looks(w->engine.region, w->engine.slot);
    if (looks & 1ull << MAIL_CHANGED)
        tracking_forget_all(&w->engine);
    if (looks & 1ull << MAIL_HANDED_ON)
        tracking_redirect_forget_all(&w->engine);
}

/* The running command's transaction has committed. It must not see the tx.want of a message's own
 * transactions: it would run again, and publish a message twice. */
static void
deliver_up_to(void *arg, uint64_t end)
{
    struct worker *w = arg;
    struct shm_letter letter;
    enum shm_want want = w->engine.tx.want;
    while (next_before(w, end, &letter))
        take_message(w, &letter, false);
    tracking_send_invalidations(&w->engine);
    w->engine.tx.want = want;
}

/* ---- pushes ---------------------------------------------------------------------------------- */

/* If replies wait for the disk, a push waits too, until all earlier changes are there. A held
 * connection keeps its target: its output is sent only as a whole, so it would wait for as long as
 * others write and publish. */
static void
push_to_client(void *arg, struct session *s, const char *bytes, size_t len)
{
    struct worker *w = arg;
    struct conn *c = s->client;
    if (c->closing)
        return;
    if (len == 0)
        progress_mark_redirect_target(c);
    progress_give(c, len);
    buf_append(&c->out, bytes, len);
    progress_given(c);
    w->pushed += len;
    if (w->engine.exec.log_always && !c->held)
        s->durable = atomic_load(&w->engine.region->header->ticket) - 1;
    turn_pushed(c);
}

/* ---- sleeping -------------------------------------------------------------------------------- */

bool
inbox_waits(struct worker *w)
{
    return !shm_mail_sleep(w->engine.region, w->engine.slot);
}

/* After the death of all processes the server may start with fewer workers, and nobody else would
 * read the other mailboxes. The master starts a process for an offload worker's mailbox
 * (master_main.c). */
static void
drain_unowned_mailboxes(struct worker *w)
{
    struct shm_region *r = w->engine.region;
    struct left_mail left = {.engine = &w->engine, .slot = heritage_workers(w->heritage)};
    for (; w->engine.slot == 0 && left.slot < r->nslots; left.slot++) {
        if (!shm_mail_is_left(r, left.slot))
            continue;
        shm_mail_left(r, left.slot, queue_left_message, &left);
        shm_mail_close(r, left.slot);
    }
}

void
inbox_start(struct worker *w)
{
    struct engine *e = &w->engine;
    struct left_mail own = {.engine = e, .slot = e->slot};
    e->hooks.hear = deliver_up_to;
    e->hooks.push = push_to_client;
    if (!w->inherits)
        shm_mail_shut(e->region, e->slot);
    w->settled = shm_mail_end(e->region, e->slot);
    shm_mail_left(e->region, e->slot, queue_left_message, &own);
    if (!w->inherits)
        shm_mail_open(e->region, e->slot);
    drain_unowned_mailboxes(w);
}

void
inbox_catch_up(struct worker *w)
{
    deliver_up_to(w, shm_mail_end(w->engine.region, w->engine.slot));
}
