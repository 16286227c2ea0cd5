/* migrate_pieces.h - what MIGRATE does with a key of this server: each piece is a command of its
 * own, run as if a client had sent it, or inside the script that calls MIGRATE.
 *
 * Process: workers. Locks: the key's, for one piece at a time. Crash: each is a transaction.
 */
#ifndef KVSTASH_COMMAND_MIGRATE_PIECES_H
#define KVSTASH_COMMAND_MIGRATE_PIECES_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/exec/exec.h"

struct buf;
struct cmd;

/* A key that is on its way. */
struct migrate_key {
    int arg;            /* of the command that names it */
    bool left;          /* the other server may have the copy of a process that has died */
    bool stays;         /* DUMP has refused it, so the other server only deletes its copy */
    uint64_t position;  /* as departure.h knows it */
    uint64_t crc;       /* of the value that was sent last; */
    int64_t expiry_ms;  /* with it, wall clock; -1: none */
    int64_t deletes_ns; /* when the other server was told since to delete its copy; 0: not */
    uint64_t
        node; /* the other server, if it is a node of the same cluster: migrate_node; 0: it is not */
};

enum migrate_state {
    MIGRATE_GONE, /* it is not here */
    MIGRATE_DONE, /* it sets out; or it was let go */
    MIGRATE_LEFT, /* it sets out again: a process that sent it has died, and the other server may have its copy */
    MIGRATE_BUSY, /* somebody else sends it */
    MIGRATE_CHANGED,
    MIGRATE_STAYS,   /* its slot does not leave this node: nobody would find it at the other one */
    MIGRATE_NO_DUMP, /* DUMP has answered with an error */
};

/* How a node is known to a key: its id begins so. */
struct cluster_node_sh;
uint64_t migrate_node(const struct cluster_node_sh *n);

/* Each: EXEC_DONE: *state tells. Else as exec_dispatch says. */

/* Nobody else may send the key from now on, until departure_end. */
enum exec_result migrate_begin(struct cmd *c, struct migrate_key *k, enum migrate_state *state);
/* Its value, as a bulk string. GONE: a client has deleted it, but nobody else may send it yet.
 * NO_DUMP: `value` has the error reply. */
enum exec_result migrate_dump(
    struct cmd *c, struct migrate_key *k, struct buf *value, enum migrate_state *state);
/* The other server has what was sent. Deletes the key here, if it is still the same. GONE: a
 * client has deleted it, so the other server has to; behind that it is DONE. */
enum exec_result migrate_let_go(struct cmd *c, struct migrate_key *k, enum migrate_state *state);

#endif
