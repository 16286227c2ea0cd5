/* persist.c - the state of the append-only file as commands see it: when writes wait or are refused
 * (see persist.h).
 *
 * With the log off, all this costs a few loads for each batch.
 */
#include "runtime/server/persist.h"

#include "lib/base/clock.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "runtime/server/wait_event.h"
#include "runtime/server/loading.h"
#include "runtime/server/order.h"
#include "shm/tx/shm_mode.h"
#include "shm/shm_proc.h"
#include "shm/log/shm_ring.h"

#define LATE_NS 2000000000LL /* Redis also accepts writes for 2 s while a sync hangs */

bool
persist_start_log(struct shm_region *r, const struct config_sh *settings, unsigned slots,
    enum persist_start kind, struct shm_error *e)
{
    struct persist_sh *p = &((struct control_sh *)r->shared)->persist;
    if (!shm_ring_switch_alone(r, slots, SHM_RING_FILE, e))
        return !config_requires_log(settings); /* the persister reports it, and tries again */
    p->start_ticket = atomic_load(&r->header->ticket);
    atomic_store(&p->start, kind);
    /* the file then gets all that is logged, so replies may wait for it */
    if (kind != PERSIST_START_BASE) {
        atomic_store(&p->aof_state, PERSIST_AOF_ON);
        atomic_fetch_and(&p->refuse_writes, ~(uint32_t)PERSIST_REFUSE_NO_LOG);
    }
    return true;
}

struct persist_rewriting
persist_rewriting(const struct engine *e)
{
    const struct persist_sh *p = &e->control->persist;
    bool fileless = persist_place(p).increment == 0 && atomic_load(&p->start) == PERSIST_START_BASE;
    bool begins = config_requires_log(&e->control->config.live) &&
        (atomic_load(&p->aof_state) != PERSIST_AOF_ON || fileless);
    bool asked = order_is_open(order_of(e->control, ORDER_REWRITE));
    /* a requested rewrite waits only for the end of a running save */
    bool saves = atomic_load(&p->save.since_ms) != 0;
    bool runs = atomic_load(&p->rewrite_runs) || begins || (asked && !saves);
    bool done = atomic_load(&p->rewrites) || atomic_load(&p->rewrite_failures);
    return (struct persist_rewriting){.runs = runs,
        .scheduled = asked && !runs,
        .last_took_s = done ? atomic_load(&p->rewrite_took_s) : -1,
        .takes_s = runs ? clock_wall_ms() / 1000 - atomic_load(&p->rewrite_begun_s) : -1};
}

/* Has a change been waiting too long for the disk? If the persister has not even seen it, because
 * it is stopped, the time counts from its last heartbeat. */
static bool
is_disk_behind(const struct engine *e)
{
    const struct persist_sh *p = &e->control->persist;
    const struct shm_slot_sh *slot = &e->region->slots[e->control->first_slot[SHM_PROC_PERSISTER]];
    const bool file_waits = config_number(e, PARAM_APPENDONLY) != PARAM_BOOL_AUTO;
    if (!file_waits && !shm_ring_used_for(e->region, SHM_RING_STREAM))
        return false;
    int64_t now = clock_ns(),
            since = atomic_load_explicit(&p->unsynced_since_ns, memory_order_relaxed);
    if (file_waits && since != 0 && now - since > LATE_NS)
        return true;
    return shm_ring_filled(&e->region->rings[e->slot]) > 0 &&
        now - (int64_t)atomic_load_explicit(&slot->heartbeat_ns, memory_order_relaxed) > LATE_NS;
}

uint64_t
persist_synced(const struct engine *e)
{
    const struct persist_sh *p = &e->control->persist;
    return config_wants_log(&e->control->config.live) &&
            atomic_load(&p->aof_state) == PERSIST_AOF_ON
        ? atomic_load(&p->synced)
        : 0;
}

bool
persist_is_throttled(const struct engine *e)
{
    int64_t until_ns = atomic_load_explicit(
        &e->control->persist.throttled_until_ns, memory_order_relaxed);
    return until_ns != 0 && clock_ns() < until_ns;
}

unsigned
persist_quorum(const struct engine *e)
{
    unsigned members = atomic_load_explicit(&e->control->members, memory_order_relaxed);
    int64_t quorum = config_number(e, PARAM_WRITE_QUORUM);
    return quorum > 1 ? (unsigned)quorum : members / 2 + 1;
}

static bool
syncs_always(const struct engine *e)
{
    const struct config_sh *live = &e->control->config.live;
    return config_requires_log(live) && config_fsync(live) == CONFIG_FSYNC_ALWAYS;
}

