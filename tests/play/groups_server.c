/* groups_server.c - data servers as sentinels see them (see groups.h).
 *
 * They do what replica/managed.c, replica/cmd_kvstash.c and replicator/hold.c say: a server holds for
 * the highest token that it was told, leads only if it was told to hold before, and answers clients only
 * under a lease, which also goes on while all who may lead next acknowledge the stream.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/resp/resp_read.h"
#include "tests/play/groups.h"

#define TEXT 4096
#define STEP (10 * MS)
#define LEASE (1000 * MS)        /* VOTES_LEASE_NS */
#define PROMISE (LEASE * 5 / 4)  /* VOTES_PROMISE_NS */
#define AWAITS_ORDER (1000 * MS) /* who was told to hold leaves its leader for so long */
#define NOT_FLUSHED 50           /* bytes of the stream that a power cut takes at most */

struct server servers[SERVERS];
bool servers_vote;
unsigned servers_late;

bool
server_runs(int i)
{
    return !servers[i].dead && !servers[i].stopped;
}

bool
server_answers(int i)
{
    const struct server *x = &servers[i];
    return server_runs(i) && x->role == LEADS &&
        (!x->disk.managed || x->lease > play_clock(SERVER(i)));
}

/* ---- addresses ------------------------------------------------------------------------------- */

int
server_port(int i)
{
    return SERVER_PORT + i + SERVERS * servers[i].moves;
}

const char *
server_ip(int i)
{
    static char ip[SERVERS][INET6_ADDRSTRLEN];
    bool apart = servers_named || shard_nodes; /* else they differ by their ports alone */
    snprintf(ip[i], sizeof ip[i], "10.%d.0.%d", servers[i].networks, apart ? i + 1 : 1);
    return ip[i];
}

/* What it announces. */
static const char *
host_of(int i)
{
    static const char *const names[SERVERS] = {"p0", "p1", "p2"};
    return servers_named ? names[i] : server_ip(i);
}

int
server_own_port(int i)
{
    return server_port(i) + (servers[i].has_two ? SERVERS : 0);
}

int
server_at(int port)
{
    int i = (port - SERVER_PORT) % SERVERS;
    return port == server_port(i) || (servers[i].has_two && port == server_own_port(i)) ? i : -1;
}

void
server_move(int i)
{
    servers[i].moves++;
    servers[i].process++; /* its connections end */
}

/* Does it name somebody who is not there any more? */
static bool
names_nobody(const char *addresses)
{
    char ip[INET6_ADDRSTRLEN];
    for (int port, n; sscanf(addresses, " %45[^:]:%d%n", ip, &port, &n) == 2; addresses += n)
        if (server_at(port) < 0 || strcmp(ip, server_ip(server_at(port))) != 0)
            return true;
    return false;
}

/* ---- starts and ends ------------------------------------------------------------------------- */

static void
leave(struct server *x, int role)
{
    x->role = role;
    x->follows = role >= 0 ? server_port(role) : 0;
    snprintf(x->follows_ip, sizeof x->follows_ip, "%s", role >= 0 ? host_of(role) : "?");
    x->leads = 0;
    x->lease = 0;
    x->linked = false;
    x->down = play_now;
    x->order = 0;
    elector_reset(&x->elector);
}

void
server_set_role(int i, int role)
{
    leave(&servers[i], role);
}

void
server_hand_over(int from, int to)
{
    for (int i = 0; i < SERVERS; i++)
        leave(&servers[i], i == to ? LEADS : to);
    servers[from].process++; /* it closes its clients */
}

void
server_end(int i)
{
    servers[i].dead = true;
    servers[i].process++;
}

