/* log_merge.h - groups: the log's records in the order of their tickets, rendered, as many as are there.
 *
 * A group is what the append-only file gets in one piece (format/aof_group.h): its line, then whole transactions. It begins with a
 * SELECT, so it means the same at any place of any file. With it go the rings' positions behind its last record: what to release
 * when the group is safe.
 *
 * Process: persister, main thread. Locks: none. Crash: a group is private; the rings still have its records.
 */
#ifndef KVSTASH_PERSIST_LOG_MERGE_H
#define KVSTASH_PERSIST_LOG_MERGE_H

#include "lib/format/aof_group.h"
#include "persist/file_thread.h"
#include "shm/log/shm_ring.h"

struct log_group {
    struct file_write write;        /* first: the job that writes it */
    struct log_group *next;         /* in whichever queue it is */
    void *owner;                    /* of the job */
    int state;                      /* the owner's */
    struct buf bytes;               /* the line's room, then commands */
    uint64_t first, last;           /* tickets; last < first: no record */
    uint64_t records;
    unsigned flushes;               /* commands FLUSHALL and FLUSHDB in them */
    int64_t increment;              /* the owner's: number of the file that it is written to */
    int64_t since_ns;               /* when its first record was taken from the rings; of a spare one: when it became so */
    int64_t db;                     /* selected so far */
    bool spilled;                   /* of the records: see shm_ring_release */
    uint64_t cursor[SHM_SLOTS_MAX]; /* the rings' positions behind it */
};

struct log_merge {
    struct shm_ring_reader reader;
    bool stamps;                    /* set by the owner: each second begins a group, with a line "#TS:" */
    int64_t second;                 /* of the last such line; 0: the next command gets one */
    bool behind;                    /* in front of the first record lie others that nobody has released */
    struct buf room;                /* for payloads that lie in pieces */
    uint64_t until;                 /* records from this ticket on are left in the rings; UINT64_MAX: none */
    struct log_group *spare;        /* groups to use again, with their memory */
    size_t spare_bytes;
};

/* Begins with the record of this ticket; drops what is older, but for what the other reader needs (keep, as of shm_ring_open). */
void log_merge_open(struct log_merge *m, struct shm_region *r, uint64_t expected, uint64_t keep);
void log_merge_close(struct log_merge *m);

/* An empty group. NULL: no private memory. */
struct log_group *log_merge_group(struct log_merge *m);
/* The group is wanted no more; log_merge_group uses its memory again. */
void log_merge_done(struct log_merge *m, struct log_group *g);
/* For an owner that has many groups at a time: frees those that it has not needed for some seconds; if memory is short, all spare
 * ones. A few stay in either case. */
void log_merge_trim(struct log_merge *m, bool is_memory_short);
/* Appends records until the group has about `limit` bytes, a new second begins, or none is there.
 * WAIT: a record is under way, ask again in a moment;
 * EMPTY: there is none, or none before `until`; RECORD: there are more. Want of private memory is g->bytes' failure; the group
 * then holds whole records up to g->last all the same. */
enum shm_ring_result log_merge_take(struct log_merge *m, struct log_group *g, size_t limit);
/* Fills the group's line in. */
void log_merge_seal(struct log_group *g, const struct aof_head *head, uint64_t durable);
/* Units of a ring that are filled and not taken yet; the most of all rings. */
uint64_t log_merge_waiting(const struct log_merge *m);

#endif
