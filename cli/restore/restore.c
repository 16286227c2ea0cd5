/* restore.c - see restore.h. */
#include "cli/restore/restore.h"

#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/interrupt.h"
#include "cli/plain.h"
#include "cli/restore/restore_check.h"
#include "cli/restore/restore_disks.h"
#include "cli/restore/restore_keep.h"
#include "cli/restore/restore_pings.h"
#include "cli/transfer/import_request.h"
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/xassert.h"

#define LINE_SHOWN 400u /* bytes */
#define SYNC_LOOK_MS 100
#define REPL_TIMEOUT_S 60 /* its default */

enum { EXIT_USAGE = 2 };

struct restore {
    const char *path, *file; /* as messages name it, and as it is opened */
    struct stat as_opened;
    struct source *checked, *loaded; /* the same file, once for each pass */
    struct restore_servers *servers;
    struct restore_plan plan;
    struct restore_pings pings;
    char run[24];
    const char *join[5];
    struct tool_options joined;          /* for connections that reach the data during the run */
    struct restore_condition *condition; /* NULL: an operator's command */
    bool has_marked;
    struct import_counts counts;
};

/* ---- steps on all primaries ------------------------------------------------------------------ */

static bool
step_on_all(struct restore *r, const char *step)
{
    struct restore_servers *s = r->servers;
    for (unsigned i = 0; i < s->count; i++)
        if (!restore_servers_tell(s, &s->all[i], RESTORE_WORDS("KVSTASH", "RESTORE", step)))
            return false;
    return true;
}

/* A group that votes confirms each write by a majority, and in a cluster BEGIN has asked for the
 * shard's replicas. Elsewhere any replica may take over. */
static bool
has_quorum(const struct restore_servers *s, const struct resp_value *info)
{
    return s->primaries || restore_servers_field(info, "quorum_members")[0];
}

/* Copies the line of INFO about a replica in its full sync. Backup tools have no port. */
static bool
find_syncing_replica(
    struct restore_servers *s, struct restore_server *server, char line[LINE_SHOWN])
{
    struct resp_value *info = restore_servers_ask(s, server, RESTORE_WORDS("INFO", "replication"));
    const bool needs_all = s->primaries || !has_quorum(s, info);
    bool syncs = false;
    for (unsigned i = 0; !syncs && needs_all; i++) {
        const char *value = restore_servers_replica_line(info, i);
        if (!value[0])
            break;
        snprintf(line, LINE_SHOWN, "%.*s", (int)strcspn(value, "\r\n"), value);
        syncs = !strstr(line, "state=online") && !strstr(line, ",port=0,");
    }
    resp_value_destroy(info);
    return syncs;
}

/* Such a replica confirms nothing, so the restore would stop after repl-timeout, and leave its
 * mark. Clients are served during this wait. */
static bool
await_full_syncs(struct restore_servers *s, struct restore_server *server)
{
    char line[LINE_SHOWN], timeout[PATH_MAX];
    if (!find_syncing_replica(s, server, line))
        return true;
    plain_printf(stderr, "waiting for the full sync of a replica: %s\n", line);
    const bool tells = restore_servers_parameter(s, server, "repl-timeout", timeout);
    const int64_t end_ms = clock_ms() + 1000 * (tells ? atoll(timeout) : REPL_TIMEOUT_S);
    while (find_syncing_replica(s, server, line)) {
        if (interrupt_seen())
            return restore_servers_fail(s, "interrupted");
        if (clock_ms() > end_ms)
            return restore_servers_fail(
                s, "a replica is still in its full sync: try again later, or stop it: %s", line);
        poll(NULL, 0, SYNC_LOOK_MS);
    }
    return true;
}

static bool
ask_for_confirmations(struct restore_servers *s, struct restore_server *server)
{
    struct resp_value *info = restore_servers_ask(s, server, RESTORE_WORDS("INFO", "replication"));
    bool ok = info && info->type != RESP_ERROR;
    bool confirms = has_quorum(s, info);
    resp_value_destroy(info);
    return ok &&
        (confirms ||
            restore_servers_tell(s, server, RESTORE_WORDS("CLIENT", "WRITE-QUORUM", "CONNECTED")));
}

