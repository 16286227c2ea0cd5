/* memory.h - private memory of clients: at the limit the largest are closed, so that the kernel never chooses.
 *
 * The limit is maxmemory-clients, and whatever that says, the server's share of the machine for private memory. What all
 * workers' clients hold together counts, as of the end of each one's last turn. The worker whose clients have grown looks at
 * all of them and marks the largest to be closed, as CLIENT KILL does. A client with CLIENT NO-EVICT is spared
 * maxmemory-clients, not the machine's share. What is left counts for maxmemory, so keys may have to make room for it.
 *
 * A worker also measures the whole server's memory, the more often the less is spare (runtime/memory/reserve.h).
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_MEMORY_H
#define KVSTASH_WORKER_MEMORY_H

#include "worker/conn.h"

/* From now on a buffer of this process fails (base/buf.h) if it would grow beyond the memory limit. */
void memory_start(struct worker *w);
/* A look, from the worker's regular work. */
void memory_look(struct worker *w);
/* The client may hold more or less than when it was noted last: what others see of it, and the sums, are to be right at once. */
void memory_note(struct conn *c);
/* It leaves. */
void memory_forget(struct conn *c);
/* Keeps the limits if clients have grown since, or parameters changed: before requests run that ask for it, and before their replies
 * leave. No transaction is open. */
void memory_turn(struct worker *w);
/* How many bytes the buffers of one client may take: as many as those of all. */
uint64_t memory_client_limit(const struct worker *w, uint32_t session_flags);
/* Should the client's next commands wait until it has read some replies? That keeps a large pipeline within the memory limit. A client
 * that reads nothing for two seconds may be blocked in sending, so it waits no longer. */
bool memory_awaits_reader(struct conn *c);
/* May one client's buffers be so large? Judged when they grow, between the looks. */
bool memory_is_too_much(const struct worker *w, uint64_t bytes, uint32_t session_flags);

#endif
