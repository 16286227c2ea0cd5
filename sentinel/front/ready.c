/* ready.c - see ready.h. */
#include "sentinel/front/ready.h"

#include <unistd.h>

#include "lib/base/fd.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/groups/agree.h"

#define READY "READY=1\n" /* also in replication/agent/program.h */

const char *
ready_why_not(const struct sentinel *s)
{
    if (!engine_of(s)->store)
        return "etcd is not set up yet, so no failover is possible; see the log";
    if (!agree_is_fresh(s))
        return "etcd does not answer, so no failover is possible; see the log";
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->record.is_foreign || (s->settings.is_member && !g->record.revision))
            return "etcd has no record of this group, so no failover is possible; see the log";
    if (grow_is_settled(s))
        return NULL;
    return grow_is_member(s, s->id) && engine_of(s)->has_voted
        ? "etcd does not have its three members yet"
        : "this sentinel's etcd is not a voting member yet";
}

void
ready_turn(struct sentinel *s)
{
    if (s->was_ready || ready_why_not(s))
        return;
    bool has_server = s->node || s->settings.is_member;
    s->was_ready = !has_server || fd_write_all(STDOUT_FILENO, READY, sizeof READY - 1);
}
