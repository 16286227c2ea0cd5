/* keyspace.c - looks up, adds, replaces and deletes keys (see keyspace.h).
 *
 * Only this file maintains the counts that depend on keys: each database's number of keys with an
 * expiry and the sum of these expiries (INFO's avg_ttl), the count per key slot (in a cluster), and
 * each segment's earliest expiry.
 *
 * A reading command may run on private copies of its keys' entries instead of under the locks
 * (cmd->copy, made by exec_copy.c): then the lookup answers from these, and no lock is held.
 *
 * Process: workers, housekeeper (expire.c). Locks: needs the key's shard. Crash: all changes are the transaction's.
 */
#include "runtime/exec/keyspace.h"

#include "lib/base/apart.h"
#include "runtime/exec/change_events.h"
#include "runtime/watch/interest.h"
#include "runtime/exec/after_read.h"
#include "runtime/exec/ttl_rule.h"
#include "runtime/long/long_read.h"
#include "runtime/watch/serve.h"
#include "runtime/watch/watch_mark.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/index/shm_timed.h"
#include "shm/shm_upgrade.h"
#include "runtime/value/type_hash_timed.h"
#include "runtime/value/type_keep.h"
#include "runtime/value/type_value.h"

/* ---- lookup ---------------------------------------------------------------------------------- */

static void
ref_init(struct cmd *c, struct key_ref *ref, unsigned db, uint64_t position, unsigned shard,
    const char *key, size_t klen)
{
    ref->position = position;
    ref->shard = (uint16_t)shard;
    ref->db = db;
    ref->name = key;
    ref->name_len = klen;
    ref->place = (struct shm_place){0};
    ref->tree = shm_tree_of_db(c->engine->region, shard, db);
}

void
keyspace_name(struct cmd *c, unsigned k, struct key_ref *ref)
{
    const struct resp_arg *a = &c->argv[c->keys[k].arg];
    ref_init(c, ref, c->db, c->keys[k].position, c->keys[k].shard, a->data, a->len);
}

/* Does this server decide what expires? Not while it loads data, or applies another server's
 * changes, which include the expiries. */
static bool
decides_expiry(const struct cmd *c)
{
    return !c->tx->bare && !c->engine->exec.applies && !cmd_fills(c);
}

static bool
is_expired(struct cmd *c, const struct shm_entry_sh *e)
{
    return (e->flags & SHM_ENTRY_EXPIRES) && decides_expiry(c) && cmd_now(c) > shm_entry_expiry(e);
}

/* Marks *ref as missing, remembers the key for a keymiss event, and returns false. */
static bool
note_absent(struct cmd *c, struct key_ref *ref)
{
    struct exec_state *x = &c->engine->exec;
    ref->place.entry = NULL;
    if (__builtin_expect(x->events & KEYSPACE_MISS, 0)) {
        x->missed = ref->name;
        x->missed_len = ref->name_len;
        x->missed_db = ref->db;
    }
    return false;
}

/* Deletes the expired key in ref->place, and logs that. */
static APART bool
delete_expired(struct cmd *c, struct key_ref *ref)
{
    if (change_events_are_on(c->engine))
        parts_key_expires(c, ref);
    if (!keyspace_delete(c, ref))
        return false;
    keyspace_log_delete(c, ref->db, ref->name, ref->name_len);
    keyspace_changed(c, ref, KEYSPACE_EXPIRED, "expired", 0);
    c->engine->exec.expired++;
    return true;
}

/* Nothing expires by itself in a replay. So the log must delete an expired key before a writing
 * command that reads it, such as SUNIONSTORE. A replica leaves that to its primary. */
static bool
must_log_expiry(const struct cmd *c)
{
    return c->tx->active && (c->row->flags & CMD_WRITE) && !c->reads_only &&
        !c->engine->exec.follows;
}

/* Finds the key in the region, and hides an expired one. A writing command deletes that at once,
 * and other commands after they have run. */
static bool
find_live(struct cmd *c, struct key_ref *ref)
{
    if (!shm_table_find(&ref->tree, ref->position, ref->name, ref->name_len, &ref->place))
        return note_absent(c, ref);
    if (!is_expired(c, ref->place.entry))
        return true;
    if (must_log_expiry(c))
        (void)delete_expired(c, ref); /* a failure stands in tx->want */
    else
        after_read_note(c->engine, AFTER_READ_EXPIRED, ref->db, ref->name, ref->name_len);
    return note_absent(c, ref);
}