void
server_start(int i, enum kept kept)
{
    struct server *x = &servers[i];
    int role = i == 0 ? LEADS : 0; /* as its configuration says, which sentinels rewrite: */
    role = x->redis && x->began ? x->role : role;
    int64_t now = play_clock(SERVER(i));
    for (int k = 0; k < SENTINEL_ID; k++)
        x->run_id[k] = "0123456789abcdef"[play_chance() % 16];
    x->dead = x->stopped = x->ends = false;
    x->began = x->looked = play_now;
    x->acked = x->spoken = now; /* not known: it may have been a moment ago */
    if (kept == KEPT_NOTHING) {
        x->disk = (struct stored){0};
        x->content = DATA_NONE;
        x->offset = 0;
    }
    if (kept != KEPT_REGION) {
        x->complete &= kept == KEPT_ALL_FILES;
        x->from_files = kept != KEPT_NOTHING;
        x->held = 0;
        if (kept != KEPT_ALL_FILES && x->offset > NOT_FLUSHED)
            x->offset -= play_chance() % NOT_FLUSHED;
        leave(x, x->disk.managed ? ALONE : role);
    } else if (x->role == LEADS && x->disk.managed && x->lease <= now) {
        leave(x, ALONE);
    }
}

void
server_restore(int i, bool new_disk)
{
    struct server *x = &servers[i];
    server_start(i, new_disk ? KEPT_NOTHING : KEPT_FILES);
    x->content = DATA_BACKUP;
    x->disk.data = TOKEN_BACKUP;
    x->disk.led = 0;
    x->complete = true;
    x->offset = 1;
}

/* ---- what it tells --------------------------------------------------------------------------- */

static int
put_state(int i, char *text)
{
    const struct server *x = &servers[i];
    int64_t now = play_clock(SERVER(i)), lasts = (x->acked + PROMISE - now) / MS;
    bool elected = servers_vote && x->role == LEADS; /* under a token that is not played */
    const char *role = x->role == LEADS ? "leader" : x->role == ALONE ? "alone" : "follower";
    snprintf(text, TEXT,
        "server:%s\r\nmanaged:%d\r\ngroup:mymaster\r\ntoken:%" PRIu64 "\r\nleads:%" PRIu64
        "\r\nled:%" PRIu64 "\r\nrole:%s\r\ndata:%" PRIu64 "\r\noffset:%" PRIu64
        "\r\ncomplete:%d\r\nlease_ms:%" PRId64 "\r\nlasts_ms:%" PRId64 "\r\nclock_ns:%" PRId64
        "\r\npriority:%d\r\nvotes:%d\r\nengine:%s\r\n",
        x->run_id, x->disk.managed, x->disk.token, elected ? 1 : x->leads,
        x->leads ? 0 : x->disk.led, role, x->disk.data, x->offset, x->complete,
        elected                          ? LEASE / MS
            : x->leads && x->lease > now ? (x->lease - now) / MS
                                         : 0,
        lasts > 0 ? lasts + 1 : 0, now, x->never_leads ? 0 : 100, servers_vote, x->disk.engine);
    size_t n = strlen(text);
    if (!x->old)
        snprintf(text + n, TEXT - n,
            "members:%s\r\nfrom_files:%d\r\nends:%d\r\nengine_at:%s\r\nsilent_ms:%" PRId64
            "\r\nknown_as:%s\r\nleases_ms:%" PRId64 "\r\nsentinels:%s\r\n",
            x->disk.members, x->from_files, x->ends, x->disk.engine_at,
            now > x->spoken ? (now - x->spoken) / MS : 0, x->disk.known_as, x->disk.leases_ms,
            x->disk.sentinels);
    return RESP_BULK;
}

