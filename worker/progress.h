/* progress.h - records how far a worker has got with each connection, so that a successor can
 * continue there (takeover.h). connections/conn_table.h defines the records.
 *
 * The successor relies on these rules:
 *   - Before the worker reads a socket, the record names the shared buffer for the bytes.
 *   - Before a request runs, the record names the shared buffer for the replies.
 *   - A commit notes its request (exec/exec_dispatch.c). The record's `place` has it too before
 *     requests of another connection run, and before replies are sent.
 *   - A request that changes the session is done when the session is saved; one store does both.
 * Requests after the last note run again: they have changed nothing, and their replies are not
 * sent.
 *
 * A TLS connection has a record to write from the end of its handshake on, if a successor can get
 * its keys (tls13.h).
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_PROGRESS_H
#define KVSTASH_WORKER_PROGRESS_H

#include "shm/shm_crash.h"
#include "worker/conn.h"

/* Marks the connection as served in its record. With TLS, call it again after the handshake. */
void progress_open(struct conn *c);
/* Saves the session, which may have changed in a way that a successor must know. request: the one
 * that changed it, or NULL. */
void progress_session(struct conn *c, const struct resp_request *request);
/* The request blocks, and has no reply yet: a successor runs it again. */
void progress_wait(struct conn *c, const struct resp_request *request);
/* A successor must close the connection, for example because its input is not a request. */
void progress_forbid_takeover(struct conn *c);
/* Counts consumed bytes that were not a request as done (progress_consumed). */
void progress_skip_consumed(struct conn *c);
/* The connection closes, */
void progress_close(struct conn *c);
/* or another worker continues it. */
void progress_leave(struct conn *c);
/* The client may receive others' invalidations from now on (clients/tracking_redirect.h). */
void progress_mark_redirect_target(struct conn *c);
/* Moves unsent replies to the start of a new shared buffer, to make room after them. */
void progress_move_up(struct conn *c);
/* Regular work. Positions wrap, so the session's place must not lag by half of their range. It lags
 * while a client only receives messages, or sends nothing that changes its session. */
void progress_advance_session(struct conn *c);
/* Copies all that the connection has in private memory into the table's file: input, session and
 * replies. The worker must not serve it afterwards. Without memory for a copy, the successor closes
 * it. */
void progress_save(struct conn *c);
/* The same for the session alone, if its text had no shared buffer. On success its `ends` becomes
 * 0. */
void progress_save_session(struct conn *c);
/* Would that succeed, given the memory? */
bool progress_can_save_session(const struct conn *c);

/* ---- replies that have outgrown their shared buffer ----
 *
 * Large replies are made in private memory, which is several times faster to fill than shared
 * memory, and most of them are sent at once. If a client is slow to read them, the worker copies
 * them into the connection table's file (conn_table_spill), each byte at its position in the stream
 * of replies. The record's word `out` then is CONN_SPILLED and the position up to which the copy is
 * complete. A successor continues the connection if that covers all replies that were made.
 *
 * The worker copies in its regular work, ten times a second, and at most 32 MB each time, so that
 * its other clients do not wait long.
 *
 * Without memory for the copy, the connection ends with its worker. */

/* The socket has taken what it can. Copies a short rest at once, and frees a copy that is no longer
 * needed. */
void progress_spill_after_flush(struct conn *c);
/* Regular work: copies more, and frees the copy of what is sent. */
void progress_spill_step(struct conn *c);
/* Frees the copy, if the connection has one. */
void progress_spill_end(struct conn *c);

/* For a successor: does this value of `out` promise a copy of all replies up to position `made`? */
bool progress_spill_covers(uint64_t word, uint32_t made);
/* Fills c->out with the replies from c->went up to `made`. False: no memory. */
bool progress_spill_load(struct conn *c, uint32_t made);
/* Frees whatever copy a dead worker had for this descriptor, which is about to be closed. */
void progress_spill_discard(int fd);

/* ---- positions ---- */

