/* usage.c - memory and processor time (see usage.h).
 *
 * What lies in the region is summed when asked for, from counters that shards and slots keep anyway. What only a process knows of
 * itself (resident private pages, processor time) it publishes in its slot; processor time is added as a growth, so a slot's
 * total outlives its owners. The peak is what was seen at one of these moments.
 */
#include "runtime/server/usage.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "runtime/connections/conn_table.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/index/shm_timed.h"
#include "shm/shm_keep.h"

#define COPIED_BYTES (256u << 10) /* of the master's pages that a child changes, as measured */

/* ---- memory ------------------------------------------------------------------------------------------------------------ */

/* What stands in front of the journals: small, fixed, and there for the data's sake. */
static uint64_t
startup(const struct shm_region *r)
{
    return r->header->off_journals;
}

uint64_t
usage_of_process(const struct engine *e, unsigned slot)
{
    if (atomic_load_explicit(&e->region->slots[slot].state, memory_order_relaxed) == SHM_PROC_VACANT)
        return 0; /* its last owner's number is still there */
    return atomic_load_explicit(&e->control->slot[slot].private_resident, memory_order_relaxed);
}

void
usage_memory(const struct engine *e, struct usage_memory *m)
{
    const struct shm_region *r = e->region;
    uint64_t ahead = atomic_load(&r->header->free_spans) * SHM_SPAN_BYTES;
    *m = (struct usage_memory){.fixed = shm_region_fixed(r), .startup = startup(r)};
    for (unsigned i = 0; i < r->nshards; i++)
        m->blocks += *(volatile uint64_t *)&r->shards[i].used_bytes;
    m->kept = shm_keep_bytes(r);
    m->unlinked = shm_reclaim_expected(r);
    m->clients = usage_buffers(e);
    for (unsigned i = 0; i < r->nslots; i++)
        m->resident += usage_of_process(e, i);
    m->resident += atomic_load_explicit(&e->control->budget.connections, memory_order_relaxed);
    m->resident += atomic_load_explicit(&e->control->budget.inherited, memory_order_relaxed);
    for (unsigned i = 0; i <= shm_region_common(r); i++) /* as shm_region_used, but each counter is read once */
        m->allocated += *(volatile uint64_t *)&r->shards[i].used_bytes;
    m->stream = atomic_load_explicit(&e->control->stream_bytes, memory_order_relaxed);
    m->allocated += m->stream;
    m->used = m->startup + m->allocated + m->clients;
    m->extents = shm_hollow_backed_bytes(r->header);
    m->lent = m->extents > m->allocated + ahead ? m->extents - ahead : m->allocated;
    m->committed = m->fixed + m->extents;
    m->resident += m->committed;
    m->peak = atomic_load_explicit(&e->control->memory_peak, memory_order_relaxed);
    if (m->peak < m->used)
        m->peak = m->used;
}

uint64_t
usage_stored(const struct engine *e)
{
    const struct shm_region *r = e->region;
    uint64_t used = startup(r), others = atomic_load_explicit(&e->control->search_garbage_bytes, memory_order_relaxed);
    others += atomic_load_explicit(&e->control->search_cursor_bytes, memory_order_relaxed);
    /* Shard by shard, so that an estimate that is too high hides no other shard's data. Deleted bytes go from data to
     * kept to unlinked, and are read in that order. */
    for (unsigned i = 0; i <= shm_region_common(r); i++) {
        const volatile struct shm_shard_sh *s = &r->shards[i];
        const uint64_t blocks = s->used_bytes, kept = s->kept_bytes, gone = kept + s->unlinked_bytes;
        used += blocks > gone ? blocks - gone : 0;
    }
    return used > others ? used - others : 0;
}

uint64_t
usage_buffers(const struct engine *e)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < e->region->nslots; i++)
        bytes += atomic_load_explicit(&e->region->header->private_bytes[i], memory_order_relaxed);
    return bytes;
}

uint64_t
usage_counted(const struct engine *e)
{
    return usage_stored(e) + limit_counted_buffers(e, usage_buffers(e));
}

/* A field of /proc/self/status in bytes; 0 if it is missing. */
static uint64_t
status_bytes(const char *status, const char *name)
{
    const char *field = strstr(status, name);
    return field ? strtoull(field + strlen(name), NULL, 10) << 10 : 0;
}

struct own_memory {
    uint64_t heap, page_tables;
};

