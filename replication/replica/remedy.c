/* remedy.c - see remedy.h. */
#include "replication/replica/remedy.h"

#include <stdio.h>

#include "replication/replica/votes.h"
#include "shm/shm_damage.h"

bool
remedy_has_log(const struct control_sh *c)
{
    const struct persist_sh *p = &c->persist;
    /* after a failed sync, a lost file or a full sync; damaged data never become a base */
    const bool needs_base = persist_place(p).increment == 0 &&
        atomic_load(&p->start) == PERSIST_START_BASE;
    return atomic_load(&p->aof_state) == PERSIST_AOF_ON && !needs_base;
}

static bool
can_hand_over(const struct control_sh *c)
{
    const struct config_sh *live = &c->config.live;
    return atomic_load(&c->members) != 0 ||
        (config_value(live, PARAM_CLUSTER_ENABLED) && config_value(live, PARAM_CLUSTER_AGENT));
}

enum remedy
remedy_choose(const struct control_sh *c)
{
    const struct replica_sh *r = replica_shared(c);
    const struct replica_role role = replica_role(r);
    const bool has_replica = replica_count(r, REPLICA_IS_ONLINE, 0) > 0;
    if (role.host[0])
        return REMEDY_FULL_SYNC;
    if (has_replica && can_hand_over(c))
        return REMEDY_HAND_OVER;
    if (remedy_has_log(c))
        return REMEDY_RELOAD;
    if (has_replica)
        return REMEDY_FAILOVER;
    return config_requires_log(&c->config.live) ? REMEDY_RESTORE : REMEDY_RESTART;
}

bool
remedy_describe(const struct shm_region *r, char text[REMEDY_TEXT])
{
    static const char *const remedies[] = {
        [REMEDY_FULL_SYNC] = "This replica repairs it with a full sync from its primary",
        [REMEDY_HAND_OVER] = "This primary hands over to a replica and then copies its data",
        [REMEDY_RELOAD] = "The server repairs it by loading its append-only file; if the log says "
                          "that this fails, restart the server",
        [REMEDY_FAILOVER] = "Saves fail. Send FAILOVER or promote a replica: this server then "
                            "copies its data. A restart may lose the writes that no file has",
        [REMEDY_RESTART] = "Saves fail. Restart the server: it serves these data if it can read "
                           "all keys. If not, it loads the last snapshot, and keeps the readable "
                           "keys in a file next to it",
        [REMEDY_RESTORE] = "Saves fail, and the append-only file is incomplete. Restart the "
                           "server: unless it can read all keys, it loads the rest of that file, "
                           "an older snapshot or nothing. It keeps the readable keys in a file, "
                           "which --restore-from loads",
    };
    char reason[SHM_DAMAGE_TEXT];
    if (!shm_damage_is_known(r))
        return false;
    shm_damage_reason(r, reason);
    snprintf(text, REMEDY_TEXT, "the data in memory are damaged (%s). %s", reason,
        remedies[remedy_choose(r->shared)]);
    return true;
}
