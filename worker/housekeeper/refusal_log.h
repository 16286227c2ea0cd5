/* refusal_log.h - that commands are refused for want of memory or disk stands in the log: when it
 * begins, now and then while it lasts, and when it has ended; with the limit that was met and how
 * to raise it.
 *
 *   commands that write are refused: maxmemory (100 MB) is in use; raise it with ...
 *   commands that write are taken again (maxmemory): 5120 were refused within 12 s
 *
 * Who refuses only counts (server/refusals.h), so a million refusals are a few lines.
 * Process: housekeeper. Locks: none. Crash: its successor begins anew with the next refusal.
 */
#ifndef KVSTASH_HOUSEKEEPER_REFUSAL_LOG_H
#define KVSTASH_HOUSEKEEPER_REFUSAL_LOG_H

#include "runtime/server/engine.h"
#include "runtime/server/refusals.h"

struct refusal_log {
    bool begun; /* it has looked once: what was counted before is told */
    struct refusal_spell {
        uint64_t seen;             /* the count at the last look */
        uint64_t before;           /* the count when the refusals began */
        int64_t since_ms, told_ms; /* 0: none is refused */
    } spell[REFUSAL_LIMITS];
};

/* Looks and tells, from the process's regular work. */
void refusal_log_look(struct refusal_log *l, struct engine *e);

#endif
