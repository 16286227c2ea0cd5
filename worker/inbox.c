/* inbox.c - taking mail out of the box, and pushes to clients (see inbox.h). */
#include "worker/inbox.h"

#include <stddef.h>
#include <time.h>

#include "runtime/clients/published.h"
#include "runtime/clients/tracking.h"
#include "runtime/clients/unserved.h"
#include "runtime/clients/waiting.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/mail.h"
#include "runtime/watch/wait.h"
#include "worker/conn.h"
#include "worker/progress.h"
#include "worker/takeover.h"
#include "worker/turn.h"

#define LETTER_KEPT 65536u       /* the buffer for one message stays as large */
#define PUSHED_ENOUGH (4u << 20) /* bytes made for clients before they are sent */
/* A successor tries so often to put something back, while others have the lock or memory is short. */
#define BACK_TRIES 200
#define BACK_PAUSE_NS 500000 /* from one to the next */

typedef void handler(struct engine *e, const char *bytes, size_t len);

static handler *const handlers[MAIL_KINDS] = {
    [MAIL_PUBLISHED] = published_deliver,
    [MAIL_SERVED] = waiting_deliver,
    [MAIL_CHANGED] = tracking_deliver,
    [MAIL_HANDED_ON] = tracking_redirect_deliver,
};

/* ---- what was taken for clients that have gone --------------------------------------------------- */

/* What lies in a box. */
struct left {
    struct engine *engine; /* this process's */
    unsigned slot;         /* the box's */
    bool lives;            /* its owner does, which is this process */
};

/* What was taken for a client that waited is put back, unless he has it. What was moved or made pending
 * cannot be: if he asked again he would get something else, so he is to see that his connection ends. */
static void
take_back(const struct left *left, uint64_t place, const char *bytes, size_t len)
{
    bool comes_back;
    uint64_t wait = waiting_letter(bytes, &comes_back);
    bool stays = left->lives ? !waiting_is_in_vain(left->engine, bytes)
                             : takeover_was_answered(left->slot, wait, comes_back);
    if (!stays)
        waiting_take_back(left->engine, bytes, len, left->slot == left->engine->slot ? place : 0);
}

/* Names a message in the box: it begins so many bytes behind the beginning of this one, which may hold others. */
static uint64_t
place_of(const struct shm_letter *letter, size_t from)
{
    return (uint64_t)from << 32 | (uint32_t)letter->at | 1;
}

/* A message that lies in the box: a dead owner has not read it, or not to its end. */
static void
take_left(void *arg, const struct shm_letter *letter, const char *bytes)
{
    struct shm_letter inner;
    size_t at = 0;
    if (letter->kind == MAIL_SERVED)
        take_back(arg, place_of(letter, 0), bytes, letter->length);
    if (letter->kind != SHM_MAIL_BUNDLE)
        return;
    for (const char *one; (one = shm_mail_unbundle(bytes, letter->length, &at, &inner));)
        if (inner.kind == MAIL_SERVED)
            take_back(arg, place_of(letter, (size_t)(one - bytes)), one, inner.length);
}

void
inbox_note_back(struct shm_region *r, unsigned slot, uint64_t place)
{
    static const uint32_t is_back = CMD_POPPED_IS_BACK;
    if (place != 0)
        shm_mail_amend(r, slot, (uint32_t)place - 1,
            (size_t)(place >> 32) + offsetof(struct wait_letter, popped), &is_back, sizeof is_back);
    SHM_POINT();
}

