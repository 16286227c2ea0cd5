/* usage.h - what the server takes of the machine: memory by its use, processor time; summed over all processes. And what
 * databases have.
 *
 * Each process publishes its own part (class S) a few times a second; whoever is asked sums.
 *
 * Process: all with an engine; the master its processor time alone. Locks: none.
 */
#ifndef KVSTASH_SERVER_USAGE_H
#define KVSTASH_SERVER_USAGE_H

#include <stdint.h>

#include "runtime/server/engine.h"

/* Bytes. */
struct usage_memory {
    uint64_t used;    /* keys, values, indexes, clients' buffers, and what an empty server takes */
    uint64_t startup; /* of it, the latter: databases, key slots, process slots */
    uint64_t kept; /* of it, what a running snapshot has for itself: maxmemory does not count it */
    uint64_t unlinked; /* of it, what was deleted and is yet to be freed: nor that */
    uint64_t stream;   /* of it, what followers are sent: nor that */
    /* besides: parts of the region that do not grow: locks, journals, the log's rings */
    uint64_t fixed;
    uint64_t blocks;    /* keys, values and indexes */
    uint64_t clients;   /* buffers of connections */
    uint64_t peak;      /* largest value of used that was seen */
    uint64_t committed; /* of the region's file: what is fixed, and extents for blocks */
    uint64_t extents;   /* the latter */
    uint64_t lent;      /* of them, what is cut into blocks: the rest is ready for keys to come */
    uint64_t allocated; /* of that, blocks in use and the stream: the rest is fragmentation */
    uint64_t resident;  /* committed, the connection table, and private memory of all processes */
};
void usage_memory(const struct engine *e, struct usage_memory *m);
/* `used` without clients, the stream and kept, and without what was deleted and is yet to be freed (shm_reclaim_expected). Sums
 * without locks: right but for what is under way. */
uint64_t usage_stored(const struct engine *e);
/* `clients`. */
uint64_t usage_buffers(const struct engine *e);
/* The bytes to compare with the limit (runtime/server/limit.h): the stored ones, and the buffers as far as they count. */
uint64_t usage_counted(const struct engine *e);

/* This process's part; from its regular work, a few times a second. */
void usage_publish(struct engine *e);
/* Its memory alone, from the kernel's counts. Takes some 20 us. */
void usage_publish_memory(struct engine *e);
/* The private bytes and page tables that a slot's process has published; 0 if it has none. */
uint64_t usage_of_process(const struct engine *e, unsigned slot);

struct control_sh;
/* The same for the master, which has no slot. */
void usage_publish_master(struct control_sh *c);
/* The master, before it forks: its private pages count once, though all children have them too. */
void usage_publish_inherited(struct control_sh *c);

struct usage_cpu {
    uint64_t user_us,
        system_us; /* since the region was made, of all processes that live or lived */
};
void usage_cpu(const struct engine *e, struct usage_cpu *u);
/* The same without what this process has not published yet: it never goes back, whoever dies. */
void usage_cpu_told(const struct engine *e, struct usage_cpu *u);

/* What a database has. */
struct usage_database {
    uint64_t keys, expiring;
    uint64_t timed;      /* whose members expire */
    int64_t mean_ttl_ms; /* of those that expire */
};
void usage_database(const struct engine *e, unsigned db, int64_t now_ms, struct usage_database *d);

#endif
