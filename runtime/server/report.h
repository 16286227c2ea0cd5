/* report.h - the shared page in which a child reports its state and its crash to the master.
 *
 * Each child has one, which it shares with the master alone. The child notes there what it is and
 * does. If it crashes, it writes down where (panic.h). The master reads the page after it has
 * reaped the child, and logs it (master/supervise/deaths.h). It checks all that it reads, because a
 * dying process may have written anything.
 *
 * Process: written by one child, read by the master. Locks: none.
 */
#ifndef KVSTASH_SERVER_REPORT_H
#define KVSTASH_SERVER_REPORT_H

#include <stdatomic.h>
#include <stdint.h>

#include "lib/base/panic/panic.h"

/* The steps in which workers stop for an upgrade (master/barrier.h). Each includes those before it. */
enum quiesce_step {
    QUIESCE_NONE,
    QUIESCE_PREPARE,  /* begin no TLS handshake, and finish what a successor could not */
    QUIESCE_NO_READS, /* read no request */
    QUIESCE_STOP,     /* run nothing */
    QUIESCE_SAVE,     /* copy the clients' state out of private memory; this step is final */
};

struct report {
    _Atomic uint32_t step_asked; /* enum quiesce_step; the only field that the master writes */
    _Atomic uint32_t step_done;  /* the last one that this worker has completed */
    _Atomic uint32_t served;     /* it has been UP */
    _Atomic uint32_t slot;       /* 1 + the slot that it took; 0: none, a standby */
    _Atomic uint64_t clients;    /* connected to it at the end of its last turn */
    /* what it does: a string constant, whose address is the same in all processes; NULL: nothing */
    const char *_Atomic doing;
    struct panic_report crash;
};

#endif
