/* events.h - keyspace notifications: what happens to keys, told as messages.
 *
 * With notify-keyspace-events each event of a class that is asked for is published twice, or once:
 *
 *     K   channel __keyspace@<db>__:<key>     message: the event's name
 *     E   channel __keyevent@<db>__:<event>   message: the key
 *
 * keyspace_changed (keyspace.h) is where they come from. They are posted in the command's own
 * transaction (publish.h), in the order in which things happened, so they are sent if and only if it
 * commits. What a reading command does not find is told right behind it (late.h).
 *
 * While nothing is asked for, an event costs one look at a private word (exec_state.h: events),
 * which follows the parameter batch by batch.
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

/* Takes over what is asked for now. */
void events_look(struct engine *e);
/* Tells an event of a class that is asked for, in the transaction that is under way. */
void events_tell(struct engine *e, unsigned db, const char *key, size_t klen, const char *event);

#endif
