/* refusal_log.h - logs that commands are refused for lack of memory or disk: when that begins, now
 * and then while it lasts, and when it ends. The lines name the limit and how to raise it.
 *
 *   commands that write are refused: maxmemory (100 MB) is in use; raise it with ...
 *   commands that write are taken again (maxmemory): 5120 were refused within 12 s
 *
 * A process that refuses a command only counts it (server/refusals.h), so a million refusals are a
 * few lines.
 * Process: housekeeper. Locks: none. Crash: its successor begins again with the next refusal.
 */
#ifndef KVSTASH_HOUSEKEEPER_REFUSAL_LOG_H
#define KVSTASH_HOUSEKEEPER_REFUSAL_LOG_H

#include "runtime/server/engine.h"
#include "runtime/server/refusals.h"

struct refusal_log {
    bool begun; /* it has read the counts once; it logs no older refusals */
    struct refusal_spell {
        uint64_t seen;             /* the count at the last check */
        uint64_t before;           /* the count when the refusals began */
        int64_t since_ms, told_ms; /* 0: none is refused */
    } spell[REFUSAL_LIMITS];
};

/* Checks the counts, and logs changes. Regular work. */
void refusal_log_check(struct refusal_log *l, struct engine *e);

#endif
