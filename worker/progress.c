/* progress.c - saves sessions, and copies large replies to shared memory (see progress.h). */
#include "worker/progress.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/acl/acl_user.h"
#include "lib/resp/resp_write.h"
#include "runtime/clients/saved_session.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/clients/waiting.h"
#include "runtime/exec/multi.h"
#include "replication/replica/cmd_handshake.h"
#include "runtime/memory/reserve.h"
#include "shm/shm_crash.h"
#include "worker/early_reply.h"
#include "worker/tls13.h"
#include "worker/transit.h"

#define NAME_MORE 16u  /* bytes around a channel's name in a request */
#define GROWS_BY 4096u /* the text is rewritten at twice its size plus this */
#define FAR (1u << 30) /* bytes by which a session's place may lag */

/* Only this process can serve sessions with these flags. */
#define OWN_FLAGS (SESSION_MONITOR | SESSION_REPLICA | SESSION_PRIMARY)

/* Can another worker continue the session? Not while a half-done command waits, because nobody
 * knows how much it has done. Nor while a subscriber is blocked: it would get messages before its
 * command runs again, and one place records both. */
static bool
can_be_taken_over(const struct session *s)
{
    return !(s->flags & OWN_FLAGS) && !(session_listens(s) && (s->flags & SESSION_WAITS)) &&
        !s->migration && s->awaits == 0 && !s->returns && !cmd_handshake_has_begun(s);
}

/* Is there room for the names of its channels? Other clients need shared buffers for requests and
 * replies. */
static bool
has_room_for_names(const struct conn *c)
{
    size_t n = subscriptions_saved_bytes(&c->session);
    return n <= CONN_TEXT_MAX ||
        (n <= CONN_BUFFER_BYTES / 2 && shared_buffers_are_many(&c->worker->pieces));
}

static uint32_t
marks_of(const struct session *s)
{
    return (s->multi ? CONN_IN_MULTI : 0) | (s->multi && s->multi->aborted ? CONN_ABORTED : 0) |
        (s->watch ? CONN_WATCHES : 0) | (s->has_priority ? CONN_PRIORITY : 0) |
        (s->flags & SESSION_WAITS ? CONN_WAITS | CONN_HAS_START : 0);
}

static void
put_request(struct resp_out *out, int argc, const struct resp_arg *argv)
{
    resp_out_array(out, (uint64_t)argc);
    for (int i = 0; i < argc; i++)
        resp_out_bulk(out, argv[i].data, argv[i].len);
}

/* Writes the commands that MULTI has queued, starting at `from`. */
static void
put_queued(struct buf *to, const struct multi *m, int from)
{
    struct resp_out out = {.buf = to, .version = 2};
    for (int i = from; i < m->count; i++)
        put_request(&out, m->command[i].argc, m->command[i].argv);
}

/* Writes the session's text: user, name, and requests that restore the rest. waits: the blocked
 * request, which comes last; or NULL. */
static void
put_session_text(struct buf *to, const struct conn *c, const struct resp_request *waits)
{
    const struct session *s = &c->session;
    struct resp_out out = {.buf = to, .version = 2};
    const char *user = s->user ? s->user->name : "", *name = s->name ? s->name : "";
    buf_append(to, user, strlen(user) + 1);
    buf_append(to, name, strlen(name) + 1);
    /* Idle watchers must leave shared buffers for the clients that a successor cannot continue
     * without one. */
    const bool has_room = s->multi || c->worker->pieces.free > CONN_BUFFERS / 16 * 15;
    saved_session_write(&c->worker->engine, s, has_room, &out);
    if (waits)
        waiting_write_request(s, waits->argc, waits->argv, &out);
    if (!s->multi)
        return;
    resp_out_array(&out, 1);
    resp_out_bulk_str(&out, "MULTI");
    put_queued(to, s->multi, 0);
}

/* Stores the text in the record, or in a shared buffer if it is long or will grow. False: no
 * room. */
static bool
store_session_text(struct conn *c, struct conn_session_sh *to, const struct buf *words)
{
    size_t room = to->marks & CONN_HAS_START ? sizeof to->short_text : sizeof to->text;
    to->bytes = (uint32_t)words->len;
    to->text_buffer = 0;
    if (words->len <= room && !c->session.multi) {
        memcpy(to->text, words->data, words->len);
        return !buf_failed(words);
    }
    if (!shared_buffers_lend(&c->worker->pieces, &c->words) || words->len > c->words.cap) {
        buf_destroy(&c->words); /* else append_to_session would append to missing text */
        return false;
    }
    buf_append(&c->words, words->data, words->len);
    to->text_buffer = (uint32_t)(shared_buffers_word(&c->worker->pieces, &c->words, 0) >> 32);
    return true;
}

