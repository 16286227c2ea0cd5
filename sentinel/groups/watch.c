/* watch.c - see watch.h. */
#include "sentinel/groups/watch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/version.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover_start.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/select.h"
#include "sentinel/groups/successors.h"
#include "sentinel/groups/identity.h"
#include "sentinel/lines.h"
#include "sentinel/login.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"
#include "sentinel/front/config_save.h"
#include "sentinel/tls.h"
#include "lib/topology/rule.h"

#define PENDING_MAX 100u /* unanswered commands */
#define URGENT_RECONNECT_MS 50
#define LOOK_UP_MS 1000
#define FAST_INFO_MS 1000
#define PROMOTION_INFO_MS 20 /* while others wait for the answer */
#define FOUND_MS 5000

/* ---- connections ----------------------------------------------------------------------------- */

static void
lose_commands(void *arg, const char *why)
{
    struct member *m = arg;
    event_member_text(LOG_LEVEL_DEBUG, "-cmd-link", m, " #%s", why);
    snprintf(m->lost, sizeof m->lost, "%s", why);
    peer_close(m->commands);
    m->commands = NULL;
}

static void
lose_hello(void *arg, const char *why)
{
    struct member *m = arg;
    event_member_text(LOG_LEVEL_DEBUG, "-pubsub-link", m, " #%s", why);
    peer_close(m->hello);
    m->hello = NULL;
    if (m->votes) { /* a primary disconnects clients when it steps down: poll it at once */
        m->state.is_primary = false;
        m->group->sentinel->hurries = true;
    }
}

static bool
begins(const struct resp_value *v, const char *word)
{
    return (v->type == RESP_SIMPLE || v->type == RESP_ERROR) &&
        strncmp(v->text, word, strlen(word)) == 0;
}

static void
take_login(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    m->logged_in = v->type == RESP_SIMPLE;
}

/* A connection stays authenticated after a password change. So the sentinel repeats AUTH regularly.
 * Otherwise it would notice an outdated password only in a failover, when it has to reconnect. */
static void
take_next_login(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    m->locked_out = begins(v, "WRONGPASS");
}

static void
take_builtin_login(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    const bool had_it = m->has_shared_login;
    m->has_shared_login = v->type == RESP_SIMPLE;
    if (m->has_shared_login && !had_it) /* the server may have refused the configured user */
        m->refuses_kvstash = m->locked_out = false;
}

static void
log_in(struct member *m, struct peer *p, peer_answer *answer)
{
    const struct group *g = m->group;
    if (g->auth_pass && g->auth_user)
        peer_ask(p, answer, m, group_command(g, "AUTH"), g->auth_user, g->auth_pass, NULL);
    else if (g->auth_pass)
        peer_ask(p, answer, m, group_command(g, "AUTH"), g->auth_pass, NULL);
}

/* Once the server refuses the built-in login, only the configured one counts. */
static void
check_login(struct member *m)
{
    if (m->has_shared_login)
        m->has_shared_login = login_send_builtin(m, m->commands, take_builtin_login);
    else if (!m->group->auth_pass)
        m->locked_out = false; /* no password is left that the server could reject */
    else if (m->logged_in && !m->denial[0])
        log_in(m, m->commands, take_next_login);
}

void
watch_retry_login(struct member *m)
{
    if (m->commands && !m->has_shared_login)
        login_send_builtin(m, m->commands, take_builtin_login);
}

static void
retry_after_denial(void *arg, struct peer *p)
{
    (void)p;
    watch_retry_login(arg);
}

static struct peer *
connect_to(struct member *m, const struct peer_callbacks *callbacks, const char *kind)
{
    const struct group *g = m->group;
    struct sentinel *s = g->sentinel;
    char name[64];
    struct peer *p = peer_open(
        s->loop, &m->at, s->settings.source ? s->settings.source : "", tls_client(s), callbacks);
    log_in(m, p, m->commands ? NULL : take_login); /* only the command connection counts */
    login_send_builtin(m, p, m->commands ? NULL : take_builtin_login);
    snprintf(name, sizeof name, "sentinel-%.8s-%s", s->id, kind);
    peer_ask(p, NULL, NULL, group_command(g, "CLIENT"), "SETNAME", name, NULL);
    return p;
}

