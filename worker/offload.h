/* offload.h - moves a client with a long command to a process that has no other clients, so that
 * nobody else waits.
 *
 * Under the locks of a command's keys, exec finds that the command would touch very many elements
 * (long/exec_offload.h), and undoes it. The worker then moves the connection to an offload worker
 * (server/offload.h): an ordinary worker in an extra slot, which accepts no connections. There the
 * command runs as usual. As soon as its reply is sent, the connection moves to an ordinary worker
 * (balance.h).
 *
 *     worker                                          offload worker
 *     exec: SHM_WANT_OFFLOAD; the command is parked
 *     sends earlier replies
 *     offload_claim; moves_give       -- socket -->   moves_take: runs one request
 *                                                     sends its reply
 *     moves_take: runs the next one   <-- socket --   moves_give
 *
 * Invariants:
 *   - One worker owns the connection, as its record says (connections/conn_table.h). Only that
 *     worker reads, writes and runs requests. So replies keep their order, and nothing runs twice.
 *   - A connection moves only between requests, when all its replies are sent. Requests that have
 *     not run move with it (transit.h). No read is under way: io_uring's reads all end within a
 *     turn's reading step (base/transfer.h).
 *   - If either worker dies, its successor continues from the record (takeover.h). A command that
 *     has not committed runs again; one that has is answered.
 *
 *     death of            at which moment                  what happens
 *     the worker          the command is parked            its successor also finds it long
 *     the worker          it has made a claim              the offload worker waits, then is free
 *     either              the connection is in transit     the successor of either takes it
 *     the offload worker  it runs the command              its successor runs or answers it
 *
 * A command runs in place, and delays the worker's other clients, if its connection cannot move: it
 * subscribes, tracks keys (CLIENT TRACKING), is a replica's, or uses TLS before 1.3. It also does
 * so after CLIENT REPLY SKIP or ASKING, or if no offload worker starts within a second. A script
 * stays once it has reached busy-reply-threshold, and a transaction after WATCH
 * (long/exec_offload.c).
 *
 * A client takes along its queued commands, its watched keys (clients/watch.h), its last command's
 * name and CLIENT REPLY OFF. CLIENT LIST and CLIENT KILL also find it in transit
 * (clients/moving_clients.h).
 *
 * A blocking command that finds no data in an offload worker moves back without having run, because
 * its client would wait there for others' long commands too. It does block there if the client does
 * not read its earlier replies, and so does WAIT.
 *
 * Each offload worker runs one long command at a time. Further ones stay parked in their worker for
 * some seconds at most, and then run in place. So does a command whose client neither reads the
 * earlier replies nor has room to send more. Many long commands release their shards between steps
 * (long/long_read.h, long/stored.h). For the others, a process that needs one of the shards waits.
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_OFFLOAD_H
#define KVSTASH_WORKER_OFFLOAD_H

#include "worker/conn.h"

/* Installs the hook that exec calls. */
void offload_start(struct worker *w);
/* This worker is ready to serve, and may have clients of its predecessor. */
void offload_up(struct worker *w);
/* The connection's last command must not run here: its next try is in another worker. */
void offload_note(struct conn *c);
/* Does the connection wait for that move? */
static inline bool
offload_awaits(const struct conn *c)
{
    return c->offload_since != 0;
}
/* The connection closes or leaves. */
void offload_forget(struct conn *c);
/* Moves the connections that are ready. Call it at the end of a turn, after the replies are
 * sent. */
void offload_turn(struct worker *w);
/* Regular work. True: this is an offload worker that nobody has needed for a while, so it must
 * exit. */
bool offload_is_over(struct worker *w);

#endif
