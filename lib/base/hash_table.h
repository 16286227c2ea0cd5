/* hash_table.h - a hash table in private memory, whose nodes are embedded in the caller's
 * structures.
 *
 * Linear hashing: an insert splits one bucket at most, so none takes long, however many entries
 * there are. The caller computes the hashes, and compares the entries that have equal ones:
 *
 *     for (n = hash_table_find(&table, hash); n; n = hash_table_find_next(n))
 *         if (is_the_one(HASH_TABLE_OWNER(n, struct thing, node)))
 *
 * Private memory, one thread.
 */
#ifndef KVSTASH_BASE_HASH_TABLE_H
#define KVSTASH_BASE_HASH_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hash_table_node {
    struct hash_table_node *next; /* in its bucket */
    uint64_t hash;
};

struct hash_table { /* all zero: empty */
    struct hash_table_node **bucket;
    size_t buckets, room; /* in use; allocated */
    size_t count;         /* entries */
};

#define HASH_TABLE_OWNER(node, type, member)                                                       \
    ((type *)(void *)((char *)(node)-offsetof(type, member)))

/* False: no memory, and nothing is added. */
bool hash_table_add(struct hash_table *h, struct hash_table_node *n, uint64_t hash);
void hash_table_remove(struct hash_table *h, struct hash_table_node *n);
/* The first entry with this hash, and the next one with the hash of n; NULL: none. */
struct hash_table_node *hash_table_find(const struct hash_table *h, uint64_t hash);
struct hash_table_node *hash_table_find_next(const struct hash_table_node *n);
/* Some entry, found from a random number; NULL: there is none. */
struct hash_table_node *hash_table_random(const struct hash_table *h, uint64_t random);
/* Removes any entry from a table that is being emptied. After the first call, the table allows only
 * this and hash_table_close. NULL: it is empty. */
struct hash_table_node *hash_table_take(struct hash_table *h);
/* Calls fn for each entry. It may remove and free that entry, but no other. */
void hash_table_each(
    struct hash_table *h, void (*fn)(void *arg, struct hash_table_node *n), void *arg);
/* Frees the buckets; the caller owns the entries. */
void hash_table_close(struct hash_table *h);

#endif
