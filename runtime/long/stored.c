/* stored.c - see stored.h. */
#include "runtime/long/stored.h"

#include <stdlib.h>

#include "runtime/long/apart_value.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/long/long_read.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_alloc.h"
#include "runtime/value/type_value.h"

/* ---- in the command's transaction ------------------------------------------------------------ */

/* Returns the memory in which the command builds before its transaction. NULL: the transaction has
 * begun. */
static struct shm_apart *
apart_of(const struct cmd *c)
{
    return c->tx->active ? NULL : c->engine->exec.stores;
}

/* `apart` is the memory in which the value was built. NULL: it is stored already. */
static bool
store_and_notify(struct stored *s, struct shm_apart *apart, uint64_t elements,
    enum keyspace_class class, const char *event, uint64_t changes)
{
    struct cmd *c = s->c;
    if (elements > 0 && apart && !apart_value_join(apart, c, &s->value, -1, &s->ref))
        return false;
    if (elements > 0) {
        keyspace_overwritten(c, &s->ref, s->was, s->type);
        keyspace_changed(c, &s->ref, class, event, changes);
    } else if (s->was != KEYSPACE_NO_TYPE) {
        if (!keyspace_delete(c, &s->ref))
            return false;
        keyspace_changed(c, &s->ref, KEYSPACE_GENERIC, "del", 1);
    }
    return true;
}

/* ---- before a deferred transaction ----------------------------------------------------------- */

/* A shm_tx_rest, which runs before each span is claimed. */
static bool
pause_between_spans(void *region)
{
    shm_region_rest(region);
    return true;
}

/* Begins the transaction when the value is complete. The marks still keep writers from the sources
 * and the key. *ref gets key number k, and *was the type of its value (keyspace_type). */
static bool
begin_transaction(struct cmd *c, unsigned k, struct key_ref *ref, unsigned *was)
{
    uint64_t set[EXEC_SHARD_WORDS] = {0};
    exec_add_shards(c, set);
    if (!exec_tx_change(c, set))
        return false;
    keyspace_write(c, k, ref);
    *was = keyspace_type(ref);
    return c->tx->want == SHM_WANT_NOTHING;
}

void
stored_begin(struct stored *s, struct cmd *c, unsigned k, unsigned type)
{
    struct shm_apart *apart = apart_of(c);
    *s = (struct stored){.c = c, .k = k, .type = type};
    if (!apart) {
        keyspace_write(c, k, &s->ref);
        s->was = keyspace_type(&s->ref);
        keyspace_new_value(c, &s->ref, type, &s->value);
        return;
    }
    keyspace_name(c, k, &s->ref);
    if (!apart_value_open(
            apart, c, &s->ref, type, &s->value, pause_between_spans, c->engine->region))
        c->tx->want = SHM_WANT_HEAP;
}

bool
stored_end(struct stored *s, uint64_t elements, enum keyspace_class class, const char *event,
    uint64_t changes)
{
    struct shm_apart *apart = apart_of(s->c);
    return s->c->tx->want == SHM_WANT_NOTHING &&
        (!apart || begin_transaction(s->c, s->k, &s->ref, &s->was)) &&
        store_and_notify(s, apart, elements, class, event, changes);
}

bool
stored_change(struct cmd *c, const struct key_ref *ref, struct type_at *v)
{
    struct shm_apart *apart = apart_of(c);
    struct type_take copy = {0};
    if (!apart || !v->entry)
        return true;
    apart_value_close(apart); /* the command has started over with the value */
    if (!apart_value_open(apart, c, ref, shm_entry_type(v->entry), &copy.at, pause_between_spans,
            c->engine->region)) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (!type_value_copy(&copy, v->entry, ref->shard))
        return false;
    *v = copy.at;
    return true;
}

bool
stored_renew(struct cmd *c, struct key_ref *ref, struct type_at *v)
{
    struct shm_apart *apart = apart_of(c);
    const unsigned type = shm_entry_type(ref->place.entry);
    if (!apart) {
        keyspace_new_value(c, ref, type, v);
        ref->expiry_ms = shm_entry_expiry(ref->place.entry);
        return true;
    }
    apart_value_close(apart); /* as in stored_change */
    if (apart_value_open(apart, c, ref, type, v, pause_between_spans, c->engine->region))
        return true;
    c->tx->want = SHM_WANT_HEAP;
    return false;
}

bool
stored_changed(struct cmd *c, struct key_ref *ref, const struct type_at *v)
{
    struct shm_apart *apart = apart_of(c);
    unsigned was;
    if (!apart)
        return true;
    if (c->tx->want != SHM_WANT_NOTHING || !shm_alloc_settle_apart(&apart->tx, true) ||
        !begin_transaction(c, (unsigned)c->row->stores(c, UINT64_MAX), ref, &was))
        return false;
    int64_t expiry_ms = was != KEYSPACE_NO_TYPE ? shm_entry_expiry(ref->place.entry) : -1;
    return !v || apart_value_join(apart, c, v, expiry_ms, ref);
}

