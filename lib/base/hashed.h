/* hashed.h - a hash table in private memory, whose nodes are embedded in the caller's structures.
 *
 * Linear hashing: an insert splits one bucket at most, so none takes long, however many entries
 * there are. The caller computes the hashes, and compares the entries that have equal ones:
 *
 *     for (n = hashed_find(&table, hash); n; n = hashed_again(n))
 *         if (is_the_one(HASHED_OWNER(n, struct thing, node)))
 *
 * Private memory, one thread.
 */
#ifndef KVSTASH_BASE_HASHED_H
#define KVSTASH_BASE_HASHED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hashed_node {
    struct hashed_node *next; /* in its bucket */
    uint64_t hash;
};

struct hashed { /* all zero: empty */
    struct hashed_node **bucket;
    size_t buckets, room; /* in use; allocated */
    size_t count;         /* entries */
};

#define HASHED_OWNER(node, type, member) ((type *)(void *)((char *)(node)-offsetof(type, member)))

/* False: no memory, and nothing is added. */
bool hashed_add(struct hashed *h, struct hashed_node *n, uint64_t hash);
void hashed_remove(struct hashed *h, struct hashed_node *n);
/* The first entry with this hash, and the next one with the hash of n; NULL: none. */
struct hashed_node *hashed_find(const struct hashed *h, uint64_t hash);
struct hashed_node *hashed_again(const struct hashed_node *n);
/* Some entry, found from a random number; NULL: there is none. */
struct hashed_node *hashed_random(const struct hashed *h, uint64_t random);
/* Removes any entry from a table that is being emptied. After the first call, the table allows only
 * this and hashed_close. NULL: it is empty. */
struct hashed_node *hashed_take(struct hashed *h);
/* Calls fn for each entry. It may remove and free that entry, but no other. */
void hashed_each(struct hashed *h, void (*fn)(void *arg, struct hashed_node *n), void *arg);
/* Frees the buckets; the caller owns the entries. */
void hashed_close(struct hashed *h);

#endif
