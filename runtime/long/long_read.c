/* long_read.c - see long_read.h. */
#include "runtime/long/long_read.h"

#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/large.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/long/exec_threshold.h"
#include "runtime/long/long_queue.h"
#include "runtime/exec/multi.h"
#include "runtime/server/part.h"
#include "shm/tx/shm_awaited.h"
#include "shm/shm_crash.h"
#include "shm/shm_proc.h"
#include "shm/index/shm_table.h"
#include "runtime/value/type_string.h"

#define STEPS EXEC_THRESHOLD(7u) /* small steps between two reads of the clock */
/* How long the locks are held if no process sleeps on one. A process that has not waited long
 * enough to sleep tries again each millisecond. */
#define MOST_NS EXEC_THRESHOLD(1000000)
#define REST_NS 1000 /* the shortest break; the kernel makes some 50 us of it */
#define SLOT_WORDS ((SHM_SLOTS_MAX + 63) / 64)

_Static_assert(SLOT_WORDS == 2, "long_read_any looks at two words");

#define CHANGED_KEPT (64u << 10)
#define PREFIXES 8u
#define PREFIX_BYTES 32u /* a longer prefix is cut */
#define NOTES 600u       /* keys that others create or delete while they have the locks */

/* A prefix of key names. */
struct prefix {
    uint32_t len;
    char bytes[PREFIX_BYTES];
};

/* Class S. The marks of a worker or the replicator, from its current or last long read. */
struct long_read_sh {
    uint32_t db;
    uint32_t count;
    uint64_t position[LONG_READ_KEYS];
    bool reads_names; /* of all keys of the database */
    /* Positions of keys that were created or deleted there since the locks were dropped. Each
     * writer holds its shard, and the reader takes them when it has all shards again. */
    _Atomic uint32_t noted;
    uint64_t note[NOTES];
    /* It also reads the keys with these prefixes. */
    uint32_t prefixes;
    struct prefix prefix[PREFIXES];
};

static struct buf changed; /* the noted positions since this process's command began */
static int64_t ends_ms = SHM_ENTRY_NEVER; /* the earliest expiry of what it reads; wall clock */

struct long_readers_sh {
    _Atomic uint64_t readers[SLOT_WORDS]; /* a bit for each slot whose process has marks */
    struct long_read_sh replicator;       /* it has no worker's piece, and there is only one */
};

static struct long_read_sh *
marks_of_slot(const struct control_sh *c, unsigned slot)
{
    struct long_readers_sh *all = part_shared(c, PART_long_read);
    return slot < c->workers ? part_of_worker(c, PART_long_read, slot) : &all->replicator;
}

static _Atomic uint64_t *
readers_of(const struct control_sh *c)
{
    struct long_readers_sh *all = part_shared(c, PART_long_read);
    return all->readers;
}

static void
set_reader(struct engine *e, bool reads)
{
    _Atomic uint64_t *word = &readers_of(e->control)[e->slot / 64];
    uint64_t bit = 1ull << (e->slot % 64);
    if (reads)
        atomic_fetch_or(word, bit);
    else
        atomic_fetch_and(word, ~bit);
}

/* The last owner of the slot may have died while it read. */
static void
inherit_marks(struct engine *e)
{
    set_reader(e, false);
}

/* All processes may have died, and the slot of an offload worker stays vacant until one is
 * needed. */
static void
start_part(struct control_sh *c)
{
    for (unsigned i = 0; i < SLOT_WORDS; i++)
        atomic_store(&readers_of(c)[i], 0);
}

static bool
open_part(struct engine *e)
{
    e->exec.long_readers = readers_of(e->control);
    if (e->slot >= e->control->workers)
        inherit_marks(e);
    return true;
}

/* ---- others -----------------------------------------------------------------------------------
 * */

bool
long_read_runs(const struct control_sh *c, unsigned slot)
{
    return atomic_load(&readers_of(c)[slot / 64]) >> (slot % 64) & 1;
}

