/* shm_stream.h - the bytes of the replication stream, in spans of the region.
 *
 * One process writes at the end; any process reads what is kept, without a lock. Byte n of the
 * stream lies in the span with the number n / SHM_SPAN_BYTES, which a hash table finds. Only the
 * region limits the length. Because the bytes lie there, the death of any process, or of all, costs
 * no follower a full copy.
 *
 * The spans are nobody's but the stream's (SHM_STREAM_OWNER): writers of data never wait for them,
 * and where memory is short the oldest bytes go.
 *
 *     shm_stream_take      the writer, once it is the writer: what a dead one was about is settled
 *     shm_stream_append    adds bytes, which nobody sees yet
 *     shm_stream_show      shows them, and in the same store the writer's mark: up to where what it
 *                          reads by itself has become bytes
 *     shm_stream_trim      drops what is older than a place
 *     shm_stream_read      copies what stands at a place
 *
 * Process: one writer; any readers. Locks: none. Crash: bytes count when they are shown; spans that
 * a dead writer had claimed are swept with its slot, and those that no table names by
 * shm_stream_take. Fails: where no span is to be had the stream is empty, and begins anew behind
 * the bytes that it lacks.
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
        _Atomic uint64_t end, mark; /* behind the last byte; the writer's own */
    } place[2];                     /* S: written in turns */
    uint64_t pad[2];
    _Atomic uint64_t span[SHM_STREAM_SPANS]; /* S: 1 + the bucket's newest span; 0: none */
};

struct shm_stream {
    struct shm_region *region;
    struct shm_stream_sh *sh;
    unsigned slot;  /* the writer's */
    uint64_t at;    /* behind the last byte, shown or not */
    uint64_t rover; /* where the next search for a span begins */
};

/* A new stream's first byte has this number. It has no writer yet, and needs no memory. */
void shm_stream_begin(struct shm_stream_sh *sh, uint64_t at, uint64_t mark);
/* The process of this slot writes from now on, and nobody else does. The table has memory. */
void shm_stream_take(
    struct shm_stream *s, struct shm_region *r, struct shm_stream_sh *sh, unsigned slot);
/* False: no span was to be had, not even from the oldest bytes. Then nothing is kept any more, and
 * the stream goes on behind these bytes. */
bool shm_stream_append(struct shm_stream *s, const char *bytes, size_t n);
void shm_stream_show(struct shm_stream *s, uint64_t mark);
/* Keeps what stands from this place on; whole spans go. */
void shm_stream_trim(struct shm_stream *s, uint64_t from);
/* Nothing is kept, and the next byte has this number. */
void shm_stream_reset(struct shm_stream *s, uint64_t at, uint64_t mark);

/* What is shown: behind the last byte, and the writer's mark of then. */
struct shm_stream_place {
    uint64_t end, mark;
};
struct shm_stream_place shm_stream_place(const struct shm_stream_sh *sh);

/* Copies at most n bytes from a place on; returns how many, 0 at the end. SIZE_MAX: they are not
 * kept any more. */
size_t shm_stream_read(
    const struct shm_region *r, const struct shm_stream_sh *sh, uint64_t at, char *to, size_t n);
/* Bytes of memory that it takes. */
uint64_t shm_stream_memory(const struct shm_stream_sh *sh);

#endif
