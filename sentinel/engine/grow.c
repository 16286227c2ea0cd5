/* grow.c - see grow.h.
 *
 * The record is {"members": [{"id", "client", "relays"}, ...], "joins": ID or "", "leaves": ID or
 * ""}. Who is to join takes the member that it replaces out of the record, then out of the engine;
 * who leaves does it the other way round. Each step looks at what is there, so a sentinel that dies
 * in the middle goes on where it was, or another one takes its place.
 */
#include "sentinel/engine/grow.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "sentinel/groups/agree.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/part.h"
#include "sentinel/engine/ports.h"
#include "sentinel/engine/way.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/need.h"

#define MEMBERS PLACEMENT_MEMBERS
#define PAUSE_MS 1000 /* from one look to the next, */
#define STEP_MS 250   /* and from one step of an entry to the next */
#define TIMEOUT_MS 5000
#define REPLACES_MS 10000 /* a new sentinel waits so long for a member that is away */
#define AWAY_MS 5000      /* without a sign for so long a member is dead for one that leaves */
#define JOIN_MS 10000 /* a new member gets its vote in that time, or another one takes its place */
#define VAIN_MOST 3u  /* after so many attempts in a row another sentinel may try */
#define REST_MS 5000  /* for so long, then for twice as long each time, */
#define VAIN_MAX 9u   /* up to 320 s */
#define TOLD_MS 60000 /* then the log is told again what this sentinel waits for */
#define TOGETHER_MS 1000 /* nodes that shut down together have all said so by then */
#define ENDING_MS 60000  /* a node that shuts down takes no member for so long, while it saves */
#define ASKS_MS 2000     /* without another grow_hand_over for so long, the shutdown is off */
#define VOTES_ALREADY "etcdserver: can only promote a learner member"
#define IS_REMOVED "etcdserver: member not found"
#define LEAVES "this server is leaving"
#define MOVES "a better placed node has taken it over"
#define REPLACED "it was replaced while it was down"

/* ---- the record ------------------------------------------------------------------------------ */

const char *
grow_text(const json_t *m, const char *field)
{
    return json_string_value(json_object_get(m, field)) ?: "";
}

/* The first one of the list with this text there; NULL: none. */
static const json_t *
find(const json_t *list, const char *field, const char *text)
{
    size_t i = 0;
    while (
        i < json_array_size(list) && strcmp(grow_text(json_array_get(list, i), field), text) != 0)
        i++;
    return json_array_get(list, i);
}

static const char *
joins(const struct engine *e)
{
    return grow_text(e->record, "joins");
}

/* The member that has announced that it leaves. */
static const char *
leaver(const struct engine *e)
{
    return grow_text(e->record, "leaves");
}

const json_t *
grow_members(const struct engine *e)
{
    return json_object_get(e->record, "members");
}

static const json_t *
member_of(const struct engine *e, const char *id)
{
    return find(grow_members(e), "id", id);
}

bool
grow_needs(const struct sentinel *s, const char *id)
{
    const struct engine *e = engine_of(s);
    return !e->record || strcmp(id, s->id) == 0 || strcmp(id, joins(e)) == 0 || member_of(e, id);
}

/* The own member first, then the others. */
static void
aim(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    struct buf b;
    size_t i;
    const json_t *m;
    buf_init(&b);
    if (e->member && !e->learner[0])
        buf_append_str(&b, e->etcd.client);
    json_array_foreach(grow_members(e), i, m)
    {
        const char *url = grow_text(m, "client");
        if (strcmp(grow_text(m, "id"), s->id) == 0)
            continue; /* the record may have its last address */
        if (url[0] && strcmp(url, e->etcd.client) != 0)
            buf_printf(&b, "%s%s", b.len ? "," : "", url);
        if (url[0] && json_is_true(json_object_get(m, "relays")))
            way_add(s, grow_text(m, "id"), url);
    }
    if (joins(e)[0] && !way_is_known(s, joins(e)) && strcmp(joins(e), s->id) != 0)
        way_add(s, joins(e), ""); /* its etcd needs the relays before it has a URL */
    buf_append(&b, "", 1);
    if (b.len > 1)
        engine_aim(e, b.data);
    buf_destroy(&b);
}

void
grow_take(struct sentinel *s, const json_t *value, int64_t revision)
{
    struct engine *e = engine_of(s);
    if (revision <= e->revision || !json_is_array(json_object_get(value, "members")))
        return;
    json_decref(e->record);
    e->record = needed(json_deep_copy(value));
    e->revision = revision;
    aim(s);
}