static bool
has_key(const struct long_read_sh *l, unsigned db, uint64_t position)
{
    uint32_t n = l->count < LONG_READ_KEYS ? l->count : LONG_READ_KEYS;
    for (unsigned i = 0; i < n && l->db == db; i++)
        if (l->position[i] == position)
            return true;
    return false;
}

static struct prefix
prefix_of(const struct resp_arg *name)
{
    struct prefix p = {.len = name->len < PREFIX_BYTES ? (uint32_t)name->len : PREFIX_BYTES};
    memcpy(p.bytes, name->data, p.len);
    return p;
}

/* The first PREFIX_BYTES of a longer name are enough. */
static bool
has_prefix(const char *name, size_t n, const struct prefix *p)
{
    return n >= p->len && memcmp(name, p->bytes, p->len) == 0;
}

/* Does the key match a marked prefix? */
static bool
has_name(const struct long_read_sh *l, unsigned db, const char *name, size_t n)
{
    uint32_t prefixes = l->prefixes < PREFIXES ? l->prefixes : PREFIXES;
    for (unsigned i = 0; i < prefixes && l->db == db; i++)
        if (has_prefix(name, n, &l->prefix[i]))
            return true;
    return false;
}

static bool
has_marks_in(const struct engine *e, struct long_read_sh *l, unsigned shard, unsigned db)
{
    uint32_t n = l->count < LONG_READ_KEYS ? l->count : LONG_READ_KEYS;
    if (l->db != db)
        return false;
    if (l->reads_names || l->prefixes > 0)
        return true;
    for (unsigned i = 0; i < n; i++)
        if (shm_region_shard(e->region, l->position[i]) == shard)
            return true;
    return false;
}

/* Returns the next slot from this one on whose living process has marks, other than the caller's;
 * SHM_SLOTS_MAX: there is none. */
static unsigned
next_reader(const struct engine *e, unsigned slot)
{
    while (slot < SHM_SLOTS_MAX &&
        (slot == e->slot || !long_read_runs(e->control, slot) || shm_proc_is_dead(e->region, slot)))
        slot++;
    return slot;
}

bool
long_read_has(
    const struct engine *e, unsigned db, uint64_t position, const struct shm_entry_sh *entry)
{
    struct string_view name;
    char begin[PREFIX_BYTES];
    if (!long_read_any(e))
        return false;
    type_string_view_key(&name, e->region, entry);
    size_t n = name.len < sizeof begin ? name.len : sizeof begin;
    type_string_copy(&name, 0, begin, n);
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1)) {
        struct long_read_sh *l = marks_of_slot(e->control, slot);
        if (has_key(l, db, position) || has_name(l, db, begin, n))
            return true;
    }
    return false;
}

static void
refuse_writer(struct engine *e, uint64_t position)
{
    long_queue_note_mark(position);
    e->tx.want = SHM_WANT_LOCK;
}

bool
long_read_refuses(
    struct engine *e, unsigned db, uint64_t position, const char *name, size_t name_len)
{
    bool by_key = false, by_name = false;
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1)) {
        by_key |= has_key(marks_of_slot(e->control, slot), db, position);
        by_name |= has_name(marks_of_slot(e->control, slot), db, name, name_len);
    }
    if (by_key)
        refuse_writer(e, position);
    if (by_name)
        refuse_writer(e, LONG_QUEUE_PATTERNS);
    return by_key || by_name;
}

/* Two processes never get the same index. A note of an undone transaction is harmless. */
static bool
note_position(struct long_read_sh *l, uint64_t position)
{
    uint32_t i = atomic_fetch_add(&l->noted, 1);
    if (i >= NOTES) {
        atomic_fetch_sub(&l->noted, 1);
        return false;
    }
    l->note[i] = position;
    return true;
}

bool
long_read_note_name(struct engine *e, unsigned db, uint64_t position)
{
    bool refuses = false;
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1)) {
        struct long_read_sh *l = marks_of_slot(e->control, slot);
        refuses |= l->reads_names && l->db == db && !note_position(l, position);
    }
    if (refuses)
        refuse_writer(e, LONG_QUEUE_PATTERNS);
    return !refuses;
}

