/* vector_filter.h - VSIM's FILTER: an expression over the attributes of a member, which are JSON.
 *
 *     .year >= 1980 and .genre in ["comedy", "drama"] and not .seen
 *
 *   value      number, "text" or 'text', [list of both], null, .member of the attributes' object
 *   operators  the strongest first: ! not, **, * / %, + -, > >= < <= == != in, and &&, or ||
 *
 * `in` looks for a value in a list, or for a text in a text. true and false are 1 and 0. An attribute
 * that is absent, an object, or no JSON at all makes the whole expression false. Texts are numbers
 * where a number is needed, 0 if they are none.
 *
 * Source: redis-server 8.8.0 and its documentation of vector sets.
 *
 * Process: workers. Locks: none. Fails: see vector_filter_read.
 */
#ifndef KVSTASH_COMMAND_VECTOR_FILTER_H
#define KVSTASH_COMMAND_VECTOR_FILTER_H

#include <stdint.h>

#include "lib/base/buf.h"

/* Bytes of an expression; its program takes up to 32 times as many. */
#define VECTOR_FILTER_MAX (4u << 20)

struct shm_region;

/* Zero at first; used again for the next expression. */
struct vector_filter {
    struct buf program, operators, elements, values; /* elements: of lists; values: of a run */
    struct buf texts;                                /* of attributes with escapes, for one run */
    const struct shm_region *region; /* where a run reports progress; NULL: nowhere */
};

/* The expression's bytes stay the caller's and in place. -1: it is one; else the place where it is none. */
#define VECTOR_FILTER_GOOD SIZE_MAX
size_t vector_filter_read(struct vector_filter *f, const char *text, size_t n);
bool vector_filter_wants(struct vector_filter *f, const char *attributes, size_t n);

#endif
