/* big.h - the keys with the largest values, and what kinds of keys take, found by a slow walk over all
 * keys.
 *
 * The walk goes on only while somebody looks, in steps of a few microseconds under one shard's
 * lock, of at most BIG_STEP_US in all; so it takes some two percent of one core. What is told is
 * the last complete walk, and before there is one, what this one has found so far.
 *
 * Process: exporter. Locks: one shard's at a time, as SCAN. Crash: private memory.
 */
#ifndef KVSTASH_EXPORTER_BIG_H
#define KVSTASH_EXPORTER_BIG_H

#include <jansson.h>

#include "telemetry/exporter/prefixes.h"
#include "runtime/server/engine.h"

#define BIG_TOLD 10u
#define BIG_NAME_MAX 112u
#define BIG_STEP_US 1000
#define BIG_EVERY_MS 50u
#define BIG_LOOKED_S 30 /* it goes on for so long after somebody has looked */
#define BIG_REST_S 30   /* between two walks */

struct big_key {
    uint64_t bytes;
    unsigned db;
    const char *type; /* as TYPE says */
    size_t len;       /* of the key, of which name has the beginning */
    char name[BIG_NAME_MAX];
};

struct big_list {
    unsigned n;
    struct big_key key[BIG_TOLD]; /* the largest first */
};

struct big {
    int64_t asked_ns; /* 0: never */
    int64_t ended_ns; /* the last whole walk; 0: there was none */
    unsigned db;      /* where it is */
    uint64_t position;
    bool complete; /* `last` is a whole walk */
    struct big_list found, last;
    struct prefixes kinds, last_kinds;                                      /* of keys, likewise */
    uint64_t db_bytes[SHM_DATABASES_MAX], last_db_bytes[SHM_DATABASES_MAX]; /* likewise */
};

/* One step, if somebody looks. Returns ms until the next. */
unsigned big_step(struct big *b, struct engine *e);
/* {"complete", "keys": [{"db", "key", "type", "bytes"}], "prefixes": as prefixes_tell}. NULL: no memory. */
json_t *big_tell(struct big *b);

#endif
