/* cmd_memory.c - MEMORY of the whole server: STATS, DOCTOR, PURGE, MALLOC-STATS. USAGE is a key's: cmd_key.c.
 *
 * The fields of STATS are Redis's; "allocator" means the region's extents: allocated are blocks in use, active the spans that they lie in.
 *
 * Process: workers. Locks: none; counters are read as they are.
 */
#include <stdio.h>

#include "lib/base/clock.h"
#include "types/common/cmd_rows.h"
#include "runtime/exec/refusal_text.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "runtime/server/usage.h"

#define LITTLE (5u << 20) /* below this, ratios say nothing */
#define FRAGMENTED_PART 4u /* of the data: more is worth telling */
#define RESERVE_MOST (256u << 20) /* bytes that may be free for keys to come, */
#define RESERVE_LITTLE (48u << 20) /* and beside little data */

static double
share(uint64_t part, uint64_t whole, double scale)
{
    return whole ? scale * (double)part / (double)whole : 0;
}

static void
number(struct cmd *c, const char *name, uint64_t v)
{
    resp_out_bulk_str(c->out, name);
    resp_out_int(c->out, (int64_t)v);
}

static void
real(struct cmd *c, const char *name, double v)
{
    resp_out_bulk_str(c->out, name);
    resp_out_double(c->out, v);
}

/* Keys of one database; 0: nothing to show of it. */
static uint64_t
keys_of(const struct cmd *c, unsigned db)
{
    uint64_t n = 0;
    for (unsigned s = 0; s < c->engine->region->nshards; s++)
        n += *(volatile const uint64_t *)&shm_region_dbroot(c->engine->region, s, db)->tree.count;
    return n;
}

/* Returns the keys of all databases; *shown how many of these have a row of their own. */
static uint64_t
count_keys(const struct cmd *c, size_t *shown)
{
    uint64_t all = 0;
    *shown = 0;
    for (unsigned db = 0; db < c->engine->region->databases; db++) {
        uint64_t n = keys_of(c, db);
        all += n;
        *shown += n > 0;
    }
    return all;
}

/* What an index takes is in the blocks; it is not told apart. */
static void
reply_databases(struct cmd *c)
{
    for (unsigned db = 0; db < c->engine->region->databases; db++) {
        if (keys_of(c, db) == 0)
            continue;
        resp_out_bulkf(c->out, "db.%u", db);
        resp_out_map(c->out, 3);
        number(c, "overhead.hashtable.main", keys_of(c, db) * sizeof(uint64_t));
        number(c, "overhead.hashtable.expires", 0);
        number(c, "overhead.hashtable.slot-to-keys", 0);
    }
}

void
cmd_memory_stats(struct cmd *c)
{
    struct usage_memory m;
    size_t databases;
    uint64_t keys = count_keys(c, &databases);
    usage_memory(c->engine, &m);
    resp_out_map(c->out, 27 + databases);
    number(c, "peak.allocated", m.peak);
    number(c, "total.allocated", m.used);
    number(c, "startup.allocated", m.startup);
    number(c, "replication.backlog", m.stream);
    number(c, "clients.slaves", 0);
    number(c, "clients.normal", m.clients);
    number(c, "cluster.links", 0);
    number(c, "aof.buffer", 0);
    number(c, "lua.caches", 0);
    number(c, "functions.caches", 0);
    reply_databases(c);
    number(c, "overhead.total", m.used - m.blocks);
    number(c, "keys.count", keys);
    number(c, "keys.bytes-per-key", keys ? m.used / keys : 0);
    number(c, "dataset.bytes", m.blocks);
    real(c, "dataset.percentage", share(m.blocks, m.used, 100));
    real(c, "peak.percentage", share(m.used, m.peak, 100));
    number(c, "allocator.allocated", m.allocated);
    number(c, "allocator.active", m.lent);
    number(c, "allocator.resident", m.extents);
    real(c, "allocator-fragmentation.ratio", share(m.lent, m.allocated, 1));
    number(c, "allocator-fragmentation.bytes", m.lent - m.allocated);
    real(c, "allocator-rss.ratio", share(m.extents, m.lent, 1));
    number(c, "allocator-rss.bytes", m.extents - m.lent);
    real(c, "rss-overhead.ratio", share(m.resident, m.extents, 1));
    number(c, "rss-overhead.bytes", m.resident - m.extents);
    real(c, "fragmentation", share(m.resident, m.used, 1));
    number(c, "fragmentation.bytes", m.resident - m.used);
}