static inline uint64_t
progress_place(const struct conn *c)
{
    uint32_t made = c->went - (uint32_t)c->out.off + (uint32_t)c->out.len;
    return (uint64_t)made << 32 | c->done;
}

/* Stores the connection's current position in its record. */
static inline void
progress_note(struct conn *c)
{
    struct conn_sh *r = c->record;
    if (!r)
        return;
    if (!c->out.lent)
        atomic_store_explicit(&r->out, c->spilled, memory_order_release);
    atomic_store_explicit(&r->place, progress_place(c), memory_order_release);
}

/* Call it before writing a reply: it takes a buffer, and names it in the record. */
static inline void
progress_replies(struct conn *c)
{
    if (c->out.len > 0) /* the record already names the buffer */
        return;
    if (c->out.cap == 0)
        rooms_take(&c->worker->rooms, &c->out);
    if (c->record)
        atomic_store_explicit(&c->record->out,
            shared_buffers_word(&c->worker->pieces, &c->out, c->went), memory_order_release);
}

/* Names the input buffer in the record, before a read. */
static inline void
progress_input(struct conn *c)
{
    if (c->record)
        atomic_store_explicit(&c->record->in,
            shared_buffers_word(&c->worker->pieces, &c->in, c->came - (uint32_t)c->in.len),
            memory_order_release);
}

/* Counts all consumed input as done, also bytes that were not a request (empty lines). */
static inline void
progress_consumed(struct conn *c)
{
    if (__builtin_expect(c->came - c->done > buf_pending(&c->in), 0))
        progress_skip_consumed(c);
}

/* Call it before pushing `bytes` to the client. While the message stays in the mailbox, a successor
 * can truncate the pushed bytes (inbox.h). */
static inline void
progress_give(struct conn *c, size_t bytes)
{
    uint64_t letter = c->worker->giving;
    if (c->out.lent && c->out.cap - c->out.len < bytes)
        progress_move_up(c);
    progress_replies(c);
    if (letter == 0 || letter == c->heard || !c->record)
        return;
    c->heard = letter;
    atomic_store_explicit(&c->record->heard,
        (uint64_t)conn_message_id(letter - 1) << 32 | progress_place(c) >> 32,
        memory_order_release);
    SHM_POINT();
}

/* Call it after the push. A blocked client stays blocked. */
static inline void
progress_given(struct conn *c)
{
    if (__builtin_expect(c->session.flags & SESSION_WAITS, 0) && c->record)
        conn_table_session(c->session.fd, atomic_load(&c->record->session))->place = progress_place(
            c);
    progress_note(c);
    SHM_POINT();
}

/* The connection's requests begin to run. */
static inline void
progress_begin(struct conn *c)
{
    struct conn_mark *m = &conn_mark;
    m->done = c->done;
    m->changed = false;
    m->out = c->record ? &c->out : NULL;
    if (!c->record)
        return;
    m->conn = c->record;
    m->fd = (uint32_t)c->session.fd;
    m->base = c->went - (uint32_t)c->out.off;
    m->quiet = c->session.flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP);
    atomic_store_explicit(&c->worker->shared->running, m->fd + 1, memory_order_release);
}

/* They stop; those up to the mark have run. If they ran during a slow script (busy_script.h), a
 * death counts against the script's request again. */
static inline void
progress_end(struct conn *c)
{
    struct conn_mark *m = &conn_mark;
    const struct conn *script = c->worker->script;
    c->done = m->done;
    progress_note(c);
    if (m->out)
        atomic_store_explicit(&c->worker->shared->running,
            script ? (uint32_t)script->session.fd + 1 : 0, memory_order_release);
    m->out = NULL;
}

/* A transfer of a unix socket, whose bytes the kernel does not count, begins or has ended. */
static inline void
progress_moves(struct conn *c, bool now)
{
    if (__builtin_expect(c->session.flags & SESSION_UNIX, 0) && c->record)
        atomic_store_explicit(&c->record->counted,
            now ? CONN_MOVES : (uint64_t)c->went << 32 | c->came, memory_order_release);
}

#endif