static void
take_hello(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    m->heard_ms = clock_ms();
    if ((v->type == RESP_ARRAY || v->type == RESP_PUSH) && v->count == 3 &&
        v->child[0].type == RESP_BULK && v->child[2].type == RESP_BULK &&
        strcmp(v->child[0].text, "message") == 0)
        hello_take(m->group->sentinel, v->child[2].text);
}

static void
take_permission(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    m->lacks_pause = v->type == RESP_ERROR && strncmp(v->text, "NOPERM", strlen("NOPERM")) == 0;
}

/* Tests the permission for CLIENT PAUSE. Redis's documentation does not list it, but without it a
 * manual failover could lose writes. A negative timeout pauses nobody. */
static void
probe_permission(struct member *m)
{
    peer_ask(m->commands, take_permission, m, group_command(m->group, "CLIENT"), "PAUSE", "-1",
        "WRITE", NULL);
}

static void take_pong(void *arg, const struct resp_value *v);

static void
ping(struct member *m)
{
    m->pinged_ms = clock_ms();
    if (!m->waits_ms)
        m->waits_ms = m->pinged_ms;
    peer_ask(m->commands, take_pong, m, group_command(m->group, "PING"), NULL);
}

static void
subscribe_hello(struct member *m)
{
    if (m->hello || m->unverified || !member_hears_hello(m))
        return;
    m->hello = connect_to(
        m, &(struct peer_callbacks){.lost = lose_hello, .told = take_hello, .arg = m}, "pubsub");
    m->hello_ms = m->heard_ms = clock_ms();
    peer_ask(m->hello, NULL, NULL, group_command(m->group, "SUBSCRIBE"), HELLO_CHANNEL, NULL);
}

static void
reconnect(struct member *m)
{
    int64_t now = clock_ms();
    const struct sentinel *s = m->group->sentinel;
    /* A primary that returns with a new disk takes writes until a sentinel has seen it. */
    const bool is_urgent = m == m->group->primary && !m->commands && !m->down && !s->node &&
        m->group->record.in_sync.count > 0;
    if (member_is_connected(m) || m->at.port == 0 ||
        now - m->tried_ms < (is_urgent ? URGENT_RECONNECT_MS : s->periods.ping))
        return;
    const bool looks_up = !is_urgent || now / LOOK_UP_MS != m->tried_ms / LOOK_UP_MS;
    m->tried_ms = now;
    if (s->settings.resolve && !m->commands && looks_up)
        endpoint_renew(&m->at);
    if (!m->commands) {
        m->commands = connect_to(
            m, &(struct peer_callbacks){.lost = lose_commands, .arg = m}, "cmd");
        m->commands_ms = now;
        peer_keep_login(m->commands, retry_after_denial, m);
        m->refuses_kvstash = m->logged_in = m->locked_out = m->has_shared_login = false;
        m->refusal[0] = m->denial[0] = '\0';
        m->state = (struct server_state){0};
        m->asked_ms = 0;
        m->unverified = identity_is_known(m->group);
        if (m->unverified) /* first, so that it reads no other reply of a foreign server */
            watch_request_info(m);
        if (m->group->auth_user)
            probe_permission(m);
        ping(m);
    }
    subscribe_hello(m);
}

/* A server that starts again may get another address, and then nothing at all may come back from
 * the old one. */
static bool
has_moved(const struct member *m)
{
    const struct sentinel *s = m->group->sentinel;
    struct endpoint now = m->at;
    if (!s->settings.resolve || !m->commands || m->answered_ms >= m->commands_ms ||
        clock_ms() - m->commands_ms < s->periods.ping || !RULE(NEW_ADDRESS))
        return false;
    endpoint_renew(&now);
    return strcmp(now.ip, m->at.ip) != 0;
}