/* The same for key number k of the command, whose entry may have been copied. */
static bool
find_numbered(struct cmd *c, unsigned k, struct key_ref *ref)
{
    keyspace_name(c, k, ref);
    switch (c->copy) {
    case CMD_COPY_NONE:
        return find_live(c, ref);
    case CMD_COPY_ABSENT:
        break;
    case CMD_COPY_ENTRY:
        ref->place.entry = (struct shm_entry_sh *)(void *)c->engine->read_block;
        break;
    case CMD_COPY_SEVERAL:
        ref->place.entry = c->engine->copies[k];
        break;
    }
    return ref->place.entry || note_absent(c, ref);
}

static void
touch_access_clock(struct cmd *c, const struct key_ref *ref)
{
    _Atomic uint16_t *clock = ref->place.clock;
    struct shm_clock *now = exec_clock(&c->engine->exec, ref->db);
    if (clock && atomic_load_explicit(clock, memory_order_relaxed) != now->now &&
        !(c->session->flags & SESSION_NO_TOUCH))
        shm_clock_store(now, clock);
}

static void
count_miss(struct engine *e)
{
    struct exec_state *x = &e->exec;
    x->misses++;
    if (__builtin_expect(!(x->events & KEYSPACE_MISS), 1))
        return;
    if (e->tx.active)
        events_publish(e, x->missed_db, x->missed, x->missed_len, "keymiss");
    else
        after_read_note(e, AFTER_READ_MISSED, x->missed_db, x->missed, x->missed_len);
}

bool
keyspace_count(struct cmd *c, bool found)
{
    if (found)
        c->engine->exec.hits++;
    /* else a long command has the key, and this one runs again */
    else if (c->tx->want != SHM_WANT_LOCK)
        count_miss(c->engine);
    return found;
}

bool
keyspace_read(struct cmd *c, unsigned k, struct key_ref *ref)
{
    if (!keyspace_count(c, find_numbered(c, k, ref)))
        return false;
    touch_access_clock(c, ref);
    return true;
}

bool
keyspace_peek(struct cmd *c, unsigned k, struct key_ref *ref)
{
    return find_numbered(c, k, ref);
}

/* The common end of lookups for writing; ref is initialised. The key's database pays for the
 * changes that follow (shm_account.h). */
static bool
find_for_write(struct cmd *c, struct key_ref *ref)
{
    const struct shm_ahead *ahead = shm_tx_moved_nothing(c->tx) ? c->ahead : NULL;
    shm_account_pay(c->tx, shm_payer_of_db(ref->db));
    if (long_read_any(c->engine) &&
        long_read_refuses(c->engine, ref->db, ref->position, ref->name, ref->name_len)) {
        ref->place.entry = NULL;
        return false;
    }
    if (!shm_ahead_find(&ref->tree, ref->position, ref->name, ref->name_len, ahead, &ref->place))
        return note_absent(c, ref);
    if (__builtin_expect(is_expired(c, ref->place.entry), 0)) {
        (void)delete_expired(c, ref); /* a failure stands in tx->want */
        return note_absent(c, ref);
    }
    if (!type_keep_before_change(c->tx, &ref->tree, ref->position, ref->place.entry)) {
        ref->place.entry = NULL; /* likewise */
        return false;
    }
    touch_access_clock(c, ref);
    return true;
}

bool
keyspace_write(struct cmd *c, unsigned k, struct key_ref *ref)
{
    keyspace_name(c, k, ref);
    if (__builtin_expect(c->engine->exec.stores != NULL, 0) && !c->tx->active)
        return find_live(c, ref); /* the transaction is yet to come (stored.h) */
    return find_for_write(c, ref);
}

bool
keyspace_find(
    struct cmd *c, unsigned db, const char *key, size_t klen, bool for_write, struct key_ref *ref)
{
    uint64_t position = shm_table_position(c->engine->region, key, klen, c->engine->cluster);
    ref_init(c, ref, db, position, shm_region_shard(c->engine->region, position), key, klen);
    return for_write ? find_for_write(c, ref) : find_live(c, ref);
}

bool
keyspace_find_at(struct cmd *c, unsigned db, uint64_t position, const char *key, size_t klen,
    struct key_ref *ref)
{
    ref_init(c, ref, db, position, shm_region_shard(c->engine->region, position), key, klen);
    return shm_table_find(&ref->tree, position, key, klen, &ref->place);
}

