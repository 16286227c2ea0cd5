/* grow_join.c - adds this sentinel's member to etcd as a learner, and promotes it (grow.h).
 *
 * The member that it replaces is removed first: from the record, then from etcd.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/grow_own.h"
#include "sentinel/engine/part.h"
#include "sentinel/engine/way.h"
#include "sentinel/groups/agree.h"

#define JOIN_MAX_MS 300000 /* a new member gets its vote in that time, or is replaced */

#define JOIN_MS 10000 /* it is replaced sooner if it writes nothing for so long */
#define VAIN_MOST 3u  /* after so many attempts in a row another sentinel may try */
#define REST_MS 5000  /* for so long, then for twice as long each time, */
#define VAIN_MAX 9u   /* up to 320 s */
#define FAILURES_MAX 4u
#define VOTES_ALREADY "etcdserver: can only promote a learner member"
#define IS_REMOVED "etcdserver: member not found"
#define REPLACED "it was replaced while it was down"

static void
removed(void *arg, long status, const json_t *answer, const char *why)
{
    (void)answer;
    grow_answered(arg, status, why, "remove a member");
}

/* This member is known to the engine: it can be started. */
static void
added(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    struct engine *e = engine_of(s);
    size_t i;
    const json_t *m;
    struct buf b;
    if (!grow_answered(s, status, why, "add this member"))
        return;
    const char *id = grow_text(json_object_get(answer, "member"), "ID");
    buf_init(&b);
    json_array_foreach(json_object_get(answer, "members"), i, m)
    {
        const char *name = grow_text(m, "name");
        const char *url = json_string_value(json_array_get(json_object_get(m, "peerURLs"), 0));
        buf_printf(&b, "%s%s=%s", i ? "," : "", name[0] ? name : e->etcd.name, url ?: "");
    }
    buf_append(&b, "", 1);
    snprintf(e->etcd.members, sizeof e->etcd.members, "%s", b.data);
    snprintf(e->learner, sizeof e->learner, "%s", id[0] ? id : "?");
    buf_destroy(&b);
    etcd_forget(&e->etcd); /* of an earlier member */
    e->etcd.joins = true;
    e->member = true;
    e->added_ms = clock_ms();
    e->is_late = false;
    way_add(s, s->id, e->etcd.client);
    engine_remember(e);
    log_notice("joining the etcd cluster as %s, with data in %s", e->etcd.client, e->etcd.dir);
}

/* Is it to go before this sentinel joins? What an earlier attempt has left, this one's or another's,
 * and the member in whose place this one comes. */
static bool
is_left_over(const struct engine *e, const json_t *m)
{
    const char *name = grow_text(m, "name"); /* the sentinel's id; "": it never ran */
    return grow_is_own(e, m) || json_is_true(json_object_get(m, "isLearner")) ||
        (name[0] && !grow_member(e, name));
}

/* Removes one after the other; then adds this member. */
static void
join(struct sentinel *s, const json_t *list)
{
    const struct engine *e = engine_of(s);
    size_t i = 0;
    while (i < json_array_size(list) && !is_left_over(e, json_array_get(list, i)))
        i++;
    if (i < json_array_size(list))
        grow_ask(s, "remove", json_pack("{s:s}", "ID", grow_text(json_array_get(list, i), "ID")),
            removed);
    else
        grow_ask(
            s, "add", json_pack("{s:[s], s:b}", "peerURLs", e->etcd.peer, "isLearner", 1), added);
}

void
grow_retire(struct sentinel *s, const char *why)
{
    struct engine *e = engine_of(s);
    etcd_forget(&e->etcd);
    e->member = false;
    e->learner[0] = '\0';
    grow_aim(s);
    engine_remember(e);
    log_notice("stopping this sentinel's etcd member: %s", why);
}

/* Does the own member exit at each start, while the others go on without it? One that lacks only disk
 * space or its program stays if no other sentinel could take its place: a new member would fail
 * here too, and this one can still restore the majority when a second member is lost. */
static bool
is_broken(const struct sentinel *s)
{
    const struct etcd *x = &engine_of(s)->etcd;
    return !x->pid && x->failures >= FAILURES_MAX && agree_read_ms(s) > x->ended_ms &&
        (!x->lacks_means || grow_has_spare(s));
}

/* This sentinel joins in its own place. The data stay until etcd has removed the member. */
static void
replace_own(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    xassert(e->member && !e->learner[0] && !e->etcd.pid);
    log_warning("the local etcd has failed %u times in a row: replacing this member with a new "
                "one, which copies the data of the others",
        e->etcd.failures);
    e->member = false;
    grow_aim(s);
    engine_remember(e);
}

