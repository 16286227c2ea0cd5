/* restore_check.c - see restore_check.h. */
#include "cli/restore/restore_check.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "cli/interrupt.h"
#include "cli/plain.h"
#include "cli/restore/restore_least.h"
#include "cli/restore/restore_requests.h"
#include "cli/restore/restore_values.h"
#include "cli/transfer/import.h"
#include "cli/transfer/import_links.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/keyslot.h"
#include "lib/base/version.h"
#include "lib/format/rdb_out.h"
#include "lib/format/rdb_seen.h"
#include "lib/format/restore_pieces.h"

#define KEY_BYTES 16u    /* that the smallest key takes beside its name and value */
#define EXPIRY_BYTES 25u /* that a time to live adds to RESTORE_LOG_BYTES */
#define DIGITS_BYTES 3u  /* that the lengths of a longer key and value add */
#define SHORT_BYTES 20u  /* of a key and its value whose lengths add nothing */
#define TRIAL_PARTS 32u  /* the check compresses one of so many bytes */
#define TRIAL_MAX_BYTES (64u << 10)
#define PACKED_MAX_BYTES (16u << 20) /* a snapshot compresses no longer string */
#define PIECE_COPIES 8u              /* of a long piece: in worker, region, log and stream */
#define SEEN_MAX 500000u /* keys; they take 24 MB, perhaps in the container of a full server */

struct contents {
    struct {
        uint64_t names, values;
        uint64_t peak;   /* the most that these took together with the request for the last key */
        uint64_t pieces; /* the most of bytes_of_long_pieces */
        uint64_t plain, tried, compressed; /* of strings that the file has not compressed */
    } * bytes;                             /* for each primary */
    const struct source *file;
    struct restore_plan *plan;
    int64_t now_ms;
    uint64_t place; /* where the next item begins */
    struct restore_values values;
    uint64_t last_db;
    struct rdb_value value;
    struct buf trial;
    struct rdb_seen seen; /* the keys of a JSON file, each with its database */
    struct buf name;      /* room for one of these */
    struct restore_requests requests;
};

/* ---- the file -------------------------------------------------------------------------------- */

/* The file's writer may have had rdbcompression off. Small collections are one string too. A JSON
 * file has no compressed value, and its collections are taken for one string each. */
static void
try_compression(struct contents *c, unsigned primary, const struct item *key)
{
    struct rdb_read r = rdb_read_of(key->value.data, 0, key->value.len);
    uint64_t len = key->value.len;
    if (c->file->is_rdb &&
        (!rdb_read_length(&r, &len) || len != r.n - r.at || len > PACKED_MAX_BYTES))
        return;
    c->bytes[primary].plain += len;
    if (c->bytes[primary].tried > c->bytes[primary].plain / TRIAL_PARTS)
        return;
    len = MIN(len, TRIAL_MAX_BYTES);
    buf_truncate(&c->trial, 0);
    rdb_out_string(&c->trial, key->value.data + r.at, len, RDB_COMPRESS_FAST);
    c->bytes[primary].tried += len;
    c->bytes[primary].compressed += MIN(c->trial.len, len);
}

static uint64_t
bytes_in_log(const struct item *key)
{
    const uint64_t bytes = key->key.len + key->value.len;
    return RESTORE_LOG_BYTES + bytes + (bytes > SHORT_BYTES ? DIGITS_BYTES : 0) +
        (key->expires_ms >= 0 ? EXPIRY_BYTES : 0);
}

/* A full server has no room for a large value in one request, so it judges only the RESTORE that
 * begins its pieces. Without one, it knows the type, because it knows the commands of the pieces.
 * The file does not show how well a series packs, so the server weighs a sample of its chunks. */
static bool
judge_value(struct contents *c, unsigned primary, const struct item *key)
{
    const struct restore_sent *sent = &c->requests.sent;
    const bool has_pieces = sent->log_bytes > 0;
    const bool is_long = !restore_values_can_weigh(
        &c->values, has_pieces ? value_pieces_unpacked_bytes(key) : key->value.len);
    struct item part = *key;
    struct buf sample = {0};
    double scale = 1;
    if (is_long && item_is_series(key) && value_pieces_sample_series(key, &sample)) {
        part.value = (struct resp_arg){.data = sample.data, .len = sample.len};
        scale = (double)key->value.len / (double)sample.len;
    } else if (is_long && has_pieces) {
        part.value = (struct resp_arg){.data = sent->first.data, .len = sent->first.len};
    }
    const bool ok = part.value.len == 0 ||
        restore_values_add(&c->values, primary, &part, scale, c->place, KEY_BYTES + key->key.len);
    buf_destroy(&sample);
    return ok;
}

