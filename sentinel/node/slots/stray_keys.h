/* stray_keys.h - finds and reports keys on this node that belong to other nodes' slots, and that no
 * migration explains.
 *
 * They come from a file that is older than a migration, such as a restored backup. Clients cannot
 * reach them, and only an administrator knows whether they are the only copy or outdated. So they
 * are reported and never deleted, and no migration may clear their slots. Those that --restore-from
 * has loaded are wanted, and go to their owners (restore.h).
 *
 * Process: sentinel, as a cluster's node. Fails: it asks again.
 */
#ifndef KVSTASH_NODE_SLOTS_STRAY_KEYS_H
#define KVSTASH_NODE_SLOTS_STRAY_KEYS_H

#include "lib/base/kept.h"
#include "sentinel/node/node.h"

/* redis-cli --cluster fix stops at a key that the owner has too, or replaces its newer value. */
#define STRAY_KEYS_REMEDY                                                                          \
    "create the file " KEPT_RESTORED_KEYS " in the dir of the primary that has them"

void stray_keys_open(struct sentinel *s);
void stray_keys_close(struct sentinel *s);
/* Each turn. */
void stray_keys_turn(struct sentinel *s);
/* Were they counted at this time (clock_ms) or later? If not, a count begins. */
bool stray_keys_are_counted(struct sentinel *s, int64_t since_ms);
/* The slots in which the last count found any; NULL: the server refused that count. */
const struct slot_set *stray_keys_slots(const struct sentinel *s);
/* Did the last count find any in these slots? */
bool stray_keys_are_in(const struct sentinel *s, const struct slot_set *slots);

#endif
