/* takeover.c - see takeover.h.
 *
 * First each connection is judged, which tells which pieces of memory are somebody's; then those that
 * go on are made anew. Source of the counts: tcp(7), struct tcp_info in linux/tcp.h.
 */
#include "worker/takeover.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "runtime/acl/acl_users.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/moving.h"
#include "runtime/clients/saved.h"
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

#define TRIES_MAX 4u   /* successors that may die over it */
#define CRASHES_MAX 5u /* faults of the program within a while */
#define CRASHES_MS 10000
#define DEATHS_MAX                                                                                 \
    3u /* at one request, by signals from outside: two may be chance, when workers die often */
#define COUNT_TRIES 1000 /* looks at a socket whose client goes on sending */
#define TCP_ESTABLISHED 1
#define TCP_CLOSE_WAIT 8

/* What a session keeps, of its flags. */
#define KEPT_FLAGS                                                                                 \
    (SESSION_AUTHENTICATED | SESSION_CLOSE_AFTER_REPLY | SESSION_NO_EVICT | SESSION_NO_TOUCH |     \
        SESSION_REPLY_OFF | SESSION_REPLY_SKIP_NEXT | SESSION_REPLY_SKIP | SESSION_READONLY |      \
        SESSION_UNIX | SESSION_LOCAL | SESSION_TLS | SESSION_HEARS | SESSION_FILLS |               \
        SESSION_HANDS | SESSION_DEBUGS | SESSION_ROLLS_BACK)

struct takeover {
    struct worker *worker;
    bool none;    /* nobody goes on */
    bool crashed; /* by a fault of the program, */
    int running;  /* when this connection's requests ran; -1: none did */
    unsigned on, busy, closed;
    int *queue; /* the descriptors that go on; NULL: there is no memory to sort them */
    unsigned queued;
    bool taken[CONN_PIECES];
};

/* ---- how far a connection is ---------------------------------------------------------------------- */

static struct conn_session_sh *
session_of(int fd)
{
    return conn_table_session(fd, atomic_load(&conn_table_of(fd)->session));
}

/* Needs its counts. */
static uint64_t
place_of(int fd)
{
    struct conn_sh *c = conn_table_of(fd);
    return conn_newest(
        atomic_load(&c->place), session_of(fd)->place, (uint32_t)atomic_load(&c->counted));
}

/* Does its client wait for data? Asked again by a successor, the command may have found some at once: then
 * there are newer replies than the session knows of. */
static bool
waits(int fd)
{
    const struct conn_session_sh *s = session_of(fd);
    return (s->marks & CONN_WAITS) && place_of(fd) == s->place;
}

/* What was read and sent is counted by the kernel for TCP: until nothing has moved between two looks. */
static bool
count_tcp(int fd, uint32_t *read, uint32_t *sent)
{
    struct tcp_info before, now;
    int unread, unacked;
    socklen_t len = sizeof now;
    memset(&before, 0xFF, sizeof before);
    for (int i = 0; i < COUNT_TRIES; i++, before = now) {
        if (ioctl(fd, SIOCINQ, &unread) != 0 || ioctl(fd, SIOCOUTQ, &unacked) != 0 ||
            getsockopt(fd, IPPROTO_TCP, TCP_INFO, &now, &len) != 0 ||
            len < offsetof(struct tcp_info, tcpi_bytes_received) + sizeof now.tcpi_bytes_received)
            return false;
        if (now.tcpi_bytes_received != before.tcpi_bytes_received ||
            now.tcpi_bytes_acked != before.tcpi_bytes_acked || now.tcpi_state != before.tcpi_state)
            continue;
        bool ended = now.tcpi_state == TCP_CLOSE_WAIT; /* which counts as a byte */
        *read = (uint32_t)now.tcpi_bytes_received - (uint32_t)unread - ended;
        *sent = (uint32_t)now.tcpi_bytes_acked + (uint32_t)unacked;
        return ended || now.tcpi_state == TCP_ESTABLISHED;
    }
    return false;
}

/* The counts, which the record then has for both kinds of sockets. False: nobody knows them. */
static bool
count(int fd, uint32_t *read, uint32_t *sent)
{
    struct conn_sh *c = conn_table_of(fd);
    uint64_t counted = atomic_load(&c->counted);
    if (!(session_of(fd)->flags & SESSION_UNIX)) {
        bool tls = session_of(fd)->flags & SESSION_TLS;
        if (!count_tcp(fd, read, sent) || (tls && !tls13_count(fd, read, sent)))
            return false;
        atomic_store(&c->counted, (uint64_t)*sent << 32 | *read);
        return true;
    }
    *read = (uint32_t)counted;
    *sent = (uint32_t)(counted >> 32);
    return counted != CONN_MOVES;
}