/* Long elements make pieces that are large themselves. Several of these are under way at once, and
 * the log and the stream still hold them when later keys arrive. */
static uint64_t
bytes_of_long_pieces(const struct restore_servers *s, const struct item *key, uint64_t word)
{
    const bool has_several = word > s->pieces.large_bytes && key->value.len / 2 >= word;
    return has_several ? MIN(key->value.len, PIECE_COPIES * word) : 0;
}

static bool
count_key(struct restore_servers *s, struct contents *c, const struct item *key)
{
    const unsigned primary = s->primaries
        ? s->primaries->of_slot[keyslot_of(key->key.data, key->key.len)]
        : 0;
    c->bytes[primary].names += KEY_BYTES + key->key.len;
    c->bytes[primary].values += restore_least_bytes(
        &c->value, key, restore_values_are_judged(&c->values, primary));
    const struct restore_sent *sent = &c->requests.sent;
    const uint64_t pieces = bytes_of_long_pieces(s, key, sent->word);
    c->bytes[primary].pieces = MAX(c->bytes[primary].pieces, pieces);
    const uint64_t copies = MAX(sent->word, c->bytes[primary].pieces);
    c->bytes[primary].peak = MAX(
        c->bytes[primary].peak, c->bytes[primary].names + c->bytes[primary].values + copies);
    s->all[primary].log_bytes += sent->log_bytes > 0 ? sent->log_bytes : bytes_in_log(key);
    s->all[primary].snapshot_bytes += c->file->is_rdb ? key->place - c->place
                                                      : key->key.len + key->value.len;
    try_compression(c, primary, key);
    return restore_plan_add_key(c->plan, s, key) && judge_value(c, primary, key);
}

/* Databases are numbered without gaps, and all nodes of a cluster have only one. */
static bool
check_database(struct restore_servers *s, struct contents *c, uint64_t db)
{
    char number[24];
    s->links_needed |= 1u << db % IMPORT_LINKS_MAX;
    if (db <= c->last_db)
        return true;
    c->last_db = db;
    snprintf(number, sizeof number, "%" PRIu64, db);
    struct resp_value *reply = restore_servers_ask(s, s->all, RESTORE_WORDS("SELECT", number));
    const bool ok = reply &&
        (reply->type != RESP_ERROR ||
            restore_servers_fail(s, "the file has keys in database %s, which %s does not offer",
                number, s->all->name));
    resp_value_destroy(reply);
    return ok;
}

/* People edit and join JSON files. The server would reject the second key after the deletion. */
static bool
is_repeated(struct contents *c, const struct item *key)
{
    if (c->file->is_rdb || c->seen.used >= SEEN_MAX)
        return false;
    buf_truncate(&c->name, 0);
    buf_append(&c->name, &key->db, sizeof key->db);
    buf_append(&c->name, key->key.data, key->key.len);
    return !buf_failed(&c->name) &&
        rdb_seen_add(&c->seen, c->name.data, c->name.len) == RDB_SEEN_BEFORE;
}

static bool
count_item(struct restore_servers *s, struct contents *c, const struct item *item, const char *path)
{
    if (item->kind == ITEM_COMMAND)
        return restore_servers_fail(s,
            "%s has commands of an append-only file: start a temporary server with --restore-from "
            "that file, copy it with kvstash-cli snapshot, and restore the copy",
            path);
    if (item_reserved(item) == RESERVED_MARK)
        return restore_servers_fail(
            s, "%s was saved during another restore and is incomplete: use another backup", path);
    if (!restore_requests_add(&c->requests, s, item))
        return false;
    if (item->kind != ITEM_FUNCTION && !check_database(s, c, item->db))
        return false;
    if (item->kind != ITEM_KEY || (item->expires_ms >= 0 && item->expires_ms <= c->now_ms))
        return true;
    if (is_repeated(c, item))
        return restore_servers_fail(s,
            "%s has the key '%.*s' of database %" PRIu64
            " twice: remove one, or use kvstash-cli import --replace, which keeps the later one",
            path, (int)MIN(item->key.len, RESTORE_NAME_SHOWN), item->key.data, item->db);
    if (s->primaries && import_splits_rule(item))
        plain_printf(stderr,
            "kvstash-cli: the compaction rule into '%.*s' joins different slots, and ends when "
            "these are on different nodes\n",
            (int)MIN(item->key.len, RESTORE_NAME_SHOWN), item->key.data);
    return count_key(s, c, item);
}

