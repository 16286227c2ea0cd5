/* terms.c - see terms.h. */
#include "replication/replicator/terms.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "replication/replicator/hold.h"
#include "lib/topology/elector.h"
#include "lib/topology/lease_rules.h"

bool
terms_read_group(struct terms *t, struct replicator *r, const char *line)
{
    struct group_id peer;
    char room[GROUP_ID_TEXT];
    if (line[0] != '+' || !group_id_read(&peer, line + 1, strlen(line + 1), room))
        return strcmp(line, "-" VOTES_OTHER_GROUP) != 0;
    t->group_id = peer.id;
    t->admitted = votes_is_own_group(&r->engine, &peer);
    return t->admitted;
}

bool
terms_is_foreign(const struct terms *t, struct replicator *r)
{
    return !t->admitted && !votes_is_own_group(&r->engine, &(struct group_id){0, t->list.text, ""});
}

bool
terms_read(struct terms *t, const struct replicator *r, const char *line)
{
    unsigned long token = 0, end = 0, second = 0, db = 0;
    char id[REPLICA_ID + 1] = "";
    struct replica_ids ids;
    t->answers = 1;
    t->up_s = -1;
    t->list = (struct member_list){0};
    int list_at = 0;
    if (sscanf(line, "+OK %lu %lu %40s %lu %lu %d %ld %n", &token, &end, id, &second, &db,
            &t->answers, &t->up_s, &list_at) < 2)
        return false;
    if (list_at)
        member_list_read(&t->list, line + list_at);
    t->list.id = t->group_id;
    t->token = token;
    t->whole = end;
    replica_ids(r->sh, &ids); /* its stream was called `id` up to that byte */
    t->common = second > 0 && strcmp(id, ids.id) == 0 ? second - 1 : UINT64_MAX;
    t->common_db = db;
    return true;
}

/* Two members that followed each other would never notice that nobody leads. PSYNC asks the successor to lead that
 * FAILOVER has chosen. */
static bool
needs_leader(const struct replicator *r)
{
    return votes_on(&r->engine) && !atomic_load(&votes_shared(r->engine.control)->unlisted) &&
        failover_state(r->sh) != FAILOVER_FOLLOWS;
}

/* A backup was restored here. The group takes its data if all had been ended for that, so that the leader was
 * started later; one that has run all the time keeps its own. NULL: this server follows it. */
static const char *
settle_backup(const struct terms *t, struct replicator *r)
{
    uint64_t backup = hold_backup(r);
    enum lease_backup what = LEASE_BACKUP_IS_LATE;
    if (backup == 0)
        return NULL;
    if (votes_on(&r->engine) && t->up_s >= 0)
        what = lease_rules_backup(
            token_file_restored_s(backup), t->up_s, t->asked_ms / 1000, clock_wall_ms() / 1000);
    if (what == LEASE_BACKUP_ASK_AGAIN)
        return "its reply came too late to decide whether the group should use the restored backup";
    if (what == LEASE_BACKUP_COUNTS) {
        hold_promise(r, backup); /* it hears that, and leads no more */
        return "it started after a backup was restored here, so the backup takes precedence over "
               "its data";
    }
    hold_leave_backup(r);
    return NULL;
}

const char *
terms_refusal(struct terms *t, struct replicator *r)
{
    uint64_t promised = atomic_load(&votes_shared(r->engine.control)->promised);
    if (t->whole == UINT64_MAX && needs_leader(r))
        return "it is not a primary";
    if (!lease_rules_follows(promised, t->token) || !votes_is_token(&r->engine, t->token)) {
        snprintf(t->why, sizeof t->why,
            "its election token is %lu, but this server has accepted token %lu",
            (unsigned long)t->token, (unsigned long)promised);
        return t->why;
    }
    if (votes_on(&r->engine) && !lease_rules_counts(promised == 0, t->answers != 0))
        return "it has no majority without this server, which lost its voting record and cannot be "
               "counted";
    return settle_backup(t, r);
}

bool
terms_take_list(const struct terms *t, struct replicator *r)
{
    struct member_list list = t->list;
    const struct members *m = &r->members;
    return !m->wish.text[0] || !elector_take_list(&list, t->token, &m->list, m->wish.text) ||
        members_adopt(r, &list);
}
