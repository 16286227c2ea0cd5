/* aof_dir.h - the directory of the append-only file: its manifest and its increments, on the disk.
 *
 * Everything here waits for the disk, so it runs on the file thread (aof.c's tasks), one call at a time; between two calls nobody
 * else touches the struct. Each function returns 0 or an errno, and then says in `why` what failed; what it had begun is
 * removed as far as the disk lets it. A manifest that is in its place, but whose directory could not be synced, stays there, and so does
 * all that it names: `unsure` tells (aof_dir_settle).
 *
 * The order that a power failure must find: a file is whole and synced before the manifest names it; the manifest is written aside,
 * synced, renamed, and the directory synced; what a manifest has ceased to name is deleted only then.
 *
 * Process: persister, file thread. Locks: none. Crash: a file that no manifest names is overwritten when its number comes again.
 */
#ifndef KVSTASH_PERSIST_AOF_DIR_H
#define KVSTASH_PERSIST_AOF_DIR_H

#include "lib/format/aof_group.h"
#include "lib/format/aof_manifest.h"
#include "persist/aof_retention.h"
#include "runtime/server/persist.h"

#define AOF_DIR_TEMP "temp-" /* before the name of a manifest that is being written, as in Redis */

#define AOF_DIR_WHY_MAX 1024

struct aof_dir {
    int fd;                       /* of the directory; -1: not open */
    int data_dir;                 /* it lies in this one, */
    const char *name;             /* under this name; both stay the caller's */
    bool renumbers;               /* the file system gives one file several inode numbers, so they prove nothing */
    char prefix[AOF_NAME_MAX + 1]; /* appendfilename */
    struct aof_manifest manifest; /* as it is on the disk */
    struct persist_manifest_sh *known; /* the file that has it; the caller sets the pointer before aof_dir_open, and it outlasts a close */
    mode_t snapshot_mode;         /* for a log without files; the caller sets it before aof_dir_open */
    mode_t mode;                  /* of new files, as aof_dir_read_mode found it */
    int64_t checked_sequence;     /* the increment whose content was checked last, */
    uint64_t checked_end;         /* and where its last group ended then; 0: none */
    int64_t reserved_base;        /* the number of the base that was begun last */
    struct aof_retention keep;         /* which history stays */
    bool unsure;                  /* the last call failed so late that its manifest stands; after a power failure, maybe not */
    bool spoiled;                 /* the last call failed so that nothing may be added to the last increment */
    char why[AOF_DIR_WHY_MAX];
};

/* The increment that is appended to. */
struct aof_tail {
    int fd;
    int64_t sequence;
    struct aof_head head;
    uint64_t offset; /* where the next group goes */
    uint64_t last;   /* ticket of the last record in it, or of the one before its first */
    uint64_t filed;  /* the same without the records for replicas alone, which add no bytes */
};

/* Opens (and makes) the directory below the data directory, and reads its manifest if there is one. */
int aof_dir_open(struct aof_dir *d, int data_dir, const char *name, const char *prefix);
void aof_dir_close(struct aof_dir *d);

/* Would a start find what is written to this open increment? Not if somebody has deleted, renamed, emptied or replaced a part of the log.
 * `bytes` were written to it. Only with its `head` are its content and the earlier increments looked at. Does not change `why`. */
bool aof_dir_is_intact(struct aof_dir *d, int fd, int64_t sequence, uint64_t bytes, const struct aof_head *head);
/* Does the directory's name lead to another directory now, or to none, or has the directory another manifest? */
bool aof_dir_is_replaced(const struct aof_dir *d);
/* Has somebody put another manifest in the place of `was`, in the directory `name` below data_dir? False if `was` is not known. */
bool aof_dir_has_other_manifest(int data_dir, const char *name, const char *prefix, const struct persist_manifest_sh *was);
/* Does the directory's name lead to a manifest? */
bool aof_dir_finds_manifest(const struct aof_dir *d);
/* Sets `mode` to that of the strictest file of the log, so that an operator's chmod outlasts a rewrite. */
void aof_dir_read_mode(struct aof_dir *d);
/* Makes the next increment: its head line, synced. No manifest names it yet. */
int aof_dir_increment(struct aof_dir *d, const struct aof_head *head, struct aof_tail *tail);
/* Says in `why` that something cannot be done ("write", "sync") with the increment, from errno, which it returns. */
int aof_dir_fail(struct aof_dir *d, const char *what, const struct aof_tail *tail);
/* The same for any file of the directory. */
int aof_dir_fail_file(struct aof_dir *d, const char *what, const char *name);
/* Removes an increment, unless the manifest names it. */
void aof_dir_drop(struct aof_dir *d, struct aof_tail *tail);
/* Names the increment in the manifest, behind the others. */
int aof_dir_publish(struct aof_dir *d, const struct aof_tail *tail);
/* After `unsure`: puts the same manifest into its place once more, and syncs the directory. */
int aof_dir_settle(struct aof_dir *d);
/* Does the manifest name nothing but an increment without any group? */
bool aof_dir_is_empty(const struct aof_dir *d);
/* The name of the next base. It stays the next one while history is deleted. */
bool aof_dir_reserve_base(struct aof_dir *d, char name[AOF_NAME_MAX + 1]);
/* Deletes the file of that name, unless somebody has replaced the manifest. */
void aof_dir_drop_base(const struct aof_dir *d);
/* Deletes the next base and the next increment, with the same exception. An abandoned first base leaves them. */
void aof_dir_drop_unnamed(const struct aof_dir *d);
/* That base and the increments from number `first` on (tail is one of them, named or not; NULL: none is written) become the whole
 * file; what else the manifest names becomes history, and is deleted unless aof_retention.h keeps it. */
int aof_dir_rebase(struct aof_dir *d, bool base, int64_t first, const struct aof_tail *tail);
/* Deletes the replaced logs that are not to be kept any longer. */
void aof_dir_prune(struct aof_dir *d);
/* Bytes of the base and of the increments; of the directory's manifest, or of another one. */
uint64_t aof_dir_size(const struct aof_dir *d);
uint64_t aof_dir_size_of(const struct aof_dir *d, const struct aof_manifest *m);

#endif
