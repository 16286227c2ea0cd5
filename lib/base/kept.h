/* kept.h - a file that would be lost when another takes its place gets a second name first.
 *
 * No snapshot is overwritten that the data do not come from. A start may pass one over (appendonly
 * yes, a live region, --restore-from), and people put files into a running server's directory; the
 * next save would take their place. So whoever replaces a file knows which one it may replace
 * (struct kept_file), and any other is linked to a name of its own, which tells when it was
 * written: dump.rdb.kept-20261220-094226.
 *
 * Process: master at its start, persister. Locks: none. Crash: two names for one file, which a
 * repetition finds. Fails: returned.
 */
#ifndef KVSTASH_BASE_KEPT_H
#define KVSTASH_BASE_KEPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* An empty file in a cluster node's data directory: the node keeps keys from --restore-from that
 * may belong to other nodes. The master creates it, and sentinel/node/slots/restore.h removes it. */
#define KEPT_RESTORED_KEYS "kvstash.restored-keys"

/* Which file, and as who wrote it left it. All 0: none. */
struct kept_file {
    uint64_t device, inode, bytes;
    int64_t changed_ns;
};

/* What stands under the name now, in the directory `dir` or, with AT_FDCWD, by its path. */
struct kept_file kept_look(int dir, const char *name);
bool kept_is_same(const struct kept_file *a, const struct kept_file *b);

/* The name that the file would be kept under; "" if there is none to be kept (no file, or an empty
 * one), or it is too long. */
void kept_name(int dir, const char *name, char *kept, size_t room);
/* Gives it that name too; where the file system has no links, instead. False with errno: it is not
 * kept. */
bool kept_make(int dir, const char *name, const char *kept);

#endif
