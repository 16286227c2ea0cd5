/* exec_keys.h - finds a command's keys among its arguments, and their shards.
 *
 * Process: workers, loaders. Locks: none.
 */
#ifndef KVSTASH_EXEC_EXEC_KEYS_H
#define KVSTASH_EXEC_EXEC_KEYS_H

#include "runtime/call/cmd.h"

/* Fills c->keys by the row. They lie in an array of the engine, which the next call overwrites.
 * `ahead`: the first key's position if it is known, else 0. False: no private memory. */
bool exec_find_keys(struct cmd *c, uint64_t ahead);

/* Gives inner commands an array of their own, so that the outer command's keys stay valid.
 * exec_keys_leave undoes that, in the reverse order. */
struct exec_keys {
    struct cmd_key *keys;
    unsigned cap;
};
struct exec_keys exec_keys_enter(struct exec_state *x);
void exec_keys_leave(struct exec_state *x, struct exec_keys outer);
/* Adds the keys' shards to a bit set. */
void exec_add_shards(const struct cmd *c, uint64_t set[EXEC_SHARD_WORDS]);
/* Lists the shards of two sets in ascending order, each once, and returns their number. */
unsigned exec_list_shards(const uint64_t a[EXEC_SHARD_WORDS], const uint64_t b[EXEC_SHARD_WORDS],
    uint16_t ids[SHM_SHARDS_MAX]);

#endif
