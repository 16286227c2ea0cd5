/* refusal_text.h - is a limit still met for which commands were refused, and how is it raised?
 *
 * The same sentence for the log, MEMORY DOCTOR and the exporter's page. Process: all with an engine.
 * Locks: none. Fails: never; what does not fit is cut.
 */
#ifndef KVSTASH_EXEC_REFUSAL_TEXT_H
#define KVSTASH_EXEC_REFUSAL_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "runtime/server/engine.h"
#include "runtime/server/refusals.h"

#define REFUSAL_TEXT_MAX 384u

/* Was a command refused for it within the last so many ms, and would one be now? *is: the counts. */
bool refusal_lasts(
    const struct engine *e, enum refusal_limit limit, int64_t within_ms, struct refusals *is);
/* "maxmemory (100 MB) is in use; raise it, ..." */
void refusal_text(const struct engine *e, enum refusal_limit limit, char text[REFUSAL_TEXT_MAX]);

#endif
