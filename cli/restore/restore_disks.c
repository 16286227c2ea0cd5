/* restore_disks.c - see restore_disks.h. */
#include "cli/restore/restore_disks.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "cli/interrupt.h"
#include "cli/plain.h"
#include "cli/progress.h"

#define WAIT_MS "1000"   /* of one WAITAOF */
#define PRIMARY_WAITS 60 /* so often */
#define REPLICA_WAITS 10
#define LOOK_MS 20 /* between two questions about a snapshot */
#define LOOKS_A_SECOND (1000 / LOOK_MS)
#define MARGIN_PARTS 64 /* of a log: its checksums, and longer numbers than the check has counted */
#define QUIET_S 3       /* the tool reports a longer wait */

/* The first character of a field of INFO persistence; 0: there is no answer, see s->error. */
static char
ask_field(struct restore_servers *s, struct restore_server *server, const char *name)
{
    struct resp_value *info = restore_servers_ask(s, server, RESTORE_WORDS("INFO", "persistence"));
    const char first = restore_servers_field(info, name)[0];
    resp_value_destroy(info);
    return first;
}

/* The same for aof_enabled. The log of `appendonly auto` may pause, so it counts as off. */
static char
ask_required_log(struct restore_servers *s, struct restore_server *server)
{
    const char enabled = ask_field(s, server, "aof_enabled");
    if (enabled == '1' && ask_field(s, server, "kvstash_aof_mode") == 'a')
        return '0';
    return enabled;
}

/* False: the operator has interrupted the wait. */
static bool
goes_on(struct restore_servers *s, const struct restore_server *server, bool reports)
{
    if (reports)
        plain_printf(
            stderr, "clients are served again; waiting for the disk of %s\n", server->name);
    return !interrupt_seen() || restore_servers_fail(s, "interrupted");
}

/* ---- room ------------------------------------------------------------------------------------ */

struct disk {
    int64_t free_bytes;                 /* -1: it has no limit */
    uint64_t log_bytes, snapshot_bytes; /* that the restore brings */
};

/* The restore succeeds without a replica's snapshot. A member has no option to go on all the same,
 * so it insists only on the primary's log. So does the repetition of an unfinished restore. */
static bool
disk_has_room(struct restore_servers *s, const struct tool_options *o,
    const struct restore_server *server, const struct restore_server *primary, const struct disk *d)
{
    const uint64_t bytes = d->log_bytes + d->snapshot_bytes;
    char needs[24], has[24];
    if (d->free_bytes < 0 || bytes <= (uint64_t)d->free_bytes)
        return true;
    progress_bytes(needs, (double)bytes);
    progress_bytes(has, (double)d->free_bytes);
    const bool log_fits = d->log_bytes <= (uint64_t)d->free_bytes;
    if (server == primary ? (o->members || primary->marked) && log_fits : o->members || log_fits) {
        plain_printf(stderr,
            "kvstash-cli: warning: the data need about %s on the disk of %s, which has %s free\n",
            needs, server->name, has);
        return true;
    }
    return restore_servers_fail(s,
        "the restore needs about %s on the disk of %s, which has %s free: make room%s%s", needs,
        server->name, has, d->log_bytes ? ", for example with BGREWRITEAOF" : "",
        o->members ? "" : ", or use --ignore-disk if the file system compresses");
}

/* `server` is the primary or one of its replicas. */
static bool
has_room(struct restore_servers *s, const struct tool_options *o, struct restore_server *server,
    const struct restore_server *primary)
{
    struct resp_value *reply = restore_servers_ask(
        s, server, RESTORE_WORDS("KVSTASH", "PRECHECK", "DISK"));
    struct disk disks[2] = {0};
    const size_t count = reply && reply->type == RESP_ARRAY ? MIN(reply->count, 2u) : 0;
    for (size_t i = 0; i < count; i++)
        disks[i].free_bytes = reply->child[i].integer;
    resp_value_destroy(reply);
    if (count == 0)
        return true;
    if (ask_required_log(s, server) == '1')
        disks[count - 1].log_bytes = primary->log_bytes + primary->log_bytes / MARGIN_PARTS;
    if (ask_field(s, server, "kvstash_save_enabled") == '1')
        disks[0].snapshot_bytes = primary->snapshot_bytes;
    return disk_has_room(s, o, server, primary, &disks[0]) &&
        disk_has_room(s, o, server, primary, &disks[1]);
}

