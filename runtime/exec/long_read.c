/* long_read.c - see long_read.h. */
#include "runtime/exec/long_read.h"

#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/large.h"
#include "runtime/exec/exec_threshold.h"
#include "runtime/server/part.h"
#include "shm/shm_awaited.h"
#include "shm/shm_crash.h"
#include "shm/shm_proc.h"
#include "shm/shm_table.h"
#include "runtime/value/type_string.h"

#define STEPS EXEC_THRESHOLD(7u) /* small steps between two looks at the clock */
/* How long the locks are held if nobody sleeps for one. Who has not waited long enough to sleep
 * tries again each millisecond. */
#define MOST_NS EXEC_THRESHOLD(1000000)
#define REST_NS 1000   /* that others have them at least; the kernel makes some 50 us of it */
#define GIVE_WAY_MS 10 /* a writer tries again each millisecond */
#define SLOT_WORDS ((SHM_SLOTS_MAX + 63) / 64)

_Static_assert(SLOT_WORDS == 2, "long_read_any looks at two words");

#define NONE UINT32_MAX
#define CHANGED_KEPT (64u << 10)
#define FIRST_KEYS 64u
#define FURTHER_KEYS (LONG_READ_KEYS - FIRST_KEYS)
#define PREFIXES 8u
#define PREFIX_BYTES 32u /* of a longer one these count */
/* Keys that others create or delete while they have the locks. */
#define NOTES (1024u - FURTHER_KEYS)

/* How names begin. */
struct prefix {
    uint32_t len;
    char bytes[PREFIX_BYTES];
};

/* Class S, of each worker and the replicator: what it reads, or has read last. */
struct long_read_sh {
    /* C: when a writer last turned back because of it, or when it ended behind that; monotonic. 0:
     * none has. And from which key; 0: from the whole database. */
    _Atomic int64_t awaited_ms;
    _Atomic uint64_t awaited;
    uint32_t count;
    uint32_t written; /* the number of the key that it will write; NONE */
    struct prefix written_name;
    uint32_t names_of; /* the database of which it reads all keys' names; NONE */
    struct {
        uint64_t position;
        uint32_t db;
    } key[FIRST_KEYS];
    /* Positions of keys of names_of that were created or deleted since the locks were dropped. Each
     * writer holds its shard, and the reader takes them when it has all shards again. */
    _Atomic uint32_t noted;
    uint64_t note[NOTES];
    uint64_t further[FURTHER_KEYS]; /* positions of keys that do not fit above */
    /* It also reads the keys whose names begin so. */
    uint32_t prefixes;
    struct prefix prefix[PREFIXES];
};

static struct buf changed;                /* the same, since this process's command began */
static int64_t ends_ms = SHM_ENTRY_NEVER; /* the first that it reads expires then; wall clock */

struct shared {
    _Atomic uint64_t readers[SLOT_WORDS]; /* a bit for each slot whose process reads so */
    struct long_read_sh replicator;       /* what it reads: no worker, and there is one */
};

static struct long_read_sh *
read_by(const struct control_sh *c, unsigned slot)
{
    struct shared *all = part_shared(c, PART_long_read);
    return slot < c->workers ? part_of_worker(c, PART_long_read, slot) : &all->replicator;
}

static _Atomic uint64_t *
readers_of(const struct control_sh *c)
{
    struct shared *all = part_shared(c, PART_long_read);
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
inherit(struct engine *e)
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
        inherit(e);
    return true;
}

/* ---- others -----------------------------------------------------------------------------------
 * */

bool
long_read_runs(const struct control_sh *c, unsigned slot)
{
    return atomic_load(&readers_of(c)[slot / 64]) >> (slot % 64) & 1;
}

static uint64_t *
position_at(struct long_read_sh *l, unsigned i)
{
    return i < FIRST_KEYS ? &l->key[i].position : &l->further[i - FIRST_KEYS];
}

static unsigned
db_at(const struct long_read_sh *l, unsigned i)
{
    return l->key[i < FIRST_KEYS ? i : 0].db;
}