/* The journal notes of the last requests whose effects have committed; they may be newer than what the
 * records say. */
static void
take_notes(const struct heritage *h, unsigned slot)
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
        if (count(fd, &read, &sent))
            atomic_store(
                &c->place, conn_newest(place_of(fd), atomic_load(&j->note[i].place), read));
        else
            session_of(fd)->ends = 1; /* nobody knows what the note means */
        SHM_POINT();
    }
    for (unsigned i = 0; i < 2; i++)
        atomic_store(&j->note[i].conn, 0);
    SHM_POINT();
}

/* A reply that was on its way from the region (early.h): if all of it has left, its request has run. */
static void
take_early(unsigned slot)
{
    struct conn_slot_sh *s = &conn_table()->slot[slot];
    int fd = (int)atomic_load(&s->early_of) - 1;
    struct conn_sh *c = fd >= 0 ? conn_table_at(fd) : NULL;
    uint64_t place = atomic_load(&s->early);
    uint32_t owner = c ? atomic_load(&c->owner) : 0, read, sent;
    if (conn_owner_state(owner) == CONN_OPEN && conn_owner_slot(owner) == slot &&
        count(fd, &read, &sent) && sent == (uint32_t)(place >> 32))
        atomic_store(&c->place, conn_newest(place_of(fd), place, read));
    SHM_POINT();
    atomic_store(&s->early_of, 0);
    SHM_POINT();
}

/* ---- what clients were given of a letter ---------------------------------------------------------- */

/* No reply ends behind this place. */
static uint64_t
cut(uint64_t place, uint32_t made)
{
    bool behind = (int32_t)((uint32_t)(place >> 32) - made) > 0;
    return behind ? (uint64_t)made << 32 | (uint32_t)place : place;
}

/* The dead one gave its clients what a letter says, and has not taken the letter: it will be given to
 * them all again, so those who have it must not have it. Nothing of it has left. */
static void
cut_letter(const struct worker *w, unsigned slot)
{
    uint32_t letter = conn_letter(shm_mail_front(w->heritage->region, slot)), read, sent;
    for (int fd = 0; fd <= conn_table_highest(); fd++) {
        struct conn_sh *c = conn_table_of(fd);
        uint32_t owner = atomic_load(&c->owner);
        uint64_t heard = atomic_load(&c->heard);
        if (heard >> 32 != letter || conn_owner_state(owner) != CONN_OPEN ||
            conn_owner_slot(owner) != slot)
            continue;
        if (!count(fd, &read, &sent) || (int32_t)((uint32_t)heard - sent) < 0)
            continue; /* it goes; or it is another letter: their numbers come again after 32 GB */
        atomic_store(&c->place, cut(atomic_load(&c->place), (uint32_t)heard));
        SHM_POINT();
        session_of(fd)->place = cut(session_of(fd)->place, (uint32_t)heard);
        SHM_POINT();
    }
}

/* One client less; takeover_count has counted it in. */
static void
count_out(struct worker *w)
{
    atomic_fetch_sub(&w->engine.control->slot[w->engine.slot].clients, 1);
}

/* ---- who goes on ------------------------------------------------------------------------------------ */

static bool
is_killed(int fd)
{
    return atomic_load(&conn_table_of(fd)->killed) == (uint32_t)session_of(fd)->id;
}

/* Is its request to blame for the death? */
static bool
is_deadly(struct takeover *t, int fd, bool unfinished)
{
    struct conn_sh *c = conn_table_of(fd);
    uint32_t done = (uint32_t)place_of(fd), deaths = atomic_load(&c->deaths);
    if (t->crashed)
        return unfinished && (t->running == fd || t->running < 0); /* or in reading what it says */
    if (t->running != fd || !unfinished)
        return false;
    /* the master kills workers whose requests hold up the server's end: they do not run again */
    if (atomic_load(&t->worker->engine.control->persist.refuse_writes) & PERSIST_REFUSE_ENDING)
        return true;
    deaths = atomic_load(&c->died_at) == done ? deaths + 1 : 1;
    atomic_store(&c->died_at, done);
    atomic_store(&c->deaths, deaths);
    return deaths >= DEATHS_MAX;
}

/* Marks the piece that a word names, whose bytes are these. False: they are not there. */
static bool
keep_piece(struct takeover *t, uint64_t word, uint32_t from, uint32_t to)
{
    struct buf b;
    if (from == to || transit_has(word))
        return true;
    if (!pieces_find(&t->worker->pieces, word, from, to, &b))
        return false;
    t->taken[pieces_number(word)] = true;
    return true;
}

