/* cold.h - decides when values are compressed (cold-compression), and makes writes wait for that
 * before they get -OOM.
 *
 * Three kinds of limit count: maxmemory, the region, and each database-limit.
 *
 *     below 3/4 of each   the cooler compresses idle values; values that are read become plain
 *     above 3/4 of one    writers compress what they store; only busy values become plain
 *     above 7/8           the cooler compresses all but busy values, at full speed while it gains
 *     at the limit        a write evicts; if it cannot, it waits while the cooler gains
 *
 * In a cache all busy values stay plain. Elsewhere they get a small allowance.
 *
 * The cooler reports how full each limit was when it last found nothing to gain. That report holds
 * until the limit has become noticeably fuller.
 *
 * Process: all with an engine. Locks: none, except where a function says so. Crash: the shared words
 * are hints, which their writers repeat.
 */
#ifndef KVSTASH_MEMORY_COLD_H
#define KVSTASH_MEMORY_COLD_H

#include "runtime/call/cmd.h"
#include "runtime/config/database_limit.h"

/* Limits have numbers; the last ones follow the order of struct database_limits. */
enum { COLD_LIMIT_MAXMEMORY, COLD_LIMIT_REGION, COLD_LIMIT_DATABASES };
#define COLD_LIMITS (COLD_LIMIT_DATABASES + DATABASE_LIMITS_MAX)

/* How full a limit is. */
enum { COLD_FULL = 1024, COLD_TIGHT = COLD_FULL / 4 * 3, COLD_PRESSED = COLD_FULL / 8 * 7 };

/* Outside of caches, busy values may stay plain in 1/32 of all data. */
#define COLD_BUSY_PART 32u

/* The figures of the last training (cold_train.h). */
struct cold_profile {
    uint64_t flushes;      /* as in struct shm_cold_sh; if it differs, the rest is outdated */
    uint64_t sample_bytes; /* 0: there was no training */
    uint64_t mean_bytes;   /* of a value */
    uint64_t with_dictionary, without_dictionary; /* bytes that 64 KiB of values take */
    bool was_tight;                               /* a loader trained while memory was short */
};

/* In the control page, as the piece of part_cold. C; times are monotonic. */
struct cold_sh {
    /* the cooler writes these after each pass */
    _Atomic uint64_t values, plain_bytes, memory_bytes, incompressible;
    _Atomic uint64_t flushes; /* as in struct shm_cold_sh; with another number those four are 0 */
    _Atomic uint64_t passes;
    /* any process counts these */
    _Atomic uint64_t warmed, write_waits, errors;
    _Atomic int64_t allowance_bytes; /* that may yet become plain in short memory */
    /* that became plain in short memory during the cooler's current stretch of work */
    _Atomic uint64_t warmed_bytes;
    /* The size of a busy value that could not become plain in a cache's full region. The cooler
     * asks for that room. */
    _Atomic uint64_t lacked_bytes;
    /* Dictionaries whose records have moved to another key, and so may have escaped the cooler's
     * pass. Writers add to it under the key's lock. */
    _Atomic uint32_t moved;
    _Atomic int64_t alive_ns; /* the cooler's last turn; 0: none runs, and nobody has waited yet */
    struct {
        _Atomic int64_t asked_ns;   /* when a process last waited for it */
        _Atomic uint32_t exhausted; /* how full it was when the cooler gained nothing; or 0 */
    } limit[COLD_LIMITS];
    _Atomic bool loader_trains;  /* the other loaders wait meanwhile */
    struct cold_profile profile; /* by the process that trains */
    /* id of the dictionary with which all incompressible values were tried */
    _Atomic uint64_t tried_with;
    _Atomic bool training_off;    /* DEBUG COLD-TRAINING 0 */
    _Atomic uint64_t crash_asked; /* DEBUG CRASH-POINT n COOLER */
};

struct cold_sh *cold_shared(const struct control_sh *c);
/* Does the setting ask for compression? The master may call it. */
bool cold_is_asked(const struct control_sh *c);
/* Does the region's format allow it too? */
bool cold_is_on(const struct engine *e);

/* ---- limits ---- */

/* May this server evict every key of the database? A replica may not. */
bool cold_is_cache(const struct engine *e, unsigned db);
/* How many limits there are, by the process's copy of database-limit. */
unsigned cold_limits(const struct engine *e);
/* Returns how full a limit would be with more_bytes added; 0 if it is not set. Reads all shards'
 * counts. */
unsigned cold_fullness(const struct engine *e, unsigned limit, uint64_t more_bytes);
/* Might the cooler gain memory for a limit with this fullness? */
bool cold_may_gain(const struct engine *e, unsigned limit, unsigned fullness);
/* Clears the cooler's reports that it can gain nothing. */
void cold_withdraw_reports(const struct engine *e);
/* Must a write that has waited waited_ms at this limit keep waiting for the cooler? It waits 5
 * seconds at most. is_new: this is its first wait, which is counted. */
bool cold_holds_write(const struct engine *e, unsigned limit, int64_t waited_ms, bool is_new);

/* ---- reads ---- */

/* Call it after a command if type_cold.news is not 0. It notes a value that is to become plain. */
void cold_after_read(struct cmd *c);
/* After type_cold_has_failed: replaces the command's reply, which begins at `mark`, by an error. */
void cold_refuse(struct cmd *c, size_t mark);
/* Decompresses the value that cold_after_read has noted for after_read_run, if the key's shard is
 * free and there is room. */
void cold_warm(struct engine *e, unsigned db, const char *note, size_t n);

/* ---- the housekeeper ---- */

/* Frees the dictionaries that had to wait for a snapshot's end. It takes all shards for that. */
void cold_collect(struct engine *e);

#endif
