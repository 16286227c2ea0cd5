/* buf_limit.h - lets a process keep its large buffers (buf.h) within a memory limit.
 *
 * Process: any; the limit holds for the thread that sets it. Locks: none.
 */
#ifndef KVSTASH_BASE_BUF_LIMIT_H
#define KVSTASH_BASE_BUF_LIMIT_H

#include <stddef.h>

/* A buffer that holds `len` bytes is about to grow to 4 MiB or more. Returns its capacity, from
 * `least` to `wanted` bytes; or 0, and the buffer fails. */
typedef size_t buf_limit_fn(void *arg, size_t len, size_t least, size_t wanted);

void buf_set_limit(buf_limit_fn *allow, void *arg);

#endif
