/* grow_own.h - what the files behind grow.h share.
 *
 * IDs are those of sentinels. Returned texts and entries are borrowed from the record or the list.
 * A function that sends a request sets engine.busy until the answer; no other step runs meanwhile.
 *
 * Process: sentinel. Fails: logged; grow_turn tries again.
 */
#ifndef KVSTASH_SENTINEL_GROW_OWN_H
#define KVSTASH_SENTINEL_GROW_OWN_H

#include <jansson.h>

#include "sentinel/engine/http.h"
#include "sentinel/sentinel.h"

#define GROW_TIMEOUT_MS 5000 /* of each request */

/* ---- grow_record.c ---- */
/* The first entry with this text in the field; NULL: none. */
const json_t *grow_find(const json_t *list, const char *field, const char *text);
/* The sentinel that has announced that it joins, or leaves; "": none. */
const char *grow_joiner(const struct engine *e);
const char *grow_leaver(const struct engine *e);
/* NULL: that sentinel has no member. */
const json_t *grow_member(const struct engine *e, const char *id);
/* Does the record have the own member with its current URL? */
bool grow_is_entered(const struct sentinel *s);
/* New lists of members for grow_write. */
json_t *grow_without(const struct engine *e, const char *id);
json_t *grow_with_own(const struct sentinel *s);
/* Writes members, joiner and leaver, unless the record has changed. Takes the list over. */
void grow_write(struct sentinel *s, json_t *list, const char *who, const char *leaves);
/* Directs requests to the record's members, the own one first. */
void grow_aim(struct sentinel *s);

/* ---- grow_place.c; `leaves` is a member that is about to go, or "" ---- */
/* Has that sentinel missed its heartbeats for some seconds? */
bool grow_is_away(const struct sentinel *s, const char *id);
bool grow_could_join(const struct sentinel *s, const struct other *o, const char *leaves);
/* Could another sentinel take a member? Stays true while etcd elects, unlike grow_could_join. */
bool grow_has_spare(const struct sentinel *s);
/* Has one with a higher merit appeared? A new cluster gets its primaries while a joiner waits. */
bool grow_has_better_joiner(const struct sentinel *s, const char *leaves);
/* In whose place may this sentinel join now? "": there is room for one more. NULL: nowhere. */
const char *grow_free_place(const struct sentinel *s);
/* etcd takes no fourth member while one is down, and a sentinel that waits for that would keep the
 * dead member's successor out. */
bool grow_blocks_successor(const struct sentinel *s);

/* ---- grow_ask.c ---- */
/* what: "list", "add", "remove", "promote" or "update". Takes the question over. */
void grow_ask(struct sentinel *s, const char *what, json_t *question, http_done *done);
/* Ends a request. False: it failed, and the log says that etcd cannot do `what`, a literal. */
bool grow_answered(struct sentinel *s, long status, const char *why, const char *what);
/* Calls `next` with the members as etcd knows them. */
void grow_list(struct sentinel *s, void (*next)(struct sentinel *s, const json_t *list));
/* These two find the own member in such a list. */
bool grow_is_own(const struct engine *e, const json_t *m);
const json_t *grow_own_in(const struct engine *e, const json_t *list);

/* ---- grow_join.c ---- */
/* The next step of a sentinel without a member, and of one with a learner. */
void grow_join_step(struct sentinel *s);
void grow_promote_step(struct sentinel *s);
/* For grow_list: enters the own member in the record, stops it if etcd has removed it, or replaces
 * it if it cannot start. */
void grow_look_up(struct sentinel *s, const json_t *list);
/* Stops the own member, which etcd has removed, and deletes its data. */
void grow_retire(struct sentinel *s, const char *why);

/* ---- grow_leave.c ---- */
/* The next step of grow_leave or grow_expel. */
void grow_leave_step(struct sentinel *s);
/* For grow_list: removes the member engine.goes. */
void grow_take_out(struct sentinel *s, const json_t *list);
/* Has the own member left? The record counts only while etcd answers. */
bool grow_is_out(const struct sentinel *s);
/* Gives the member up if the own server was removed from its group. */
void grow_follow_server(struct sentinel *s);

#endif
