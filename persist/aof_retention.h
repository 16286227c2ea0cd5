/* aof_retention.h - decides how long an append-only file stays after a rewrite has replaced it.
 *
 * A replaced log stays for aof-keep-hours, and until an hour after the last flush in it or before
 * it. The server deletes it earlier if all replaced logs together exceed aof-keep-max-size, or if
 * the disk runs short of room: first the logs without a flush, oldest first, then the others
 * (base/kept_rule.h).
 *
 * The rules depend only on files in the directory (lib/format/aof_replaced.h), so they survive a
 * restart. This module writes and removes those small files. aof_dir.c then deletes the history
 * that no replaced log names.
 *
 * Process: persister, file thread. Locks: none. Crash: a replaced log's manifest is on the disk
 * before its files become history, and is removed before they are deleted. Fails: logged; the
 * append-only file continues without the replaced log.
 */
#ifndef KVSTASH_PERSIST_AOF_RETENTION_H
#define KVSTASH_PERSIST_AOF_RETENTION_H

#include "lib/format/aof_manifest.h"

struct aof_dir;

struct aof_retention_rules {
    int64_t keep_s;     /* aof-keep-hours */
    uint64_t max_bytes; /* aof-keep-max-size */
    bool forever;       /* aof-disable-auto-gc */
    bool disk_full;     /* the log cannot be written because the disk is full */
};

struct aof_retention {
    struct aof_retention_rules rules; /* set before each task */
    bool any;                         /* there may be replaced logs */
    /* of the last aof_retention_prune: */
    struct aof_retention_rules applied;
    int64_t next_s; /* wall clock: when the next replaced log expires */
};

/* Notes that this increment has a flush now. */
void aof_retention_note_flush(const struct aof_dir *d, int64_t sequence);
/* The base and the increments before number `first` are about to become history: keeps them as a
 * replaced log, if the rules want that. followed_s: as in struct aof_log. */
void aof_retention_add(struct aof_dir *d, int64_t first, int64_t followed_s);
/* Might aof_retention_prune delete a log now? Cheap. */
bool aof_retention_is_due(const struct aof_dir *d);
/* Drops the replaced logs that the rules do not keep, and adds the files of the others to `needed`.
 * False: the caller must delete no history now. */
bool aof_retention_prune(struct aof_dir *d, struct aof_manifest *needed);
/* Removes the small files that are named after an increment, which is being deleted. */
void aof_retention_forget(const struct aof_dir *d, int64_t sequence);

#endif
