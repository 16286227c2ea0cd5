/* groups.h - the groups that a sentinel watches, their members, and other sentinels.
 *
 * Process: sentinel. Fails: returned.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_H
#define KVSTASH_SENTINEL_GROUPS_H

#include "sentinel/sentinel.h"

/* ---- groups ---- */

/* NULL: *wrong says why, in redis-sentinel's words. */
struct group *group_add(struct sentinel *s, const char *name, const char *host, int64_t port,
    int64_t quorum, const char **wrong);
struct group *group_find(const struct sentinel *s, const char *name);
struct group *group_find_primary(const struct sentinel *s, const char *host, int64_t port);
void group_remove(struct group *g);
unsigned group_count(const struct sentinel *s);
/* Forgets followers and a change of leaders; connections begin anew. */
void group_reset(struct group *g);
/* The leader is another one now, a follower or somebody new. The old one becomes a follower. */
void group_switch(struct group *g, const struct endpoint *primary);
/* Makes one entry of two that name the same server: by its name and by its address, as when a name
 * server tells a new address late, or by two addresses with one run id. True: it has. */
bool group_merge(struct group *g);
/* Whom clients are told: the promoted follower as soon as it leads. */
const struct endpoint *group_primary_address(const struct group *g);
/* Who leads, as the engine has it. */
struct member *group_current_primary(const struct group *g);
/* Do its servers elect their leader (quorum-members)? */
bool group_votes(const struct group *g);
#define GROUP_ELECTION                                                                             \
    "the servers replace a failed primary by their own vote, after twice down-after-milliseconds"
/* What happens if a primary fails while etcd does not answer, as a clause; a literal. */
const char *groups_without_etcd(const struct sentinel *s);
/* What a command is called at its servers. */
const char *group_command(const struct group *g, const char *name);
/* NULL: servers do not take this name, and are not told to which group they belong. */
const char *group_name_for_servers(const struct group *g);
void group_rename(struct group *g, const char *from, const char *to);

/* Nothing is known of it. */
void record_clear(struct record *r);

/* ---- members ---- */

/* NULL: the host or the port is wrong, as *wrong says; or the group has it, and *wrong is NULL. */
struct member *member_add(struct group *g, const char *host, int64_t port, const char **wrong);
struct member *member_find(const struct group *g, const struct endpoint *at);
/* Its address, as lists in the engine have it. */
void member_address(const struct member *m, char name[ENDPOINT_TEXT]);
/* Has such a list its address, or the one before? */
bool member_is_in(char *const *list, const struct member *m);
/* Are these one process? It may have got another address. */
bool member_is_same(const struct member *a, const struct member *b);
/* The leader, then all followers: begins with NULL, and ends with it. */
static inline struct member *
member_next(const struct group *g, const struct member *m)
{
    return !m ? g->primary : m == g->primary ? g->replicas : m->next;
}
void member_remove(struct member *m);
/* Is the group so new that no follower has heard its leader's first token? From then on one can tell that it
 * lacks nothing. */
bool group_is_new(const struct group *g);
/* Did the replica have a link when the primary's lease was last renewed? Only clusters know. */
bool member_was_linked(const struct member *m);
void member_disconnect(struct member *m);
/* It is judged anew from now on. */
void member_refresh(struct member *m);
unsigned member_count(const struct group *g); /* followers */
/* A cluster's nodes say no hello (hello.h): the cluster's clients would hear it. */
static inline bool
member_hears_hello(const struct member *m)
{
    return !m->group->sentinel->node;
}
/* Is it connected, and not suspected of being in another group (identity.h)? */
static inline bool
member_is_verified(const struct member *m)
{
    return m->commands && !m->unverified;
}
static inline bool
member_is_connected(const struct member *m)
{
    return m->commands && (m->hello || !member_hears_hello(m));
}

/* ---- other sentinels ---- */

/* 40 random digits. */
void sentinel_make_id(char id[SENTINEL_ID + 1]);
struct other_sentinel *other_find(const struct sentinel *s, const char *id);
/* Finds or makes it. */
struct other_sentinel *other_add(struct sentinel *s, const char *id);
void other_remove(struct sentinel *s, struct other_sentinel *o);
bool other_watches(const struct other_sentinel *o, const char *group);
bool other_considers_down(const struct other_sentinel *o, const char *group);
unsigned other_count(const struct group *g);

/* May the server have a state that this sentinel has not heard yet? */
static inline bool
member_is_unheard(const struct member *m)
{
    return !m->state.at_ms && !m->refuses_kvstash && (m->is_kvstash || !m->info_ms);
}

#endif
