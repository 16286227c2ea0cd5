/* etcd_members_internal.h - internal declarations of the files that manage etcd's members
 * (etcd_members.h).
 *
 * IDs are those of sentinels. Returned strings and entries are borrowed from the record or the
 * list. A function that sends a request sets `busy` until the reply arrives; no other step runs
 * meanwhile.
 *
 * Process: sentinel. Fails: logged; etcd_members_turn tries again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_MEMBERS_INTERNAL_H
#define KVSTASH_SENTINEL_ETCD_MEMBERS_INTERNAL_H

#include <jansson.h>

#include "sentinel/etcd/http.h"
#include "sentinel/sentinel.h"

#define ETCD_MEMBERS_TIMEOUT_MS 5000 /* of each request */

/* ---- etcd_members_record.c ---- */
/* The first entry with this text in the field; NULL: none. */
const json_t *etcd_members_find(const json_t *list, const char *field, const char *text);
/* The sentinel that has announced that it joins, or leaves; "": none. */
const char *etcd_members_joiner(const struct etcd_cluster *e);
const char *etcd_members_leaver(const struct etcd_cluster *e);
/* NULL: that sentinel has no member. */
const json_t *etcd_members_get(const struct etcd_cluster *e, const char *id);
/* Does the record have the local member with its current URL? */
bool etcd_members_has_local(const struct sentinel *s);
/* New lists of members for etcd_members_write. */
json_t *etcd_members_without(const struct etcd_cluster *e, const char *id);
json_t *etcd_members_with_local(const struct sentinel *s);
/* Writes members, joiner and leaver, unless the record has changed. Takes ownership of the list. */
void etcd_members_write(struct sentinel *s, json_t *list, const char *who, const char *leaves);
/* Directs requests to the record's members, the local one first. */
void etcd_members_update_urls(struct sentinel *s);

/* ---- etcd_members_choose.c; `leaves` is a member that is about to go, or "" ---- */
/* Has that sentinel missed its heartbeats for some seconds? */
bool etcd_members_is_away(const struct sentinel *s, const char *id);
bool etcd_members_could_join(
    const struct sentinel *s, const struct other_sentinel *o, const char *leaves);
/* Could another sentinel take a member? Stays true while etcd elects, unlike
 * etcd_members_could_join. */
bool etcd_members_has_spare(const struct sentinel *s);
/* Has a sentinel with a higher merit appeared? A new cluster gets its primaries while a joiner
 * waits. */
bool etcd_members_has_better_joiner(const struct sentinel *s, const char *leaves);
/* Whose member may this sentinel replace now? "": there is room for one more. NULL: it may not
 * join. */
const char *etcd_members_free_place(const struct sentinel *s);
/* etcd takes no fourth member while one is down, and a sentinel that waits for that would keep the
 * dead member's successor out. */
bool etcd_members_blocks_successor(const struct sentinel *s);

/* ---- etcd_members_api.c ---- */
/* `what` is "list", "add", "remove", "promote" or "update". Takes ownership of the JSON body. */
void etcd_members_request(struct sentinel *s, const char *what, json_t *body, http_done *done);
/* Completes a request. If it failed, logs that etcd cannot do `what`, a string literal, and returns
 * false. */
bool etcd_members_answered(struct sentinel *s, long status, const char *why, const char *what);
/* Calls `next` with the members as etcd knows them. */
void etcd_members_list(struct sentinel *s, void (*next)(struct sentinel *s, const json_t *list));
/* These two find the local member in such a list. */
bool etcd_members_is_local(const struct etcd_cluster *e, const json_t *m);
const json_t *etcd_members_find_local(const struct etcd_cluster *e, const json_t *list);

/* ---- etcd_members_join.c ---- */
/* The next step of a sentinel without a member, and of one with a learner. */
void etcd_members_join_step(struct sentinel *s);
void etcd_members_promote_step(struct sentinel *s);
/* For etcd_members_list: adds the local member to the record, stops it if etcd has removed it, or
 * replaces it if it cannot start. */
void etcd_members_check_local(struct sentinel *s, const json_t *list);
/* Stops the local member, which etcd has removed, and deletes its data. */
void etcd_members_retire(struct sentinel *s, const char *why);

/* ---- etcd_members_leave.c ---- */
/* The next step of etcd_members_leave or etcd_members_expel. */
void etcd_members_leave_step(struct sentinel *s);
/* For etcd_members_list: removes the member of the sentinel that the field `removing` names. */
void etcd_members_remove(struct sentinel *s, const json_t *list);
/* Has the local member left? The record counts only while etcd answers. */
bool etcd_members_has_left(const struct sentinel *s);
/* Gives the member up if the own server was removed from its group. */
void etcd_members_leave_if_removed(struct sentinel *s);

#endif
