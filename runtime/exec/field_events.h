/* field_events.h - publishes keyspace notifications that name the changed fields of a hash, or the
 * members of a set that SADDEX or an expiry has changed.
 *
 *         channel                                    message
 *     S   __subkeyspace@<db>__:<key>                 <event>|<fields>
 *     T   __subkeyevent@<db>__:<event>               <length>:<key>|<fields>
 *     I   __subkeyspaceitem@<db>__:<key>\n<field>    <event>
 *     V   __subkeyspaceevent@<db>__:<event>|<key>    <fields>
 *
 * <fields> is <length>:<name> for each field, with commas between. A command publishes these after
 * the key's own event (events.h), in its transaction. Source: the messages of Redis 8.8.
 *
 * Process: any that runs commands. Locks: those of publish.h. Fails: by tx->want.
 */
#ifndef KVSTASH_EXEC_FIELD_EVENTS_H
#define KVSTASH_EXEC_FIELD_EVENTS_H

#include "runtime/exec/keyspace.h"

/* Call the other functions only if this is true of the event's class. */
static inline bool
field_events_are_on(const struct cmd *c, enum keyspace_class class)
{
    const uint32_t events = c->engine->exec.events;
    return __builtin_expect(events & EVENTS_FIELDS, 0) && (events & class);
}

/* Adds a name to a list of fields, which begins as an empty buffer. */
void field_events_add(struct buf *fields, const char *name, size_t len);
/* Publishes the event, unless the list is empty. Frees the list. */
void field_events_publish(
    struct cmd *c, const struct key_ref *ref, const char *event, struct buf *fields);
/* Both in one, for `count` arguments from `first` on, each `step` after the one before. */
void field_events_publish_args(
    struct cmd *c, const struct key_ref *ref, const char *event, int first, int step, int count);

#endif
