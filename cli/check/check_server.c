/* check_server.c - see check_server.h.
 *
 * Each subject has a function that asks the server and prints findings. Once the connection is lost,
 * `ask` returns nothing and `report` prints nothing, so these functions need not look for that.
 */
#include "cli/check/check_server.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/check/check_target.h"
#include "cli/plain.h"
#include "cli/progress.h"
#include "lib/base/conf/conf_edit.h"
#include "lib/base/xassert.h"
#include "lib/format/rdb_module.h"

#define WORDS_MAX 8      /* of a question */
#define TYPES_MAX 64u    /* names of types that are told apart */
#define SCAN_COUNT "500" /* keys of a step, so that the server's clients hardly wait */
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
#define SILENCE_MS 30000

enum verdict { WORKS, NOTE, FAILS, UNCHECKED, VERDICTS };

struct type_count {
    char name[32];
    uint64_t keys, db; /* db and key: of the first one */
    char key[65];
};

struct survey {
    struct link link;
    struct check_target target;
    const char *broken;  /* why the check cannot go on; NULL: it can */
    const char *subject; /* of the findings that come now */
    unsigned findings[VERDICTS];
    bool quiet, can_replicate, is_dragonfly;
    struct type_count type[TYPES_MAX];
    unsigned types;
    uint64_t keys; /* that were looked at */
    uint64_t db;   /* that the connection has selected */
};

/* ---- questions and findings ------------------------------------------------------------------ */

__attribute__((format(printf, 3, 4))) static void
report(struct survey *s, enum verdict verdict, const char *format, ...)
{
    static const char *const words[] = {"works", "note", "FAILS", "UNCHECKED"};
    va_list ap;
    if (s->broken)
        return;
    va_start(ap, format);
    printf("%-9s %-9s ", words[verdict], s->subject);
    plain_vprintf(stdout, format, ap);
    putchar('\n');
    va_end(ap);
    s->findings[verdict]++;
}

/* The reply to the command of these words, which end with NULL; the caller destroys it. NULL: it is
 * not of the wanted type, which has been reported. */
static struct resp_value *
ask_words(struct survey *s, enum resp_type wanted, const char *const *words)
{
    struct resp_arg argv[WORDS_MAX];
    int argc = 0;
    if (s->broken)
        return NULL;
    for (; words[argc]; argc++) {
        xassert(argc < WORDS_MAX);
        argv[argc] = (struct resp_arg){.data = words[argc], .len = strlen(words[argc])};
    }
    struct resp_value *reply = link_command(&s->link, argc, argv);
    if (reply && reply->type == wanted)
        return reply;
    if (reply)
        report(s, UNCHECKED, "%s: %s", words[0], reply->text ? reply->text : "an unexpected reply");
    else
        s->broken = s->link.error;
    resp_value_destroy(reply);
    return NULL;
}
#define ask(s, wanted, ...) ask_words(s, wanted, (const char *const[]){__VA_ARGS__, NULL})

/* Element i of an array as text; "" if it is none. */
static const char *
text_at(const struct resp_value *array, size_t i)
{
    return i < array->count && array->child[i].text ? array->child[i].text : "";
}

/* What follows the next line of INFO that begins so, from `at` on; NULL: there is no such line. */
static const char *
info_find(const char *at, const char *begin)
{
    for (; (at = strchr(at, '\n')); at++)
        if (strncmp(at + 1, begin, strlen(begin)) == 0)
            return at + 1 + strlen(begin);
    return NULL;
}

/* The number that follows this text in the same line; 0: there is none. */
static uint64_t
number_after(const char *line, const char *text)
{
    const char *at = memmem(line, strcspn(line, "\n"), text, strlen(text));
    return at ? strtoull(at + strlen(text), NULL, 10) : 0;
}

static uint64_t
info_number(const char *info, const char *field)
{
    const char *value = info_find(info, field);
    return value ? strtoull(value, NULL, 10) : 0;
}

