/* apart_value.c - see apart_value.h. */
#include "runtime/long/apart_value.h"

#include "runtime/value/type_hash_timed.h"

/* A type_at's due. The database counts expiries of members when a key gets the value. */
static bool
set_members_due(struct type_at *v, int64_t when_ms)
{
    xassert(v->entry->flags & SHM_ENTRY_MEMBER_TTL);
    memcpy(shm_entry_value(v->entry) + SHM_ENTRY_DUE_AT, &when_ms, sizeof when_ms);
    return true;
}

/* A type_at's grow. */
static struct shm_entry_sh *
grow_entry(struct type_at *v, unsigned encoding, size_t vlen)
{
    const unsigned flags = type_hash_encoding_is_timed(v->type, encoding) ? SHM_ENTRY_MEMBER_TTL
                                                                          : 0;
    const int64_t due_ms = v->entry ? shm_entry_due(v->entry) : SHM_ENTRY_NEVER;
    uint64_t epoch = atomic_load(&v->region->header->snapshot_epoch);
    shm_off off = shm_tx_alloc(v->tx, v->shard, shm_entry_size_for(0, vlen, false));
    if (!off)
        return NULL;
    if (v->entry)
        shm_tx_free(v->tx, shm_off_of(v->region, v->entry));
    v->entry = shm_at(v->region, off);
    shm_entry_build(v->entry, v->type, encoding, flags, (uint32_t)epoch, "", 0, vlen, -1);
    if (flags)
        set_members_due(v, due_ms);
    return v->entry;
}

bool
apart_value_open(struct shm_apart *a, struct cmd *c, const struct key_ref *to, unsigned type,
    struct type_at *v, shm_tx_rest *rest, void *arg)
{
    struct key_ref new = *to;
    if (!shm_apart_open(a, c->engine->region, c->engine->slot, to->shard, rest, arg))
        return false;
    keyspace_new_value(c, &new, type, v);
    v->region = &a->region;
    v->tx = &a->tx;
    v->grow = grow_entry;
    v->due = set_members_due;
    v->arg = NULL;
    return true;
}

bool
apart_value_share(
    struct cmd *c, const struct shm_entry_sh *e, int64_t expiry_ms, struct key_ref *to)
{
    size_t vlen = shm_entry_vlen(e);
    char *value;
    shm_off entry = keyspace_build(
        c, to, shm_entry_type(e), shm_entry_encoding(e), vlen, expiry_ms, &value);
    if (!entry)
        return false;
    memcpy(value, shm_entry_value(e), vlen);
    return keyspace_put(c, to, entry);
}

bool
apart_value_join(struct shm_apart *a, struct cmd *c, const struct type_at *v, int64_t expiry_ms,
    struct key_ref *to)
{
    if (!shm_apart_join(a, c->tx) || !apart_value_share(c, v->entry, expiry_ms, to))
        return false;
    shm_tx_free(c->tx, shm_off_of(c->engine->region, v->entry));
    return true;
}

void
apart_value_close(struct shm_apart *a)
{
    if (a && a->region.shards)
        shm_apart_close(a);
}
