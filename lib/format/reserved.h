/* reserved.h - identifies the function libraries in which the server keeps its own state.
 *
 * Snapshots, append-only files and replicas get all of them, and FUNCTION FLUSH leaves them. No
 * client can load one, and no import sends one. Each begins with the same two lines, which register
 * one function with the library's name.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_FORMAT_RESERVED_H
#define KVSTASH_FORMAT_RESERVED_H

#include <stdbool.h>
#include <stddef.h>

#define RESERVED_HEAD_BYTES 128u /* of a library's code, which suffice for reserved_of_code */

enum reserved_flag {
    /* It belongs to the installation: no client sees or deletes it, and no export has it. */
    RESERVED_HIDDEN = 1 << 0,
    RESERVED_SECRET = 1 << 1, /* MONITOR, the slow log and traces do not show its code */
};

enum reserved_id {
#define RESERVED(id, name, flags, why) RESERVED_##id,
#include "lib/format/tbl_reserved.h"
#undef RESERVED
    RESERVED_NONE /* an ordinary library; also the number of rows */
};

struct reserved_row {
    const char *name, *head, *why;
    unsigned flags;
};
extern const struct reserved_row reserved_rows[RESERVED_NONE];

enum reserved_id reserved_of_name(const char *name, size_t len);
enum reserved_id reserved_of_code(const char *code, size_t len);

static inline bool
reserved_is(enum reserved_id id, enum reserved_flag flag)
{
    return id != RESERVED_NONE && (reserved_rows[id].flags & flag) != 0;
}

#endif
