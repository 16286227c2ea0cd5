/* acl_names.c - see acl_names.h. */
#include "lib/acl/acl_names.h"

#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

/* The hash needs no secret, because only administrators name users. */
bool
acl_names_add(struct hash_table *table, struct acl_user *u)
{
    return hash_table_add(table, &u->node, XXH3_64bits(u->name, u->name_len));
}

struct acl_user *
acl_names_find(const struct hash_table *table, const char *name, size_t len)
{
    const uint64_t hash = XXH3_64bits(name, len);
    for (struct hash_table_node *n = hash_table_find(table, hash); n; n = hash_table_find_next(n)) {
        struct acl_user *u = HASH_TABLE_OWNER(n, struct acl_user, node);
        if (u->name_len == len && memcmp(u->name, name, len) == 0)
            return u;
    }
    return NULL;
}

bool
acl_name_is_reserved(const char *name, size_t len)
{
    return len == strlen(SENTINEL_SHARED_USER) && memcmp(name, SENTINEL_SHARED_USER, len) == 0;
}
