/* move_side.c - see move_side.h. */
#include "cli/move/move_side.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/move/move_fence.h"
#include "cli/transfer/import_request.h"
#include "lib/base/xassert.h"

#define SILENCE_MS 15000 /* a lost machine closes no connection */
#define OTHERS_MS 2000   /* for the other named servers, which may well be down */
#define ADDRESS_MAX (LINK_HOST_MAX + 8)

/* ---- questions ------------------------------------------------------------------------------- */

struct resp_value *
move_side_ask(struct move_side *s, unsigned shard, const char *const *words)
{
    xassert(shard < s->servers.count);
    struct resp_value *reply = restore_servers_ask(&s->servers, &s->servers.all[shard], words);
    if (reply && reply->type != RESP_ERROR)
        return reply;
    resp_value_destroy(reply);
    move_fail_as(s->fault, s->servers.error);
    return NULL;
}

bool
move_side_tell(struct move_side *s, unsigned shard, const char *const *words)
{
    struct resp_value *reply = move_side_ask(s, shard, words);
    const bool ok = reply != NULL;
    resp_value_destroy(reply);
    return ok;
}

static void
copy_id(char id[MOVE_ID_DIGITS + 1], const struct resp_value *info, const char *field)
{
    const char *text = restore_servers_field(info, field);
    const bool is_id = strspn(text, "0123456789abcdef") == MOVE_ID_DIGITS;
    snprintf(id, MOVE_ID_DIGITS + 1, "%.*s", is_id ? MOVE_ID_DIGITS : 0, text);
}

static bool
is_primary(const struct resp_value *info)
{
    return strncmp(restore_servers_field(info, "role"), "master", strlen("master")) == 0;
}

static bool
read_end(
    struct move_side *s, unsigned shard, const struct resp_value *info, struct move_position *end)
{
    copy_id(end->id, info, "master_replid");
    end->offset = restore_servers_number(info, "master_repl_offset");
    return is_primary(info) ||
        move_fail(
            s->fault, MOVE_FAULT_PASSING, "%s is no primary any more", s->servers.all[shard].name);
}

bool
move_side_ask_end(struct move_side *s, unsigned shard, struct move_position *end)
{
    struct resp_value *info = move_side_ask(s, shard, RESTORE_WORDS("INFO", "replication"));
    const bool ok = info && read_end(s, shard, info, end);
    resp_value_destroy(info);
    return ok;
}

bool
move_side_lives(struct move_side *s)
{
    bool lives = true;
    for (unsigned i = 0; i < s->servers.count && lives; i++) {
        struct resp_value *info = restore_servers_ask(
            &s->servers, &s->servers.all[i], RESTORE_WORDS("INFO", "replication"));
        lives = is_primary(info);
        resp_value_destroy(info);
    }
    return lives && restore_servers_are_current(&s->servers);
}

bool
move_side_next_database(const char **at, uint64_t *db, uint64_t *keys)
{
    while ((*at = strstr(*at, "\ndb")))
        if (sscanf(++*at, "db%" SCNu64 ":keys=%" SCNu64, db, keys) == 2 && *keys > 0)
            return true;
    return false;
}

uint64_t
move_side_keys(const struct move_side *s)
{
    uint64_t keys = 0;
    for (unsigned i = 0; i < s->servers.count; i++)
        keys += s->shard[i].keys;
    return keys;
}

const char *
move_side_expiry_hint(const struct move_side *s)
{
    return s->product == MOVE_KVSTASH ? ""
                                      : ". The target may also have expired a key that the source "
                                        "has renamed or kept in time. If "
                                        "that recurs, move by replication";
}

/* ---- records --------------------------------------------------------------------------------- */

struct resp_arg
move_side_code_of(const struct resp_value *library)
{
    for (size_t i = 0; i + 1 < library->count; i += 2)
        if (library->child[i].text && strcmp(library->child[i].text, "library_code") == 0)
            return (struct resp_arg){
                .data = library->child[i + 1].text, .len = library->child[i + 1].len};
    return (struct resp_arg){0};
}

static bool
read_record(struct move_side *s, unsigned shard)
{
    struct move_record *record = &s->shard[shard].record;
    struct resp_value *reply = move_side_ask(s, shard,
        s->product == MOVE_KVSTASH
            ? RESTORE_WORDS("KVSTASH", "MOVE", "GET")
            : RESTORE_WORDS("FUNCTION", "LIST", "LIBRARYNAME", MOVE_RECORD_NAME, "WITHCODE"));
    if (!reply && strstr(s->fault->text, "ERR unknown "))
        return move_fail(s->fault, MOVE_FAULT_FINAL,
            "the %s %s is too old: upgrade it to kv-stash 0.11, Redis 7 or Valkey, or use export "
            "and import",
            s->role, s->servers.all[shard].name);
    if (!reply)
        return false;
    const struct resp_arg code = reply->count > 0
        ? move_side_code_of(reply->child)
        : (struct resp_arg){.data = reply->text, .len = reply->len};
    const bool ok = code.len == 0 || move_record_read(record, code.data, code.len);
    resp_value_destroy(reply);
    return ok ||
        move_fail(s->fault, MOVE_FAULT_FINAL,
            "%s has a library " MOVE_RECORD_NAME " that this version of the tool cannot read",
            s->servers.all[shard].name);
}

