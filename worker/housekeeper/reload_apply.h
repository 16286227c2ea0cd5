/* reload_apply.h - applies the parameters that the master has read again after SIGHUP.
 *
 * The master takes no lock of the region, so it only publishes them (master/settings/reload.c). A
 * changed requirepass also sets the default user's password, unless acl-replicate is on.
 *
 * Process: housekeeper. Locks: CONFIG; CHANNELS (shm_lock.h) for the password. Crash: the next
 * housekeeper applies them again.
 */
#ifndef KVSTASH_HOUSEKEEPER_RELOAD_APPLY_H
#define KVSTASH_HOUSEKEEPER_RELOAD_APPLY_H

#include "runtime/server/engine.h"

/* Call it in each turn. */
void reload_apply_turn(struct engine *e);

#endif