/* Closes connections that look open but stay silent, so that the sentinel reconnects. */
static void
drop_silent(struct member *m)
{
    const struct periods *p = &m->group->sentinel->periods;
    int64_t now = clock_ms(), half = m->group->down_after_ms / 2;
    bool moved = has_moved(m);
    if (moved ||
        (m->commands && now - m->commands_ms > p->reconnect && m->waits_ms &&
            now - m->waits_ms > half && now - m->answered_ms > half)) {
        peer_close(m->commands);
        m->commands = NULL;
    }
    if (moved ||
        (m->hello && now - m->hello_ms > p->reconnect && now - m->heard_ms > 3 * p->publish)) {
        peer_close(m->hello);
        m->hello = NULL;
    }
}

/* ---- PING ------------------------------------------------------------------------------------ */

/* Would an election promote one of the replicas, at this sentinel or at another? One without a link
 * may lack writes, which it can still get from the primary. */
static bool
has_successor(const struct group *g)
{
    for (const struct member *m = g->replicas; m; m = m->next)
        if (m->link_up && select_is_eligible(m) &&
            (candidates_judge(m).obstacles & ~(unsigned)OBSTACLE_UNREACHED_RIVAL) == 0)
            return true;
    return false;
}

/* A primary that cannot save still serves reads and slot moves. To declare it down helps only if a
 * replica can take over; otherwise that would stop the other shards too. */
static bool
serves_despite_refusal(const struct member *m, const struct resp_value *v)
{
    const struct group *g = m->group;
    return g->sentinel->node && m == g->primary && begins(v, "MISCONF") && !has_successor(g);
}

static void
take_pong(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    bool pong = begins(v, "PONG");
    m->answered_ms = clock_ms();
    m->lost[0] = '\0';
    if (pong || (m->role == ROLE_REPLICA && (begins(v, "LOADING") || begins(v, "MASTERDOWN")))) {
        m->good_ms = m->answered_ms;
        m->waits_ms = 0;
        m->reboot_ms = 0;
        m->refusal[0] = '\0';
        return;
    }
    snprintf(m->refusal, sizeof m->refusal, "%s", v->type == RESP_ERROR ? v->text : "nonsense");
    if (serves_despite_refusal(m, v)) {
        m->good_ms = m->answered_ms;
        m->waits_ms = 0;
    }
    if (begins(v, "BUSY") && m->down && !m->script_killed) {
        m->script_killed = true;
        peer_ask(m->commands, NULL, NULL, group_command(m->group, "SCRIPT"), "KILL", NULL);
    }
}

static void
update_sdown(struct member *m)
{
    const struct group *g = m->group;
    const struct node_hooks *hooks = g->sentinel->hooks;
    int64_t now = clock_ms(), silent = 0;
    if (m->waits_ms)
        silent = now - m->waits_ms;
    else if (!member_is_connected(m))
        silent = now - m->good_ms;
    /* a primary that has long reported itself as a replica */
    bool deposed = m->role == ROLE_PRIMARY && m->reported == ROLE_REPLICA &&
        now - m->reported_ms > g->down_after_ms + 2 * FAST_INFO_MS;
    bool reboots = m->reboot_ms && now - m->reboot_ms > g->reboot_after_ms;
    bool down = silent > g->down_after_ms || deposed || reboots || successors_primary_is_blank(m) ||
        m->state.is_foreign ||
        (hooks ? hooks->is_idle(m) : failover_start_awaits_role(m) && RULE(IDLE));
    if (down == m->down)
        return;
    m->down = down;
    m->has_followed = false;
    if (down)
        m->down_ms = now;
    else
        m->script_killed = false;
    event_member(LOG_LEVEL_WARNING, down ? "+sdown" : "-sdown", m);
}

/* ---- INFO ------------------------------------------------------------------------------------ */

static void
take_run_id(struct member *m, const char *id, size_t n)
{
    if (n != SENTINEL_ID)
        return;
    if (m->run_id[0] && memcmp(m->run_id, id, n) != 0) {
        event_member(LOG_LEVEL_NOTICE, "+reboot", m);
        m->alias = (struct endpoint){0};
        m->has_followed = false;
        if (m->role == ROLE_PRIMARY && m->group->reboot_after_ms)
            m->reboot_ms = clock_ms();
    }
    memcpy(m->run_id, id, n);
    m->run_id[n] = '\0';
}

