/* database_ttl.h - parses the parameter database-ttl: triples of a database, DEFAULT and MAX.
 *
 * runtime/exec/ttl_rule.h applies them.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_CONFIG_DATABASE_TTL_H
#define KVSTASH_CONFIG_DATABASE_TTL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DATABASE_TTLS_MAX 32u
#define DATABASE_TTL_WORDS 3 /* of a triple */
#define DATABASE_TTL_TEXT_MAX (DATABASE_TTLS_MAX * sizeof "999999 2147483647 2147483647")

struct database_ttl {
    unsigned db;
    uint32_t default_s, max_s; /* 0: none */
};

struct database_ttls {
    unsigned n;
    struct database_ttl at[DATABASE_TTLS_MAX]; /* one for each database, in ascending order */
};

/* Adds a triple, which replaces an earlier one for its database. Returns what is wrong, or NULL. */
const char *database_ttl_add(struct database_ttls *all, const char *const word[DATABASE_TTL_WORDS],
    const size_t len[DATABASE_TTL_WORDS]);
/* Writes the parameter's text, which database_ttl_read takes. */
void database_ttl_write(const struct database_ttls *all, char text[DATABASE_TTL_TEXT_MAX]);
void database_ttl_read(const char *text, struct database_ttls *to);
/* Does that text name only databases that a server with so many has? Else `error`, which has room
 * for `size` bytes, names the missing one. */
bool database_ttl_fits(const char *text, unsigned databases, char *error, size_t size);

/* NULL: the database has neither DEFAULT nor MAX. */
const struct database_ttl *database_ttl_of(const struct database_ttls *all, unsigned db);
/* The expiry for a key that a write at now_ms has left with expiry_ms. Both are times of the wall
 * clock; -1: the key has no expiry. `ttl` is a result of database_ttl_of. */
int64_t database_ttl_expiry(const struct database_ttl *ttl, int64_t now_ms, int64_t expiry_ms);

#endif