static void
write_session_fields(const struct conn *c, struct conn_session_sh *to)
{
    const struct session *s = &c->session;
    to->place = progress_place(c);
    to->id = s->id;
    to->created_ms = s->created_ms;
    to->user = s->user ? s->user->id : 0;
    to->ends = !can_be_taken_over(s);
    to->db = s->db;
    to->resp = (uint32_t)s->resp;
    to->flags = (uint32_t)s->flags;
    to->quorum = s->quorum;
    to->marks = marks_of(s);
    to->wait = c->wait;
    if (to->marks & CONN_HAS_START)
        to->start_ns = waiting_start_ns(s);
}

static bool
is_as_written(const struct conn *c, const struct conn_session_sh *was)
{
    const struct session *s = &c->session;
    return was->db == s->db && was->resp == (uint32_t)s->resp && was->flags == (uint32_t)s->flags &&
        was->quorum == s->quorum && was->marks == marks_of(s) && was->ends == !can_be_taken_over(s);
}

/* Makes the newly written session the current one. */
static void
switch_session(struct conn *c, unsigned next)
{
    struct conn_sh *r = c->record;
    if (!c->out.lent)
        atomic_store_explicit(&r->out, c->spilled, memory_order_release);
    SHM_POINT();
    atomic_store_explicit(&r->session, next, memory_order_release);
    SHM_POINT();
}

/* Writes the client's request to subscribe or unsubscribe, under the command's usual name. */
static void
put_subscription_change(struct buf *to, const struct session *s, const struct resp_request *request)
{
    struct resp_out out = {.buf = to, .version = 2};
    resp_out_array(&out, (uint64_t)request->argc);
    resp_out_bulk_str(&out, s->last_command);
    for (int i = 1; i < request->argc; i++)
        resp_out_bulk(&out, request->argv[i].data, request->argv[i].len);
}

/* Appends to the current text: in MULTI the newly queued commands, else this request. */
static void
append_to_session(struct conn *c, const struct resp_request *request)
{
    unsigned now = atomic_load_explicit(&c->record->session, memory_order_relaxed);
    struct conn_session_sh *to = conn_table_session(c->session.fd, now ^ 1);
    if (c->session.multi)
        put_queued(&c->words, c->session.multi, c->queued);
    else
        put_subscription_change(&c->words, &c->session, request);
    write_session_fields(c, to);
    to->text_buffer = (uint32_t)(shared_buffers_word(&c->worker->pieces, &c->words, 0) >> 32);
    to->bytes = (uint32_t)c->words.len;
    to->ends |= !c->words.lent; /* the text has outgrown its shared buffer */
    switch_session(c, now ^ 1);
}

static void
rewrite_session(struct conn *c, const struct resp_request *waits)
{
    struct buf *words = &c->worker->words, before = c->words;
    unsigned next = atomic_load_explicit(&c->record->session, memory_order_relaxed) ^ 1;
    struct conn_session_sh *to = conn_table_session(c->session.fd, next);
    bool fits = has_room_for_names(c);
    buf_init(&c->words);
    buf_clear(words, SIZE_MAX);
    if (fits)
        put_session_text(words, c, waits);
    write_session_fields(c, to);
    to->bytes = to->text_buffer = 0;
    if (!fits || !store_session_text(c, to, words))
        to->ends = 1;
    c->whole = words->len;
    switch_session(c, next);
    buf_destroy(&before);
}

/* Can the change be appended? The text also keeps channels that the client has left, so it is
 * rewritten when it has doubled. */
static bool
can_append(const struct conn *c, const struct resp_request *request, const struct conn_mark *m)
{
    if (!c->words.lent || c->session.multi)
        return c->words.lent && c->queued >= 0 && !m->text_changed;
    return request && m->subscribe_argv == request->argv &&
        c->words.len < 2 * c->whole + GROWS_BY &&
        request->bytes + ((size_t)request->argc + 1) * NAME_MORE < c->words.cap - c->words.len;
}

