/* type_stream_pending.c - what groups have delivered and nobody has acknowledged (see
 * type_stream.h).
 *
 * A pending entry is a record of PENDING, {group, id, consumer, time, deliveries}, and one of
 * OWNED, {consumer, id}: the second finds a consumer's entries in order, the first tells about
 * them.
 *
 * Process: workers, loaders; reading also the persister. Locks: the shard's. Crash: class T.
 * Fails: tx->want.
 */
#include "types/stream/type_stream_parts.h"

enum { OWNER, MS, SEQ, CONSUMER, DELIVERED_MS, DELIVERIES, WIDTH };

/* The first record of this owner (a group in PENDING, a consumer in OWNED) from the id on. */
static bool
find_from(const struct shm_records *t, uint64_t owner, struct rdb_id id, struct shm_record_place *p)
{
    shm_records_find(t, (uint64_t[]){owner, id.ms, id.seq}, NULL, p);
    return p->record && p->record[OWNER] == owner;
}

static struct rdb_id
id_of(const uint64_t *record)
{
    return (struct rdb_id){record[MS], record[SEQ]};
}

static void
read_pending(const uint64_t *record, struct type_stream_pending *p)
{
    *p = (struct type_stream_pending){.id = id_of(record),
        .consumer = record[CONSUMER],
        .delivered_ms = (int64_t)record[DELIVERED_MS],
        .deliveries = record[DELIVERIES]};
}

/* Where an owner's records begin and how many they are. */
static struct type_stream_several
several(const struct shm_records *t, uint64_t owner)
{
    struct shm_record_place p;
    struct type_stream_several range;
    find_from(t, owner, TYPE_STREAM_ID_MIN, &p);
    range.first = shm_records_rank(t, &p);
    find_from(t, owner + 1, TYPE_STREAM_ID_MIN, &p);
    range.count = shm_records_rank(t, &p) - range.first;
    return range;
}

struct type_stream_several
type_stream_pending_of(const struct type_stream *s, uint64_t group)
{
    return several(&s->pending, group);
}

struct type_stream_several
type_stream_owned_of(const struct type_stream *s, uint64_t consumer)
{
    return several(&s->owned, consumer);
}

void
type_stream_pending_at(const struct type_stream *s, uint64_t i, struct type_stream_pending *p)
{
    struct shm_record_place place;
    shm_records_at(&s->pending, i, &place);
    read_pending(place.record, p);
}

void
type_stream_pending_list(
    const struct type_stream *s, uint64_t i, uint64_t n, struct type_stream_pending *p)
{
    struct shm_record_place place;
    for (uint64_t k = 0; k < n; k++) {
        if (k == 0)
            shm_records_at(&s->pending, i, &place);
        else
            shm_records_next(&s->pending, &place);
        read_pending(place.record, &p[k]);
    }
}

struct rdb_id
type_stream_owned_at(const struct type_stream *s, uint64_t i)
{
    struct shm_record_place place;
    shm_records_at(&s->owned, i, &place);
    return id_of(place.record);
}

bool
type_stream_pending_find(
    const struct type_stream *s, uint64_t group, struct rdb_id id, struct type_stream_pending *p)
{
    return type_stream_pending_from(s, group, 0, id, p) && type_stream_id_compare(p->id, id) == 0;
}

bool
type_stream_pending_from(const struct type_stream *s, uint64_t group, uint64_t consumer,
    struct rdb_id id, struct type_stream_pending *p)
{
    struct shm_record_place place;
    if (consumer) {
        if (!find_from(&s->owned, consumer, id, &place))
            return false;
        id = id_of(place.record);
    }
    if (!find_from(&s->pending, group, id, &place))
        return false;
    read_pending(place.record, p);
    return true;
}

static bool
insert(const struct shm_records *t, const uint64_t *record)
{
    struct shm_record_place place;
    xassert(!shm_records_find(t, record, NULL, &place));
    return shm_records_insert(t, &place, record);
}

static bool
disown(struct type_stream *s, uint64_t consumer, struct rdb_id id)
{
    struct shm_record_place place;
    xassert(shm_records_find(&s->owned, (uint64_t[]){consumer, id.ms, id.seq}, NULL, &place));
    return shm_records_remove(&s->owned, &place);
}

bool
type_stream_pending_put(struct type_stream *s, uint64_t group, const struct type_stream_pending *p)
{
    const uint64_t record[WIDTH] = {
        group, p->id.ms, p->id.seq, p->consumer, (uint64_t)p->delivered_ms, p->deliveries};
    const uint64_t owned[] = {p->consumer, p->id.ms, p->id.seq};
    struct shm_record_place place;
    if (!shm_records_find(&s->pending, record, NULL, &place))
        return shm_records_insert(&s->pending, &place, record) && insert(&s->owned, owned);
    if (place.record[CONSUMER] != p->consumer &&
        !(disown(s, place.record[CONSUMER], p->id) && insert(&s->owned, owned)))
        return false;
    return shm_records_write(&s->pending, &place, CONSUMER, record + CONSUMER, WIDTH - CONSUMER);
}

bool
type_stream_pending_remove(
    struct type_stream *s, uint64_t group, const struct type_stream_pending *p)
{
    struct shm_record_place place;
    xassert(shm_records_find(&s->pending, (uint64_t[]){group, p->id.ms, p->id.seq}, NULL, &place));
    return shm_records_remove(&s->pending, &place) && disown(s, p->consumer, p->id);
}

bool
type_stream_pending_cut(struct type_stream *s, uint64_t group)
{
    struct type_stream_several range = several(&s->pending, group);
    return range.count == 0 || shm_records_cut(&s->pending, range.first, range.count);
}

bool
type_stream_owned_cut(struct type_stream *s, uint64_t consumer)
{
    struct type_stream_several range = several(&s->owned, consumer);
    return range.count == 0 || shm_records_cut(&s->owned, range.first, range.count);
}
