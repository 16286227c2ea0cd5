/* evict_survey.c - see evict_survey.h. */
#include "runtime/memory/evict_survey.h"

#include "lib/base/clock.h"
#include "runtime/exec/change_events.h"
#include "runtime/memory/evict_state.h"
#include "runtime/memory/room.h"
#include "runtime/value/type_value.h"

#define TURN_NS 1000000
#define VALUE_SAMPLES 16u

struct tally {
    const struct engine *engine;
    unsigned db;
    bool volatile_only;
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

static void
tally_segment(void *arg, struct shm_segment_sh *s)
{
    struct tally *t = arg;
    const struct shm_region *r = t->engine->region;
    if (t->volatile_only && s->min_expiry == SHM_NEVER)
        return;
    for (unsigned i = 0; i < s->buckets * SHM_BUCKET_SLOTS; i++) {
        const uint64_t word = s->bucket[i / SHM_BUCKET_SLOTS].slot[i % SHM_BUCKET_SLOTS];
        const struct shm_entry_sh *entry = word ? shm_at(r, word << 16 >> 16) : NULL;
        if (entry && (!t->volatile_only || (entry->flags & SHM_ENTRY_EXPIRES)) &&
            !is_change_stream(t, entry))
            t->bytes += type_value_memory(r, entry, VALUE_SAMPLES);
    }
}

/* Adds one segment, or passes over a tree. False: the shard is busy. */
static bool
survey_step(struct engine *e, struct evict_survey *s)
{
    struct shm_region *r = e->region;
    const uint16_t shard = (uint16_t)(s->tree % r->nshards);
    const unsigned db = (unsigned)(s->tree / r->nshards);
    const struct evict_rule *policy = evict_policy_of(e, database_limit_of(&e->exec.limits, db));
    const volatile struct shm_dbroot_sh *root = shm_region_dbroot(r, shard, db);
    struct tally t = {.engine = e, .db = db, .volatile_only = policy->volatile_only};
    uint64_t cursor = s->cursor ? s->cursor : (uint64_t)shard << 1 << (63 - r->shard_bits);
    bool more = false;
    if (policy->by != BY_NOTHING && (t.volatile_only ? root->expires : root->tree.count) > 0) {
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

enum evict_survey_result
evict_survey(struct engine *e, struct evict_survey *s, uint64_t bytes)
{
    const uint64_t trees = (uint64_t)e->region->nshards * e->region->databases;
    const int64_t until_ns = clock_ns() + TURN_NS;
    if (s->tree == 0 && evict_policy_is_cache(e) && !change_events_are_on(e)) /* streams stay */
        *s = (struct evict_survey){.tree = trees, .bytes = room_used_bytes(e->region)};
    while (s->bytes < bytes && s->tree < trees)
        if (!survey_step(e, s) || evict_is_late(e, until_ns))
            return EVICT_SURVEY_LATER;
    return s->bytes >= bytes ? EVICT_SURVEY_ENOUGH : EVICT_SURVEY_TOO_LITTLE;
}
