/* moving_clients.h - lists all clients, including those on their way from one worker to another
 * (worker/moves.h).
 *
 * A walk over the workers' lists (clients.h) can miss such a client: it is in no list, or it moves
 * to a list that the walk has already read. The table of connections (connections/conn_table.h)
 * always has it. So moving_clients_and_all reads the lists first, and then adds the clients that
 * only the table has. It also finds most clients of a worker that has just died.
 *
 * Process: workers; the replicator, whose views of these clients have no addresses or names. Others
 * have no table, and get the lists alone. Locks: none. Crash: a successor takes the last command of
 * a client that was about to move.
 */
#ifndef KVSTASH_CLIENTS_MOVING_CLIENTS_H
#define KVSTASH_CLIENTS_MOVING_CLIENTS_H

#include "runtime/clients/clients.h"

struct conn_session_sh;

/* The client is about to move: its session in the table takes the name of its last command along.
 * NULL: it has sent none. */
void moving_clients_put_command(struct conn_session_sh *s, const char *name);
/* The worker that has taken the client gets that name, which leaves the table. NULL: none. */
const char *moving_clients_take_command(struct conn_session_sh *s);

/* As clients_all, with these clients among them. Their views have no record or buffers. */
struct client_view *moving_clients_and_all(struct engine *e, size_t *n);
/* Is there a client with this id, on any worker or between two? */
bool moving_clients_exists(struct engine *e, uint64_t id);

#endif
