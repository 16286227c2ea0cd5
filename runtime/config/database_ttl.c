/* database_ttl.c - reads the triples of database-ttl, and computes expiries (see database_ttl.h).
 */
#include "runtime/config/database_ttl.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/xassert.h"
#include "runtime/config/database_rows.h"

#define DB_MAX 999999

static bool
read_number(const char *word, size_t len, int64_t most, uint32_t *to)
{
    int64_t n;
    if (!decimal_read(word, len, &n) || n < 0 || n > most)
        return false;
    *to = (uint32_t)n;
    return true;
}

/* Returns what is wrong, or NULL. */
static const char *
read_triple(const char *const *word, const size_t *len, struct database_ttl *to)
{
    if (!read_number(word[0], len[0], DB_MAX, &to->db))
        return "DB must be the number of a database";
    if (!read_number(word[1], len[1], INT32_MAX, &to->default_s))
        return "DEFAULT must be a number of seconds up to 2147483647, or 0 for none";
    if (!read_number(word[2], len[2], INT32_MAX, &to->max_s))
        return "MAX must be a number of seconds up to 2147483647, or 0 for none";
    if (to->max_s != 0 && to->default_s > to->max_s)
        return "DEFAULT must not be greater than MAX; the order is DB DEFAULT MAX";
    return NULL;
}

/* False: there is no room for another database. */
static bool
put_ttl(struct database_ttls *all, const struct database_ttl *ttl)
{
    _Static_assert(offsetof(struct database_ttl, db) == 0, "database_rows_put");
    return database_rows_put(all->at, &all->n, DATABASE_TTLS_MAX, ttl, sizeof *ttl);
}

const char *
database_ttl_add(struct database_ttls *all, const char *const word[DATABASE_TTL_WORDS],
    const size_t len[DATABASE_TTL_WORDS])
{
    struct database_ttl ttl;
    const char *wrong = read_triple(word, len, &ttl);
    if (wrong)
        return wrong;
    return put_ttl(all, &ttl) ? NULL
                              : "at most 32 databases can have a default or maximum time to live";
}

void
database_ttl_write(const struct database_ttls *all, char text[DATABASE_TTL_TEXT_MAX])
{
    size_t n = 0;
    text[0] = '\0';
    for (const struct database_ttl *t = all->at; t < all->at + all->n; t++)
        n += (size_t)snprintf(text + n, DATABASE_TTL_TEXT_MAX - n, "%s%u %u %u", n ? " " : "",
            t->db, t->default_s, t->max_s);
}

void
database_ttl_read(const char *text, struct database_ttls *to)
{
    to->n = 0;
    while (*text) {
        const char *word[DATABASE_TTL_WORDS];
        size_t len[DATABASE_TTL_WORDS];
        for (unsigned i = 0; i < DATABASE_TTL_WORDS; i++) {
            word[i] = text;
            len[i] = strcspn(text, " ");
            text += len[i] + (text[len[i]] == ' ');
        }
        const char *wrong = database_ttl_add(to, word, len);
        xassert(!wrong);
    }
}

bool
database_ttl_fits(const char *text, unsigned databases, char *error, size_t size)
{
    struct database_ttls all;
    database_ttl_read(text, &all);
    return all.n == 0 || database_rows_fit(all.at[all.n - 1].db, databases, error, size);
}

const struct database_ttl *
database_ttl_of(const struct database_ttls *all, unsigned db)
{
    for (const struct database_ttl *t = all->at; t < all->at + all->n; t++)
        if (t->db == db)
            return t->default_s || t->max_s ? t : NULL;
    return NULL;
}

int64_t
database_ttl_expiry(const struct database_ttl *ttl, int64_t now_ms, int64_t expiry_ms)
{
    const int64_t latest_ms = ttl->max_s ? now_ms + ttl->max_s * INT64_C(1000) : INT64_MAX;
    xassert(ttl->default_s || ttl->max_s);
    if (expiry_ms == -1)
        return ttl->default_s ? now_ms + ttl->default_s * INT64_C(1000) : latest_ms;
    return expiry_ms < latest_ms ? expiry_ms : latest_ms;
}