static bool
replicas_have_room(
    struct restore_servers *s, const struct tool_options *o, struct restore_server *primary)
{
    struct resp_value *info = restore_servers_ask(s, primary, RESTORE_WORDS("INFO", "replication"));
    struct restore_replica replica;
    bool ok = true;
    for (unsigned i = 0; ok && restore_servers_open_replica(&replica, primary, info, i); i++) {
        ok = !replica.is_open || has_room(s, o, &replica.server, primary);
        link_close(&replica.server.link);
    }
    resp_value_destroy(info);
    return ok;
}

bool
restore_disks_have_room(struct restore_servers *s, const struct tool_options *o)
{
    for (unsigned i = 0; i < s->count && !o->ignore_disk; i++)
        if (!has_room(s, o, &s->all[i], &s->all[i]) || !replicas_have_room(s, o, &s->all[i]))
            return false;
    return true;
}

/* ---- snapshots ------------------------------------------------------------------------------- */

static bool
await_snapshot(struct restore_servers *s, struct restore_server *server)
{
    char runs;
    for (unsigned looks = 0; (runs = ask_field(s, server, "rdb_bgsave_in_progress")) == '1';) {
        if (!goes_on(s, server, ++looks == QUIET_S * LOOKS_A_SECOND))
            return false;
        poll(NULL, 0, LOOK_MS);
    }
    return runs == '0';
}

/* A snapshot that is running may have begun during the restore, but not the one after it. SAVE would
 * be silent for longer than the link allows. */
static bool
save_snapshot(struct restore_servers *s, struct restore_server *server)
{
    if (!await_snapshot(s, server))
        return false;
    const bool has_begun = restore_servers_tell(s, server, RESTORE_WORDS("BGSAVE")) ||
        strstr(s->error, "already in progress");
    return has_begun && await_snapshot(s, server) &&
        (ask_field(s, server, "rdb_last_bgsave_status") == 'o' ||
            restore_servers_fail(s, "%s cannot save a snapshot: see its log", server->name));
}

/* ---- append-only files ----------------------------------------------------------------------- */

static bool
syncs_log(struct restore_servers *s, struct restore_server *server)
{
    return ask_required_log(s, server) == '1' && ask_field(s, server, "kvstash_aof_fsync") != 'n';
}

static unsigned
count_syncing_replicas(struct restore_servers *s, struct restore_server *primary)
{
    struct resp_value *info = restore_servers_ask(s, primary, RESTORE_WORDS("INFO", "replication"));
    struct restore_replica replica;
    unsigned count = 0;
    for (unsigned i = 0; restore_servers_open_replica(&replica, primary, info, i); i++) {
        count += replica.is_open && syncs_log(s, &replica.server);
        link_close(&replica.server.link);
    }
    resp_value_destroy(info);
    return count;
}

/* Waits for the logs of so many replicas; with 0, for the primary's own. */
static bool
await_logs(struct restore_servers *s, struct restore_server *primary, unsigned replicas)
{
    char number[16];
    snprintf(number, sizeof number, "%u", replicas);
    for (unsigned waits = 1; waits <= (replicas ? REPLICA_WAITS : PRIMARY_WAITS); waits++) {
        struct resp_value *reply = restore_servers_ask(
            s, primary, RESTORE_WORDS("WAITAOF", replicas ? "0" : "1", number, WAIT_MS));
        const bool answers = reply && reply->type == RESP_ARRAY && reply->count == 2;
        const bool has = answers &&
            (replicas ? reply->child[1].integer >= replicas : reply->child[0].integer != 0);
        resp_value_destroy(reply);
        if (has || !answers || !goes_on(s, primary, !replicas && waits == QUIET_S))
            return has;
    }
    return restore_servers_fail(s, "%s%s has not synced its append-only file: see its log",
        replicas ? "a replica of " : "", primary->name);
}

/* ---- one primary ----------------------------------------------------------------------------- */

static bool
await_own_disk(struct restore_servers *s, struct restore_server *primary)
{
    if (syncs_log(s, primary))
        return await_logs(s, primary, 0);
    const char logs = ask_required_log(s, primary);
    if (logs != '0')
        return logs != 0;
    /* A cache must not get a snapshot, which its next start would load. */
    const char saves = ask_field(s, primary, "kvstash_save_enabled");
    return saves == '1' ? save_snapshot(s, primary) : saves != 0;
}

bool
restore_disks_await(struct restore_servers *s, struct restore_server *primary)
{
    if (!await_own_disk(s, primary))
        return false;
    const unsigned replicas = count_syncing_replicas(s, primary);
    if (replicas > 0 && !await_logs(s, primary, replicas))
        plain_printf(stderr, "kvstash-cli: not all replicas have the data on disk: %s\n", s->error);
    return true;
}
