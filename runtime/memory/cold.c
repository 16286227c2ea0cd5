/* cold.c - see cold.h. */
#include "runtime/memory/cold.h"

#include "lib/base/clock.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/after_read.h"
#include "runtime/exec/own_write.h"
#include "runtime/long/long_read.h"
#include "runtime/memory/evict_rule.h"
#include "runtime/memory/reserve.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/refusals.h"
#include "runtime/server/usage.h"
#include "runtime/server/wait_event.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_dictionary.h"
#include "runtime/value/type_root.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"
#include "shm/tx/shm_mode.h"

#define SILENT_MS 5000 /* no write waits for a cooler that is silent so long */
/* when a limit has grown by this, the cooler's report is outdated */
#define FULLER (COLD_FULL / 32)
#define MEASURE_BYTES (32u << 10) /* that a writer stores between two checks of the limits */
#define LARGE_BYTES (64u << 10)   /* of a value that a writer packs only with memory to spare */
#define MOVED_FIELDS_MAX 256u     /* of a hash whose records are examined when it moves */
#define DRAWS_KEPT 64u            /* a value that is drawn twice within this many draws is busy */
#define PATIENCE_US 200u

/* This process's last check of the limits, for its writes. */
static struct {
    struct engine *engine;
    unsigned payer;      /* for which is_tight holds */
    uint64_t left_bytes; /* that may be stored until the next check */
    bool is_tight;
} writer;

struct cold_sh *
cold_shared(const struct control_sh *c)
{
    return part_shared(c, PART_cold);
}

bool
cold_is_asked(const struct control_sh *c)
{
    return config_value(&c->config.live, PARAM_COLD_COMPRESSION) != 0 || type_cold_is_forced();
}

bool
cold_is_on(const struct engine *e)
{
    return shm_upgrade_allows_cold(e->region) && cold_is_asked(e->control);
}

/* ---- limits ---- */

bool
cold_is_cache(const struct engine *e, unsigned db)
{
    const struct database_limit *own = database_limit_of(&e->exec.limits, db);
    const unsigned policy = own ? own->policy : (unsigned)config_number(e, PARAM_MAXMEMORY_POLICY);
    return evict_rule_takes_any_key(policy) && shm_mode_role(e->region) != SHM_ROLE_REPLICA;
}

unsigned
cold_limits(const struct engine *e)
{
    return COLD_LIMIT_DATABASES + e->exec.limits.n;
}

static unsigned
fullness_of(uint64_t used, uint64_t limit)
{
    if (limit == 0)
        return 0;
    return used / COLD_FULL < limit ? (unsigned)(used * COLD_FULL / limit) : COLD_FULL * COLD_FULL;
}

static unsigned
region_fullness(const struct shm_region *r, uint64_t more_bytes)
{
    const uint64_t spans = shm_headroom_region_spans(r), unused = shm_span_available(r);
    const uint64_t floor = shm_headroom_floor(r, SHM_RANK_CLIENT);
    const uint64_t taken = spans > unused ? spans - unused : 0;
    return fullness_of(taken + more_bytes / SHM_SPAN_BYTES, spans > floor ? spans - floor : 1);
}

unsigned
cold_fullness(const struct engine *e, unsigned limit, uint64_t more_bytes)
{
    xassert(limit < cold_limits(e));
    if (limit == COLD_LIMIT_REGION)
        return region_fullness(e->region, more_bytes);
    if (limit == COLD_LIMIT_MAXMEMORY)
        return fullness_of(usage_counted(e) + more_bytes, limit_bytes(e));
    const struct database_limit *own = &e->exec.limits.at[limit - COLD_LIMIT_DATABASES];
    return fullness_of(shm_account_live(e->region, own->db) + more_bytes, own->bytes);
}

/* Of the fullest limit that applies to the database. */
static unsigned
fullness_for(const struct engine *e, unsigned db, uint64_t more_bytes)
{
    unsigned most = 0;
    for (unsigned limit = 0; limit < cold_limits(e); limit++) {
        if (limit >= COLD_LIMIT_DATABASES &&
            e->exec.limits.at[limit - COLD_LIMIT_DATABASES].db != db)
            continue;
        const unsigned fullness = cold_fullness(e, limit, more_bytes);
        most = fullness > most ? fullness : most;
    }
    return most;
}