/* The same for records that were not opened, or not sent. */
static bool
keep_records(struct takeover *t, int fd)
{
    struct tls13_need need[2];
    tls13_needs(fd, need);
    return keep_piece(t, need[0].word, need[0].from, need[0].to) &&
        keep_piece(t, need[1].word, need[1].from, need[1].to);
}

static bool
can_go_on(struct takeover *t, int fd)
{
    const struct conn_sh *c = conn_table_of(fd);
    const struct conn_session_sh *s = session_of(fd);
    uint32_t read, sent, once = atomic_load(&c->once);
    if (t->none || s->ends || is_killed(fd) || !count(fd, &read, &sent))
        return false;
    uint64_t place = place_of(fd);
    uint32_t done = (uint32_t)place, made = (uint32_t)(place >> 32);
    bool unfinished = read != done || waits(fd);
    if ((once && once - done - 1 < read - done) || is_deadly(t, fd, unfinished))
        return false;
    if (s->piece && s->piece != TRANSIT)
        t->taken[(s->piece - 1) % CONN_PIECES] = true;
    uint64_t out = atomic_load(&c->out);
    return keep_piece(t, atomic_load(&c->in), done, read) &&
        (progress_spill_covers(out, made) || keep_piece(t, out, sent, made)) &&
        (!(s->flags & SESSION_TLS) || keep_records(t, fd));
}

/* ---- sessions ----------------------------------------------------------------------------------------- */

/* MULTI keeps the command, or it changes the session and nothing else. So it runs without the process's
 * transaction, in the midst of which a script may be (beside.h). */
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

/* Runs a request that makes a part of the session anew. */
static bool
run_saved(struct conn *c, const struct resp_request *request)
{
    struct engine *e = &c->worker->engine;
    enum saved_result taken = c->session.multi ? SAVED_OTHER : saved_take(e, &c->session, request);
    if (taken != SAVED_OTHER)
        return taken == SAVED_TAKEN;
    struct exec_keys outer = exec_keys_enter(&e->exec); /* a script may be using the room */
    bool ok = run_command(c, request);
    exec_keys_leave(&e->exec, outer);
    return ok;
}

/* A command that waited is the client's next request again, before what came behind it. Where that
 * cannot be written down, the session still tells it. */
static bool
ask_again(struct conn *c, const char *bytes, size_t n)
{
    struct buf next, old = c->in;
    buf_init(&next);
    pieces_lend(&c->worker->pieces, &next);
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

/* asked: the last one is what the client has waited with, or waits with still. */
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
        else if (waits(c->session.fd)) /* who has left would be given data, too */
            ok = !waiting_has_gone(&c->session) && ask_again(c, buf_head(&b), request.bytes);
        resp_parser_release(&parser, &b);
    }
    ok = ok && buf_pending(&b) == 0 && !buf_failed(&b);
    resp_parser_destroy(&parser);
    buf_destroy(&b);
    return ok;
}

/* He may have been deleted since, and another one have his name. */
static bool
log_in(struct conn *c, const char *name, uint64_t number)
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

/* His rights may have changed since. */
static bool
may_listen(const struct conn *c)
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

/* The words that progress.c has written. */
static bool
take_words(struct conn *c, struct conn_session_sh *s)
{
    const char *text = s->text;
    if (s->piece) {
        uint64_t word = (uint64_t)s->piece << 32;
        if (!transit_find(&c->worker->pieces, c->session.fd, CONN_TRANSIT_WORDS, word, 0, s->bytes,
                &c->words))
            return false;
        s->ends |= !c->words.lent;
        s->piece = (uint32_t)(pieces_word(&c->worker->pieces, &c->words, 0) >> 32);
        text = c->words.data;
    }
    const char *end = text + s->bytes, *name = text + strnlen(text, s->bytes) + 1;
    if (name >= end || !memchr(name, '\0', (size_t)(end - name)))
        return false;
    c->session.name = name[0] ? strdup(name) : NULL;
    const char *requests = name + strlen(name) + 1;
    return log_in(c, text, s->user) && (!name[0] || c->session.name) &&
        run_all_saved(c, requests, (size_t)(end - requests), s->marks & CONN_WAITS);
}

/* Replies that may have waited for the disk or for followers wait for all that was written so far. */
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
    /* also if this server leads no more: then nothing confirms them */
    if (quorum_applies(e, s))
        session_await_quorum(s, newest);
    s->needs_setting = true; /* the client may have opted out only after some of them */
}

