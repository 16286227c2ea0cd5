/* hot_ranking.h - finds the keys that clients use most now, from the workers' samples (hot_keys.h).
 *
 * Each key's weight fades with HOT_MEMORY_S; weights over that time are requests a second.
 *
 * Process: exporter; private memory. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_HOT_RANKING_H
#define KVSTASH_EXPORTER_HOT_RANKING_H

#include <jansson.h>

#include "runtime/observe/hot_keys.h"
#include "runtime/server/engine.h"

#define HOT_MEMORY_S 15.0
#define HOT_KEPT 512u
#define HOT_SHOWN 10u

struct hot_entry {
    struct hot_key_sh key;
    double weight;  /* requests; older ones count less */
    double samples; /* likewise */
};

struct hot_ranking {
    int64_t begun_ns, looked_ns;
    uint64_t seen[SHM_SLOTS_MAX]; /* samples of each worker */
    unsigned entries;
    struct hot_entry entry[HOT_KEPT];
};

/* Reads the workers' new samples. Call it several times a second, or samples are lost. */
void hot_ranking_update(struct hot_ranking *h, const struct engine *e);
/* [{"db", "key", "rate"}], the hottest first. NULL: no memory. */
json_t *hot_ranking_json(struct hot_ranking *h);

#endif