static bool
has_key(struct long_read_sh *l, unsigned db, uint64_t position)
{
    uint32_t n = l->count < LONG_READ_KEYS ? l->count : LONG_READ_KEYS;
    for (unsigned i = 0; i < n; i++)
        if (*position_at(l, i) == position && db_at(l, i) == db)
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

/* n: PREFIX_BYTES of a longer name are enough. */
static bool
begins(const char *name, size_t n, const struct prefix *p)
{
    return n >= p->len && memcmp(name, p->bytes, p->len) == 0;
}

/* Does it read this key for its name? */
static bool
has_name(const struct long_read_sh *l, unsigned db, const char *name, size_t n)
{
    uint32_t prefixes = l->prefixes < PREFIXES ? l->prefixes : PREFIXES;
    for (unsigned i = 0; i < prefixes && db_at(l, 0) == db; i++)
        if (begins(name, n, &l->prefix[i]))
            return true;
    return false;
}

static bool
has_any(const struct engine *e, struct long_read_sh *l, unsigned shard, unsigned db)
{
    uint32_t n = l->count < LONG_READ_KEYS ? l->count : LONG_READ_KEYS;
    if (l->names_of == db || (l->prefixes > 0 && db_at(l, 0) == db))
        return true;
    for (unsigned i = 0; i < n; i++)
        if (shm_region_shard(e->region, *position_at(l, i)) == shard && db_at(l, i) == db)
            return true;
    return false;
}

/* The next living process from this slot on that reads so, other than this one; SHM_SLOTS_MAX:
 * there is none. */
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
        struct long_read_sh *l = read_by(e->control, slot);
        if (has_key(l, db, position) || has_name(l, db, begin, n))
            return true;
    }
    return false;
}

static bool
turn_back(struct engine *e, struct long_read_sh *l, uint64_t position)
{
    atomic_store(&l->awaited, position);
    atomic_store(&l->awaited_ms, clock_ms());
    e->tx.want = SHM_WANT_LOCK;
    return true;
}

/* Is this key to stay as it is for l? Then who wants to change it turns back. */
static bool
refuses(struct engine *e, struct long_read_sh *l, unsigned db, uint64_t position, const char *name,
    size_t name_len)
{
    if (has_key(l, db, position))
        return turn_back(e, l, position);
    return has_name(l, db, name, name_len) && turn_back(e, l, 0);
}

bool
long_read_refuses(
    struct engine *e, unsigned db, uint64_t position, const char *name, size_t name_len)
{
    bool any = false;
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1))
        any |= refuses(e, read_by(e->control, slot), db, position, name, name_len);
    return any;
}

/* Two processes never have the same place. What is undone was noted in vain. */
static bool
note(struct long_read_sh *l, uint64_t position)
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
        struct long_read_sh *l = read_by(e->control, slot);
        if (l->names_of == db && !note(l, position))
            refuses = turn_back(e, l, position);
    }
    return !refuses;
}

bool
long_read_refuses_all(struct engine *e, unsigned shard, unsigned db)
{
    bool refuses = false;
    if (!long_read_any(e))
        return false;
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1))
        if (has_any(e, read_by(e->control, slot), shard, db))
            refuses = turn_back(e, read_by(e->control, slot), 0);
    return refuses;
}

/* ---- the long command ------------------------------------------------------------------------ */

bool
long_read_holds(const struct cmd *c, unsigned slot)
{
    bool holds = false;
    for (unsigned k = 0; k < c->nkeys && long_read_runs(c->engine->control, slot); k++)
        holds |= has_key(read_by(c->engine->control, slot), c->db, c->keys[k].position);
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

/* Others have the locks for a moment. This process waits for them as long as it takes, also at a
 * closed gate: who closed it waits for this command. Returns how long it has waited, in
 * nanoseconds. */
static int64_t
let_others(struct shm_tx *tx)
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
    /* A shard was switched off meanwhile, so its data are not to be looked at. The successor begins
     * the command anew, and replies so. */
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
    n = n < NOTES ? n : NOTES; /* somebody may have died between two steps of note() */
    buf_append(&changed, l->note, n * sizeof l->note[0]);
    atomic_store(&l->noted, 0);
}

/* region->rest: a loop that reads is at a point where nothing of it hangs on a lock. It keeps the
 * locks for as long as it last waited for them, so that it has half of the time. */
static void
rest(void *arg)
{
    struct engine *e = arg;
    struct exec_state *x = &e->exec;
    if (!e->tx.reading || x->long_steps-- > 0)
        return;
    x->long_steps = STEPS;
    int64_t held_ns = clock_ns() - x->long_since_ns;
    if (held_ns < x->long_without_ns || (held_ns < MOST_NS && !is_awaited(&e->tx)))
        return;
    x->long_without_ns = let_others(&e->tx);
    take_notes(read_by(e->control, e->slot));
    x->long_since_ns = clock_ns();
}

/* For large_defer. The command may have decided to keep its locks. */
static void
rest_if_allowed(void *region)
{
    shm_region_rest(region);
}

/* Is it about to read what a writer waits for, who has turned back because of l? That may be itself:
 * then it writes the key. */
static bool
is_ahead(const struct cmd *c, struct long_read_sh *l, unsigned written)
{
    uint64_t awaited = atomic_load(&l->awaited);
    if (awaited == 0 || (c->nkeys == 0 && l->names_of == c->db))
        return true;
    if (!has_key(l, c->db, awaited) || (written != NONE && c->keys[written].position == awaited))
        return false;
    for (unsigned k = 0; k < c->nkeys; k++)
        if (c->keys[k].position == awaited)
            return true;
    return false;
}

