/* evict.h - eviction: keys make room when the memory in use has reached its limit (server/limit.h).
 *
 * Which ones is said by maxmemory-policy. As in Redis a few are looked at and the best of them goes,
 * and good ones that were seen are remembered for the next time. Redis's policies are there, and
 * allkeys-lrfu (hit_density.h). Those that are looked at are
 * neighbours in the index, which is ordered by hash: one lock and few cache lines show them all.
 *
 * README.md has the rules, and evict_account.h decides how much goes. A worker whose command finds
 * no room makes it before the command takes any lock: at least as much as the command brings, and
 * more as long as the turn's time for this lasts (maxmemory-eviction-tenacity). So a limit far below
 * what is stored is reached in small steps, while everybody is served; and a command that brings
 * much waits for its room, turn by turn, while others run. If a command takes more than it brought,
 * the worker's next command that needs memory makes room for that too.
 *
 * A database may have a policy and a limit of its own (database-limit). Above that limit only its
 * own keys go. At maxmemory each key goes by the policy of its database. Ranks of different policies
 * cannot be compared, so chance chooses among them, in proportion to the keys that may go.
 *
 * What counts is in usage.h and db_usage.h. Large values are freed in steps; nothing more is evicted until that is
 * done.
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
    EVICT_ENOUGH,  /* there is room, or there will be soon: go on */
    EVICT_LATER,   /* not yet for a command that brings so much: run it again later */
    EVICT_NOTHING, /* there is none, and no key may go */
};

/* Takes over the policy, and the time; whenever the process wakes, and when parameters changed. */
void evict_look(struct engine *e, uint32_t now_s);
/* The loop begins a turn: there is time again for making room. */
void evict_turn(struct engine *e);
/* Room below maxmemory for the session's request, which brings so many bytes. Sets s->room.waits
 * exactly if the result is EVICT_LATER. No lock is held. */
enum evict_result evict_make_room(struct engine *e, uint64_t bytes, struct session *s);
/* Would evict_make_room refuse a request that takes so many bytes, because no key may go? Changes
 * nothing: locks may be held. */
bool evict_lacks_room(struct engine *e, uint64_t bytes);
/* evict_make_room within the limit of a database, if it has one. It never clears s->room.waits,
 * because the request may wait for maxmemory too. */
enum evict_result evict_make_room_in(
    struct engine *e, unsigned db, uint64_t bytes, struct session *s);
/* Is the database above its limit, with no key that may go? Changes nothing: locks may be held. */
bool evict_is_stuck(struct engine *e, unsigned db);
/* The buffers of this worker's clients have grown to so many bytes, or a parameter has changed.
 * Evicts for that, within the turn's time. */
void evict_for_buffers(struct engine *e, uint64_t bytes);
/* Does the policy of any database let keys go? */
bool evict_has_policy(struct engine *e);
/* For a full region, at any time but in a transaction. May any key go, and is there one? */
bool evict_may(struct engine *e);
/* Deletes expired keys, or else evicts, for so many bytes; one batch at least, whatever the time.
 * Returns about how many bytes it freed. */
uint64_t evict_for_region(struct engine *e, uint64_t bytes, int64_t until_ns);
/* Frees some of what was unlinked. False: nothing is. */
bool evict_reclaim(struct engine *e);
/* The housekeeper's part. True: there is more to do. */
bool evict_ahead(struct engine *e);
void evict_close(struct engine *e);

/* Do the clocks of the database's keys tell how often they were used, not when? */
bool evict_counts_uses(const struct engine *e, unsigned db);
/* The database's clock, if its policy goes by what a file can tell of a key's use; else NULL. */
const struct shm_clock *evict_saved_clock(const struct engine *e, unsigned db);
/* Is that so of any database? */
bool evict_saves_clocks(const struct engine *e);
/* The clock of a new key that came with what another server knew of it; -1: not told. */
void evict_restore(
    struct engine *e, unsigned db, _Atomic uint16_t *clock, int64_t idle_s, int64_t count);

#endif
