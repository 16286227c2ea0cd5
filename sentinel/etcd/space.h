/* space.h - frees space in the built-in etcd, and clears its NOSPACE alarm.
 *
 * etcd raises that alarm when a member's database reaches the quota of 2 GiB, and refuses all
 * writes until somebody clears it. Each sentinel looks after its own member, at the alarm or at
 * half of the quota: it compacts the history, defragments the database, and disarms the alarm.
 * Source: etcd's operations guide, "Maintenance".
 *
 * Process: sentinel. Fails: logged; all steps can be repeated, and are.
 */
#ifndef KVSTASH_SENTINEL_ETCD_SPACE_H
#define KVSTASH_SENTINEL_ETCD_SPACE_H

#include "sentinel/sentinel.h"

/* Call it on each turn of the loop. */
void space_turn(struct sentinel *s);

#endif
