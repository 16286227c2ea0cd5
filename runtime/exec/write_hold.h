/* write_hold.h - which requests may write, and when writes have to wait.
 *
 * A shutdown, a late disk, CLIENT PAUSE WRITE, a failover and a change of role all hold writes
 * back. They share one answer to "may this request write?", so no way to write slips past one of
 * them. The answer errs on the side of holding: a script counts unless it declares no-writes.
 *
 * A process that needs writes to stop sets its flag, raises the epoch, and waits until the epoch
 * has passed (shm/alloc/shm_epoch.h). Requests that were running then have committed, also in offload
 * workers; parked ones are checked again before they run.
 *
 * Process: workers, replicator. Locks: none may be held for the questions about a request.
 * Fails: a client's commit after the point of the last save is asserted.
 */
#ifndef KVSTASH_EXEC_WRITE_HOLD_H
#define KVSTASH_EXEC_WRITE_HOLD_H

#include "lib/base/xassert.h"
#include "runtime/call/cmd.h"
#include "runtime/server/check.h"
#include "runtime/server/control.h"

/* May the request change data? EXEC may if one of its commands may. */
bool write_hold_may_write(const struct check_request *q);
/* Is it refused or redirected wherever writes are? That includes a function, and a script with a
 * first line of "#!", without the flag no-writes. It looks their text up, so ask it last. */
bool write_hold_is_write(const struct check_request *q);
/* Does CLIENT PAUSE hold some commands back now? */
bool write_hold_is_paused(const struct engine *e);
/* Does the current pause hold the request? As in Redis, a pause of writes also holds PUBLISH,
 * because it would move the replication offset. */
bool write_hold_pauses(const struct check_request *q);
/* Does repl-backpressure hold the request because it publishes? Messages fill the stream as writes
 * do, so otherwise publishers could keep the lag high and all writers waiting. */
bool write_hold_throttles_message(const struct check_request *q);
/* In a cluster: must its messages wait until another node has caught up (publish_must_wait)? */
bool write_hold_awaits_nodes(const struct check_request *q);
/* Is a pause or a shutdown holding writes? For writes that no new request starts: the later steps
 * of MIGRATE, a blocked client's timer, a primary's stream, expiry and eviction. */
bool write_hold_is_on(const struct engine *e);

/* Call it just before the command commits. If the assertion fails, the transaction is undone and
 * the client gets no acknowledgement. The server's own sessions have no id and acknowledge nothing. */
static inline void
write_hold_assert_commit(const struct cmd *c)
{
    /* relaxed: the epoch orders it after all commits that are allowed */
    uint32_t refuse = atomic_load_explicit(
        &c->engine->control->persist.refuse_writes, memory_order_relaxed);
    if (__builtin_expect(refuse & PERSIST_REFUSE_FINAL, 0))
        xassert(c->dirty == 0 || c->session->id == 0 || c->engine->exec.applies);
}

/* Must the server delete nothing by itself now, because of a pause or a shutdown, or because another
 * server may be the primary by now? */
bool exec_rests(const struct engine *e);
/* The same, or because it is a replica. */
bool exec_keeps_all(const struct engine *e);
/* The same, or because the source of a move decides which keys expire or are evicted. */
bool exec_keeps_keys(const struct engine *e);

#endif
