/* libraries.h - copies function libraries (FUNCTION LOAD) to the target of a slot migration.
 *
 * Before either kind of migration lets this node serve a key, its server loads the source's
 * libraries that it lacks. If both have a library with different code, a node without slots takes
 * the source's, and a node with slots keeps its own. FUNCTION LOAD reaches replicas and files. A
 * node that sends restored keys away (restore.h) copies in the other direction.
 *
 * Process: sentinel, as a cluster's node. Fails: logged, and the migration goes on, because its
 * source may be dead, or a restricted masteruser may lack the right to FUNCTION.
 */
#ifndef KVSTASH_SENTINEL_LIBRARIES_H
#define KVSTASH_SENTINEL_LIBRARIES_H

#include "sentinel/node/node.h"

void libraries_open(struct sentinel *s);
void libraries_close(struct sentinel *s);
/* Each turn. */
void libraries_turn(struct sentinel *s);
/* The result of a copy from this group's primary that began at this time (clock_ms) or later: ""
 * or its last error, valid until the caller returns to the event loop. NULL: none has ended, so one
 * begins; call again each turn, for some seconds at most. */
const char *libraries_copy_from(struct sentinel *s, const char *group, int64_t since_ms);
/* The same for a copy from this node to that primary. */
const char *libraries_copy_to(struct sentinel *s, const char *group, int64_t since_ms);

#endif
