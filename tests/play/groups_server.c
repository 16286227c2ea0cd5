/* groups_server.c - simulated data servers that answer the sentinels' commands (see groups.h).
 *
 * lib/topology decides which orders and leases they accept. This file has their addresses, their
 * disks, and the text of their commands and replies.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/resp/resp_read.h"
#include "tests/play/groups.h"

#define TEXT 4096
#define NOT_FLUSHED 50 /* a power cut loses at most this many bytes of the stream */

struct server servers[SERVERS];
bool servers_vote;
unsigned servers_late;
struct durability servers_durability = {PERSISTENCE_LOG, 1};

bool
server_runs(int i)
{
    return !servers[i].dead && !servers[i].stopped;
}

bool
server_answers(int i)
{
    const struct server *x = &servers[i];
    return server_runs(i) && x->role == PRIMARY &&
        (!server_needs_lease(x) || lease_state_lasts(&x->v, play_clock(SERVER(i))));
}

bool
server_needs_lease(const struct server *x)
{
    return x->disk.managed || (servers_vote && !x->foreign);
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

const char *
server_host(int i)
{
    static const char *const names[SERVERS] = {"p0", "p1", "p2"};
    return servers_named ? names[i] : server_ip(i);
}

int
server_own_port(int i)
{
    return server_port(i) + (servers[i].has_two_addresses ? SERVERS : 0);
}

int
server_at(int port)
{
    int i = (port - SERVER_PORT) % SERVERS;
    return port == server_port(i) || (servers[i].has_two_addresses && port == server_own_port(i))
        ? i
        : -1;
}

void
server_move(int i)
{
    servers[i].moves++;
    servers[i].process++; /* its connections end */
}

/* ---- starting and stopping ------------------------------------------------------------------- */

static bool
write_file(void *file, const struct token_file *next)
{
    *(struct token_file *)file = *next;
    return true;
}

struct votes_store
server_disk(struct server *x)
{
    return (struct votes_store){&x->v, &x->disk, x->offset, write_file, &x->disk};
}

void
server_promise(struct server *x, uint64_t token)
{
    if (token > x->v.promised)
        x->v.promised = x->disk.promised = token;
}

static void
reset_role(struct server *x, int role)
{
    x->role = role;
    x->follows = role >= 0 ? server_port(role) : 0;
    snprintf(x->primary_host, sizeof x->primary_host, "%s", role >= 0 ? server_host(role) : "?");
    x->v.primary_token = x->acked = 0;
    x->v.lease_ns = 0;
    x->linked = false;
    x->down = play_now;
    x->order = 0;
    elector_reset(&x->elector);
}

void
server_set_role(int i, int role)
{
    reset_role(&servers[i], role);
}

void
server_promote(struct server *x)
{
    const struct votes_store disk = server_disk(x);
    const bool is_unrecorded = x->list.nodes.count > 0 && x->role != PRIMARY;
    reset_role(x, PRIMARY);
    (is_unrecorded ? lease_state_begin_unrecorded : lease_state_begin)(&disk);
    x->held = 0;
}

void
server_hand_over(int from, int to)
{
    servers[to].order++;
    while (servers[to].role != PRIMARY)
        play_run_ms(10);
    for (int i = 0; i < SERVERS; i++)
        if (i != to)
            reset_role(&servers[i], to);
    servers[from].process++; /* it closes its clients */
}

void
server_end(int i)
{
    servers[i].dead = true;
    servers[i].process++;
}

static struct token_position
position_of(const struct server *x)
{
    return (struct token_position){data_token_managed_id(x->disk.group), x->v.data, x->offset};
}

void
server_save(int i)
{
    servers[i].snapshot = position_of(&servers[i]);
    servers[i].saved_write = servers[i].write;
}

static bool
has_log(void)
{
    return servers_durability.persistence >= PERSISTENCE_LOG;
}

/* Drops the data in shared memory. Returns the position up to which the files have data. */
static struct token_position
lose_region(struct server *x, enum kept kept)
{
    struct token_position files = position_of(x);
    if (kept == KEPT_FILES && !has_log())
        files = x->snapshot;
    else if (kept != KEPT_ALL_FILES && files.offset > NOT_FLUSHED)
        files.offset -= play_random() % NOT_FLUSHED;
    x->offset = files.offset;
    if (!has_log() && files.token == 0)
        x->content = DATA_NONE;
    return files;
}

/* Simulated files have only one log sequence number: they are either complete or incomplete. */
static void
load_files(struct server *x, struct token_position position, bool whole, int64_t now)
{
    const struct votes_store disk = server_disk(x);
    const struct data_token_files files = {
        .next = 1, .offset = has_log() ? 0 : x->offset, .known = true};
    x->v = (struct votes_sh){
        .promised = x->disk.promised, .known = 1, .acked_ns = now, .end.next = whole};
    if ((x->disk.promised == 0 || !has_log()) && x->content == DATA_NONE)
        return;
    if (!x->states_no_position)
        x->v.loaded = position;
    uint64_t token = data_token_load(&x->v, &x->disk, &files, &whole);
    data_token_set(&disk, token, whole || data_token_is_restored(&x->disk, token));
}

void
server_start(int i, enum kept kept)
{
    struct server *x = &servers[i];
    int role = i == 0 ? PRIMARY : 0; /* as configured; sentinels rewrite that only for Redis */
    role = x->redis && x->began ? x->role : role;
    int64_t now = play_clock(SERVER(i));
    for (int k = 0; k < SENTINEL_ID; k++)
        x->run_id[k] = "0123456789abcdef"[play_random() % 16];
    const bool shut_down = x->ends && x->v.complete;
    x->dead = x->stopped = x->ends = false;
    x->began = x->looked = play_now;
    x->spoken = now; /* unknown, so assume a moment ago */
    if (kept == KEPT_NOTHING) {
        x->disk = (struct token_file){0};
        x->content = DATA_NONE;
        x->offset = 0;
        x->snapshot = (struct token_position){0};
    }
    if (kept != KEPT_REGION) {
        load_files(x, lose_region(x, kept), kept == KEPT_ALL_FILES && x->v.complete, now);
        x->held = 0;
        reset_role(x, x->disk.managed || (servers_vote && role == PRIMARY) ? ALONE : role);
    } else if (x->disk.managed && lease_state_expire(&x->v, now)) {
        reset_role(x, ALONE);
    } else if (x->linked) { /* a real server counts its link as down only from its start */
        x->linked = false;
        x->down = play_now;
    }
    x->v.restarted = 1;
    x->v.shut_down = shut_down;
    writes_restart(i, kept);
}

void
server_restore(int i, bool new_disk)
{
    struct server *x = &servers[i];
    server_start(i, new_disk ? KEPT_NOTHING : KEPT_FILES);
    x->content = DATA_BACKUP;
    data_token_restore(&x->disk, (uint64_t)(clock_wall_ms() / 1000));
    load_files(x, (struct token_position){0}, false, play_clock(SERVER(i)));
    x->offset = 1;
}

/* ---- replies --------------------------------------------------------------------------------- */

void
server_describe(int i, struct votes_answer *a)
{
    const struct server *x = &servers[i];
    const struct promise_facts f = {.now_ns = play_clock(SERVER(i)),
        .has_data = true,
        .offset = x->offset,
        .follows = x->role >= 0,
        .streams = x->linked,
        .outside_keys = x->v.data == 0 && x->content != DATA_NONE};
    promise_describe(&x->v, &f, a);
    memcpy(a->server, x->run_id, sizeof a->server);
}

static int
priority_of(const struct server *x)
{
    return x->zero_priority ? 0 : (int)x->priority ?: 100;
}

static int
put_state(int i, char *text)
{
    const struct server *x = &servers[i];
    int64_t now = play_clock(SERVER(i));
    struct votes_answer a = {0};
    server_describe(i, &a);
    const uint64_t log_offset = has_log() && x->disk.managed && x->v.from_files && !a.complete
        ? a.offset
        : 0;
    a.offset -= log_offset;
    const char *role = x->role == PRIMARY ? "leader" : x->role == ALONE ? "alone" : "follower";
    snprintf(text, TEXT,
        "server:%s\r\nmanaged:%d\r\ngroup:mymaster\r\ntoken:%" PRIu64 "\r\nleads:%" PRIu64
        "\r\nled:%" PRIu64 "\r\nrole:%s\r\ndata:%" PRIu64 "\r\noffset:%" PRIu64
        "\r\ncomplete:%d\r\nlease_ms:%" PRId64 "\r\nlasts_ms:%" PRId64 "\r\nclock_ns:%" PRId64
        "\r\npriority:%d\r\nvotes:%d\r\nengine:%s\r\n",
        x->run_id, x->disk.managed, a.promised, a.primary_token, a.last_primary_token, role, a.data,
        a.offset, a.complete, lease_state_lasts(&x->v, now) ? (x->v.lease_ns - now) / MS : 0,
        (int64_t)a.lasts_ms, now, priority_of(x), servers_vote, x->disk.memory.etcd);
    size_t n = strlen(text);
    snprintf(text + n, TEXT - n,
        "members:%s\r\nfrom_files:%d\r\nends:%d\r\nengine_at:%s\r\nsilent_ms:%" PRId64
        "\r\nknown_as:%s\r\nleases_ms:%" PRIu32 "\r\nsentinels:%s\r\n",
        x->disk.memory.members, x->v.from_files != 0, x->ends, x->disk.memory.etcd_at,
        now > x->spoken ? (now - x->spoken) / MS : 0, x->disk.memory.known_as,
        x->disk.memory.leases_ms, x->disk.memory.sentinels);
    n = strlen(text);
    snprintf(text + n, TEXT - n,
        "persistence:%d\r\nwrite_quorum:%u\r\nrestarted:%d\r\nshut_down:%d\r\nstated:%d\r\n"
        "log_offset:%" PRIu64 "\r\n",
        (int)servers_durability.persistence, servers_durability.write_quorum, x->v.restarted != 0,
        x->v.shut_down, x->v.loaded.token != 0, log_offset);
    n = strlen(text);
    writes_describe(i, text + n, TEXT - n);
    return RESP_BULK;
}

static int
put_info(int i, char *text)
{
    const struct server *x = &servers[i];
    const char *version = x->is_too_old ? "0.9.0" : x->is_previous ? "0.10.0" : "1";
    int n = snprintf(text, TEXT,
        "kvstash_version:%s\r\nrun_id:%s\r\nuptime_in_seconds:%" PRId64 "\r\nrole:%s\r\n", version,
        x->run_id, (play_now - x->began) / 1000 / MS, x->role == PRIMARY ? "master" : "slave");
    n += snprintf(text + n, (size_t)(TEXT - n), "aof_enabled:%d\r\n", has_log());
    if (servers_vote)
        n += snprintf(text + n, (size_t)(TEXT - n),
            "quorum_members:3\r\nquorum_group_id:%d\r\nquorum_list:%s\r\n", 1 + x->foreign,
            x->foreign ? "q0:7000 q1:7001 q2:7002" : "p0:7000 p1:7001 p2:7002");
    for (int f = 0; f < SERVERS && x->role == PRIMARY; f++)
        if (servers[f].role == i && servers[f].linked && !servers[f].dead)
            n += snprintf(text + n, (size_t)(TEXT - n),
                "slave%d:ip=%s,port=%d,state=online,offset=%" PRIu64 ",lag=0\r\n", f,
                server_host(f), server_port(f), servers[f].offset);
    if (x->role == PRIMARY) {
        snprintf(text + n, (size_t)(TEXT - n), "master_repl_offset:%" PRIu64 "\r\n", x->offset);
        return RESP_BULK;
    }
    n += snprintf(text + n, (size_t)(TEXT - n),
        "master_host:%s\r\nmaster_port:%d\r\nmaster_link_status:%s\r\nslave_repl_offset:%" PRIu64
        "\r\nslave_priority:%d\r\nreplica_announced:1\r\n",
        x->primary_host, x->role == ALONE ? 0 : x->follows, x->linked ? "up" : "down", x->offset,
        priority_of(x));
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
hold(struct server *x, uint64_t token)
{
    if (token > x->disk.promised) {
        x->held = token;
        x->held_at = play_now;
        x->down = x->linked ? play_now : x->down;
        x->linked = false;
    }
    if (x->role == PRIMARY && x->v.primary_token != token)
        reset_role(x, ALONE);
}

/* KVSTASH ROLE TOKEN hold|lead|adopt|follow HOST PORT|free */
static int
take_role(int i, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    uint64_t token = strtoull(argv[2], NULL, 10);
    const char *what = argv[3];
    const struct promise_order order = {.token = token,
        .promotes = strcmp(what, "LEAD") == 0 && x->v.primary_token != token,
        .adopts = strcmp(what, "ADOPT") == 0 && x->v.primary_token != token,
        .held = x->held,
        .is_primary = x->role == PRIMARY};
    if (promise_check_order(&x->v, &order) != PROMISE_OBEY)
        return put_error(text, "STALE This server refuses the order");
    if (order.promotes || order.adopts) {
        server_promise(x, token);
        server_promote(x);
    } else if (strcmp(what, "FOLLOW") == 0) {
        int port = atoi(argv[5]), primary = (port - SERVER_PORT) % SERVERS;
        if (x->role != primary || x->follows != port)
            reset_role(x, primary);
        x->follows = port; /* the address may be out of date */
        snprintf(x->primary_host, sizeof x->primary_host, "%s", argv[4]);
        x->held = 0;
    } else if (strcmp(what, "HOLD") == 0) {
        hold(x, token);
    }
    server_promise(x, token);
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
    enum lease_grant grant = lease_state_grant(&x->v, strtoull(argv[2], NULL, 10), until, now);
    if (grant != LEASE_GRANTED)
        return put_error(
            text, grant == LEASE_LATE ? "LATE The lease has ended" : "STALE No primary");
    x->spoken = until;
    x->knows = argc > 5;
    x->others = x->knows ? votes_split(argv[5], x->other) : 0;
    return put_state(i, text);
}

/* KVSTASH ENGINE OLD NEW [ENGINE_AT] */
static int
take_etcd(int i, int argc, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    if (strcmp(x->disk.memory.etcd, argv[2]) != 0)
        return put_error(text, "STALE The engine is another one");
    snprintf(x->disk.memory.etcd, sizeof x->disk.memory.etcd, "%s", argv[3]);
    snprintf(x->disk.memory.etcd_at, sizeof x->disk.memory.etcd_at, "%s", argc > 4 ? argv[4] : "");
    if (!argv[3][0]) {
        x->disk.memory.members[0] = x->disk.memory.known_as[0] = x->disk.memory.sentinels[0] = '\0';
        x->disk.memory.leases_ms = 0;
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
    if (strcmp(x->disk.memory.etcd, argv[2]) != 0)
        return put_error(text, "STALE The engine is another one");
    snprintf(x->disk.memory.members, sizeof x->disk.memory.members, "%s", argv[3]);
    snprintf(x->disk.memory.etcd_at, sizeof x->disk.memory.etcd_at, "%s", argv[4]);
    snprintf(x->disk.memory.sentinels, sizeof x->disk.memory.sentinels, "%s", argv[7]);
    snprintf(x->disk.memory.known_as, sizeof x->disk.memory.known_as, "%s", argv[5]);
    x->disk.memory.leases_ms = (uint32_t)strtoll(argv[6], NULL, 10);
    return put_state(i, text);
}

static int
run_kvstash(int i, int argc, char *const argv[], char *text)
{
    if (strcmp(argv[1], "STATE") == 0) {
        servers[i].looked = play_now;
        return put_state(i, text);
    }
    if (strcmp(argv[1], "ROLE") == 0)
        return take_role(i, argv, text);
    if (strcmp(argv[1], "LEASE") == 0)
        return take_lease(i, argc, argv, text);
    if (strcmp(argv[1], "IN-SYNC") == 0)
        return writes_take_list(i, argv) ? put_state(i, text) : put_error(text, "ERR Refused");
    if (strcmp(argv[1], "ENGINE") == 0)
        return take_etcd(i, argc, argv, text);
    if (strcmp(argv[1], "GROUP") == 0)
        return take_group(i, argv, text);
    return put_error(text, "ERR unknown subcommand");
}

/* A redis-server becomes primary at once, and loses the writes that it has not received from the
 * old one. */
static void
promote_unmanaged(struct server *x)
{
    const struct server *l = x->role >= 0 ? &servers[x->role] : NULL;
    bool takes_writes = l && server_runs(x->role) && l->role == PRIMARY && play_now >= l->paused;
    if (x->redis && l && (takes_writes || l->offset > x->offset))
        x->content = DATA_NONE;
    reset_role(x, PRIMARY);
}

int
server_run_command(int i, int argc, char *const argv[], char *text)
{
    struct server *x = &servers[i];
    const char *command = argv[0];
    if (play_traces && argc > 3 && strcmp(argv[1], "ROLE") == 0)
        printf("%9.3f sentinel %d orders server %d: %s %s\n", play_seconds(), play_actor, i,
            argv[2], argv[3]);
    x->meddled += x->foreign && strstr("SLAVEOF PUBLISH SUBSCRIBE", command);
    if (strcmp(command, "INFO") == 0)
        return put_info(i, text);
    if (strcmp(command, "KVSTASH") == 0)
        return run_kvstash(i, argc, argv, text);
    if (strcmp(command, "PING") == 0 && x->role == ALONE)
        return put_error(text, "MASTERDOWN No server leads this group now");
    x->stuck |= strcmp(command, "PUBLISH") == 0 && play_now < x->paused && x->pauser == play_actor;
    if (strcmp(command, "PUBLISH") == 0)
        play_publish(i, argv[2]);
    if (strcmp(command, "CLIENT") == 0 && strcmp(argv[1], "PAUSE") == 0)
        x->paused = play_now + atoi(argv[2]) * MS, x->pauser = play_actor;
    if (strcmp(command, "CLIENT") == 0 && strcmp(argv[1], "UNPAUSE") == 0)
        x->paused = 0;
    bool promotes = strcmp(command, "SLAVEOF") == 0 && strcmp(argv[1], "NO") == 0;
    if (x->unlisted && promotes)
        x->zero_priority = true;
    else if (promotes && servers_vote)
        x->order += x->role != PRIMARY;
    else if (promotes && !x->disk.managed)
        promote_unmanaged(x);
    else if (strcmp(command, "SLAVEOF") == 0 && !x->disk.managed)
        reset_role(x, server_at(atoi(argv[2])));
    snprintf(text, TEXT, "%s", strcmp(command, "PING") == 0 ? "PONG" : "OK");
    return RESP_SIMPLE;
}