void
grow_look_up(struct sentinel *s, const json_t *list)
{
    const struct engine *e = engine_of(s);
    if (!grow_own_in(e, list))
        grow_retire(s, REPLACED);
    else if (!grow_member(e, s->id))
        grow_write(s, grow_with_own(s), "", grow_leaver(e));
    else if (is_broken(s))
        replace_own(s);
}

static void
take_vote(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    e->learner[0] = '\0';
    e->vain = 0;
    grow_aim(s); /* from now on it is asked first */
    engine_remember(e);
    log_notice("this sentinel's etcd is now a voting member");
}

/* The next attempt begins with a new member and without data. After some attempts another sentinel may have the
 * place; if there is none, this one goes on trying. */
static void
fail_to_join(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    grow_retire(s, "it was not promoted to a voting member");
    e->vain += e->vain < VAIN_MAX;
    if (e->vain < VAIN_MOST)
        return;
    int64_t rest_ms = REST_MS << (e->vain - VAIN_MOST);
    e->unfit_until_ms = clock_ms() + rest_ms;
    log_warning("the local etcd keeps exiting or is too slow to join, so another sentinel takes "
                "its place; if there is none, this one retries in %d s. Its version may be older "
                "than that of the other members: see %s/etcd.log",
        (int)(rest_ms / 1000), e->etcd.dir);
}

/* The engine takes the member out before its etcd loses its data: if the member has a vote after all, and this
 * sentinel did not hear of it, the engine may have no majority without it. */
static void
begin_anew(struct sentinel *s, const json_t *list)
{
    const json_t *own = grow_own_in(engine_of(s), list);
    if (!own)
        fail_to_join(s);
    else if (!json_is_true(json_object_get(own, "isLearner")))
        take_vote(s);
    else
        grow_ask(s, "remove", json_pack("{s:s}", "ID", grow_text(own, "ID")), removed);
}

/* The own member has no vote yet. Often another one came or went while its etcd began, so that was told of the wrong
 * ones. One that was killed before it had received anything, and whose member another sentinel has taken out since,
 * neither ends nor answers when it is started again. A slow machine gets more time with each attempt. */
static void
note_delay(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    const int64_t waited_ms = clock_ms() - e->added_ms, limit_ms = JOIN_MS * (e->vain + 1LL);
    /* A member answers only when it has replayed the log, and the next one would start over. */
    e->is_late = waited_ms > JOIN_MAX_MS ||
        (waited_ms > limit_ms && !etcd_has_written(&e->etcd, limit_ms));
}

/* Has the own member no vote yet, and is it to begin anew? */
static bool
joins_in_vain(const struct engine *e)
{
    bool ended = !e->etcd.pid && e->etcd.began_ms >= e->added_ms;
    return e->member && e->learner[0] && (ended || e->is_late);
}

static void
promoted(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)answer;
    if (strcmp(why, VOTES_ALREADY) == 0 || grow_answered(s, status, why, "promote this member")) {
        engine_of(s)->busy = false;
        take_vote(s);
    } else if (strcmp(why, IS_REMOVED) == 0) {
        grow_retire(s, REPLACED);
    } else {
        note_delay(s);
    }
}

/* A member that began with a snapshot answers clients only seconds later: until then it has no vote, and nobody
 * asks it. */
static void
served(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)answer;
    if (grow_answered(s, status, why, "answer through this member"))
        grow_ask(s, "promote", json_pack("{s:s}", "ID", engine_of(s)->learner), promoted);
    else
        note_delay(s);
}

void
grow_promote_step(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    if (joins_in_vain(e)) {
        grow_list(s, begin_anew);
        return;
    }
    e->busy = true;
    engine_ask_own(s, "/v3/maintenance/status", json_object(), GROW_TIMEOUT_MS, served);
}

void
grow_join_step(struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    bool is_joining = strcmp(grow_joiner(e), s->id) == 0;
    const char *leaves = grow_free_place(s);
    bool gives_way = !e->succeeds[0] && grow_has_better_joiner(s, "");
    if (is_joining && (part_is_unfit(s) || grow_blocks_successor(s) || gives_way))
        grow_write(s, grow_without(e, ""), "", grow_leaver(e));
    else if (!is_joining && leaves)
        grow_write(s, grow_without(e, leaves), s->id, grow_leaver(e));
    else if (is_joining && engine_certify(s))
        grow_list(s, join);
}
