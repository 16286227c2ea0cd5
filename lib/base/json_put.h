/* json_put.h - writes a jansson value into a buffer as JSON text.
 *
 * Process: any that links jansson. Locks: none. Fails: memory is the buffer's sticky flag.
 */
#ifndef KVSTASH_BASE_JSON_PUT_H
#define KVSTASH_BASE_JSON_PUT_H

#include <jansson.h>

#include "lib/base/buf.h"

/* Appends the value, and drops the caller's reference. A NULL value fails the buffer. `flags`: as
 * for json_dumps. */
void json_put(struct buf *to, json_t *value, size_t flags);

#endif
