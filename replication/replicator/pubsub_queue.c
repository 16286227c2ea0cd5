/* pubsub_queue.c - see pubsub_queue.h. */
#include "replication/replicator/pubsub_queue.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"

#define HEAD_MAX 96u /* bytes of a request around the channel and the text */

/* NULL: no private memory. */
static struct message *
make_message(
    enum channels_kind kind, const char *channel, size_t channel_len, const char *text, size_t len)
{
    const char *command = kind == CHANNELS_SHARD ? "SPUBLISH" : "PUBLISH";
    struct message *m = malloc(sizeof *m + HEAD_MAX + channel_len + len);
    if (!m)
        return NULL;
    *m = (struct message){.came_ns = clock_ns(), .kind = kind};
    char *to = m->bytes;
    to += snprintf(to, HEAD_MAX, "*4\r\n$7\r\nKVSTASH\r\n$%zu\r\n%s\r\n$%zu\r\n", strlen(command),
        command, channel_len);
    to = (char *)mempcpy(to, channel, channel_len);
    to += snprintf(to, HEAD_MAX, "\r\n$%zu\r\n", len);
    to = (char *)mempcpy(to, text, len);
    to = (char *)mempcpy(to, "\r\n", 2);
    m->len = (size_t)(to - m->bytes);
    return m;
}

/* Includes the overhead, which is larger than most messages. */
static size_t
memory_of(const struct message *m)
{
    return sizeof *m + HEAD_MAX + m->len;
}

static struct message **
next_of(struct pubsub_queue *q, struct message *m)
{
    return m ? &m->next : &q->first;
}

/* `before` is NULL for the first message. */
static void
remove_after(struct pubsub_queue *q, struct message *before)
{
    struct message *m = *next_of(q, before);
    *next_of(q, before) = m->next;
    if (q->last == m)
        q->last = before;
    if (q->swept == m)
        q->swept = before;
    q->count--;
    q->bytes -= memory_of(m);
    free(m);
}

const struct message *
pubsub_queue_add(struct pubsub_queue *q, enum channels_kind kind, const char *channel,
    size_t channel_len, const char *text, size_t len)
{
    struct message *m = make_message(kind, channel, channel_len, text, len);
    if (!m)
        return NULL;
    *next_of(q, q->last) = m;
    q->last = m;
    q->count++;
    q->bytes += memory_of(m);
    m->offset = q->added_bytes;
    q->added_bytes += memory_of(m);
    m->plain_offset = q->added_plain_bytes;
    q->added_plain_bytes += kind == CHANNELS_PLAIN ? memory_of(m) : 0;
    return m;
}

void
pubsub_queue_free_first(struct pubsub_queue *q)
{
    remove_after(q, NULL);
}

void
pubsub_queue_free_sharded(struct pubsub_queue *q, uint64_t end)
{
    for (struct message *m; (m = *next_of(q, q->swept)) != NULL && m->offset < end;)
        if (m->kind == CHANNELS_SHARD)
            remove_after(q, q->swept);
        else
            q->swept = m;
}

uint64_t
pubsub_queue_bytes_after(const struct pubsub_queue *q, const struct message *m, bool sharded)
{
    const uint64_t from_m = sharded ? q->added_bytes - m->offset
                                    : q->added_plain_bytes - m->plain_offset;
    return from_m - memory_of(m);
}

uint64_t
pubsub_queue_inner_bytes(const struct pubsub_queue *q)
{
    return q->first == q->last ? 0 : q->bytes - memory_of(q->first) - memory_of(q->last);
}
