/* strays.h - finds keys of other nodes' slots that no migration has left on the own server.
 *
 * They come from a file that is older than a migration, such as a restored backup. Clients cannot
 * reach them, and only an administrator knows whether they are the only copy or outdated. So they
 * are reported and never deleted, and no migration may clear their slots. Those that --restore-from
 * has loaded are wanted, and go to their owners (restore.h).
 *
 * Process: sentinel, as a cluster's node. Fails: it asks again.
 */
#ifndef KVSTASH_SENTINEL_STRAYS_H
#define KVSTASH_SENTINEL_STRAYS_H

#include "sentinel/node/node.h"

#define STRAYS_REMEDY "redis-cli --cluster fix --cluster-search-multiple-owners"

void strays_open(struct sentinel *s);
void strays_close(struct sentinel *s);
/* Each turn. */
void strays_turn(struct sentinel *s);
/* Were they counted at this time (clock_ms) or later? If not, a count begins. */
bool strays_are_counted(struct sentinel *s, int64_t since_ms);
/* The slots in which the last count found any; NULL: the server refused that count. */
const struct slot_set *strays_slots(const struct sentinel *s);
/* Did the last count find any in these slots? */
bool strays_are_in(const struct sentinel *s, const struct slot_set *slots);

#endif