/* Parses a primary's "slave0:ip=10.0.0.2,port=6379,state=online,...". Returns whether the replica
 * is new. */
static bool
take_replica(struct group *g, const char *line)
{
    char copy[512], host[ENDPOINT_HOST];
    const char *wrong;
    int port;
    snprintf(copy, sizeof copy, "%.*s", (int)strcspn(line, "\r\n"), line);
    if (sscanf(copy, "slave%*u:ip=%253[^,],port=%d", host, &port) != 2)
        return false;
    const struct node_hooks *hooks = g->sentinel->hooks;
    if (hooks && !hooks->admits(g, host, port))
        return false;
    struct member *m = member_add(g, host, port, &wrong);
    if (!m)
        return false;
    g->found_ms = clock_ms();
    event_member(LOG_LEVEL_NOTICE, "+slave", m);
    return true;
}

/* Servers that vote elect their first primary, so the configuration may name a replica instead.
 * This adds the server that it replicates, from which the sentinel then learns the others. */
static bool
take_elected(struct member *m)
{
    struct group *g = m->group;
    const char *wrong;
    if (m->role != ROLE_PRIMARY || !m->votes || g->replicas || !m->link_up || !m->upstream_port)
        return false;
    struct member *primary = member_add(g, m->upstream_host, m->upstream_port, &wrong);
    if (primary)
        event_member(LOG_LEVEL_NOTICE, "+slave", primary);
    return primary != NULL;
}

/* Parses a line of a replica's INFO on its replication. */
static void
take_replication_line(struct member *m, const char *line)
{
    const char *v;
    size_t len;
    if ((v = line_value(line, "master_host", &len)) && len < sizeof m->upstream_host) {
        if (strlen(m->upstream_host) != len || strncasecmp(v, m->upstream_host, len) != 0)
            m->upstream_ms = clock_ms();
        memcpy(m->upstream_host, v, len);
        m->upstream_host[len] = '\0';
    } else if ((v = line_value(line, "master_port", &len))) {
        int port = atoi(v);
        if (port != m->upstream_port)
            m->upstream_ms = clock_ms();
        m->upstream_port = port;
    } else if ((v = line_value(line, "master_link_status", &len))) {
        m->link_up = len == 2 && memcmp(v, "up", 2) == 0;
    } else if ((v = line_value(line, "slave_priority", &len))) {
        m->priority = atoi(v);
    } else if ((v = line_value(line, "slave_repl_offset", &len))) {
        m->offset = strtoull(v, NULL, 10);
    } else if ((v = line_value(line, "replica_announced", &len))) {
        m->announced = atoi(v) != 0;
    }
}

/* Returns whether the caller must save the configuration file. */
static bool
take_lines(struct member *m, const char *text, enum role *role)
{
    bool changed = false;
    m->link_down_ms = 0;
    for (const char *line = text; line; line = strchr(line, '\n')) {
        size_t len;
        const char *v;
        line += *line == '\n';
        if ((v = line_value(line, "run_id", &len)))
            take_run_id(m, v, len);
        else if ((v = line_value(line, "role", &len)))
            *role = len == 6 && memcmp(v, "master", 6) == 0 ? ROLE_PRIMARY : ROLE_REPLICA;
        else if ((v = line_value(line, "master_link_down_since_seconds", &len)))
            m->link_down_ms = strtoll(v, NULL, 10) * 1000;
        else if (m->role == ROLE_PRIMARY && strncmp(line, "slave", 5) == 0 && line[5] >= '0' &&
            line[5] <= '9')
            changed |= take_replica(m->group, line);
        else if (line_value(line, "kvstash_version", &len))
            m->is_kvstash = !m->refuses_kvstash;
        else if (*role == ROLE_REPLICA)
            take_replication_line(m, line);
    }
    return changed;
}