static bool
begin_on(struct restore *r, struct restore_server *server)
{
    struct restore_servers *s = r->servers;
    struct resp_value *reply = restore_servers_ask(s, server,
        RESTORE_WORDS("KVSTASH", "RESTORE", "BEGIN", r->run, r->condition ? "NX" : NULL));
    bool ok = reply && reply->type == RESP_INT;
    if (r->condition && reply && reply->type == RESP_ERROR)
        r->condition->is_void = strncmp(reply->text, "TRYAGAIN", strlen("TRYAGAIN")) == 0;
    server->marked = ok && reply->integer != 0;
    resp_value_destroy(reply);
    return ok && restore_check_rights(s, server) && ask_for_confirmations(s, server);
}

static bool
begin_on_all(struct restore *r, const struct tool_options *o)
{
    struct restore_servers *s = r->servers;
    uint64_t random;
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        return restore_servers_fail(s, "cannot get random bytes from the kernel");
    /* 0.10.0 closes the connection of a silent tool only if this number is even. */
    snprintf(r->run, sizeof r->run, "%" PRIu64, (random >> 2 | 1) << 1);
    memcpy(r->join, RESTORE_WORDS("KVSTASH", "RESTORE", "JOIN", r->run), sizeof r->join);
    r->joined = restore_servers_options(o, s->all);
    r->joined.at.first = r->join;
    if (!restore_pings_begin(&r->pings, s))
        return false;
    for (unsigned i = 0; i < s->count; i++)
        if (!begin_on(r, &s->all[i]))
            return false;
    return true;
}

static bool
mark_all(struct restore *r)
{
    if (interrupt_seen())
        return restore_servers_fail(r->servers, "interrupted");
    r->has_marked = true;
    return step_on_all(r, "MARK");
}

/* A cluster keeps the definitions of its search indexes when a shard is flushed. A server without
 * the search commands has none. */
static bool
drop_indexes(struct restore_servers *s)
{
    if (!s->primaries)
        return true;
    struct resp_value *list = restore_servers_ask(s, s->all, RESTORE_WORDS("FT._LIST"));
    bool ok = list && (list->type != RESP_ERROR || strstr(list->text, "unknown command"));
    for (size_t i = 0; ok && list->type == RESP_ARRAY && i < list->count; i++)
        ok = restore_servers_tell(s, s->all, RESTORE_WORDS("FT.DROPINDEX", list->child[i].text));
    resp_value_destroy(list);
    return ok;
}

/* ---- the import ------------------------------------------------------------------------------ */

static bool
send_items(struct restore *r, struct import_pipe *pipe)
{
    struct restore_servers *s = r->servers;
    struct progress progress;
    struct item item = {0};
    enum source_result got = SOURCE_END;
    char keys[64];
    bool ok = true;
    for (unsigned i = 0; i < s->count; i++)
        s->all[i].evicted_keys = restore_check_evicted(s, &s->all[i]);
    progress_begin(&progress, "restore", PROGRESS_BYTES, 0, r->loaded->total, r->joined.quiet);
    while (ok && !interrupt_seen() && (got = r->loaded->next(r->loaded, &item)) == SOURCE_ITEM) {
        ok = restore_plan_skips(&r->plan, &item) || import_pipe_put(pipe, &item);
        memcpy(keys + decimal_write_unsigned(pipe->counts.keys, keys), " keys", sizeof " keys");
        progress_at(&progress, item.place, keys);
    }
    progress_end(&progress);
    if (!ok || !import_pipe_drain(pipe))
        return restore_servers_fail(s, "%s", pipe->error);
    if (interrupt_seen())
        return restore_servers_fail(s, "interrupted");
    return got == SOURCE_END || restore_servers_fail(s, "%s", r->loaded->error);
}

