/* tcp_count.h - asks the kernel how many bytes all processes have moved through a TCP socket.
 *
 * A process that has died in a read or a send has not recorded its result, but the kernel has.
 * Source of the counts: tcp(7), struct tcp_info in linux/tcp.h.
 *
 * Process: any. Locks: none; nobody may read or send meanwhile.
 */
#ifndef KVSTASH_BASE_TCP_COUNT_H
#define KVSTASH_BASE_TCP_COUNT_H

#include <stdbool.h>
#include <stdint.h>

/* Both counts wrap. False: it is no TCP socket, or its connection is broken. */
bool tcp_count(int fd, uint32_t *read, uint32_t *sent);
/* Milliseconds since its newest input has arrived, to one tick of the kernel. 0: not known. */
uint32_t tcp_count_quiet_ms(int fd);

#endif
