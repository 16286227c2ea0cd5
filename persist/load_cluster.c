/* load_cluster.c - see load_cluster.h. */
#include "persist/load_cluster.h"

#include <inttypes.h>

#include "lib/base/keyslot.h"
#include "lib/base/log/log.h"
#include "search/store/search_shared.h"
#include "shm/index/shm_table.h"
#include "types/series/type_series.h"

static bool
check_keys(const struct loader *l)
{
    const struct shm_region *r = l->engine->region;
    for (unsigned db = 1; db < r->databases; db++) {
        uint64_t keys = 0;
        for (unsigned shard = 0; shard < r->nshards; shard++)
            keys += shm_region_dbroot(r, shard, db)->tree.count;
        if (keys > 0) {
            loading_fail(l->sh,
                "%s has %" PRIu64 " keys in database %u, and a cluster has only database 0; start "
                "without cluster-enabled, MOVE or delete these keys, SAVE, then enable it again",
                l->sh->path, keys, db);
            return false;
        }
    }
    return true;
}

/* No client could drop such an index, and no other node would accept it with a copy of slots.
 * Only a log brings one: load_search_check refuses or skips those of a snapshot. */
static bool
check_indexes(const struct loader *l)
{
    const struct shm_region *r = l->engine->region;
    const struct shm_search_sh *root = shm_search_at(r, r->shards[SHM_SEARCH_HOME].search);
    const struct shm_search_index_sh *index = root ? shm_search_at(r, root->indexes) : NULL;
    while (index && index->db == 0)
        index = shm_search_at(r, index->next);
    if (index)
        loading_fail(l->sh,
            "%s has a search index in database %u, and a cluster has only database 0; start "
            "without cluster-enabled, run FT.DROPINDEX there, SAVE, then enable it again",
            l->sh->path, (unsigned)index->db);
    return index == NULL;
}

/* Each rule has a destination of its own, so counting destinations counts rules. */
static bool
has_source_in_other_slot(struct shm_region *r, struct shm_entry_sh *entry)
{
    if (!shm_entry_is(entry, SHM_TYPE_SERIES))
        return false;
    struct type_at at = {.region = r, .entry = entry, .type = SHM_TYPE_SERIES};
    struct series series;
    series_open(&series, &at);
    const struct series_text source = series_meta(&series).source;
    return source.bytes &&
        keyslot_of(source.bytes, source.len) != shm_table_keyslot(shm_table_key_position(r, entry));
}

struct split_rules {
    struct shm_region *region;
    uint64_t count;
};

/* Two passes let the cache misses of a segment's entries overlap. */
static void
count_split_rules(void *arg, struct shm_segment_sh *s)
{
    struct split_rules *rules = arg;
    struct shm_entry_sh *entries[SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS];
    unsigned n = 0;
    xassert(s->buckets <= SHM_SEGMENT_BUCKETS_MAX);
    for (unsigned bucket = 0; bucket < s->buckets; bucket++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            uint64_t word = atomic_load_explicit(&s->bucket[bucket].slot[i], memory_order_relaxed);
            if (word == 0)
                continue;
            entries[n] = shm_at(rules->region, word << 16 >> 16);
            __builtin_prefetch(entries[n++]);
        }
    for (unsigned i = 0; i < n; i++)
        rules->count += has_source_in_other_slot(rules->region, entries[i]);
}

static void
warn_of_split_rules(struct shm_region *r)
{
    struct split_rules rules = {.region = r};
    for (unsigned shard = 0; shard < r->nshards; shard++) {
        const struct shm_tree tree = shm_tree_of_db(r, shard, 0);
        uint64_t cursor = shm_table_keyslot_begin(shard * (SHM_KEYSLOTS / r->nshards));
        while (shm_table_walk(&tree, &cursor, count_split_rules, &rules))
            ;
    }
    if (rules.count > 0)
        log_warning("%" PRIu64 " compaction rules join time series in different slots, and end "
                    "when these are on different nodes. To keep a rule, start without "
                    "cluster-enabled and RENAME its keys so that they have one hash tag",
            rules.count);
}

bool
load_cluster_check(const struct loader *l)
{
    if (!l->engine->region->cluster)
        return true;
    if (!check_keys(l) || !check_indexes(l))
        return false;
    warn_of_split_rules(l->engine->region);
    return true;
}