static bool
read_file(struct restore_servers *s, struct contents *c, struct source *file, const char *path,
    bool quiet)
{
    struct progress progress;
    struct item item = {0};
    enum source_result got = SOURCE_END;
    bool ok = true;
    progress_begin(&progress, "check", PROGRESS_BYTES, 0, file->total, quiet);
    while (ok && (got = file->next(file, &item)) == SOURCE_ITEM) {
        progress_at(&progress, item.place, NULL);
        ok = interrupt_seen() ? restore_servers_fail(s, "interrupted")
                              : count_item(s, c, &item, path);
        c->place = item.place;
    }
    progress_end(&progress);
    if (ok && got != SOURCE_END)
        return restore_servers_fail(s, "%s", file->error);
    if (ok && c->place == 0 && !file->is_rdb)
        return restore_servers_fail(s,
            "%s has no keys, and is no backup of an empty server: check what has written it. To "
            "delete all keys, send FLUSHALL",
            path);
    if (ok && file->is_cut)
        return restore_servers_fail(s,
            "%s lacks the last line of its export: copy it again. If you have removed lines on "
            "purpose, pass the rest through tr -d '\\t'",
            path);
    return ok && (!file->warning[0] || restore_servers_fail(s, "%s", file->warning)) &&
        restore_values_drain(&c->values);
}

/* ---- the servers ----------------------------------------------------------------------------- */

/* False for Redis too, which has no such field. */
static bool
knows_restore(const struct resp_value *info)
{
    return !version_is_too_old(restore_servers_field(info, "kvstash_version"));
}

/* False: the replica would serve incomplete data. */
static bool
check_replica(struct restore_servers *s, struct restore_replica *replica)
{
    struct resp_value *info = replica->is_open
        ? restore_servers_ask(s, &replica->server, RESTORE_WORDS("INFO", "server"))
        : NULL;
    const bool answers = info && info->type == RESP_BULK, ok = !answers || knows_restore(info);
    replica->is_open = info != NULL;
    resp_value_destroy(info);
    if (!answers)
        plain_printf(stderr,
            "kvstash-cli: cannot ask the replica %s for its version; if it is not kv-stash, "
            "it serves incomplete data during the restore\n",
            replica->server.name);
    return ok ||
        restore_servers_fail(s,
            "the replica %s cannot take part in a restore: upgrade it to "
            "kv-stash " KVSTASH_PREVIOUS_VERSION " or later, or stop it meanwhile",
            replica->server.name);
}

/* remedy: begins with the parameter that the user can raise. */
static bool
check_fit(struct restore_servers *s, const char *what, uint64_t bytes, const char *where,
    uint64_t limit, const char *remedy)
{
    char needs[24], has[24];
    if (bytes <= limit)
        return true;
    progress_bytes(needs, (double)bytes);
    progress_bytes(has, (double)limit);
    return restore_servers_fail(
        s, "%s need at least %s on %s, which has %s: raise %s", what, needs, where, has, remedy);
}

/* A replica obeys no maxmemory. Without room it confirms nothing, and a group then stops. */
static bool
check_replica_memory(struct restore_servers *s, struct restore_replica *replica, uint64_t bytes)
{
    struct resp_value *info = replica->is_open && bytes > 0
        ? restore_servers_ask(s, &replica->server, RESTORE_WORDS("INFO"))
        : NULL;
    const uint64_t region = restore_servers_number(info, "region_limit_bytes");
    resp_value_destroy(info);
    char where[sizeof "the replica " + sizeof replica->server.name];
    snprintf(where, sizeof where, "the replica %s", replica->server.name);
    return region == 0 ||
        check_fit(s, "the keys", bytes, where, region,
            "region-size there too, or use --ignore-memory if you know that they fit");
}

/* bytes: that the keys need; 0: do not check. */
static bool
check_replicas(struct restore_servers *s, struct restore_server *server,
    const struct resp_value *info, uint64_t bytes)
{
    struct restore_replica replica;
    bool ok = true;
    for (unsigned i = 0; ok && restore_servers_open_replica(&replica, server, info, i); i++) {
        ok = check_replica(s, &replica) && check_replica_memory(s, &replica, bytes);
        if (i < RESTORE_SILENT_MAX)
            server->is_silent[i] = !replica.is_open;
        link_close(&replica.server.link);
    }
    return ok;
}

