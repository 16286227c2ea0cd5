/* list_change.h - changes a group's member list, step by step, to the newest quorum-members
 * setting.
 *
 * The primary takes these steps. Every server also tracks its own position in the list here.
 * membership.h has the rules.
 *
 * Process: the replicator. Locks, clocks, sockets and files: none. Crash: each step depends only on
 * the stored list.
 */
#ifndef KVSTASH_TOPOLOGY_LIST_CHANGE_H
#define KVSTASH_TOPOLOGY_LIST_CHANGE_H

#include "lib/topology/elector.h"
#include "lib/topology/replica_links.h"
#include "lib/topology/votes_state.h"

/* The primary at this moment. Pointers are borrowed. */
struct list_change_facts {
    int64_t now_ms; /* the clock of `links` */
    bool has_lease;
    uint64_t random; /* used only while the list has no ID */
    const struct member_list *list;
    uint64_t since; /* the stream ended here when that list came into force */
    const struct desired_members *desired;
    const struct replica_links *links;
    const struct votes_resolver *resolver; /* may be NULL */
};

enum list_change_action {
    LIST_CHANGE_DONE,  /* the list equals the newest quorum-members */
    LIST_CHANGE_REST,  /* nothing changes without a lease */
    LIST_CHANGE_WAIT,  /* for `missing` */
    LIST_CHANGE_ADOPT, /* take `own`, store `list`, and close all links */
};
struct list_change {
    struct member_list list;
    struct replica_role own;        /* the primary's address in it */
    const char *desired;            /* WAIT: the newest quorum-members; borrowed */
    char missing[MEMBER_LIST_TEXT]; /* WAIT: have not caught up; "": the list would be too long */
};
enum list_change_action list_change_step(
    struct votes_sh *v, const struct list_change_facts *f, struct list_change *c);

/* This list has come into force: updates v->self, v->unlisted and v->own. */
void list_change_find_self(struct votes_sh *v, const struct member_list *list);
/* Likewise after elector_step, since a candidate learns its place by asking itself. at: the address
 * of e->vote.self, if it has answered. */
void list_change_note_self(struct votes_sh *v, const struct member_list *list,
    const struct elector *e, const struct replica_role *at);
/* quorum-members is this text, which is not empty. Stores and returns when it last changed. */
int64_t list_change_note_desired(const struct votes_store *s, const char *text, int64_t wall_ms);

#endif
