/* ready.c - see ready.h. */
#include "sentinel/front/ready.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"

#define READY "READY=1\n" /* also in replication/agent/subprocess.h */

static const char *
explain_no_etcd(const struct sentinel *s, const char *cause)
{
    static char text[256];
    snprintf(text, sizeof text, "%s, so %s; see the log", cause, groups_without_etcd(s));
    return text;
}

const char *
ready_why_not(const struct sentinel *s)
{
    if (!etcd_of(s)->store)
        return explain_no_etcd(s, "etcd is not set up yet");
    if (!consensus_is_fresh(s))
        return explain_no_etcd(s, "etcd does not answer");
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->record.is_foreign || (s->settings.is_member && !g->record.revision))
            return explain_no_etcd(s, "etcd has no record of this group");
    if (etcd_members_are_settled(s))
        return NULL;
    return etcd_members_include(s, s->id) && etcd_of(s)->has_voted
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