/* Does the server know this command by this name? */
static bool
server_has(struct survey *s, const char *command)
{
    struct resp_value *reply = ask(s, RESP_ARRAY, "COMMAND", "INFO", command);
    bool has = reply && reply->count == 1 && reply->child[0].type == RESP_ARRAY;
    resp_value_destroy(reply);
    return has;
}

/* ---- the server and its commands ------------------------------------------------------------- */

static void
check_role(struct survey *s, const char *info)
{
    char memory[24];
    unsigned unchecked = s->findings[UNCHECKED];
    const char *valkey = info_find(info, "valkey_version:"); /* its redis_version stays 7.2.4 */
    const char *version = valkey ? valkey : info_find(info, "redis_version:");
    version = version ? version : "unknown";
    progress_bytes(memory, (double)info_number(info, "used_memory:"));
    report(s, NOTE, "%sversion %.*s, %s of memory in use", valkey ? "Valkey " : "",
        (int)strcspn(version, "\r\n"), version, memory);
    if (info_find(info, "role:slave"))
        report(s, NOTE, "it is a replica; check its primary too, whose clients send the writes");
    s->is_dragonfly = info_find(info, "dragonfly_version:") != NULL;
    if (s->is_dragonfly) {
        report(s, NOTE, "it is Dragonfly; move by SAVE RDB or by an export: see dragonfly.md");
        return;
    }
    if (info_number(info, "cluster_enabled:"))
        report(s, NOTE, "it is a node of a cluster; check each primary, and create a new cluster");
    if (info_number(info, "redis_version:") < 7)
        report(s, NOTE, "kv-stash can be a replica of Redis 7.0 and later only");
    else if (server_has(s, "psync") && server_has(s, "replicaof"))
        s->can_replicate = true;
    else if (s->findings[UNCHECKED] == unchecked) /* the server has answered the question */
        report(s, NOTE, "PSYNC or REPLICAOF is unavailable, so you cannot migrate by replication");
}

static void
check_commands(struct survey *s, const char *info)
{
    unsigned there = 0;
    for (const char *at = info; (at = info_find(at, "cmdstat_"));) {
        char name[128];
        uint64_t calls = number_after(at, ":calls=");
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at, ":\r\n"), at);
        char *blank = strchr(name, ' '); /* Dragonfly writes "acl list" */
        if (blank)
            *blank = '|';
        if (s->is_dragonfly && calls > 0 && strcasecmp(name, "hsetex") == 0)
            report(s, NOTE, "hsetex works only in its form with FIELDS");
        if (s->is_dragonfly && calls > 0 && strcasecmp(name, "saddex") == 0)
            report(s, FAILS, "saddex has other arguments here; calls so far: %" PRIu64, calls);
        else if (check_target_has(&s->target, "command", name))
            there++;
        else if (calls > 0 && strcasecmp(name, "ft._list") != 0) /* check_indexes sends that */
            report(s, FAILS, "%s is missing in kv-stash; calls so far: %" PRIu64, name, calls);
    }
    report(
        s, WORKS, "%u commands that clients have sent since the start or CONFIG RESETSTAT", there);
}

/* ---- modules --------------------------------------------------------------------------------- */

/* A module is built in as far as its commands are. Whether a missing one is needed shows in the
 * commands that were sent, and in the types of the keys. */
static void
check_module(struct survey *s, const char *name)
{
    if (strcmp(name, "lua") == 0) { /* Valkey's engine for scripts, which has no commands */
        report(s, WORKS, "lua is built in");
        return;
    }
    struct resp_value *list = ask(s, RESP_ARRAY, "COMMAND", "LIST", "FILTERBY", "MODULE", name);
    size_t there = 0;
    if (!list)
        return;
    for (size_t i = 0; i < list->count; i++)
        there += check_target_has(&s->target, "command", text_at(list, i));
    if (there > 0)
        report(s, WORKS, "%s is built in, with %zu of its %zu commands", name, there, list->count);
    else
        report(s, NOTE, "%s is not built in; that matters only if its commands or keys are in use",
            name);
    resp_value_destroy(list);
}