void
long_read_await_all(struct engine *e)
{
    long_queue_note_all_marks();
    e->tx.want = SHM_WANT_LOCK;
}

bool
long_read_refuses_all(struct engine *e, unsigned shard, unsigned db)
{
    bool refuses = false;
    if (!long_read_any(e))
        return false;
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1))
        refuses |= has_marks_in(e, marks_of_slot(e->control, slot), shard, db);
    if (refuses)
        long_read_await_all(e);
    return refuses;
}

/* ---- the long command ------------------------------------------------------------------------ */

bool
long_read_holds(const struct cmd *c, unsigned slot)
{
    bool holds = false;
    for (unsigned k = 0; k < c->nkeys && long_read_runs(c->engine->control, slot); k++)
        holds |= has_key(marks_of_slot(c->engine->control, slot), c->db, c->keys[k].position);
    return holds;
}

static bool
is_awaited(const struct shm_tx *tx)
{
    for (unsigned i = 0; i < tx->nlocked; i++)
        if (shm_lock_is_awaited(tx->region, tx->locked[i]))
            return true;
    return false;
}

/* Releases the locks for a moment. It waits for them as long as it takes, even at a closed gate,
 * because the process that closed it waits for this command. Returns how long it has waited, in
 * nanoseconds. */
static int64_t
release_locks_briefly(struct shm_tx *tx)
{
    uint16_t ids[SHM_SHARDS_MAX];
    const unsigned n = tx->nlocked;
    const enum shm_want want = tx->want;
    const enum shm_tx_gate gate = tx->gate;
    const uint32_t sum_us = tx->patience_sum_us;
    memcpy(ids, tx->locked, n * sizeof ids[0]);
    shm_tx_leave_read(tx);
    SHM_POINT();
    large_free_deferred();
    const int64_t since_ns = clock_ns();
    nanosleep(&(struct timespec){.tv_nsec = REST_NS}, NULL);
    tx->gate = SHM_TX_INSIDE;
    tx->patience_sum_us = SHM_LOCK_PATIENT;
    shm_tx_enter_read(tx, ids, n);
    /* This fails if a shard was switched off meanwhile, so that its data must not be read. The
     * successor runs the command again, and replies the error. */
    xassert(tx->want == SHM_WANT_NOTHING);
    tx->gate = gate;
    tx->patience_sum_us = sum_us;
    tx->want = want;
    return clock_ns() - since_ns;
}

static void
take_notes(struct long_read_sh *l)
{
    uint32_t n = atomic_load(&l->noted);
    n = n < NOTES ? n : NOTES; /* a writer may have died between two steps of note_position */
    buf_append(&changed, l->note, n * sizeof l->note[0]);
    atomic_store(&l->noted, 0);
}

/* region->rest: a reading loop has reached a point at which it may release the locks. It keeps the
 * locks for as long as it last waited for them, so that it has half of the time. */
static void
pause_if_due(void *arg)
{
    struct engine *e = arg;
    struct exec_state *x = &e->exec;
    if (!e->tx.reading || x->long_steps-- > 0)
        return;
    x->long_steps = STEPS;
    int64_t held_ns = clock_ns() - x->long_since_ns;
    if (held_ns < x->long_without_ns || (held_ns < MOST_NS && !is_awaited(&e->tx)))
        return;
    x->long_without_ns = release_locks_briefly(&e->tx);
    take_notes(marks_of_slot(e->control, e->slot));
    x->long_since_ns = clock_ns();
}

/* For large_defer. The command may have decided to keep its locks. */
static void
rest_if_allowed(void *region)
{
    shm_region_rest(region);
}

/* Only a single command may: the commands of a transaction see one state of all keys, and change
 * some. */
static bool
can_release_locks(const struct cmd *c)
{
    const struct exec_state *x = &c->engine->exec;
    return x->reads_long && !x->long_reads && c->tx->reading && !c->inside && !c->runs_others &&
        c->nkeys <= LONG_READ_KEYS;
}

/* Lowers ends_ms to the key's next expiry. A mark keeps an expired key in memory, but other clients
 * no longer see it. If an expired field is still there, the entry does not show when the next one
 * expires, so the read is outdated at once. */
