/* alarms.h - what an operator should look at now, in sentences: what the alerts in dashboards/ are
 * about, for who has only the page.
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_ALARMS_H
#define KVSTASH_EXPORTER_ALARMS_H

#include <jansson.h>

#include "runtime/server/engine.h"

/* A list of sentences, the worst first; mostly empty. *refuses: commands that write are refused now.
 * NULL: no memory. */
json_t *alarms_tell(struct engine *e, bool *refuses);

#endif
