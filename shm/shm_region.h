/* shm_region.h - the mapping that all processes share: create, attach, commit memory, find things in it.
 *
 * A struct shm_region is one process's handle; the master fills it, children inherit it over fork. The
 * mapping is at SHM_BASE_ADDRESS in every process (the robust list of the kernel lies in it as
 * addresses). Errors are returned as false with a message that says what, where and what to do.
 */
#ifndef KVSTASH_SHM_REGION_H
#define KVSTASH_SHM_REGION_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/xassert.h"
#include "shm/shm_layout.h"

enum shm_pages { SHM_PAGES_4K = 0, SHM_PAGES_THP = 1, SHM_PAGES_HUGETLB = 2 };
enum shm_hugepages { SHM_HUGEPAGES_AUTO, SHM_HUGEPAGES_ALWAYS, SHM_HUGEPAGES_NEVER };

/* A region whose path begins so has no name: a number follows, by which its processes have it open, and it is gone with the last of them. */
#define SHM_UNNAMED "/proc/self/fd/"

#define SHM_ERROR_BYTES 512
struct shm_error {
    char text[SHM_ERROR_BYTES]; /* one line, no newline */
};

struct shm_region {
    char *base;                  /* SHM_BASE_ADDRESS once mapped; NULL before */
    size_t bytes;
    int fd;                      /* the region's file; close-on-exec */
    char path[256];
    struct shm_header_sh *header;
    struct shm_shard_sh *shards; /* the keys', then the common one */
    struct shm_dbroot_sh *dbroots; /* [shard * trees + tree]; of the common one SHM_COMMON_TREES */
    struct shm_lock_sh *locks;   /* the shards', then the registries' (shm_lock.h) */
    uint32_t *keyslots;          /* T of the shard: keys of database 0 by key slot; [SHM_KEYSLOTS] */
    struct shm_slot_sh *slots;
    char *journals;              /* SHM_JOURNAL_BYTES each */
    struct shm_ring_sh *rings;
    struct shm_mailbox_sh *mailboxes;
    struct shm_due_sh *due;      /* by shard (shm_table.h); lies in `shared`; NULL in a process without an engine */
    void *shared;                /* upper layers' shared structures */
    _Atomic uint32_t *extent_hints; /* about how many spans of an extent are FREE */
    _Atomic uint64_t *span_words;
    struct shm_span_meta_sh *span_metas;
    uint32_t nshards, shard_bits, databases, nslots;
    uint32_t trees;              /* of each shard of keys: its databases, and that of functions */
    uint64_t hash_seed;
    uint64_t run;                /* names this run of the server: the master's clock_ns when it bound the region; children inherit it */
    _Atomic uint64_t *progress;  /* of this process's slot: see shm_region_progress; NULL before it has one */
    void (*on_progress)(void *arg); /* shm_region_progress's; it must take no lock and leave the data alone. NULL: none */
    void *on_progress_arg;
    void (*wake)(void *arg, unsigned slot); /* makes the owner of a slot look at its mailbox, if it sleeps; NULL: nobody sleeps */
    void *wake_arg;
    void (*rest)(void *arg); /* shm_region_rest's; NULL: this process keeps its locks */
    void *rest_arg;
    bool cluster;                /* key slots from CRC16 and hash tags */
};

struct shm_region_options {
    const char *path;       /* file to create; must not exist. SHM_UNNAMED and anything: one without a name */
    uint64_t bytes;         /* memory that the region may take; the log's rings need theirs only when the log is on */
    uint64_t room;          /* addresses, for as much as it may ever take (shm_region_limit); less than bytes: for these */
    uint32_t shards;        /* power of two, 1 .. SHM_SHARDS_MAX */
    uint32_t databases;     /* 1 .. SHM_DATABASES_MAX */
    uint32_t slots;         /* process slots, 1 .. SHM_SLOTS_MAX */
    uint64_t shared_bytes;  /* room for upper layers, zeroed, committed */
    enum shm_hugepages hugepages;
    const uint8_t *lineage; /* of 16 bytes; NULL: a new one */
    bool cluster;           /* for keys with the positions of a cluster */
};

/* Creates, maps and initialises a region (state CREATING; the caller stores READY). */
bool shm_region_create(struct shm_region *r, const struct shm_region_options *o, struct shm_error *e);
/* Opens and maps an existing file after checking owner, mode, links, header, geometry. Nothing is changed. One of an older version
 * (header->core_version) may be recovered, and is to be upgraded before anything else (shm_upgrade.h). */
bool shm_region_attach(struct shm_region *r, const char *path, struct shm_error *e);
/* Was it made without a name? */
bool shm_region_is_unnamed(const struct shm_region *r);
/* Has somebody taken its name away? */
bool shm_region_was_removed(const struct shm_region *r);
/* What becomes of it when all processes end now, for the log. */
const char *shm_region_fate(const struct shm_region *r);
/* Unmaps; unlinks the file too if asked. */
void shm_region_close(struct shm_region *r, bool unlink_file);
/* After attach, with proof that nobody else is there and all journals recovered: initialises every
 * lock and makes every sequence even. O(shards + slots). */
