/* type_stream_idmp.c - what producers have sent to a stream (see type_stream_idmp.h).
 *
 * Process: workers, loaders; reading also the persister. Locks: the shard's. Crash: class T.
 * Fails: tx->want.
 */
#include "types/stream/type_stream_idmp.h"

#include "types/stream/type_stream_parts.h"

#define PRODUCERS 1u    /* the parent of producers; no group has this offset */
#define REMOVED_MOST 8u /* ids of a producer, for each that is added */
#define VISITED 2u      /* producers, for each id that is added */
#define SWEPT 8u        /* calls of remove_some in one step of a sweep */

static const struct type_stream_word settings = {"", 0};

/* ---- settings and counts ---- */

bool
type_stream_idmp_read(const struct type_stream *s, struct type_stream_idmp *m)
{
    uint64_t facts[3], self;
    if (!type_stream_name_find(s, PRODUCERS, settings, facts, &self))
        return false;
    *m = (struct type_stream_idmp){.duration_s = (uint32_t)facts[0],
        .most = (uint32_t)(facts[0] >> 32),
        .added = facts[1],
        .duplicates = facts[2]};
    return true;
}

bool
type_stream_idmp_write(struct type_stream *s, const struct type_stream_idmp *m)
{
    const uint64_t facts[3] = {(uint64_t)m->most << 32 | m->duration_s, m->added, m->duplicates};
    struct type_stream_idmp present;
    uint64_t self;
    return type_stream_idmp_read(s, &present)
        ? type_stream_name_write(s, PRODUCERS, settings, facts)
        : type_stream_name_add(s, PRODUCERS, settings, facts, &self);
}

struct type_stream_several
type_stream_idmp_producers(const struct type_stream *s)
{
    struct type_stream_several all = type_stream_consumers(s, PRODUCERS);
    struct type_stream_idmp m;
    if (type_stream_idmp_read(s, &m)) { /* it comes first, without a name */
        all.first++;
        all.count--;
    }
    return all;
}

/* ---- removing ---- */

/* A name as a word, whole. False: private memory was short. */
static bool
word_of(struct type_stream *s, uint64_t self, struct buf *whole, struct type_stream_word *word)
{
    struct string_view name;
    buf_init(whole);
    type_stream_name(s, self, &name);
    *word = (struct type_stream_word){type_string_whole(&name, whole), name.len};
    if (!word->bytes)
        s->at->tx->want = SHM_WANT_HEAP;
    return word->bytes != NULL;
}

static bool
remove_id(struct type_stream *s, uint64_t producer, uint64_t iid)
{
    struct type_stream_consumer one = {.self = iid, .group = producer};
    struct buf whole;
    bool ok = word_of(s, iid, &whole, &one.name) && type_stream_consumer_remove(s, &one);
    buf_destroy(&whole);
    return ok;
}

static bool
remove_producer(struct type_stream *s, uint64_t self)
{
    struct type_stream_word name;
    struct buf whole;
    bool ok = word_of(s, self, &whole, &name) &&
        type_stream_name_remove_all(s, PRODUCERS, name, self);
    buf_destroy(&whole);
    return ok;
}

static bool
is_old(const struct type_stream_idmp *m, struct rdb_id id, int64_t now_ms)
{
    return id.ms <= (uint64_t)now_ms && (uint64_t)now_ms - id.ms >= (uint64_t)m->duration_s * 1000;
}

/* Removes some of a producer's ids, the oldest first: those that are too old, and those that are too
 * many. */
static bool
remove_some(
    struct type_stream *s, const struct type_stream_idmp *m, uint64_t producer, int64_t now_ms)
{
    struct type_stream_pending p;
    for (unsigned i = 0; i < REMOVED_MOST; i++) {
        struct type_stream_several sent = type_stream_pending_of(s, producer);
        if (sent.count == 0)
            return true;
        type_stream_pending_at(s, sent.first, &p);
        if (sent.count <= m->most && !is_old(m, p.id, now_ms))
            return true;
        if (!remove_id(s, producer, p.consumer))
            return false;
    }
    return true;
}

/* Looks after some producers, others each time, and removes those that have no ids left. With one for
 * each that is added, their number would grow for ever if each sends once; with two it stays below
 * twice the number of those whose ids are not too old. */
static bool
visit_others(
    struct type_stream *s, const struct type_stream_idmp *m, struct rdb_id id, int64_t now_ms)
{
    uint64_t turn = (id.ms * 31 + id.seq) * VISITED;
    for (unsigned i = 0; i < VISITED; i++) {
        struct type_stream_several all = type_stream_idmp_producers(s);
        struct type_stream_consumer other;
        if (all.count == 0)
            return true;
        uint64_t drawn = (turn + i) * 0x9e3779b97f4a7c15ull >> 32;
        type_stream_consumer_at(s, all.first + drawn % all.count, &other);
        if (!remove_some(s, m, other.self, now_ms) ||
            (type_stream_pending_of(s, other.self).count == 0 && !remove_producer(s, other.self)))
            return false;
    }
    return true;
}

