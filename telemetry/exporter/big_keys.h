/* big_keys.h - finds the keys with the largest values, and the memory of each key prefix, by a slow
 * walk over all keys.
 *
 * The walk runs only while somebody views the page, in steps of a few microseconds under one
 * shard's lock, of at most BIG_STEP_US in all; so it takes some two percent of one core. It reads
 * every element of a collection, in such steps too, because no sample finds one large element among
 * many. The page shows the last complete walk with its age, and until there is one, what the first
 * walk has found so far.
 *
 * Process: exporter. Locks: one shard's at a time, as SCAN. Crash: private memory.
 */
#ifndef KVSTASH_EXPORTER_BIG_KEYS_H
#define KVSTASH_EXPORTER_BIG_KEYS_H

#include <jansson.h>

#include "telemetry/exporter/prefixes.h"
#include "runtime/server/engine.h"
#include "runtime/value/type_root.h"

#define BIG_SHOWN 10u
#define BIG_NAME_MAX 112u
#define BIG_STEP_US 1000
#define BIG_EVERY_MS 50u
#define BIG_LOOKED_S 30 /* the walk runs for so long after the last request */
#define BIG_REST_S 2    /* between two walks */

struct big_key {
    uint64_t bytes;
    uint64_t position;
    unsigned db;
    const char *type; /* as TYPE says */
    size_t len;       /* of the key, of which name has the beginning */
    char name[BIG_NAME_MAX];
};

struct big_list {
    unsigned n;
    struct big_key key[BIG_SHOWN]; /* the largest first */
};

struct big_keys {
    int64_t asked_ns;                /* 0: never */
    int64_t ended_ns;                /* the last whole walk; 0: there was none */
    int64_t begun_ns, last_begun_ns; /* this walk, 0: not yet; the last whole one */
    unsigned db;                     /* where it is */
    uint64_t position;
    bool is_at_end;     /* of this database */
    struct buf waiting; /* struct big_key: collections that it has passed, to be measured */
    struct type_root_measure measure; /* of the first of them */
    bool complete;                    /* `last` is a whole walk */
    struct big_list found, last;
    struct prefixes kinds, last_kinds;                                      /* of keys, likewise */
    uint64_t db_bytes[SHM_DATABASES_MAX], last_db_bytes[SHM_DATABASES_MAX]; /* likewise */
};

/* Does one step, if somebody views the page. Returns ms until the next. */
unsigned big_keys_step(struct big_keys *b, struct engine *e);
/* {"complete", "age_s": since the walk began, "keys": [{"db", "key", "type", "bytes"}], "prefixes":
 * as prefixes_json}. NULL: no memory. */
json_t *big_keys_json(struct big_keys *b);

#endif