static void
written(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    (void)a;
    engine_of(s)->busy = false;
    agree_hurry(s); /* the record comes with what is read next */
}

/* Writes the record, if it is as it was. */
static void
write_record(struct sentinel *s, json_t *list, const char *who, const char *leaves)
{
    struct engine *e = engine_of(s);
    struct store_txn *t = store_begin(e->store);
    store_if(t, "engine", e->revision);
    store_put(t, "engine",
        needed(json_pack("{s:o, s:s, s:s}", "members", list, "joins", who, "leaves", leaves)));
    e->busy = true;
    store_send(t, TIMEOUT_MS, written, s);
}

/* All members but this one. */
static json_t *
without(const struct engine *e, const char *id)
{
    json_t *list = needed(json_array());
    size_t i;
    const json_t *m;
    json_array_foreach(grow_members(e), i, m) if (strcmp(grow_text(m, "id"), id) != 0)
        json_array_append_new(list, needed(json_deep_copy(m)));
    return list;
}

static json_t *
with_own(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    json_t *list = without(e, s->id);
    json_array_append_new(list,
        needed(json_pack("{s:s, s:s, s:b}", "id", s->id, "client", e->etcd.client, "relays", 1)));
    return list;
}

/* Does the record have the own member as it is now? */
static bool
is_entered(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    const json_t *m = member_of(e, s->id);
    return m && strcmp(grow_text(m, "client"), e->etcd.client) == 0 &&
        json_is_true(json_object_get(m, "relays"));
}

/* ---- whose turn is it? ----------------------------------------------------------------------- */

static bool
is_loopback(const char *ip)
{
    return strncmp(ip, "127.", 4) == 0 || strcmp(ip, "::1") == 0;
}

/* Has the machine with this address a member, other than the one that leaves? Several machines may
 * have one address for others; and one may have several, of containers that count as machines. */
static bool
has_machine(const struct sentinel *s, const char *ip, const char *machine, const char *leaves)
{
    const struct engine *e = engine_of(s);
    for (const struct other *o = s->others; o && !is_loopback(ip); o = o->next)
        if (member_of(e, o->id) && strcmp(o->at.ip, ip) == 0 && strcmp(o->id, leaves) != 0 &&
            (!machine[0] || !o->machine[0] || strcmp(machine, o->machine) == 0))
            return true;
    return false;
}

/* The member that this machine had, before it lost its data, or was set up anew. NULL: none. */
static const char *
former_own(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    const json_t *m = member_of(e, s->id) ?: find(grow_members(e), "client", e->etcd.client);
    if (m)
        return grow_text(m, "id");
    /* a member that was about to join may have its vote, though the record does not say so yet */
    bool has_place = member_of(e, e->succeeds) || strcmp(joins(e), e->succeeds) == 0;
    return e->succeeds[0] && has_place ? e->succeeds : NULL;
}

/* A sentinel that has never seen the member's came after it had gone: it is to replace it. In a large cluster
 * each gives a sign only every few seconds. */
static bool
is_gone(const struct sentinel *s, const char *id)
{
    const struct other *o = other_find(s, id);
    int64_t away = agree_away_ms(s, id);
    return away > s->settings.engine_member_ms ||
        (away > REPLACES_MS && away > 3 * agree_period_ms(s) && (!o || !o->seen_ms));
}

/* One whose sentinel has been away for long. NULL: none. */
static const char *
gone_member(const struct sentinel *s)
{
    size_t i;
    const json_t *m;
    json_array_foreach(grow_members(engine_of(s)), i,
        m) if (is_gone(s, grow_text(m, "id"))) return grow_text(m, "id");
    return NULL;
}

/* Does the only member leave? Then the engine needs another one at once. */
static bool
needs_heir(const struct engine *e)
{
    return json_array_size(grow_members(e)) == 1 && member_of(e, leaver(e));
}

static bool
could_join(const struct sentinel *s, const struct other *o, const char *leaves)
{
    return agree_lives(s, o) && !member_of(engine_of(s), o->id) && !o->is_unfit &&
        !has_machine(s, o->at.ip, o->machine, leaves);
}