static int
put_info(int i, char *text)
{
    const struct server *x = &servers[i];
    int n = snprintf(text, TEXT,
        "kvstash_version:1\r\nrun_id:%s\r\nuptime_in_seconds:%" PRId64 "\r\nrole:%s\r\n", x->run_id,
        (play_now - x->began) / 1000 / MS, x->role == LEADS ? "master" : "slave");
    if (servers_vote)
        n += snprintf(text + n, (size_t)(TEXT - n), "quorum_group_id:%d\r\nquorum_list:%s\r\n",
            1 + x->foreign, x->foreign ? "q0:7000 q1:7001 q2:7002" : "p0:7000 p1:7001 p2:7002");
    for (int f = 0; f < SERVERS && x->role == LEADS; f++)
        if (servers[f].role == i && servers[f].linked && !servers[f].dead)
            n += snprintf(text + n, (size_t)(TEXT - n),
                "slave%d:ip=%s,port=%d,state=online,offset=%" PRIu64 ",lag=0\r\n", f, host_of(f),
                server_port(f), servers[f].offset);
    if (x->role == LEADS && (x->redis || shard_nodes))
        snprintf(text + n, (size_t)(TEXT - n), "master_repl_offset:%" PRIu64 "\r\n", x->offset);
    if (x->role == LEADS)
        return RESP_BULK;
    n += snprintf(text + n, (size_t)(TEXT - n),
        "master_host:%s\r\nmaster_port:%d\r\nmaster_link_status:%s\r\nslave_repl_offset:%" PRIu64
        "\r\nslave_priority:%d\r\nreplica_announced:1\r\n",
        x->follows_ip, x->role == ALONE ? 0 : x->follows, x->linked ? "up" : "down", x->offset,
        x->never_leads ? 0 : 100);
    if (!x->linked)
        snprintf(text + n, (size_t)(TEXT - n), "master_link_down_since_seconds:%" PRId64 "\r\n",
            (play_now - x->down) / 1000 / MS);
    return RESP_BULK;
}

static int
put_error(char *text, const char *why)
{
    snprintf(text, TEXT, "%s", why);
    return RESP_ERROR;
}

/* ---- orders ---------------------------------------------------------------------------------- */

static void
begin_to_lead(struct server *x, uint64_t token)
{
    x->role = LEADS;
    x->leads = x->disk.led = x->disk.data = token;
    x->complete = true;
    x->from_files = false;
    x->lease = -1;
    x->held = 0;
}

static void
hold(struct server *x, uint64_t token)
{
    if (token > x->disk.token) {
        x->held = token;
        x->linked = false;
        x->down = play_now;
    }
    if (x->role == LEADS && x->leads != token)
        leave(x, ALONE);
}

/* KVSTASH ROLE TOKEN hold|lead|adopt|follow HOST PORT|free */
static int
take_role(int i, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    uint64_t token = strtoull(argv[2], NULL, 10);
    const char *what = argv[3];
    if (token < x->disk.token)
        return put_error(text, "STALE This server holds for a higher token");
    if (strcmp(what, "LEAD") == 0 && x->leads != token) {
        if (x->held != token)
            return put_error(text, "STALE This server was not told to hold under this token");
        begin_to_lead(x, token);
    } else if (strcmp(what, "ADOPT") == 0 && x->leads != token) {
        if (x->role != LEADS)
            return put_error(text, "STALE This server does not lead");
        begin_to_lead(x, token);
    } else if (strcmp(what, "FOLLOW") == 0) {
        int port = atoi(argv[5]), leader = (port - SERVER_PORT) % SERVERS;
        if (x->role != leader || x->follows != port)
            leave(x, leader);
        x->follows = port; /* nobody may be there any more */
        snprintf(x->follows_ip, sizeof x->follows_ip, "%s", argv[4]);
        x->held = 0;
    } else if (strcmp(what, "HOLD") == 0) {
        hold(x, token);
    }
    x->disk.token = token;
    x->disk.managed = true;
    x->spoken = play_clock(SERVER(i));
    return put_state(i, text);
}

static bool
is_too_long(const char *lease_ms)
{
    return strtoll(lease_ms, NULL, 10) > LEASE_MAX_MS;
}

