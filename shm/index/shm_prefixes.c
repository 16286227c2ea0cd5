/* shm_prefixes.c - see shm_prefixes.h. */
#include "shm/index/shm_prefixes.h"

#include "lib/base/xassert.h"

void
shm_prefixes_init(struct shm_prefixes_sh *f)
{
    f->shortest = UINT64_MAX;
    for (unsigned i = 0; i < SHM_PREFIXES_GROUPS; i++)
        f->groups[i] = (struct shm_prefixes_group_sh){.end = UINT32_MAX, .mask = UINT32_MAX};
}

static struct shm_prefixes_group_sh *
group_of(struct shm_prefixes_sh *f, const char *prefix)
{
    return &f->groups[(unsigned char)*prefix % SHM_PREFIXES_GROUPS];
}

void
shm_prefixes_measure(struct shm_prefixes_sh *f, const char *prefix, size_t len)
{
    xassert(len < UINT32_MAX);
    f->shortest = len < f->shortest ? len : f->shortest;
    if (len == 0) { /* every key has it */
        for (unsigned i = 0; i < SHM_PREFIXES_GROUPS; i++)
            f->groups[i] = (struct shm_prefixes_group_sh){SHM_PREFIXES_WINDOW, 0, UINT64_MAX};
        return;
    }
    struct shm_prefixes_group_sh *g = group_of(f, prefix);
    const uint32_t end = len > SHM_PREFIXES_WINDOW ? (uint32_t)len : SHM_PREFIXES_WINDOW;
    uint32_t mask = 0;
    memset(&mask, 0xff, len < sizeof mask ? len : sizeof mask);
    g->end = end < g->end ? end : g->end;
    g->mask &= mask;
}

void
shm_prefixes_add(struct shm_prefixes_sh *f, const char *prefix, size_t len)
{
    if (len == 0)
        return;
    struct shm_prefixes_group_sh *g = group_of(f, prefix);
    char window[SHM_PREFIXES_WINDOW] = {0};
    xassert(g->end <= len || g->end == sizeof window);
    memcpy(window, prefix + g->end - sizeof window, len < sizeof window ? len : sizeof window);
    g->hashes |= 1ull << shm_prefixes_hash(g, window);
}
