/* full_copy.h - receives the snapshot that a server sends after SYNC or PSYNC.
 *
 *     +OK                   for each REPLCONF
 *     +FULLRESYNC id n      after PSYNC
 *     +CONTINUE id          instead, if the stream resumes: no snapshot follows
 *     $length               then so many bytes of RDB
 *     $EOF:mark             instead, after `capa eof`: then the RDB, and the mark again
 *
 * The server sends empty lines while it writes the snapshot.
 *
 * Process: kvstash-cli. Fails: a sentence in link->error.
 */
#ifndef KVSTASH_CLI_FULL_COPY_H
#define KVSTASH_CLI_FULL_COPY_H

#include "cli/link.h"
#include "cli/progress.h"

struct full_copy {
    bool resumes;    /* the reply was +CONTINUE, so only `id` is set */
    char id[41];     /* of the replication stream; "" after SYNC */
    uint64_t offset; /* the copy's place in that stream */
    uint64_t bytes;  /* 0 with a mark */
    char mark[41];   /* that ends the copy; "": it has a length */
};

/* Otherwise Valkey sends an old format, and fails at fields that expire. A Valkey that refuses this
 * request has no other format. False: the connection is lost. */
bool full_copy_tell_valkey_version(struct link *link);
/* Waits until the copy begins, or the stream resumes. */
bool full_copy_await(struct link *link, struct full_copy *copy);
/* Writes the copy to `fd`. What follows it stays in link->in. `progress` may be NULL. */
bool full_copy_receive(
    struct link *link, const struct full_copy *copy, int fd, struct progress *progress);

#endif