/* etcd lets a joiner wait for seconds, and a new cluster gets its masters meanwhile. */
static bool
has_better_joiner(const struct sentinel *s, const char *leaves)
{
    for (const struct other *o = s->others; o; o = o->next)
        if (o->merit > engine_of(s)->merit && could_join(s, o, leaves))
            return true;
    return false;
}

/* Is this sentinel the next of those that could have a member, and are there enough? */
static bool
is_next(const struct sentinel *s, const char *leaves)
{
    const struct engine *e = engine_of(s);
    bool inherits = needs_heir(e);
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    unsigned alive = 1;
    leaves = inherits ? leaver(e) : leaves;
    bool first = !has_better_joiner(s, leaves);
    for (const struct other *o = s->others; o; o = o->next) {
        alive += agree_lives(s, o);
        if (o->merit == e->merit && strcmp(o->id, s->id) < 0 && could_join(s, o, leaves))
            first = false;
    }
    if (!first || (alive < MEMBERS && !inherits) || !hello_own_address(s, host, &port))
        return false;
    endpoint_set(&own, host, port, s->settings.resolve);
    return !has_machine(s, own.ip, part_machine(), leaves);
}

/* In whose place may this sentinel join now? "": there is room for one more. NULL: nowhere. */
static const char *
free_place(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    const struct other *joining = other_find(s, joins(e));
    if ((joining && agree_lives(s, joining) && !joining->is_unfit) || part_is_unfit(s))
        return NULL;
    const char *leaves = former_own(s);
    if (leaves)
        return leaves;
    if (e->move == PLACEMENT_JOIN && json_array_size(grow_members(e)) == MEMBERS)
        return "";
    leaves = json_array_size(grow_members(e)) < MEMBERS ? "" : gone_member(s);
    return leaves && is_next(s, leaves) ? leaves : NULL;
}

/* Does the engine count on a sentinel that has not been heard? This one may have to replace it. */
static bool
lacks_member(const struct sentinel *s)
{
    const json_t *all = grow_members(engine_of(s));
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *id = grow_text(json_array_get(all, i), "id");
        const struct other *o = other_find(s, id);
        if ((!o || !o->seen_ms) && !is_gone(s, id))
            return true;
    }
    return false;
}

static bool
is_away(const struct sentinel *s, const char *id)
{
    int64_t away_ms = agree_away_ms(s, id);
    return away_ms > AWAY_MS && away_ms > 3 * agree_period_ms(s);
}

/* Is a place free, and will one of the running sentinels take it? */
static bool
awaits_member(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    if (json_array_size(grow_members(e)) >= MEMBERS || !hello_own_address(s, host, &port))
        return false;
    endpoint_set(&own, host, port, s->settings.resolve);
    bool has_joiner = !e->member && !has_machine(s, own.ip, part_machine(), "");
    unsigned running = 1;
    for (const struct other *o = s->others; o; o = o->next) {
        if (is_away(s, o->id))
            continue;
        bool is_here = e->member && !is_loopback(own.ip) && strcmp(o->at.ip, own.ip) == 0;
        has_joiner |= !member_of(e, o->id) && !o->is_unfit && !is_here &&
            !has_machine(s, o->at.ip, o->machine, "");
        running++;
    }
    return has_joiner && running >= MEMBERS;
}

/* Has the engine all its members without this sentinel? */
static bool
is_complete(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    return json_array_size(grow_members(e)) >= MEMBERS && !member_of(e, s->id) && !former_own(s) &&
        !gone_member(s) && !lacks_member(s);
}

bool
grow_is_settled(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    if (e->given)
        return true;
    /* one that was too slow to join tries again, and the engine may need it */
    if (part_is_unfit(s))
        return e->vain == 0 || is_complete(s);
    if (!s->was_ready && awaits_member(s))
        return false;
    if (e->member)
        return e->has_voted && !e->learner[0] && member_of(e, s->id);
    bool grows = joins(e)[0] && json_array_size(grow_members(e)) < MEMBERS;
    return e->record && strcmp(joins(e), s->id) != 0 && !grows && !lacks_member(s) &&
        !free_place(s);
}

/* ---- questions to the engine ----------------------------------------------------------------- */

