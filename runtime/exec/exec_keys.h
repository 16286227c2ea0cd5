/* exec_keys.h - which arguments of a command are keys, and in which shards they lie.
 *
 * Process: workers, loaders. Locks: none.
 */
#ifndef KVSTASH_EXEC_EXEC_KEYS_H
#define KVSTASH_EXEC_EXEC_KEYS_H

#include "runtime/call/cmd.h"

/* Fills c->keys as the row tells, in room of the engine that the next call uses again. `ahead`: the
 * first key's position if it is known, else 0. False: no private memory. */
bool exec_find_keys(struct cmd *c, uint64_t ahead);

/* A command runs others inside it: theirs get room of their own, and its keys stay what they are. To be undone by
 * exec_keys_leave, in the reverse order. */
struct exec_keys {
    struct cmd_key *keys;
    unsigned cap;
};
struct exec_keys exec_keys_enter(struct exec_state *x);
void exec_keys_leave(struct exec_state *x, struct exec_keys outer);
/* Adds the keys' shards to a set of them, a bit for each. */
void exec_add_shards(const struct cmd *c, uint64_t set[EXEC_SHARD_WORDS]);
/* The shards of two sets, ascending, each once; returns how many. */
unsigned exec_list_shards(const uint64_t a[EXEC_SHARD_WORDS], const uint64_t b[EXEC_SHARD_WORDS],
    uint16_t ids[SHM_SHARDS_MAX]);

#endif