bool
type_stream_idmp_expire(struct type_stream *s, struct rdb_id id, int64_t now_ms)
{
    struct type_stream_idmp m;
    return !type_stream_idmp_read(s, &m) || visit_others(s, &m, id, now_ms);
}

bool
type_stream_idmp_sweep(struct type_stream *s, uint64_t *place, int64_t now_ms)
{
    struct type_stream_idmp m;
    if (!type_stream_idmp_read(s, &m))
        return false;
    for (unsigned i = 0; i < SWEPT; i++) {
        struct type_stream_several all = type_stream_idmp_producers(s);
        struct type_stream_consumer producer;
        if (*place >= all.count)
            return false;
        type_stream_consumer_at(s, all.first + *place, &producer);
        uint64_t before = type_stream_pending_of(s, producer.self).count;
        if (!remove_some(s, &m, producer.self, now_ms))
            return false;
        uint64_t left = type_stream_pending_of(s, producer.self).count;
        if (left == 0 && !remove_producer(s, producer.self))
            return false;
        *place += left > 0 && left == before;
    }
    return true;
}

bool
type_stream_idmp_forget(struct type_stream *s)
{
    struct type_stream_several all = type_stream_idmp_producers(s);
    for (; all.count > 0; all.count--) {
        struct type_stream_consumer producer;
        type_stream_consumer_at(s, all.first, &producer);
        if (!remove_producer(s, producer.self))
            return false;
    }
    return true;
}

/* ---- counting ---- */

/* A producer's ids lie in the order of time, so a binary search finds the first that is not old. */
static uint64_t
count_valid(const struct type_stream *s, const struct type_stream_idmp *m, uint64_t producer,
    int64_t now_ms)
{
    struct type_stream_several sent = type_stream_pending_of(s, producer);
    uint64_t low = 0, high = sent.count;
    while (low < high) {
        struct type_stream_pending p;
        uint64_t middle = low + (high - low) / 2;
        type_stream_pending_at(s, sent.first + middle, &p);
        if (is_old(m, p.id, now_ms))
            low = middle + 1;
        else
            high = middle;
    }
    return sent.count - low;
}

struct type_stream_idmp_count
type_stream_idmp_count(
    const struct type_stream *s, const struct type_stream_idmp *m, int64_t now_ms)
{
    struct type_stream_several producers = type_stream_idmp_producers(s);
    struct type_stream_idmp_count count = {0};
    for (uint64_t i = 0; i < producers.count; i++) {
        struct type_stream_consumer producer;
        type_stream_consumer_at(s, producers.first + i, &producer);
        uint64_t ids = count_valid(s, m, producer.self, now_ms);
        count.producers += ids > 0;
        count.ids += ids;
    }
    return count;
}

/* ---- finding and adding ---- */

/* The idempotent id's name and its entry. */
static bool
find(const struct type_stream *s, struct type_stream_word producer, struct type_stream_word iid,
    uint64_t *parent, struct type_stream_pending *p)
{
    uint64_t facts[3], self;
    return type_stream_name_find(s, PRODUCERS, producer, facts, parent) &&
        type_stream_name_find(s, *parent, iid, facts, &self) &&
        type_stream_pending_from(s, *parent, self, TYPE_STREAM_ID_MIN, p);
}

bool
type_stream_idmp_find(const struct type_stream *s, const struct type_stream_idmp *m,
    struct type_stream_word producer, struct type_stream_word iid, int64_t now_ms,
    struct rdb_id *id)
{
    struct type_stream_pending p;
    uint64_t parent;
    if (!find(s, producer, iid, &parent, &p) || is_old(m, p.id, now_ms))
        return false;
    *id = p.id;
    return true;
}

bool
type_stream_idmp_add(struct type_stream *s, const struct type_stream_idmp *m,
    struct type_stream_word producer, struct type_stream_word iid, struct rdb_id id, int64_t now_ms)
{
    struct type_stream_pending p, present;
    uint64_t parent;
    const uint64_t none[3] = {0};
    uint64_t facts[3];
    if (find(s, producer, iid, &parent, &p) && !remove_id(s, parent, p.consumer))
        return false;
    if (!type_stream_name_find(s, PRODUCERS, producer, facts, &parent) &&
        !type_stream_name_add(s, PRODUCERS, producer, none, &parent))
        return false;
    if (type_stream_pending_find(s, parent, id, &present) && /* a file or a log says so */
        !remove_id(s, parent, present.consumer))
        return false;
    p = (struct type_stream_pending){.id = id};
    return type_stream_name_add(s, parent, iid, none, &p.consumer) &&
        type_stream_pending_put(s, parent, &p) && remove_some(s, m, parent, now_ms) &&
        visit_others(s, m, id, now_ms);
}