/* False: the server refuses, as has been reported. */
static bool
select_database(struct survey *s, uint64_t db)
{
    char number[24];
    if (db == s->db)
        return true;
    snprintf(number, sizeof number, "%" PRIu64, db);
    struct resp_value *reply = ask(s, RESP_SIMPLE, "SELECT", number);
    if (reply)
        s->db = db;
    resp_value_destroy(reply);
    return s->db == db;
}

static void
refuse_indexes(struct survey *s, uint64_t db)
{
    struct resp_value *list = select_database(s, db) ? ask(s, RESP_ARRAY, "FT._LIST") : NULL;
    for (size_t i = 0; list && i < list->count; i++)
        report(s, FAILS,
            "the search index %s of database %" PRIu64 " cannot be loaded; skip it with "
            "rdb-skip-modules search, and send its FT.CREATE again",
            text_at(list, i), db);
    resp_value_destroy(list);
}

/* Indexes are no keys, so SCAN does not find them. kv-stash reads those of Redis, not of Valkey. */
static void
check_indexes(struct survey *s, const char *info)
{
    const bool loads = check_target_has(&s->target, "command", "ft._list") &&
        !info_find(info, "valkey_version:");
    if (loads || !server_has(s, "ft._list"))
        return;
    refuse_indexes(s, 0);
    for (const char *at = strstr(info, "# Keyspace"); at && (at = info_find(at, "db"));)
        if (strtoull(at, NULL, 10) > 0)
            refuse_indexes(s, strtoull(at, NULL, 10));
}

static void
check_modules(struct survey *s, const char *info)
{
    const char *at = info_find(info, "module:name=");
    if (s->is_dragonfly) { /* it names modules, but has none */
        if (info_number(info, "search_num_indices:") > 0)
            report(s, FAILS, "search indexes do not come along; send their FT.CREATE again");
        return;
    }
    if (!at) {
        report(s, WORKS, "none is loaded");
        return;
    }
    for (; at; at = info_find(at, "module:name=")) {
        char name[128];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at, ",\r\n"), at);
        check_module(s, name);
    }
    check_indexes(s, info);
}

/* ---- types ----------------------------------------------------------------------------------- */

static void
count_key(struct survey *s, const char *type, uint64_t db, const char *key)
{
    struct type_count *t = s->type;
    while (t < s->type + s->types && strncmp(t->name, type, sizeof t->name - 1) != 0)
        t++;
    if (t == s->type + TYPES_MAX) {
        s->broken = "the server reports too many different key types";
        return;
    }
    if (t == s->type + s->types) {
        *t = (struct type_count){.db = db};
        snprintf(t->name, sizeof t->name, "%s", type);
        snprintf(t->key, sizeof t->key, "%s", key);
        s->types++;
    }
    t->keys++;
}

/* Asks for the types of all these keys at once. False: the server does not tell some of them. */
static bool
count_keys(struct survey *s, uint64_t db, const struct resp_value *keys)
{
    struct buf out = {0};
    bool told = true;
    for (size_t i = 0; i < keys->count; i++)
        link_request(&out, 2,
            (struct resp_arg[]){
                {.data = "TYPE", .len = 4}, {.data = text_at(keys, i), .len = keys->child[i].len}});
    if (keys->count > 0 && !link_send(&s->link, &out))
        s->broken = s->link.error;
    buf_destroy(&out);
    for (size_t i = 0; i < keys->count && !s->broken; i++, s->keys++) {
        struct resp_value *type = link_read(&s->link);
        if (!type)
            s->broken = s->link.error;
        else if (type->type != RESP_SIMPLE)
            told = false;
        else if (strcmp(type->text, "none") != 0) /* it was deleted meanwhile */
            count_key(s, type->text, db, text_at(keys, i));
        resp_value_destroy(type);
    }
    return told;
}

