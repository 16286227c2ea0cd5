/* shm_search.h - the structures that search indexes keep in the region (search/README.md explains
 * the mechanism).
 *
 *     shard's word `search` -> root -> index -> index -> ...
 *                               |        |- definition: the commands that made it
 *                               |        |- lists: for each shard, the keys that have changed
 *                               |        |- segment -> segment -> ...
 *                               |        |- graph -> graph -> ...
 *                               |        `- cursor -> cursor -> ...
 *                               `- retired segment -> ...
 *
 * A list and its records are memory of the list's shard. Everything else is memory of the home
 * shard. None of it belongs to a database, and no snapshot keeps it. The home shard's word refers
 * to the root while there is one; the other shards' words do so while there is an index.
 *
 * All of it is class T. Each member says which locks protect it:
 *
 *     ALL     it changes under the locks of all shards, so any one of them is enough to read it
 *     HOME    the home shard's lock
 *     SHARD   the lock of the list's shard
 */
#ifndef KVSTASH_SHM_SHM_SEARCH_H
#define KVSTASH_SHM_SHM_SEARCH_H

#include "shm/index/shm_blob.h"
#include "shm/shm_check.h"
#include "shm/index/shm_prefixes.h"

#define SHM_SEARCH_HOME 0u

struct shm_search_sh {
    uint64_t version; /* ALL: another number after each change of a member under ALL; never 0 */
    uint64_t indexes; /* ALL: the first index; they follow in the order of their creation */
    uint64_t retired; /* HOME: segments that no index has, but that a reader may still use */
    uint64_t garbage; /* HOME: bytes of these, and the dead documents' share of all others */
    struct shm_prefixes_sh prefixes; /* ALL: those of all indexes, perhaps also of dropped ones */
};

struct shm_search_failure_sh {
    char key[128], reason[192]; /* cut to fit, with a NUL */
};

struct shm_search_index_sh {
    /* ALL */
    uint64_t next;
    uint64_t id;       /* ascends along the list, and is never used again */
    uint64_t revision; /* the root's version when `db` or `definition` changed last */
    uint64_t db;
    uint64_t ordinal; /* 1 more than that of the index before it; it selects the index's indexer */
    struct shm_blob_sh definition; /* commands in RESP; the first one is FT.CREATE */
    uint64_t lists;                /* a block with the offset of each shard's list */
    /* HOME: the manifest */
    uint64_t format; /* of its segments */
    uint64_t segments;
    uint64_t generation;            /* how often changes were published */
    uint64_t documents, length_sum; /* of the living ones */
    uint64_t walking;               /* 1: the walk over existing keys has not ended */
    uint64_t walk_position;         /* it has noted the keys before this position */
    uint64_t whole_fields;          /* so many of the schema's first fields need no walk any more */
    uint64_t cursors;
    uint64_t graphs;
    uint64_t failures; /* how often a key had a value that does not fit its field */
    struct shm_search_failure_sh last_failure;
};

/* The keys of one shard that have changed since they were indexed. */
struct shm_search_list_sh {
    /* SHARD */
    struct shm_blob_sh records; /* each is a struct shm_search_record_sh and the key */
    uint64_t noted;             /* changes ever noted */
    uint64_t writer;            /* identifies the transaction that noted the last one */
    uint64_t unrecorded;        /* unpublished deletions that have no record, for lack of memory */
    /* SHARD and HOME together; either one is enough to read them */
    uint64_t start;     /* byte of `records` at which the first unpublished one begins */
    uint64_t published; /* changes ever published */
    uint64_t publishes; /* how often keys of this shard were published */
};
_Static_assert(sizeof(struct shm_search_list_sh) == 64, "a cache line of its own");
_Static_assert(SHM_SHARDS_MAX * sizeof(shm_off) <= SHM_BLOCK_MAX, "the offsets fit a block");

struct shm_search_record_sh {
    uint64_t position; /* of the key */
    uint64_t stamp;    /* orders equal results */
    uint64_t key_len;
};

/* HOME */
struct shm_search_segment_sh {
    uint64_t next;
    struct shm_blob_sh bytes; /* search/index/ft_segment.h; readers need no lock for them */
    uint64_t documents, dead;
    uint64_t retired; /* the region's epoch when it left its index; 0: it has not */
    uint64_t claimed; /* 1 more than the slot of an indexer that has begun to merge it; or 0 */
};

/* HOME: of one vector field. Only the index's indexer changes it. */
struct shm_search_graph_sh {
    uint64_t next;
    uint64_t field;   /* its number in the schema */
    uint64_t set;     /* an entry without a key, whose value is a vector set */
    uint64_t horizon; /* it may lack documents that died in this generation or before */
    uint64_t unswept; /* the sweep has yet to look at the members below this number */
};

/* HOME: the rows of FT.AGGREGATE that a client has yet to read. */
struct shm_search_cursor_sh {
    uint64_t next;
    uint64_t id;
    struct shm_blob_sh rows;       /* each is its length in 8 bytes, and its reply */
    uint64_t start;                /* byte at which the next row begins */
    uint64_t total, count;         /* the number in front of each reply; rows in one reply */
    uint64_t protocol;             /* of the rows: RESP 2 or 3 */
    uint64_t idle_ms, deadline_ms; /* the latter by the monotonic clock */
};

/* What an offset of these structures refers to; NULL for 0. */
static inline void *
shm_search_at(const struct shm_region *r, shm_off off)
{
    return off ? shm_at(r, off) : NULL;
}

static inline struct shm_search_list_sh *
shm_search_list(const struct shm_region *r, const struct shm_search_index_sh *index, unsigned shard)
{
    return shm_at(r, ((const shm_off *)shm_at(r, index->lists))[shard]);
}

/* Is there an index, or a retired segment? Needs no lock, and follows no offset. */
static inline bool
shm_search_is_used(const struct shm_region *r)
{
    return __atomic_load_n(&r->shards[SHM_SEARCH_HOME].search, __ATOMIC_RELAXED) != 0;
}

/* False: no index has a prefix of this key. It spares most other writes the calls of search. The
 * caller holds the key's shard. */
static inline bool
shm_search_may_cover(const struct shm_region *r, unsigned shard, const char *key, size_t len)
{
    const struct shm_search_sh *root = shm_search_at(r, r->shards[shard].search);
    return root && shm_prefixes_may_match(&root->prefixes, key, len);
}

/* How many indexes there are. Needs no lock, but may then see a transaction that is not over. */
static inline uint64_t
shm_search_count(const struct shm_region *r)
{
    return __atomic_load_n(&r->shards[SHM_SEARCH_HOME].search_indexes, __ATOMIC_RELAXED);
}

/* For the region's check, which calls it for the home shard first: reports each block and blob that
 * search has in this shard. Returns NULL, or what is wrong. */
const char *shm_search_check(const struct shm_region *r, unsigned shard, shm_check_entry_fn *entry,
    shm_ref_fn *fn, void *arg);

#endif
