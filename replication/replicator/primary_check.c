/* primary_check.c - see primary_check.h. */
#include "replication/replicator/primary_check.h"

#include <stdio.h>
#include <string.h>

#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "replication/replicator/token_store.h"
#include "lib/topology/ancestry.h"
#include "lib/topology/data_token.h"
#include "lib/topology/elector.h"
#include "lib/base/xassert.h"

bool
primary_check_read_group(struct primary_check *t, struct replicator *r, const char *line)
{
    struct group_id peer;
    char room[GROUP_ID_TEXT];
    if (line[0] != '+' || !group_id_read(&peer, line + 1, strlen(line + 1), room))
        return strcmp(line, "-" VOTES_OTHER_GROUP) != 0;
    t->group_id = peer.id;
    return votes_is_own_group(&r->engine, &peer);
}

bool
primary_check_read(struct primary_check *t, const struct replicator *r, const char *line)
{
    unsigned long token = 0, end = 0, second = 0, db = 0, ancestry = 0;
    char id[REPLICA_ID + 1] = "";
    struct replica_ids ids;
    t->list = (struct member_list){0};
    int list_at = 0, skip = 0;
    if (sscanf(line, "+OK %lu %lu %40s %lu %lu %d %*d %n", &token, &end, id, &second, &db,
            &t->answers, &list_at) != 6 ||
        list_at == 0 || token > DATA_TOKEN_MOST)
        return false;
    sscanf(line + list_at, "ancestry=%lx %n", &ancestry, &skip);
    member_list_read(&t->list, line + list_at + skip);
    t->ancestry = ancestry_is_valid(ancestry) ? ancestry : 0;
    t->list.id = t->group_id;
    t->token = token;
    t->whole = end;
    replica_ids(r->sh, &ids); /* the primary's replication ID was `id` before `second` */
    t->common = second > 0 && strcmp(id, ids.id) == 0 ? second - 1 : UINT64_MAX;
    t->common_db = db;
    return true;
}

const char *
primary_check_refusal(struct primary_check *t, struct replicator *r)
{
    const struct votes_sh *v = votes_shared(r->engine.control);
    const struct promise_offer offer = {.token = t->token,
        .ancestry = t->ancestry,
        .is_primary = t->whole != UINT64_MAX || failover_state(r->sh) == FAILOVER_REPLICATES,
        .serves = t->answers != 0,
        .named = t->list.named && t->whole != UINT64_MAX,
        .has_list = t->list.version.token != 0,
        .same_list = strcmp(t->list.text, r->members.list.text) == 0,
        .votes = votes_on(&r->engine)};
    switch (promise_judge(v, &offer)) {
    case PROMISE_REPLICATE:
        token_store_drop_backup(r);
        return NULL;
    case PROMISE_NO_PRIMARY:
        return "it is not a primary";
    case PROMISE_BAD_TOKEN:
        snprintf(t->why, sizeof t->why,
            "its election token is %lu, but this server has accepted token %lu",
            (unsigned long)t->token, (unsigned long)atomic_load(&v->promised));
        return t->why;
    case PROMISE_SPLIT_OFF:
        return "it has other members, and its data have diverged from this server's. Start the "
               "servers whose data you give up with an empty directory";
    case PROMISE_FORGOTTEN:
        return "it has no majority without this server, which lost its voting record and cannot be "
               "counted";
    case PROMISE_DEPOSE:
        token_store_promise(r, t->token + 1);
        return "it was elected without this server, whose disk is new or has other data: the group "
               "elects again";
    }
    never_reached("unknown verdict on a primary");
}

bool
primary_check_take_list(const struct primary_check *t, struct replicator *r)
{
    struct member_list list = t->list;
    const struct members *m = &r->members;
    return !m->desired.text[0] || !elector_take_list(&list, t->token, &m->list, m->desired.text) ||
        members_adopt(r, &list);
}