bool
stored_change_in_place(struct cmd *c, struct key_ref *ref, struct type_at *v)
{
    if (!apart_of(c))
        return true;
    unsigned type = shm_entry_type(v->entry);
    if (!stored_changed(c, ref, NULL))
        return false;
    keyspace_value(c, ref, type, v);
    return true;
}

bool
stored_is_ahead(const struct cmd *c)
{
    return apart_of(c) != NULL;
}

bool
stored_copy_ahead(struct cmd *c, bool wanted, struct type_at *copy)
{
    uint64_t set[EXEC_SHARD_WORDS] = {0};
    struct key_ref from, to;
    copy->entry = NULL;
    if (!apart_of(c))
        return true;
    if (wanted && keyspace_peek(c, 0, &from)) {
        struct type_take take = {0};
        keyspace_name(c, 1, &to); /* only its shard and length count, in any database */
        if (!apart_value_open(apart_of(c), c, &to, shm_entry_type(from.place.entry), &take.at,
                pause_between_spans, c->engine->region)) {
            c->tx->want = SHM_WANT_HEAP;
            return false;
        }
        if (!type_value_copy(&take, from.place.entry, from.shard))
            return false;
        *copy = take.at;
    }
    exec_add_shards(c, set);
    return exec_tx_change(c, set);
}

bool
stored_copy(
    struct cmd *c, const struct type_at *copy, const struct key_ref *from, struct key_ref *to)
{
    const struct shm_entry_sh *e = from->place.entry;
    struct type_take take = {0};
    shm_account_pay(c->tx, shm_payer_of_db(to->db)); /* `from` may lie in another database */
    if (copy->entry)
        return apart_value_join(c->engine->exec.stores, c, copy, shm_entry_expiry(e), to);
    keyspace_new_value(c, to, shm_entry_type(e), &take.at);
    to->expiry_ms = shm_entry_expiry(e);
    return type_value_copy(&take, e, from->shard);
}

/* ---- for exec -------------------------------------------------------------------------------- */

/* An expired key must be deleted, and that must be logged, before the command reads it. That takes
 * a transaction. The same holds for expired members. */
static bool
has_expired(struct cmd *c, unsigned k)
{
    struct key_ref ref;
    const struct resp_arg *name = &c->argv[c->keys[k].arg];
    return keyspace_find_at(c, c->db, c->keys[k].position, name->data, name->len, &ref) &&
        shm_entry_earliest(ref.place.entry) >= 0 &&
        cmd_now(c) >= shm_entry_earliest(ref.place.entry);
}

bool
stored_has_expired(struct cmd *c)
{
    for (unsigned k = 0; k < c->nkeys; k++)
        if (has_expired(c, k))
            return true;
    return false;
}

static bool in_place; /* of the running command */

void
stored_stay_in_place(bool stays)
{
    in_place = stays;
}

bool
stored_can_defer_tx(struct cmd *c, uint64_t elements)
{
    bool short_of_memory = c->session->short_ns != 0; /* a copy would take what is freed for it */
    const struct exec_state *x = &c->engine->exec;
    bool in_time = c->inside ? c->tx->reading && !x->stores : c->tx->active && !x->needs_more;
    bool writes = (c->row->flags & CMD_WRITE) && !c->reads_only; /* all JSON rows have `stores` */
    if (in_place || short_of_memory || !in_time || !writes || !c->row->stores || c->runs_others ||
        c->nkeys == 0 || c->nkeys > LONG_READ_KEYS || c->row->stores(c, elements) < 0)
        return false;
    return !stored_has_expired(c);
}

bool
stored_enter(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    unsigned written = (unsigned)c->row->stores(c, UINT64_MAX);
    if (!c->inside && !long_read_begin_storing(c, written)) /* a block has its marks already */
        return false;
    x->stores = calloc(1, sizeof *x->stores);
    if (!x->stores)
        c->tx->want = SHM_WANT_HEAP;
    return x->stores;
}

void
stored_built(struct engine *e)
{
    const struct shm_tx *apart = e->exec.stores ? &e->exec.stores->tx : &e->tx;
    if (apart->want == SHM_WANT_NOTHING)
        return;
    e->tx.want = apart->want; /* the command knows at most that something failed */
    e->tx.needed_bytes = apart->needed_bytes;
}

void
stored_leave(struct cmd *c)
{
    struct engine *e = c->engine;
    struct shm_apart *value = e->exec.stores;
    e->exec.stores = NULL;
    if (!c->inside)
        long_read_end(e);
    apart_value_close(value);
    free(value);
}
