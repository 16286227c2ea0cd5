/* stream_reading.h - reading behind an id, and delivering to a consumer: the parts of XREAD and
 * XREADGROUP that do not depend on whether the client has waited.
 *
 *     if (stream_reading_ready(c, &key, &r))    would the client get something of this stream now?
 *         stream_reading_out(c, &key, &r);      then it gets it: the stream's name, its entries
 *
 * Around several streams the caller writes an array, in RESP3 a map.
 *
 * Process: workers, loaders. Locks: the key's shard; for a group in a transaction.
 */
#ifndef KVSTASH_COMMAND_STREAM_READING_H
#define KVSTASH_COMMAND_STREAM_READING_H

#include "types/stream/cmd_stream_args.h"

/* What all streams of one read may give together: MAXCOUNT, MAXSIZE. One entry always may. */
struct stream_share {
    uint64_t entries; /* so many more */
    size_t bytes;     /* of the reply; 0: any number */
    size_t from;      /* where the reply begins in the buffer */
    bool any;         /* an entry was given */
};

bool stream_may_give(const struct cmd *c, const struct stream_share *share);

/* What a client wants of a stream. */
struct stream_reading {
    struct type_stream_word group, consumer; /* XREADGROUP; else group.bytes is NULL */
    bool no_ack;
    bool new;            /* > : what the group has not had. Else what the consumer has pending */
    struct rdb_id after; /* unless new: entries behind this one */
    uint64_t count;      /* at most so many; 0: all */
    int64_t claim_ms;    /* with new: first what has been pending for so long; -1: nothing */
    struct stream_share *share;
};

/* key is there, and has the group. */
bool stream_reading_ready(
    struct cmd *c, const struct stream_key *key, const struct stream_reading *r);
/* With claim_ms, of a stream that is there: in how many ms there may be something, though nobody changes the
 * stream; -1: that is not known. */
int64_t stream_reading_next_ms(
    struct cmd *c, const struct stream_key *key, const struct stream_reading *r);
/* False: tx->want. What the log gets is given with cmd_effect. */
bool stream_reading_out(struct cmd *c, struct stream_key *key, const struct stream_reading *r);

/* A consumer's read that found nothing: since Redis 7.2 it makes the consumer, and counts as seen. False: tx->want. */
bool stream_reading_in_vain(struct cmd *c, struct stream_key *key, const struct stream_reading *r);

/* ---- what XREADGROUP, XCLAIM and XAUTOCLAIM tell the log ---- */

struct stream_place {
    struct type_stream_word key, group;
};
/* A pending entry as it is now; group: for its last id. */
void stream_log_claim(struct cmd *c, const struct stream_place *at, const struct type_stream *s,
    const struct type_stream_group *g, const struct type_stream_pending *p);
/* The entry of a pending one was deleted: so is that, here and in the log. False: tx->want. */
bool stream_drop_pending(struct cmd *c, const struct stream_place *at, struct type_stream *s,
    const struct type_stream_group *g, const struct type_stream_pending *p);
/* How far the group has read. */
void stream_log_group(
    struct cmd *c, const struct stream_place *at, const struct type_stream_group *g);

/* A pending entry is delivered once more. What was given back as FATAL has the highest count, and keeps it. */
void stream_count_delivery(const struct cmd *c, struct type_stream_pending *p);

/* Finds the consumer, or adds it; it was seen now. */
bool stream_consumer(struct cmd *c, struct stream_key *key, uint64_t group,
    struct type_stream_word name, struct type_stream_consumer *consumer, bool *added);
/* The same for a command that asks on its behalf, whatever comes of it; the log is told of a new one. */
bool stream_consumer_asks(struct cmd *c, struct stream_key *key, const struct stream_place *at,
    uint64_t group, struct type_stream_word name, struct type_stream_consumer *consumer);
/* It has got something, now. False: tx->want. */
bool stream_consumer_is_active(
    struct cmd *c, struct type_stream *s, struct type_stream_consumer *consumer);

#endif
