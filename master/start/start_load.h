/* start_load.h - the load of files at a start, from the master's side: described, watched, told, ended.
 *
 * The files are read by loader processes (persist/loader_main.h); the master gives them their slots and looks at their words. While they
 * work the region's state is LOADING, and workers answer so. When all have finished, the region becomes the directory's (kvstash.id)
 * and READY; the loaders end.
 *
 * Process: master. Locks: none. Crash: a region in state LOADING is made anew by the next start.
 */
#ifndef KVSTASH_MASTER_START_LOAD_H
#define KVSTASH_MASTER_START_LOAD_H

#include "master/start/boot.h"
#include "master/start/restored.h"
#include "runtime/server/heritage.h"
#include "runtime/server/loading.h"

struct start_load {
    struct heritage *heritage;
    const char *dir;
    bool nameless; /* it can hold no identity */
    struct restored backup; /* what --restore-from names; its ticket is drawn when it is loaded */
    uint64_t argument;      /* checksum of the text of --restore-from; 0: there is none */
    bool undecided;         /* member_restore.h is yet to note that argument */
    struct restored_argument noted; /* start_load.c's: what kvstash.restored says of it */
    int64_t told_ns;
    bool runs;
};

/* How many loaders a large load is worth on this machine. */
unsigned start_load_slots(void);
/* Describes the load; before any child is forked, with the control page in order. */
void start_load_begin(struct start_load *s, const struct boot_choice *c);
/* Once a round of the master's loop. NULL, or why the server cannot start; or, later on, why it cannot go on, if a DEBUG RELOAD or
 * LOADAOF failed when the data before it were gone. */
const char *start_load_watch(struct start_load *s);

#endif