/* ---- lookup by position, for observers ------------------------------------------------------- */

struct position_lookup {
    struct cmd *cmd;
    enum keyspace_there there;
    unsigned type;
};

static void
note_key_state(void *arg, uint64_t position, struct shm_place *p)
{
    struct position_lookup *at = arg;
    (void)position;
    at->there = is_expired(at->cmd, p->entry) ? KEYSPACE_STALE : KEYSPACE_THERE;
    at->type = shm_entry_type(p->entry);
}

enum keyspace_there
keyspace_at(struct cmd *c, unsigned shard, unsigned db, uint64_t position, unsigned *type)
{
    struct position_lookup at = {.cmd = c};
    struct shm_tree t = shm_tree_of_db(c->engine->region, shard, db);
    shm_table_scan_at(&t, position, note_key_state, &at);
    *type = at.type;
    return at.there;
}

bool
keyspace_type_ok(struct cmd *c, const struct key_ref *ref, unsigned type)
{
    if (ref->place.entry == NULL || shm_entry_is(ref->place.entry, type))
        return true;
    cmd_error_wrongtype(c);
    return false;
}

/* ---- accounting ------------------------------------------------------------------------------------------ */

static struct shm_dbroot_sh *
dbroot(const struct cmd *c, const struct key_ref *ref)
{
    return shm_region_dbroot(c->engine->region, ref->shard, ref->db);
}

/* Updates the counts when a key's expiry changes from `from` to `to` (-1: none). */
static bool
account_expiry(struct cmd *c, const struct key_ref *ref, int64_t from, int64_t to)
{
    struct shm_dbroot_sh *root = dbroot(c, ref);
    uint32_t count = root->expires - (from != -1) + (to != -1);
    uint64_t sum = root->expiry_sum - (from != -1 ? (uint64_t)from : 0) +
        (to != -1 ? (uint64_t)to : 0);
    if (count != root->expires && !shm_tx_set32(c->tx, &root->expires, count))
        return false;
    return sum == root->expiry_sum || shm_tx_set64(c->tx, &root->expiry_sum, sum);
}

static inline uint64_t
timed_share(const struct shm_entry_sh *e)
{
    return shm_timed_share(e, shm_entry_due(e));
}

/* Updates a key's share in the counts of keys whose members expire (shm_timed.h). */
static inline bool
account_timed(struct cmd *c, const struct key_ref *ref, uint64_t from, uint64_t to)
{
    if (__builtin_expect(from == to, 1))
        return true;
    const struct shm_region *r = c->engine->region;
    return shm_timed_set(
        c->tx, ref->shard, ref->db, shm_timed_word(r, ref->shard, ref->db) - from + to);
}

/* An entry enters (+1) or leaves (-1) the key's database, which counts its arrays. */
static inline bool
account_array(struct cmd *c, const struct key_ref *ref, const struct shm_entry_sh *e, int change)
{
    if (__builtin_expect(shm_entry_type(e) != SHM_TYPE_ARRAY, 1))
        return true;
    uint32_t *count = &dbroot(c, ref)->arrays;
    shm_upgrade_allow_arrays(c->engine->region);
    return shm_tx_set32(c->tx, count, *count + (uint32_t)change);
}

/* Adds `change` (+1 or -1) to the count of the key's slot. */
static bool
account_keyslot(struct cmd *c, const struct key_ref *ref, int change)
{
    if (!keyspace_counts_slots(c, ref->db))
        return true;
    uint32_t *count = &c->engine->region->keyslots[shm_table_keyslot(ref->position)];
    return shm_tx_set32(c->tx, count, *count + (uint32_t)change);
}

/* If a replica's own client sets an expiry, the replica must delete the key itself, because its
 * primary does not know of it. */
static unsigned
local_expiry_flag(const struct cmd *c, int64_t when_ms)
{
    const struct engine *e = c->engine;
    if (__builtin_expect(!e->exec.follows, 1) || when_ms == -1 || e->exec.applies || c->tx->bare)
        return 0;
    if (!atomic_load_explicit(&e->control->expires_own, memory_order_relaxed))
        atomic_store(&e->control->expires_own, 1);
    return SHM_ENTRY_OWN;
}

