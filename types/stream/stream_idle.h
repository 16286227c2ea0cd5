/* stream_idle.h - pending entries that nobody has dealt with for long: what XREADGROUP takes over with
 * CLAIM.
 *
 * A group keeps its pending entries in order of their ids, and not of time. So this looks at all of a few
 * thousand; of more, at some thousand each time: at the oldest ids, or at others by turns.
 *
 * Process: workers, loaders. Locks: the key's shard.
 */
#ifndef KVSTASH_COMMAND_STREAM_IDLE_H
#define KVSTASH_COMMAND_STREAM_IDLE_H

#include "types/stream/type_stream.h"

#define STREAM_IDLE_WINDOW 4096u

struct stream_idle {
    struct buf entries; /* struct type_stream_pending of each; the caller frees it */
    int64_t next_ms; /* in so many ms another one will have been idle for long enough; -1: none */
};

/* Finds up to `most` entries that are in the stream and were last delivered idle_ms ago or earlier, those
 * first that were given back, then the longest idle. Want of memory is the buffer's. */
void stream_idle_find(const struct type_stream *s, uint64_t group, int64_t idle_ms, int64_t now_ms,
    uint64_t most, struct stream_idle *found);
static inline uint64_t
stream_idle_count(const struct stream_idle *found)
{
    return buf_failed(&found->entries)
        ? 0
        : buf_pending(&found->entries) / sizeof(struct type_stream_pending);
}
/* The i-th. */
static inline struct type_stream_pending
stream_idle_at(const struct stream_idle *found, uint64_t i)
{
    struct type_stream_pending p;
    memcpy(&p, buf_head(&found->entries) + i * sizeof p, sizeof p);
    return p;
}

#endif
