/* rdb_function.h - reads and writes function libraries in RDB files and FUNCTION DUMP payloads.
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

/* Reads the record after the opcode, and appends the text as FUNCTION LOAD takes it. False: the
 * cursor has the error. The buffer's flag reports a lack of memory. */
bool rdb_function_read(struct rdb_read *r, unsigned opcode, struct buf *text);
/* Writes the opcode and the text. */
void rdb_function_write(struct buf *out, const char *text, size_t n, enum rdb_compress compress);

#endif