static void
check_version(struct member *m)
{
    size_t len;
    const char *version = lines_value(m->info, "kvstash_version", &len);
    const bool was_too_old = m->is_too_old;
    m->is_too_old = version && version_is_too_old(version);
    if (m->is_too_old && !was_too_old)
        log_warning("this sentinel runs no failover of %s, because %s " VERSION_TOO_OLD,
            m->group->name, m->name);
}

/* False: the server is in another group, and was disconnected. */
static bool
verify_group(struct member *m, const char *info)
{
    bool was_foreign = m->is_foreign, was_unverified = m->unverified;
    m->is_foreign = !identity_admits(m, info);
    m->unverified = false;
    if (!m->is_foreign) {
        if (was_unverified)
            subscribe_hello(m);
        return true;
    }
    snprintf(m->lost, sizeof m->lost, "its address leads to a server of another group");
    if (!was_foreign)
        log_warning(
            "%s counts as down for %s: %s; if that group replaces this one, run SENTINEL RESET",
            m->name, m->group->name, m->lost);
    m->state = (struct server_state){0};
    member_disconnect(m);
    return false;
}

static uint64_t
errors_in(const char *info, const char *field)
{
    char value[32];
    lines_copy(info, field, value, sizeof value);
    const char *number = strchr(value, '=');
    return number ? strtoull(number + 1, NULL, 10) : 0;
}

/* PING succeeds in these cases, and INFO has no field for them, but it counts the errors. */
static const char *
refused_writes(const char *before, const char *now)
{
    static const char *const errors[][2] = {
        {"errorstat_OOM", "writes are refused: the primary is out of memory"},
        {"errorstat_NOREPLICAS", "writes are refused: the primary has too few replicas"}};
    for (size_t i = 0; before && i < sizeof errors / sizeof errors[0]; i++)
        if (errors_in(now, errors[i][0]) > errors_in(before, errors[i][0]))
            return errors[i][1];
    return NULL;
}

static void
take_info(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    enum role role = ROLE_PRIMARY;
    m->asked_ms = 0;
    snprintf(m->denial, sizeof m->denial, "%s", begins(v, "NOPERM") ? v->text : "");
    if ((v->type != RESP_BULK && v->type != RESP_VERBATIM) || !verify_group(m, v->text))
        return;
    m->refused_writes = refused_writes(m->info, v->text);
    need_replace(&m->info, v->text);
    check_version(m);
    bool changed = take_lines(m, v->text, &role);
    m->info_ms = clock_ms();
    if (role != m->reported) {
        m->reported = role;
        m->reported_ms = m->info_ms;
        if (role == ROLE_REPLICA)
            m->upstream_ms = m->info_ms;
        event_member_text(LOG_LEVEL_VERBOSE, role == m->role ? "+role-change" : "-role-change", m,
            " new reported role is %s", role == ROLE_PRIMARY ? "master" : "slave");
    }
    if (role == ROLE_REPLICA)
        changed |= take_elected(m);
    if (changed)
        config_save_file(m->group->sentinel);
    failover_on_info(m);
}

void
watch_request_info(struct member *m)
{
    if (!m->commands || m->asked_ms)
        return;
    m->asked_ms = clock_ms();
    if (m->lacks_pause) /* an operator may have granted it since */
        probe_permission(m);
    check_login(m);
    peer_ask(m->commands, take_info, m, group_command(m->group, "INFO"), NULL);
}

/* A replica may appear at any moment, perhaps with a new address. A primary that shuts down waits
 * only seconds for it to get in sync. */
static bool
lacks_replica(const struct group *g)
{
    return !g->replicas || in_sync_count(&g->record.in_sync, IN_SYNC_SYNCED) == 1;
}