static bool
note_expiry(struct cmd *c, struct key_ref *ref, int64_t when_ms)
{
    struct shm_due_sh *due = c->engine->region->due;
    if (when_ms == -1)
        return true;
    /* The sweep skips a database in which nothing expires, so it may not know the segment's time. */
    if (due && ref->place.segment->min_expiry <= when_ms)
        shm_table_lower_due(&due[ref->shard], when_ms);
    return shm_table_note_expiry(c->tx, &ref->place, when_ms);
}

/* ---- building and changing ------------------------------------------------------------------------------- */

static uint32_t
birth_now(const struct cmd *c)
{
    return (uint32_t)atomic_load_explicit(
        &c->engine->region->header->snapshot_epoch, memory_order_relaxed);
}

static shm_off
build_block(struct cmd *c, const struct key_ref *ref, unsigned type, unsigned encoding,
    unsigned flags, const char *key, size_t klen, size_t vlen, int64_t expiry_ms, char **value)
{
    shm_off block = shm_alloc_entry(
        c->tx, ref->shard, shm_entry_size_for(klen, vlen, expiry_ms != -1));
    if (block != 0)
        *value = shm_entry_build(shm_at(c->engine->region, block), type, encoding, flags,
            birth_now(c), key, klen, vlen, expiry_ms);
    return block;
}

shm_off
keyspace_build(struct cmd *c, const struct key_ref *ref, unsigned type, unsigned encoding,
    size_t vlen, int64_t expiry_ms, char **value)
{
    unsigned flags = local_expiry_flag(c, expiry_ms);
    if (type_hash_encoding_is_timed(type, encoding)) {
        flags |= SHM_ENTRY_MEMBER_TTL;
        if (type == SHM_TYPE_SET)
            shm_upgrade_allow_timed_sets(c->engine->region);
    }
    if (ref->name_len <= SHM_KEY_INLINE_MAX)
        return build_block(
            c, ref, type, encoding, flags, ref->name, ref->name_len, vlen, expiry_ms, value);
    struct shm_blob_sh blob;
    if (!shm_blob_create(c->tx, ref->shard, &blob, ref->name, ref->name_len))
        return 0;
    return build_block(c, ref, type, encoding, flags | SHM_ENTRY_KEYBLOB, (const char *)&blob,
        sizeof blob, vlen, expiry_ms, value);
}

static bool
is_followed(const struct cmd *c, const struct key_ref *ref)
{
    return __builtin_expect(c->engine->exec.events & EVENTS_FOLLOWED, 0) ||
        keyspace_may_be_indexed(c, ref);
}

/* The tree of function libraries is no database. */
static bool
is_in_database(const struct cmd *c, const struct key_ref *ref)
{
    return ref->db < c->engine->region->databases;
}

/* Notifies the parts that the key is about to lose its value. */
static bool
notify_value_leaves(struct cmd *c, const struct key_ref *ref)
{
    return !is_followed(c, ref) || !is_in_database(c, ref) ||
        parts_key_changed(c, ref, ref->place.entry);
}

static bool
insert_entry(struct cmd *c, struct key_ref *ref, shm_off entry)
{
    int64_t expiry = shm_entry_expiry(shm_at(c->engine->region, entry));
    if (long_read_any(c->engine) && !long_read_note_name(c->engine, ref->db, ref->position))
        return false;
    if (!shm_table_insert(c->tx, &ref->tree, ref->position, entry, &ref->place))
        return false;
    atomic_store_explicit(ref->place.clock, shm_clock_first(exec_clock(&c->engine->exec, ref->db)),
        memory_order_relaxed);
    keyspace_event(c, ref, KEYSPACE_NEW, "new");
    return account_keyslot(c, ref, 1) && (expiry == -1 || account_expiry(c, ref, -1, expiry)) &&
        note_expiry(c, ref, shm_entry_earliest(ref->place.entry)) &&
        account_timed(c, ref, 0, timed_share(ref->place.entry)) &&
        account_array(c, ref, ref->place.entry, 1);
}

/* Replaces the present entry. The caller frees the old one. */
static bool
replace_entry(struct cmd *c, struct key_ref *ref, shm_off entry)
{
    struct shm_entry_sh *old = ref->place.entry, *new = shm_at(c->engine->region, entry);
    int64_t from = shm_entry_expiry(old), to = shm_entry_expiry(new);
    if (!shm_table_replace(c->tx, &ref->place, entry))
        return false;
    ref->place.entry = new;
    return (from == to || account_expiry(c, ref, from, to)) &&
        note_expiry(c, ref, shm_entry_earliest(new)) &&
        account_timed(c, ref, timed_share(old), timed_share(new)) &&
        account_array(c, ref, old, -1) && account_array(c, ref, new, 1);
}

