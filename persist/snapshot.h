/* snapshot.h - writes what was in the region at one moment into an RDB file, while everybody goes on.
 *
 * The cut (shm_cut.h) names the moment: from then on what was there is replaced, not changed, until the walk (type_walk.h) has
 * passed it. The snapshot walks in bounded steps between the loop's other work, renders what it meets (rdb_write.h) into
 * buffers, and has a file thread write them aside (file_aside.h). Readers and writers never wait for it longer than for
 * one step under one shard's lock.
 *
 * One at a time, for whoever asks first: a save (saves.h), the base of an append-only file, a copy for followers (full_sync_save.h). Who finds one running waits
 * for its end and asks again.
 *
 *     struct snapshot_order o = {.purpose = SNAPSHOT_AOF_BASE, .dir = aofdir, .name = "appendonly.aof.2.base.rdb",
 *         .cut = my_cut, .done = my_done, .arg = me};
 *     if (snapshot_begin(s, &o)) ... my_cut(me, ticket) soon, my_done(me, &result) later
 *
 * Process: persister, main thread. Locks: one shard's at a time, within little patience; all shards' for the cut. Crash: a
 * successor calls snapshot_clear, which gives the memory back and removes the temporary file. Fails: told by `done`.
 */
#ifndef KVSTASH_PERSIST_SNAPSHOT_H
#define KVSTASH_PERSIST_SNAPSHOT_H

#include <ev.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/slot_set.h"
#include "persist/file_aside.h"
#include "runtime/server/engine.h"

enum snapshot_purpose { SNAPSHOT_RDB, SNAPSHOT_AOF_BASE, SNAPSHOT_COPY /* for followers */ };

struct snapshot_result {
    bool ok;
    bool aborted;      /* by snapshot_abort: nobody's fault */
    bool lacked_room;  /* it has failed because the region is full */
    bool found_fault;  /* the walk has refused the data, */
    unsigned faulty_shard; /* in this shard */
    int error;         /* errno of the file's failure, 0: none, or another one */
    const char *why;   /* what failed, in words; valid during the call */
    uint64_t ticket;   /* of the cut: every record below it is in the file, none from it on; 0: there was no cut */
    uint64_t keys, bytes;
    uint64_t file_ticket;  /* that the file's head names; not of a SNAPSHOT_COPY */
    struct kept_file file; /* ok: the one that was written */
    uint64_t fingerprint;  /* of that file, as in struct file_aside_end */
};

struct snapshot_order {
    enum snapshot_purpose purpose;
    int dir;           /* descriptor of the file's directory; stays the caller's and open until `done` */
    const char *name;  /* of the file in it; copied */
    unsigned mode;     /* the most that the file gets; 0: FILE_MODE */
    const struct kept_file *replaces; /* as of file_aside_begin; stays until `done` */
    const struct slot_set *slots; /* keys of these alone, in a cluster; stays until `done`. NULL: all keys, and functions */
    unsigned dialect;  /* enum rdb_dialect of a SNAPSHOT_COPY; other files follow rdb-dialect */
    /* Called at the cut (from snapshot_turn, no lock held), before anything is walked. NULL: none. */
    void (*cut)(void *arg, uint64_t ticket);
    /* Called once, from the loop: the file stands in its place, or not. A new snapshot may be begun in it. */
    void (*done)(void *arg, const struct snapshot_result *r);
    void *arg;
};

struct snapshot;

struct feed;
/* Watches the loop from now on. Each file says which stream goes on behind it (feed.h). NULL: no memory or no thread. */
struct snapshot *snapshot_open(struct ev_loop *loop, struct engine *e, struct feed *feed);
/* At an orderly end: aborts what runs (without calling done). */
void snapshot_close(struct snapshot *s);
/* What a dead predecessor left in the region. Once, before the first begin. */
void snapshot_clear(struct snapshot *s);

/* False: one is running already; nothing happens. */
bool snapshot_begin(struct snapshot *s, const struct snapshot_order *o);
/* Frees a piece of what a given-up snapshot has left in each shard; no cut is made before all of it is gone. The housekeeper does the
 * same, but it has ended during a shutdown. Holds no lock afterwards. */
void snapshot_free_leavings(struct shm_tx *tx);
bool snapshot_runs(const struct snapshot *s);
/* Has it waited so long for the disk that a write could give it up (room_ask_snapshot)? */
bool snapshot_hangs(const struct snapshot *s);
/* Wall clock of the last snapshot point. */
int64_t snapshot_second(const struct snapshot *s);
/* Ends it without a file; done is called (with aborted set) once the file thread has removed what there was. */
void snapshot_abort(struct snapshot *s);

#endif
