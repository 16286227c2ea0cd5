/* reread.h - DEBUG RELOAD and DEBUG LOADAOF: the data written to a file and read back, as one step for everybody.
 *
 *     gate closed -> (RELOAD: saved | LOADAOF: log written to its end) -> files checked -> keyspace wiped -> loaded -> gate open -> answered
 *
 * Commands of others wait at the gate; when the load itself takes longer than LOADING_QUIET_MS they are answered -LOADING. The files
 * are read to their end before anything is wiped: if one is missing or damaged, nothing is changed, and the command answers with an
 * error (redis-server ends). What fails only when the data are gone, such as want of memory or a key that stands twice, leaves
 * nothing to serve: the log tells it, and the master ends the server with status 1.
 *
 * The master orders a LOADAOF to repair a damaged region (master/supervise/repair.h).
 *
 * A leader's full copy is loaded in the same way. If it is ordered without LOADING_RELOAD_NOSAVE, the data that it replaces may have
 * writes that no other server has: they are saved, and the snapshot gets a second name (base/kept_replaced.h). If the disk is full
 * they are given up with a warning; after any other failure they stay, except with LOADING_RELOAD_ANYWAY.
 * A replica that has nothing to lose does not check the copy before the load.
 * An order to take another role during that save cancels the full sync.
 *
 * Process: persister; loaders help with a full copy (load_parallel.h). Locks: see shm_gate.h. Crash: with the data whole the successor begins anew, and gives
 * up what kills it in the check; in the load it wipes and loads again, a few times, and then the server ends.
 */
#ifndef KVSTASH_PERSIST_REREAD_H
#define KVSTASH_PERSIST_REREAD_H

#include <stdbool.h>
#include <stdint.h>

struct persister;
struct reread;

/* NULL: no memory. */
struct reread *reread_open(struct persister *p);
void reread_close(struct reread *r);
/* What is to be done now; before each wait. True: again in a millisecond. */
bool reread_turn(struct reread *r);

#endif