/* Values that one server has compressed may take almost no memory in another that does so. */
static uint64_t
least_bytes(struct restore_servers *s, unsigned primary, const struct contents *c)
{
    char compresses[PATH_MAX] = "";
    if (buf_pending(&c->file->dictionary) > 0)
        restore_servers_parameter(s, &s->all[primary], "cold-compression", compresses);
    const uint64_t values = strcmp(compresses, "yes") == 0 ? 0 : c->bytes[primary].values;
    return MAX(c->bytes[primary].names + values, restore_values_bytes(&c->values, primary));
}

static void
discount_compression(struct restore_servers *s, unsigned primary, const struct contents *c)
{
    struct restore_server *server = &s->all[primary];
    const uint64_t tried = c->bytes[primary].tried, gain = tried - c->bytes[primary].compressed;
    char compresses[PATH_MAX];
    restore_servers_parameter(s, server, "rdbcompression", compresses);
    if (gain == 0 || strcmp(compresses, "no") == 0)
        return;
    const double saved = (double)c->bytes[primary].plain * (double)gain / (double)tried;
    server->snapshot_bytes -= MIN((uint64_t)saved, server->snapshot_bytes);
}

/* as_start: the keys may exceed maxmemory, as those that a start loads may. */
static bool
check_memory(struct restore_servers *s, struct restore_server *server,
    const struct resp_value *info, uint64_t bytes, bool as_start)
{
    const uint64_t maxmemory = restore_servers_number(info, "maxmemory");
    const uint64_t region = restore_servers_number(info, "region_limit_bytes");
    const bool by_maxmemory = !as_start && maxmemory != 0 && maxmemory < region;
    char remedy[160];
    snprintf(remedy, sizeof remedy, "%s%s", by_maxmemory ? "maxmemory" : "region-size",
        as_start ? ""
                 : ", or use --ignore-memory if you know that they fit (cold-compression can take "
                   "less), or if the server may evict some");
    return check_fit(s, "the keys", bytes, server->name, by_maxmemory ? maxmemory : region, remedy);
}

/* The log and the replication stream copy each request into the region. The snapshot for the kept
 * file starts that stream. bytes: that the keys need; 0: do not check. */
static bool
check_room_for_copies(struct restore_servers *s, const struct tool_options *o, unsigned primary,
    const struct contents *c, const struct resp_value *info, uint64_t bytes)
{
    const uint64_t region = restore_servers_number(info, "region_limit_bytes");
    const uint64_t counted = c->bytes[primary].names + c->bytes[primary].values;
    const uint64_t peak = c->bytes[primary].peak - counted + MIN(bytes, counted);
    const bool requires_log = restore_servers_field(info, "aof_enabled")[0] == '1' &&
        restore_servers_field(info, "kvstash_aof_mode")[0] != 'a'; /* auto */
    const bool copies = !o->no_keep || requires_log ||
        restore_servers_field(info, "repl_backlog_active")[0] == '1';
    return bytes == 0 || !copies ||
        check_fit(s, "the keys and a copy of a large value", peak, s->all[primary].name, region,
            "region-size, start a single server with --restore-from, or use --ignore-memory if you "
            "know that they fit");
}

/* A save in the middle of the restore would replace the backup with incomplete data. */
static bool
check_not_own_file(struct restore_servers *s, struct restore_server *server, const char *path)
{
    char dir[PATH_MAX], name[PATH_MAX], own[2 * PATH_MAX];
    struct stat file;
    if (!link_is_local(&server->link.address))
        return true;
    restore_servers_parameter(s, server, "dir", dir);
    restore_servers_parameter(s, server, "dbfilename", name);
    snprintf(own, sizeof own, "%s/%s", dir, name);
    if (!fd_is_same_file(path, own) || stat(path, &file) != 0 || file.st_nlink > 1)
        return true;
    return restore_servers_fail(s,
        "%s may overwrite %s with its next save: restore a copy of the file", server->name, path);
}