static bool
is_good(struct sentinel *s, long status, const char *why, const char *what)
{
    struct engine *e = engine_of(s);
    e->busy = false;
    if (status == 200)
        return true;
    bool is_joining = strcmp(joins(e), s->id) == 0 && (!e->member || e->learner[0]);
    if (is_joining && (e->waits_for != what || clock_ms() - e->told_ms > TOLD_MS)) {
        e->waits_for = what;
        e->told_ms = clock_ms();
        log_notice("waiting to join the etcd cluster, which cannot %s yet: %s", what, why);
    } else {
        log_verbose("etcd cannot %s yet: %s", what, why);
    }
    return false;
}

/* what: "list", "add", "remove", "promote" or "update". */
static void
ask(struct sentinel *s, const char *what, json_t *question, http_done *done)
{
    struct engine *e = engine_of(s);
    char path[64];
    snprintf(path, sizeof path, "/v3/cluster/member/%s", what);
    e->busy = true;
    store_call(e->store, path, needed(question), TIMEOUT_MS, done, s);
}

static void
listed(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    if (is_good(s, status, why, "list its members"))
        engine_of(s)->next(s, json_object_get(answer, "members"));
}

/* next gets the members as etcd knows them. */
static void
list_members(struct sentinel *s, void (*next)(struct sentinel *s, const json_t *list))
{
    engine_of(s)->next = next;
    ask(s, "list", json_object(), listed);
}

static void
removed(void *arg, long status, const json_t *answer, const char *why)
{
    (void)answer;
    is_good(arg, status, why, "remove a member");
}

static bool
is_own(const struct engine *e, const json_t *m)
{
    const char *url = json_string_value(json_array_get(json_object_get(m, "peerURLs"), 0));
    char relayed[sizeof e->etcd.peer]; /* it has got that, and this sentinel died before it knew */
    snprintf(relayed, sizeof relayed, WAY_PEER, e->etcd.name);
    return url && (strcmp(url, e->etcd.peer) == 0 || strcmp(url, relayed) == 0);
}

static const json_t *
own_in(const struct engine *e, const json_t *list)
{
    size_t i = 0;
    while (i < json_array_size(list) && !is_own(e, json_array_get(list, i)))
        i++;
    return json_array_get(list, i);
}

/* ---- joining --------------------------------------------------------------------------------- */

/* This member is known to the engine: it can be started. */
static void
added(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    struct engine *e = engine_of(s);
    size_t i;
    const json_t *m;
    struct buf b;
    if (!is_good(s, status, why, "add this member"))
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
    return is_own(e, m) || json_is_true(json_object_get(m, "isLearner")) ||
        (name[0] && !member_of(e, name));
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
        ask(s, "remove", json_pack("{s:s}", "ID", grow_text(json_array_get(list, i), "ID")),
            removed);
    else
        ask(s, "add", json_pack("{s:[s], s:b}", "peerURLs", e->etcd.peer, "isLearner", 1), added);
}

/* The engine goes on without the own member. */
static void
retire(struct sentinel *s, const char *why)
{
    struct engine *e = engine_of(s);
    etcd_forget(&e->etcd);
    e->member = false;
    e->learner[0] = '\0';
    aim(s);
    engine_remember(e);
    log_notice("stopping this sentinel's etcd member: %s", why);
}

/* Does the engine still know the own member? Then its record is to have it. */
static void
look_up(struct sentinel *s, const json_t *list)
{
    const struct engine *e = engine_of(s);
    if (!own_in(e, list))
        retire(s, REPLACED);
    else if (!member_of(e, s->id))
        write_record(s, with_own(s), "", leaver(e));
}

static void
take_vote(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    e->learner[0] = '\0';
    e->vain = 0;
    aim(s); /* from now on it is asked first */
    engine_remember(e);
    log_notice("this sentinel's etcd is now a voting member");
}

/* The next attempt begins with a new member and without data. After some attempts another sentinel may have the
 * place; if there is none, this one goes on trying. */
static void
fail_to_join(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    retire(s, "it was not promoted to a voting member");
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
    const json_t *own = own_in(engine_of(s), list);
    if (!own)
        fail_to_join(s);
    else if (!json_is_true(json_object_get(own, "isLearner")))
        take_vote(s);
    else
        ask(s, "remove", json_pack("{s:s}", "ID", grow_text(own, "ID")), removed);
}

/* The own member has no vote yet. Often another one came or went while its etcd began, so that was told of the wrong
 * ones. One that was killed before it had received anything, and whose member another sentinel has taken out since,
 * neither ends nor answers when it is started again. A slow machine gets more time with each attempt. */
