/* shm_search.c - checks the structures of search indexes for the region check (see shm_search.h).
 *
 * Process: any, with all shard locks held. Crash: it only reads.
 */
#include "shm/index/shm_search.h"

#include "shm/alloc/shm_class.h"

struct check {
    const struct shm_region *region;
    shm_check_entry_fn *entry;
    shm_ref_fn *fn;
    void *arg;
};

/* NULL: the list ends here, or the block must not be followed. */
static const void *
reach_block(const struct check *k, shm_off off)
{
    return off && k->fn(k->arg, SHM_REF_BLOCK, off, NULL) ? shm_at(k->region, off) : NULL;
}

static bool
reach_blob(const struct check *k, const struct shm_blob_sh *blob)
{
    return !blob->root || k->fn(k->arg, SHM_REF_BLOB, 0, blob);
}

/* Returns how many of their documents live. */
static uint64_t
reach_segments(const struct check *k, shm_off first)
{
    uint64_t living = 0;
    for (const struct shm_search_segment_sh *s = reach_block(k, first); s;
         s = reach_block(k, s->next)) {
        reach_blob(k, &s->bytes);
        living += s->documents - s->dead;
    }
    return living;
}

static const char *
check_list(const struct check *k, const struct shm_search_index_sh *index, unsigned shard)
{
    const shm_off *lists = shm_at(k->region, index->lists);
    const struct shm_search_list_sh *list = reach_block(k, lists[shard]);
    if (!list)
        return "an index has no list of changed keys here";
    reach_blob(k, &list->records);
    bool is_empty = list->noted == list->published + list->unrecorded;
    return list->start > list->records.len || is_empty != (list->records.len == 0)
        ? "a list of changed keys has a wrong record count"
        : NULL;
}

static const char *
check_index(const struct check *k, const struct shm_search_index_sh *index)
{
    reach_blob(k, &index->definition);
    for (const struct shm_search_cursor_sh *c = reach_block(k, index->cursors); c;
         c = reach_block(k, c->next))
        reach_blob(k, &c->rows);
    for (const struct shm_search_graph_sh *g = reach_block(k, index->graphs); g;
         g = reach_block(k, g->next)) {
        const struct shm_entry_sh *set = reach_block(k, g->set);
        const char *wrong = set
            ? k->entry(k->region, set, shm_block_size(k->region, g->set), k->fn, k->arg)
            : "a graph has no vector set";
        if (wrong)
            return wrong;
    }
    if (reach_segments(k, index->segments) != index->documents)
        return "an index's document count does not match its segments";
    if (!reach_block(k, index->lists))
        return "an index has no lists of changed keys";
    return check_list(k, index, SHM_SEARCH_HOME);
}

static const char *
check_home(const struct check *k)
{
    const struct shm_search_sh *root = reach_block(k, k->region->shards[SHM_SEARCH_HOME].search);
    const char *wrong = NULL;
    uint64_t count = 0;
    reach_segments(k, root ? root->retired : 0);
    for (const struct shm_search_index_sh *index = reach_block(k, root ? root->indexes : 0);
         index && !wrong; index = reach_block(k, index->next), count++)
        wrong = check_index(k, index);
    return wrong || count == shm_search_count(k->region) ? wrong : "the index count is wrong";
}

const char *
shm_search_check(const struct shm_region *r, unsigned shard, shm_check_entry_fn *entry,
    shm_ref_fn *fn, void *arg)
{
    const struct check k = {r, entry, fn, arg};
    if (shard == SHM_SEARCH_HOME)
        return check_home(&k);
    const shm_off home = r->shards[SHM_SEARCH_HOME].search;
    const struct shm_search_sh *root = shm_search_at(r, home);
    const shm_off first = root ? root->indexes : 0;
    if (r->shards[shard].search != (first ? home : 0))
        return "the shard's index marker does not match its indexes";
    const char *wrong = NULL;
    for (const struct shm_search_index_sh *index = shm_search_at(r, first); index && !wrong;
         index = shm_search_at(r, index->next))
        wrong = check_list(&k, index, shard);
    return wrong;
}