/* Beyond what activedefrag leaves alone? */
static bool
is_fragmented(const struct cmd *c, const struct usage_memory *m)
{
    uint64_t idle = m->lent - m->allocated;
    return idle > m->allocated / FRAGMENTED_PART && idle > (uint64_t)config_number(c->engine, PARAM_ACTIVE_DEFRAG_IGNORE_BYTES);
}

#define REFUSED_MAX (REFUSAL_TEXT_MAX + 128u)
#define USE_MAX 512u

/* A line for each limit for which commands are refused. Returns the text's length. */
static int
refused_text(const struct cmd *c, char text[REFUSAL_LIMITS * REFUSED_MAX])
{
    int n = 0;
    for (unsigned i = 0; i < REFUSAL_LIMITS; i++) {
        struct refusals is;
        char why[REFUSAL_TEXT_MAX];
        refusals_read(c->engine->region, (enum refusal_limit)i, &is);
        if (is.count == 0 || !refusal_is_met(c->engine, (enum refusal_limit)i))
            continue;
        refusal_text(c->engine, (enum refusal_limit)i, why);
        n += snprintf(text + n, REFUSED_MAX, "Write commands are refused (%lu so far, the last one %ld s ago): %s.\n",
            (unsigned long)is.count, (long)((clock_wall_ms() - is.last_ms) / 1000), why);
    }
    return n;
}

/* What stands out in how the memory is used. Returns the text's length. */
static int
use_text(const struct cmd *c, char *text, size_t room)
{
    struct usage_memory m;
    usage_memory(c->engine, &m);
    if (m.extents - m.lent > m.lent + m.lent / 2 && m.extents - m.lent > (m.blocks < LITTLE ? RESERVE_LITTLE : RESERVE_MOST))
        return snprintf(text, room, "The data occupies %lu bytes; another %lu are free but still held after an earlier peak.%s\n",
            (unsigned long)m.lent, (unsigned long)(m.extents - m.lent),
            config_yes(c->engine, PARAM_ACTIVEDEFRAG) ? "" : " CONFIG SET activedefrag yes releases them.");
    if (m.blocks < LITTLE)
        return snprintf(text, room, "There is too little data to judge.\n");
    if (is_fragmented(c, &m))
        return snprintf(text, room, "The data needs %lu bytes, but is fragmented over %lu.%s\n", (unsigned long)m.allocated,
            (unsigned long)m.lent, config_yes(c->engine, PARAM_ACTIVEDEFRAG) ? "" : " CONFIG SET activedefrag yes defragments it.");
    if (m.kept > m.blocks / FRAGMENTED_PART)
        return snprintf(text, room, "%lu of %lu bytes are old versions that a running snapshot keeps until it finishes.\n",
            (unsigned long)m.kept, (unsigned long)m.blocks);
    if (m.clients > m.blocks)
        return snprintf(text, room, "Clients' buffers take %lu bytes, the data %lu: see CLIENT LIST for the largest.\n",
            (unsigned long)m.clients, (unsigned long)m.blocks);
    return snprintf(text, room, "No memory problems found.\n");
}

void
cmd_memory_doctor(struct cmd *c)
{
    char text[REFUSAL_LIMITS * REFUSED_MAX + USE_MAX];
    int n = refused_text(c, text);
    n += use_text(c, text + n, USE_MAX); /* why writes are refused may lie in there */
    resp_out_verbatim(c->out, "txt", text, (size_t)n);
}

/* Free memory goes back by itself. */
void
cmd_memory_purge(struct cmd *c)
{
    resp_out_ok(c->out);
}

void
cmd_memory_malloc_stats(struct cmd *c)
{
    const struct shm_header_sh *h = c->engine->region->header;
    struct usage_memory m;
    char text[512];
    usage_memory(c->engine, &m);
    int n = snprintf(text, sizeof text,
        "region: %lu bytes, %lu committed, %lu in use, %lu in free spans of %u bytes\nfixed: %lu\nblocks: %lu\nclients: %lu\n",
        (unsigned long)h->bytes, (unsigned long)m.committed, (unsigned long)m.used,
        (unsigned long)(atomic_load(&h->free_spans) * SHM_SPAN_BYTES), SHM_SPAN_BYTES, (unsigned long)m.fixed,
        (unsigned long)m.blocks, (unsigned long)m.clients);
    resp_out_verbatim(c->out, "txt", text, (size_t)n);
}
