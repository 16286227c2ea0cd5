/* kept.h - names and creates the backup files that keep data which other data replace.
 *
 *     name                            holds                                     the server deletes it
 *     FILE.kept-DATE-TIME             a file or region that a start passed      never
 *                                     over, or a file that somebody put there
 *     FILE.kept-DATE-TIME.replaced    data that a full sync replaced            by kept_rule.h
 *     DIRECTORY.kept-SECONDS          a log that a start did not load           never
 *     lost-TOKEN.aof                  writes that a new primary lacked          never
 *
 * kept_replaced.h handles the second kind. kept_rule.h also decides about the logs that a rewrite
 * has replaced, whose files keep their names (lib/format/aof_replaced.h).
 *
 * The server overwrites only the snapshot that its data come from. Code that replaces a file knows
 * which one it may replace (struct kept_file), and gives any other a second name first.
 *
 * In all functions `name` is a path relative to the directory `dir`, which may be AT_FDCWD.
 *
 * Process: any. Locks: none. Crash: two names for one file, which the next attempt finds. Fails:
 * returned.
 */
#ifndef KVSTASH_BASE_KEPT_H
#define KVSTASH_BASE_KEPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* An empty file in a cluster node's data directory: the node keeps keys from --restore-from that
 * may belong to other nodes. The master creates it, and sentinel/node/slots/restore.h removes it. */
#define KEPT_RESTORED_KEYS "kvstash.restored-keys"

/* In the order of the table above. */
enum kept_kind { KEPT_FILE, KEPT_REPLACED, KEPT_LOG, KEPT_LOST };

/* Identifies a file and its last change. All 0: there is no file. */
struct kept_file {
    uint64_t device, inode, bytes;
    int64_t changed_ns;
};

/* The regular file that has the name now. */
struct kept_file kept_stat(int dir, const char *name);
bool kept_is_same(const struct kept_file *a, const struct kept_file *b);

/* ---- names ---- */

/* Makes an unused name for data of `name` from this time (seconds of the wall clock). `taken`
 * counts as in use; it may be NULL. False: the name is too long, or too many are in use. */
bool kept_new_name(int dir, const char *name, enum kept_kind kind, int64_t time_s,
    const char *taken, char *kept, size_t room);
/* The name of this kind that the file has already, or else a new one; "" if there is nothing to
 * keep (no file, or an empty one), or no such name. */
void kept_name_as(int dir, const char *name, enum kept_kind kind, char *kept, size_t room);
/* The same for KEPT_FILE. */
void kept_name(int dir, const char *name, char *kept, size_t room);
/* The path of the KEPT_LOST file for the primary with this token. */
void kept_lost_path(const char *dir, uint64_t token, char *path, size_t room);
/* Does this directory entry hold kept data of `name`? KEPT_LOST ignores `name`. */
bool kept_is_name(const char *entry, const char *name, enum kept_kind kind);

/* Gives the file this second name, or renames it if the file system has no links. False with errno:
 * it is not kept. */
bool kept_make(int dir, const char *name, const char *kept);

/* ---- listing kept files ---- */

/* Calls `visit` for each entry of this kind beside `name`, in no order; `folder` is their directory.
 * False with errno: that cannot be read. */
typedef void kept_visit_fn(void *arg, int folder, const char *entry);
bool kept_each(int dir, const char *name, enum kept_kind kind, kept_visit_fn *visit, void *arg);

struct kept_usage {
    uint64_t count, bytes;
};
/* Adds those entries to *usage; a KEPT_LOG counts with the files in it. False: as above. */
bool kept_measure(int dir, const char *name, enum kept_kind kind, struct kept_usage *usage);

#endif