bool
cold_may_gain(const struct engine *e, unsigned limit, unsigned fullness)
{
    return fullness > atomic_load(&cold_shared(e->control)->limit[limit].exhausted) + FULLER;
}

/* False: the cooler cannot help. */
static bool
ask_cooler(const struct engine *e, unsigned limit)
{
    struct cold_sh *sh = cold_shared(e->control);
    if (!cold_is_asked(e->control) || !cold_may_gain(e, limit, cold_fullness(e, limit, 0)))
        return false;
    const int64_t now_ns = clock_ns();
    int64_t alive_ns = 0; /* a cooler that is yet to start gets its time from now on */
    if (!atomic_compare_exchange_strong(&sh->alive_ns, &alive_ns, now_ns) &&
        now_ns - alive_ns > SILENT_MS * 1000000LL)
        return false;
    atomic_store(&sh->limit[limit].asked_ns, now_ns);
    return true;
}

void
cold_withdraw_reports(const struct engine *e)
{
    for (unsigned i = 0; i < COLD_LIMITS; i++)
        atomic_store(&cold_shared(e->control)->limit[i].exhausted, 0);
}

bool
cold_holds_write(const struct engine *e, unsigned limit, int64_t waited_ms, bool is_new)
{
    /* below 0: the wall clock was set back */
    if (waited_ms < 0 || waited_ms > WAIT_COMPRESSION_LIMIT_MS || !ask_cooler(e, limit))
        return false;
    atomic_fetch_add(&cold_shared(e->control)->write_waits, is_new);
    return true;
}

/* ---- writes ---- */

/* A value that is built apart has no lock, so its dictionary could be retired meanwhile. */
static bool
wants_compression(const struct shm_tx *tx, size_t n)
{
    const struct engine *e = writer.engine;
    if (!e || tx != &e->tx || !cold_is_on(e))
        return false;
    if (tx->bare || type_cold_is_forced())
        return true;
    /* Packing takes each worker several times the value's size. The cooler takes that only once. */
    if (n > LARGE_BYTES && reserve_is_short(e->control))
        return false;
    if (writer.left_bytes < n || writer.payer != tx->payer) {
        writer.payer = tx->payer;
        writer.left_bytes = MEASURE_BYTES + n;
        writer.is_tight = fullness_for(e, tx->payer - shm_payer_of_db(0), 0) > COLD_TIGHT;
    }
    writer.left_bytes -= n;
    return writer.is_tight;
}

/* ---- reads ---- */

/* The note for after_read.h is this head, the key, and the field if there is one. */
struct warm_note {
    uint32_t key_len, is_field;
};

void
cold_after_read(struct cmd *c)
{
    char note[sizeof(struct warm_note) + 2 * (size_t)SHM_KEY_INLINE_MAX];
    const bool is_drawn = type_cold.news & TYPE_COLD_DRAWN, is_field = type_cold.drawn.is_field;
    type_cold.news &= ~(unsigned)TYPE_COLD_DRAWN;
    if (!is_drawn || c->tx->bare || c->engine->exec.applies || type_cold_is_forced() ||
        (c->row->flags & CMD_NO_TOUCH) || (c->session->flags & SESSION_NO_TOUCH) ||
        c->runs_others || (is_field && c->nkeys == 0))
        return;
    const struct resp_arg *hash = is_field ? &c->argv[c->keys[0].arg] : NULL;
    const size_t key_len = hash ? hash->len : type_cold.drawn.len;
    if (key_len > SHM_KEY_INLINE_MAX)
        return;
    char *end = mempcpy(
        note, &(struct warm_note){(uint32_t)key_len, is_field}, sizeof(struct warm_note));
    if (hash)
        end = mempcpy(end, hash->data, hash->len);
    end = mempcpy(end, type_cold.drawn.name, type_cold.drawn.len);
    after_read_note(c->engine, AFTER_READ_COLD, c->db, note, (size_t)(end - note));
}

