/* shm_prefixes.h - a Bloom filter that shows in a few instructions that a key has none of a set of
 * prefixes. Each write on a server with a search index asks it.
 *
 * Prefixes are grouped by their first byte. A group hashes one window of four bytes: those at the
 * end of its shortest prefix, because keys of one application often begin alike ("shop:user:",
 * "shop:cart:"). A key that begins with a prefix has the same bytes there.
 *
 * It is a plain value without offsets. Locks and crash class: those of the structure that has it.
 */
#ifndef KVSTASH_SHM_SHM_PREFIXES_H
#define KVSTASH_SHM_SHM_PREFIXES_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define SHM_PREFIXES_GROUPS 64u
#define SHM_PREFIXES_WINDOW 4u

struct shm_prefixes_group_sh {
    uint32_t end;  /* of the window; UINT32_MAX: the group has no prefix */
    uint32_t mask; /* the window's bits that count: fewer if a prefix is shorter than a window */
    uint64_t hashes;
};

struct shm_prefixes_sh {
    struct shm_prefixes_group_sh groups[SHM_PREFIXES_GROUPS];
    uint64_t shortest; /* length of the shortest prefix */
};

/* To make a filter: init, then measure each prefix, then add each prefix. */
void shm_prefixes_init(struct shm_prefixes_sh *f);
void shm_prefixes_measure(struct shm_prefixes_sh *f, const char *prefix, size_t len);
void shm_prefixes_add(struct shm_prefixes_sh *f, const char *prefix, size_t len);

/* A number below 64, by Fibonacci hashing (Knuth, volume 3, section 6.4). */
static inline unsigned
shm_prefixes_hash(const struct shm_prefixes_group_sh *g, const char *window)
{
    uint32_t word;
    memcpy(&word, window, sizeof word);
    return (word & g->mask) * 0x9e3779b1u >> 26;
}

/* False: the key begins with none of the prefixes. */
static inline bool
shm_prefixes_may_match(const struct shm_prefixes_sh *f, const char *key, size_t len)
{
    if (len < SHM_PREFIXES_WINDOW)
        return len >= f->shortest;
    const struct shm_prefixes_group_sh *g = &f->groups[(unsigned char)*key % SHM_PREFIXES_GROUPS];
    return len >= g->end &&
        g->hashes >> shm_prefixes_hash(g, key + g->end - SHM_PREFIXES_WINDOW) & 1;
}

#endif