bool
keyspace_put(struct cmd *c, struct key_ref *ref, shm_off entry)
{
    struct shm_entry_sh *old = ref->place.entry;
    if (old == NULL)
        return insert_entry(c, ref, entry);
    return notify_value_leaves(c, ref) && replace_entry(c, ref, entry) &&
        shm_entry_free(c->tx, ref->shard, old);
}

bool
keyspace_move_value(struct cmd *c, struct key_ref *ref, shm_off entry)
{
    struct shm_entry_sh *old = ref->place.entry;
    return replace_entry(c, ref, entry) && shm_entry_free_shell(c->tx, ref->shard, old);
}

/* Removes the key from the table and the counts. The caller frees the entry. */
static bool
detach_entry(struct cmd *c, struct key_ref *ref)
{
    int64_t expiry = shm_entry_expiry(ref->place.entry);
    shm_account_pay(c->tx, shm_payer_of_db(ref->db)); /* a reading lookup deletes too */
    if (long_read_any(c->engine) &&
        (long_read_refuses(c->engine, ref->db, ref->position, ref->name, ref->name_len) ||
            !long_read_note_name(c->engine, ref->db, ref->position)))
        return false; /* not every caller has looked it up for writing */
    if (!notify_value_leaves(c, ref) || (expiry != -1 && !account_expiry(c, ref, expiry, -1)))
        return false;
    return account_timed(c, ref, timed_share(ref->place.entry), 0) && account_keyslot(c, ref, -1) &&
        account_array(c, ref, ref->place.entry, -1) &&
        shm_table_remove(c->tx, &ref->tree, ref->position, &ref->place);
}

APART bool
keyspace_put_string(
    struct cmd *c, struct key_ref *ref, const struct string_plan *plan, int64_t expiry_ms)
{
    char *value;
    shm_off entry = keyspace_build(
        c, ref, SHM_TYPE_STRING, plan->encoding, plan->vlen, expiry_ms, &value);
    return entry != 0 && type_string_plan_write(c->tx, ref->shard, plan, value) &&
        keyspace_put(c, ref, entry);
}

bool
keyspace_delete(struct cmd *c, struct key_ref *ref)
{
    struct shm_entry_sh *old = ref->place.entry;
    uint64_t position = ref->position;
    if (!detach_entry(c, ref) || !shm_keep_release(c->tx, &ref->tree, position, old))
        return false;
    ref->place.entry = NULL;
    return true;
}

bool
keyspace_delete_shell(struct cmd *c, struct key_ref *ref)
{
    struct shm_entry_sh *old = ref->place.entry;
    if (!detach_entry(c, ref) || !shm_entry_free_shell(c->tx, ref->shard, old))
        return false;
    ref->place.entry = NULL;
    return true;
}

/* Copies the entry to a new block with another expiry; key and value stay the same byte for
 * byte. */
static bool
rebuild_with_expiry(struct cmd *c, struct key_ref *ref, int64_t when_ms)
{
    struct shm_entry_sh *old = ref->place.entry;
    size_t vlen = shm_entry_vlen(old);
    char *value;
    unsigned kept = SHM_ENTRY_KEYBLOB | SHM_ENTRY_MEMBER_TTL | SHM_ENTRY_INCOMPRESSIBLE;
    shm_off block = build_block(c, ref, shm_entry_type(old), shm_entry_encoding(old),
        (old->flags & kept) | local_expiry_flag(c, when_ms), shm_entry_key(old),
        shm_entry_klen(old), vlen, when_ms, &value);
    if (block == 0)
        return false;
    memcpy(value, shm_entry_value(old), vlen);
    if (!replace_entry(c, ref, block))
        return false;
    shm_tx_free(c->tx, shm_off_of(c->engine->region, old));
    return true;
}

