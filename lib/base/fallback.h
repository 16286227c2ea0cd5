/* fallback.h - records the features that the server does without, because its machine refuses them.
 *
 * The code that meets a refusal calls fallback_use. The log's line, INFO and the status page all
 * come from the row in tbl_fallbacks.h. The state lies in a shared page outside the region, so each
 * start and each upgrade finds out again.
 *
 * Process: the master calls fallbacks_open before it forks; then any process or thread may call the
 * rest, though not under a shard's lock. In other programs nothing is noted or logged.
 * Locks: none. Crash: a process that dies while it notes a cause leaves a part of that text.
 */
#ifndef KVSTASH_BASE_FALLBACK_H
#define KVSTASH_BASE_FALLBACK_H

#include <stdbool.h>

#include "lib/base/log/log.h"

#define FALLBACK_CAUSE_MAX 160 /* bytes, with the NUL */

enum fallback_id {
#define FALLBACK(ID, ...) FALLBACK_##ID,
#include "lib/base/tbl_fallbacks.h"
    FALLBACKS
};

struct fallback {
    const char *name;
    enum log_level level;
    const char *effect, *remedy;
};
extern const struct fallback fallbacks[FALLBACKS];

/* False: no memory. */
bool fallbacks_open(void);
/* The server does without this feature from now on. Only the first call for a row is logged. The
 * format gives the cause, such as the system's error. Keeps errno. */
void fallback_use(enum fallback_id id, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The feature works again. */
void fallback_end(enum fallback_id id);

bool fallback_is_used(enum fallback_id id);
/* Copies the cause, as printable ASCII. */
void fallback_cause(enum fallback_id id, char cause[FALLBACK_CAUSE_MAX]);

#endif