/* KVSTASH LEASE TOKEN CLOCK_NS MS [OTHERS] */
static int
take_lease(int i, int argc, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    int64_t now = play_clock(SERVER(i));
    int64_t until = strtoll(argv[3], NULL, 10) + strtoll(argv[4], NULL, 10) * MS;
    if (is_too_long(argv[4]))
        return put_error(text, "ERR The lease is too long");
    if (x->leads != strtoull(argv[2], NULL, 10))
        return put_error(text, "STALE This server does not lead under the token");
    if (x->lease == 0 || (x->lease > 0 && now >= x->lease) || now >= until)
        return put_error(text, "LATE The lease has ended");
    x->lease = until > x->lease ? until : x->lease;
    x->spoken = until;
    x->knows = argc > 5 && !names_nobody(argv[5]);
    for (int k = 0; k < SERVERS; k++) {
        char address[ENDPOINT_TEXT];
        snprintf(address, sizeof address, "%s:%d", server_ip(k), server_port(k));
        x->other[k] = argc > 5 && strstr(argv[5], address);
    }
    return put_state(i, text);
}

/* KVSTASH ENGINE OLD NEW [ENGINE_AT] */
static int
take_engine(int i, int argc, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    if (strcmp(x->disk.engine, argv[2]) != 0)
        return put_error(text, "STALE The engine is another one");
    snprintf(x->disk.engine, sizeof x->disk.engine, "%s", argv[3]);
    snprintf(x->disk.engine_at, sizeof x->disk.engine_at, "%s", argc > 4 ? argv[4] : "");
    if (!argv[3][0]) {
        x->disk.members[0] = x->disk.known_as[0] = x->disk.sentinels[0] = '\0';
        x->disk.leases_ms = 0;
    }
    x->spoken = play_clock(SERVER(i));
    return put_state(i, text);
}

/* KVSTASH GROUP ENGINE MEMBERS ENGINE_AT NAME LEASES_MS SENTINELS */
static int
take_group(int i, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    if (is_too_long(argv[6]))
        return put_error(text, "ERR Leases are too long");
    if (strcmp(x->disk.engine, argv[2]) != 0)
        return put_error(text, "STALE The engine is another one");
    snprintf(x->disk.members, sizeof x->disk.members, "%s", argv[3]);
    snprintf(x->disk.engine_at, sizeof x->disk.engine_at, "%s", argv[4]);
    snprintf(x->disk.sentinels, sizeof x->disk.sentinels, "%s", argv[7]);
    snprintf(x->disk.known_as, sizeof x->disk.known_as, "%s", argv[5]);
    x->disk.leases_ms = strtoll(argv[6], NULL, 10);
    return put_state(i, text);
}

static int
obey_sentinel(int i, int argc, char *const argv[], char *text)
{
    if (strcmp(argv[1], "STATE") == 0) {
        servers[i].looked = play_now;
        return put_state(i, text);
    }
    if (strcmp(argv[1], "ROLE") == 0)
        return take_role(i, argv, text);
    if (strcmp(argv[1], "LEASE") == 0)
        return take_lease(i, argc, argv, text);
    if (strcmp(argv[1], "ENGINE") == 0)
        return take_engine(i, argc, argv, text);
    if (strcmp(argv[1], "GROUP") == 0 && !servers[i].old)
        return take_group(i, argv, text);
    return put_error(text, "ERR unknown subcommand");
}

/* A redis-server leads at once, and lacks what the last leader takes then. */
static void
lead_as_told(struct server *x)
{
    const struct server *l = x->role >= 0 ? &servers[x->role] : NULL;
    bool writes = l && server_runs(x->role) && l->role == LEADS && play_now >= l->paused;
    if (x->redis && l && (writes || l->offset > x->offset))
        x->content = DATA_NONE;
    leave(x, LEADS);
}

