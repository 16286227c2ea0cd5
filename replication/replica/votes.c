/* votes.c - see votes.h. */
#include "replication/replica/votes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/address.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "replication/replica/quorum.h"
#include "runtime/server/check.h"
#include "runtime/config/config.h"
#include "runtime/lua/function_store.h"
#include "runtime/server/loading.h"
#include "runtime/server/order.h"
#include "lib/topology/ancestry.h"
#include "lib/topology/elector.h"
#include "lib/topology/data_token.h"
#include "shm/index/shm_search.h"
#include "shm/shm_damage.h"

#define DIGITS 20     /* of the largest token */
#define WAIT_MS 700   /* a client waits this long for the primary's lease, and then gets an error */
#define ALIVE_MS 1000 /* a replica that is silent for this long may be dead */
#define LASTS_MAX_MS (VOTES_PROMISE_NS / 1000000 + 1)

const struct replica_role votes_alone = {.host = "?"};

bool
votes_must_wait(struct control_sh *c)
{
    bool needs = atomic_load(&c->members) != 0 || atomic_load(&c->managed) != 0;
    return needs && atomic_load(&votes_shared(c)->primary_token) == 0;
}

bool
votes_runs_sentinel(const struct control_sh *c)
{
    const struct config_sh *live = &c->config.live;
    return config_value(live, PARAM_GROUP) != 0 ||
        (config_value(live, PARAM_CLUSTER_ENABLED) && config_value(live, PARAM_CLUSTER_AGENT));
}

/* ---- files ----------------------------------------------------------------------------------- */

static void
find_directory(const struct control_sh *c, char dir[PARAM_TEXT_MAX])
{
    struct param_value v = {0};
    config_get(&c->config.live, PARAM_DIR, &v);
    param_format(&params[PARAM_DIR], &v, dir);
}

bool
votes_read_file(const struct control_sh *c, struct token_file *f)
{
    char dir[PARAM_TEXT_MAX];
    find_directory(c, dir);
    return token_file_read(f, dir);
}

bool
votes_had_primary(const struct control_sh *c)
{
    struct token_file f;
    return atomic_load(&c->members) != 0 && votes_read_file(c, &f) && f.data != 0;
}

static bool
write_file(const struct control_sh *c, const struct token_file *f)
{
    char dir[PARAM_TEXT_MAX];
    find_directory(c, dir);
    return token_file_write(f, dir);
}

static bool
is_of_group(const struct control_sh *c)
{
    return atomic_load(&c->members) != 0 || atomic_load(&c->managed) != 0;
}

uint64_t
votes_loaded(const struct control_sh *c, struct loading_stream *s, bool known, bool *whole)
{
    struct votes_sh *v = votes_shared(c);
    struct token_file f;
    *whole = false;
    if (!votes_read_file(c, &f))
        return 0;
    if (!is_of_group(c)) { /* sentinels may soon manage it, and must learn of a backup */
        atomic_store(&v->data, f.restored ? f.data : 0);
        atomic_store(&v->complete, f.restored);
        return 0;
    }
    if (atomic_load(&c->members) != 0 && f.restored)
        return 0; /* they are keys from before the group */
    const struct data_token_files files = {
        .next = atomic_load(&c->loading.ticket) + 1, .offset = s->offset, .known = known};
    uint64_t token = data_token_load(v, &f, &files, whole);
    if (*whole) {
        /* The stream goes on without a SELECT. A snapshot names the database at its own offset, and
         * a cluster has only one. */
        const bool knows_db = v->end.has_db || (s->id[0] && s->offset == v->end.offset) ||
            config_value(&c->config.live, PARAM_CLUSTER_ENABLED);
        atomic_store(&replica_shared(c)->upstream.lacks_db, !knows_db);
        memcpy(s->id, v->end.id, sizeof s->id);
        s->offset = v->end.offset;
        s->db = v->end.has_db ? v->end.db : s->db;
    } else if (v->end.next != 0) {
        v->end.offset = v->loaded.offset > v->end.offset ? v->loaded.offset : v->end.offset;
    } else if (!s->id[0] && v->loaded.token != 0) {
        /* The data may reach further, so they continue no other server's stream. */
        struct replica_ids own;
        replica_ids(replica_shared(c), &own);
        memcpy(s->id, own.id, sizeof s->id);
        s->offset = v->loaded.offset;
    }
    return token;
}