/* The commit notes where it lies (exec/exec_way.c), as it notes a client's request. */
static bool
put_back_noted(struct worker *w, struct buf *reply)
{
    static struct conn_sh nobody;
    struct engine *e = &w->engine;
    struct shm_journal_sh *j = shm_region_journal(e->region, e->slot);
    uint64_t place = unserved_next(e);
    conn_mark = (struct conn_mark){.out = reply,
        .conn = &nobody,
        .fd = CONN_NOTES_BACK - 1,
        .base = (uint32_t)(place >> 32),
        .done = (uint32_t)place,
        .note = conn_mark.note,
        .quiet = true};
    bool done = unserved_put_back_next(e, reply);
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

/* Puts all back. What does not go back in so many tries is this process's from then on. */
static void
put_back(struct worker *w, int tries)
{
    const struct timespec pause = {.tv_nsec = BACK_PAUSE_NS};
    struct engine *e = &w->engine;
    struct buf reply;
    buf_init(&reply);
    for (; e->exec.unserved && tries > 0; buf_clear(&reply, SIZE_MAX))
        if (!put_back_noted(w, &reply) && --tries > 0)
            nanosleep(&pause, NULL);
    buf_destroy(&reply);
    for (uint64_t place; (place = unserved_let_go(e)) != 0;)
        inbox_note_back(e->region, e->slot, place);
}

void
inbox_put_back(struct worker *w)
{
    put_back(w, BACK_TRIES);
}

static bool
is_in_vain(const struct engine *e, const struct shm_letter *letter, const char *bytes)
{
    struct shm_letter inner;
    size_t at = 0;
    if (letter->kind != SHM_MAIL_BUNDLE)
        return letter->kind == MAIL_SERVED && waiting_is_in_vain(e, bytes);
    for (const char *one; (one = shm_mail_unbundle(bytes, letter->length, &at, &inner));)
        if (inner.kind == MAIL_SERVED && waiting_is_in_vain(e, one))
            return true;
    return false;
}

/* The client has gone that the message in front is for, and others may have, too: what was taken last is put
 * back first. Their records say only later that they wait no more, which a successor takes for an answer. */
static void
put_back_first(struct worker *w, const struct shm_letter *letter)
{
    struct left own = {.engine = &w->engine, .slot = w->engine.slot, .lives = true};
    shm_mail_left(w->engine.region, w->engine.slot, take_left, &own);
    put_back(w, 1);
    shm_mail_read(w->engine.region, w->engine.slot, letter, w->letter.data);
}

/* ---- taking ------------------------------------------------------------------------------------ */

/* There is no private memory for the message: who listens would miss something and not know, and who
 * waits would wait for ever. */
static void
close_concerned(struct worker *w, const struct shm_letter *letter)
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
handle(struct worker *w, const struct shm_letter *letter, const char *bytes)
{
    xassert(letter->kind < MAIL_KINDS);
    if (letter->kind == MAIL_SERVED && w->giving <= w->settled)
        return;
    handlers[letter->kind](&w->engine, bytes, letter->length);
}

/* All that a long transaction has sent. Who waited has his reply first: what else he is given of this
 * letter may be cut off, and come again. */
static void
handle_bundle(struct worker *w, const char *bundle, size_t len)
{
    struct shm_letter letter;
    const char *bytes;
    for (size_t at = 0; (bytes = shm_mail_unbundle(bundle, len, &at, &letter));)
        if (letter.kind == MAIL_SERVED)
            handle(w, &letter, bytes);
    for (size_t at = 0; (bytes = shm_mail_unbundle(bundle, len, &at, &letter));)
        if (letter.kind != MAIL_SERVED)
            handle(w, &letter, bytes);
}

static bool
stays(const struct shm_letter *letter)
{
    return letter->kind == MAIL_PUBLISHED || letter->kind == MAIL_SERVED ||
        letter->kind == SHM_MAIL_BUNDLE;
}

static void
take_one(struct worker *w, const struct shm_letter *letter, bool at_rest)
{
    struct engine *e = &w->engine;
    struct buf *b = &w->letter;
    bool whole = buf_reserve(b, letter->length), kept = whole && stays(letter);
    /* A successor invalidates a client's cache only if its record says that it hears for others. So
     * the letter that says it first leaves the box after that is noted. It may come twice. */
    bool taken_last = kept || letter->kind == MAIL_HANDED_ON;
    w->giving = kept ? shm_mail_front(e->region, e->slot) + 1 : 0;
    if (whole)
        shm_mail_read(e->region, e->slot, letter, b->data);
    /* Mostly the client is there, and one system call has told that. */
    bool served = kept && letter->kind == MAIL_SERVED && w->giving > w->settled &&
        waiting_deliver_if_there(e, b->data, letter->length);
    if (kept && !served && at_rest && is_in_vain(e, letter, b->data))
        put_back_first(w, letter);
    if (!taken_last)
        shm_mail_take(e->region, e->slot, letter); /* first, so that senders go on */
    if (!whole)
        close_concerned(w, letter);
    else if (letter->kind == SHM_MAIL_BUNDLE)
        handle_bundle(w, b->data, letter->length);
    else if (!served)
        handle(w, letter, b->data);
    if (taken_last)
        shm_mail_take(e->region, e->slot, letter);
    w->giving = 0;
    buf_clear(b, LETTER_KEPT);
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
        take_one(w, &letter, at_rest);
    tracking_tell(&w->engine);
    if (shm_mail_front(w->engine.region, w->engine.slot) >= end)
        tracking_told_all(&w->engine);
    uint64_t looks = shm_mail_looks(w->engine.region, w->engine.slot);
    if (looks & 1ull << MAIL_CHANGED)
        tracking_forget_all(&w->engine);
    if (looks & 1ull << MAIL_HANDED_ON)
        tracking_redirect_forget_all(&w->engine);
}

/* A command is under way, whose transaction has committed. What a letter's own transactions want is
 * nothing of its: it would run again, and publish a message twice. */
static void
hear(void *arg, uint64_t end)
{
    struct worker *w = arg;
    struct shm_letter letter;
    enum shm_want want = w->engine.tx.want;
    while (next_before(w, end, &letter))
        take_one(w, &letter, false);
    tracking_tell(&w->engine);
    w->engine.tx.want = want;
}

/* ---- pushes ------------------------------------------------------------------------------------ */

/* What a client gets unasked leaves no earlier than what was changed before it was sent is on the
 * disk, where replies wait for that. A held connection keeps its goal: its output leaves only as a
 * whole, and would wait for as long as others write and publish. */
static void
push(void *arg, struct session *s, const char *bytes, size_t len)
{
    struct worker *w = arg;
    struct conn *c = s->client;
    if (c->closing)
        return;
    if (len == 0)
        progress_hears(c);
    progress_give(c, len);
    buf_append(&c->out, bytes, len);
    progress_given(c);
    w->pushed += len;
    if (w->engine.exec.log_always && !c->held)
        s->durable = atomic_load(&w->engine.region->header->ticket) - 1;
    turn_pushed(c);
}

/* ---- sleeping ---------------------------------------------------------------------------------- */

bool
inbox_waits(struct worker *w)
{
    return !shm_mail_sleep(w->engine.region, w->engine.slot);
}

/* After the death of all processes the server may begin with fewer workers: nobody else looks at what lies
 * in the others' boxes. A place of an offload worker has a process for that (master_main.c). */
static void
look_at_others(struct worker *w)
{
    struct shm_region *r = w->engine.region;
    struct left left = {.engine = &w->engine, .slot = heritage_workers(w->heritage)};
    for (; w->engine.slot == 0 && left.slot < r->nslots; left.slot++) {
        if (!shm_mail_is_left(r, left.slot))
            continue;
        shm_mail_left(r, left.slot, take_left, &left);
        shm_mail_close(r, left.slot);
    }
}

void
inbox_start(struct worker *w)
{
    struct engine *e = &w->engine;
    struct left own = {.engine = e, .slot = e->slot};
    e->hooks.hear = hear;
    e->hooks.push = push;
    if (!w->inherits)
        shm_mail_shut(e->region, e->slot);
    w->settled = shm_mail_end(e->region, e->slot);
    shm_mail_left(e->region, e->slot, take_left, &own);
    if (!w->inherits)
        shm_mail_open(e->region, e->slot);
    look_at_others(w);
}

void
inbox_catch_up(struct worker *w)
{
    hear(w, shm_mail_end(w->engine.region, w->engine.slot));
}