int
server_obey(int i, int argc, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    const char *command = argv[0];
    if (play_tells && argc > 3 && strcmp(argv[1], "ROLE") == 0)
        printf("%9.3f sentinel %d orders server %d: %s %s\n", play_seconds(), play_actor, i,
            argv[2], argv[3]);
    x->meddled += x->foreign && strstr("SLAVEOF PUBLISH SUBSCRIBE", command);
    if (strcmp(command, "INFO") == 0)
        return put_info(i, text);
    if (strcmp(command, "KVSTASH") == 0)
        return obey_sentinel(i, argc, argv, text);
    if (strcmp(command, "PING") == 0 && x->role == ALONE)
        return put_error(text, "MASTERDOWN No server leads this group now");
    x->stuck |= strcmp(command, "PUBLISH") == 0 && play_now < x->paused && x->pauser == play_actor;
    if (strcmp(command, "PUBLISH") == 0)
        play_publish(i, argv[2]);
    if (strcmp(command, "CLIENT") == 0 && strcmp(argv[1], "PAUSE") == 0)
        x->paused = play_now + atoi(argv[2]) * MS, x->pauser = play_actor;
    if (strcmp(command, "CLIENT") == 0 && strcmp(argv[1], "UNPAUSE") == 0)
        x->paused = 0;
    bool leads = strcmp(command, "SLAVEOF") == 0 && strcmp(argv[1], "NO") == 0;
    if (x->unlisted && leads)
        x->never_leads = true;
    else if (leads && servers_vote)
        x->order += x->role != LEADS;
    else if (leads && !x->disk.managed)
        lead_as_told(x);
    else if (strcmp(command, "SLAVEOF") == 0 && !x->disk.managed)
        leave(x, server_at(atoi(argv[2])));
    snprintf(text, TEXT, "%s", strcmp(command, "PING") == 0 ? "PONG" : "OK");
    return RESP_SIMPLE;
}

/* ---- replication ----------------------------------------------------------------------------- */

/* Its leader, if that has something to say to it. */
static struct server *
leader_of(int i)
{
    struct server *x = &servers[i], *l = x->role >= 0 ? &servers[x->role] : NULL;
    bool waits = x->held && play_now - x->down < AWAITS_ORDER;
    if (!l || waits || server_at(x->follows) != x->role || !server_runs(x->role) ||
        strcmp(x->follows_ip, host_of(x->role)) != 0 || !play_reaches(SERVER(i), SERVER(x->role)) ||
        l->role != LEADS)
        return NULL;
    if (l->disk.managed && x->disk.token > l->leads) {
        leave(l, ALONE); /* it has heard of a higher token */
        return NULL;
    }
    /* one without a token has lost its data, or was never this group's */
    return !l->leads && x->disk.managed && x->disk.data ? NULL : l;
}

static void
copy(int i)
{
    struct server *x = &servers[i];
    const struct server *l = leader_of(i);
    if (x->linked && !l)
        x->down = play_now;
    x->linked = l != NULL;
    if (!l || x->deaf)
        return;
    x->offset = l->offset;
    x->content = l->content;
    if (x->redis)
        return; /* it hears of no token */
    x->disk.data = l->leads;
    x->complete = l->leads != 0;
    x->from_files = false;
    x->acked = play_clock(SERVER(i));
    if (l->leads > x->disk.token)
        x->disk.token = l->leads;
}

/* All who may lead next have just acknowledged the stream. */
static void
prolong(int i)
{
    struct server *x = &servers[i];
    int64_t until = play_clock(SERVER(i)) + LEASE;
    for (int k = 0; k < SERVERS; k++)
        if (x->other[k] && k != i && !(servers[k].role == i && servers[k].linked && server_runs(k)))
            return;
    if (x->knows && until > x->lease)
        x->lease = until;
}

void
server_copy(void)
{
    for (int i = 0; i < SERVERS; i++) {
        struct server *x = &servers[i];
        if (!server_runs(i))
            continue;
        if (x->disk.managed && x->role == LEADS && x->lease != -1 &&
            x->lease <= play_clock(SERVER(i)))
            leave(x, ALONE);
        if (x->role >= 0)
            copy(i);
        if (servers_vote && !x->foreign)
            server_vote(i);
    }
    for (int i = 0; i < SERVERS; i++) {
        if (!server_answers(i))
            continue;
        if (!(servers[i].redis || shard_nodes) || play_now >= servers[i].paused)
            servers[i].offset += STEP / MS;
        if (servers[i].disk.managed)
            prolong(i);
    }
}
