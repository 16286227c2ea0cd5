/* search_suspects.c - see search_suspects.h.
 *
 * An entry of the table is a suspect, whose two lowest bits are free, plus its deaths.
 */
#include "search/store/search_suspects.h"

#define DEATHS_MAX 3u

uint64_t
search_suspect(const struct search_index *index, uint64_t position)
{
    return (position + index->id) << 3 | (DEATHS_MAX + 1);
}

void
search_suspects_enter(struct engine *e, uint64_t suspect)
{
    atomic_store_explicit(&search_shared(e)->slot[e->slot].suspect, suspect, memory_order_relaxed);
}

static _Atomic uint64_t *
row_of(const struct engine *e, uint64_t suspect)
{
    return search_shared(e)->suspects[(suspect >> 3) % SEARCH_SUSPECT_ROWS];
}

/* NULL: the row has no such entry. */
static _Atomic uint64_t *
find_entry(_Atomic uint64_t *row, uint64_t suspect)
{
    for (unsigned i = 0; i < SEARCH_SUSPECTS_A_ROW; i++)
        if ((atomic_load_explicit(&row[i], memory_order_relaxed) & ~(uint64_t)DEATHS_MAX) ==
            suspect)
            return &row[i];
    return NULL;
}

void
search_suspects_inherit(struct engine *e)
{
    const uint64_t suspect = atomic_exchange(&search_shared(e)->slot[e->slot].suspect, 0);
    if (suspect == 0)
        return;
    _Atomic uint64_t *row = row_of(e, suspect), *entry = find_entry(row, suspect);
    const uint64_t deaths = entry ? atomic_load(entry) & DEATHS_MAX : 0;
    if (!entry && !(entry = find_entry(row, 0)))
        entry = &row[ft_hash_seed() % SEARCH_SUSPECTS_A_ROW];
    atomic_store(entry, suspect + deaths + (deaths < DEATHS_MAX));
}

bool
search_suspects_is_set_aside(const struct engine *e, uint64_t suspect)
{
    const _Atomic uint64_t *entry = find_entry(row_of(e, suspect), suspect);
    return entry && atomic_load(entry) == suspect + DEATHS_MAX;
}

void
search_suspects_forget(struct engine *e, uint64_t suspect)
{
    _Atomic uint64_t *entry = find_entry(row_of(e, suspect), suspect);
    if (entry)
        atomic_store(entry, 0);
}
