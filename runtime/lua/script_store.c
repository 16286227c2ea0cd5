/* script_store.c - keeps scripts in a tree of the common shard (see script_store.h). */
#include "runtime/lua/script_store.h"

#include "runtime/pubsub/channels.h"
#include "runtime/server/control.h"
#include "runtime/value/type_field.h"

#define TREE CHANNELS_KINDS /* the common shard's trees in front of it are the channels' */
_Static_assert(TREE < SHM_COMMON_TREES, "the common shard has a tree for scripts");

static struct shm_tree
scripts_tree(struct engine *e)
{
    return shm_tree_of_common(e->region, TREE);
}

uint64_t
script_store_generation(const struct engine *e)
{
    return atomic_load_explicit(&e->control->scripts_flushed, memory_order_acquire);
}

static bool
find_script_entry(struct engine *e, const char sha[SCRIPT_SHA], struct shm_place *place)
{
    struct shm_tree t = scripts_tree(e);
    uint64_t position = shm_table_field_position(e->region, sha, SCRIPT_SHA);
    return shm_table_find(&t, position, sha, SCRIPT_SHA, place);
}

bool
script_store_find(struct engine *e, const char sha[SCRIPT_SHA], struct buf *text)
{
    struct shm_place place;
    channels_lock(e);
    bool found = find_script_entry(e, sha, &place);
    if (found && text) {
        struct string_view v;
        type_string_view(&v, e->region, place.entry);
        found = buf_reserve(text, v.len);
        if (found) {
            type_string_copy(&v, 0, text->data + text->len, v.len);
            text->len += v.len;
        }
    }
    channels_unlock(e);
    return found;
}

bool
script_store_put(struct engine *e, const char sha[SCRIPT_SHA], const char *text, size_t n)
{
    struct shm_place place;
    struct string_plan plan;
    if (!channels_enter(e))
        return false;
    if (find_script_entry(e, sha, &place))
        return true;
    struct shm_tree t = scripts_tree(e);
    type_string_plan_raw(&plan, text, n, SCRIPT_SHA);
    shm_off entry = type_field_new(&e->tx, t.shard, sha, SCRIPT_SHA, &plan);
    uint64_t position = shm_table_field_position(e->region, sha, SCRIPT_SHA);
    return entry && shm_table_insert(&e->tx, &t, position, entry, &place);
}

bool
script_store_flush(struct engine *e)
{
    if (!channels_enter(e))
        return false;
    struct shm_tree t = scripts_tree(e);
    uint64_t root = t.sh->root;
    bool ok = !root ||
        (shm_tx_set64(&e->tx, &t.sh->root, 0) && shm_tx_set64(&e->tx, &t.sh->count, 0) &&
            shm_reclaim_push(&e->tx, t.shard, shm_table_off(root)));
    if (ok) /* if the flush is undone, workers only compile again */
        atomic_fetch_add_explicit(&e->control->scripts_flushed, 1, memory_order_release);
    return ok;
}

uint64_t
script_store_count(struct engine *e)
{
    return *(volatile uint64_t *)&scripts_tree(e).sh->count;
}
