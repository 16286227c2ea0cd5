/* slot_source.h - what a node of a cluster has in some slots, and what changes there from then on.
 *
 *     slot_source_open(&s, &address, &slots, copy, changes)    `copy` gets an RDB of one moment
 *     slot_source_next(&s, &item, wait_ms)                     each command that ran behind it
 *
 * The node sends its whole replication stream; the reader picks what concerns its slots. The node gives
 * up a reader that is slow (client-output-buffer-limit), and a copy takes time to import. So from the
 * copy's end on a thread reads the stream into the file `changes`, and the commands are taken from there.
 * What was taken no longer needs space on the disk.
 *
 * Process: kvstash-cli. Locks: `lock`, in the functions. Fails: a sentence in error.
 */
#ifndef KVSTASH_CLI_SLOT_SOURCE_H
#define KVSTASH_CLI_SLOT_SOURCE_H

#include <pthread.h>
#include <stdatomic.h>

#include "lib/base/slot_set.h"
#include "cli/transfer/item.h"
#include "cli/link.h"

struct slot_source {
    struct buf in; /* of the stream, from the file */
    struct resp_parser parser;
    bool given;              /* a command that lies in `in` */
    bool multi;              /* between MULTI and EXEC */
    _Atomic uint64_t offset; /* in the node's stream, behind all that was given */
    uint64_t taken, freed;   /* bytes of the file: up to here */
    char error[2 * LINK_ERROR_MAX];

    /* ---- the thread's, while it runs ---- */
    struct link link;
    int64_t acked_ns;
    int file;

    /* ---- of both ---- */
    pthread_t thread;
    bool runs;
    _Atomic bool ends; /* the thread is to */
    pthread_mutex_t lock;
    pthread_cond_t more;
    uint64_t came; /* bytes, in the file; under the lock, as what follows */
    int lost; /* why nothing comes any more: an errno of the file; -1: link.error says it; 0: it does */
};

/* Waits until the copy has come. The files are the caller's, and empty; `changes` is needed until the
 * source is closed. False with s->error. Close in either case. */
bool slot_source_open(struct slot_source *s, const struct link_address *node,
    const struct slot_set *slots, int copy, int changes);
void slot_source_close(struct slot_source *s);

enum slot_source_result {
    SLOT_SOURCE_COMMAND, /* valid until the next call */
    SLOT_SOURCE_QUIET,   /* nothing has come for wait_ms */
    SLOT_SOURCE_LOST,
};
enum slot_source_result slot_source_next(struct slot_source *s, struct item *item, int wait_ms);
/* Does the stream still come? False with s->error. */
bool slot_source_lives(struct slot_source *s);

#endif