static void
note_delay(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    e->is_late = clock_ms() - e->added_ms > JOIN_MS * (e->vain + 1);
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
    if (strcmp(why, VOTES_ALREADY) == 0 || is_good(s, status, why, "promote this member")) {
        engine_of(s)->busy = false;
        take_vote(s);
    } else if (strcmp(why, IS_REMOVED) == 0) {
        retire(s, REPLACED);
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
    if (is_good(s, status, why, "answer through this member"))
        ask(s, "promote", json_pack("{s:s}", "ID", engine_of(s)->learner), promoted);
    else
        note_delay(s);
}

/* ---- new names, and engines of earlier versions ---------------------------------------------- */

static void
moved(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)answer;
    if (!is_good(s, status, why, "update this member's URL"))
        return;
    engine_name_member(s, false);
    engine_remember(engine_of(s));
    log_notice("the other etcd members now reach this one through the sentinel port; it needs no "
               "ports of its own");
}

/* etcd has listened on its sockets, too, since this version started it: it goes on as it is. Its
 * ports end with its next start. */
static void
give_ports_up(struct sentinel *s, const json_t *list)
{
    const json_t *own = own_in(engine_of(s), list);
    char url[sizeof(struct etcd){0}.peer];
    snprintf(url, sizeof url, WAY_PEER, s->id);
    if (own)
        ask(s, "update", json_pack("{s:s, s:[s]}", "ID", grow_text(own, "ID"), "peerURLs", url),
            moved);
}

/* This machine has another address now. Nothing depends on a member's name, but users read it. */
static void
rename_own(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    char old[sizeof e->etcd.client];
    memcpy(old, e->etcd.client, sizeof old);
    if (!e->member || etcd_has_ports(&e->etcd) || !engine_name_member(s, false) ||
        strcmp(old, e->etcd.client) == 0)
        return;
    memcpy(e->before, old, sizeof old);
    way_add(s, s->id, e->etcd.client);
    aim(s); /* nothing leads to the old one any more */
    engine_remember(e);
}

/* ---- leaving --------------------------------------------------------------------------------- */

static void
let_go(void *arg, long status, const json_t *answer, const char *why)
{
    (void)answer;
    struct sentinel *s = arg;
    struct engine *e = engine_of(s);
    e->refusal[0] = '\0';
    if (!is_good(s, status, why, "remove a member"))
        snprintf(e->refusal, sizeof e->refusal, "%s", why);
    else if (strcmp(e->goes, s->id) == 0)
        retire(s, e->leaves ? LEAVES : MOVES);
}

/* Mostly the own member did not lead: that is no mistake. */
static void
handed_lead(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)status;
    (void)answer;
    (void)why;
    ask(s, "remove", json_pack("{s:s}", "ID", engine_of(s)->number), let_go);
}

/* Out of the engine first, then out of the record: what is left to do is found there. If the own member leads, the
 * others would have no leader for seconds: it hands the lead to one of them before. */
static void
take_out(struct sentinel *s, const json_t *list)
{
    struct engine *e = engine_of(s);
    bool own = strcmp(e->goes, s->id) == 0;
    const json_t *m, *heir = NULL, *goer = own ? own_in(e, list) : find(list, "name", e->goes);
    size_t i;
    json_array_foreach(list, i, m)
    {
        if (own && m != goer && member_of(e, grow_text(m, "name")))
            heir = m;
    }
    snprintf(e->number, sizeof e->number, "%s", grow_text(goer, "ID"));
    if (goer && heir) {
        e->busy = true;
        engine_ask_own(s, "/v3/maintenance/transfer-leadership",
            json_pack("{s:s}", "targetID", grow_text(heir, "ID")), TIMEOUT_MS, handed_lead);
    } else if (goer) {
        handed_lead(s, 0, NULL, "");
    } else if (own && e->member) {
        retire(s, e->leaves ? LEAVES : MOVES);
    } else if (member_of(e, e->goes)) {
        write_record(s, without(e, e->goes), joins(e), "");
    }
}

/* Whose member is to go next? Dead ones before the own one: the engine needs a majority of those that
 * are left. NULL: the own one is the last, and another one is to join first. */
static const char *
next_to_go(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    const json_t *m;
    bool stays = false;
    size_t i;
    if (e->expels[0])
        return e->expels;
    json_array_foreach(grow_members(e), i, m)
    {
        const char *id = grow_text(m, "id");
        if (is_away(s, id))
            return id;
        stays |= strcmp(id, s->id) != 0;
    }
    return stays ? s->id : NULL;
}

