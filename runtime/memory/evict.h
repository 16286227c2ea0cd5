/* evict.h - evicts keys when the memory in use has reached its limit (server/limit.h).
 *
 * maxmemory-policy decides which ones. As in Redis, the server samples a few keys, evicts the best
 * candidate, and remembers other good ones for the next time. It has Redis's policies, and
 * allkeys-lrfu (hit_density.h). The samples are neighbours in the index, which is ordered by hash,
 * so they need one lock and few cache lines.
 *
 * README.md has the rules, and evict_account.h decides how much is evicted. A worker whose command
 * finds no room makes it before the command takes any lock: at least as much as the command brings,
 * and more as long as the turn's time for this lasts (maxmemory-eviction-tenacity). So a limit far
 * below the stored data is reached in small steps, while all clients are served. A large write
 * waits for its room, turn by turn, while other commands run. If a command takes more than it
 * brought, the worker's next command that needs memory makes room for that too.
 *
 * A database may have a policy and a limit of its own (database-limit). Above that limit only its
 * own keys are evicted. At maxmemory each key is ranked by the policy of its database. Ranks of
 * different policies cannot be compared, so the server picks a policy at random, in proportion to
 * its evictable keys.
 *
 * usage.h and db_usage.h define which bytes count. Large values are freed in steps; nothing more is
 * evicted until that is done.
 *
 * Process: workers, housekeeper. Locks: one shard at a time, for a few keys. Crash: see
 * evict_keys.h. Fails: see enum evict_result.
 */
#ifndef KVSTASH_EXEC_EVICT_H
#define KVSTASH_EXEC_EVICT_H

#include "runtime/call/session.h"
#include "runtime/memory/evict_rule.h"
#include "runtime/server/engine.h"

/* Bytes. The buffer of a larger request evicts nothing while the request arrives, because it may
 * not fit. The request makes its room when it is complete. */
#define EVICT_LARGE_REQUEST (512u << 10)

enum evict_result {
    EVICT_ENOUGH,  /* there is room, or there will be soon: run the command */
    EVICT_LATER,   /* there is not enough yet: run the command again later */
    EVICT_NOTHING, /* there is none, and no key can be evicted */
};

/* Reads the policies, and sets the access clocks to now_s. Call it whenever the process wakes, and
 * when parameters have changed. */
void evict_refresh(struct engine *e, uint32_t now_s);
/* Renews the time for eviction at the start of a loop turn. */
void evict_turn(struct engine *e);
/* Makes room below maxmemory for the session's request of `bytes` bytes. Sets s->room.waits exactly
 * if the result is EVICT_LATER. No lock is held. */
enum evict_result evict_make_room(struct engine *e, uint64_t bytes, struct session *s);
/* Would evict_make_room refuse a request of `bytes` bytes, because no key can be evicted? It
 * changes nothing, so locks may be held. */
bool evict_lacks_room(struct engine *e, uint64_t bytes);
/* evict_make_room within the limit of a database, if it has one. It never clears s->room.waits,
 * because the request may wait for maxmemory too. */
enum evict_result evict_make_room_in(
    struct engine *e, unsigned db, uint64_t bytes, struct session *s);
/* Is the database above its limit, with no key to evict? It changes nothing, so locks may be
 * held. */
bool evict_is_stuck(struct engine *e, unsigned db);
/* Call it when the buffers of this worker's clients have grown to `bytes`, or a parameter has
 * changed. It evicts for them, within the turn's time. */
void evict_for_buffers(struct engine *e, uint64_t bytes);
/* Does the policy of any database allow eviction? */
bool evict_has_policy(struct engine *e);
/* For a full region: is eviction allowed, and is there a key to evict? Do not call it in a
 * transaction. */
bool evict_may(struct engine *e);
/* Frees `bytes` by deleting expired keys, or else by evicting; at least one batch, even after
 * until_ns. Returns about how many bytes it freed. */
uint64_t evict_for_region(struct engine *e, uint64_t bytes, int64_t until_ns);
/* Frees some unlinked values. False: there are none. */
bool evict_reclaim(struct engine *e);
/* The housekeeper evicts ahead of the writers. True: there is more to do. */
bool evict_ahead(struct engine *e);
void evict_close(struct engine *e);

/* Do the clocks of the database's keys record how often they were used, not when? */
bool evict_counts_uses(const struct engine *e, unsigned db);
/* Returns the database's clock if a file can store what its policy needs of a key's use; else
 * NULL. */
const struct shm_clock *evict_saved_clock(const struct engine *e, unsigned db);
/* Is that true of any database? */
bool evict_saves_clocks(const struct engine *e);
/* Sets the clock of a loaded key from the idle time or count that came with it; -1: not given. */
void evict_restore(
    struct engine *e, unsigned db, _Atomic uint16_t *clock, int64_t idle_s, int64_t count);

#endif
