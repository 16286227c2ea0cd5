/* rdb_array.h - arrays in RDB files and payloads. u is a length, s a string (rdb.h):
 *
 *   array:    u count | u 0, or u 1 and u index of the last insertion | elements by ascending index
 *   element:  u index | u 0, s  or  u 1, i64  or  u 2, double  or  u 3, s of at most 7 bytes
 *
 * Clients see strings only: an integer or a double stands for its text. rdb_value.h reads arrays.
 *
 * Process: any. Locks: none. Fails: memory is the buffer's sticky flag. Source: DUMP of Redis 8.8.
 */
#ifndef KVSTASH_FORMAT_RDB_ARRAY_H
#define KVSTASH_FORMAT_RDB_ARRAY_H

#include <stdint.h>

#include "lib/base/buf.h"

#define RDB_ARRAY_INDEX_MAX (UINT64_MAX - 1)
#define RDB_ARRAY_OUT_MAX 32u /* bytes that one of the two writers below appends */

/* Appends what precedes the elements. `cursor` is the index of the next insertion. */
void rdb_array_out_head(struct buf *out, uint64_t count, uint64_t cursor);
/* Appends an element in the form that Redis gives it. False: it is a plain string, which the caller
 * must append next. `bytes` may be NULL if n exceeds RDB_ARRAY_OUT_MAX. */
bool rdb_array_out_element(struct buf *out, uint64_t index, const char *bytes, size_t n);
/* Does Redis store this text as a double? It then computes with *number too. */
bool rdb_array_is_double(const char *bytes, size_t n, double *number);

#endif