void shm_region_reset_locks(struct shm_region *r);
/* For who changes the layout: maps r->bytes of the file; finds the parts by the header; the checksum of its geometry. */
bool shm_region_map(struct shm_region *r, struct shm_error *e);
void shm_region_bind(struct shm_region *r);
uint64_t shm_region_geometry_crc(const struct shm_header_sh *h);
/* This machine's boot id, zero-filled; a region of another boot is of no use. */
void shm_region_boot_id(char out[40]);
/* (Re)initialises one robust process-shared mutex in the region. */
void shm_region_init_mutex(pthread_mutex_t *m);

/* Memory that the region may take: its front and its extents. */
uint64_t shm_region_room(const struct shm_region *r);
/* How many extents a region of so many bytes has, at most as many as there are addresses for. */
uint64_t shm_region_extents(const struct shm_region *r, uint64_t bytes);
/* The other way round. */
uint64_t shm_region_bytes(const struct shm_region *r, uint64_t extents);
/* How many extents the region may take of the machine. Whoever sets the region up. */
static inline void
shm_region_limit(struct shm_region *r, uint64_t extents)
{
    atomic_store(&r->header->allowed_extents, extents);
    atomic_store(&r->header->committed_limit, extents);
}
/* Commits up to n further extents (fallocate, then populate; huge pages as chosen). Returns how many; 0 and
 * errno: ENOSPC when the file system or the limit refuses. Housekeeper (or single-process set-up) only. */
unsigned shm_region_commit(struct shm_region *r, unsigned n);

/* Is there room for one more extent, with some left for others on the same file system? */
bool shm_region_has_room(const struct shm_region *r);

/* What pages the region's newest extent got, in a word. */
const char *shm_region_pages(const struct shm_region *r);
/* Memory in use, as INFO tells it: the shards' blocks and the processes' buffers. Sums without locks: right but for what is under way. */
uint64_t shm_region_used(const struct shm_region *r);
/* What the region takes besides and does not grow with the data, with the log's rings if they are on. */
uint64_t shm_region_fixed(const struct shm_region *r);

static inline void *
shm_at(const struct shm_region *r, shm_off off)
{
    xassert_debug(off != 0 && off < r->bytes);
    return r->base + off;
}
static inline shm_off
shm_off_of(const struct shm_region *r, const void *p)
{
    return (shm_off)((const char *)p - r->base);
}
static inline struct shm_journal_sh *
shm_region_journal(const struct shm_region *r, unsigned slot)
{
    return (struct shm_journal_sh *)(void *)(r->journals + (size_t)slot * SHM_JOURNAL_BYTES);
}
static inline struct shm_dbroot_sh *
shm_region_dbroot(const struct shm_region *r, unsigned shard, unsigned db)
{
    return &r->dbroots[(size_t)shard * r->trees + db];
}
/* The shard of what belongs to no key. All that own blocks are the shards 0 .. shm_region_common. */
static inline unsigned
shm_region_common(const struct shm_region *r)
{
    return r->nshards;
}
/* The tree of function libraries, which is kept, saved and checked as a database is, and is none: no client selects it. */
static inline unsigned
shm_region_functions(const struct shm_region *r)
{
    return r->databases;
}
/* How many trees a shard has. */
static inline unsigned
shm_region_trees(const struct shm_region *r, unsigned shard)
{
    return shard == shm_region_common(r) ? SHM_COMMON_TREES : r->trees;
}
/* The shard of a key's position (shm_table.h): its leading bits. */
static inline unsigned
shm_region_shard(const struct shm_region *r, uint64_t position)
{
    return r->shard_bits ? (unsigned)(position >> (64 - r->shard_bits)) : 0;
}
/* Tells who watches for stuck processes that this one goes on. Called by everything that may take long under a lock, at
 * each bounded piece of it: a process that holds up others and does not move for worker-timeout is killed. */
static inline void
shm_region_progress_sampled(const struct shm_region *r, unsigned every)
{
    if (!r->progress)
        return;
    const uint64_t count = atomic_load_explicit(r->progress, memory_order_relaxed) + 1;
    atomic_store_explicit(r->progress, count, memory_order_relaxed); /* its only writer is this thread */
    if (__builtin_expect(count % every == 0 && r->on_progress != NULL, 0))
        r->on_progress(r->on_progress_arg);
}
static inline void
shm_region_progress(const struct shm_region *r)
{
    shm_region_progress_sampled(r, 1);
}
/* The same for pieces of some nanoseconds, which each usual write has: on_progress would cost more than they do. */
static inline void
shm_region_small_progress(const struct shm_region *r)
{
    shm_region_progress_sampled(r, 256);
}
/* The same at the beginning of a step that only reads: others may get the caller's locks here (long/long_read.h), so
 * it holds nothing but pointers into values that are marked. */
static inline void
shm_region_rest(const struct shm_region *r)
{
    shm_region_progress(r);
    if (__builtin_expect(r->rest != NULL, 0))
        r->rest(r->rest_arg);
}
/* The offset of a span, and the span of an offset behind off_extents. */
static inline shm_off
shm_span_off(const struct shm_region *r, uint64_t span)
{
    return r->header->off_extents + span * SHM_SPAN_BYTES;
}
static inline uint64_t
shm_span_of(const struct shm_region *r, shm_off off)
{
    return (off - r->header->off_extents) / SHM_SPAN_BYTES;
}

#endif
