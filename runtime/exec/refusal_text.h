/* refusal_text.h - tells whether a limit of memory or disk is reached now, and words the cause and
 * the remedy.
 *
 * The log, MEMORY DOCTOR and the status page all use these texts. Process: all with an engine.
 * Locks: none. Fails: never; what does not fit is cut.
 */
#ifndef KVSTASH_EXEC_REFUSAL_TEXT_H
#define KVSTASH_EXEC_REFUSAL_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "runtime/server/engine.h"
#include "runtime/server/refusals.h"

#define REFUSAL_TEXT_MAX 384u

/* Would a write be refused for this limit now? It evicts nothing, and counts nothing. */
bool refusal_is_met(struct engine *e, enum refusal_limit limit);
/* The cause, "; " and the remedy: "maxmemory (100 MB) is reached; raise it ..." */
void refusal_text(const struct engine *e, enum refusal_limit limit, char text[REFUSAL_TEXT_MAX]);
/* "the last snapshot failed", and the system's error if there was one. Returns its length. */
size_t refusal_text_of_save(const struct engine *e, char text[REFUSAL_TEXT_MAX]);

#endif
