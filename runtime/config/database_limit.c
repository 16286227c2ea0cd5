/* database_limit.c - reads and writes the triples of database-limit (see database_limit.h). */
#include "runtime/config/database_limit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/xassert.h"
#include "runtime/config/database_rows.h"
#include "runtime/config/param_check.h"
#include "shm/shm_layout.h"

#define WORDS 3 /* of a triple */
_Static_assert(PARAM_ARGS_MAX >= 2 * WORDS * DATABASE_LIMITS_MAX,
    "a source may repeat all triples of an earlier one");

/* Returns what is wrong, or NULL. */
static const char *
read_triple(const struct param_arg word[WORDS], struct database_limit *to)
{
    struct param_value policy;
    char error[PARAM_ERROR_MAX];
    int64_t db;
    if (!decimal_read(word[0].data, word[0].len, &db) || db < 0 || db >= SHM_DATABASES_MAX)
        return "DB must be the number of a database";
    if (word[1].len == 0 || word[1].data[0] < '0' || word[1].data[0] > '9' ||
        !param_read_memory(word[1].data, word[1].len, &to->bytes) || to->bytes > INT64_MAX)
        return "BYTES must be a memory value such as 100mb, or 0 for no limit";
    if (!param_parse(&params[PARAM_MAXMEMORY_POLICY], 1, &word[2], &policy, error))
        return "POLICY must be a value of maxmemory-policy, such as allkeys-lru or noeviction";
    to->db = (unsigned)db;
    to->policy = (unsigned)policy.number;
    return NULL;
}

/* False: there is no room for another database. */
static bool
put_limit(struct database_limits *all, const struct database_limit *limit)
{
    _Static_assert(offsetof(struct database_limit, db) == 0, "database_rows_put");
    return database_rows_put(all->at, &all->n, DATABASE_LIMITS_MAX, limit, sizeof *limit);
}

/* False: the text is too long. */
static bool
write_limits(const struct database_limits *all, char text[PARAM_TEXT_MAX])
{
    size_t n = 0;
    for (const struct database_limit *l = all->at; l < all->at + all->n && n < PARAM_TEXT_MAX; l++)
        n += (size_t)snprintf(text + n, PARAM_TEXT_MAX - n, "%s%u %" PRIu64 " %s", n ? " " : "",
            l->db, l->bytes, database_limit_policy_name(l->policy));
    return n < PARAM_TEXT_MAX;
}

const char *
database_limit_check(int argc, const struct param_arg *argv, struct param_value *v)
{
    static const char too_many[] = "at most 32 databases can have a limit, in at most 1023 bytes";
    struct database_limits all = {0};
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    if (argc % WORDS != 0)
        return "each database takes three words, DB BYTES POLICY, such as 1 100mb allkeys-lru";
    for (int i = 0; i < argc; i += WORDS) {
        struct database_limit limit;
        const char *wrong = read_triple(&argv[i], &limit);
        if (wrong)
            return wrong;
        if (!put_limit(&all, &limit))
            return too_many;
    }
    return write_limits(&all, v->text) ? NULL : too_many;
}

void
database_limit_read(const char *text, struct database_limits *to)
{
    to->n = 0;
    while (*text) {
        struct param_arg word[WORDS];
        struct database_limit limit;
        for (unsigned i = 0; i < WORDS; i++) {
            word[i] = (struct param_arg){text, strcspn(text, " ")};
            text += word[i].len + (text[word[i].len] == ' ');
        }
        bool ok = read_triple(word, &limit) == NULL && put_limit(to, &limit);
        xassert(ok);
    }
}

bool
database_limit_fits(const char *text, unsigned databases, char error[PARAM_ERROR_MAX])
{
    struct database_limits all;
    database_limit_read(text, &all);
    return all.n == 0 || database_rows_fit(all.at[all.n - 1].db, databases, error, PARAM_ERROR_MAX);
}