static void
scan_database(struct survey *s, uint64_t db, struct progress *progress)
{
    char cursor[64] = "0";
    struct resp_value *reply;
    bool more = select_database(s, db), told = true;
    while (more && (reply = ask(s, RESP_ARRAY, "SCAN", cursor, "COUNT", SCAN_COUNT))) {
        told &= reply->count == 2 && count_keys(s, db, &reply->child[1]);
        snprintf(cursor, sizeof cursor, "%s", text_at(reply, 0));
        more = strcmp(cursor, "0") != 0;
        resp_value_destroy(reply);
        progress_at(progress, s->keys, NULL);
    }
    if (!told)
        report(s, UNCHECKED, "TYPE is refused for keys of database %" PRIu64, db);
}

static void
check_type(struct survey *s, const struct type_count *t)
{
    const char *module = rdb_module_owner(t->name);
    if (s->is_dragonfly && module && strcmp(module, "bf") == 0)
        report(s, FAILS,
            "%s of Dragonfly cannot be loaded: %" PRIu64
            " keys, such as \"%s\" in database %" PRIu64
            "; skip them with rdb-skip-modules bf, and fill them again",
            t->name, t->keys, t->key, t->db);
    else if (check_target_has(&s->target, "type", t->name))
        report(s, WORKS, "%s: %" PRIu64 " keys", t->name, t->keys);
    else if (strcmp(t->name, "bitmap") == 0)
        report(s, NOTE, "bitmap: %" PRIu64 " keys become strings, of at most 512 MiB", t->keys);
    else
        report(s, FAILS,
            "%s is missing in kv-stash: %" PRIu64 " keys, such as \"%s\" in database %" PRIu64
            "; delete them, or %s rdb-skip-modules%s%s",
            t->name, t->keys, t->key, t->db, module ? "skip them with" : "see", module ? " " : "",
            module ? module : "");
}

static void
check_types(struct survey *s, const char *info)
{
    struct progress progress;
    uint64_t total = 0;
    const char *keyspace = strstr(info, "# Keyspace");
    if (!keyspace) {
        report(s, UNCHECKED, "INFO does not list the databases");
        return;
    }
    for (const char *at = keyspace; (at = info_find(at, "db"));)
        total += number_after(at, ":keys=");
    progress_begin(&progress, "types of keys", PROGRESS_KEYS, 0, total, s->quiet);
    for (const char *at = keyspace; (at = info_find(at, "db"));)
        if (number_after(at, ":keys=") > 0)
            scan_database(s, strtoull(at, NULL, 10), &progress);
    progress_end(&progress);
    if (total == 0)
        report(s, WORKS, "there are no keys");
    for (const struct type_count *t = s->type; t < s->type + s->types; t++)
        check_type(s, t);
}

/* ---- settings and users ---------------------------------------------------------------------- */

static void
report_remark(void *arg, bool refused, const char *text)
{
    report(arg, refused ? FAILS : NOTE, "%s", text);
}

static void
judge_lines(struct survey *s, struct buf *lines, size_t count)
{
    unsigned refused = s->findings[FAILS];
    if (buf_failed(lines))
        s->broken = "out of memory";
    else if (!check_target_judge(&s->target, lines, report_remark, s))
        s->broken = s->target.error;
    report(s, WORKS, "%zu of %zu are accepted", count - (s->findings[FAILS] - refused), count);
    buf_destroy(lines);
}

/* Files, addresses and passwords belong to the old machine, and cannot be judged on this one. */
static bool
is_local_setting(const char *name)
{
    static const char *const patterns[] = {"dir", "*file", "*-dir", "bind*", "port", "tls-port",
        "tls-replication", "tls-cluster", "unixsocket", "replicaof", "slaveof", "*pass", "*auth",
        "include"};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++)
        if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0)
            return true;
    return false;
}

static void
check_settings(struct survey *s, const char *info)
{
    if (s->is_dragonfly) {
        report(s, NOTE, "Dragonfly's flags have other names here: see dragonfly.md");
        return;
    }
    struct resp_value *all = ask(s, RESP_ARRAY, "CONFIG", "GET", "*");
    struct buf lines = {0};
    size_t count = 0;
    (void)info;
    if (!all)
        return;
    for (size_t i = 0; i + 1 < all->count; i += 2) {
        const char *name = text_at(all, i);
        if (is_local_setting(name) || name[strspn(name, NAME_LETTERS)] != '\0')
            continue;
        buf_printf(&lines, "%s ", name);
        conf_edit_quote(&lines, text_at(all, i + 1), true);
        buf_append_str(&lines, "\n");
        count++;
    }
    judge_lines(s, &lines, count);
    resp_value_destroy(all);
}

