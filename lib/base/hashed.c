/* hashed.c - linear hashing (see hashed.h).
 *
 * With n buckets, of which 2^k is the largest power within n, the buckets below n - 2^k have been
 * split: their hashes are told apart by k + 1 bits, those of the others by k. An insert into a full
 * table adds bucket n, which takes its part of bucket n - 2^k.
 */
#include "lib/base/hashed.h"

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
bucket_of(const struct hashed *h, uint64_t hash)
{
    size_t power = power_within(h->buckets), i = hash & (2 * power - 1);
    return i < h->buckets ? i : i - power;
}

/* Makes room for one more bucket. */
static bool
reserve_bucket(struct hashed *h)
{
    if (h->buckets < h->room)
        return true;
    size_t room = h->room ? 2 * h->room : FIRST_BUCKETS;
    struct hashed_node **more = realloc(h->bucket, room * sizeof(struct hashed_node *));
    if (!more)
        return false;
    h->bucket = more;
    h->room = room;
    return true;
}

/* Adds a bucket, and moves the entries that belong there. */
static void
split_bucket(struct hashed *h)
{
    size_t added = h->buckets++, power = power_within(added);
    struct hashed_node **from = &h->bucket[added - power], **to = &h->bucket[added];
    while (*from) {
        struct hashed_node *n = *from;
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
hashed_add(struct hashed *h, struct hashed_node *n, uint64_t hash)
{
    if (h->buckets == 0) {
        if (!reserve_bucket(h))
            return false;
        h->bucket[h->buckets++] = NULL;
    } else if (h->count >= h->buckets && reserve_bucket(h)) {
        split_bucket(h); /* without memory the buckets get longer */
    }
    struct hashed_node **head = &h->bucket[bucket_of(h, hash)];
    *n = (struct hashed_node){.next = *head, .hash = hash};
    *head = n;
    h->count++;
    return true;
}

void
hashed_remove(struct hashed *h, struct hashed_node *n)
{
    struct hashed_node **at = &h->bucket[bucket_of(h, n->hash)];
    while (*at != n) {
        xassert(*at);
        at = &(*at)->next;
    }
    *at = n->next;
    h->count--;
}

static struct hashed_node *
next_with_hash(struct hashed_node *n, uint64_t hash)
{
    while (n && n->hash != hash)
        n = n->next;
    return n;
}

struct hashed_node *
hashed_find(const struct hashed *h, uint64_t hash)
{
    return h->count ? next_with_hash(h->bucket[bucket_of(h, hash)], hash) : NULL;
}

struct hashed_node *
hashed_again(const struct hashed_node *n)
{
    return next_with_hash(n->next, n->hash);
}

struct hashed_node *
hashed_random(const struct hashed *h, uint64_t random)
{
    if (h->count == 0)
        return NULL;
    size_t i = random % h->buckets;
    while (!h->bucket[i]) /* terminates, because there is an entry */
        i = (i + 1) % h->buckets;
    return h->bucket[i];
}

struct hashed_node *
hashed_take(struct hashed *h)
{
    while (h->buckets > 0 && !h->bucket[h->buckets - 1])
        h->buckets--;
    if (h->buckets == 0)
        return NULL;
    struct hashed_node **last = &h->bucket[h->buckets - 1], *n = *last;
    *last = n->next;
    h->count--;
    return n;
}

void
hashed_each(struct hashed *h, void (*fn)(void *arg, struct hashed_node *n), void *arg)
{
    for (size_t i = 0; i < h->buckets; i++) {
        for (struct hashed_node *n = h->bucket[i], *next; n; n = next) {
            next = n->next;
            fn(arg, n);
        }
    }
}

void
hashed_close(struct hashed *h)
{
    free(h->bucket);
    *h = (struct hashed){0};
}