bool
votes_ended(const struct control_sh *c, uint64_t next, uint64_t region)
{
    const struct votes_sh *v = votes_shared(c);
    const struct replica_sh *r = replica_shared(c);
    struct replica_ids ids;
    struct token_file f;
    bool whole = atomic_load(&v->complete) == 1 && atomic_load(&v->data) && replica_has_data(r);
    if (!is_of_group(c) || !whole || next == 0)
        return true;
    if (!votes_read_file(c, &f))
        return false;
    replica_ids(r, &ids);
    /* A primary's stream ends here, and that of the next one begins with a SELECT. */
    const bool is_replica = replica_role(r).host[0];
    f.end = (struct token_end){.next = next,
        .offset = is_replica ? r->upstream.applied : replica_offset(r),
        .region = region,
        .has_db = !is_replica || !atomic_load(&r->upstream.lacks_db),
        .db = is_replica ? (uint32_t)r->upstream.applied_db : 0};
    memcpy(f.end.id, ids.id, sizeof f.end.id);
    return write_file(c, &f);
}

const char *
votes_write_position(const struct token_position *p, char text[VOTES_POSITION_TEXT])
{
    snprintf(text, VOTES_POSITION_TEXT, "%" PRIx64 " %" PRIx64 " %" PRIx64, p->group, p->token,
        p->offset);
    return text;
}

void
votes_load_position(const struct control_sh *c, const char *text, size_t len)
{
    char line[VOTES_POSITION_TEXT] = "";
    struct token_position p;
    if (len >= sizeof line)
        return;
    memcpy(line, text, len);
    if (sscanf(line, "%16" SCNx64 " %16" SCNx64 " %16" SCNx64, &p.group, &p.token, &p.offset) ==
            3 &&
        p.token <= DATA_TOKEN_MOST)
        votes_shared(c)->loaded = p;
}

/* ---- members --------------------------------------------------------------------------------- */

_Static_assert(MEMBER_LIST_MOST == VOTES_MEMBERS, "a list can have all members");
_Static_assert(offsetof(struct votes_sh, closes) == 360, "an upgrade keeps these bytes");
_Static_assert(VOTES_RUN_ID == REPLICA_ID, "an answer has room for a run ID");
_Static_assert(MEMBER_LIST_TEXT == PARAM_TEXT_MAX, "a list has room for quorum-members");

void
votes_list(struct engine *e, struct member_list *list)
{
    struct member_list desired = {0};
    config_read_text(e, PARAM_QUORUM_MEMBERS, desired.text);
    config_enter(e);
    *list = votes_shared(e->control)->list;
    config_leave(e);
    list->text[sizeof list->text - 1] = '\0';
    if (list->version.token == 0 || !desired.text[0])
        *list = desired;
}

unsigned
votes_members(struct engine *e, struct replica_role member[VOTES_MEMBERS])
{
    struct member_list list;
    votes_list(e, &list);
    return votes_split(list.text, member);
}

bool
votes_may_name(const char *text, const char *ip, uint32_t port)
{
    struct replica_role member[VOTES_MEMBERS];
    unsigned n = votes_split(text, member);
    bool is_ip = ip[0] == '[' || address_is_ip(ip);
    for (unsigned i = 0; i < n; i++)
        if (votes_is_at(&member[i], ip, port) ||
            (is_ip && member[i].port == port && !address_is_ip(member[i].host)))
            return true;
    return false;
}

const char *
votes_write_group(struct engine *e, char text[GROUP_ID_TEXT])
{
    struct member_list list;
    char desired[PARAM_TEXT_MAX];
    votes_list(e, &list);
    config_read_text(e, PARAM_QUORUM_MEMBERS, desired);
    return group_id_write(&(struct group_id){list.id, list.text, desired}, text);
}

bool
votes_is_own_group(struct engine *e, const struct group_id *peer)
{
    struct member_list list;
    char desired[PARAM_TEXT_MAX];
    if (!votes_on(e))
        return peer->id == 0;
    votes_list(e, &list);
    config_read_text(e, PARAM_QUORUM_MEMBERS, desired);
    return group_id_matches(&(struct group_id){list.id, list.text, desired}, peer);
}

int64_t
votes_priority(const struct engine *e)
{
    bool listed = !votes_on(e) || atomic_load(&votes_shared(e->control)->unlisted) == 0;
    bool ends = order_is_open(order_of(e->control, ORDER_SHUTDOWN));
    const bool is_fit = listed && !ends && !shm_damage_is_known(e->region);
    return is_fit ? config_number(e, PARAM_REPLICA_PRIORITY) : 0;
}

unsigned
votes_quorum(const struct engine *e, unsigned members)
{
    return elector_quorum(quorum_setting(e), members);
}

uint64_t
votes_group(const struct engine *e, const char *text)
{
    return elector_checksum(quorum_setting(e), text);
}