void
cold_refuse(struct cmd *c, size_t mark)
{
    buf_truncate(c->out->buf, mark);
    if (type_cold_take_failure() == COLD_NO_MEMORY) {
        refusals_count(c->engine->region, REFUSAL_PROCESS);
        cmd_error(c, "OOM the process has no memory left to unpack a compressed value");
        return;
    }
    atomic_fetch_add(&cold_shared(c->engine->control)->errors, 1);
    cmd_error(c,
        "IOERR a compressed value is damaged in memory, so this command has changed nothing: "
        "delete its key, or write the value again");
}

static bool
is_hash_tree(const struct shm_entry_sh *e)
{
    return shm_entry_is(e, SHM_TYPE_HASH) && type_body(e) == TYPE_BODY_ROOT;
}

/* Moves *place from a hash to its field. */
static bool
find_field(
    struct shm_region *r, unsigned shard, const char *name, size_t n, struct shm_place *place)
{
    if (!is_hash_tree(place->entry))
        return false;
    const struct shm_tree fields = shm_tree_of_fields(
        r, shard, &type_root(r, place->entry)->members);
    return !fields.sh->keep &&
        shm_table_find(&fields, shm_table_field_position(r, name, n), name, n, place);
}

/* One draw says little: a scan, or even reads of all keys, would evict most of a full cache. Busy
 * values become plain and are drawn no more, so the next busiest ones then stand out. */
static bool
is_drawn_again(const struct shm_entry_sh *entry)
{
    static const struct shm_entry_sh *drawn[DRAWS_KEPT];
    static unsigned next;
    for (unsigned i = 0; i < DRAWS_KEPT; i++) {
        if (drawn[i] == entry) {
            drawn[i] = NULL;
            return true;
        }
    }
    drawn[next++ % DRAWS_KEPT] = entry;
    return false;
}

/* A cache evicts for a busy value. Any other database has the allowance. */
static bool
has_room_to_warm(const struct engine *e, unsigned db, const struct shm_entry_sh *entry, size_t n)
{
    _Atomic int64_t *allowance = &cold_shared(e->control)->allowance_bytes;
    const unsigned fullness = fullness_for(e, db, n);
    if (fullness <= COLD_TIGHT)
        return true;
    if (cold_is_cache(e, db)) {
        if (!is_drawn_again(entry))
            return false;
    } else {
        if (fullness >= COLD_FULL || atomic_load(allowance) < (int64_t)n)
            return false;
        atomic_fetch_sub(allowance, (int64_t)n);
    }
    atomic_fetch_add(&cold_shared(e->control)->warmed_bytes, n);
    return true;
}

static bool
make_plain(struct engine *e, unsigned db, unsigned shard, struct shm_place *place)
{
    struct string_view value;
    struct string_plan plan;
    if (!type_cold_is(place->entry))
        return false;
    type_string_view(&value, e->region, place->entry);
    if (!has_room_to_warm(e, db, place->entry, value.len))
        return false;
    type_string_plan_splice(&plan, &value, value.len, "", 0, shm_entry_klen(place->entry));
    shm_account_pay(&e->tx, shm_payer_of_db(db));
    const bool swapped = type_cold_swap(&e->tx, shard, place, &plan);
    if (e->tx.want == SHM_WANT_LIMIT && cold_is_cache(e, db))
        atomic_store(&cold_shared(e->control)->lacked_bytes, value.len);
    type_cold.news &= ~(unsigned)TYPE_COLD_DRAWN;
    return type_cold_take_failure() == COLD_UNPACKED && swapped;
}

void
cold_warm(struct engine *e, unsigned db, const char *note, size_t n)
{
    struct warm_note head;
    struct key_ref ref;
    struct cmd c;
    memcpy(&head, note, sizeof head);
    const char *key = note + sizeof head, *field = key + head.key_len;
    const uint64_t position = shm_table_position(e->region, key, head.key_len, e->cluster);
    const uint16_t shard = (uint16_t)shm_region_shard(e->region, position);
    if (!own_write_begin(&c, e, &shard, 1, 0))
        return;
    e->tx.urgent = false; /* it leaves the headroom alone */
    const bool found = keyspace_find_at(&c, db, position, key, head.key_len, &ref) &&
        !long_read_has(e, db, position, ref.place.entry) &&
        (!head.is_field ||
            find_field(e->region, shard, field, (size_t)(note + n - field), &ref.place));
    if (!found || !make_plain(e, db, shard, &ref.place))
        shm_tx_abort(&e->tx);
    else if (own_write_commit(&c))
        atomic_fetch_add(&cold_shared(e->control)->warmed, 1);
    e->tx.want = SHM_WANT_NOTHING; /* the reading command has finished, and lacked nothing */
}

