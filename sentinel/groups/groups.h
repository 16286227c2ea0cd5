/* groups.h - adds, finds and removes the groups that a sentinel watches, their servers, and the
 * other sentinels.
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
/* Forgets the replicas and any running failover, and closes the connections. */
void group_reset(struct group *g);
/* Makes a replica, or a server not known so far, the primary. The old primary becomes a replica. */
void group_switch(struct group *g, const struct endpoint *primary);
/* Merges two entries for the same server: a name and an address, as when DNS is late with a new
 * address, or two addresses with one run id. True: it has merged two. */
bool group_merge(struct group *g);
/* The primary's address for clients: that of the promoted replica as soon as etcd has recorded
 * it. */
const struct endpoint *group_primary_address(const struct group *g);
/* The same server, as a member. */
struct member *group_current_primary(const struct group *g);
/* Do its servers elect their primary (quorum-members)? */
bool group_votes(const struct group *g);
#define GROUP_ELECTION                                                                             \
    "the servers replace a failed primary by their own vote, after twice down-after-milliseconds"
/* Returns a static clause that describes what happens if a primary fails while etcd does not
 * answer. */
const char *groups_without_etcd(const struct sentinel *s);
/* The command's name on the group's servers (rename-command). */
const char *group_command(const struct group *g, const char *name);
/* NULL: servers would reject the group's name, so the sentinel does not send it. */
const char *group_name_for_servers(const struct group *g);
void group_rename(struct group *g, const char *from, const char *to);

/* The address of a running server or sentinel of the group that is too old for this version
 * (lib/base/version.h); NULL: there is none. Its reports lack facts that an election needs, so this
 * sentinel runs no failover. It still renews leases, so the primary keeps serving. */
const struct endpoint *group_older_peer(const struct group *g);

/* Frees the record's lists, and zeroes it. */
void record_clear(struct record *r);

/* ---- members ---- */

/* NULL: the host or the port is wrong, as *wrong says. Or *wrong is NULL: the group has it, or the
 * port is 0, with which a primary lists a tool that reads a snapshot or the stream. */
struct member *member_add(struct group *g, const char *host, int64_t port, const char **wrong);
struct member *member_find(const struct group *g, const struct endpoint *at);
/* Writes its address in the form that lists in etcd use. */
void member_address(const struct member *m, char name[ENDPOINT_TEXT]);
/* Does such a list contain its current or previous address? */
bool member_is_in(char *const *list, const struct member *m);
/* Are these one process? It may have got another address. */
bool member_is_same(const struct member *a, const struct member *b);
/* Does its last INFO show that it has no quorum-members? False before the first INFO. */
bool member_has_no_vote(const struct member *m);
/* Is it a voting server that has no data of a primary yet? Its group or its disk is new. */
bool member_awaits_data(const struct member *m);
/* Iterates over the primary, then all replicas. Pass NULL first; it returns NULL at the end. */
static inline struct member *
member_next(const struct group *g, const struct member *m)
{
    return !m ? g->primary : m == g->primary ? g->replicas : m->next;
}
void member_remove(struct member *m);
/* Is the group so new that no replica has received its primary's first token? Only after that can a
 * replica report that it lacks nothing. */
bool group_is_new(const struct group *g);
/* Did the replica have a link when the primary's lease was last renewed? Only clusters know. */
bool member_was_linked(const struct member *m);
void member_disconnect(struct member *m);
/* Resets the server's failure detection and failover progress. */
void member_refresh(struct member *m);
unsigned member_count(const struct group *g); /* replicas only */
/* Cluster nodes publish no hello messages (hello.h), because the cluster's clients would receive
 * them. */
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

/* Writes 40 random hexadecimal digits. */
void sentinel_make_id(char id[SENTINEL_ID + 1]);
struct other_sentinel *other_find(const struct sentinel *s, const char *id);
/* Finds or creates the entry. */
struct other_sentinel *other_add(struct sentinel *s, const char *id);
void other_remove(struct sentinel *s, struct other_sentinel *o);
bool other_watches(const struct other_sentinel *o, const char *group);
bool other_considers_down(const struct other_sentinel *o, const char *group);
unsigned other_count(const struct group *g);

/* Does this sentinel still lack a state that the server may be able to report? */
static inline bool
member_is_unheard(const struct member *m)
{
    return !m->state.at_ms && !m->refuses_kvstash && (m->is_kvstash || !m->info_ms);
}

#endif