static void
note_expiry(struct cmd *c, unsigned k)
{
    struct shm_place place;
    const struct cmd_key *key = &c->keys[k];
    const struct resp_arg *name = &c->argv[key->arg];
    struct shm_tree t = shm_tree_of_db(c->engine->region, key->shard, c->db);
    if (!shm_table_find(&t, key->position, name->data, name->len, &place))
        return;
    int64_t own_ms = shm_entry_expiry(place.entry), end_ms = shm_entry_earliest(place.entry);
    bool is_over = cmd_now(c) > own_ms && own_ms >= 0;
    if (!is_over && end_ms >= 0 && end_ms < ends_ms)
        ends_ms = end_ms;
}

/* Clears and returns the process's marks. Other processes ignore them until show_marks. */
static struct long_read_sh *
new_marks(const struct cmd *c)
{
    struct long_read_sh *l = marks_of_slot(c->engine->control, c->engine->slot);
    l->db = c->db;
    l->count = l->prefixes = 0;
    l->reads_names = false;
    atomic_store(&l->noted, 0);
    ends_ms = SHM_ENTRY_NEVER;
    return l;
}

/* False: there are too many. */
static bool
mark_keys(struct cmd *c, struct long_read_sh *l)
{
    for (unsigned k = 0; k < c->nkeys; k++) {
        if (has_key(l, c->db, c->keys[k].position))
            continue;
        if (l->count == LONG_READ_KEYS)
            return false;
        note_expiry(c, k);
        l->position[l->count++] = c->keys[k].position;
    }
    return true;
}

/* From now on other processes respect the marks. */
static void
show_marks(struct engine *e)
{
    long_queue_share(e);
    SHM_POINT();
    set_reader(e, true);
    SHM_POINT();
    e->exec.long_reads = true;
    e->exec.long_since_ns = clock_ns();
    e->exec.long_without_ns = 0;
    e->region->rest_arg = e;
    e->region->rest = pause_if_due;
    large_defer(rest_if_allowed, e->region);
}

/* False: an older request comes first (tx->want). */
static bool
has_turn(struct cmd *c)
{
    if (long_queue_has_turn(c))
        return true;
    c->tx->want = SHM_WANT_LOCK;
    return false;
}

/* Would a mark keep c from storing its value under key k? Then c gives up now, not after the work.
 * A younger command may have one: the replicator does not queue behind it. */
static bool
is_kept_out(struct cmd *c, unsigned k)
{
    const struct resp_arg *name = &c->argv[c->keys[k].arg];
    return long_read_refuses(c->engine, c->db, c->keys[k].position, name->data, name->len);
}

static bool
begin_single_command(struct cmd *c, bool stores)
{
    if (!can_release_locks(c) || !long_queue_join(c, stores))
        return true; /* it keeps the locks */
    if (c->nkeys == 0)
        long_queue_add_patterns(c);
    if (!has_turn(c))
        return false;
    struct long_read_sh *l = new_marks(c);
    l->reads_names = c->nkeys == 0;
    bool fit = mark_keys(c, l);
    xassert(fit);
    show_marks(c->engine);
    return true;
}

bool
long_read_begin(struct cmd *c)
{
    return begin_single_command(c, false);
}

bool
long_read_begin_storing(struct cmd *c, unsigned written)
{
    if (is_kept_out(c, written))
        return false;
    if (!begin_single_command(c, true))
        return false;
    if (!c->engine->exec
             .long_reads) /* it had no memory for a ticket, and cannot do without marks */
        c->tx->want = SHM_WANT_HEAP;
    return c->engine->exec.long_reads;
}

/* The command's answer is the state at the moment at which it marks its last prefix. */
bool
long_read_add_names(struct cmd *c, const struct resp_arg *prefix)
{
    struct engine *e = c->engine;
    struct long_read_sh *l = marks_of_slot(e->control, e->slot);
    if (c->inside && e->exec.long_reads) {
        long_read_retry_locked(c);
        return false;
    }
    if (!e->region->rest)
        return true;
    c->time_ms = cmd_read_clock(c->engine); /* before the check for expired keys */
    if (long_read_is_outdated(e)) {
        c->tx->want = SHM_WANT_LOCK;
        return false;
    }
    long_queue_add_patterns(c);
    if (!has_turn(c))
        return false;
    if (l->prefixes == PREFIXES)
        e->region->rest = NULL;
    else
        l->prefix[l->prefixes++] = prefix_of(prefix);
    return true;
}

