/* move_record.h - the record that `kvstash-cli move` keeps in the data of a server.
 *
 * The record is a library of functions, so files and replicas get it in order with the keys, and
 * Redis and Valkey can hold it too. Its last line is a comment with one line of text:
 *
 *     STATE TIME MOVE RUN SOURCE MAP [ID:OFFSET:DB ...]
 *
 * cli/move/move.h explains what the states and the positions guarantee.
 *
 * Process: any. Locks, clocks and files: none.
 */
#ifndef KVSTASH_FORMAT_MOVE_RECORD_H
#define KVSTASH_FORMAT_MOVE_RECORD_H

#include <stdint.h>

#include "lib/base/buf.h"

#define MOVE_RECORD_NAME "kvstash_move" /* files hold it, so it never changes */
#define MOVE_ID_DIGITS 40
#define MOVE_SHARDS_MAX 256u

enum move_state {
    MOVE_NONE,      /* the server has no record */
    MOVE_COPYING,   /* a target whose data are incomplete */
    MOVE_FOLLOWING, /* a target with a whole copy */
    MOVE_SWITCHING, /* a target that has all writes of a fenced source */
    MOVE_SWITCHED,  /* a former target, which accepts writes */
    MOVE_FENCED,    /* a source that has handed its writes over */
};

/* A place between two transactions in the replication stream of one source shard. */
struct move_position {
    char id[MOVE_ID_DIGITS + 1]; /* the replication ID */
    uint64_t offset;             /* bytes of the stream before that place */
    uint64_t db;                 /* that the stream has selected there */
};

struct move_record {
    enum move_state state;
    int64_t time_ms; /* since 1970: the copy has all earlier writes of the source; 0: unknown */
    uint64_t move;   /* random; the records of all shards of both sides have the same */
    uint64_t run;    /* each start of the tool takes a higher number */
    uint64_t source; /* checksum of the text of --from */
    uint64_t map;    /* checksum of the source's shard for each slot */
    unsigned count;  /* of positions; 0: the tool cannot resume */
    struct move_position position[MOVE_SHARDS_MAX];
};

/* Appends the library's code. The state is not MOVE_NONE. */
void move_record_write(const struct move_record *r, struct buf *code);
/* False: this code is no record, or a damaged one. */
bool move_record_read(struct move_record *r, const char *code, size_t len);

#endif
