/* progress.c - see progress.h. */
#include "worker/progress.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/acl/acl_user.h"
#include "lib/resp/resp_write.h"
#include "runtime/clients/saved.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/clients/waiting.h"
#include "runtime/exec/multi.h"
#include "replication/replica/cmd_handshake.h"
#include "runtime/memory/reserve.h"
#include "shm/shm_crash.h"
#include "worker/early.h"
#include "worker/tls13.h"
#include "worker/transit.h"

#define NAME_MORE 16u  /* of a channel in a request: its length, and ends of lines */
#define GROWS_BY 4096u /* words: more than that, and twice, before they are written anew */
#define FAR (1u << 30) /* bytes: a session's place follows that of its requests and replies */

/* Flags that only this process can make good on. */
#define OWN_FLAGS (SESSION_MONITOR | SESSION_FOLLOWER | SESSION_LEADER)

/* Can another worker go on with the session? Not while a command waits that has done something already:
 * nobody knows how much. Nor while a client that listens to channels waits for data: it would be given
 * messages before the command that waits is asked again, and one place says how far both are. */
static bool
goes_on(const struct session *s)
{
    return !(s->flags & OWN_FLAGS) && !(session_listens(s) && (s->flags & SESSION_WAITS)) &&
        !s->migration && s->awaits == 0 && !s->returns && !cmd_handshake_has_begun(s);
}

