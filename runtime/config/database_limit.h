/* database_limit.h - parses the parameter database-limit: triples of a database, bytes and a
 * policy.
 *
 * runtime/memory/db_usage.h counts the bytes, and runtime/memory/evict.h acts on the limits.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_SERVER_DATABASE_LIMIT_H
#define KVSTASH_SERVER_DATABASE_LIMIT_H

#include "runtime/config/param.h"

#define DATABASE_LIMITS_MAX 32u

struct database_limit {
    unsigned db;
    unsigned policy; /* its place among the words of maxmemory-policy */
    uint64_t bytes;  /* 0: no limit, only the policy */
};

struct database_limits {
    unsigned n;
    struct database_limit at[DATABASE_LIMITS_MAX]; /* one for each database, in ascending order */
};

/* The parameter's check. Of two triples for one database the later one counts. */
param_check_fn database_limit_check;
/* Reads the text that database_limit_check has written. */
void database_limit_read(const char *text, struct database_limits *to);
/* Does that text name only databases that a server with so many has? Else `error` names the missing
 * one. */
bool database_limit_fits(const char *text, unsigned databases, char error[PARAM_ERROR_MAX]);

/* NULL: the database has no triple. */
static inline const struct database_limit *
database_limit_of(const struct database_limits *all, unsigned db)
{
    for (unsigned i = 0; i < all->n; i++)
        if (all->at[i].db == db)
            return &all->at[i];
    return NULL;
}

/* The word for a policy. */
static inline const char *
database_limit_policy_name(unsigned policy)
{
    return params[PARAM_MAXMEMORY_POLICY].words[policy];
}

#endif
