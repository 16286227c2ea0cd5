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
    return grow_is_settled(s) ? NULL : "this sentinel's etcd is not a voting member yet";
}

void
ready_turn(struct sentinel *s)
{
    if (s->was_ready || !(s->node || s->settings.is_member) || ready_why_not(s))
        return;
    s->was_ready = fd_write_all(STDOUT_FILENO, READY, sizeof READY - 1);
}
