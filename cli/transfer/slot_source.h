/* slot_source.h - what a server has in some or all slots, and what changes there from then on.
 *
 *     slot_source_open(&s, &address, &wish, copy, changes)     `copy` gets an RDB of one moment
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

/* What a reader asks for. */
struct slot_source_wish {
    const struct slot_set
        *slots;      /* of a node of a kv-stash cluster; NULL: all keys, of any server */
    const char *id;  /* not NULL: no copy, but the stream with this ID */
    uint64_t offset; /* after so many bytes */
    bool is_valkey;  /* the server is, so it must hear that its own format is read */
    /* It acknowledges the offset 1, where no stream ends, and leaves when the server shuts down.
     * Otherwise Redis and Valkey would count it for WAIT, and FAILOVER could choose it. */
    bool confirms_nothing;
    bool shows_progress;
};

struct slot_source {
    char id[41];    /* of the stream */
    uint64_t start; /* the offset of the file's first byte */
    struct buf in;  /* of the stream, from the file */
    struct resp_parser parser;
    bool given;              /* a command that lies in `in` */
    bool multi;              /* between MULTI and EXEC */
    _Atomic uint64_t offset; /* in the node's stream, behind all that was given */
    uint64_t taken, freed;   /* bytes of the file: up to here */
    bool cannot_resume;      /* the server has offered a copy instead */
    char error[2 * LINK_ERROR_MAX];

    /* ---- the thread's, while it runs ---- */
    struct link link;
    int64_t acked_ns;
    bool confirms_nothing;
    struct link probe; /* asks whether the server is shutting down */
    bool is_quiet;     /* the last look has found nothing */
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
 * source is closed. False with s->error, and with s->cannot_resume if that is the reason. Close in
 * either case. */
bool slot_source_open(struct slot_source *s, const struct link_address *node,
    const struct slot_source_wish *wish, int copy, int changes);
void slot_source_close(struct slot_source *s);

enum slot_source_result {
    SLOT_SOURCE_COMMAND, /* valid until the next call */
    SLOT_SOURCE_QUIET,   /* nothing has come for wait_ms */
    SLOT_SOURCE_LOST,
};
enum slot_source_result slot_source_next(struct slot_source *s, struct item *item, int wait_ms);
/* Has something come that slot_source_next has not given yet? */
bool slot_source_has_more(struct slot_source *s);
/* The offset after all that has come. It may lie within a command. */
uint64_t slot_source_end(struct slot_source *s);
/* Does the stream still come? False with s->error. */
bool slot_source_lives(struct slot_source *s);

#endif
