/* spill.h - a copy, for a successor, of unsent replies that have outgrown their piece (pieces.h).
 *
 * Large replies are made in private memory, which is several times faster to fill than shared
 * memory, and most of them leave at once. If a client is slow to read them, the worker copies them
 * into the connection table's file (conn_table_spill), each byte at its position in the stream of
 * replies. The record's word `out` then is CONN_SPILLED and the position up to which the copy is
 * complete. A successor goes on with the connection if that covers all replies that were made.
 *
 * The worker copies in its regular work, ten times a second, and at most 32 MB each time, so that
 * its other clients do not wait long. An upgrade waits a moment for that (conn_table_is_busy).
 *
 * Process: worker. Locks: none. Crash: the word changes after the bytes are there. Fails: without
 * memory for the copy, the connection ends with its worker.
 */
#ifndef KVSTASH_WORKER_SPILL_H
#define KVSTASH_WORKER_SPILL_H

#include "worker/conn.h"

/* The socket has taken what it can. Copies a short rest at once, and frees a copy that is no longer
 * needed. */
void spill_after_flush(struct conn *c);
/* Regular work: copies more, and frees the copy of what has left. */
void spill_step(struct conn *c);
/* Frees the copy, if the connection has one. */
void spill_end(struct conn *c);

/* ---- for a successor ---- */

/* Does this value of the record's `out` promise a copy of all replies up to position `made`? */
bool spill_covers(uint64_t word, uint32_t made);
/* Fills c->out with the replies from c->went up to `made`. False: no memory. */
bool spill_load(struct conn *c, uint32_t made);
/* Frees whatever copy a dead worker had for this descriptor, which is about to be closed. */
void spill_discard(int fd);

#endif
