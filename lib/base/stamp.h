/* stamp.h - reads that tell when the bytes came, for who measures latencies.
 *
 * A process that serves many connections reads a reply some time after it came, longer where other work has its processor. The kernel
 * notes the moment, and that is what a server can be judged by.
 *
 * Process: load generators. Fails: returned, with errno.
 */
#ifndef KVSTASH_BASE_STAMP_H
#define KVSTASH_BASE_STAMP_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* The moments are noted for this socket of TCP, from a little later on. One such socket makes every packet of the machine a little dearer. */
void stamp_begin(int fd);
/* As recv without flags. *came_ns (of clock_ns): when the last of the bytes came; now, if that was not noted. */
ssize_t stamp_read(int fd, void *bytes, size_t n, int64_t *came_ns);

#endif
