/* restore.h - after --restore-from, sends stray keys (stray_keys.h) to the owners of their slots.
 *
 * The server leaves the file KEPT_RESTORED_KEYS when it has loaded a backup; an operator may create
 * it too. While it exists, the primary goes through the slots with stray keys, and has its server
 * MIGRATE them without REPLACE.
 * A key that the owner has too stays here as a stray. The file is removed after a pass without
 * other errors, so keys that become stray later are not taken for restored ones.
 * Each owner gets this node's function libraries (libraries.h) before its first key.
 *
 * Process: sentinel, as a cluster's node. Crash: the next process begins another pass.
 * Fails: logged; the pass is repeated.
 */
#ifndef KVSTASH_SENTINEL_RESTORE_H
#define KVSTASH_SENTINEL_RESTORE_H

#include "sentinel/node/node.h"

struct restore;

struct restore *restore_open(struct sentinel *s);
void restore_close(struct restore *r);
/* Each turn. */
void restore_turn(struct restore *r);

#endif
