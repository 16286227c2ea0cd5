/* key_set.h - a set of keys, each with its database.
 *
 * Process: kvstash-cli. Fails: without memory, `has_failed` stays set, and the set lacks keys.
 */
#ifndef KVSTASH_CLI_KEY_SET_H
#define KVSTASH_CLI_KEY_SET_H

#include "lib/base/hash_table.h"
#include "lib/resp/resp_parse.h"

struct set_key {
    struct hash_table_node node;
    uint64_t db;
    struct resp_arg name; /* points behind this struct */
};

/* Zeroed is empty. */
struct key_set {
    struct hash_table table;
    bool has_failed;
};

void key_set_add(struct key_set *s, uint64_t db, struct resp_arg name);
void key_set_remove(struct key_set *s, uint64_t db, struct resp_arg name);
bool key_set_has(const struct key_set *s, uint64_t db, struct resp_arg name);
/* Returns the keys, and leaves `s` empty. */
struct key_set key_set_detach(struct key_set *s);
/* Takes any key out; the caller frees it. NULL: none is left. After the first call, only this
 * function and key_set_clear may get the set. */
struct set_key *key_set_take(struct key_set *s);
void key_set_clear(struct key_set *s);

static inline size_t
key_set_count(const struct key_set *s)
{
    return s->table.count;
}

#endif