void
progress_session(struct conn *c, const struct resp_request *request)
{
    struct conn_mark *m = &conn_mark;
    struct conn_sh *r = c->record;
    const struct multi *multi = c->session.multi;
    bool more = r && can_append(c, request, m), text_changed = m->text_changed;
    if (m->out == &c->out || !m->out) { /* else another client's request is running */
        m->changed = m->text_changed = false;
        m->subscribe_argv = NULL;
        m->quiet = c->session.flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP);
    }
    if (!r)
        return;
    unsigned now = atomic_load_explicit(&r->session, memory_order_relaxed);
    if (more)
        append_to_session(c, request);
    else if (multi && c->queued >= 0 && !c->words.lent)
        progress_forbid_takeover(c); /* no shared buffer; only progress_save saves it again */
    else if (multi || text_changed || !is_as_written(c, conn_table_session(c->session.fd, now)))
        rewrite_session(c, NULL);
    c->queued = multi ? multi->count : -1;
    progress_note(c);
    atomic_store_explicit(&r->once, 0, memory_order_release);
}

void
progress_wait(struct conn *c, const struct resp_request *request)
{
    if (!c->record)
        return;
    c->wait = waiting_name(&c->session);
    rewrite_session(c, request);
    if (atomic_load_explicit(&c->record->once, memory_order_relaxed) == c->done)
        progress_forbid_takeover(c); /* the command must not run twice */
    progress_note(c);
}

void
progress_open(struct conn *c)
{
    int fd = c->session.fd;
    struct conn_sh *r = conn_table_at(fd);
    if (!r)
        return;
    atomic_store_explicit(&r->place, 0, memory_order_relaxed);
    atomic_store_explicit(&r->in, 0, memory_order_relaxed);
    atomic_store_explicit(&r->out, 0, memory_order_relaxed);
    atomic_store_explicit(&r->counted, 0, memory_order_relaxed);
    atomic_store_explicit(&r->once, 0, memory_order_relaxed);
    atomic_store_explicit(&r->deaths, 0, memory_order_relaxed);
    atomic_store_explicit(&r->heard, 0, memory_order_relaxed);
    c->record = r;
    c->queued = -1;
    rewrite_session(c, NULL);
    conn_table_open(fd);
    if (c->tls && !tls13_share(c))
        c->record = NULL; /* a successor closes it */
}

void
progress_forbid_takeover(struct conn *c)
{
    if (c->record)
        conn_table_session(c->session.fd, atomic_load(&c->record->session))->ends = 1;
}

/* If the record's place is after the session's, a successor concludes that a request has run since:
 * the blocked one, EXEC, or one whose reply was to be skipped. So if the two are equal, they must
 * stay so. */
void
progress_skip_consumed(struct conn *c)
{
    uint64_t before = progress_place(c);
    c->done = c->came - (uint32_t)buf_pending(&c->in);
    if (!c->record)
        return;
    struct conn_session_sh *s = conn_table_session(c->session.fd, atomic_load(&c->record->session));
    if (s->place == before)
        s->place = progress_place(c);
    else if (c->session.multi)
        progress_session(c, NULL);
    SHM_POINT();
    progress_note(c);
}

void
progress_mark_redirect_target(struct conn *c)
{
    if (c->record)
        conn_table_session(c->session.fd, atomic_load(&c->record->session))->flags |=
            c->session.flags & SESSION_HEARS;
}

void
progress_move_up(struct conn *c)
{
    struct shared_buffers *p = &c->worker->pieces;
    struct buf next, old = c->out;
    buf_init(&next);
    if (conn_mark.out == &c->out || buf_pending(&old) > old.cap / 2 ||
        !shared_buffers_lend(p, &next))
        return; /* a command has marks in it, or no buffer would do */
    buf_append(&next, buf_head(&old), buf_pending(&old));
    c->out = next;
    if (c->record)
        atomic_store_explicit(
            &c->record->out, shared_buffers_word(p, &c->out, c->went), memory_order_release);
    SHM_POINT();
    buf_destroy(&old);
}

void
progress_advance_session(struct conn *c)
{
    struct conn_sh *r = c->record;
    if (!r)
        return;
    unsigned now = atomic_load_explicit(&r->session, memory_order_relaxed);
    struct conn_session_sh *s = conn_table_session(c->session.fd, now);
    uint64_t place = atomic_load_explicit(&r->place, memory_order_relaxed);
    uint32_t done = (uint32_t)place - (uint32_t)s->place;
    uint32_t made = (uint32_t)(place >> 32) - (uint32_t)(s->place >> 32);
    if ((done == 0 && made > FAR) || (done > FAR && !c->session.multi && is_as_written(c, s)))
        s->place = place;
}