void
move_side_request_record(const struct move_side *s, const struct move_record *r, struct buf *out)
{
    struct buf text = {0};
    move_record_write(r, &text);
    const struct resp_arg code = {.data = text.data, .len = text.len};
    if (buf_failed(&text))
        out->failed = true;
    else if (s->product == MOVE_KVSTASH)
        link_request(
            out, 3, (struct resp_arg[]){import_text("KVSTASH"), import_text("MOVE-RECORD"), code});
    else
        link_request(out, 4,
            (struct resp_arg[]){
                import_text("FUNCTION"), import_text("LOAD"), import_text("REPLACE"), code});
    buf_destroy(&text);
}

static bool
delete_record(struct move_side *s, unsigned shard)
{
    if (s->product == MOVE_KVSTASH)
        return move_side_tell(s, shard, RESTORE_WORDS("KVSTASH", "MOVE-RECORD", ""));
    return move_side_tell(s, shard, RESTORE_WORDS("FUNCTION", "DELETE", MOVE_RECORD_NAME)) ||
        strstr(s->fault->text, "Library not found");
}

bool
move_side_put_record(struct move_side *s, unsigned shard, const struct move_record *r)
{
    struct buf code = {0};
    if (!r)
        return delete_record(s, shard);
    move_record_write(r, &code);
    buf_append(&code, "", 1);
    const bool ok = buf_failed(&code)
        ? move_fail_for_memory(s->fault)
        : move_side_tell(s, shard,
              s->product == MOVE_KVSTASH ? RESTORE_WORDS("KVSTASH", "MOVE-RECORD", code.data)
                                         : RESTORE_WORDS("FUNCTION", "LOAD", "REPLACE", code.data));
    buf_destroy(&code);
    return ok;
}

static bool
tell_pipeline(struct move_side *s, unsigned shard, struct buf *out, size_t requests)
{
    struct link *link = move_side_link(s, shard);
    bool ok = true;
    if (requests > 0 && !link_send(link, out))
        return move_fail_as(s->fault, link->error);
    for (; requests > 0; requests--) {
        struct resp_value *reply = link_read(link);
        if (!reply)
            return move_fail_as(s->fault, link->error);
        if (reply->type == RESP_ERROR) {
            restore_servers_fail(&s->servers, "%s has refused CLIENT: %.500s",
                s->servers.all[shard].name, reply->text);
            ok = move_fail_as(s->fault, s->servers.error);
        }
        resp_value_destroy(reply);
    }
    return ok;
}

bool
move_side_each_client(struct move_side *s, unsigned shard, move_side_client_fn *fn)
{
    struct resp_value *list = move_side_ask(
        s, shard, RESTORE_WORDS("CLIENT", "LIST", "TYPE", "normal"));
    struct buf out = {0};
    size_t requests = 0;
    for (char *rest = list ? list->text : NULL, id[24]; rest;) {
        const char *line = strsep(&rest, "\n");
        requests += sscanf(line, "id=%23[0-9]", id) == 1 && fn(&out, import_text(id), line);
    }
    const bool ok = list && tell_pipeline(s, shard, &out, requests);
    buf_destroy(&out);
    resp_value_destroy(list);
    return ok;
}

/* Redis runs nothing more of a client that it has killed, and spares the one that asks. */
static bool
kill_earlier_tool(struct buf *out, struct resp_arg id, const char *line)
{
    const bool is_tool = strstr(line, " name=" MOVE_CLIENT_NAME " ") != NULL;
    if (is_tool)
        link_request(out, 4,
            (struct resp_arg[]){import_text("CLIENT"), import_text("KILL"), import_text("ID"), id});
    return is_tool;
}

static bool
take_shard(struct move_side *s, unsigned shard)
{
    if (!move_side_tell(s, shard, RESTORE_WORDS("CLIENT", "SETNAME", MOVE_CLIENT_NAME)))
        return false;
    if (s->product != MOVE_KVSTASH)
        return move_side_each_client(s, shard, kill_earlier_tool);
    return move_side_tell(s, shard, RESTORE_WORDS("CLIENT", "ROLLBACK-ON-ERROR", "ON")) &&
        move_side_tell(s, shard,
            RESTORE_WORDS("KVSTASH", "MOVE", "BEGIN", s->gets_redis_stream ? "REDIS" : NULL));
}

