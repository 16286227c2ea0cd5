/* shm_ahead.h - looking keys up ahead, many at once, so that the memory which one needs comes while others are looked at.
 *
 * Each step reads what the step before has brought into the cache, and asks for what the next one reads: node, bucket, entry. It takes
 * no lock and checks no sequence, so any word may be of memory that is something else by now; what it follows is held against the
 * committed region. It decides nothing: a look-up begins at the bucket that was found, if nothing has moved in the shard since.
 *
 * Process: workers, loaders. Locks: none. The caller is inside an epoch (shm_epoch.h).
 */
#ifndef KVSTASH_SHM_AHEAD_H
#define KVSTASH_SHM_AHEAD_H

#include "shm/tx/shm_lock.h"
#include "shm/index/shm_table.h"

struct shm_ahead {
    uint64_t position;
    const struct shm_tree_sh *tree;
    uint64_t seen;    /* the shard's sequence before the first step */
    void *next;       /* a word of a node, or a bucket; NULL: done, and nothing was found */
    uint8_t level;    /* position bits in front of the word's choice; or one of those below */
    uint8_t behind;   /* buckets behind next that may be looked at: at the home all of the segment, then what its reach leaves */
    uint8_t number;   /* of the bucket in its segment */
    bool inserts;     /* set before the first step: the segment's header and the buckets behind the home are brought too */
};
#define SHM_AHEAD_HOME 255u   /* next is the home bucket, */
#define SHM_AHEAD_BEHIND 254u /* one behind it, */
#define SHM_AHEAD_FOUND 253u  /* or one that has an entry which may be the key's: done */

/* The first step. */
void shm_ahead_begin(const struct shm_tree *t, uint64_t position, struct shm_ahead *a);
/* A further one; false when there is nothing more to do. */
bool shm_ahead_step(const struct shm_region *r, struct shm_ahead *a);
/* All further ones of n look-ups, which take turns. */
void shm_ahead_all(const struct shm_region *r, struct shm_ahead *ahead, unsigned n);

/* To look further ahead, from a key of a database to what its value refers to: copies the header of the entry that was found, which is
 * the key's or has a similar position, and returns where its value part lies. NULL: none was found, or something has moved in the shard since.
 * Others may change the value while it is read. So an offset from it may be followed only if shm_ahead_stands is true behind the load: then it
 * led to memory of a living value in this epoch, which stays readable. */
const char *shm_ahead_value(const struct shm_region *r, const struct shm_ahead *a, struct shm_entry_sh *head);
/* Has nothing moved in the key's shard since the look-up began? */
bool shm_ahead_stands(const struct shm_region *r, const struct shm_ahead *a);

/* The bucket that was found for a position of a tree, if nothing moved in its shard since: `now` is the sequence. Else NULL. A key that is not
 * in it may be elsewhere. */
static inline struct shm_bucket_sh *
shm_ahead_bucket(const struct shm_ahead *a, const struct shm_tree *t, uint64_t position, uint64_t now)
{
    bool holds = a && a->level == SHM_AHEAD_FOUND && a->tree == t->sh && a->position == position && !(a->seen & 1) &&
        !shm_lock_seq_moved(a->seen, now);
    return holds ? a->next : NULL;
}

/* shm_table_find for who holds the shard and has looked ahead (or not: NULL). */
bool shm_ahead_find(const struct shm_tree *t, uint64_t position, const char *key, size_t klen, const struct shm_ahead *a, struct shm_place *p);

#endif
