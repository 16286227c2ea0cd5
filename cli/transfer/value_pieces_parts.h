/* value_pieces_parts.h - what the files value_pieces*.c share; nobody else includes it.
 *
 * All functions return false if the value is damaged or has another layout than kv-stash writes, if
 * memory is short, or if the taker of the commands has stopped.
 */
#ifndef KVSTASH_CLI_VALUE_PIECES_PARTS_H
#define KVSTASH_CLI_VALUE_PIECES_PARTS_H

#include "cli/transfer/value_pieces.h"
#include "lib/format/restore_pieces.h"

struct pieces {
    const struct item *item;
    struct rdb_read r; /* in its value */
    struct rdb_scratch scratch;
    struct buf out; /* the first value, or the records of the next piece */
    value_command_fn *fn;
    void *arg;
};

/* ---- value_pieces.c ---- */

/* Hands out: command key number bytes. */
bool pieces_command(struct pieces *p, const char *command, uint64_t number, struct resp_arg bytes);
/* Hands out p->out as the key's first value. */
bool pieces_begin(struct pieces *p);
/* Hands out p->out as a piece if it has at least so many bytes. */
bool pieces_append(struct pieces *p, size_t least);
/* Moves *at to the next piece of a string, and returns that; it is empty at the end. It leaves out
 * the zeros that take no memory in the server, but never the last byte. */
struct resp_arg pieces_next_range(const struct rdb_string *s, size_t *at);

/* ---- value_pieces_modules.c ---- */

bool pieces_of_module(struct pieces *p);
/* Read the next part of a module's value, which must have this kind; *n as rdb_module_skim has it. */
bool pieces_skim(struct rdb_read *r, enum rdb_module_opcode kind, uint64_t *n);
bool pieces_read_numbers(struct rdb_read *r, uint64_t *numbers, size_t n);
/* Add parts to p->out: numbers, or these bytes of the value. */
void pieces_put_numbers(struct pieces *p, const uint64_t *numbers, size_t n);
void pieces_copy(struct pieces *p, size_t from, size_t to);

/* ---- value_pieces_vectors.c; p->out has the module's id, and p->r stands behind it ---- */

bool pieces_of_vectors(struct pieces *p);

#endif
