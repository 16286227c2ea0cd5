/* type_run.c - see type_run.h.
 *
 * If the entry's block has room, the run is edited in place: the bytes after the change get an undo
 * record, and move. Else a larger entry replaces the old one, with some room for what comes next.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_run.h"

#include "runtime/value/type_entry.h"

size_t
type_run_limit(const struct type_at *v)
{
    if (v->type != SHM_TYPE_ZSET)
        return TYPE_ELEMENTS_ENTRY_MAX;
    return SHM_BLOCK_MAX - shm_entry_size_for(v->klen, TYPE_RUN_HEAD, true);
}

static size_t
size_of(const struct type_element *e, unsigned n)
{
    size_t size = 0;
    for (unsigned i = 0; i < n; i++)
        size += e[i].size;
    return size;
}

/* Returns the room that a new entry should have, after the run has grown by `added` bytes. */
static size_t
room_for(const struct type_at *v, size_t used, size_t added)
{
    size_t slack = v->entry ? type_entry_slack(used) : 0;
    if (added > 0 && slack > added)
        slack -= slack % added; /* the rest would probably stay unused */
    size_t more = v->expect ? v->expect : slack, limit = type_run_limit(v);
    return used + more > limit ? limit : used + more;
}

void
type_run_expect(struct type_at *v, const char *bytes, size_t n)
{
    struct type_element e;
    if (v->expect >= SHM_BLOCK_MAX)
        return;
    type_element_of(&e, bytes, n);
    v->expect += e.size;
}

static bool
edit_into_new_entry(struct type_at *v, unsigned encoding, uint32_t count, size_t at, size_t old,
    const struct type_element *e, unsigned n)
{
    const struct shm_entry_sh *before = v->entry; /* stays readable */
    const uint8_t *run = before ? type_run_bytes(before) : (const uint8_t *)"";
    size_t used = before ? type_run_used(before) : 0, now = used - old + size_of(e, n);
    if (!v->grow(v, encoding, TYPE_RUN_HEAD + room_for(v, now, size_of(e, n))))
        return false;
    v->expect = 0;
    /* a fresh block needs no undo records */
    memcpy(shm_entry_value(v->entry), &count, sizeof count);
    type_elements_compose(type_run_bytes(v->entry), run, used, at, old, e, n);
    return type_entry_set_shape(v->tx, v->entry, encoding, TYPE_RUN_HEAD + now);
}

bool
type_run_edit(struct type_at *v, unsigned encoding, uint32_t count, size_t at, size_t old,
    const struct type_element *e, unsigned n)
{
    struct shm_entry_sh *entry = v->entry;
    size_t used = entry ? type_run_used(entry) : 0, now = used - old + size_of(e, n);
    xassert(now <= type_run_limit(v) && at + old <= used);
    if (!entry || !type_entry_fits(v->region, entry, TYPE_RUN_HEAD + now))
        return edit_into_new_entry(v, encoding, count, at, old, e, n);
    if (v->expect && now > used)
        v->expect -= now - used < v->expect ? now - used : v->expect;
    size_t changed = now == used ? old : used - at;
    if ((changed && !shm_tx_note_value(v->tx, type_run_bytes(entry) + at, changed)) ||
        !shm_tx_note_value(v->tx, shm_entry_value(entry), sizeof count) ||
        !type_entry_set_shape(v->tx, entry, encoding, TYPE_RUN_HEAD + now))
        return false;
    memcpy(shm_entry_value(entry), &count, sizeof count);
    type_elements_edit(type_run_bytes(entry), used, at, old, e, n);
    return true;
}

bool
type_run_create(struct type_at *v, unsigned encoding, uint32_t count, const struct buf *run)
{
    xassert(!v->entry && run->len <= type_run_limit(v));
    if (!v->grow(v, encoding, TYPE_RUN_HEAD + run->len))
        return false;
    memcpy(shm_entry_value(v->entry), &count, sizeof count); /* a fresh block */
    memcpy(type_run_bytes(v->entry), run->data, run->len);
    return true;
}

const char *
type_run_check(const struct shm_entry_sh *e, unsigned each)
{
    if (shm_entry_vlen(e) < TYPE_RUN_HEAD)
        return "a run without a count";
    const uint8_t *run = type_run_bytes(e);
    size_t used = type_run_used(e), at = 0, size;
    uint64_t n = 0;
    for (; at < used && (size = type_elements_check(run + at, used - at)) > 0; n++)
        at += size;
    if (at != used)
        return "a run has a damaged element";
    return n == (uint64_t)type_run_count(e) * each ? NULL : "a run has a wrong element count";
}
