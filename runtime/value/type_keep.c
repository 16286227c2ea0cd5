/* type_keep.c - what is kept of an entry before it changes (see type_keep.h).
 *
 * The copy goes to the snapshot, the entry stays where it is and is marked as born now: whoever has found it goes on with
 * the same place. Its bytes change under the shard's odd sequence only, as ever.
 *
 * Process: writers, persister. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_keep.h"

#include "lib/base/apart.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_copy.h"
#include "runtime/value/type_entry.h"
#include "runtime/value/type_root.h"
#include "runtime/value/type_value.h"
#include "shm/index/shm_delta.h"

static struct shm_blob_sh
blob_of(const struct shm_entry_sh *e)
{
    struct shm_blob_sh b;
    memcpy(&b, shm_entry_value(e), sizeof b);
    return b;
}

bool
type_keep_is_large(const struct shm_entry_sh *e)
{
    enum type_body body = type_body(e);
    return body == TYPE_BODY_ROOT || (body == TYPE_BODY_BLOB && blob_of(e).len > SHM_BLOB_LEAF && !type_cold_is(e));
}

/* ---- large values ----------------------------------------------------------------------------------------------- */

static bool
keep_members(struct shm_tx *tx, struct shm_keep_sh *k, const struct shm_entry_sh *shell)
{
    struct type_root_sh *root = type_root(tx->region, shell);
    xassert(root->members.keep == 0);
    k->home = shm_off_of(tx->region, root);
    k->count = root->members.count;
    return shm_tx_set64(tx, &root->members.keep, shm_off_of(tx->region, k));
}

/* The shell gets the frozen sequences for its own, so that it is read like any value. */
static bool
keep_sequences(struct shm_tx *tx, struct shm_keep_sh *k, const struct shm_entry_sh *shell)
{
    struct type_root_sh *root = type_root(tx->region, shell);
    shm_off frozen = shm_off_of(tx->region, &k->own);
    if (!shm_keep_freeze(tx, k, &root->members, type_root_sequences(root), type_root_sequence_count(shell)))
        return false;
    if (type_is_in_leaves(shell))
        shm_delta_begin(k);
    return shm_tx_write(tx, shm_entry_value(shell), &frozen, sizeof frozen);
}

static bool
keep_blob(struct shm_tx *tx, struct shm_keep_sh *k, const struct shm_entry_sh *shell)
{
    k->blob = blob_of(shell);
    k->count = k->overlay.len = k->blob.len;
    k->home = k->blob.root;
    if (!k->home)
        return true; /* nothing but zeros: nothing to share */
    struct shm_index_sh *x = shm_at(tx->region, k->home);
    xassert(x->magic == SHM_INDEX_MAGIC && x->keep == 0);
    return shm_tx_set64(tx, &x->keep, shm_off_of(tx->region, k));
}

_Static_assert(offsetof(struct shm_keep_sh, frozen) == offsetof(struct shm_keep_sh, own) + sizeof(struct type_root_sh),
    "a root block for the shell");

/* How each kind is made. */
static bool (*const keep[])(struct shm_tx *, struct shm_keep_sh *, const struct shm_entry_sh *) = {
    [SHM_KEEP_HASH] = keep_members, [SHM_KEEP_BLOB] = keep_blob, [SHM_KEEP_SEQ] = keep_sequences};

bool
type_keep_large(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *parent, struct shm_entry_sh *shell, bool orphan)
{
    bool root = type_body(shell) == TYPE_BODY_ROOT;
    enum shm_keep_kind kind = !root ? SHM_KEEP_BLOB : type_has_members(shell) ? SHM_KEEP_HASH : SHM_KEEP_SEQ;
    xassert_debug(type_keep_is_large(shell) && shm_entry_age(shell, parent->epoch) > 0);
    /* only a hash's fields can be written in pieces */
    xassert_debug(parent->kind == SHM_KEEP_DB || shm_entry_is(shm_at(tx->region, parent->shell), SHM_TYPE_HASH));
    struct shm_keep_sh *k = shm_keep_add(tx, shard, parent, kind);
    if (!k)
        return false;
    k->shell = shm_off_of(tx->region, shell); /* a fresh block: no notes */
    k->orphan = orphan;
    k->alone = orphan ? type_value_memory(tx->region, shell, SHM_KEEP_SAMPLES) : 0; /* counted when it was listed */
    return keep[kind](tx, k, shell) && (!root || !orphan || type_root_free_order(tx, shard, shell));
}

/* ---- before a change -------------------------------------------------------------------------------------------- */

APART bool
type_keep_copy(struct shm_tx *tx, const struct shm_tree *t, struct shm_entry_sh *e)
{
    uint32_t now = (uint32_t)atomic_load_explicit(&tx->region->header->snapshot_epoch, memory_order_relaxed);
    /* an entry that is born now is not kept a second time */
    xassert_debug(t->sh->keep != 0 && shm_keep_of(tx->region, t->sh)->epoch == now);
    struct shm_entry_sh *copy = type_copy_shell(tx, t->shard, e);
    bool ok = copy != NULL;
    if (ok && type_keep_is_large(e))
        ok = type_keep_large(tx, t->shard, shm_keep_of(tx->region, t->sh), copy, false);
    else if (ok)
        ok = type_copy_own_value(tx, t->shard, e, copy) && shm_keep_old(tx, t, copy);
    return ok && type_entry_set_birth(tx, e, now);
}
