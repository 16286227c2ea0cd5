/* users_library.h - acl-replicate: the library of functions that carries the users to replicas.
 *
 * A primary writes it in the transaction that changes a user, so that change is logged, saved and
 * confirmed like any write. A replica puts it in force in the transaction that stores it
 * (function_store.c). Loaders only store it. runtime/acl/README.md has the rules.
 *
 * Process: workers, housekeeper, persister, replicator. Locks: those of function_store_enter.
 * Crash: class T.
 */
#ifndef KVSTASH_LUA_USERS_LIBRARY_H
#define KVSTASH_LUA_USERS_LIBRARY_H

#include "lib/resp/user_list.h"
#include "runtime/call/cmd.h"

/* ---- after function_store_enter. False: tx->want. ---- */

/* Puts the list that a load has brought in force, if enum acl_loaded says so. */
bool users_library_take_loaded(struct cmd *c);
/* Stores and logs the list of the users in force. */
bool users_library_write(struct cmd *c, struct user_text list, uint64_t version);

/* ---- outside a transaction ---- */

/* The persister has loaded a primary's snapshot, and is about to open the gate. */
void users_library_note_full_sync(struct engine *e);
/* A primary continues the replicator's stream. So a list that the start has passed over is that
 * primary's. */
void users_library_note_partial_sync(struct engine *e);
/* The housekeeper calls it each turn. It finishes loads, and on a primary writes or removes the
 * library. It retries a failed step in a later turn. */
void users_library_turn(struct engine *e, uint32_t patience_us);

#endif