bool
move_side_take(struct move_side *s)
{
    for (unsigned i = 0; i < s->servers.count; i++)
        if (!take_shard(s, i))
            return false;
    return true;
}

/* ---- what the primaries say ------------------------------------------------------------------ */

static void
add_addresses(struct buf *list, const char *primary, const struct resp_value *info)
{
    char host[LINK_HOST_MAX];
    unsigned port;
    buf_printf(list, "%s,", primary);
    for (unsigned i = 0; restore_servers_replica_line(info, i)[0]; i++)
        if (sscanf(restore_servers_replica_line(info, i), "ip=%255[^,],port=%5u", host, &port) ==
                2 &&
            port != 0)
            buf_printf(list, "%s:%u,", host, port);
}

static void
read_info(struct move_shard *shard, const struct resp_value *info)
{
    uint64_t db, keys;
    for (const char *at = info->text; move_side_next_database(&at, &db, &keys);)
        shard->keys += keys;
    shard->evicted_keys = restore_servers_number(info, "evicted_keys");
    shard->has_libraries = restore_servers_number(info, "number_of_libraries") > 0;
    shard->is_restoring = restore_servers_number(info, "restoring") > 0;
    copy_id(shard->run_id, info, "run_id");
    /* That offset is the first one which the former stream lacks, counted from 1. */
    const int64_t second = strtoll(restore_servers_field(info, "second_repl_offset"), NULL, 10);
    if (second > 0) {
        copy_id(shard->former_end.id, info, "master_replid2");
        shard->former_end.offset = (uint64_t)second - 1;
    }
}

static bool
read_indexes(struct move_side *s, unsigned i)
{
    struct resp_value *info = move_side_ask(s, i, RESTORE_WORDS("INFO", "search"));
    const bool ok = info != NULL;
    s->shard[i].has_indexes = restore_servers_number(info, "search_number_of_indexes") > 0;
    resp_value_destroy(info);
    return ok;
}

static bool
read_shard(struct move_side *s, unsigned i)
{
    struct resp_value *info = move_side_ask(s, i, RESTORE_WORDS("INFO"));
    s->shard[i] = (struct move_shard){0};
    const bool ok = info && read_end(s, i, info, &s->shard[i].end);
    if (ok) {
        s->product = restore_servers_field(info, "kvstash_version")[0] ? MOVE_KVSTASH
            : restore_servers_field(info, "valkey_version")[0]         ? MOVE_VALKEY
                                                                       : MOVE_REDIS;
        read_info(&s->shard[i], info);
    }
    resp_value_destroy(info);
    return ok && read_record(s, i) && read_indexes(s, i) && move_fence_read(s, i);
}

bool
move_side_read(struct move_side *s)
{
    for (unsigned i = 0; i < s->servers.count; i++)
        if (!read_shard(s, i))
            return false;
    return move_side_note_servers(s);
}

bool
move_side_note_servers(struct move_side *s)
{
    struct buf list = {0};
    for (unsigned i = 0; i < s->servers.count; i++) {
        struct resp_value *info = move_side_ask(s, i, RESTORE_WORDS("INFO", "replication"));
        if (!info) {
            buf_destroy(&list);
            return false;
        }
        add_addresses(&list, s->servers.all[i].name, info);
        resp_value_destroy(info);
    }
    buf_destroy(&s->known);
    s->known = list;
    return true;
}

/* ---- connections ----------------------------------------------------------------------------- */

/* Copies the first address of a list, and steps over it. False: it is too long. */
static bool
cut_address(const char **list, char text[ADDRESS_MAX])
{
    const size_t len = strcspn(*list, ",");
    snprintf(text, ADDRESS_MAX, "%.*s", (int)len, *list);
    *list += len + ((*list)[len] == ',');
    return len < ADDRESS_MAX;
}

/* Reads the next address of a list into the side's options. */
static bool
aim_at_next(struct move_side *s, const char **list)
{
    struct link_address address = {0};
    char text[ADDRESS_MAX];
    /* A URI may hold a password, which messages would show as a part of the host. */
    const bool ok = cut_address(list, text) && !strpbrk(text, "/@") &&
        link_address_read(&address, text, s->host);
    s->o.at.host = s->host;
    s->o.at.port = address.port;
    return ok;
}

/* Sets o.cluster. */
static bool
probe(struct move_side *s)
{
    struct link_address address = cli_address(&s->o.at);
    struct link link;
    address.auth_may_fail = false;
    struct resp_value *info = link_open(&link, &address)
        ? link_command(&link, 2, (struct resp_arg[]){import_text("INFO"), import_text("cluster")})
        : NULL;
    s->o.cluster = restore_servers_number(info, "cluster_enabled") == 1;
    if (!info)
        restore_servers_fail(&s->servers, "%s", link.error);
    else if (info->type == RESP_ERROR)
        restore_servers_fail(&s->servers, "%s:%" PRId64 " has refused INFO: %.500s", address.host,
            address.port, info->text);
    const bool ok = info && info->type != RESP_ERROR;
    resp_value_destroy(info);
    link_close(&link);
    return ok;
}

