/* cmd_key.c - commands on keys whatever their type: DEL, UNLINK, EXISTS, TOUCH, TYPE, OBJECT, MEMORY USAGE.
 *
 * Process: workers. Locks: exec.c took those of the keys. Crash: changes are the transaction's.
 */
#include "types/common/cmd_rows.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/keyspace.h"
#include "runtime/memory/evict.h"
#include "runtime/server/control.h"
#include "runtime/value/type_value.h"

#define SAMPLES_DEFAULT 5      /* of MEMORY USAGE */
#define SHARED_INTEGERS 10000  /* Redis keeps one object for each smaller number, unless it is to have a clock, and says so with REFCOUNT */
#define LAZY_PIECES 64u
#define LIST_NODE_BYTES 8192u  /* as list-max-listpack-size has them */
#define SWITCHING \
    "Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."

/* ---- presence --------------------------------------------------------------------------------------------- */

/* Would redis-server leave the value to its thread for freeing? It does so beyond 64 pieces: members, or nodes of a list. */
static bool
is_lengthy(const struct cmd *c, const struct key_ref *ref)
{
    struct type_at v;
    struct shm_entry_sh *e = ref->place.entry;
    unsigned type = shm_entry_type(e);
    const char *encoding = type_value_encoding_name(e);
    if (type == SHM_TYPE_LIST)
        return type_value_memory(c->engine->region, e, SAMPLES_DEFAULT) > (size_t)LAZY_PIECES * LIST_NODE_BYTES;
    if (type == SHM_TYPE_STRING || strcmp(encoding, "listpack") == 0 || strcmp(encoding, "intset") == 0)
        return false;
    type_at_open(&v, c->engine->region, ref->shard, e);
    return type_row(e)->length(&v) > LAZY_PIECES;
}

/* After a slot has moved, a primary deletes its copies of the keys, and its replicas get a DEL for each. */
static bool
has_only_moved(const struct cmd *c, const struct key_ref *ref)
{
    const struct exec_cluster *cluster = c->engine->exec.cluster;
    return cluster && c->engine->exec.applies && cluster->is_of_other_shard(c->engine, ref->position);
}

void
cmd_del(struct cmd *c)
{
    int64_t n = 0;
    bool lazy = strcmp(c->row->name, "unlink") == 0 || config_yes(c->engine, PARAM_LAZYFREE_LAZY_USER_DEL);
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct key_ref ref;
        if (!keyspace_write(c, k, &ref))
            continue;
        c->freed_lazily += lazy && is_lengthy(c, &ref);
        if (!keyspace_delete(c, &ref))
            return;
        keyspace_changed(c, &ref, KEYSPACE_GENERIC, has_only_moved(c, &ref) ? NULL : "del", 1);
        n++;
    }
    resp_out_int(c->out, n);
}

void
cmd_touch(struct cmd *c)
{
    int64_t n = 0;
    struct key_ref ref;
    uint64_t flags = c->session->flags;
    c->session->flags &= ~(uint64_t)SESSION_NO_TOUCH; /* it is what the command is for */
    for (unsigned k = 0; k < c->nkeys; k++)
        n += keyspace_read(c, k, &ref);
    c->session->flags = flags;
    resp_out_int(c->out, n);
}

/* As TOUCH, but the access clocks stay as they are. */
void
cmd_exists(struct cmd *c)
{
    unsigned n = 0;
    struct key_ref ref;
    for (unsigned k = 0; k < c->nkeys; k++)
        n += keyspace_count(c, keyspace_peek(c, k, &ref));
    resp_out_int(c->out, n);
}

void
cmd_type(struct cmd *c)
{
    struct key_ref ref;
    resp_out_simple(c->out, keyspace_count(c, keyspace_peek(c, 0, &ref)) ? type_value_name(ref.place.entry) : "none");
}

/* ---- OBJECT ------------------------------------------------------------------------------------------------ */

/* Looks the key up, leaving its clock alone; false: null was replied. */
static bool
object_of(struct cmd *c, struct key_ref *ref)
{
    struct exec_state *x = &c->engine->exec;
    bool found = keyspace_peek(c, 0, ref);
    ++*(found ? &x->hits : &x->misses); /* not keyspace_count: no event tells that the key is missing */
    if (!found)
        resp_out_null(c->out);
    return found;
}

void
cmd_object_encoding(struct cmd *c)
{
    struct key_ref ref;
    if (object_of(c, &ref))
        resp_out_bulk_str(c->out, type_value_encoding_name(ref.place.entry));
}

void
cmd_object_refcount(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    int64_t number;
    if (!object_of(c, &ref))
        return;
    const struct shm_entry_sh *e = ref.place.entry;
    bool shared = false;
    if (shm_entry_type(e) == SHM_TYPE_STRING && shm_entry_encoding(e) == TYPE_STRING_INT) {
        type_string_view(&v, c->engine->region, e);
        shared = type_string_view_int(&v, &number) && number >= 0 && number < SHARED_INTEGERS &&
            (config_number(c->engine, PARAM_MAXMEMORY) == 0 || !evict_saved_clock(c->engine, c->db));
    }
    resp_out_int(c->out, shared ? INT32_MAX : 1);
}

void
cmd_object_idletime(struct cmd *c)
{
    struct key_ref ref;
    if (!object_of(c, &ref))
        return;
    if (evict_counts_uses(c->engine, c->db)) {
        cmd_error(c, "ERR An LFU maxmemory policy is selected, idle time not tracked. " SWITCHING);
        return;
    }
    resp_out_int(c->out, shm_clock_idle_s(exec_clock(&c->engine->exec, ref.db), atomic_load_explicit(ref.place.clock, memory_order_relaxed)));
}

void
cmd_object_freq(struct cmd *c)
{
    struct key_ref ref;
    if (!object_of(c, &ref))
        return;
    if (!evict_counts_uses(c->engine, c->db)) {
        cmd_error(c, "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " SWITCHING);
        return;
    }
    resp_out_int(c->out, shm_clock_count(exec_clock(&c->engine->exec, ref.db), atomic_load_explicit(ref.place.clock, memory_order_relaxed)));
}

/* ---- MEMORY USAGE ------------------------------------------------------------------------------------------- */

void
cmd_memory_usage(struct cmd *c)
{
    struct key_ref ref;
    int64_t samples = SAMPLES_DEFAULT;
    for (int i = 3; i < c->argc; i += 2) {
        if (!cmd_arg_is(c, i, "samples") || i + 1 >= c->argc) {
            cmd_error_syntax(c);
            return;
        }
        if (!cmd_arg_int(c, i + 1, &samples))
            return;
        if (samples < 0) {
            cmd_error_syntax(c);
            return;
        }
    }
    if (!keyspace_peek(c, 0, &ref))
        resp_out_null(c->out);
    else
        resp_out_int(c->out, (int64_t)type_value_memory(c->engine->region, ref.place.entry, (size_t)samples));
}
