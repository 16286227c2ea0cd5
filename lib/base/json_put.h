/* json_put.h - what jansson holds, written into a buffer.
 *
 * Process: any that links jansson. Locks: none. Fails: memory is the buffer's sticky flag.
 */
#ifndef KVSTASH_BASE_JSON_PUT_H
#define KVSTASH_BASE_JSON_PUT_H

#include <jansson.h>

#include "lib/base/buf.h"

/* Appends the value, which is taken over; NULL: there was no memory for it. `flags`: of json_dumps. */
void json_put(struct buf *to, json_t *value, size_t flags);

#endif