/* With a dictionary that the server trains anew, the same keys could need more memory. */
static bool
send_dictionary(struct restore *r)
{
    struct restore_servers *s = r->servers;
    const struct buf *dictionary = &r->checked->dictionary;
    if (buf_pending(dictionary) == 0)
        return true;
    const struct resp_arg argv[] = {{.data = "KVSTASH", .len = 7}, {.data = "RESTORE", .len = 7},
        {.data = "DICTIONARY", .len = 10},
        {.data = buf_head(dictionary), .len = buf_pending(dictionary)}};
    for (unsigned i = 0; i < s->count; i++) {
        pthread_mutex_lock(&s->all[i].turn);
        struct resp_value *reply = link_command(&s->all[i].link, 4, argv);
        pthread_mutex_unlock(&s->all[i].turn);
        if (!reply)
            return restore_servers_fail(s, "%s", s->all[i].link.error);
        resp_value_destroy(reply); /* after a refusal the keys may still fit */
    }
    return true;
}

/* Before the deletion, because the server may have no room for more clients. */
static bool
connect_import(struct restore *r, struct import_pipe *pipe, struct import_state *state)
{
    struct restore_servers *s = r->servers;
    bool ok = import_pipe_begin(pipe, &r->joined, state, NULL);
    pipe->pieces = s->pieces;
    for (unsigned i = 0; ok && i < pipe->links.count; i++)
        if (s->primaries || (s->links_needed >> i & 1) != 0)
            ok = import_request_link(pipe, i) != NULL;
    return ok || restore_servers_fail(s, "%s", pipe->error);
}

static bool
clear_and_import(struct restore *r)
{
    struct restore_servers *s = r->servers;
    struct import_state state = {.fingerprint = r->loaded->fingerprint};
    struct import_pipe pipe;
    const bool ok = connect_import(r, &pipe, &state) && mark_all(r) && step_on_all(r, "CLEAR") &&
        drop_indexes(s) && send_dictionary(r) && send_items(r, &pipe);
    r->counts = pipe.counts;
    if (pipe.timeless > 0)
        plain_printf(stderr,
            "kvstash-cli: warning: the server cannot expire the fields or members of %" PRIu64
            " keys, so these stay; the first is %s\n",
            pipe.timeless, pipe.first_timeless);
    import_pipe_end(&pipe);
    for (unsigned i = 0; ok && i < s->count; i++)
        restore_check_limits(s, &s->all[i]);
    if (!ok || r->counts.rejected == 0)
        return ok;
    return restore_servers_fail(s,
        "the server has rejected the %" PRIu64 " items above; to serve the others, send KVSTASH "
        "RESTORE END FORCE to each primary",
        r->counts.rejected);
}

/* ---- the whole ------------------------------------------------------------------------------- */

/* Both passes open the file now, because a new backup may take its name meanwhile. */
static bool
open_file(struct restore *r)
{
    char *error = r->servers->error;
    const char *file = r->path;
    if (strcmp(file, "-") == 0) {
        r->path = "standard input";
        file = file_of_input(error);
    }
    r->file = file;
    if (file)
        stat(file, &r->as_opened); /* source_open names a failure */
    if (!file || !(r->checked = source_open(file, false, error)) ||
        !(r->loaded = source_open(file, false, error)))
        return false;
    if (r->checked->total == 0)
        return restore_servers_fail(r->servers,
            "%s is empty: check what has written it%s. To delete all keys, send FLUSHALL", r->path,
            file == r->path ? "" : " (kubectl exec and docker exec need -i)");
    return r->checked->fingerprint == r->loaded->fingerprint ||
        restore_servers_fail(r->servers, "%s is changing: try again", r->path);
}

/* A cp or scp onto the file changes what is mapped, and the question may have waited for long. A
 * directory changes with the kept file. */