static bool
check_server(struct restore_servers *s, const struct tool_options *o, unsigned primary,
    const struct contents *c, const char *path)
{
    struct restore_server *server = &s->all[primary];
    discount_compression(s, primary, c);
    struct resp_value *info = restore_servers_ask(s, server, RESTORE_WORDS("INFO"));
    bool ok = info && info->type != RESP_ERROR;
    if (ok && !knows_restore(info))
        ok = restore_servers_fail(s,
            "%s is not kv-stash " KVSTASH_PREVIOUS_VERSION
            " or later: upgrade it, or use kvstash-cli import",
            server->name);
    if (ok && !o->members) /* a member has sent BEGIN already, whose reply tells it */
        server->marked = restore_servers_field(info, "restoring")[0] == '1';
    const uint64_t bytes = ok && !o->ignore_memory ? least_bytes(s, primary, c) : 0;
    ok = ok && check_memory(s, server, info, bytes, o->members != NULL) &&
        check_room_for_copies(s, o, primary, c, info, o->members ? 0 : bytes) &&
        restore_plan_add_primary(c->plan, s, primary, info) &&
        check_not_own_file(s, server, path) &&
        restore_requests_are_allowed(&c->requests, s, server) &&
        check_replicas(s, server, info, o->members ? 0 : bytes);
    resp_value_destroy(info);
    return ok;
}

bool
restore_check(struct restore_servers *s, const struct tool_options *o, struct source *file,
    const char *path, struct restore_plan *plan)
{
    struct contents c = {.bytes = calloc(s->count, sizeof *c.bytes),
        .file = file,
        .plan = plan,
        .now_ms = clock_wall_ms()};
    if (!c.bytes)
        return restore_servers_fail(s, "out of memory");
    restore_requests_begin(&c.requests, s);
    const uint64_t payload_max = MIN(
        c.requests.word_max, c.requests.request_max - RESTORE_FRAME_BYTES);
    bool ok = restore_values_begin(&c.values, s, plan, file->total, payload_max) &&
        read_file(s, &c, file, path, o->quiet);
    for (unsigned i = 0; i < s->count && ok; i++)
        ok = check_server(s, o, i, &c, path);
    restore_values_end(&c.values);
    restore_requests_end(&c.requests);
    rdb_value_free(&c.value);
    buf_destroy(&c.trial);
    rdb_seen_free(&c.seen);
    buf_destroy(&c.name);
    free(c.bytes);
    return ok;
}

/* The server looks at the user's rights before it looks at the payload, which is no valid one. */
bool
restore_check_rights(struct restore_servers *s, struct restore_server *server)
{
    struct resp_value *reply = restore_servers_ask(
        s, server, RESTORE_WORDS("RESTORE", "\x01 any key", "0", "no payload", "REPLACE"));
    bool ok = reply && reply->type == RESP_ERROR &&
        (strstr(reply->text, "payload version") || strncmp(reply->text, "MOVED ", 6) == 0);
    resp_value_destroy(reply);
    return ok;
}

uint64_t
restore_check_evicted(struct restore_servers *s, struct restore_server *server)
{
    struct resp_value *info = restore_servers_ask(s, server, RESTORE_WORDS("INFO", "stats"));
    const uint64_t keys = restore_servers_number(info, "evicted_keys");
    resp_value_destroy(info);
    return keys;
}

/* A user without PRECHECK sees only used_memory, which may still include some of the former data. */
bool
restore_check_is_full(
    struct restore_servers *s, struct restore_server *server, char name[RESTORE_LIMIT_NAME])
{
    struct resp_value *limit = restore_servers_ask(
        s, server, RESTORE_WORDS("KVSTASH", "PRECHECK", "LIMITS"));
    if (!limit)
        return false; /* the next step meets the lost connection */
    struct resp_value *info = limit->type == RESP_ERROR
        ? restore_servers_ask(s, server, RESTORE_WORDS("INFO", "memory"))
        : NULL;
    const uint64_t maxmemory = restore_servers_number(info, "maxmemory");
    const uint64_t used = restore_servers_number(info, "used_memory");
    const bool is_named = limit->type == RESP_SIMPLE;
    snprintf(name, RESTORE_LIMIT_NAME, "%s", is_named ? limit->text : "maxmemory");
    resp_value_destroy(limit);
    resp_value_destroy(info);
    return is_named || (maxmemory != 0 && used > maxmemory);
}

void
restore_check_limits(struct restore_servers *s, struct restore_server *server)
{
    char limit[RESTORE_LIMIT_NAME];
    if (restore_check_is_full(s, server, limit))
        plain_printf(stderr,
            "kvstash-cli: warning: %s is above %s, so it may evict keys or refuse writes: "
            "raise that limit\n",
            server->name, limit);
    const uint64_t evicted = restore_check_evicted(s, server);
    if (evicted > server->evicted_keys)
        plain_printf(stderr,
            "kvstash-cli: warning: %s has evicted %" PRIu64
            " of the keys: raise maxmemory or database-limit\n",
            server->name, evicted - server->evicted_keys);
}