/* Would it come before a writer who waits for the end of another long command, or did so a moment
 * ago? Somebody who flushes waits for all. If writers waited for this process's last command, any
 * other would take the place of that note. */
static bool
gives_way(const struct cmd *c, unsigned written)
{
    const struct engine *e = c->engine;
    int64_t now_ms = clock_ms();
    if (e->exec.needs_more) /* it has begun, and runs again at once with more shards */
        return false;
    for (unsigned slot = 0; slot < e->region->nslots; slot++) {
        struct long_read_sh *l = read_by(e->control, slot);
        int64_t awaited_ms = atomic_load(&l->awaited_ms);
        bool runs = long_read_runs(e->control, slot) && !shm_proc_is_dead(e->region, slot);
        if (awaited_ms != 0 && (runs || now_ms - awaited_ms <= GIVE_WAY_MS) &&
            (slot == e->slot || is_ahead(c, l, written)))
            return true;
    }
    return false;
}

/* Nobody reads a key for long that another long command is to write. They come one after the other:
 * if both could begin, each might wait for the other's end. */
static bool
is_in_the_way(struct cmd *c, unsigned written)
{
    struct engine *e = c->engine;
    const struct cmd_key *key = written == NONE ? NULL : &c->keys[written];
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1)) {
        struct long_read_sh *l = read_by(e->control, slot);
        uint32_t other = l->written;
        if (written != NONE &&
            refuses(e, l, c->db, key->position, cmd_arg(c, (int)key->arg),
                cmd_arg_len(c, (int)key->arg)))
            return true;
        for (unsigned k = 0; k < c->nkeys && other < LONG_READ_KEYS; k++)
            if (*position_at(l, other) == c->keys[k].position && db_at(l, other) == c->db)
                return true;
    }
    return false;
}

/* Only a command by itself: parts of a transaction see one state of all keys, and change some. */
static bool
can_share(const struct cmd *c)
{
    const struct exec_state *x = &c->engine->exec;
    return x->reads_long && !x->long_reads && c->tx->reading && !c->inside && !c->runs_others &&
        c->nkeys <= LONG_READ_KEYS;
}

/* The marks keep a key whose time is over, but others do not see it any more. If a field has
 * expired and is still there, the entry does not tell when the next one does: it is outdated at
 * once. */
static void
note_end(struct cmd *c, unsigned k)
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

static void
mark_key(struct cmd *c, struct long_read_sh *l, unsigned k, unsigned written)
{
    note_end(c, k);
    if (k == written) {
        l->written = l->count;
        l->written_name = prefix_of(&c->argv[c->keys[k].arg]);
    }
    *position_at(l, l->count) = c->keys[k].position;
    if (l->count < FIRST_KEYS)
        l->key[l->count].db = c->db;
    xassert(db_at(l, l->count) == c->db); /* SELECT ends a block that only reads */
    l->count++;
}

/* From now on others look at the marks. */
static void
start(struct engine *e, struct long_read_sh *l)
{
    atomic_store(&l->awaited_ms, 0);
    atomic_store(&l->noted, 0);
    l->prefixes = 0;
    SHM_POINT();
    set_reader(e, true);
    SHM_POINT();
    e->exec.long_reads = true;
    e->exec.long_since_ns = clock_ns();
    e->exec.long_without_ns = 0;
    e->region->rest_arg = e;
    e->region->rest = rest;
    large_defer(rest_if_allowed, e->region);
}

static bool
begin(struct cmd *c, unsigned written)
{
    struct long_read_sh *l = read_by(c->engine->control, c->engine->slot);
    if (!can_share(c))
        return true;
    if (gives_way(c, written) || is_in_the_way(c, written)) {
        c->tx->want = SHM_WANT_LOCK;
        return false;
    }
    l->count = 0;
    l->written = NONE;
    l->names_of = c->nkeys == 0 ? c->db : NONE;
    for (unsigned k = 0; k < c->nkeys; k++)
        mark_key(c, l, k, written);
    start(c->engine, l);
    return true;
}

bool
long_read_begin(struct cmd *c)
{
    return begin(c, NONE);
}

bool
long_read_begin_storing(struct cmd *c, unsigned written)
{
    return begin(c, written);
}

/* ---- several commands ------------------------------------------------------------------------ */

static bool keeps_locks; /* the request has come to its first change, and may have to begin anew */

static void
request_end(struct engine *e, struct session *s)
{
    (void)e;
    (void)s;
    keeps_locks = false;
}