/* The descriptor will belong to another connection or worker, so no note may name it any more. */
void
progress_leave(struct conn *c)
{
    const struct engine *e = &c->worker->engine;
    struct shm_journal_sh *j = shm_region_journal(e->region, e->slot);
    if (conn_mark.out == &c->out) {
        conn_mark.out = NULL;
        atomic_store_explicit(&c->worker->shared->running, 0, memory_order_release);
    }
    for (unsigned i = 0; i < 2; i++)
        if ((uint32_t)atomic_load_explicit(&j->note[i].conn, memory_order_relaxed) ==
            (uint32_t)c->session.fd + 1)
            atomic_store_explicit(&j->note[i].conn, 0, memory_order_release);
    early_reply_forget(c);
    progress_spill_end(c);
    buf_destroy(&c->words);
    c->record = NULL;
}

void
progress_close(struct conn *c)
{
    if (!c->record)
        return;
    progress_forbid_takeover(c);
    progress_leave(c);
}

/* ---- replies that have outgrown their shared buffer; their copy is a ring ---- */

#define AT_ONCE (64u << 10)    /* bytes that a flush copies */
#define STEP_BYTES (32u << 20) /* that a worker copies in regular work, for all its connections, */
#define STEP_S 0.05            /* and not again within this time */
#define MOST_BYTES (1u << 30)  /* unsent; positions that lie further apart cannot be compared */
#define LOAD_BYTES (16u << 20) /* that a successor reads between two signs of progress */
#define MEASURED_BYTES (4u << 20) /* between two measurements: other workers copy too */
#define PAGE ((uint32_t)sysconf(_SC_PAGESIZE))

/* How many of n bytes from this position on lie before the ring's end. */
static size_t
bytes_before_wrap(uint32_t position, size_t n)
{
    uint64_t room = CONN_SPILL_BYTES - position;
    return n < room ? n : (size_t)room;
}