static void
check_users(struct survey *s, const char *info)
{
    if (s->is_dragonfly) { /* it lists shortened hashes, and a rule of its own for each user */
        report(s, NOTE, "Dragonfly's users are not checked; create them again: see dragonfly.md");
        return;
    }
    struct resp_value *all = ask(s, RESP_ARRAY, "ACL", "LIST");
    struct buf lines = {0};
    (void)info;
    if (!all)
        return;
    for (size_t i = 0; i < all->count; i++) {
        const char *rules = strchr(text_at(all, i), ' '); /* behind the word "user" */
        buf_append_str(&lines, "user ");
        conf_edit_quote(&lines, rules ? rules + 1 : "", true); /* a key pattern may have quotes */
        buf_append_str(&lines, "\n");
    }
    judge_lines(s, &lines, all->count);
    if (all->count > 1)
        report(s, NOTE, "users are not replicated; copy the user lines or the aclfile");
    resp_value_destroy(all);
}

/* ---- the tool -------------------------------------------------------------------------------- */

static void
say_next_step(const struct survey *s, const char *server)
{
    if (s->findings[FAILS])
        printf(
            "\nNext: resolve the %u findings marked FAILS, and check again.\n", s->findings[FAILS]);
    else if (s->findings[UNCHECKED])
        puts("\nNext: check again as a user who may run the refused commands (--user, --pass), or "
             "compare by hand with kvstash --features and kvstash -t redis.conf.");
    else if (s->can_replicate)
        plain_printf(stdout,
            "\nNext: start kvstash, and run kvstash-cli move --from %s --to HOST:PORT: see "
            "migration.md.\n",
            server);
    else
        puts("\nNext: stop the writes, and copy the keys with kvstash-cli export and import: see "
             "migration.md.");
}

static void
check_all(struct survey *s)
{
    static const struct {
        const char *name;
        void (*check)(struct survey *s, const char *info);
    } subjects[] = {{"server", check_role}, {"modules", check_modules}, {"types", check_types},
        {"commands", check_commands}, {"settings", check_settings}, {"users", check_users}};
    s->subject = "server";
    struct resp_value *info = ask(s, RESP_BULK, "INFO", "all");
    if (!info && !s->broken)
        s->broken =
            "the server refuses INFO; if it needs a password, use --user and --pass, or set "
            "KVSTASHCLI_AUTH";
    for (size_t i = 0; info && i < sizeof subjects / sizeof subjects[0] && !s->broken; i++) {
        s->subject = subjects[i].name;
        subjects[i].check(s, info->text);
    }
    resp_value_destroy(info);
}

enum check_status
check_server(const struct tool_options *o)
{
    struct survey s = {.quiet = o->quiet, .link.fd = -1};
    struct link_address address = cli_address(&o->at);
    char host[LINK_HOST_MAX];
    address.auth_may_fail = false;
    address.silence_ms = SILENCE_MS;
    address.path = o->server[0] == '/' ? o->server : NULL;
    if (!address.path && !link_address_read(&address, o->server, host))
        s.broken = "--server takes HOST:PORT, or the absolute path of a unix socket";
    else if (!check_target_open(&s.target))
        s.broken = s.target.error;
    else if (!link_open(&s.link, &address))
        s.broken = s.link.error;
    check_all(&s);
    struct check c = {
        .status = s.findings[FAILS] || s.findings[UNCHECKED] ? CHECK_WRONG : CHECK_WHOLE};
    if (s.broken)
        check_unreadable(&c, s.broken);
    else
        say_next_step(&s, o->server);
    link_close(&s.link);
    check_target_close(&s.target);
    return c.status;
}