/* Private resident pages and page tables, from the kernel's count. fd: of /proc/self/status. */
static struct own_memory
read_own_memory(int fd)
{
    char text[8192]; /* the list of the user's groups comes first */
    ssize_t n = pread(fd, text, sizeof text - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    return (struct own_memory){status_bytes(text, "\nRssAnon:"), status_bytes(text, "\nVmPTE:")};
}

void
usage_publish_inherited(struct control_sh *c)
{
    const int fd = open("/proc/self/status", O_RDONLY | O_CLOEXEC);
    atomic_store(&c->budget.inherited, read_own_memory(fd).heap);
    if (fd >= 0)
        close(fd);
}

void
usage_publish_memory(struct engine *e)
{
    struct control_budget_sh *b = &e->control->budget;
    struct stat st;
    static int fd = -1; /* it stays open: a worker may open none later; no process asks that forks others */
    if (fd < 0)
        conn_table_own(fd = open("/proc/self/status", O_RDONLY | O_CLOEXEC));
    const struct own_memory own = read_own_memory(fd);
    const uint64_t heap = own.heap - MIN(own.heap, atomic_load(&b->inherited)) + COPIED_BYTES;
    atomic_store_explicit(&b->page_tables[e->slot], own.page_tables, memory_order_relaxed);
    atomic_store_explicit(&e->control->slot[e->slot].private_resident, heap + own.page_tables, memory_order_relaxed);
    /* fstat() makes another system call of it, which sealed workers may not make */
    if (conn_table_file() >= 0 && syscall(SYS_fstat, conn_table_file(), &st) == 0)
        atomic_store_explicit(&b->connections, (uint64_t)st.st_blocks * 512, memory_order_relaxed);
}

static void
note_peak(struct engine *e)
{
    struct usage_memory m;
    usage_memory(e, &m);
    uint64_t seen = atomic_load(&e->control->memory_peak);
    while (m.used > seen && !atomic_compare_exchange_weak(&e->control->memory_peak, &seen, m.used))
        ;
}

/* ---- processor time ----------------------------------------------------------------------------------------------------- */

static uint64_t
micros(struct timeval t)
{
    return (uint64_t)t.tv_sec * 1000000u + (uint64_t)t.tv_usec;
}

/* Adds what came since the last time to a total. */
static void
add_since(_Atomic uint64_t *total, uint64_t *last, uint64_t now)
{
    atomic_store_explicit(total, atomic_load_explicit(total, memory_order_relaxed) + now - *last, memory_order_relaxed);
    *last = now;
}

void
usage_publish(struct engine *e)
{
    struct control_slot_sh *s = &e->control->slot[e->slot];
    struct rusage u;
    getrusage(RUSAGE_SELF, &u);
    add_since(&s->user_us, &e->user_us, micros(u.ru_utime));
    add_since(&s->system_us, &e->system_us, micros(u.ru_stime));
    usage_publish_memory(e);
    note_peak(e);
}

void
usage_publish_master(struct control_sh *c)
{
    static uint64_t user_us, system_us; /* of this master; the region's totals have those before it too */
    struct rusage u;
    getrusage(RUSAGE_SELF, &u);
    add_since(&c->master_user_us, &user_us, micros(u.ru_utime));
    add_since(&c->master_system_us, &system_us, micros(u.ru_stime));
}

void
usage_cpu_told(const struct engine *e, struct usage_cpu *u)
{
    *u = (struct usage_cpu){.user_us = atomic_load_explicit(&e->control->master_user_us, memory_order_relaxed),
        .system_us = atomic_load_explicit(&e->control->master_system_us, memory_order_relaxed)};
    for (unsigned i = 0; i < e->region->nslots; i++) {
        u->user_us += atomic_load_explicit(&e->control->slot[i].user_us, memory_order_relaxed);
        u->system_us += atomic_load_explicit(&e->control->slot[i].system_us, memory_order_relaxed);
    }
}

void
usage_cpu(const struct engine *e, struct usage_cpu *u)
{
    struct rusage own;
    getrusage(RUSAGE_SELF, &own);
    usage_cpu_told(e, u);
    /* this process's last moments are not published yet */
    u->user_us += micros(own.ru_utime) - e->user_us;
    u->system_us += micros(own.ru_stime) - e->system_us;
}

/* ---- databases ------------------------------------------------------------------------------------------------------------ */

void
usage_database(const struct engine *e, unsigned db, int64_t now_ms, struct usage_database *d)
{
    __int128 ttl = 0;
    *d = (struct usage_database){0};
    for (unsigned s = 0; s < e->region->nshards; s++) {
        const volatile struct shm_dbroot_sh *root = shm_region_dbroot(e->region, s, db);
        uint64_t keys = root->tree.count;
        if (keys == 0) /* most databases are empty */
            continue;
        d->keys += keys;
        d->expiring += root->expires;
        d->timed += shm_timed_count(e->region, s, db);
        ttl += (int64_t)(root->expiry_sum - root->expires * (uint64_t)now_ms);
    }
    d->mean_ttl_ms = d->expiring && ttl > 0 ? (int64_t)(ttl / (__int128)d->expiring) : 0;
}
