/* descriptors.h - one table of descriptors for the master, its standbys and its workers.
 *
 * A socket ends with the last table that has it. Processes that share one table (CLONE_FILES of
 * clone(2)) may die, and their sockets stay open, each under its number: so the clients of a dead
 * worker are still connected when its successor looks for them (worker/takeover.h). A worker's
 * `close` still ends the connection at once, because there is no other copy.
 *
 * Processes of other kinds serve no clients. Each takes a table of its own with its slot, and closes
 * the clients' sockets there: a copy would keep a connection open that its worker has closed. The
 * same holds for a child that the master forks for a moment.
 *
 * Where the kernel or a filter of system calls does not let processes share a table, or leave it,
 * each is forked with one of its own, and a worker's connections end with it.
 *
 * Process: all. Locks: none. Fails: as each function says.
 */
#ifndef KVSTASH_SERVER_DESCRIPTORS_H
#define KVSTASH_SERVER_DESCRIPTORS_H

#include <stdbool.h>
#include <sys/types.h>

/* The master, before its first child: from now on children share its table, and there is one of
 * connections (conn_table.h) for so many workers: that of this file, which another program has left, or
 * a new one. left: -1: there is none. If they cannot, it notes a fallback (lib/base/fallback.h). */
void descriptors_share(unsigned workers, int left);
bool descriptors_are_shared(void);

/* fork(2); the child shares the table, if that is possible here. */
pid_t descriptors_fork(void);
/* This process serves no clients: it has a table of its own from now on, without their sockets, and of
 * those that listen with this one alone. False: it still shares the other table, and must end.
 * looks_on: as for conn_table_leave. */
bool descriptors_leave(int listener, bool looks_on);
/* The same for a child of fork(2), whose table is its own already. */
void descriptors_close_clients(void);

#endif