/* ---- going on ------------------------------------------------------------------------------------------- */

/* Its bytes, where the dead one had them. False: no memory for those that have to be copied. */
static bool
take_bytes(struct conn *c, uint64_t place)
{
    struct pieces *p = &c->worker->pieces;
    uint64_t counted = atomic_load(&c->record->counted);
    c->came = (uint32_t)counted;
    c->went = (uint32_t)(counted >> 32);
    c->done = (uint32_t)place;
    uint32_t made = (uint32_t)(place >> 32);
    uint64_t out = atomic_load(&c->record->out);
    if (out >> 32 == CONN_SPILLED && !progress_spill_load(c, made))
        return false;
    if (out >> 32 != CONN_SPILLED && made != c->went)
        pieces_find(p, out, c->went, made, &c->out);
    if (c->came == c->done)
        return true;
    uint64_t in = atomic_load(&c->record->in);
    if (!transit_find(p, c->session.fd, CONN_TRANSIT_INPUT, in, c->done, c->came, &c->in))
        return false;
    progress_input(c);
    SHM_POINT();
    return true;
}

/* A commit behind what was written of the session was EXEC's: in MULTI no other command runs. */
static bool
take_transaction(struct conn *c, const struct conn_session_sh *s)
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
restore(struct conn *c, struct conn_session_sh *s)
{
    c->queued = -1;
    c->wait = s->wait;
    c->session.db = s->db;
    c->session.resp = (int)s->resp;
    c->session.last_command = moving_take_command(s);
    if (!take_words(c, s) || !take_transaction(c, s) || !subscriptions_are_told(&c->session) ||
        !may_listen(c))
        return false;
    if (c->session.next.once && c->done != (uint32_t)s->place) /* that request has run */
        memset(&c->session.next, 0, sizeof c->session.next);
    tracking_redirect_forget(&c->worker->engine, &c->session);
    hold_again(c);
    c->closing = s->flags & SESSION_CLOSE_AFTER_REPLY;
    clients_update(&c->worker->engine, &c->session);
    return true;
}

/* Has it brought something from another worker? */
static bool
in_transit(int fd)
{
    const struct conn_tls_sh *tls = conn_table_tls(fd);
    return transit_has(atomic_load(&conn_table_of(fd)->in)) || session_of(fd)->piece == TRANSIT ||
        ((session_of(fd)->flags & SESSION_TLS) && tls && transit_has(atomic_load(&tls->came)));
}

/* Gives back what a connection has brought that is about to be closed: its number may be another's then. Nobody
 * goes on with it if this process dies before. */
static void
drop_transit(int fd)
{
    session_of(fd)->ends = true;
    transit_end(fd);
}

/* Closes a connection that this process has not made anew. */
static void
give_up(struct takeover *t, int fd)
{
    session_of(fd)->ends = true; /* for the next successor, which would miss the copy */
    progress_spill_discard(fd);
    transit_end(fd);
    restoring_forget(t->worker->engine.control, session_of(fd)->id);
    conn_table_close(fd);
    count_out(t->worker);
    t->closed++;
}