/* Without an answer nobody can be taken out of the record, either. */
static bool
is_out(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    return e->given || (!e->member && (!member_of(e, s->id) || !agree_is_fresh(s)));
}

static void
leave(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    const char *id = next_to_go(s);
    if (e->member && !e->learner[0] && !member_of(e, s->id)) {
        list_members(s, look_up); /* others are to know first what goes */
    } else if (id && (strcmp(id, s->id) != 0 || !member_of(e, id) || strcmp(leaver(e), id) == 0)) {
        snprintf(e->goes, sizeof e->goes, "%s", id);
        list_members(s, take_out);
    } else if (!member_of(e, leaver(e))) {
        /* one at a time: two that leave together could hand etcd's leadership to each other */
        write_record(s, without(e, ""), joins(e), s->id);
    }
}

bool
grow_leave(struct sentinel *s)
{
    engine_of(s)->leaves = true;
    return is_out(s);
}

/* Would etcd be better off without the own member? Counts on the sentinels that are not shutting
 * down, and have written to etcd since seen_ms. */
static bool
should_hand_over(const struct sentinel *s, int64_t seen_ms, bool served_slots)
{
    const struct engine *e = engine_of(s);
    size_t members = json_array_size(grow_members(e)), ending = 1, staying = 0, spare = 0;
    for (const struct other *o = s->others; o; o = o->next) {
        bool is_member = member_of(e, o->id) != NULL;
        if (!agree_lives(s, o))
            continue;
        ending += is_member && o->is_unfit;
        staying += is_member && !o->is_unfit && o->seen_ms >= seen_ms;
        spare += could_join(s, o, "") && o->seen_ms >= seen_ms;
    }
    return 2 * ending >= members ? staying + spare > 0 : spare > 0 && !served_slots;
}

static bool
others_stay(const struct sentinel *s)
{
    for (const struct other *o = s->others; o; o = o->next)
        if (!o->is_unfit && !is_away(s, o->id))
            return true;
    return false;
}

/* Tells the others not to count on this sentinel for a member. */
static void
decline_member(struct sentinel *s, int64_t for_ms)
{
    struct engine *e = engine_of(s);
    if (!part_is_unfit(s))
        agree_hurry(s);
    if (e->unfit_until_ms < clock_ms() + for_ms)
        e->unfit_until_ms = clock_ms() + for_ms;
}

bool
grow_hand_over(struct sentinel *s, int64_t since_ms, bool served_slots)
{
    struct engine *e = engine_of(s);
    int64_t known_ms = since_ms + TOGETHER_MS;
    decline_member(s, ENDING_MS);
    if (is_out(s) || !others_stay(s))
        return true;
    if (e->hands_ms || should_hand_over(s, known_ms, served_slots)) {
        e->hands_ms = clock_ms();
        return grow_leave(s);
    }
    agree_hurry(s); /* so that seen_ms is close to the time of each write */
    return !should_hand_over(s, 0, served_slots) && (served_slots || clock_ms() > known_ms);
}

bool
grow_is_leaving_group(const struct sentinel *s)
{
    return s->settings.is_removed && !is_out(s) && others_stay(s);
}

/* A server that was removed from its group is about to be switched off. */
static void
follow_server(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    if (s->settings.is_removed)
        decline_member(s, ASKS_MS);
    if (grow_is_leaving_group(s)) {
        e->hands_ms = clock_ms();
        grow_leave(s);
    } else if (e->hands_ms && clock_ms() - e->hands_ms > ASKS_MS) {
        e->hands_ms = 0;
        e->leaves = false;
    }
}

bool
grow_expel(struct sentinel *s, const char *id)
{
    struct engine *e = engine_of(s);
    bool there = !e->given && member_of(e, id);
    snprintf(e->expels, sizeof e->expels, "%s", there && is_away(s, id) ? id : "");
    /* this process may not have read it yet, or the engine's founder has not written it */
    return !there && (e->given || json_array_size(grow_members(e)) > 0);
}

const char *
grow_trouble(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    if (!e->expels[0] && (!e->leaves || is_out(s)))
        return NULL;
    if (!agree_is_fresh(s))
        return "etcd does not answer, and other nodes may still need this node's etcd member";
    if (e->refusal[0])
        return e->refusal;
    return "this node runs the cluster's etcd, and no other node has taken it over yet";
}

