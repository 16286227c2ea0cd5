/* cluster.c - see cluster.h. */
#include "replication/cluster/cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/slot_set.h"
#include "replication/cluster/cluster_unblock.h"
#include "replication/cluster/cluster_route.h"
#include "replication/cluster/cluster_text.h"
#include "replication/cluster/fanout_link.h"
#include "replication/cluster/fanout_query.h"
#include "replication/cluster/handover.h"
#include "replication/cluster/in_doubt.h"
#include "replication/replica/managed.h"
#include "runtime/config/config.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_mode.h"
#include "lib/topology/slot_rules.h"
#include "replication/cluster/slot_saves.h"

#define ROLE_MS 5000   /* the agent sends the new map much sooner */
#define CUT_OFF_MS 500 /* longer than a worker's turn, during which it assumes one role */

/* Slots that a node without a map serves. */
static const uint64_t no_slots[CLUSTER_SLOTS / 64];

static void
start(struct control_sh *c)
{
    atomic_store(&cluster_shared(c)->now, 0);
    atomic_store(&cluster_shared(c)->fills, 0);
    atomic_store(&cluster_shared(c)->strays, 0);
    atomic_store(&cluster_shared(c)->late_client, 0);
    memset(&cluster_shared(c)->fanout, 0, sizeof cluster_shared(c)->fanout);
}

static bool
open_engine(struct engine *e)
{
    if (e->cluster)
        e->exec.cluster = &cluster_exec_hooks;
    return true;
}

static void
close_engine(struct engine *e)
{
    (void)e;
    fanout_link_close_idle(0);
}

static void
regular(struct engine *e)
{
    if (e->cluster) {
        cluster_unblock(e);
        slot_saves_check(e);
    }
    fanout_query_tidy();
}

static void
end_session(struct engine *e, struct session *s)
{
    fanout_query_end(s);
    handover_session_end(e, s);
}

const struct part part_cluster = {.name = "cluster",
    .shared = sizeof(struct cluster_sh),
    .each = sizeof(uint64_t), /* for cluster_unblock.c */
    .later = {offsetof(struct cluster_sh, map), sizeof(((struct cluster_sh *)0)->map)},
    .start = start,
    .open = open_engine,
    .regular = regular,
    .close = close_engine,
    .session = sizeof(struct fanout_session),
    .session_end = end_session,
    .request_end = cluster_request_end};

/* ---- reading --------------------------------------------------------------------------------- */

/* Was this server promoted with a higher token than its agent knew when it sent the map? The agent
 * may have hung while another server was the primary. */
static bool
is_old(const struct control_sh *c, const struct cluster_map_sh *m)
{
    return !slot_map_counts(cluster_map_myself(m)->epoch, atomic_load(&votes_shared(c)->began));
}

/* Is this server a primary whose map is older than its promotion? */
static bool
is_primary_with_old_map(const struct engine *e)
{
    return shm_mode_role(e->region) == SHM_ROLE_PRIMARY && is_old(e->control, e->map);
}

void
cluster_load_map(struct engine *e)
{
    const struct cluster_sh *s = cluster_shared(e->control);
    uint64_t now = atomic_load(&s->now); /* after the turn's epoch; pairs with cluster_publish */
    e->map = now ? &s->map[now % 2] : NULL;
    e->exec.map_follows = e->map &&
        ((cluster_map_myself(e->map)->flags & CLUSTER_REPLICA) || is_primary_with_old_map(e));
    e->exec.map_reads = e->exec.map_follows && atomic_load(&votes_shared(e->control)->complete) &&
        replica_has_data(replica_shared(e->control));
    e->exec.own_slots = e->map && !cluster_is_down(e) ? e->map->own : no_slots;
    e->exec.hands_over = e->map && e->map->handover_ms != 0;
    e->exec.fills = atomic_load(&s->fills);
}

bool
cluster_is_on(struct cmd *c)
{
    if (!c->engine->cluster)
        cmd_error(c, "ERR This instance has cluster support disabled");
    return c->engine->cluster;
}

static bool
is_alone(const struct engine *e)
{
    return atomic_load_explicit(&e->control->alone, memory_order_relaxed) != 0;
}

/* Has this server stopped being the primary without a promise to another one? Then its lease has
 * expired, and it may get no new map. */
static bool
is_cut_off(const struct engine *e)
{
    return is_alone(e) && !e->exec.map_follows &&
        atomic_load(&managed_shared(e->control)->held) == 0;
}

bool
cluster_role_is_new(const struct engine *e)
{
    int64_t since_ms = clock_ms() - atomic_load(&replica_shared(e->control)->upstream.role_ms);
    return since_ms < (is_cut_off(e) ? CUT_OFF_MS : ROLE_MS);
}

/* A node that its own map still shows as primary may be the last to learn that another has its
 * slots. */
static bool
was_demoted(const struct engine *e)
{
    return !e->exec.map_follows && (is_alone(e) || shm_mode_role(e->region) == SHM_ROLE_REPLICA) &&
        !cluster_role_is_new(e);
}

bool
cluster_is_down(const struct engine *e)
{
    const struct cluster_map_sh *m = e->map;
    return !m || was_demoted(e) || is_primary_with_old_map(e) ||
        (config_yes(e, PARAM_CLUSTER_REQUIRE_FULL_COVERAGE) &&
            (m->assigned < CLUSTER_SLOTS || m->lost > 0));
}

