/* bench_process.h - which process of this machine a server is, for its processor time.
 *
 * INFO tells the number that the server has for itself. In a container that is one of another namespace: here somebody else has it, or nobody.
 * Process: kvstash-benchmark. Fails: a sentence says why it cannot be told.
 */
#ifndef KVSTASH_CLI_BENCH_PROCESS_H
#define KVSTASH_CLI_BENCH_PROCESS_H

#include <sys/types.h>

#define BENCH_PROCESS_WHY_MAX 256u

/* The process at the other end of a connected socket. told: its process_id as INFO has it. 0 with a sentence in why (BENCH_PROCESS_WHY_MAX
 * bytes): it cannot be told for certain. */
pid_t bench_process_find(int fd, pid_t told, char *why);

#endif
