/* seal.h - sandboxes a process with a seccomp filter (seal-workers).
 *
 * The process gives up the system calls that it does not need. From then on it cannot open a file,
 * create a process or execute a program, even if an attacker controls it. Threads, memory and open
 * descriptors work as before.
 *
 * A call that is not on the list fails with EPERM, and is counted; the process lives on. So a call
 * that the list lacks by mistake costs a feature at worst, and is reported.
 *
 * Process: any, once each, with one thread. Locks: none. Fails: returned; the process continues as
 * before. Source: seccomp(2), seccomp_rule_add(3).
 */
#ifndef KVSTASH_BASE_SEAL_H
#define KVSTASH_BASE_SEAL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Why no process can be sealed; NULL: they can. */
const char *seal_missing(void);
/* Makes the filter, for this process and those that it forks from now on. That takes half a millisecond,
 * which the successor of a dead process then saves. False: errno; each process tries again. */
bool seal_prepare(void);
/* Refused calls are counted in *refused. False: errno. */
bool seal_process(_Atomic uint64_t *refused);
/* Gets the name of a refused call that it has not reported yet. Call it until it returns false. */
#define SEAL_NAME_MAX 32
bool seal_next_refused(char name[SEAL_NAME_MAX]);

#endif
