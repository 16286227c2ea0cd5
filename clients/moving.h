/* moving.h - all clients, also those that are on their way from one worker to another (worker/moves.h).
 *
 * Such a one is in no worker's list (clients.h), or leaves one that was not read yet for one that was.
 * But it is in the table of connections all the time (server/conn_table.h): so the table is read behind
 * the lists, and tells who is missing. The same holds for most clients of a worker that has just died.
 *
 * Process: workers; others have no table, and get the lists alone. Locks: none. Crash: changes nothing.
 */
#ifndef KVSTASH_CLIENTS_MOVING_H
#define KVSTASH_CLIENTS_MOVING_H

#include "clients/clients.h"

/* As clients_all, with these clients at the end. Their views have no record, buffers or last command. */
struct client_view *moving_and_all(struct engine *e, size_t *n);

#endif
