/* key_set.c - see key_set.h. */
#include "cli/transfer/key_set.h"

#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

static uint64_t
hash_of(uint64_t db, struct resp_arg name)
{
    return XXH3_64bits_withSeed(name.data, name.len, db);
}

static struct set_key *
key_set_find(const struct key_set *s, uint64_t db, struct resp_arg name)
{
    for (struct hash_table_node *n = hash_table_find(&s->table, hash_of(db, name)); n;
         n = hash_table_find_next(n)) {
        struct set_key *key = HASH_TABLE_OWNER(n, struct set_key, node);
        if (key->db == db && key->name.len == name.len &&
            memcmp(key->name.data, name.data, name.len) == 0)
            return key;
    }
    return NULL;
}

bool
key_set_has(const struct key_set *s, uint64_t db, struct resp_arg name)
{
    return key_set_find(s, db, name) != NULL;
}

void
key_set_remove(struct key_set *s, uint64_t db, struct resp_arg name)
{
    struct set_key *key = key_set_find(s, db, name);
    if (key)
        hash_table_remove(&s->table, &key->node);
    free(key);
}

void
key_set_add(struct key_set *s, uint64_t db, struct resp_arg name)
{
    if (key_set_has(s, db, name))
        return;
    struct set_key *key = malloc(sizeof *key + name.len);
    if (key) {
        key->db = db;
        key->name = (struct resp_arg){
            .data = memcpy(key + 1, name.data, name.len), .len = name.len};
    }
    if (!key || !hash_table_add(&s->table, &key->node, hash_of(db, name))) {
        s->has_failed = true;
        free(key);
    }
}

struct key_set
key_set_detach(struct key_set *s)
{
    const struct key_set keys = *s;
    s->table = (struct hash_table){0};
    return keys;
}

struct set_key *
key_set_take(struct key_set *s)
{
    struct hash_table_node *n = hash_table_take(&s->table);
    return n ? HASH_TABLE_OWNER(n, struct set_key, node) : NULL;
}

void
key_set_clear(struct key_set *s)
{
    for (struct set_key *key; (key = key_set_take(s));)
        free(key);
    hash_table_close(&s->table);
    *s = (struct key_set){0};
}
