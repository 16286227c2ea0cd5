/* evict_database.h - keeps databases within their database-limit.
 *
 * A database above its limit evicts its own keys, as the server does at maxmemory (evict.c). The
 * module also implements evict_make_room_in and evict_is_stuck of evict.h.
 *
 * Process: workers, housekeeper. Locks, Crash: see evict_keys.h.
 */
#ifndef KVSTASH_MEMORY_EVICT_DATABASE_H
#define KVSTASH_MEMORY_EVICT_DATABASE_H

#include "runtime/server/engine.h"

/* The housekeeper keeps a little of each limit free. True: there is more to do. */
bool evict_database_ahead(struct engine *e);

#endif
