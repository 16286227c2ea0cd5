/* restoring.c - see restoring.h. */
#include "runtime/server/restoring.h"

#include "lib/base/clock.h"
#include "lib/base/log/log.h"

int64_t
restoring_served_s(const struct control_sh *c)
{
    const int64_t since_ns = atomic_load(&restoring_shared(c)->served_ns);
    return since_ns == 0 ? -1 : (clock_boot_ns() - since_ns) / 1000000000;
}

bool
restoring_bars_saves(const struct control_sh *c)
{
    const bool refuses_writes = (atomic_load(&c->persist.refuse_writes) & PERSIST_REFUSE_RDB) &&
        config_value(&c->config.live, PARAM_STOP_WRITES_ON_BGSAVE_ERROR) &&
        config_value(&c->config.live, PARAM_SAVE) > 0;
    return restoring_is_marked(c) && !refuses_writes;
}

bool
restoring_admits(const struct control_sh *c, uint64_t client)
{
    const struct restoring_sh *r = restoring_shared(c);
    for (unsigned i = 0; i < RESTORING_CLIENTS && client != 0; i++)
        if (atomic_load(&r->client[i]) == client)
            return true;
    return false;
}

bool
restoring_has_cleared(const struct control_sh *c)
{
    const struct restoring_sh *r = restoring_shared(c);
    const uint64_t owner = atomic_load(&r->client[0]);
    return restoring_is_marked(c) && owner != 0 &&
        __atomic_load_n(&r->cleared_by, __ATOMIC_RELAXED) == owner;
}

static uint64_t
hash_of_key(unsigned db, uint64_t position)
{
    return (position ^ (uint64_t)db << 1) | 1;
}

bool
restoring_set_building(
    const struct control_sh *c, uint64_t client, unsigned db, const uint64_t *position)
{
    struct restoring_sh *r = restoring_shared(c);
    for (unsigned i = 0; i < RESTORING_CLIENTS && client != 0; i++) {
        if (atomic_load(&r->client[i]) == client) {
            atomic_store(&r->building[i], position ? hash_of_key(db, *position) : 0);
            return true;
        }
    }
    return false;
}

bool
restoring_is_building(const struct control_sh *c, unsigned db, uint64_t position)
{
    const struct restoring_sh *r = restoring_shared(c);
    for (unsigned i = 0; i < RESTORING_CLIENTS && restoring_is_marked(c); i++)
        if (atomic_load(&r->client[i]) != 0 &&
            atomic_load(&r->building[i]) == hash_of_key(db, position))
            return true;
    return false;
}

bool
restoring_refuses(const struct control_sh *c, uint64_t client)
{
    return restoring_is_on(c) && !restoring_admits(c, client);
}

bool
restoring_gives_up(const struct control_sh *c, uint64_t client, double silent_s)
{
    const struct restoring_sh *r = restoring_shared(c);
    if (silent_s <= RESTORING_SILENCE_S || client == 0 || atomic_load(&r->client[0]) != client ||
        restoring_is_marked(c))
        return false;
    log_warning("the tool of a restore has been silent for %d s, and the data are whole: closing "
                "its connection",
        RESTORING_SILENCE_S);
    return true;
}

void
restoring_forget(const struct control_sh *c, uint64_t client)
{
    struct restoring_sh *r = restoring_shared(c);
    for (unsigned i = 0; i < RESTORING_CLIENTS && restoring_is_on(c); i++) {
        uint64_t expected = client;
        if (!atomic_compare_exchange_strong(&r->client[i], &expected, 0) || i != 0 || client == 0)
            continue;
        if (restoring_is_marked(c))
            restoring_warn(c);
        else
            log_notice("the restore has ended: clients are served again");
    }
}

void
restoring_start(struct control_sh *c)
{
    struct restoring_sh *r = restoring_shared(c);
    for (unsigned i = 0; i < RESTORING_CLIENTS; i++)
        atomic_store(&r->client[i], 0);
    atomic_store(&r->awaited, 0);
    atomic_store(&r->served_ns, 0);
    atomic_store(&r->spent, 0);
    atomic_store(&r->mover, 0);
    atomic_store(&r->mover_from_redis, 0);
    restoring_warn(c);
}

void
restoring_warn(const struct control_sh *c)
{
    if (restoring_is_marked(c))
        log_warning("a restore has not finished, so clients get LOADING: run kvstash-cli restore "
                    "again, with the backup or with the file that has kept the former data");
}