bool
keyspace_set_expiry(struct cmd *c, struct key_ref *ref, int64_t when_ms)
{
    struct shm_entry_sh *e = ref->place.entry;
    int64_t from = shm_entry_expiry(e);
    if (from == when_ms)
        return true;
    if (from == -1 || when_ms == -1 || local_expiry_flag(c, when_ms) != (e->flags & SHM_ENTRY_OWN))
        return rebuild_with_expiry(c, ref, when_ms);
    return shm_tx_write(c->tx, e->rest, &when_ms, sizeof when_ms) &&
        account_expiry(c, ref, from, when_ms) && note_expiry(c, ref, when_ms);
}

void
keyspace_log_delete(struct cmd *c, unsigned db, const char *key, size_t klen)
{
    const struct shm_effect_arg del[2] = {{"DEL", 3}, {key, klen}};
    shm_tx_effect(c->tx, db, 2, del);
}

/* ---- values ------------------------------------------------------------------------------------------------------------- */

/* The parameters of struct type_limits. */
static const struct {
    enum param_id entries, value;
} limit_params[SHM_TYPES] = {
    [SHM_TYPE_LIST] = {PARAM_LIST_MAX_LISTPACK_SIZE, PARAM_LIST_MAX_LISTPACK_SIZE},
    [SHM_TYPE_SET] = {PARAM_SET_MAX_INTSET_ENTRIES, PARAM_SET_MAX_INTSET_ENTRIES},
    [SHM_TYPE_HASH] = {PARAM_HASH_MAX_LISTPACK_ENTRIES, PARAM_HASH_MAX_LISTPACK_VALUE},
    [SHM_TYPE_STREAM] = {PARAM_STREAM_NODE_MAX_ENTRIES, PARAM_STREAM_NODE_MAX_BYTES},
    [SHM_TYPE_ZSET] = {PARAM_ZSET_MAX_LISTPACK_ENTRIES, PARAM_ZSET_MAX_LISTPACK_VALUE},
};

/* type_at's `grow_entry`: gives a value a larger entry, or its first. */
static struct shm_entry_sh *
grow_entry(struct type_at *v, unsigned encoding, size_t vlen)
{
    struct key_ref *ref = v->arg;
    struct cmd *c = ref->cmd;
    char *value;
    shm_off entry = keyspace_build(c, ref, v->type, encoding, vlen,
        v->entry ? shm_entry_expiry(v->entry) : ref->expiry_ms, &value);
    const struct shm_entry_sh *new = entry ? shm_at(v->region, entry) : NULL;
    if (new && (new->flags &SHM_ENTRY_MEMBER_TTL)) {
        int64_t when_ms = v->entry ? shm_entry_due(v->entry) : SHM_ENTRY_NEVER;
        memcpy(value + SHM_ENTRY_DUE_AT, &when_ms, sizeof when_ms);
    }
    if (!entry || !(v->entry ? keyspace_move_value(c, ref, entry) : keyspace_put(c, ref, entry)))
        return NULL;
    v->entry = ref->place.entry;
    return v->entry;
}

/* type_at's `set_members_due`: sets when the value's members expire. */
static bool
set_members_due(struct type_at *v, int64_t when_ms)
{
    struct key_ref *ref = v->arg;
    int64_t before = shm_entry_due(v->entry);
    return before == when_ms ||
        (shm_tx_write(
             v->tx, shm_entry_value(v->entry) + SHM_ENTRY_DUE_AT, &when_ms, sizeof when_ms) &&
            account_timed(
                ref->cmd, ref, shm_timed_share(v->entry, before), timed_share(v->entry)) &&
            note_expiry(ref->cmd, ref, when_ms));
}

void
keyspace_value(struct cmd *c, struct key_ref *ref, unsigned type, struct type_at *v)
{
    ref->cmd = c;
    ref->expiry_ms = -1;
    *v = (struct type_at){.region = c->engine->region,
        .tx = c->tx,
        .entry = ref->place.entry,
        .shard = ref->shard,
        .klen = (uint16_t)type_string_key_part(ref->name_len),
        .type = (uint8_t)type,
        .grow = grow_entry,
        .due = set_members_due,
        .arg = ref};
    if (v->entry && __builtin_expect(v->entry->flags & SHM_ENTRY_MEMBER_TTL, 0))
        v->now_ms = decides_expiry(c) ? cmd_now(c) : 0;
    v->limits.entries = config_number(c->engine, limit_params[type].entries);
    v->limits.value = config_number(c->engine, limit_params[type].value);
}

void
keyspace_new_value(struct cmd *c, struct key_ref *ref, unsigned type, struct type_at *v)
{
    keyspace_value(c, ref, type, v);
    v->entry = NULL;
    v->now_ms = 0;
}

