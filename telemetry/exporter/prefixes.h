/* prefixes.h - sums keys and their memory by prefix: the text up to a key's first separator (user:
 * for user:1000).
 *
 * The table has a fixed size. When it is full, the prefixes below the mean are merged into
 * `others`. So a prefix that takes much memory stays, and a database whose keys begin with all
 * sorts of numbers costs no more than another.
 *
 * Process: exporter; private memory. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_PREFIXES_H
#define KVSTASH_EXPORTER_PREFIXES_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#define PREFIX_MAX 48u
#define PREFIXES 1024u /* places; three quarters are used at most */
#define PREFIXES_SHOWN 10u

struct prefix {
    uint64_t keys, bytes; /* keys = 0: the place is free */
    uint32_t len;         /* 0: keys without a separator near their beginning */
    char name[PREFIX_MAX];
};

struct prefixes {
    unsigned used;
    struct prefix others;
    struct prefix place[PREFIXES];
};

/* Adds a key, of which name has up to PREFIX_MAX bytes, and the memory that it takes. */
void prefixes_add(struct prefixes *p, const char *name, size_t len, uint64_t bytes);
/* [{"prefix", "keys", "bytes"}], the largest first; a prefix of null: all others. NULL: no memory. */
json_t *prefixes_json(const struct prefixes *p);

#endif
