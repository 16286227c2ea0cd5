/* etcd_members_join.c - adds this sentinel's member to etcd as a learner, and promotes it
 * (etcd_members.h).
 *
 * The member that it replaces is removed first: from the record, then from etcd.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_members_internal.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/groups/consensus.h"

#define JOIN_MAX_MS 300000 /* a new member gets its vote in that time, or is replaced */

#define JOIN_MS 10000        /* it is replaced sooner if it writes nothing for so long */
#define JOINS_BEFORE_REST 3u /* after so many attempts in a row another sentinel may try */
#define REST_MS 5000         /* for so long, then for twice as long each time, */
#define FAILED_JOINS_MAX 9u  /* up to 320 s */
#define FAILURES_MAX 4u
#define VOTES_ALREADY "etcdserver: can only promote a learner member"
#define IS_REMOVED "etcdserver: member not found"
#define REPLACED "it was replaced while it was down"

static void
removed(void *arg, long status, const json_t *answer, const char *why)
{
    (void)answer;
    etcd_members_answered(arg, status, why, "remove a member");
}

/* Once etcd has added the member, its process can start. */
static void
added(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    struct etcd_cluster *e = etcd_of(s);
    size_t i;
    const json_t *m;
    struct buf b;
    if (!etcd_members_answered(s, status, why, "add this member"))
        return;
    const char *id = etcd_members_text(json_object_get(answer, "member"), "ID");
    buf_init(&b);
    json_array_foreach(json_object_get(answer, "members"), i, m)
    {
        const char *name = etcd_members_text(m, "name");
        const char *url = json_string_value(json_array_get(json_object_get(m, "peerURLs"), 0));
        buf_printf(&b, "%s%s=%s", i ? "," : "", name[0] ? name : e->process.name, url ?: "");
    }
    buf_append(&b, "", 1);
    snprintf(e->process.members, sizeof e->process.members, "%s", b.data);
    snprintf(e->learner, sizeof e->learner, "%s", id[0] ? id : "?");
    buf_destroy(&b);
    etcd_process_wipe(&e->process); /* the data of an earlier member */
    e->process.joins = true;
    e->member = true;
    e->added_ms = clock_ms();
    e->is_late = false;
    transport_add(s, s->id, e->process.client);
    etcd_cluster_save(e);
    log_notice(
        "joining the etcd cluster as %s, with data in %s", e->process.client, e->process.dir);
}

/* Must this member be removed before this sentinel joins? True for the leftovers of any sentinel's
 * earlier attempt, and for the member that is being replaced. */
static bool
is_left_over(const struct etcd_cluster *e, const json_t *m)
{
    const char *name = etcd_members_text(m, "name"); /* the sentinel's id; "": it never ran */
    return etcd_members_is_local(e, m) || json_is_true(json_object_get(m, "isLearner")) ||
        (name[0] && !etcd_members_get(e, name));
}

/* Removes one leftover member per call; when none remains, adds the local member. */
static void
add_learner(struct sentinel *s, const json_t *list)
{
    const struct etcd_cluster *e = etcd_of(s);
    size_t i = 0;
    while (i < json_array_size(list) && !is_left_over(e, json_array_get(list, i)))
        i++;
    if (i < json_array_size(list))
        etcd_members_request(s, "remove",
            json_pack("{s:s}", "ID", etcd_members_text(json_array_get(list, i), "ID")), removed);
    else
        etcd_members_request(s, "add",
            json_pack("{s:[s], s:b}", "peerURLs", e->process.peer, "isLearner", 1), added);
}

void
etcd_members_retire(struct sentinel *s, const char *why)
{
    struct etcd_cluster *e = etcd_of(s);
    etcd_process_wipe(&e->process);
    e->member = false;
    e->learner[0] = '\0';
    etcd_members_update_urls(s);
    etcd_cluster_save(e);
    log_notice("stopping this sentinel's etcd member: %s", why);
}

/* Does the local member exit at each start, while the others go on without it? One that lacks only
 * disk space or its program stays if no other sentinel could take its place: a new member would
 * fail here too, and this one can still restore the majority when a second member is lost. */
static bool
is_broken(const struct sentinel *s)
{
    const struct etcd_process *x = &etcd_of(s)->process;
    return !x->pid && x->failures >= FAILURES_MAX && consensus_read_ms(s) > x->ended_ms &&
        (!x->is_machine_fault || etcd_members_has_spare(s));
}

/* Replaces the local member with a new one. The data stay until etcd has removed the old member. */
static void
replace_own(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    xassert(e->member && !e->learner[0] && !e->process.pid);
    log_warning("the local etcd has failed %u times in a row: replacing this member with a new "
                "one, which copies the data of the others",
        e->process.failures);
    e->member = false;
    etcd_members_update_urls(s);
    etcd_cluster_save(e);
}