/* Is there a place for the names of its channels? Others need pieces for their requests and replies. */
static bool
has_room_for_names(const struct conn *c)
{
    size_t n = subscriptions_saved_bytes(&c->session);
    return n <= CONN_TEXT_MAX || (n <= CONN_PIECE_BYTES / 2 && pieces_are_many(&c->worker->pieces));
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

/* Commands that MULTI keeps, from one on. */
static void
put_queued(struct buf *to, const struct multi *m, int from)
{
    struct resp_out out = {.buf = to, .version = 2};
    for (int i = from; i < m->count; i++)
        put_request(&out, m->command[i].argc, m->command[i].argv);
}

/* What it has in words: user, name, and requests that make anew what else it has. waits: the last of them,
 * which has no reply yet; NULL: there is none. */
static void
put_words(struct buf *to, const struct conn *c, const struct resp_request *waits)
{
    const struct session *s = &c->session;
    struct resp_out out = {.buf = to, .version = 2};
    const char *user = s->user ? s->user->name : "", *name = s->name ? s->name : "";
    buf_append(to, user, strlen(user) + 1);
    buf_append(to, name, strlen(name) + 1);
    /* Resting watchers must leave pieces for the clients that cannot go on without one. */
    const bool has_room = s->multi || c->worker->pieces.free > CONN_PIECES / 16 * 15;
    saved_write(&c->worker->engine, s, has_room, &out);
    if (waits)
        waiting_write_request(s, waits->argc, waits->argv, &out);
    if (!s->multi)
        return;
    resp_out_array(&out, 1);
    resp_out_bulk_str(&out, "MULTI");
    put_queued(to, s->multi, 0);
}

/* Where the words lie: in the record, or in a piece if they are long or will be. False: there is none. */
static bool
place_words(struct conn *c, struct conn_session_sh *to, const struct buf *words)
{
    size_t room = to->marks & CONN_HAS_START ? sizeof to->short_text : sizeof to->text;
    to->bytes = (uint32_t)words->len;
    to->piece = 0;
    if (words->len <= room && !c->session.multi) {
        memcpy(to->text, words->data, words->len);
        return !buf_failed(words);
    }
    if (!pieces_lend(&c->worker->pieces, &c->words) || words->len > c->words.cap) {
        buf_destroy(&c->words); /* else write_more would add to words that are not there */
        return false;
    }
    buf_append(&c->words, words->data, words->len);
    to->piece = (uint32_t)(pieces_word(&c->worker->pieces, &c->words, 0) >> 32);
    return true;
}

static void
write_facts(const struct conn *c, struct conn_session_sh *to)
{
    const struct session *s = &c->session;
    to->place = progress_place(c);
    to->id = s->id;
    to->created_ms = s->created_ms;
    to->user = s->user ? s->user->id : 0;
    to->ends = !goes_on(s);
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
        was->quorum == s->quorum && was->marks == marks_of(s) && was->ends == !goes_on(s);
}

/* The session that was written counts from here on. */
static void
turn_over(struct conn *c, unsigned next)
{
    struct conn_sh *r = c->record;
    if (!c->out.lent)
        atomic_store_explicit(&r->out, c->spilled, memory_order_release);
    SHM_POINT();
    atomic_store_explicit(&r->session, next, memory_order_release);
    SHM_POINT();
}

/* What the client has said to begin or end to listen, by the command's usual name. */
static void
put_listened(struct buf *to, const struct session *s, const struct resp_request *request)
{
    struct resp_out out = {.buf = to, .version = 2};
    resp_out_array(&out, (uint64_t)request->argc);
    resp_out_bulk_str(&out, s->last_command);
    for (int i = 1; i < request->argc; i++)
        resp_out_bulk(&out, request->argv[i].data, request->argv[i].len);
}

/* The words grow behind those that count now: in MULTI by the commands that came since, else by this
 * request. */
static void
write_more(struct conn *c, const struct resp_request *request)
{
    unsigned now = atomic_load_explicit(&c->record->session, memory_order_relaxed);
    struct conn_session_sh *to = conn_table_session(c->session.fd, now ^ 1);
    if (c->session.multi)
        put_queued(&c->words, c->session.multi, c->queued);
    else
        put_listened(&c->words, &c->session, request);
    write_facts(c, to);
    to->piece = (uint32_t)(pieces_word(&c->worker->pieces, &c->words, 0) >> 32);
    to->bytes = (uint32_t)c->words.len;
    to->ends |= !c->words.lent; /* they have outgrown it */
    turn_over(c, now ^ 1);
}

static void
write_anew(struct conn *c, const struct resp_request *waits)
{
    struct buf *words = &c->worker->words, before = c->words;
    unsigned next = atomic_load_explicit(&c->record->session, memory_order_relaxed) ^ 1;
    struct conn_session_sh *to = conn_table_session(c->session.fd, next);
    bool fits = has_room_for_names(c);
    buf_init(&c->words);
    buf_clear(words, SIZE_MAX);
    if (fits)
        put_words(words, c, waits);
    write_facts(c, to);
    to->bytes = to->piece = 0;
    if (!fits || !place_words(c, to, words))
        to->ends = 1;
    c->whole = words->len;
    turn_over(c, next);
    buf_destroy(&before);
}

/* Is what is new to be written behind what stands there? It also tells of channels that the client has
 * left since: so all is written anew when it has doubled. */
static bool
grows(const struct conn *c, const struct resp_request *request, const struct conn_mark *m)
{
    if (!c->words.lent || c->session.multi)
        return c->words.lent && c->queued >= 0 && !m->renamed;
    return request && m->listened == request->argv && c->words.len < 2 * c->whole + GROWS_BY &&
        request->bytes + ((size_t)request->argc + 1) * NAME_MORE < c->words.cap - c->words.len;
}

void
progress_session(struct conn *c, const struct resp_request *request)
{
    struct conn_mark *m = &conn_mark;
    struct conn_sh *r = c->record;
    const struct multi *multi = c->session.multi;
    bool more = r && grows(c, request, m), renamed = m->renamed;
    if (m->out == &c->out || !m->out) { /* else another one's request is under way */
        m->changed = m->renamed = false;
        m->listened = NULL;
        m->quiet = c->session.flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP);
    }
    if (!r)
        return;
    unsigned now = atomic_load_explicit(&r->session, memory_order_relaxed);
    if (more)
        write_more(c, request);
    else if (multi && c->queued >= 0 && !c->words.lent)
        progress_ends(c); /* the transaction has no piece; only progress_save writes it again */
    else if (multi || renamed || !is_as_written(c, conn_table_session(c->session.fd, now)))
        write_anew(c, NULL);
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
    write_anew(c, request);
    if (atomic_load_explicit(&c->record->once, memory_order_relaxed) == c->done)
        progress_ends(c); /* the command says that it must not be asked again */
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
    write_anew(c, NULL);
    conn_table_open(fd);
    if (c->tls && !tls13_share(c))
        c->record = NULL; /* it is closed by a successor */
}

void
progress_ends(struct conn *c)
{
    if (c->record)
        conn_table_session(c->session.fd, atomic_load(&c->record->session))->ends = 1;
}

/* A successor takes a place behind the session's for a request that has run since: the one that waited,
 * EXEC, or the one whose reply was to be skipped. So where the two are the same, they stay so. */
void
progress_pass_over(struct conn *c)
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
progress_hears(struct conn *c)
{
    if (c->record)
        conn_table_session(c->session.fd, atomic_load(&c->record->session))->flags |=
            c->session.flags & SESSION_HEARS;
}

void
progress_move_up(struct conn *c)
{
    struct pieces *p = &c->worker->pieces;
    struct buf next, old = c->out;
    buf_init(&next);
    if (conn_mark.out == &c->out || buf_pending(&old) > old.cap / 2 || !pieces_lend(p, &next))
        return; /* a command has marks in it; or they outgrow a piece */
    buf_append(&next, buf_head(&old), buf_pending(&old));
    c->out = next;
    if (c->record)
        atomic_store_explicit(
            &c->record->out, pieces_word(p, &c->out, c->went), memory_order_release);
    SHM_POINT();
    buf_destroy(&old);
}

