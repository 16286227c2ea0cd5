/* evict_pool.c - see evict_pool.h. */
#include "runtime/memory/evict_pool.h"

#include <string.h>

#include "lib/base/xassert.h"

void
evict_pool_add(struct evict_pool *p, const struct evict_candidate *k)
{
    xassert_debug(evict_pool_wants(p, k->rank));
    unsigned at = 0;
    while (at < p->n && p->key[at].rank < k->rank)
        at++;
    /* Of equal ranks the newest are evicted first: they share a shard, and so a transaction. */
    for (; at < p->n && p->key[at].rank == k->rank; at++)
        if (p->key[at].word == k->word && p->key[at].clock == k->clock)
            return;
    if (p->n == EVICT_POOL_SIZE) {
        at--;
        memmove(p->key, p->key + 1, at * sizeof *k);
    } else {
        memmove(p->key + at + 1, p->key + at, (p->n - at) * sizeof *k);
        p->n++;
    }
    p->key[at] = *k;
}

bool
evict_pool_take(struct evict_pool *p, unsigned shard, unsigned best, struct evict_candidate *k)
{
    for (unsigned better = 0; better < best && better < p->n; better++) {
        struct evict_candidate *at = &p->key[p->n - 1 - better];
        if (at->shard != shard)
            continue;
        *k = *at;
        memmove(at, at + 1, better * sizeof *k);
        p->n--;
        return true;
    }
    return false;
}