static void
start(struct control_sh *c)
{
    struct votes_sh *v = votes_shared(c);
    struct param_value desired = {0};
    struct replica_role member[VOTES_MEMBERS];
    char text[PARAM_TEXT_MAX];
    struct token_file f;
    bool read = votes_read_file(c, &f);
    config_get(&c->config.live, PARAM_QUORUM_MEMBERS, &desired);
    param_format(&params[PARAM_QUORUM_MEMBERS], &desired, text);
    v->list = read && text[0] ? f.list : (struct member_list){0};
    atomic_store(&c->members, votes_split(v->list.version.token ? v->list.text : text, member));
    /* only for a new region; the replicator removes it from the file while the data are loaded */
    v->end = read && !atomic_load(&v->known) ? f.end : (struct token_end){0};
    v->shut_down = (read && f.end.next != 0) || (v->shut_down && atomic_load(&v->restarted));
    /* a primary with a lease goes on in its term, as after an upgrade in place */
    atomic_store(&v->restarted, !lease_state_lasts(v, clock_boot_ns()));
    atomic_store(&v->ancestry, read ? f.ancestry : 0);
    atomic_store(&v->ancestry_since, read ? f.ancestry_since : 0);
    atomic_store(&v->next_ancestry, read ? f.ancestry : 0);
    atomic_store(&v->sentinel_waits, votes_runs_sentinel(c));
    if (atomic_load(&v->acked_ns) > clock_boot_ns()) /* the last server's clock was ahead */
        atomic_store(&v->acked_ns, clock_boot_ns());
}

static const struct part_carryover carryover[] = {
    {CARRYOVER_VOTES, 0, offsetof(struct votes_sh, closes)},
    {0},
};

struct votes_wait {
    int64_t since_ms; /* since when its request waits for a lease; 0: none waits */
};

const struct part part_votes = {.name = "votes",
    .session = sizeof(struct votes_wait),
    .carryover = carryover,
    .shared = sizeof(struct votes_sh),
    .start = start};

bool
votes_is_at(const struct replica_role *member, const char *ip, uint32_t port)
{
    const struct replica_role at = votes_announced(ip, port);
    return votes_find(NULL, member, 1, &at) != 0;
}

/* ---- answers --------------------------------------------------------------------------------- */

bool
votes_has_outside_data(const struct engine *e)
{
    return atomic_load(&votes_shared(e->control)->data) == 0 && votes_has_any_data(e);
}

bool
votes_has_keys(const struct engine *e)
{
    const struct shm_region *r = e->region;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        for (unsigned db = 0; db < r->databases; db++)
            if (*(volatile uint64_t *)&shm_region_dbroot(r, shard, db)->tree.count != 0)
                return true;
    return false;
}

bool
votes_has_any_data(const struct engine *e)
{
    return votes_has_keys(e) || function_store_count(e) != 0 || shm_search_count(e->region) != 0;
}

/* Servers that load snapshots of one stream share its replication ID. */
static uint64_t
origin_of(const struct replica_sh *r)
{
    struct replica_ids ids;
    replica_ids(r, &ids);
    return crc64(0, ids.id, REPLICA_ID) | 1;
}

static struct promise_facts
gather_facts(const struct engine *e)
{
    const struct replica_sh *r = replica_shared(e->control);
    const struct order_sh *reload = order_of(e->control, ORDER_RELOAD);
    const struct replica_role role = replica_role(r);
    uint32_t state = atomic_load(&r->upstream.state);
    bool is_primary = atomic_load(&votes_shared(e->control)->primary_token) != 0;
    return (struct promise_facts){.now_ns = clock_boot_ns(),
        .has_data = replica_has_data(r),
        .offset = is_primary ? replica_offset(r) : r->upstream.applied,
        .follows = role.host[0] && !votes_is_alone(&role),
        .streams = state == UPSTREAM_CONNECTED,
        .syncs = state == UPSTREAM_SYNC,
        .loads = order_is_open(reload) && (order_last(reload).what & LOADING_RELOAD_COPY),
        .silent_ms = clock_ms() - atomic_load(&r->upstream.heard_ms),
        .outside_keys = votes_has_outside_data(e),
        .origin = origin_of(r)};
}

void
votes_describe(struct engine *e, struct votes_answer *a)
{
    const struct votes_sh *v = votes_shared(e->control);
    char desired[PARAM_TEXT_MAX];
    uint64_t promised, primary_token;
    *a = (struct votes_answer){.write_quorum = quorum_setting(e)};
    do { /* the offset and the list must not be older than the tokens that go with them */
        promised = atomic_load(&v->promised);
        primary_token = atomic_load(&v->primary_token);
        votes_list(e, &a->list);
        const struct promise_facts f = gather_facts(e);
        promise_describe(v, &f, a);
    } while (a->promised != promised || a->primary_token != primary_token);
    a->group = votes_group(e, a->list.text);
    config_read_text(e, PARAM_QUORUM_MEMBERS, desired);
    a->desired = votes_group(e, desired);
    memcpy(a->server, e->control->run_id, REPLICA_ID);
}