bool
cluster_has_failed(const struct engine *e, unsigned slot)
{
    const struct cluster_map_sh *m = e->map;
    return config_yes(e, PARAM_CLUSTER_REQUIRE_FULL_COVERAGE) &&
        (slot == CLUSTER_NOBODY ? m->fail > 0 : m->node[m->owner[slot]].flags & CLUSTER_FAIL);
}

static uint64_t
count_foreign(const struct engine *e, const struct cluster_map_sh *m, const struct slot_set *of,
    unsigned first, unsigned end)
{
    const volatile uint32_t *keys = e->region->keyslots;
    uint64_t n = 0;
    for (unsigned slot = first; slot < end; slot++)
        if (m->own[slot / 64] == UINT64_MAX)
            slot |= 63; /* this node owns all 64 slots of the word */
        else if (keys[slot] != 0 && cluster_is_foreign(m, slot) && (!of || slot_set_has(of, slot)))
            n += keys[slot];
    return n;
}

uint64_t
cluster_count_foreign(
    const struct engine *e, const struct cluster_map_sh *m, const struct slot_set *of)
{
    return count_foreign(e, m, of, 0, CLUSTER_SLOTS);
}

uint64_t
cluster_count_foreign_in(const struct engine *e, const struct cluster_map_sh *m, unsigned shard)
{
    const unsigned slots = CLUSTER_SLOTS / e->region->nshards;
    return count_foreign(e, m, NULL, shard * slots, (shard + 1) * slots);
}

uint64_t
cluster_count_strays(const struct engine *e)
{
    uint64_t found = atomic_load(&cluster_shared(e->control)->strays);
    uint64_t foreign = found ? cluster_exec_hooks.count_elsewhere(e) : 0;
    return found < foreign ? found : foreign;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Writes the spare copy, and then makes it current. */
static bool
store_map(const struct shm_region *r, struct cluster_sh *s, const struct cluster_map_sh *m)
{
    uint64_t now = atomic_load(&s->now);
    struct cluster_map_sh *to = &s->map[(now + 1) % 2];
    if (!shm_back(r, to, sizeof *to))
        return false;
    in_doubt_note_map(r->shared, now ? &s->map[now % 2] : NULL, m);
    memcpy(to, m, cluster_map_bytes(m->nodes));
    memcpy(managed_shared(r->shared)->awaited.node, cluster_map_myself(m)->id, CLUSTER_ID);
    SHM_POINT();
    atomic_store(&s->now, now + 1);
    SHM_POINT();
    return true;
}

bool
cluster_publish(struct engine *e, const struct cluster_map_sh *m, uint64_t now)
{
    struct cluster_sh *s = cluster_shared(e->control);
    config_enter(e);
    errno = 0;
    bool done = atomic_load(&s->now) == now && store_map(e->region, s, m);
    config_leave(e);
    if (done)
        cluster_load_map(e); /* this worker is in the middle of a turn */
    e->exec.passed = NULL;
    return done;
}

/* ---- through an upgrade ---------------------------------------------------------------------- */

/* The master process must survive a corrupt map. */
static bool
is_sound(const struct cluster_map_sh *m)
{
    bool sound = m->nodes <= CLUSTER_NODES_MAX && m->myself < m->nodes;
    for (unsigned i = 0; sound && i < m->nodes; i++)
        sound = m->node[i].master < m->nodes || m->node[i].master == CLUSTER_NOBODY;
    for (unsigned i = 0; sound && i < CLUSTER_SLOTS; i++)
        sound = m->other[i] < m->nodes || m->other[i] == CLUSTER_NOBODY;
    return sound;
}

void
cluster_export_map(const struct control_sh *c, struct buf *text)
{
    const struct cluster_sh *s = cluster_shared(c);
    struct slot_set handover;
    uint64_t now = atomic_load(&s->now);
    if (now == 0 || !is_sound(&s->map[now % 2]) || is_old(c, &s->map[now % 2]))
        return;
    const struct cluster_map_sh *m = &s->map[now % 2];
    buf_printf(text, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRId64, m->generation, m->text_crc,
        m->text_bytes, m->handover_ms);
    if (m->handover_ms != 0) {
        memcpy(handover.word, m->handover, sizeof m->handover);
        buf_append_str(text, " ");
        slot_set_write(&handover, text);
    }
    buf_append_str(text, "\n");
    cluster_text_write(m, text);
}

/* Parses the first line, which ends at `end`. It has the generation, checksum and length, by which
 * the server recognizes the map when the agent sends it again, and the slots in handover, whose
 * clients keep waiting. */
static bool
read_first_line(struct cluster_map_sh *m, const char *text, const char *end)
{
    struct slot_set handover;
    char *at;
    m->generation = strtoull(text, &at, 10);
    m->text_crc = strtoull(at, &at, 10);
    m->text_bytes = strtoull(at, &at, 10);
    if (at < end)
        m->handover_ms = strtoll(at, &at, 10);
    if (m->handover_ms == 0)
        return at == end;
    if (at >= end || !slot_set_read(&handover, at + 1, (size_t)(end - at - 1)))
        return false;
    memcpy(m->handover, handover.word, sizeof m->handover);
    cluster_map_derive(m);
    return true;
}

bool
cluster_import_map(struct shm_region *r, const char *text, size_t len)
{
    char error[CLUSTER_ERROR_MAX];
    const char *line = len ? memchr(text, '\n', len) : NULL;
    struct cluster_map_sh *m = line ? malloc(sizeof *m) : NULL;
    bool ok = m && cluster_text_read(m, line + 1, len - (size_t)(line + 1 - text), error);
    ok = ok && read_first_line(m, text, line) && store_map(r, cluster_shared(r->shared), m);
    free(m);
    return ok;
}
