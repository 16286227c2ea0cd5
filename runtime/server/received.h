/* received.h - asks for a prompt save of data that came by a full sync, a slot move or a restore.
 *
 * Such data may be years old, so they must not wait for a save point as new writes do. Any process
 * asks for a save by raising a number. The persister (persist/received_save.h) answers all numbers
 * so far with one snapshot, or one sync of the append-only file. No client waits for that.
 *
 * Process: any. Locks: none. Crash: the numbers outlast processes and upgrades.
 */
#ifndef KVSTASH_SERVER_RECEIVED_H
#define KVSTASH_SERVER_RECEIVED_H

#include "runtime/server/control.h"

/* Has the server save points or an append-only file? */
static inline bool
received_has_files(const struct control_sh *c)
{
    return config_value(&c->config.live, PARAM_SAVE) > 0 || config_requires_log(&c->config.live);
}

/* Asks for a save of all that is in the region now. Returns the request's number. */
static inline uint64_t
received_ask_save(struct control_sh *c)
{
    return atomic_fetch_add(&c->persist.received.asked, 1) + 1;
}

/* Notes that the master has loaded `keys` keys that no snapshot has. They count as unsaved changes,
 * in the slot of the persister, which counts none at that time. */
static inline void
received_note_load(struct control_sh *c, uint64_t keys)
{
    atomic_fetch_add(&c->persist.received.changes, keys);
    atomic_fetch_add(&c->slot[c->first_slot[SHM_PROC_PERSISTER]].changes, keys);
    received_ask_save(c);
}

/* Does the disk still lack what some request has asked for? */
static inline bool
received_is_unsaved(const struct control_sh *c)
{
    const struct persist_received_sh *r = &c->persist.received;
    return atomic_load(&r->saved) < atomic_load(&r->asked) && received_has_files(c);
}

/* Has the first attempt to save the last full sync neither succeeded nor failed yet? */
static inline bool
received_saves_copy(const struct control_sh *c)
{
    const struct persist_received_sh *r = &c->persist.received;
    return atomic_load(&r->tried) < atomic_load(&r->copy) && received_has_files(c);
}

#endif
