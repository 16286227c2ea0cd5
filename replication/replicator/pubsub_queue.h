/* pubsub_queue.h - the queue of Pub/Sub messages that wait for the other nodes of a cluster.
 *
 * It holds one copy of each message, as the request that forwards it. Each link has its own position
 * in the queue (pubsub_link.h), and broadcast.h decides when a message leaves.
 *
 * Process: replicator; the queue is private. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_REPLICATOR_PUBSUB_QUEUE_H
#define KVSTASH_REPLICATOR_PUBSUB_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/pubsub/channels.h"

struct message {
    struct message *next;
    int64_t came_ns;
    uint64_t offset;       /* the memory of all earlier messages, in bytes */
    uint64_t plain_offset; /* the same without those of SPUBLISH */
    enum channels_kind kind;
    size_t len;
    char bytes[];
};

/* Starts as zeros. Only the functions below change it. */
struct pubsub_queue {
    struct message *first, *last;
    size_t count;               /* of the queued messages */
    size_t bytes;               /* their memory */
    uint64_t added_bytes;       /* that of all that were ever queued */
    uint64_t added_plain_bytes; /* the same without those of SPUBLISH */
    struct message *swept;      /* pubsub_queue_free_sharded goes on after it; NULL: at `first` */
};

/* Appends a message, and returns it. NULL: no private memory. */
const struct message *pubsub_queue_add(struct pubsub_queue *q, enum channels_kind kind,
    const char *channel, size_t channel_len, const char *text, size_t len);
/* The queue must not be empty. */
void pubsub_queue_free_first(struct pubsub_queue *q);
/* Frees the messages of SPUBLISH whose offset is below `end`. */
void pubsub_queue_free_sharded(struct pubsub_queue *q, uint64_t end);

/* The memory of the messages that were added after `m`. Without `sharded` those of SPUBLISH do not
 * count, and `m` must be one of PUBLISH. */
uint64_t pubsub_queue_bytes_after(
    const struct pubsub_queue *q, const struct message *m, bool sharded);
/* The memory of all queued messages but the first and the last. */
uint64_t pubsub_queue_inner_bytes(const struct pubsub_queue *q);

#endif