static bool
is_unchanged(struct restore *r)
{
    const struct stat *was = &r->as_opened;
    struct stat is;
    if (!S_ISREG(was->st_mode) || stat(r->file, &is) != 0 || is.st_dev != was->st_dev ||
        is.st_ino != was->st_ino)
        return true;
    return (is.st_size == was->st_size && is.st_mtim.tv_sec == was->st_mtim.tv_sec &&
               is.st_mtim.tv_nsec == was->st_mtim.tv_nsec) ||
        restore_servers_fail(r->servers, "%s has changed since its check: try again", r->path);
}

static bool
check_and_show(struct restore *r, const struct tool_options *o)
{
    struct restore_servers *s = r->servers;
    if (!restore_check(s, o, r->checked, r->path, &r->plan))
        return false;
    restore_plan_print(&r->plan, s, r->path, o->dry_run ? stdout : stderr);
    fflush(stdout);
    return (o->ignore_shards || restore_plan_has_all_shards(&r->plan, s, r->checked, r->path)) &&
        restore_disks_have_room(s, o);
}

/* The kept file may lie on a server's disk. */
static bool
keep_former(struct restore *r, const struct tool_options *o, const char *beside)
{
    struct restore_servers *s = r->servers;
    if (!restore_keep(s, &r->joined, beside))
        return false;
    if (restore_disks_have_room(s, o))
        return true;
    if (s->kept[0] && unlink(s->kept) == 0) /* the servers still have these data */
        plain_printf(stderr, "%s is deleted again; --keep can name another disk\n", s->kept);
    return false;
}

static bool
check_and_begin(struct restore *r, const struct tool_options *o, const char *beside)
{
    struct restore_servers *s = r->servers;
    bool ok = check_and_show(r, o) && (o->yes || restore_plan_confirm(s));
    for (unsigned i = 0; ok && i < s->count; i++)
        ok = await_full_syncs(s, &s->all[i]);
    return ok && begin_on_all(r, o) && (o->no_keep || keep_former(r, o, beside));
}

static bool
begin_if_due(struct restore *r, const struct tool_options *o)
{
    struct restore_servers *s = r->servers;
    struct restore_condition *c = r->condition;
    char beside[PATH_MAX];
    xassert(!s->primaries && s->count == 1);
    if (!begin_on_all(r, o))
        return false;
    c->is_void = !c->holds(c->arg, s);
    snprintf(beside, sizeof beside, "%s/", c->keep_in);
    return !c->is_void && check_and_show(r, o) && (!c->keeps || keep_former(r, o, beside));
}

static bool
replace_data(struct restore *r, const struct tool_options *o)
{
    struct restore_servers *s = r->servers;
    return open_file(r) && restore_servers_open(s, o) &&
        (r->condition ? begin_if_due(r, o) : check_and_begin(r, o, r->path)) && is_unchanged(r) &&
        restore_servers_are_current(s) && clear_and_import(r) && restore_servers_are_current(s) &&
        (r->condition ? restore_servers_tell_receipt(s, "END", &r->condition->receipt)
                      : step_on_all(r, "END"));
}

static bool
rehearse(struct restore *r, const struct tool_options *o)
{
    if (!open_file(r) || !restore_servers_open(r->servers, o) || !check_and_show(r, o))
        return false;
    puts("this was a dry run: nothing was changed");
    return true;
}

/* False: a primary serves the new data, but its disk may lack them. */
static bool
finish(struct restore *r)
{
    struct restore_servers *s = r->servers;
    bool is_durable = true;
    xassert(r->has_marked && r->counts.rejected == 0);
    for (unsigned i = 0; i < s->count; i++) /* a server that fails has lost this connection */
        restore_servers_tell(s, &s->all[i], RESTORE_WORDS("KVSTASH", "RESTORE", "LEAVE"));
    for (unsigned i = 0; i < s->count; i++) {
        if (restore_disks_await(s, &s->all[i]))
            continue;
        plain_printf(
            stderr, "kvstash-cli: the restored data are not on the disk yet: %s\n", s->error);
        is_durable = false;
    }
    plain_printf(stderr,
        "%s is restored: %" PRIu64 " keys, %" PRIu64 " function libraries, %" PRIu64
        " search indexes; %" PRIu64 " keys had expired\n",
        r->path, r->counts.keys, r->counts.functions, r->counts.indexes, r->counts.expired);
    if (r->plan.left_out > 0)
        plain_printf(stderr,
            "kvstash-cli: warning: %" PRIu64 " keys were left out, as rdb-skip-modules or "
            "rdb-skip-unknown allows\n",
            r->plan.left_out);
    if (r->loaded->note[0])
        plain_printf(stderr, "kvstash-cli: %s\n", r->loaded->note);
    return is_durable;
}

