/* offload.h - a long command runs in a process that has no other clients, so nobody else waits for it.
 *
 * exec finds out, under the locks of a command's keys, that it would touch very many elements
 * (long/exec_offload.h). It undoes what the command has done, and the worker moves the connection to
 * an offload worker (server/offload.h): a worker like all others, in a place beyond their number,
 * that accepts nobody. There the command runs as any command does. As soon as its reply has left, the
 * connection goes to an ordinary worker (balance.h).
 *
 *     worker                                          offload worker
 *     exec: SHM_WANT_OFFLOAD; the command is parked
 *     earlier replies leave
 *     offload_claim; moves_give       -- socket -->   moves_take: runs one request
 *                                                     its reply leaves
 *     moves_take: runs the next one   <-- socket --   moves_give
 *
 * What holds at each moment:
 *   - One worker owns the connection, as its record says (connections/conn_table.h). Only that one reads,
 *     writes and runs. So replies keep their order, and nothing runs twice.
 *   - A connection moves only between requests, when all its replies have left. Requests that have
 *     come and have not run move with it (transit.h). No read is under way: io_uring's have all ended
 *     when a turn's reading has (base/transfer.h).
 *   - Whoever dies, the successor of his slot goes on by the record, as after any worker's death
 *     (takeover.h): a command that has not committed runs again, one that has is answered.
 *
 *     death of                  at which moment                  what happens
 *     the worker                the command is parked            its successor finds it to be long, too
 *     the worker                it has taken an offload worker   that one waits in vain, and is free again
 *     either                    the connection is on its way     the successor of either takes it
 *     the offload worker        it runs the command              its successor runs it, or sends its reply
 *
 * A command runs where it is, and the worker's other clients wait for it, if its connection cannot
 * move: it listens to channels, tracks keys (CLIENT TRACKING), is a follower's, or talks over TLS
 * before 1.3; if the command follows CLIENT REPLY SKIP or ASKING; or if no offload worker starts
 * within a second. A script also stays once it has reached busy-reply-threshold, and a transaction
 * after WATCH (long/exec_offload.c). A client takes along its queued commands and its watched keys (clients/watch.h).
 * A blocking command that finds no data in an offload worker goes back without having run, in the
 * same way: there its client would wait for others' long commands, too. It blocks there after all
 * if the client does not read its earlier replies, and so does WAIT. CLIENT LIST and CLIENT KILL
 * find the client also on its way (clients/moving.h). Its last command and CLIENT REPLY OFF go along.
 *
 * So many long commands run at a time as there are offload workers; further ones wait for them,
 * parked with their worker, for some seconds at most. Then they run where they are, as does one whose
 * client neither reads the earlier replies nor has room to send more. Many long commands let others have
 * their shards in between (long/long_read.h, long/stored.h). Whoever needs a shard of another one waits.
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_OFFLOAD_H
#define KVSTASH_WORKER_OFFLOAD_H

#include "worker/conn.h"

/* Lets the engine use it. */
void offload_start(struct worker *w);
/* This worker is ready to serve, and may have clients of its predecessor. */
void offload_up(struct worker *w);
/* The last command of the connection is not to run here: its next try is in another place. */
void offload_note(struct conn *c);
/* Does the connection wait for that? */
static inline bool
offload_awaits(const struct conn *c)
{
    return c->offload_since != 0;
}
/* The connection closes or leaves. */
void offload_forget(struct conn *c);
/* At the end of a turn, when replies have left: connections go where they are to go. */
void offload_turn(struct worker *w);
/* Regular work. True: this is an offload worker that nobody has needed for a while, and it is to end. */
bool offload_is_over(struct worker *w);

#endif
