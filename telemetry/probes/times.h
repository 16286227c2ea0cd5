/* times.h - the histograms that kvstash-trace shares with its BPF program.
 *
 * Times fall into steps of powers of two: step n has those from 2^n up to 2^(n+1) ns.
 */
#ifndef KVSTASH_PROBES_TIMES_H
#define KVSTASH_PROBES_TIMES_H

#define TIMES_STEPS 40
#define TIMES_NAME 24 /* bytes of a command's name */

enum times_what {
    TIMES_COMMAND, /* a request of a client, by its command */
    TIMES_LOCK,    /* in it: waits for locks */
    TIMES_COMMIT,  /* in it: the commit */
    TIMES_SHARD,   /* waits for a lock, by its number */
    TIMES_READY,   /* a worker could run, but others had the core */
    TIMES_INSIDE,  /* it slept during a command */
    TIMES_IDLE,    /* it had nothing to do */
    TIMES_SYNC,
    TIMES_SNAPSHOT,
};

struct times_key {
    unsigned int what;   /* enum times_what */
    unsigned int number; /* of the shard, or the worker's process */
    char name[TIMES_NAME];
};

struct times {
    unsigned long long count[TIMES_STEPS];
    unsigned long long ns;
};

#endif