static int64_t
info_period(const struct member *m)
{
    const struct group *g = m->group;
    if ((m->promoted && g->failover.state == FAILOVER_PROMOTING) ||
        g->failover.state == FAILOVER_CATCHING_UP)
        return PROMOTION_INFO_MS;
    bool close = g->odown || g->primary->down || g->failover.state != FAILOVER_IDLE ||
        m->link_down_ms || m->reported != m->role || (m->role == ROLE_REPLICA && !m->link_up) ||
        m->locked_out ||          /* passwords differ briefly during a change */
        g->primary->refusal[0] || /* has_successor needs a recent INFO */
        (m == g->primary && lacks_replica(g)) ||
        clock_ms() - g->found_ms < FOUND_MS; /* replicas appear soon after each other */
    int64_t usual = g->sentinel->periods.info;
    return close && usual > FAST_INFO_MS ? FAST_INFO_MS : usual;
}

/* Has this sentinel paused its writes? PUBLISH would block there, and so would all commands after
 * it. */
static bool
is_paused(const struct member *m)
{
    const struct failover *c = &m->group->failover;
    return m == m->group->primary && c->paused_ms && !c->deposed;
}

static void
send_periodic(struct member *m)
{
    const struct periods *p = &m->group->sentinel->periods;
    int64_t now = clock_ms();
    int64_t period = m->group->down_after_ms < p->ping ? m->group->down_after_ms : p->ping;
    if (!m->commands || peer_pending(m->commands) >= PENDING_MAX)
        return;
    if (!m->info_ms || m->unverified || now - m->info_ms > info_period(m))
        watch_request_info(m);
    if (now - m->answered_ms > period && now - m->pinged_ms > period / 2)
        ping(m);
    if (member_hears_hello(m) && !m->unverified && !is_paused(m) &&
        now - m->published_ms > p->publish)
        hello_send(m);
}

/* ---- commands -------------------------------------------------------------------------------- */

void
watch_send_replicaof(struct member *m, const struct endpoint *primary)
{
    const struct group *g = m->group;
    char port[16] = "ONE";
    const char *host = "NO";
    if (!member_is_verified(m))
        return;
    if (primary) {
        host = endpoint_shown(primary, g->sentinel->settings.announce_names);
        snprintf(port, sizeof port, "%d", primary->port);
    }
    peer_ask(m->commands, NULL, NULL, group_command(g, "MULTI"), NULL);
    peer_ask(m->commands, NULL, NULL, group_command(g, "SLAVEOF"), host, port, NULL);
    if (!g->sentinel->settings.is_member) /* such servers find their primary at each start */
        peer_ask(m->commands, NULL, NULL, group_command(g, "CONFIG"), "REWRITE", NULL);
    peer_ask(m->commands, NULL, NULL, group_command(g, "CLIENT"), "KILL", "TYPE", "normal", NULL);
    peer_ask(m->commands, NULL, NULL, group_command(g, "CLIENT"), "KILL", "TYPE", "pubsub", NULL);
    peer_ask(m->commands, NULL, NULL, group_command(g, "EXEC"), NULL);
}

void
watch_hello(struct group *g)
{
    for (struct member *m = NULL; (m = member_next(g, m));)
        m->published_ms = 0;
}

/* ---- turns ----------------------------------------------------------------------------------- */

static void
watch_server(struct member *m)
{
    reconnect(m);
    send_periodic(m);
    drop_silent(m);
    update_sdown(m);
}

/* This process or its machine has stalled, so no server had a chance to answer. */
static void
reset_timeouts(struct sentinel *s, int64_t gap)
{
    log_warning("this process did not run for %" PRId64 ".%" PRId64
                " s; resetting the timeouts of all servers",
        gap / 1000, gap % 1000 / 100);
    for (struct group *g = s->groups; g; g = g->next) {
        for (struct member *m = NULL; (m = member_next(g, m));) {
            int64_t now = clock_ms();
            m->waits_ms = m->waits_ms ? now : 0;
            m->good_ms = now;
        }
    }
}

void
watch_turn(struct sentinel *s)
{
    int64_t now = clock_ms(), gap = now - s->turned_ms;
    if (s->turned_ms && gap > s->periods.tilt_trigger)
        reset_timeouts(s, gap);
    s->turned_ms = now;
    for (struct group *g = s->groups; g; g = g->next) {
        for (struct member *m = NULL; (m = member_next(g, m));)
            watch_server(m);
        if (group_merge(g))
            config_save_file(s);
    }
}
