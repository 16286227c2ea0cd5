/* load_key.c - values out of their RDB forms (see load_key.h).
 *
 * A string is stored as SET would store it, other values piece by piece (runtime/value/type_rdb.h).
 */
#include "persist/load_key.h"

#include "lib/format/rdb_bitmap.h"
#include "lib/format/rdb_verify.h"
#include "runtime/exec/keyspace.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/reserve.h"
#include "runtime/server/control.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_rdb.h"
#include "shm/alloc/shm_account.h"

#define SEEN_TIMES 20u /* a value's bytes in a file: the most that rdb_seen.h takes for short members */

void
load_keys_init(struct load_keys *k, struct engine *e, struct session *s, const void *image, size_t n)
{
    static const struct command_row row = {.name = "load", .flags = CMD_WRITE};
    bool deep = config_number(e, PARAM_SANITIZE_DUMP_PAYLOAD) == 1; /* no, yes, clients */
    *k = (struct load_keys){.image = image, .n = n, .value.depth = deep ? RDB_DEEP : RDB_HEADS};
    k->cmd = (struct cmd){.row = &row, .session = s, .engine = e, .tx = &e->tx};
}

void
load_keys_free(struct load_keys *k)
{
    rdb_value_free(&k->value);
}

/* ---- values ---------------------------------------------------------------------------------------------------------------- */

static struct rdb_read
value_of(const struct load_keys *k, const struct load_key *key)
{
    return (struct rdb_read){.bytes = k->image, .n = key->to, .at = key->from, .templates = k->templates};
}

static enum load_key_result
result_of(struct load_keys *k, enum type_rdb_result got, const struct rdb_read *r)
{
    k->wrong = r->wrong;
    k->wrong_at = r->wrong_at;
    switch (got) {
    case TYPE_RDB_OK:
        return LOAD_KEY_DONE;
    case TYPE_RDB_EMPTY:
        return LOAD_KEY_EMPTY;
    case TYPE_RDB_NO_MEMORY:
        return LOAD_KEY_MEMORY;
    default:
        return LOAD_KEY_DAMAGED;
    }
}

static enum load_key_result
load_collection(struct load_keys *k, const struct load_key *key, struct key_ref *ref)
{
    struct rdb_read r = value_of(k, key);
    struct type_take take = {0};
    unsigned type;
    xassert(type_rdb_type(key->form, key->module, &type));
    keyspace_new_value(&k->cmd, ref, type, &take.at);
    ref->expiry_ms = key->expires_ms;
    const enum type_rdb_result built = type_rdb_build_with_progress(&take, &k->value, key->form, &r, k->progress, k->progress_arg);
    k->read_bytes = r.at - key->from;
    return result_of(k, built, &r);
}

/* Most values are strings, and need no reader of all forms. */
static enum load_key_result
load_string(struct load_keys *k, const struct load_key *key, struct key_ref *ref)
{
    struct rdb_read r = value_of(k, key);
    struct rdb_string s;
    struct string_plan plan;
    char *value;
    if (!(key->form == RDB_FORM_BITMAP ? rdb_bitmap_read : rdb_read_string)(&r, &s, &k->value.scratch[0])) {
        k->wrong = r.wrong;
        k->wrong_at = r.wrong_at;
        return r.wrong == rdb_no_memory ? LOAD_KEY_MEMORY : LOAD_KEY_DAMAGED;
    }
    k->read_bytes = r.at - key->from;
    type_string_plan_set(&plan, rdb_string_bytes(&s), s.len, type_string_key_part(ref->name_len));
    type_cold_plan(&plan, k->cmd.tx, type_string_key_part(ref->name_len));
    shm_off entry = keyspace_build(&k->cmd, ref, SHM_TYPE_STRING, plan.encoding, plan.vlen, key->expires_ms, &value);
    bool ok = entry && type_string_plan_load(k->cmd.tx, ref->shard, &plan, value) && keyspace_put(&k->cmd, ref, entry);
    return ok ? LOAD_KEY_DONE : LOAD_KEY_MEMORY;
}

/* ---- a key ------------------------------------------------------------------------------------------------------------------ */

static void
set_clock(const struct load_keys *k, const struct load_key *key, const struct key_ref *ref)
{
    if (ref->place.clock)
        evict_restore(k->cmd.engine, ref->db, ref->place.clock, key->idle_s, key->freq);
}

enum load_key_result
load_key(struct load_keys *k, const struct load_key *key)
{
    struct key_ref ref;
    k->cmd.db = key->db;
    shm_account_pay(k->cmd.tx, shm_payer_of_db(key->db));
    bool there = keyspace_find_at(&k->cmd, key->db, key->position, rdb_string_bytes(&key->name), key->name.len, &ref);
    if (there && !k->replace)
        return LOAD_KEY_THERE;
    if (there && !keyspace_delete(&k->cmd, &ref))
        return LOAD_KEY_MEMORY;
    enum load_key_result result = rdb_form(key->form)->family == RDB_STRING ? load_string(k, key, &ref) : load_collection(k, key, &ref);
    for (size_t i = 0; i < sizeof k->value.scratch / sizeof *k->value.scratch; i++)
        rdb_scratch_trim(&k->value.scratch[i]); /* the later keys may need that memory */
    if (result != LOAD_KEY_DONE)
        return result;
    set_clock(k, key, &ref);
    return keyspace_loaded(&k->cmd, &ref) ? LOAD_KEY_DONE : LOAD_KEY_MEMORY;
}

/* ---- a key that is only looked at --------------------------------------------------------------------------------------- */

static bool
is_there(struct load_keys *k, const struct load_key *key)
{
    uint16_t shard = (uint16_t)key->shard;
    struct key_ref ref;
    k->cmd.db = key->db;
    shm_tx_enter_read(k->cmd.tx, &shard, 1);
    bool there = k->cmd.tx->want == SHM_WANT_NOTHING &&
                 keyspace_find_at(&k->cmd, key->db, key->position, rdb_string_bytes(&key->name), key->name.len, &ref);
    shm_tx_leave_read(k->cmd.tx);
    return there;
}

enum load_key_result
load_key_check(struct load_keys *k, const struct load_key *key)
{
    struct rdb_read r = value_of(k, key);
    if (k->absent && is_there(k, key))
        return LOAD_KEY_THERE;
    /* Without memory for a table of all members, only the load finds one that stands twice. */
    const bool has_memory = (key->to - key->from) * SEEN_TIMES <= reserve_share(k->cmd.engine->control, 0, LOADING_PARTS_MAX);
    k->value.depth = has_memory ? RDB_DEEP : RDB_HEADS;
    const enum rdb_verdict verdict = rdb_verify(&k->value, key->form, &r);
    if (!rdb_verdict_loads(verdict))
        return result_of(k, verdict == RDB_VERDICT_NO_MEMORY ? TYPE_RDB_NO_MEMORY : TYPE_RDB_BAD, &r);
    return verdict == RDB_VERDICT_EMPTY ? LOAD_KEY_EMPTY : LOAD_KEY_DONE;
}

void
load_key_print(const struct load_key *key, struct buf *text)
{
    size_t n = key->name.len < 64 ? key->name.len : 64;
    buf_printf(text, "key \"");
    for (size_t i = 0; i < n; i++) {
        unsigned char c = (unsigned char)rdb_string_bytes(&key->name)[i];
        if (c < ' ' || c > '~' || c == '"' || c == '\\')
            buf_printf(text, "\\x%02x", c);
        else
            buf_append(text, &c, 1);
    }
    buf_printf(text, n < key->name.len ? "...\" in database %u" : "\" in database %u", key->db);
}
