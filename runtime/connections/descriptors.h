/* descriptors.h - lets the master, its standbys and its workers share one table of descriptors.
 *
 * A socket closes with the last table that has it. If processes share one table (CLONE_FILES of
 * clone(2)), one may die, and its sockets stay open under their numbers. So a dead worker's clients
 * are still connected when its successor looks for them (worker/takeover.h). A worker's `close`
 * still ends the connection at once, because a client's socket has no other copy.
 *
 * Processes of other kinds serve no clients. Each takes a table of its own with its slot, and
 * closes the clients' sockets there: a copy would keep a connection open that its worker has
 * closed. So does a child that the master forks for a moment.
 *
 * If the kernel or a system call filter does not let processes share a table, or leave it, each
 * gets its own at the fork, and a worker's connections end with it.
 *
 * Process: all. Locks: none. Fails: as each function says.
 */
#ifndef KVSTASH_SERVER_DESCRIPTORS_H
#define KVSTASH_SERVER_DESCRIPTORS_H

#include <stdbool.h>
#include <sys/types.h>

/* The master calls it before its first child. From then on children share its descriptors, and
 * there is a connection table (conn_table.h) for so many workers. left: the file of the previous
 * program's table, or -1 for a new one. If sharing is impossible, it notes a fallback
 * (lib/base/fallback.h). */
void descriptors_share(unsigned workers, int left);
bool descriptors_are_shared(void);

/* fork(2); the child shares the table, if that is possible here. */
pid_t descriptors_fork(void);
/* Gives a process that serves no clients its own table, and closes the clients' sockets there, and
 * all listeners but this one. False: it still shares the other table, and must exit. looks_on: as
 * for conn_table_leave. */
bool descriptors_leave(int listener, bool looks_on);
/* The same for a child of fork(2), whose table is its own already. */
void descriptors_close_clients(void);

#endif