/* 0.10.0 requires `forgets`, but does not use it. The list ends the line. */
#define FORM_OUTSIDE "outside "
#define FORM                                                                                       \
    "keys=%d origin=%lx id=%lx ancestry=%lx since=%lu granted=%d promised=%lu data=%lu "           \
    "offset=%lu complete=%d led=%lu lasts-ms=%ld alive=%d group=%lx server=%"
#define FORM_MORE " memory=%d alone-ms=%d forgets=%"
#define FORM_END " leads=%lu wish=%lx write-quorum=%u list="

void
votes_write(const struct votes_answer *a, char line[VOTES_ANSWER_MAX])
{
    char list[MEMBER_LIST_LINE];
    snprintf(line, VOTES_ANSWER_MAX, "%s" FORM "s" FORM_MORE "d" FORM_END "%s",
        a->outside ? FORM_OUTSIDE : "", (int)a->keys, a->origin, a->list.id, a->ancestry,
        a->ancestry_since, a->granted, a->promised, a->data, a->offset, a->complete,
        a->last_primary_token, a->lasts_ms, a->alive, a->group, a->server, (int)a->memory,
        a->unserved, 0, a->primary_token, a->desired, a->write_quorum,
        member_list_write(&a->list, list));
}

bool
votes_read(const char *line, struct votes_answer *a)
{
    uint64_t id;
    int keys, memory, unserved, list_at = 0;
    *a = (struct votes_answer){.outside = strncmp(line, FORM_OUTSIDE, strlen(FORM_OUTSIDE)) == 0};
    line += a->outside ? strlen(FORM_OUTSIDE) : 0;
    sscanf(line, FORM "40s" FORM_MORE "*d" FORM_END "%n", &keys, &a->origin, &id, &a->ancestry,
        &a->ancestry_since, &a->granted, &a->promised, &a->data, &a->offset, &a->complete,
        &a->last_primary_token, &a->lasts_ms, &a->alive, &a->group, a->server, &memory, &unserved,
        &a->primary_token, &a->desired, &a->write_quorum, &list_at);
    if (list_at == 0 || keys < ELECTION_NO_KEYS || keys > ELECTION_OWN_KEYS ||
        memory < ELECTION_WHOLE || memory > ELECTION_EMPTY || a->lasts_ms < 0 ||
        a->lasts_ms > LASTS_MAX_MS)
        return false;
    if (member_list_read(&a->list, line + list_at))
        a->list.id = id;
    if (!ancestry_is_valid(a->ancestry)) {
        a->outside = true;
        a->ancestry = 0;
    }
    a->keys = (enum election_keys)keys;
    a->memory = (enum election_memory)memory;
    a->unserved = unserved != 0;
    return true;
}

uint64_t
votes_ask(struct engine *e, uint64_t token, bool ordered)
{
    config_enter(e);
    bool grants = promise_ask(votes_shared(e->control), token, ordered);
    uint64_t awaits = grants ? order_ask(e, ORDER_HOLD, 0) : 0;
    config_leave(e);
    return awaits;
}

uint64_t
votes_claim(struct engine *e, uint64_t above)
{
    config_enter(e);
    uint64_t token = promise_claim(votes_shared(e->control), above);
    config_leave(e);
    return token;
}

/* ---- tokens on the link ---------------------------------------------------------------------- */

static uint64_t
number_in_ping(const struct resp_request *q, const char *prefix)
{
    const struct resp_arg *a = q->argv;
    const size_t n = strlen(prefix);
    uint64_t token = 0;
    if (q->argc != 2 || a[0].len != 4 || strncasecmp(a[0].data, "ping", 4) != 0 || a[1].len <= n ||
        a[1].len > n + DIGITS || memcmp(a[1].data, prefix, n) != 0)
        return 0;
    for (size_t i = n; i < a[1].len; i++) {
        if (a[1].data[i] < '0' || a[1].data[i] > '9')
            return 0;
        token = token * 10 + (uint64_t)(a[1].data[i] - '0');
    }
    return token;
}

uint64_t
votes_mark(const struct resp_request *q)
{
    const uint64_t token = number_in_ping(q, VOTES_MARK);
    return token <= DATA_TOKEN_MOST ? token : 0;
}

