/* type_stream_idmp.h - what producers have sent to a stream: XADD with IDMP adds an entry once, however
 * often its producer repeats it.
 *
 * A producer gives each entry an id of its own (an idempotent id). The stream remembers for each producer
 * the last of these ids, and which entry each has become. They lie as groups and consumers do
 * (type_stream.h), so freeing, snapshots and the region's check know them:
 *
 *     NAMES     1, ""            settings and counts (struct type_stream_idmp)
 *     NAMES     1, producer
 *     NAMES     producer, id     an idempotent id
 *     PENDING   producer, entry  the idempotent id; in the order of time, which the entry's id tells
 *
 * Adding also removes a few ids that are too old or too many, of this producer and of another one, so
 * producers that nobody hears of any more go. XADD without IDMP removes some, too (stream_idmp.h),
 * and the housekeeper the rest (worker/housekeeper/stream_ids.h).
 *
 * Locks, fails: as type_stream.h. Source: the documentation of XADD and XCFGSET of Redis 8.6.
 */
#ifndef KVSTASH_TYPES_TYPE_STREAM_IDMP_H
#define KVSTASH_TYPES_TYPE_STREAM_IDMP_H

#include "types/stream/type_stream.h"

struct type_stream_idmp {
    uint32_t duration_s;        /* an id is remembered for so long */
    uint32_t most;              /* ids of one producer */
    uint64_t added, duplicates; /* ever */
};

/* False: nothing was ever stored, and *m is as it was. */
bool type_stream_idmp_read(const struct type_stream *s, struct type_stream_idmp *m);
bool type_stream_idmp_write(struct type_stream *s, const struct type_stream_idmp *m);

/* Which entry has this idempotent id become? False: it is new, or forgotten. */
bool type_stream_idmp_find(const struct type_stream *s, const struct type_stream_idmp *m,
    struct type_stream_word producer, struct type_stream_word iid, int64_t now_ms,
    struct rdb_id *id);
/* From now on it stands for this entry. */
bool type_stream_idmp_add(struct type_stream *s, const struct type_stream_idmp *m,
    struct type_stream_word producer, struct type_stream_word iid, struct rdb_id id,
    int64_t now_ms);
/* Removes a few ids whose time is over. `id` is the entry that was just added; it selects the
 * producers to look at. */
bool type_stream_idmp_expire(struct type_stream *s, struct rdb_id id, int64_t now_ms);
/* One step through all producers, which removes a few ids whose time is over. *place is 0 at first.
 * True: there is more to look at; false also with tx->want. */
bool type_stream_idmp_sweep(struct type_stream *s, uint64_t *place, int64_t now_ms);
/* Forgets all ids and producers; settings and counts stay. */
bool type_stream_idmp_forget(struct type_stream *s);

/* The ids whose time is not over, and the producers that have such an id. */
struct type_stream_idmp_count {
    uint64_t producers, ids;
};
struct type_stream_idmp_count type_stream_idmp_count(
    const struct type_stream *s, const struct type_stream_idmp *m, int64_t now_ms);

/* The producers: indices for type_stream_consumer_at. What one of them has sent lies at
 * type_stream_pending_of(s, its self), where `consumer` is known by the idempotent id's name. */
struct type_stream_several type_stream_idmp_producers(const struct type_stream *s);

#endif
