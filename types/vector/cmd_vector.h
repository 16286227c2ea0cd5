/* cmd_vector.h - the functions of rows_vector.c, and what these share. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_VECTOR_H
#define KVSTASH_COMMAND_CMD_VECTOR_H

#include "runtime/exec/keyspace.h"
#include "types/vector/type_vectors.h"

command_fn cmd_vadd, cmd_vcard, cmd_vdim, cmd_vemb, cmd_vgetattr, cmd_vinfo, cmd_vismember,
    cmd_vlinks, cmd_vrandmember, cmd_vrange, cmd_vrem, cmd_vsetattr, cmd_vsim;

/* A vector among the arguments. */
struct vector_arg {
    float *v; /* the process's; good until the next command */
    uint32_t dims;
    uint32_t reduced; /* REDUCE; 0: it was not said */
    int next;         /* the argument behind it */
};

/* Reads [REDUCE n] FP32 bytes | VALUES n x ... from argument i on. False: it is none. */
bool vector_arg_read(struct cmd *c, int i, bool may_reduce, struct vector_arg *a);
/* Brings it to the set's dimensions and to length 1, and encodes it. False: an error was replied, or
 * tx->want. */
bool vector_arg_seek(struct cmd *c, struct vector_arg *a, const struct type_vectors *s,
    struct type_vectors_sought *q);

/* The key's set. False: it is not there (s->root 0), or of another type, as was replied. */
bool vector_open(struct cmd *c, bool for_write, struct key_ref *ref, struct type_at *at,
    struct type_vectors *s, bool *wrong);

/* A command that reads found no private memory. */
void vector_error_memory(struct cmd *c);

/* This process's room for searches. */
extern struct type_vectors_search vector_search;

#endif
