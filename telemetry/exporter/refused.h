/* refused.h - are commands that write refused now, by which limit, and how is it raised?
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_REFUSED_H
#define KVSTASH_EXPORTER_REFUSED_H

#include <jansson.h>

#include "runtime/server/engine.h"

enum { REFUSED_MEMORY = 1, REFUSED_DISK = 2 };

/* Appends a sentence to the list for each limit that is met, if commands were refused for it in the
 * last minute. Returns the bits of those. */
unsigned refused_tell(json_t *alarms, const struct engine *e);

#endif
