/* rdb_function.h - libraries of functions as RDB files and the payload of FUNCTION DUMP have them.
 *
 *   FUNCTION2:        text
 *   FUNCTION_PRE_GA:  name | engine | 0 or 1 | a description if it is 1 | text without its first line
 *                     (release candidates of version 7.0)
 */
#ifndef KVSTASH_FORMAT_RDB_FUNCTION_H
#define KVSTASH_FORMAT_RDB_FUNCTION_H

#include "lib/base/buf.h"
#include "lib/format/rdb_out.h"
#include "lib/format/rdb_read.h"

/* Reads what stands behind the opcode and appends the text as FUNCTION LOAD takes it. False: the cursor
 * tells what is wrong; want of memory is the buffer's. */
bool rdb_function_read(struct rdb_read *r, unsigned opcode, struct buf *text);
/* Opcode and text. */
void rdb_function_write(struct buf *out, const char *text, size_t n, enum rdb_compress compress);

#endif