/* The fault is that of the first server that answers, or else of the first address. */
static bool
open_any(struct move_side *s, const char *list)
{
    bool has_answer = false;
    for (bool is_first = true; *list && move_may_go_on(s->fault); is_first = false) {
        const bool answers = aim_at_next(s, &list) && probe(s);
        if (answers && restore_servers_open(&s->servers, &s->o))
            return true;
        const char *error = s->servers.error, *flags = strstr(error, " (-h"); /* move has others */
        if (is_first || (answers && !has_answer))
            move_fail(s->fault, MOVE_FAULT_PASSING, "the %s%s: %.*s", s->role,
                answers ? " answers, but leads to no primary" : "",
                flags ? (int)(flags - error) : (int)strlen(error), error);
        has_answer |= answers;
        move_side_close(s);
    }
    return false;
}

bool
move_side_open(struct move_side *s)
{
    struct buf list = {0};
    buf_printf(&list, "%s,", s->named);
    if (s->known.len > 0)
        buf_append(&list, s->known.data, s->known.len);
    buf_append(&list, "", 1);
    const bool ok = buf_failed(&list) ? move_fail_for_memory(s->fault) : open_any(s, list.data);
    buf_destroy(&list);
    if (!ok)
        return false;
    xassert(s->servers.count > 0);
    if (s->servers.count > MOVE_SHARDS_MAX)
        move_fail(s->fault, MOVE_FAULT_FINAL,
            "the %s has more than %u shards: use export and import", s->role, MOVE_SHARDS_MAX);
    else if (!(s->shard = calloc(s->servers.count, sizeof *s->shard)))
        move_fail_for_memory(s->fault);
    return s->shard && move_side_read(s);
}

bool
move_side_open_again(struct move_side *s, const struct move_side *open)
{
    *s = (struct move_side){
        .role = open->role, .named = open->servers.all->name, .o = open->o, .fault = open->fault};
    return move_side_open(s);
}

static bool
has_primary(const struct move_side *s, const char *run_id)
{
    for (unsigned i = 0; i < move_side_count(s); i++)
        if (strcmp(s->shard[i].run_id, run_id) == 0)
            return true;
    return false;
}

/* The shards are in the order of their slots, which may have moved since `s` was opened. */
static bool
leads_here(struct move_side *s, const char *address)
{
    struct move_fault ignored;
    struct move_side other = {.role = s->role, .named = address, .o = s->o, .fault = &ignored};
    other.o.at.silence_ms = other.o.at.reply_ms = OTHERS_MS;
    const bool ok = !move_side_open(&other) || has_primary(s, other.shard->run_id) ||
        move_fail(s->fault, MOVE_FAULT_PASSING,
            "the %s's addresses lead to two primaries, %s and %s: name only servers of one group "
            "or cluster, or wait for the end of its failover",
            s->role, s->servers.all->name, other.servers.all->name);
    move_side_destroy(&other);
    return ok;
}

bool
move_side_is_one(struct move_side *s)
{
    char address[ADDRESS_MAX];
    for (const char *list = strchr(s->named, ',') ? s->named : ""; *list;) {
        cut_address(&list, address);
        if (!leads_here(s, address))
            return false;
    }
    return true;
}

void
move_side_close(struct move_side *s)
{
    restore_servers_close(&s->servers);
    s->servers = (struct restore_servers){0};
    free(s->shard);
    s->shard = NULL;
}

void
move_side_limit_wait(struct move_side *s, int reply_ms)
{
    for (unsigned i = 0; i < s->servers.count; i++)
        link_limit_wait(move_side_link(s, i), reply_ms);
}

bool
move_side_init(struct move_side *s, const struct tool_options *o, const struct tool_login *login,
    const char *password_variable)
{
    const char *password = login->password ? login->password : getenv(password_variable);
    s->o = *o;
    s->o.at.path = NULL;
    s->o.at.user = login->user ? login->user : o->at.user;
    s->o.at.password = !password ? o->at.password : password[0] ? password : NULL;
    s->o.at.tls.on |= login->tls;
    s->o.at.silence_ms = SILENCE_MS;
    s->o.at.reply_ms = MOVE_REPLY_MS;
    const char *list = s->named;
    do {
        if (!aim_at_next(s, &list))
            return false;
    } while (*list);
    return true;
}

void
move_side_destroy(struct move_side *s)
{
    move_side_close(s);
    buf_destroy(&s->known);
}
