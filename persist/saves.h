/* saves.h - when to save, and what became of it: SAVE, BGSAVE, save points, FLUSHALL, the last save before the end.
 *
 * What is asked for are orders (server/order.h), what is told are words of struct persist_save_sh. A save is a
 * snapshot (snapshot.h) in the file dbfilename. Whoever waits for a save waits for one that was begun after he asked. As in
 * Redis, only a save that nobody waits for makes the server refuse writes when it fails; it is not tried again by save
 * points for some seconds, and none begins while an append-only file is rewritten.
 *
 * A save of received data (received_save.h) is no order: it gives way to SAVE, BGSAVE and rewrites, and once to a full sync snapshot.
 * It also yields to writes that need its memory, and then counts as failed.
 *
 * Process: persister, main thread. Locks: CONFIG for moments. Crash: what is asked for and not answered is seen by the
 * successor, who begins anew, except for a client's BGSAVE that had its snapshot point (server/bgsave.h).
 * Fails: a failed save is told in the words and the log.
 */
#ifndef KVSTASH_PERSIST_SAVES_H
#define KVSTASH_PERSIST_SAVES_H

#include "persist/received_save.h"
#include "persist/snapshot.h"
#include "runtime/server/heritage.h"

#define SAVES_POINTS_MAX 32u

struct saves {
    const struct heritage *heritage;
    struct engine *engine;
    struct persist_save_sh *shared;
    struct snapshot *snapshot;
    int dir;                      /* the data directory; the caller's */
    /* save points, as of that generation of the parameters */
    uint64_t generation;
    unsigned points;
    struct {
        int64_t seconds;
        uint64_t changes;
    } point[SAVES_POINTS_MAX];
    int64_t tried_s;              /* wall clock of the last save's beginning, for the delay after a failure */
    bool disk_full;               /* the last save failed for lack of room */
    bool files_are_last_copy;     /* of the data that a full sync has deleted (replica/emptied.h) */
    uint64_t former_name;         /* last_save_name of the file in LAST_SAVE_FORMER; 0: that line is free */
    struct received_save received;
    bool made_way;                /* a save of received data has given way to a full sync snapshot, and none has ended since */
    /* the save that runs: what it answers, and what it covers */
    bool runs;
    bool is_extra;                /* it runs only for received data */
    bool has_yielded;             /* to writes */
    int64_t delays_since_ms;      /* monotonic; 0: it delays no write */
    bool was_saving;              /* persist_seen_sh.saving before it: a predecessor may have died in a save */
    uint64_t wait, bgsave;        /* numbers asked for when it began */
    uint64_t changes, received_number;
    char name[PARAM_TEXT_MAX];    /* of its file */
};

void saves_open(struct saves *s, const struct heritage *h, struct engine *e, struct snapshot *snapshot, int dir);
/* Is there something to begin or to end? When the process was woken, and a few times a second. */
void saves_look(struct saves *s);
/* Has somebody asked for a save? Does a replica wait for the snapshot of a full sync? */
bool saves_are_ordered(const struct saves *s);
bool saves_copy_waits(const struct saves *s);
/* A full sync replaces the data, so a save that runs cannot end. INFO reports a BGSAVE as failed, but writes are not refused. */
void saves_abandon(struct saves *s);

#endif
