/* log_merge.c - from the rings to groups (see log_merge.h).
 *
 * The idea: which record is next is the rings' reader's business (shm_ring.h); here each becomes commands at the end of the group's
 * bytes. In front of them room is left for the group's line, which is filled in last, when length, hash and the durable ticket are known.
 * A record is added whole or not at all: if memory is short, the bytes are cut back, the record stays in its ring, and the group is
 * good without it. A record whose ticket was drawn but which is not there yet is looked for again a few times, because its writer is
 * mostly between two instructions; after that the caller is told, who has other things to do.
 *
 * Groups are kept with their memory, so that a busy log allocates nothing: a sync ends a second's groups at once, the next second needs as
 * many, and new memory would cost a fault for each page. Writing them and letting the rings go on is aof_write.c's
 * job, their text log_render.c's.
 */
#include "persist/log_merge.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "runtime/server/log_render.h"

#define SPARES_BYTES (2u << 20) /* of the groups that are kept however long nobody takes them */
#define SPARE_BYTES (512u << 10) /* a larger buffer is freed, so the snapshot and the other reader can use its memory */
#define SPARE_NS 5000000000LL    /* a steady load takes each group again within this time, also if syncs are uneven */

void
log_merge_open(struct log_merge *m, struct shm_region *r, uint64_t expected, uint64_t keep)
{
    shm_ring_open(&m->reader, r, expected, keep);
    m->until = UINT64_MAX;
    m->behind = keep < expected;
}

static void
free_spare(struct log_merge *m, struct log_group **at)
{
    struct log_group *g = *at;
    *at = g->next;
    m->spare_bytes -= g->bytes.cap;
    buf_destroy(&g->bytes);
    free(g);
}

void
log_merge_trim(struct log_merge *m, bool is_memory_short)
{
    if (m->spare_bytes <= SPARES_BYTES)
        return;
    const size_t had = m->spare_bytes;
    const int64_t before_ns = clock_ns() - SPARE_NS;
    for (struct log_group **at = &m->spare; *at && m->spare_bytes > SPARES_BYTES;)
        if (is_memory_short || (*at)->since_ns < before_ns)
            free_spare(m, at);
        else
            at = &(*at)->next;
    if (m->spare_bytes < had && !is_memory_short) /* then the persister's timer does it */
        malloc_trim(0); /* the groups that stay may lie at the heap's end */
}

void
log_merge_close(struct log_merge *m)
{
    while (m->spare)
        free_spare(m, &m->spare);
    buf_destroy(&m->room);
}

struct log_group *
log_merge_group(struct log_merge *m)
{
    struct log_group *g = m->spare;
    if (g) {
        m->spare = g->next;
        m->spare_bytes -= g->bytes.cap;
    } else {
        g = calloc(1, sizeof *g);
        if (!g)
            return NULL;
    }
    buf_clear(&g->bytes, SIZE_MAX);
    if (!buf_reserve(&g->bytes, AOF_GROUP_LINE)) {
        free(g);
        return NULL;
    }
    g->bytes.len = AOF_GROUP_LINE;
    g->first = m->reader.expected;
    g->last = g->first - 1;
    g->records = 0;
    g->flushes = 0;
    g->since_ns = clock_ns();
    g->db = LOG_RENDER_NO_DB;
    g->spilled = false;
    g->next = NULL;
    memcpy(g->cursor, m->reader.cursor, m->reader.slots * sizeof g->cursor[0]);
    return g;
}

void
log_merge_done(struct log_merge *m, struct log_group *g)
{
    if (g->bytes.cap > SPARE_BYTES) {
        buf_destroy(&g->bytes);
        free(g);
        return;
    }
    g->since_ns = clock_ns();
    g->next = m->spare;
    m->spare = g;
    m->spare_bytes += g->bytes.cap;
}

/* The second under which a record stands in the file. Writers read the clock before they draw their tickets, so a record may have an
 * earlier second than the one before it. It has committed in the later one, unless the clock was set back. */
static int64_t
second_of(const struct log_merge *m, const struct shm_record_sh *record)
{
    if (!m->stamps)
        return m->second;
    if (record->second == 0) /* an older version wrote it, before an upgrade */
        return clock_wall_s();
    return record->second < m->second && clock_wall_s() >= m->second ? m->second : record->second;
}

/* One record. False: no private memory; nothing of it was added. */
static bool
add_record(struct log_merge *m, struct log_group *g, const struct shm_record_sh *record, int64_t second)
{
    char line[AOF_STAMP_LINE_MAX];
    size_t mark = g->bytes.len;
    int64_t db = g->db;
    if (second != m->second)
        buf_append(&g->bytes, line, aof_stamp_render(line, second));
    size_t commands = g->bytes.len;
    const char *payload = shm_ring_payload(&m->reader, record, &m->room);
    unsigned flushes = payload ? log_render(&g->bytes, payload, record, SHM_RING_FILE, &g->db) : 0;
    if (m->room.cap > SPARE_BYTES)
        buf_destroy(&m->room);
    if (!payload || buf_failed(&g->bytes)) {
        g->bytes.failed = true;
        buf_truncate(&g->bytes, mark);
        g->db = db;
        return false;
    }
    if (g->bytes.len == commands) /* all of it is for the other reader */
        buf_truncate(&g->bytes, mark);
    else
        m->second = second;
    g->flushes += flushes;
    g->last = record->ticket;
    g->records++;
    shm_ring_pass(&m->reader);
    return true;
}

enum shm_ring_result
log_merge_take(struct log_merge *m, struct log_group *g, size_t limit)
{
    enum shm_ring_result got = SHM_RING_RECORD;
    const struct shm_record_sh *record;
    m->reader.spilled = false;
    while (g->bytes.len < limit && (got = shm_ring_next_before(&m->reader, m->until, &record)) == SHM_RING_RECORD) {
        int64_t second = second_of(m, record);
        if ((second != m->second && g->bytes.len > AOF_GROUP_LINE) || !add_record(m, g, record, second))
            break;
    }
    m->behind |= m->reader.spilled; /* perhaps of a late record in front of them alone */
    g->spilled |= m->behind;
    m->behind &= g->records == 0;
    memcpy(g->cursor, m->reader.cursor, m->reader.slots * sizeof g->cursor[0]);
    return got;
}

void
log_merge_seal(struct log_group *g, const struct aof_head *head, uint64_t durable)
{
    char *bytes = buf_head(&g->bytes) + AOF_GROUP_LINE;
    size_t n = buf_pending(&g->bytes) - AOF_GROUP_LINE;
    const struct aof_group line = {.first = g->first, .last = g->last, .durable = durable, .bytes = n,
        .hash = aof_group_hash(&(struct iovec){bytes, n}, 1)};
    aof_group_render(buf_head(&g->bytes), head, &line);
}

uint64_t
log_merge_waiting(const struct log_merge *m)
{
    uint64_t most = 0;
    for (unsigned i = 0; i < m->reader.slots; i++) {
        uint64_t n = atomic_load_explicit(&m->reader.region->rings[i].head, memory_order_relaxed) - m->reader.cursor[i];
        most = n > most ? n : most;
    }
    return most;
}
