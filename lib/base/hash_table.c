/* hash_table.c - linear hashing (see hash_table.h).
 *
 * With n buckets, of which 2^k is the largest power within n, the buckets below n - 2^k have been
 * split: their hashes are told apart by k + 1 bits, those of the others by k. An insert into a full
 * table adds bucket n, which takes its part of bucket n - 2^k.
 */
#include "lib/base/hash_table.h"

#include <stdlib.h>

#include "lib/base/xassert.h"

#define FIRST_BUCKETS 16u

/* The largest power of two within n > 0. */
static size_t
power_within(size_t n)
{
    return (size_t)1 << (63 - __builtin_clzll(n));
}

static size_t
bucket_of(const struct hash_table *h, uint64_t hash)
{
    size_t power = power_within(h->buckets), i = hash & (2 * power - 1);
    return i < h->buckets ? i : i - power;
}

/* Makes room for one more bucket. */
static bool
reserve_bucket(struct hash_table *h)
{
    if (h->buckets < h->room)
        return true;
    size_t room = h->room ? 2 * h->room : FIRST_BUCKETS;
    struct hash_table_node **more = realloc(h->bucket, room * sizeof(struct hash_table_node *));
    if (!more)
        return false;
    h->bucket = more;
    h->room = room;
    return true;
}

/* Adds a bucket, and moves the entries that belong there. */
static void
split_bucket(struct hash_table *h)
{
    size_t added = h->buckets++, power = power_within(added);
    struct hash_table_node **from = &h->bucket[added - power], **to = &h->bucket[added];
    while (*from) {
        struct hash_table_node *n = *from;
        if ((n->hash & (2 * power - 1)) == added) {
            *from = n->next;
            *to = n;
            to = &n->next;
        } else {
            from = &n->next;
        }
    }
    *to = NULL;
}

bool
hash_table_add(struct hash_table *h, struct hash_table_node *n, uint64_t hash)
{
    if (h->buckets == 0) {
        if (!reserve_bucket(h))
            return false;
        h->bucket[h->buckets++] = NULL;
    } else if (h->count >= h->buckets && reserve_bucket(h)) {
        split_bucket(h); /* without memory the buckets get longer */
    }
    struct hash_table_node **head = &h->bucket[bucket_of(h, hash)];
    *n = (struct hash_table_node){.next = *head, .hash = hash};
    *head = n;
    h->count++;
    return true;
}

void
hash_table_remove(struct hash_table *h, struct hash_table_node *n)
{
    struct hash_table_node **at = &h->bucket[bucket_of(h, n->hash)];
    while (*at != n) {
        xassert(*at);
        at = &(*at)->next;
    }
    *at = n->next;
    h->count--;
}

static struct hash_table_node *
next_with_hash(struct hash_table_node *n, uint64_t hash)
{
    while (n && n->hash != hash)
        n = n->next;
    return n;
}

struct hash_table_node *
hash_table_find(const struct hash_table *h, uint64_t hash)
{
    return h->count ? next_with_hash(h->bucket[bucket_of(h, hash)], hash) : NULL;
}

struct hash_table_node *
hash_table_find_next(const struct hash_table_node *n)
{
    return next_with_hash(n->next, n->hash);
}

struct hash_table_node *
hash_table_random(const struct hash_table *h, uint64_t random)
{
    if (h->count == 0)
        return NULL;
    size_t i = random % h->buckets;
    while (!h->bucket[i]) /* terminates, because there is an entry */
        i = (i + 1) % h->buckets;
    return h->bucket[i];
}

struct hash_table_node *
hash_table_take(struct hash_table *h)
{
    while (h->buckets > 0 && !h->bucket[h->buckets - 1])
        h->buckets--;
    if (h->buckets == 0)
        return NULL;
    struct hash_table_node **last = &h->bucket[h->buckets - 1], *n = *last;
    *last = n->next;
    h->count--;
    return n;
}

void
hash_table_each(struct hash_table *h, void (*fn)(void *arg, struct hash_table_node *n), void *arg)
{
    for (size_t i = 0; i < h->buckets; i++) {
        for (struct hash_table_node *n = h->bucket[i], *next; n; n = next) {
            next = n->next;
            fn(arg, n);
        }
    }
}

void
hash_table_close(struct hash_table *h)
{
    free(h->bucket);
    *h = (struct hash_table){0};
}
