/* usage.h - measures the server's memory and processor time over all processes, and counts each
 * database's keys.
 *
 * Each process publishes its own numbers (class S) a few times a second, and a reader adds them up.
 *
 * Process: all with an engine; the master publishes only its processor time. Locks: none.
 */
#ifndef KVSTASH_SERVER_USAGE_H
#define KVSTASH_SERVER_USAGE_H

#include <stdint.h>

#include "runtime/server/engine.h"

/* Bytes. */
struct usage_memory {
    uint64_t used; /* keys, values, indexes, clients' buffers, and what an empty server takes */
    /* of `used`: what an empty server takes for databases, key slots and process slots */
    uint64_t startup;
    uint64_t kept; /* of `used`: old versions for a running snapshot; maxmemory ignores them */
    /* of `used`: deleted values that are not freed yet; maxmemory ignores them */
    uint64_t unlinked;
    uint64_t stream; /* of `used`: the replication stream; maxmemory ignores it */
    /* not in `used`: the parts of the region that do not grow, such as locks, journals and log
     * rings */
    uint64_t fixed;
    uint64_t blocks;    /* keys, values and indexes */
    uint64_t clients;   /* buffers of connections */
    uint64_t peak;      /* largest value of used that was seen */
    uint64_t committed; /* of the region's file: `fixed` and `extents` */
    uint64_t extents;   /* the committed memory for blocks */
    /* of `extents`: spans that are cut into blocks; the rest is ready for new keys */
    uint64_t lent;
    uint64_t allocated; /* of `lent`: blocks in use, and the stream; the rest is fragmentation */
    uint64_t resident;  /* committed, the connection table, and private memory of all processes */
};
void usage_memory(const struct engine *e, struct usage_memory *m);
/* `used` without clients, the stream and kept, and without what was deleted and is yet to be freed
 * (shm_reclaim_expected). It adds up without locks, so it may miss running transactions. */
uint64_t usage_stored(const struct engine *e);
/* Returns usage_memory.clients. */
uint64_t usage_buffers(const struct engine *e);
/* The bytes to compare with the limit (runtime/server/limit.h): the stored ones, and the buffers as far as they count. */
uint64_t usage_counted(const struct engine *e);

/* Publishes this process's numbers. Its regular work calls this a few times a second. */
void usage_publish(struct engine *e);
/* Publishes only its memory, from the kernel's counts. Takes some 20 us. */
void usage_publish_memory(struct engine *e);
/* The private bytes and page tables that a slot's process has published; 0 if it has none. */
uint64_t usage_of_process(const struct engine *e, unsigned slot);

struct control_sh;
/* The same for the master, which has no slot. */
void usage_publish_master(struct control_sh *c);
/* The master calls this before it forks, so that its private pages count once, though all children
 * have them too. */
void usage_publish_inherited(struct control_sh *c);

struct usage_cpu {
    uint64_t user_us,
        system_us; /* since the region was made, of all processes that live or lived */
};
void usage_cpu(const struct engine *e, struct usage_cpu *u);
/* The same without what this process has not published yet. So the result never falls, even if a
 * process dies. */
void usage_cpu_told(const struct engine *e, struct usage_cpu *u);

/* The key counts of one database. */
struct usage_database {
    uint64_t keys, expiring;
    uint64_t timed;      /* keys whose members expire */
    int64_t mean_ttl_ms; /* of those that expire */
};
void usage_database(const struct engine *e, unsigned db, int64_t now_ms, struct usage_database *d);

#endif
