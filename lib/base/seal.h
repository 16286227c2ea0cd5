/* seal.h - a process gives up the system calls that it does not need: from then on it can open no
 * file, make no process and execute nothing, whoever has it in his power. Threads, memory and what
 * is open already are as before.
 *
 * A call that is not on the list is answered with EPERM, and counted; nobody dies of it. So what
 * was not thought of costs a feature at worst, and is told.
 *
 * Process: any, once each, with one thread. Locks: none. Fails: returned; the process goes on as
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
/* The name of a call that was refused for the first time since the last look, which is told once; to
 * be asked until there is none. False: none. */
#define SEAL_NAME_MAX 32
bool seal_look(char name[SEAL_NAME_MAX]);

#endif