/* ---- several commands ------------------------------------------------------------------------ */

static bool keeps_locks; /* the request has tried with marks in vain */

static void
forget_locked_retry(struct engine *e, struct session *s)
{
    (void)e;
    (void)s;
    keeps_locks = false;
}

void
long_read_retry_locked(struct cmd *c)
{
    keeps_locks = true;
    c->session->returns = true;
    c->tx->want = SHM_WANT_LOCK;
}

bool
long_read_suits_block(const struct cmd *outer)
{
    const struct exec_state *x = &outer->engine->exec;
    return x->reads_long && !x->applies && !x->needs_more && !outer->inside && !outer->tx->active &&
        !keeps_locks &&
        !outer->session->watch; /* its watched keys must not change before the end either */
}

/* Does the command use no keys but those in c->keys? SORT finds out later (long_read_add_names). */
static bool
names_its_keys(const struct cmd *c)
{
    return c->nkeys > 0 ? !(c->row->acl & ACL_SCRIPTING) : (c->row->flags & CMD_REPLIES_ONLY) != 0;
}

/* False: the transaction has to keep its locks. */
static bool
mark_queued_keys(struct cmd *exec, struct long_read_sh *l)
{
    const struct multi *m = exec->session->multi;
    for (const struct multi_command *q = m->command; q < m->command + m->count; q++) {
        struct cmd c = cmd_of(exec->engine, exec->session, q->row, q->argc, q->argv, NULL);
        c.time_ms = exec->time_ms;
        if (!exec_find_keys(&c, 0) || !names_its_keys(&c) || !mark_keys(&c, l))
            return false;
    }
    return true;
}

bool
long_read_begin_block(struct cmd *outer)
{
    bool is_exec = outer->row->in_multi == IN_MULTI_EXEC;
    struct long_read_sh *l = new_marks(outer);
    outer->time_ms = cmd_read_clock(outer->engine);
    bool marked = is_exec ? mark_queued_keys(outer, l) : mark_keys(outer, l);
    bool locks_later = is_exec && (outer->session->multi->any & CMD_WRITE);
    if (!marked || !long_queue_join(outer, is_exec) || !has_turn(outer) ||
        (locks_later && !long_queue_take_turn(outer->engine))) {
        outer->time_ms = 0; /* it takes its locks again, and reads the clock then */
        return false;
    }
    show_marks(outer->engine);
    return true;
}

bool
long_read_covers(const struct cmd *c)
{
    const struct long_read_sh *l = marks_of_slot(c->engine->control, c->engine->slot);
    for (unsigned k = 0; k < c->nkeys; k++)
        if (!has_key(l, c->db, c->keys[k].position))
            return false;
    return names_its_keys(c);
}

/* ---- the end --------------------------------------------------------------------------------- */

bool
long_read_is_outdated(const struct engine *e)
{
    return e->exec.long_reads && clock_wall_ms() >= ends_ms;
}

const struct buf *
long_read_changed(struct engine *e)
{
    e->region->rest = NULL;
    return &changed;
}

void
long_read_end(struct engine *e)
{
    if (!e->exec.long_reads)
        return;
    e->region->rest = NULL;
    e->exec.long_reads = false;
    buf_clear(&changed, CHANGED_KEPT);
    SHM_POINT();
    set_reader(e, false);
    SHM_POINT();
    large_defer_end();
}

const struct part part_long_read = {.name = "long_read",
    .shared = sizeof(struct long_readers_sh),
    .each = sizeof(struct long_read_sh),
    .start = start_part,
    .open = open_part,
    .inherit = inherit_marks,
    .request_end = forget_locked_retry,
    .session_end = forget_locked_retry};
