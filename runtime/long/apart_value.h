/* apart_value.h - builds a value without its shard's lock (shm/tx/shm_apart.h), and stores it under
 * its key when it is complete.
 *
 * Until then it has an entry without a key.
 *
 * Process: workers. Locks: as each function says. Crash: the spans of a dead process are swept.
 */
#ifndef KVSTASH_EXEC_APART_VALUE_H
#define KVSTASH_EXEC_APART_VALUE_H

#include "runtime/exec/keyspace.h"
#include "shm/tx/shm_apart.h"

/* Opens *v as an empty value for the key `to`. For `rest` see shm_apart_open. False: no private
 * memory. */
bool apart_value_open(struct shm_apart *a, struct cmd *c, const struct key_ref *to, unsigned type,
    struct type_at *v, shm_tx_rest *rest, void *arg);
/* Replaces the key's value and expiry. The command's transaction must hold the key's shard. False:
 * tx->want. */
bool apart_value_join(struct shm_apart *a, struct cmd *c, const struct type_at *v,
    int64_t expiry_ms, struct key_ref *to);
/* Frees what has not joined the shard. It accepts NULL, and a value that was never opened. */
void apart_value_close(struct shm_apart *a);

/* Gives `to` an entry with the same value as e. The value's memory must belong to the shard of
 * `to`. False: tx->want. */
bool apart_value_share(
    struct cmd *c, const struct shm_entry_sh *e, int64_t expiry_ms, struct key_ref *to);

#endif