void
etcd_members_check_local(struct sentinel *s, const json_t *list)
{
    const struct etcd_cluster *e = etcd_of(s);
    if (!etcd_members_find_local(e, list))
        etcd_members_retire(s, REPLACED);
    else if (!etcd_members_get(e, s->id))
        etcd_members_write(s, etcd_members_with_local(s), "", etcd_members_leaver(e));
    else if (is_broken(s))
        replace_own(s);
}

static void
take_vote(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    e->learner[0] = '\0';
    e->failed_joins = 0;
    etcd_members_update_urls(s); /* requests now go to the local member first */
    etcd_cluster_save(e);
    log_notice("this sentinel's etcd is now a voting member");
}

/* The next attempt begins with a new member and without data. After some attempts another sentinel
 * may have the place; if there is none, this one goes on trying. */
static void
fail_to_join(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    etcd_members_retire(s, "it was not promoted to a voting member");
    e->failed_joins += e->failed_joins < FAILED_JOINS_MAX;
    if (e->failed_joins < JOINS_BEFORE_REST)
        return;
    int64_t rest_ms = REST_MS << (e->failed_joins - JOINS_BEFORE_REST);
    e->unfit_until_ms = clock_ms() + rest_ms;
    log_warning("the local etcd keeps exiting or is too slow to join, so another sentinel takes "
                "its place; if there is none, this one retries in %d s. Its version may be older "
                "than that of the other members: see %s/etcd.log",
        (int)(rest_ms / 1000), e->process.dir);
}

/* Removes the member from etcd before its data are deleted. It may have been promoted without this
 * sentinel's knowledge, and then etcd may need it for a majority. */
static void
restart_join(struct sentinel *s, const json_t *list)
{
    const json_t *own = etcd_members_find_local(etcd_of(s), list);
    if (!own)
        fail_to_join(s);
    else if (!json_is_true(json_object_get(own, "isLearner")))
        take_vote(s);
    else
        etcd_members_request(
            s, "remove", json_pack("{s:s}", "ID", etcd_members_text(own, "ID")), removed);
}

/* Decides whether the local learner is stuck. Often another member joined or left while it started,
 * so that it got the wrong initial members. A learner that was killed before it received anything,
 * and that another sentinel has since removed, neither exits nor answers after a restart. A slow
 * machine gets more time with each attempt. */
static void
note_delay(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    const int64_t waited_ms = clock_ms() - e->added_ms,
                  limit_ms = JOIN_MS * (e->failed_joins + 1LL);
    /* A member answers only when it has replayed the log, and the next one would start over. */
    e->is_late = waited_ms > JOIN_MAX_MS ||
        (waited_ms > limit_ms && !etcd_process_has_written(&e->process, limit_ms));
}

/* Has the local learner exited or timed out, so that it must join again? */
static bool
learner_is_stuck(const struct etcd_cluster *e)
{
    bool ended = !e->process.pid && e->process.began_ms >= e->added_ms;
    return e->member && e->learner[0] && (ended || e->is_late);
}

static void
promoted(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)answer;
    if (strcmp(why, VOTES_ALREADY) == 0 ||
        etcd_members_answered(s, status, why, "promote this member")) {
        etcd_of(s)->busy = false;
        take_vote(s);
    } else if (strcmp(why, IS_REMOVED) == 0) {
        etcd_members_retire(s, REPLACED);
    } else {
        note_delay(s);
    }
}

/* A member that started from a snapshot answers clients only seconds later. Until then it is not
 * promoted, so no sentinel uses it. */
static void
served(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)answer;
    if (etcd_members_answered(s, status, why, "answer through this member"))
        etcd_members_request(s, "promote", json_pack("{s:s}", "ID", etcd_of(s)->learner), promoted);
    else
        note_delay(s);
}

void
etcd_members_promote_step(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    if (learner_is_stuck(e)) {
        etcd_members_list(s, restart_join);
        return;
    }
    e->busy = true;
    etcd_cluster_call_local(
        s, "/v3/maintenance/status", json_object(), ETCD_MEMBERS_TIMEOUT_MS, served);
}

void
etcd_members_join_step(struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    bool is_joining = strcmp(etcd_members_joiner(e), s->id) == 0;
    const char *leaves = etcd_members_free_place(s);
    bool gives_way = !e->succeeds[0] && etcd_members_has_better_joiner(s, "");
    if (is_joining && (advert_is_unfit(s) || etcd_members_blocks_successor(s) || gives_way))
        etcd_members_write(s, etcd_members_without(e, ""), "", etcd_members_leaver(e));
    else if (!is_joining && leaves)
        etcd_members_write(s, etcd_members_without(e, leaves), s->id, etcd_members_leaver(e));
    else if (is_joining && etcd_cluster_sign_cert(s))
        etcd_members_list(s, add_learner);
}
