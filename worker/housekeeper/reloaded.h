/* reloaded.h - after SIGHUP: the parameters that the master read anew become live.
 *
 * The master takes no lock of the region, so it only publishes them (master/settings/reload.c).
 *
 * Process: housekeeper. Locks: CONFIG, CHANNELS. Crash: done again by the next housekeeper.
 */
#ifndef KVSTASH_HOUSEKEEPER_RELOADED_H
#define KVSTASH_HOUSEKEEPER_RELOADED_H

#include "runtime/server/engine.h"

/* Each turn. */
void reloaded_take(struct engine *e);

#endif