bool
keyspace_open(struct cmd *c, unsigned k, unsigned type, bool for_write, struct key_ref *ref,
    struct type_at *v)
{
    if (for_write)
        keyspace_write(c, k, ref);
    else
        keyspace_read(c, k, ref);
    if (!keyspace_type_ok(c, ref, type))
        return false;
    keyspace_value(c, ref, type, v);
    return true;
}

bool
keyspace_open_there(struct cmd *c, unsigned k, unsigned type, bool for_write, const char *absent,
    struct key_ref *ref, struct type_at *v)
{
    if (!keyspace_open(c, k, type, for_write, ref, v))
        return false;
    if (!v->entry)
        cmd_error(c, "%s", absent);
    return v->entry != NULL;
}

static void
invalidate_caches(struct cmd *c, const struct key_ref *ref, enum keyspace_class class)
{
    bool nobody = class == KEYSPACE_EXPIRED || !c->session; /* no client has caused an expiry */
    interest_invalidate(c->engine, ref->db, ref->name, ref->name_len, nobody ? 0 : c->session->id);
}

/* Sets the clock of a key that has changed. The change may have moved or deleted its entry. */
static void
stamp_change(struct cmd *c, const struct key_ref *ref)
{
    struct shm_tree t = shm_tree_of_db(c->engine->region, ref->shard, ref->db);
    struct shm_place at;
    const struct shm_clock *clock = exec_clock(&c->engine->exec, ref->db);
    if (clock->changes_only && shm_table_find(&t, ref->position, ref->name, ref->name_len, &at))
        atomic_store_explicit(at.clock, clock->now, memory_order_relaxed);
}

void
keyspace_notify_event(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event)
{
    if (c->engine->exec.events & class)
        events_publish(c->engine, ref->db, ref->name, ref->name_len, event);
    /* Change streams have learnt of an expiry with the value or the fields that it removed. */
    if (change_events_are_on(c->engine) && !(class & KEYSPACE_EXPIRED))
        change_events_note(c, ref, class, event, NULL);
}

/* Sketches and vector sets have no events, so change streams get the command's name. A time series
 * has events, and changes without one only as a side effect of another key's change. */
static void
note_change_without_event(struct cmd *c, const struct key_ref *ref)
{
    struct key_ref now;
    if (!keyspace_find_at(c, ref->db, ref->position, ref->name, ref->name_len, &now) ||
        keyspace_type(&now) != SHM_TYPE_SERIES)
        change_events_note(c, ref, KEYSPACE_MODULE, c->row->name, NULL);
}

void
keyspace_notify_change(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event)
{
    keyspace_event(c, ref, class, event);
    if (change_events_are_on(c->engine) && !event && class == KEYSPACE_MODULE)
        note_change_without_event(c, ref);
    if ((c->engine->exec.events & EVENTS_STAMPED) && c->tx->want == SHM_WANT_NOTHING)
        stamp_change(c, ref);
    if (c->engine->exec.events & EVENTS_TRACKED)
        invalidate_caches(c, ref, class);
    if ((c->engine->exec.events & EVENTS_TTL_RULE) &&
        !(class & (KEYSPACE_EXPIRED | KEYSPACE_EVICTED)))
        ttl_rule_note(c, ref);
    if (is_followed(c, ref) && is_in_database(c, ref) && c->tx->want == SHM_WANT_NOTHING)
        (void)parts_key_changed(c, ref, NULL); /* a failure stands in tx->want */
}

bool
keyspace_loaded(struct cmd *c, const struct key_ref *ref)
{
    return !is_in_database(c, ref) || parts_key_loaded(c, ref);
}

void
keyspace_notify_observers(
    struct cmd *c, const struct key_ref *ref, enum keyspace_class class, const char *event)
{
    const struct shm_region *r = c->engine->region;
    struct shm_observer_sh *o = shm_observe_next(r, ref->shard, ref->db, ref->position, NULL);
    for (; o && o->kind == SHM_OBSERVER_WATCHES;
         o = shm_observe_next(r, ref->shard, ref->db, ref->position, o))
        if (!watch_mark(c->tx, o, class == KEYSPACE_EXPIRED))
            return;
    if (o && serve_may_gain(event)) /* blocked clients follow the watchers in the list */
        serve_note(c->engine, ref->shard, ref->db, ref->position);
}