uint64_t
votes_handover(const struct resp_request *q)
{
    return number_in_ping(q, VOTES_HANDOVER);
}

/* ---- a primary without a lease --------------------------------------------------------------- */

bool
lease_is_missing(const struct engine *e)
{
    const struct votes_sh *v = votes_shared(e->control);
    bool needs = votes_on(e) || (votes_needs_lease(e) && !e->map);
    return needs && atomic_load(&v->primary_token) != 0 && !votes_has_lease(e);
}

/* Must the request wait, because this primary may not answer it now? It does not run meanwhile. */
static bool
is_unanswerable(const struct check_request *q)
{
    const uint64_t data = CMD_WRITE | CMD_READONLY | CMD_MAY_REPLICATE;
    return (q->flags & data) && !(q->row->flags & CMD_PUBSUB) && lease_is_missing(q->engine);
}

bool
lease_holds(const struct check_request *q)
{
    struct votes_wait *w = is_unanswerable(q) ? part_session(q->session, PART_votes) : NULL;
    if (w && w->since_ms == 0)
        w->since_ms = clock_ms();
    return w != NULL;
}

bool
check_lease(const struct check_request *q)
{
    struct votes_wait *w = part_session_peek(q->session, PART_votes);
    char missing[VOTES_WHY];
    if (!w || w->since_ms == 0)
        return false;
    bool still = is_unanswerable(q);
    if (still && clock_ms() - w->since_ms < WAIT_MS)
        return false;
    w->since_ms = 0;
    if (!still)
        return false;
    if (!votes_on(q->engine)) {
        resp_out_error(
            q->out, "MASTERDOWN This primary has no lease from kvstash-sentinel right now.");
        return true;
    }
    votes_missing(q->engine, missing);
    resp_out_errorf(q->out,
        "MASTERDOWN This primary cannot serve clients because no majority of its group is "
        "connected: %s",
        missing);
    return true;
}

enum member_link { MEMBER_AWAY, MEMBER_REFUSES, MEMBER_SYNCS, MEMBER_ONLINE };

static enum member_link
link_of(const struct engine *e, unsigned member)
{
    const struct replica_sh *r = replica_shared(e->control);
    bool refuses = atomic_load(&votes_shared(e->control)->refuse) >> member & 1;
    enum member_link best = refuses ? MEMBER_REFUSES : MEMBER_AWAY;
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        uint32_t state = atomic_load(&f->state);
        if (state == DOWNSTREAM_NONE || atomic_load(&f->member) != member + 1)
            continue;
        if (state != DOWNSTREAM_ONLINE || !atomic_load(&f->says)) /* it is still in its full sync */
            best = best > MEMBER_SYNCS ? best : MEMBER_SYNCS;
        else if (clock_ms() - atomic_load(&f->acked_ms) < ALIVE_MS)
            best = MEMBER_ONLINE;
    }
    return best;
}

/* Appends the advice `helps` and the members in this state to the text. Returns their number. */
static unsigned
name_members(struct engine *e, enum member_link which, const char *helps, char text[VOTES_WHY])
{
    uint64_t self = atomic_load(&votes_shared(e->control)->self);
    struct replica_role member[VOTES_MEMBERS];
    unsigned n = votes_members(e, member), found = 0;
    for (unsigned i = 0; i < n; i++) {
        size_t at = strlen(text);
        if (i + 1 == self || link_of(e, i) != which)
            continue;
        const char *joins = found ? " or " : at ? ", or " : "";
        snprintf(text + at, VOTES_WHY - at, "%s%s%s:%u", joins, found ? "" : helps, member[i].host,
            member[i].port);
        found++;
    }
    return found;
}

unsigned
votes_missing(struct engine *e, char text[VOTES_WHY])
{
    text[0] = '\0';
    unsigned away = name_members(e, MEMBER_AWAY, "start ", text);
    unsigned copies = name_members(e, MEMBER_SYNCS, "wait for the data to reach ", text);
    unsigned refuse = name_members(e, MEMBER_REFUSES,
        "fix the rejected password: set requirepass and masterauth here to match ", text);
    return away + copies + refuse;
}

void
votes_set_why(struct engine *e, const char *why)
{
    struct votes_sh *v = votes_shared(e->control);
    config_enter(e);
    snprintf(v->why, sizeof v->why, "%s", why);
    config_leave(e);
}

void
votes_read_why(const struct engine *e, char why[VOTES_WHY])
{
    const struct votes_sh *v = votes_shared(e->control);
    memcpy(why, v->why, VOTES_WHY); /* a concurrent change may garble the text */
    why[VOTES_WHY - 1] = '\0';
}