/* The check knows only a lower bound of the memory. The former data have fitted. */
static void
bring_former_back(const struct tool_options *o, char *kept)
{
    struct tool_options again = *o;
    again.keep = NULL;
    again.yes = again.no_keep = again.ignore_memory = again.ignore_shards = true;
    again.ignore_disk = true; /* the servers have no other data to lose */
    plain_printf(stderr,
        "kvstash-cli: the keys do not fit: raise region-size, on replicas too; restoring %s\n",
        kept);
    restore_main(&again, 1, &kept);
}

static void
close_run(struct restore *r, const struct tool_options *o, bool ok)
{
    restore_pings_end(&r->pings);
    restore_servers_close(r->servers);
    restore_plan_free(&r->plan);
    source_close(r->checked);
    source_close(r->loaded);
    if (!ok && r->has_marked && r->servers->kept[0] && strstr(r->servers->error, "': OOM "))
        bring_former_back(o, r->servers->kept);
}

bool
restore_if(const struct tool_options *o, const char *path, struct restore_condition *condition)
{
    struct restore_servers servers = {0};
    struct restore r = {.path = path, .servers = &servers, .condition = condition};
    const bool ok = replace_data(&r, o);
    xassert(!condition->is_void || !r.has_marked);
    condition->is_denied = !ok && strstr(servers.error, "NOPERM");
    if (ok)
        finish(&r); /* the data have the receipt, so another attempt would change nothing */
    else if (!condition->is_void)
        plain_printf(stderr, "this attempt has failed: %s\n", servers.error);
    close_run(&r, o, ok);
    return ok;
}

bool
restore_sources(
    struct restore_servers *s, const struct tool_options *o, const struct restore_input *in)
{
    struct restore r = {
        .path = in->name, .checked = in->checked, .loaded = in->loaded, .servers = s};
    const bool ok = check_and_begin(&r, o, in->keep_in) && in->before_change(in->arg) &&
        restore_servers_are_current(s) && clear_and_import(&r) && restore_servers_are_current(s) &&
        step_on_all(&r, "END") && step_on_all(&r, "LEAVE");
    restore_pings_end(&r.pings);
    restore_plan_free(&r.plan);
    return ok;
}

int
restore_main(const struct tool_options *o, int count, char **paths)
{
    struct restore_servers servers = {0};
    struct restore r = {.path = paths[0], .servers = &servers};
    xassert(count == 1);
    if (o->keep && o->no_keep) {
        plain_printf(stderr, "kvstash-cli restore: --keep and --no-keep cannot be used together\n");
        return EXIT_USAGE;
    }
    if (o->db || o->database != 0) {
        plain_printf(stderr,
            "kvstash-cli restore: it replaces all databases, so leave out -n; kvstash-cli import "
            "--db NUMBER --replace brings the keys of one\n");
        return EXIT_USAGE;
    }
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL */
    interrupt_catch();
    const bool ok = o->dry_run ? rehearse(&r, o) : replace_data(&r, o);
    const bool is_done = ok && (o->dry_run || finish(&r));
    if (!ok)
        plain_printf(stderr, "kvstash-cli: %s\nkvstash-cli: %s\n", servers.error,
            r.has_marked ? "the restore is not complete, and clients may get LOADING: run it "
                           "again, with this file or with the one that has kept the former data"
                         : "nothing was changed");
    close_run(&r, o, ok);
    return is_done ? EXIT_SUCCESS : EXIT_FAILURE;
}
