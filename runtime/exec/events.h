/* events.h - publishes keyspace notifications.
 *
 * With notify-keyspace-events, each event of an enabled class is published on one or both of these
 * channels:
 *
 *     K   channel __keyspace@<db>__:<key>     message: the event's name
 *     E   channel __keyevent@<db>__:<event>   message: the key
 *
 * keyspace_changed (keyspace.h) creates the events. They are posted in the command's own
 * transaction (publish.h), in the order in which things happened, so they are sent if and only if
 * it commits. A reading command's misses are published right after it (after_read.h).
 *
 * While no class is enabled, an event costs one load of a private word (exec_state.events), which
 * each batch updates from the parameter.
 *
 * Process: workers, housekeeper. Locks: those of publish.h. Crash: as the transaction.
 */
#ifndef KVSTASH_EXEC_EVENTS_H
#define KVSTASH_EXEC_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/config/event_class.h"

struct engine;

/* Updates exec_state.events from the parameters. */
void events_refresh(struct engine *e);
/* Publishes an event of an enabled class, in the running transaction. */
void events_publish(struct engine *e, unsigned db, const char *key, size_t klen, const char *event);

#endif