void
grow_stay(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    e->leaves = false;
    e->expels[0] = e->refusal[0] = '\0';
}

/* ---- members of a cluster that move ---------------------------------------------------------- */

void
grow_succeed(struct sentinel *s, const char *id)
{
    snprintf(engine_of(s)->succeeds, sizeof engine_of(s)->succeeds, "%s", id);
}

bool
grow_misses(const struct sentinel *s, const char *id)
{
    const struct engine *e = engine_of(s);
    const struct other *joining = other_find(s, joins(e));
    return !e->given &&
        (!e->record || member_of(e, id) || strcmp(joins(e), id) == 0 ||
            strcmp(joins(e), s->id) == 0 || (joining && agree_lives(s, joining)));
}

void
grow_move(struct sentinel *s, enum placement_action step)
{
    engine_of(s)->move = step;
}

void
grow_rate(struct sentinel *s, const char *id, unsigned merit)
{
    if (!id || strcmp(id, s->id) == 0)
        engine_of(s)->merit = merit;
    for (struct other *o = s->others; o; o = o->next)
        if (!id || strcmp(id, o->id) == 0)
            o->merit = merit;
}

bool
grow_is_member(const struct sentinel *s, const char *id)
{
    return member_of(engine_of(s), id) != NULL;
}

static bool
has_surplus(const struct engine *e)
{
    return json_array_size(grow_members(e)) > MEMBERS;
}

/* etcd takes no fourth member while one is down, and a sentinel that waits for that would keep the
 * dead member's successor out. */
static bool
blocks_successor(const struct sentinel *s)
{
    const json_t *all = grow_members(engine_of(s));
    for (size_t i = 0; i < json_array_size(all) && json_array_size(all) >= MEMBERS; i++)
        if (is_away(s, grow_text(json_array_get(all, i), "id")))
            return true;
    return false;
}

void
grow_turn(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    follow_server(s);
    bool lets_go = e->expels[0] || (e->leaves && !is_out(s));
    bool is_leaver = e->record && strcmp(leaver(e), s->id) == 0;
    bool hurries = strcmp(joins(e), s->id) == 0 || lets_go || is_leaver || e->move;
    int64_t pause = hurries ? STEP_MS : PAUSE_MS;
    if (e->busy || !agree_is_fresh(s) || clock_ms() - e->tried_ms < pause)
        return;
    e->tried_ms = clock_ms();
    rename_own(s);
    if (e->member)
        ports_try_without(s);
    if (lets_go) {
        leave(s);
    } else if (e->leaves) {
        return; /* for good */
    } else if (is_leaver && (has_surplus(e) || (!e->member && member_of(e, s->id)))) {
        memcpy(e->goes, s->id, sizeof s->id);
        list_members(s, take_out);
    } else if (is_leaver) {
        write_record(s, without(e, ""), joins(e), ""); /* it stays */
    } else if (joins_in_vain(e)) {
        list_members(s, begin_anew);
    } else if (e->member && e->learner[0]) {
        e->busy = true;
        engine_ask_own(s, "/v3/maintenance/status", json_object(), TIMEOUT_MS, served);
    } else if (e->member && (!member_of(e, s->id) || !e->etcd.pid)) {
        list_members(s, look_up);
    } else if (e->member && !is_entered(s)) {
        write_record(s, with_own(s), joins(e), leaver(e));
    } else if (e->member && e->move == PLACEMENT_LEAVE && has_surplus(e) &&
        !member_of(e, leaver(e))) {
        write_record(s, without(e, ""), joins(e), s->id); /* so no second one leaves meanwhile */
    } else if (e->member && etcd_has_ports(&e->etcd) && ports_may_close(s)) {
        list_members(s, give_ports_up);
    } else if (!e->member && e->record && engine_name_member(s, ports_are_needed(s))) {
        bool is_joining = strcmp(joins(e), s->id) == 0;
        const char *leaves = free_place(s);
        bool gives_way = !e->succeeds[0] && has_better_joiner(s, "");
        if (is_joining && (part_is_unfit(s) || blocks_successor(s) || gives_way))
            write_record(s, without(e, ""), "", leaver(e));
        else if (!is_joining && leaves)
            write_record(s, without(e, leaves), s->id, leaver(e));
        else if (is_joining && engine_certify(s))
            list_members(s, join);
    }
}