static void
go_on(struct takeover *t, int fd)
{
    struct worker *w = t->worker;
    struct conn_session_sh *s = session_of(fd);
    bool travels = in_transit(fd);
    atomic_fetch_add(&w->engine.region->slots[w->engine.slot].progress, 1); /* many take long */
    uint32_t flags = s->flags & KEPT_FLAGS;
    if ((uint32_t)place_of(fd) != (uint32_t)s->place) /* it was for one request, which has run */
        flags &= ~(uint32_t)SESSION_REPLY_SKIP;
    accept_await_room(w);
    struct conn *c = conn_resume(w, fd, flags, s->id, s->created_ms);
    if (!c) {
        give_up(t, fd);
        return;
    }
    if (s->marks & CONN_PRIORITY)
        admission_give_priority(&w->engine, &c->session);
    atomic_store(&c->record->heard, 0); /* it was cut, or is a letter to another worker */
    /* it is listed before the look at its mark; pairs with clients_kill */
    atomic_thread_fence(memory_order_seq_cst);
    if (is_killed(fd) || !take_bytes(c, place_of(fd)) || !restore(c, s)) {
        if (travels)
            drop_transit(fd);
        progress_ends(c);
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
            count(fd, &read, &sent);
            bool answered = !waits(fd) && !(session_of(fd)->marks & CONN_WILL_WAIT);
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

/* ---- all of them ------------------------------------------------------------------------------------------- */

/* The dead one's own descriptors are nobody's now, but what it has sent to other servers may be on its way. */
static void
close_own(unsigned slot)
{
    for (int fd = 0; fd <= conn_table_highest(); fd++) {
        uint32_t owner = atomic_load(&conn_table_of(fd)->owner);
        if (conn_owner_state(owner) == CONN_OWN && conn_owner_slot(owner) == slot)
            remote_inherit(fd);
    }
}

/* The event loop does not tell its descriptor's number: so this stands in the place of the C library's
 * function. When the loop makes its instance anew, it has closed the old one. */
int
epoll_create1(int flags)
{
    static int before = -1;
    int fd = (int)syscall(SYS_epoll_create1, flags);
    if (before >= 0)
        conn_table_disown(before);
    conn_table_own(before = fd);
    return fd;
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
        cut_letter(w, slot);
    take_notes(w->heritage, slot);
    take_early(slot);
    close_own(slot);
}

/* Faults that come again and again may lie in what a connection has sent or is. */
static void
judge_death(struct takeover *t)
{
    struct conn_slot_sh *s = t->worker->shared;
    int64_t now = clock_ms();
    t->crashed = atomic_load(&s->crashed);
    t->running = (int)atomic_load(&s->running) - 1;
    t->none = atomic_fetch_add(&s->tries, 1) >= TRIES_MAX;
    if (!t->crashed) {
        atomic_store(&s->running, 0); /* this death counts once, whoever dies over it */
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
each(struct takeover *t, enum conn_state state,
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
judge(struct takeover *t, int fd, uint32_t owner)
{
    (void)owner;
    if (!can_go_on(t, fd))
        give_up(t, fd);
}

/* When its client began to wait. Other clients come after all that wait. */
static int64_t
start_of(int fd)
{
    const struct conn_session_sh *s = session_of(fd);
    return !waits(fd) ? INT64_MAX : s->marks & CONN_HAS_START ? s->start_ns : 0;
}

static int
by_start(const void *a, const void *b)
{
    int one = *(const int *)a, other = *(const int *)b;
    int64_t x = start_of(one), y = start_of(other);
    return x != y ? (x > y) - (x < y) : one - other;
}

static void
enqueue(struct takeover *t, int fd, uint32_t owner)
{
    (void)owner;
    if (t->queue)
        t->queue[t->queued++] = fd;
    else
        go_on(t, fd);
}

/* Requests run in this order, so data that came meanwhile go to the client that has waited longest. */
static void
resume_in_order(struct takeover *t)
{
    t->queue = calloc((size_t)conn_table_highest() + 1, sizeof *t->queue);
    each(t, CONN_OPEN, enqueue);
    if (!t->queue)
        return;
    qsort(t->queue, t->queued, sizeof *t->queue, by_start);
    for (unsigned i = 0; i < t->queued; i++)
        go_on(t, t->queue[i]);
    free(t->queue);
}

/* It was accepted, and nothing was read. */
static void
welcome(struct takeover *t, int fd, uint32_t owner)
{
    accept_found(t->worker, fd, owner & CONN_TLS);
}

/* On its way here, or from here to another worker, who may be faster. */
static void
receive(struct takeover *t, int fd, uint32_t owner)
{
    bool tls;
    (void)owner;
    if (conn_table_receive(fd, &tls))
        accept_found(t->worker, fd, tls);
}

/* The same for one that was served. */
static void
rejoin(struct takeover *t, int fd, uint32_t owner)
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
        go_on(&t, fd);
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
    count_out(w);
}

/* An accept or a close that was broken off leaves a socket that has to be looked for. */
static void
look_for_strays(struct worker *w)
{
    struct conn_slot_sh *s = w->shared;
    uint32_t accepts = atomic_load(&s->accepts);
    if (accepts % 2) {
        atomic_store(&s->strays, atomic_load(&s->kind));
        atomic_store(&s->accepts, accepts + 1);
    }
    strays_begin(w);
}

static void
tell(const struct takeover *t, int64_t since_ns)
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
    char *memory = w->shared ? conn_table_pieces(w->engine.slot) : NULL;
    if (!w->shared)
        return;
    t.worker = w;
    judge_death(&t);
    w->pieces.memory = memory;
    persist_look(&w->engine);
    t.none |= !subscriptions_begin_resume(&w->engine);
    each(&t, CONN_OPEN, judge);
    pieces_begin(&w->pieces, memory, t.taken);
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
    each(&t, CONN_PASSED, receive);
    each(&t, CONN_MOVED, rejoin);
    each(&t, CONN_NEW, welcome);
    look_for_strays(w);
    atomic_store(&w->shared->tries, 0);
    tell(&t, begun);
}