void
persist_look(struct engine *e)
{
    struct exec_state *x = &e->exec;
    /* acquire: aof_state is ON before the persister clears PERSIST_REFUSE_NO_LOG */
    uint32_t refuse = atomic_load_explicit(
        &e->control->persist.refuse_writes, memory_order_acquire);
    x->log_always = false;
    x->gated = loading_answer(e) != LOADING_GO_ON;
    x->saves_fail = refuse & PERSIST_REFUSE_RDB;
    x->writes_wait = refuse & PERSIST_REFUSE_ENDING;
    x->follows = shm_mode_role(e->region) == SHM_ROLE_REPLICA;
    bool alone = atomic_load_explicit(&e->control->alone, memory_order_relaxed) != 0;
    /* clients that read from a node that the map calls a replica accept stale data */
    bool reads = e->cluster && (x->map_reads || config_yes(e, PARAM_CLUSTER_ALLOW_READS_WHEN_DOWN));
    x->stale = x->follows && ((alone && !reads) || !config_yes(e, PARAM_REPLICA_SERVE_STALE_DATA));
    /* a primary with a lease checks it after each command */
    x->quorum = (persist_quorum(e) > 1 ||
                    atomic_load_explicit(&e->control->managed, memory_order_relaxed) != 0) &&
        !x->follows;
    x->notes_tickets = x->quorum || x->own_quorums > 0;
    x->log_errno = atomic_load_explicit(&e->control->persist.aof_errno, memory_order_relaxed);
    if (__builtin_expect(refuse & PERSIST_REFUSE_NO_LOG, 0))
        x->writes_wait |= x->log_errno == 0 && syncs_always(e);
    if (__builtin_expect(!shm_ring_logging(e->region), 1)) {
        if (x->log_errno != 0 && !syncs_always(e)) /* the log could not be switched on */
            x->log_errno = 0;
        return;
    }
    const enum config_fsync policy = config_fsync(&e->control->config.live);
    x->log_always = policy == CONFIG_FSYNC_ALWAYS &&
        atomic_load_explicit(&e->control->persist.aof_state, memory_order_relaxed) ==
            PERSIST_AOF_ON;
    x->notes_tickets |= x->log_always || shm_ring_used_for(e->region, SHM_RING_STREAM);
    x->writes_wait |= (policy == CONFIG_FSYNC_EVERYSEC && is_disk_behind(e)) ||
        persist_is_throttled(e);
}

unsigned
persist_wait_event(const struct engine *e)
{
    const struct persist_sh *p = &e->control->persist;
    if (atomic_load(&p->refuse_writes) & PERSIST_REFUSE_ENDING)
        return WAIT_SHUTDOWN;
    /* A throttle may have run out since persist_look, so any throttle counts unless the disk is
     * late. */
    const bool is_disk_late = config_fsync(&e->control->config.live) == CONFIG_FSYNC_EVERYSEC &&
        is_disk_behind(e);
    return is_disk_late || atomic_load(&p->throttled_until_ns) == 0 ? WAIT_LOG : WAIT_BACKPRESSURE;
}

uint64_t
persist_ticket(const struct cmd *c)
{
    const struct shm_region *r = c->engine->region;
    uint64_t most = 0;
    for (unsigned i = 0; i < c->nkeys; i++) {
        /* acquire: the writer of any change that was seen had stored this before; pairs with the
         * store in shm_tx.c */
        uint64_t ticket = atomic_load_explicit(
            &r->locks[c->keys[i].shard].last_ticket, memory_order_acquire);
        most = ticket > most ? ticket : most;
    }
    /* the command has read all shards, or may have: the keys of a transaction or script do not
     * tell */
    if ((c->nkeys == 0 && (c->row->flags & (CMD_WRITE | CMD_READONLY))) ||
        (c->row->flags & (CMD_IN_TX | CMD_SEES_MORE)) || c->row->in_multi == IN_MULTI_EXEC)
        most = atomic_load(&r->header->ticket) - 1;
    return most;
}

void
persist_waited(struct cmd *c, uint64_t led)
{
    struct session *s = c->session;
    const struct engine *e = c->engine;
    if (led == 0 || (e->exec.led == led && shm_mode_role(e->region) == SHM_ROLE_PRIMARY))
        return;
    s->flags |= SESSION_CLOSE_NOW;
    s->end = SESSION_END_LOGGED;
}

void
persist_ask(struct engine *e)
{
    if (e->hooks.wake)
        e->hooks.wake(
            e->hooks.arg, e->control->first_slot[SHM_PROC_PERSISTER], SHM_PROC_WANTED_LOG);
}

void
persist_wake(struct engine *e)
{
    unsigned slot = e->control->first_slot[SHM_PROC_PERSISTER];
    /* the record is published already; pairs with the persister's fence between its store of this
     * word and its check of the rings */
    atomic_thread_fence(memory_order_seq_cst);
    if (atomic_load_explicit(&e->region->slots[slot].sleeping, memory_order_relaxed) &&
        atomic_exchange(&e->region->slots[slot].sleeping, 0) && e->hooks.wake)
        e->hooks.wake(e->hooks.arg, slot, SHM_PROC_WANTED_LOG);
}