/* If the release fails, the descriptor's next copy reuses the memory. */
static void
release_spill(int fd, uint32_t position, size_t n)
{
    (void)!fallocate(conn_table_file(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
        conn_table_spill(fd) + position, (off_t)n);
}

static void
publish_spill(struct conn *c, uint32_t copied)
{
    SHM_POINT();
    c->spilled = (uint64_t)CONN_SPILLED << 32 | copied;
    atomic_store_explicit(&c->record->out, c->spilled, memory_order_release);
    SHM_POINT();
}

static bool
needs_copy(const struct conn *c)
{
    size_t unsent = buf_pending(&c->out);
    return c->record && !c->out.lent && unsent > 0 && unsent <= MOST_BYTES;
}

/* Where the replies begin that are neither sent nor copied. */
static uint32_t
first_uncopied(const struct conn *c)
{
    bool ahead = c->spilled && (int32_t)((uint32_t)c->spilled - c->went) > 0;
    return ahead ? (uint32_t)c->spilled : c->went;
}

/* How many bytes those are. The record counts only replies that no command takes back any more. */
static size_t
uncopied_bytes(const struct conn *c)
{
    uint32_t made = (uint32_t)(atomic_load(&c->record->place) >> 32);
    int32_t n = (int32_t)(made - first_uncopied(c));
    return n > 0 && c->early == 0 ? (size_t)n : 0;
}

/* Without the copy the client is lost only if its worker dies, and a copy without spare memory
 * could kill it. */
static bool
may_copy(struct engine *e, size_t n)
{
    if (n <= AT_ONCE)
        return true;
    usage_publish_memory(e);
    return reserve_measure(e) - reserve_cushion(e->control) >= (int64_t)n;
}

/* Copies up to n missing bytes. Returns how many it has tried. */
static size_t
spill_bytes(struct conn *c, size_t n)
{
    const uint32_t from = first_uncopied(c);
    size_t done = 0;
    n = bytes_before_wrap(from, n);
    xassert(from - c->went + n <= buf_pending(&c->out));
    if (!c->spilled)
        c->spill_start = from - from % PAGE;
    while (done < n) {
        if (!may_copy(&c->worker->engine, n - done)) {
            n = done;
            break;
        }
        const ssize_t written = pwrite(conn_table_file(),
            buf_head(&c->out) + (from - c->went) + done, MIN(n - done, MEASURED_BYTES),
            conn_table_spill(c->session.fd) + from + (off_t)done);
        if (written <= 0)
            break;
        done += (size_t)written;
    }
    publish_spill(c, from + (uint32_t)done);
    return n;
}

void
progress_spill_after_flush(struct conn *c)
{
    if (needs_copy(c))
        spill_bytes(c, uncopied_bytes(c) <= AT_ONCE ? uncopied_bytes(c) : 0);
    else
        progress_spill_end(c);
}

static void
release_sent_spill(struct conn *c)
{
    size_t n = bytes_before_wrap(
        c->spill_start, (uint32_t)(c->went - c->went % PAGE - c->spill_start));
    if (n > 0)
        release_spill(c->session.fd, c->spill_start, n);
    c->spill_start += (uint32_t)n;
}

void
progress_spill_step(struct conn *c)
{
    static ev_tstamp refilled;
    static size_t budget;
    if (!needs_copy(c))
        return;
    if (ev_now(c->worker->loop) - refilled > STEP_S || ev_now(c->worker->loop) < refilled) {
        refilled = ev_now(c->worker->loop);
        budget = STEP_BYTES;
    }
    budget -= spill_bytes(c, uncopied_bytes(c) < budget ? uncopied_bytes(c) : budget);
    release_sent_spill(c);
}

void
progress_spill_end(struct conn *c)
{
    if (__builtin_expect(!c->spilled, 1))
        return;
    c->spilled = 0;
    if (c->record && !c->out.lent)
        atomic_store_explicit(&c->record->out, 0, memory_order_release);
    progress_spill_discard(c->session.fd);
}

bool
progress_spill_covers(uint64_t word, uint32_t made)
{
    return word >> 32 == CONN_SPILLED && (int32_t)((uint32_t)word - made) >= 0;
}

bool
progress_spill_load(struct conn *c, uint32_t made)
{
    const struct engine *e = &c->worker->engine;
    c->spill_start = c->went - c->went % PAGE;
    publish_spill(c, made); /* the copy may be longer, if a message was cut off (takeover.c) */
    if (!buf_reserve(&c->out, made - c->went))
        return false;
    for (uint32_t at = c->went; at != made;) {
        size_t n = bytes_before_wrap(at, made - at < LOAD_BYTES ? made - at : LOAD_BYTES);
        off_t from = conn_table_spill(c->session.fd) + at;
        if (pread(conn_table_file(), c->out.data + c->out.len, n, from) != (ssize_t)n)
            return false;
        c->out.len += n;
        at += (uint32_t)n;
        shm_region_progress(e->region);
    }
    return true;
}

void
progress_spill_discard(int fd)
{
    release_spill(fd, 0, CONN_SPILL_BYTES);
}

/* ---- before an upgrade or a move ---- */

static void
save_input(struct conn *c)
{
    uint32_t n = c->came - c->done;
    if (n == 0 || c->in.lent || n > c->in.len) /* the last: input follows QUIT */
        return;
    if (transit_put_large(c->session.fd, CONN_TRANSIT_INPUT, c->in.data + c->in.len - n, n))
        atomic_store_explicit(&c->record->in, transit_word(c->done), memory_order_release);
}

bool
progress_can_save_session(const struct conn *c)
{
    return can_be_taken_over(&c->session) && !c->closing &&
        !(c->session.flags & (SESSION_WAITS | SESSION_CLOSE_NOW));
}

void
progress_save_session(struct conn *c)
{
    const struct session *s = &c->session;
    unsigned now = atomic_load_explicit(&c->record->session, memory_order_relaxed);
    struct conn_session_sh *to = conn_table_session(s->fd, now ^ 1);
    struct buf *words = &c->worker->words;
    if (!conn_table_session(s->fd, now)->ends || !progress_can_save_session(c))
        return;
    buf_clear(words, SIZE_MAX);
    put_session_text(words, c, NULL);
    if (!buf_failed(words) &&
        transit_put_large(s->fd, CONN_TRANSIT_WORDS, words->data, words->len)) {
        write_session_fields(c, to);
        to->text_buffer = TRANSIT;
        to->bytes = (uint32_t)words->len;
        switch_session(c, now ^ 1);
    }
    buf_clear(words, 0);
}

void
progress_save(struct conn *c)
{
    if (!c->record)
        return;
    save_input(c);
    progress_save_session(c);
    if (c->tls && !c->tls->came.lent)
        tls13_pack(c);
    if (!needs_copy(c))
        return;
    spill_bytes(c, uncopied_bytes(c));
    spill_bytes(c, uncopied_bytes(c)); /* the rest, if the first call came to the ring's end */
}
