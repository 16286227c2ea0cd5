/* shm_stream.h - stores the bytes of the replication stream in spans of the region.
 *
 * One process at a time writes at the end; any reads the kept bytes, without a lock. Byte n of the
 * stream lies in the span with the number n / SHM_SPAN_BYTES, which a hash table finds. Only the
 * region limits the length. Because the bytes lie there, the death of any process, or of all, costs
 * no replica a full sync.
 *
 * The spans belong to the stream alone (SHM_STREAM_OWNER): writers of data never wait for them, and
 * if memory is short the stream drops its oldest bytes.
 *
 *     shm_stream_take_over      a new writer cleans up after a dead one
 *     shm_stream_append    adds bytes, which nobody sees yet
 *     shm_stream_publish      shows them, and in the same store the writer's mark: how far it has
 *                          turned its own input into bytes
 *     shm_stream_trim      drops the bytes before a position
 *     shm_stream_read      copies the bytes at a position
 *
 * Process: one writer; any readers. Locks: none. Crash: bytes count when they are shown; spans that
 * a dead writer had claimed are swept with its slot, and those that no table names by
 * shm_stream_take_over. Fails: if no span is available, the stream becomes empty, and begins again
 * after the bytes that it lacks.
 */
#ifndef KVSTASH_SHM_SHM_STREAM_H
#define KVSTASH_SHM_SHM_STREAM_H

#include "shm/shm_region.h"

#define SHM_STREAM_OWNER 0xFFFDu
#define SHM_STREAM_SPANS (1u << 17) /* buckets: each has one span for every 4 GB of stream */

struct shm_stream_sh {
    _Atomic uint64_t first; /* S: the first byte that is kept; numbers only grow */
    _Atomic uint64_t now;   /* S: which place counts: now % 2 */
    struct {
        _Atomic uint64_t end, mark; /* after the last byte; the writer's mark */
    } place[2];                     /* S: written alternately */
    uint64_t pad[2];
    _Atomic uint64_t span[SHM_STREAM_SPANS]; /* S: 1 + the bucket's newest span; 0: none */
};

struct shm_stream {
    struct shm_region *region;
    struct shm_stream_sh *sh;
    unsigned slot;  /* the writer's */
    uint64_t at;    /* after the last byte, shown or not */
    uint64_t rover; /* where the next search for a span begins */
};

/* Begins a stream whose first byte has this number. It has no writer yet, and needs no memory. */
void shm_stream_begin(struct shm_stream_sh *sh, uint64_t at, uint64_t mark);
/* Makes the process of this slot the only writer. The table must have memory. */
void shm_stream_take_over(
    struct shm_stream *s, struct shm_region *r, struct shm_stream_sh *sh, unsigned slot);
/* False: no span was available, not even that of the oldest bytes. Then the stream keeps nothing,
 * and continues after these bytes. */
bool shm_stream_append(struct shm_stream *s, const char *bytes, size_t n);
/* For a writer that must not wait. True: the next n bytes have spans, so appending them succeeds at
 * once. */
bool shm_stream_reserve(struct shm_stream *s, size_t n);
void shm_stream_publish(struct shm_stream *s, uint64_t mark);
/* Frees the whole spans before this position. */
void shm_stream_trim(struct shm_stream *s, uint64_t from);
/* Drops all bytes; the next one has this number. */
void shm_stream_reset(struct shm_stream *s, uint64_t at, uint64_t mark);

/* The end of the shown bytes, and the writer's mark at that time. */
struct shm_stream_place {
    uint64_t end, mark;
};
struct shm_stream_place shm_stream_place(const struct shm_stream_sh *sh);

/* Copies at most n bytes from a position on; returns how many, 0 at the end. SIZE_MAX: they are not
 * kept any more. */
size_t shm_stream_read(
    const struct shm_region *r, const struct shm_stream_sh *sh, uint64_t at, char *to, size_t n);
/* The bytes of memory that the stream takes. */
uint64_t shm_stream_memory(const struct shm_stream_sh *sh);

#endif
