/* catalog_log.h - how etcd stores the catalog of search indexes: a base, and the changes since.
 *
 *     catalog                 {"task": the last writer, "time": when, in Unix seconds}
 *     definitions/base        {"text": a whole catalog}
 *     definitions/change/N    {"text": one command, "after": N, the revision that it applies to}
 *
 * Texts are those of lib/resp/definitions.h, in base64. Each transaction compares and writes
 * `catalog`, and adds one change. After 256 changes, or when they exceed 1 MiB together, it
 * replaces them with a new base. etcd returns the keys in the order in which they apply.
 *
 * Version 0.6.0 stored the whole catalog as "text" in the key `catalog`. That inline form is read
 * too, and the next change replaces it.
 *
 * Process: sentinel, as a cluster's node. Fails: damage is logged, and leaves the copy incomplete.
 */
#ifndef KVSTASH_SENTINEL_CATALOG_LOG_H
#define KVSTASH_SENTINEL_CATALOG_LOG_H

#include "lib/base/buf.h"
#include "sentinel/etcd/store.h"

#define CATALOG_BYTES_MAX (1u << 20) /* in base64 it fits etcd's default limit of 1.5 MiB */
#define CATALOG_TASK_BYTES 128u

/* A node's copy. All zeros: etcd has no catalog. */
struct catalog_log {
    struct buf text;
    uint64_t digest;
    int64_t revision; /* of the text */
    int64_t newest;   /* revision of the key `catalog`; the copy is complete if the two are equal */
    int64_t time_s;
    char task[CATALOG_TASK_BYTES];
    bool is_inline;
    size_t changes, change_bytes; /* since the base */
};

void catalog_log_clear(struct catalog_log *log);
/* Takes any item of etcd. True: the copy has changed, and is complete. */
bool catalog_log_take(struct catalog_log *log, const struct store_item *item);
/* Adds reads of the keys that the copy lacks to the transaction. */
void catalog_log_read(const struct catalog_log *log, struct store_txn *t);
/* Does the answer to these reads show that somebody has deleted the catalog? */
bool catalog_log_is_deleted(const struct catalog_log *log, const struct store_answer *a);

struct catalog_edit {
    const struct buf *text;   /* the new catalog */
    const struct buf *change; /* the one command that produces it; NULL: none */
    const char *task;
};
/* Adds the writes, on the condition that etcd still has the copy's revision. */
void catalog_log_write(
    const struct catalog_log *log, struct store_txn *t, const struct catalog_edit *edit);

#endif
