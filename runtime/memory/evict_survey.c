/* evict_survey.c - see evict_survey.h. */
#include "runtime/memory/evict_survey.h"

#include "lib/base/clock.h"
#include "runtime/exec/change_events.h"
#include "runtime/memory/evict_state.h"
#include "runtime/memory/room.h"
#include "runtime/value/type_value.h"

#define TURN_NS 1000000
#define VALUE_SAMPLES 16u
#define INDEX_BYTES 24u /* of a key: measured are 15 to 38; eviction may not free them */

enum counted { NO_KEYS, ALL_KEYS, EXPIRING_KEYS, LASTING_KEYS };

struct tally {
    const struct engine *engine;
    unsigned db;
    enum counted counted;
    uint64_t bytes;
};

/* The sum is an estimate, so a key's position may stand for its name. */
static bool
is_change_stream(const struct tally *t, const struct shm_entry_sh *entry)
{
    const struct change_events *all = t->engine->exec.change_events;
    if (!change_events_are_on(t->engine) || !shm_entry_is(entry, SHM_TYPE_STREAM))
        return false;
    const uint64_t position = shm_table_key_position(t->engine->region, entry);
    for (unsigned i = 0; i < all->nstreams; i++)
        if (all->streams[i].db == t->db && all->streams[i].position == position)
            return true;
    return false;
}

static bool
is_counted_key(const struct tally *t, const struct shm_entry_sh *entry)
{
    const bool expires = entry->flags & SHM_ENTRY_EXPIRES;
    if (t->counted == LASTING_KEYS)
        return !expires;
    return (t->counted == ALL_KEYS || expires) && !is_change_stream(t, entry);
}

static void
tally_segment(void *arg, struct shm_segment_sh *s)
{
    struct tally *t = arg;
    const struct shm_region *r = t->engine->region;
    if (t->counted == EXPIRING_KEYS && s->min_expiry == SHM_NEVER)
        return;
    for (unsigned i = 0; i < s->buckets * SHM_BUCKET_SLOTS; i++) {
        const uint64_t word = s->bucket[i / SHM_BUCKET_SLOTS].slot[i % SHM_BUCKET_SLOTS];
        const struct shm_entry_sh *entry = word ? shm_at(r, word << 16 >> 16) : NULL;
        if (entry && is_counted_key(t, entry))
            t->bytes += type_value_memory(r, entry, VALUE_SAMPLES) +
                (t->counted == LASTING_KEYS ? INDEX_BYTES : 0);
    }
}

static enum counted
counted_in(const struct evict_rule *policy, const volatile struct shm_dbroot_sh *root, bool lasting)
{
    if (lasting)
        return root->tree.count > root->expires ? LASTING_KEYS : NO_KEYS;
    if (policy->by == BY_NOTHING || root->tree.count == 0)
        return NO_KEYS;
    if (policy->volatile_only)
        return root->expires > 0 ? EXPIRING_KEYS : NO_KEYS;
    return ALL_KEYS;
}

/* Adds one segment, or skips a tree. False: the shard is busy. */
static bool
survey_step(struct engine *e, struct evict_survey *s, bool lasting)
{
    struct shm_region *r = e->region;
    const uint16_t shard = (uint16_t)(s->tree % r->nshards);
    const unsigned db = (unsigned)(s->tree / r->nshards);
    const struct evict_rule *policy = evict_policy_of(e, database_limit_of(&e->exec.limits, db));
    const volatile struct shm_dbroot_sh *root = shm_region_dbroot(r, shard, db);
    struct tally t = {.engine = e, .db = db, .counted = counted_in(policy, root, lasting)};
    uint64_t cursor = s->cursor ? s->cursor : (uint64_t)shard << 1 << (63 - r->shard_bits);
    bool more = false;
    if (t.counted != NO_KEYS) {
        const struct shm_tree tree = shm_tree_of_db(r, shard, db);
        e->tx.patience_us = EVICT_PATIENCE_US;
        shm_tx_enter_read(&e->tx, &shard, 1);
        e->tx.patience_us = SHM_LOCK_PATIENT;
        const enum shm_want want = e->tx.want;
        more = want == SHM_WANT_NOTHING && shm_table_walk(&tree, &cursor, tally_segment, &t);
        shm_tx_leave_read(&e->tx);
        if (want == SHM_WANT_LOCK)
            return false;
    }
    *s = (struct evict_survey){
        .tree = s->tree + !more, .cursor = more ? cursor : 0, .bytes = s->bytes + t.bytes};
    return true;
}

static uint64_t
trees_of(const struct engine *e)
{
    return (uint64_t)e->region->nshards * e->region->databases;
}

static enum evict_survey_result
survey_turn(struct engine *e, struct evict_survey *s, uint64_t bytes, bool lasting)
{
    const int64_t until_ns = clock_ns() + TURN_NS;
    while (s->bytes < bytes && s->tree < trees_of(e))
        if (!survey_step(e, s, lasting) || evict_is_late(e, until_ns))
            return EVICT_SURVEY_LATER;
    return s->bytes >= bytes ? EVICT_SURVEY_ENOUGH : EVICT_SURVEY_TOO_LITTLE;
}

enum evict_survey_result
evict_survey(struct engine *e, struct evict_survey *s, uint64_t bytes)
{
    if (s->tree == 0 && evict_policy_is_cache(e) && !change_events_are_on(e)) /* streams stay */
        *s = (struct evict_survey){.tree = trees_of(e), .bytes = room_used_bytes(e->region)};
    return survey_turn(e, s, bytes, false);
}

enum evict_survey_result
evict_survey_lasting(struct engine *e, struct evict_survey *s, uint64_t bytes)
{
    return survey_turn(e, s, bytes, true);
}