void
long_read_may_change(struct cmd *c)
{
    keeps_locks = true;
    c->session->returns = true;
}

/* Its keys are not known yet. But to begin would remove the note of who waited for this process's
 * last command, before gives_way has seen it. */
bool
long_read_block_gives_way(struct cmd *outer)
{
    const struct engine *e = outer->engine;
    if (!e->exec.reads_long || e->exec.applies || e->exec.needs_more)
        return false;
    int64_t awaited_ms = atomic_load(&read_by(e->control, e->slot)->awaited_ms);
    if (awaited_ms == 0 || clock_ms() - awaited_ms > GIVE_WAY_MS)
        return false;
    outer->tx->want = SHM_WANT_LOCK;
    return true;
}

bool
long_read_begin_block(struct cmd *outer)
{
    struct engine *e = outer->engine;
    struct long_read_sh *l = read_by(e->control, e->slot);
    /* a node of a cluster may lose slots meanwhile, and with them keys that are not marked yet */
    bool may_lose_keys = e->cluster && outer->nkeys == 0;
    if (!e->exec.reads_long || e->exec.applies || outer->inside || keeps_locks || may_lose_keys ||
        outer->session->watch) /* what it watches may not change before the end, either */
        return false;
    l->count = 0;
    l->written = l->names_of = NONE;
    start(e, l);
    return true;
}

static bool
begins_anew(struct cmd *c)
{
    if (!long_read_is_outdated(c->engine))
        return false;
    long_read_may_change(c);
    c->tx->want = SHM_WANT_LOCK;
    return true;
}

static bool
add(struct cmd *c, unsigned written)
{
    struct engine *e = c->engine;
    struct long_read_sh *l = read_by(e->control, e->slot);
    if (c->nkeys == 0 && !c->runs_others && (c->row->flags & CMD_READONLY))
        return false; /* it may look everywhere */
    bool looked = false, others_first = false;
    for (unsigned k = 0; k < c->nkeys; k++) {
        if (k != written && has_key(l, c->db, c->keys[k].position))
            continue;
        others_first = looked ? others_first : gives_way(c, written) || is_in_the_way(c, written);
        looked = true;
        bool nothing_done = l->count == 0 && !e->exec.in_script; /* so it can come again */
        c->tx->want = others_first && nothing_done ? SHM_WANT_LOCK : SHM_WANT_NOTHING;
        if (others_first || l->count == LONG_READ_KEYS)
            return false;
        mark_key(c, l, k, written);
    }
    return !looked || !begins_anew(c);
}

bool
long_read_add(struct cmd *c)
{
    return add(c, NONE);
}

bool
long_read_add_storing(struct cmd *c, unsigned written)
{
    return add(c, written);
}

/* Does another long command make a value for such a key? */
static bool
is_written(const struct engine *e, unsigned db, const struct prefix *p)
{
    for (unsigned slot = next_reader(e, 0); slot < SHM_SLOTS_MAX; slot = next_reader(e, slot + 1)) {
        const struct long_read_sh *l = read_by(e->control, slot);
        if (l->written < LONG_READ_KEYS && db_at(l, l->written) == db &&
            begins(l->written_name.bytes, l->written_name.len, p))
            return true;
    }
    return false;
}

/* Its answer is that of the moment in which it marks the last of them. */
bool
long_read_add_names(struct cmd *c, const struct resp_arg *prefix)
{
    struct engine *e = c->engine;
    struct long_read_sh *l = read_by(e->control, e->slot);
    const struct prefix p = prefix_of(prefix);
    if (!e->region->rest)
        return true;
    c->time_ms = clock_wall_ms(); /* before it is asked what has expired */
    if (begins_anew(c))
        return false;
    /* The value of another long command would be made in vain if a mark kept it out at its end. It waits for
     * locks. */
    if (l->prefixes == PREFIXES || is_written(e, c->db, &p))
        e->region->rest = NULL;
    else
        l->prefix[l->prefixes++] = p;
    return true;
}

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
    struct long_read_sh *l = read_by(e->control, e->slot);
    if (!e->exec.long_reads)
        return;
    if (atomic_load(&l->awaited_ms) != 0)
        atomic_store(&l->awaited_ms, clock_ms());
    e->region->rest = NULL;
    e->exec.long_reads = false;
    buf_clear(&changed, CHANGED_KEPT);
    ends_ms = SHM_ENTRY_NEVER;
    SHM_POINT();
    set_reader(e, false);
    SHM_POINT();
    large_defer_end();
}

const struct part part_long_read = {.name = "long_read",
    .shared = sizeof(struct shared),
    .each = sizeof(struct long_read_sh),
    .start = start_part,
    .open = open_part,
    .inherit = inherit,
    .request_end = request_end,
    .session_end = request_end};