/* ---- dictionaries ---- */

void
cold_collect(struct engine *e)
{
    struct cmd c;
    if (!type_dictionary_has_garbage(e->region) ||
        !own_write_begin(&c, e, NULL, OWN_WRITE_ALL, PATIENCE_US))
        return;
    type_dictionary_collect(&e->tx); /* a failure stands in tx.want */
    own_write_commit(&c);
}

struct used_dictionaries {
    const struct shm_region *region;
    uint32_t set;
};

static void
add_used_dictionary(void *arg, uint64_t position, struct shm_place *p)
{
    struct used_dictionaries *used = arg;
    (void)position;
    if (type_cold_is(p->entry))
        used->set |= type_dictionary_bit(type_cold_head(used->region, p->entry).dictionary);
}

/* The dictionaries that the key's records may use. */
static uint32_t
dictionaries_of_key(struct shm_region *r, struct key_ref *ref)
{
    struct used_dictionaries used = {.region = r};
    if (!is_hash_tree(ref->place.entry)) {
        add_used_dictionary(&used, ref->position, &ref->place);
        return used.set;
    }
    const struct shm_tree fields = shm_tree_of_fields(
        r, ref->shard, &type_root(r, ref->place.entry)->members);
    if (fields.sh->count > MOVED_FIELDS_MAX)
        return TYPE_DICTIONARY_ALL;
    for (uint64_t cursor = 0; shm_table_scan(&fields, &cursor, add_used_dictionary, &used);)
        ;
    return used.set;
}

/* The cooler retires only dictionaries that were not the current one when its pass began. */
static bool
has_older_dictionary(const struct shm_region *r)
{
    return shm_upgrade_allows_cold(r) &&
        (type_dictionary_set(r) & ~type_dictionary_bit(type_dictionary_current(r))) != 0;
}

static bool
cold_key_loaded(struct cmd *c, const struct key_ref *key)
{
    struct key_ref now;
    if (!c->tx->bare && has_older_dictionary(c->engine->region) &&
        keyspace_find_at(c, key->db, key->position, key->name, key->name_len, &now))
        atomic_fetch_or(
            &cold_shared(c->engine->control)->moved, dictionaries_of_key(c->engine->region, &now));
    return true;
}

/* A loader may have died while it trained. */
static bool
cold_db_flushed(struct engine *e, unsigned shard, unsigned db)
{
    if (shard == PART_ALL && db == PART_ALL)
        atomic_store(&cold_shared(e->control)->loader_trains, false);
    return true;
}

static bool
cold_dbs_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    (void)shard, (void)a, (void)b;
    atomic_store(&cold_shared(c->engine->control)->moved, TYPE_DICTIONARY_ALL);
    return true;
}

/* ---- the part ---- */

static void
cold_start(struct control_sh *c)
{
    memset(cold_shared(c), 0, sizeof(struct cold_sh));
}

static bool
cold_open(struct engine *e)
{
    writer.engine = e;
    type_cold.is_wanted = wants_compression;
    return true;
}

static void
cold_regular(struct engine *e)
{
    writer.left_bytes = 0; /* others may have filled the memory, or a limit has changed */
    if (!e->exec.busy)
        type_dictionary_forget(e->region);
}

static void
cold_close(struct engine *e)
{
    if (writer.engine == e)
        writer.engine = NULL;
}

const struct part part_cold = {.name = "cold",
    .shared = sizeof(struct cold_sh),
    .start = cold_start,
    .open = cold_open,
    .regular = cold_regular,
    .close = cold_close,
    .key_loaded = cold_key_loaded,
    .db_flushed = cold_db_flushed,
    .dbs_swapped = cold_dbs_swapped};
