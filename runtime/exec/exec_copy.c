/* exec_copy.c - see exec_copy.h. */
#include "runtime/exec/exec_copy.h"

#include <string.h>

#include "lib/base/apart.h"
#include "runtime/value/type_cold.h"
#include "shm/tx/shm_lock.h"
#include "shm/index/shm_read.h"
#include "runtime/value/type_value.h"

/* Copies the entry of key number k into `room`, which has `bytes` bytes. */
static enum shm_read_result
copy_entry(struct cmd *c, unsigned k, void *room, size_t bytes, const struct shm_ahead *ahead)
{
    struct engine *e = c->engine;
    const struct cmd_key *key = &c->keys[k];
    const struct resp_arg *name = &c->argv[key->arg];
    struct shm_tree t = shm_tree_of_db(e->region, key->shard, c->db);
    bool touch = !(c->row->flags & CMD_NO_TOUCH) && !(c->session->flags & SESSION_NO_TOUCH);
    return shm_read_entry(&t, key->position, name->data, name->len, room, bytes,
        touch ? exec_clock(&e->exec, c->db) : SHM_READ_NO_TOUCH, ahead);
}

/* Can the command use this copy? Not if the clock says that the key, or a field of it, has expired.
 * The clock is read after the copy, and somebody may have renewed the key in between. Under the
 * lock the command sees an entry that is as new as its clock. */
static inline bool
is_usable(struct cmd *c, const struct shm_entry_sh *entry)
{
    if (type_value_needs_lock(entry) ||
        (__builtin_expect(type_cold_is(entry), 0) &&
            type_cold_needs_lock(c->engine->region, entry)))
        return false;
    if (!(entry->flags & (SHM_ENTRY_EXPIRES | SHM_ENTRY_MEMBER_TTL)))
        return true;
    return (uint64_t)cmd_now(c) < (uint64_t)shm_entry_earliest(entry); /* -1 is never */
}

static bool
copy_one(struct cmd *c)
{
    struct engine *e = c->engine;
    struct shm_entry_sh *entry = (struct shm_entry_sh *)(void *)e->read_block;
    enum shm_read_result got = copy_entry(c, 0, entry, sizeof e->read_block, c->ahead);
    if (got == SHM_READ_RETRY || (got == SHM_READ_COPIED && !is_usable(c, entry)))
        return false;
    c->copy = got == SHM_READ_COPIED ? CMD_COPY_ENTRY : CMD_COPY_ABSENT;
    return true;
}

/* ---- several keys --------------------------------------------------------------------------- */

/* Brings all keys' entries into the cache: while one lookup waits for memory, the others
 * proceed. */
static void
prefetch_entries(struct cmd *c, struct shm_ahead ahead[ENGINE_COPIES_MAX])
{
    struct shm_region *r = c->engine->region;
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct shm_tree t = shm_tree_of_db(r, c->keys[k].shard, c->db);
        ahead[k].inserts = false;
        shm_ahead_begin(&t, c->keys[k].position, &ahead[k]);
    }
    shm_ahead_all(r, ahead, c->nkeys);
}

/* Stores the copies one after the other, each aligned. False: one needs the lock, or there is no
 * room left. */
static bool
copy_all(struct cmd *c, const struct shm_ahead ahead[ENGINE_COPIES_MAX])
{
    struct engine *e = c->engine;
    uint64_t *at = e->read_block, *end = at + sizeof e->read_block / sizeof *at;
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct shm_entry_sh *entry = (struct shm_entry_sh *)(void *)at;
        switch (copy_entry(c, k, at, (size_t)(end - at) * sizeof *at, &ahead[k])) {
        case SHM_READ_RETRY:
            return false;
        case SHM_READ_ABSENT:
            e->copies[k] = NULL;
            break;
        case SHM_READ_COPIED:
            if (!is_usable(c, entry))
                return false;
            e->copies[k] = entry;
            at += (shm_entry_bytes(entry) + sizeof *at - 1) / sizeof *at;
        }
    }
    return true;
}

/* Reads the sequences of the keys' shards. */
static void
read_sequences(const struct cmd *c, uint64_t seen[ENGINE_COPIES_MAX])
{
    for (unsigned k = 0; k < c->nkeys; k++)
        seen[k] = atomic_load_explicit(
            &c->engine->region->locks[c->keys[k].shard].seq, memory_order_acquire);
}

static APART bool
copy_several(struct cmd *c)
{
    struct shm_ahead ahead[ENGINE_COPIES_MAX];
    uint64_t before[ENGINE_COPIES_MAX], behind[ENGINE_COPIES_MAX];
    if (c->nkeys > ENGINE_COPIES_MAX)
        return false;
    read_sequences(c, before);
    prefetch_entries(c, ahead);
    if (!copy_all(c, ahead))
        return false;
    /* orders the copies before the second read of the sequences */
    atomic_thread_fence(memory_order_acquire);
    read_sequences(c, behind);
    /* None was odd: such a shard's entries would not have been copied. */
    if (memcmp(before, behind, c->nkeys * sizeof *before) != 0)
        return false;
    c->copy = CMD_COPY_SEVERAL;
    return true;
}

bool
exec_copy(struct cmd *c)
{
    return __builtin_expect(c->nkeys == 1, 1) ? copy_one(c) : copy_several(c);
}
