/* db_usage.c - see db_usage.h. */
#include "runtime/memory/db_usage.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "runtime/exec/own_write.h"
#include "runtime/server/control.h"
#include "runtime/server/refusals.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_account.h"
#include "shm/shm_check.h"
#include "shm/shm_page.h"

#define PATIENCE_US 50u /* for a shard's lock; then the next shard has its turn */

static struct control_database_sh *
counts_of(const struct engine *e, unsigned db)
{
    xassert(db < e->region->databases);
    char *end = (char *)e->control + shm_page_place(e->region->header).bytes;
    return (struct control_database_sh *)(void *)end - 1 - db;
}

void
db_usage_note_evicted(struct engine *e, unsigned db)
{
    if (e->exec.limits.n > 0)
        atomic_fetch_add_explicit(&counts_of(e, db)->evicted, 1, memory_order_relaxed);
}

void
db_usage_note_refused(struct engine *e, unsigned db)
{
    atomic_fetch_add_explicit(&counts_of(e, db)->refused, 1, memory_order_relaxed);
    refusals_count(e->region, REFUSAL_DATABASE);
}

void
db_usage_reset(struct engine *e)
{
    for (unsigned db = 0; db < e->region->databases; db++) {
        atomic_store(&counts_of(e, db)->evicted, 0);
        atomic_store(&counts_of(e, db)->refused, 0);
    }
}

/* ---- reading --------------------------------------------------------------------------------- */

const struct database_limits *
db_usage_limits(struct engine *e)
{
    struct exec_state *x = &e->exec;
    char text[PARAM_TEXT_MAX];
    /* acquire: the parameter is at least as new; pairs with settle() in config.c */
    uint64_t seen = atomic_load_explicit(&e->control->config.generation, memory_order_acquire) + 1;
    if (x->limits_seen == seen)
        return &x->limits;
    x->limits_seen = seen;
    text[0] = '\0';
    if (config_number(e, PARAM_DATABASE_LIMIT) != 0)
        config_read_text(e, PARAM_DATABASE_LIMIT, text);
    database_limit_read(text, &x->limits);
    while (x->limits.n > 0 && x->limits.at[x->limits.n - 1].db >= e->region->databases)
        x->limits.n--; /* a reloaded file may name more databases than the region has */
    return &x->limits;
}

bool
db_usage_of(struct engine *e, unsigned db, struct db_usage *to)
{
    const struct database_limits *all = db_usage_limits(e);
    const struct database_limit *own = database_limit_of(all, db);
    *to = (struct db_usage){.limit = own ? own->bytes : 0,
        .policy = own ? own->policy : (unsigned)config_number(e, PARAM_MAXMEMORY_POLICY)};
    if (all->n == 0)
        return false;
    to->bytes = shm_account_live(e->region, db);
    to->evicted = atomic_load_explicit(&counts_of(e, db)->evicted, memory_order_relaxed);
    to->refused = atomic_load_explicit(&counts_of(e, db)->refused, memory_order_relaxed);
    return own || to->bytes > 0 || to->evicted > 0 || to->refused > 0;
}

unsigned
db_usage_uncounted(const struct engine *e)
{
    unsigned n = 0;
    for (unsigned shard = 0; shard < e->region->nshards; shard++)
        n += !shm_account_any(e->region, shard);
    return n;
}

/* ---- counting -------------------------------------------------------------------------------- */

/* Can the shard get its accounts now, or lose them? Without its lock this is a hint. */
static bool
can_switch_accounts(const struct shm_region *r, unsigned shard, bool wanted)
{
    if (shm_account_any(r, shard) == wanted)
        return false;
    return wanted ? *(const volatile uint64_t *)&r->shards[shard].keeps == 0
                  : shm_account_is_settled(r, shard);
}

static bool
open_accounts(struct shm_tx *tx, unsigned shard)
{
    uint64_t *bytes = calloc(tx->region->databases, sizeof *bytes);
    if (!bytes) {
        tx->want = SHM_WANT_HEAP;
        return false;
    }
    for (unsigned db = 0; db < tx->region->databases; db++)
        bytes[db] = shm_check_db_bytes(tx->region, shard, db, type_value_check);
    bool ok = shm_account_open(tx, shard, bytes);
    free(bytes);
    return ok;
}

/* False: it is worth another try soon. A full region or a shard that is switched off is not. */
static bool
count_shard(struct engine *e, uint16_t shard, bool wanted)
{
    struct cmd c;
    bool urgent = e->tx.urgent;
    if (own_write_begin(&c, e, &shard, 1, PATIENCE_US)) {
        if (can_switch_accounts(e->region, shard, wanted)) /* a failure stands in tx->want */
            (void)(wanted ? open_accounts(&e->tx, shard) : shm_account_close(&e->tx, shard));
        own_write_commit(&c);
    }
    e->tx.urgent = urgent;
    return e->tx.want != SHM_WANT_LOCK && e->tx.want != SHM_WANT_POOL;
}

bool
db_usage_count(struct engine *e, int64_t until_ns)
{
    bool wanted = config_number(e, PARAM_DATABASE_LIMIT) != 0, more = false;
    for (unsigned shard = 0; shard < e->region->nshards; shard++) {
        if (!can_switch_accounts(e->region, shard, wanted))
            continue;
        more |= !count_shard(e, (uint16_t)shard, wanted);
        if (clock_ns() >= until_ns && !can_switch_accounts(e->region, shard, wanted))
            return true;
    }
    return more;
}