void
progress_keep_up(struct conn *c)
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

/* The number will be another connection's, or another worker's: no note may speak of this one then. */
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
    early_forget(c);
    progress_spill_end(c);
    buf_destroy(&c->words);
    c->record = NULL;
}

void
progress_close(struct conn *c)
{
    if (!c->record)
        return;
    progress_ends(c);
    progress_leave(c);
}

/* ---- replies that have outgrown their piece: positions wrap, so their copy is a ring ---- */

#define AT_ONCE (64u << 10)    /* bytes that a flush copies */
#define STEP_BYTES (32u << 20) /* that a worker copies in regular work, for all its connections, */
#define STEP_S 0.05            /* and not again within this time */
#define MOST_BYTES (1u << 30)  /* unsent; positions that lie further apart cannot be compared */
#define LOAD_BYTES (16u << 20) /* that a successor reads between two signs of progress */
#define MEASURED_BYTES (4u << 20) /* between two measurements: other workers copy too */
#define PAGE ((uint32_t)sysconf(_SC_PAGESIZE))

/* How many of n bytes from this position on lie before the ring's end. */
static size_t
in_one_run(uint32_t position, size_t n)
{
    uint64_t room = CONN_SPILL_BYTES - position;
    return n < room ? n : (size_t)room;
}

/* Memory that cannot be given back is used again by the descriptor's next copy. */
static void
give_back(int fd, uint32_t position, size_t n)
{
    (void)!fallocate(conn_table_file(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
        conn_table_spill(fd) + position, (off_t)n);
}

static void
publish(struct conn *c, uint32_t copied)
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
first_missing(const struct conn *c)
{
    bool ahead = c->spilled && (int32_t)((uint32_t)c->spilled - c->went) > 0;
    return ahead ? (uint32_t)c->spilled : c->went;
}

/* How many bytes those are. The record counts only replies that no command takes back any more. */
static size_t
missing(const struct conn *c)
{
    uint32_t made = (uint32_t)(atomic_load(&c->record->place) >> 32);
    int32_t n = (int32_t)(made - first_missing(c));
    return n > 0 && c->early == 0 ? (size_t)n : 0;
}

/* Without the copy the client is lost only if its worker dies, and the copy could cause that. */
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
copy(struct conn *c, size_t n)
{
    const uint32_t from = first_missing(c);
    size_t done = 0;
    n = in_one_run(from, n);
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
    publish(c, from + (uint32_t)done);
    return n;
}

void
progress_spill_after_flush(struct conn *c)
{
    if (needs_copy(c))
        copy(c, missing(c) <= AT_ONCE ? missing(c) : 0);
    else
        progress_spill_end(c);
}

static void
give_back_sent(struct conn *c)
{
    size_t n = in_one_run(c->spill_start, (uint32_t)(c->went - c->went % PAGE - c->spill_start));
    if (n > 0)
        give_back(c->session.fd, c->spill_start, n);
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
    budget -= copy(c, missing(c) < budget ? missing(c) : budget);
    give_back_sent(c);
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
    publish(c, made); /* the copy may be longer, if a message was cut off (takeover.c) */
    if (!buf_reserve(&c->out, made - c->went))
        return false;
    for (uint32_t at = c->went; at != made;) {
        size_t n = in_one_run(at, made - at < LOAD_BYTES ? made - at : LOAD_BYTES);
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
    give_back(fd, 0, CONN_SPILL_BYTES);
}

/* ---- before an upgrade or a move ---- */

static void
save_input(struct conn *c)
{
    uint32_t n = c->came - c->done;
    if (n == 0 || c->in.lent || n > c->in.len) /* the last: it has sent more behind QUIT */
        return;
    if (transit_put_large(c->session.fd, CONN_TRANSIT_INPUT, c->in.data + c->in.len - n, n))
        atomic_store_explicit(&c->record->in, transit_word(c->done), memory_order_release);
}

bool
progress_can_save_session(const struct conn *c)
{
    return goes_on(&c->session) && !c->closing &&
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
    put_words(words, c, NULL);
    if (!buf_failed(words) &&
        transit_put_large(s->fd, CONN_TRANSIT_WORDS, words->data, words->len)) {
        write_facts(c, to);
        to->piece = TRANSIT;
        to->bytes = (uint32_t)words->len;
        turn_over(c, now ^ 1);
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
    copy(c, missing(c));
    copy(c, missing(c)); /* the rest, if the first call came to the ring's end */
}
