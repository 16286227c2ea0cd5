/* shm_heads.c - see shm_heads.h. */
#include "shm/shm_heads.h"

#include "shm/alloc/shm_mixed.h"

/* Is `off` 0, or the offset of a block in this shard's spans that begins with one of these magic
 * numbers? */
static bool
is_head(const struct shm_region *r, unsigned shard, shm_off off, uint32_t magic, uint32_t other)
{
    uint64_t end = r->header->off_extents +
        atomic_load(&r->header->committed_extents) * SHM_EXTENT_BYTES;
    if (off == 0)
        return true;
    if (off < r->header->off_extents || off % 8 || off + sizeof(struct shm_reclaimable_sh) > end)
        return false;
    uint64_t word = atomic_load(&r->span_words[shm_span_of(r, off)]);
    uint32_t has = ((const struct shm_reclaimable_sh *)shm_at(r, off))->magic;
    return shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_owner(word) == shard &&
        (has == magic || has == other);
}

static bool
is_room_list(const struct shm_region *r, unsigned shard, unsigned class, uint32_t number)
{
    uint64_t spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    if (number == 0)
        return true;
    const struct shm_span_meta_sh *m = number <= spans ? &r->span_metas[number - 1] : NULL;
    return m && m->owner == shard && m->class == class && m->listed && m->prev == 0 &&
        m->used < m->blocks;
}

bool
shm_heads_check(const struct shm_region *r, unsigned shard)
{
    const struct shm_shard_sh *s = &r->shards[shard];
    bool ok = s->reclaim_head == 0 ||
        is_head(r, shard, s->reclaim_head, SHM_NODE_MAGIC, SHM_SEGMENT_MAGIC) ||
        is_head(r, shard, s->reclaim_head, SHM_INDEX_MAGIC, SHM_SEQ_MAGIC);
    ok = ok && is_head(r, shard, s->keeps, SHM_KEEP_MAGIC, SHM_KEEP_MAGIC);
    for (unsigned class = 0; class < SHM_CLASSES && ok; class ++)
        ok = is_room_list(r, shard, class, s->room[class]);
    for (unsigned list = 0; list < SHM_MIXED_LISTS && ok; list++)
        ok = is_room_list(r, shard, SHM_CLASS_MIXED, *shm_mixed_head(&r->shards[shard], list));
    for (unsigned db = 0; db < shm_region_trees(r, shard) && ok; db++) {
        uint64_t root = shm_region_dbroot(r, shard, db)->tree.root;
        bool segment = shm_table_is_segment(root);
        ok = root == 0 ||
            is_head(r, shard, segment ? shm_table_off(root) : root,
                segment ? SHM_SEGMENT_MAGIC : SHM_NODE_MAGIC,
                segment ? SHM_SEGMENT_MAGIC : SHM_NODE_MAGIC);
    }
    return ok;
}
