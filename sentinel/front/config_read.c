/* config_read.c - see config_read.h. */
#include "sentinel/front/config_read.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "lib/base/conf/conf.h"
#include "lib/base/log/log.h"
#include "lib/resp/resp_parse.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/groups.h"
#include "sentinel/front/client.h"
#include "sentinel/front/directive.h"
#include "sentinel/need.h"
#include "sentinel/tls.h"

#define DEPTH_MAX 16 /* of files that include files */

struct line {
    struct line *next;
    char *file;      /* NULL: from the command line */
    unsigned number; /* in that file */
    bool included;
    int argc;
    char **argv;
    char *text;
};

/* ---- lines ----------------------------------------------------------------------------------- */

static struct line *
make_line(const char *text, size_t n, bool *balanced)
{
    struct line *l = need(sizeof *l);
    struct resp_arg word;
    char *copy = need(n + 1), *at = copy;
    int more;
    memcpy(copy, text, n);
    l->text = need(n + 1);
    memcpy(l->text, text, n);
    while ((more = resp_split_next(&at, copy + n, &word)) == 1) {
        l->argv = need_more(l->argv, (size_t)(l->argc + 2) * sizeof *l->argv);
        l->argv[l->argc] = need(word.len + 1);
        memcpy(l->argv[l->argc++], word.data, word.len);
        l->argv[l->argc] = NULL;
    }
    free(copy);
    *balanced = more == 0;
    return l;
}

static void
free_lines(struct line *l)
{
    for (struct line *next; l; l = next) {
        next = l->next;
        for (int i = 0; i < l->argc; i++)
            free(l->argv[i]);
        free(l->argv);
        free(l->file);
        free(l->text);
        free(l);
    }
}

/* Splits a line into words; *line is NULL if it is empty or a comment. False: a quote is never
 * closed. */
static bool
split_line(struct line **line, const char *text, size_t n)
{
    bool balanced;
    size_t blanks = 0;
    while (blanks < n && strchr(" \t\r", text[blanks]))
        blanks++;
    *line = NULL;
    if (blanks == n || text[blanks] == '#')
        return true;
    *line = make_line(text + blanks, n - blanks, &balanced);
    return balanced && (*line)->argc > 0;
}

/* "--port 26380 --sentinel monitor ...": each word with -- in front begins a line. */
static bool
add_arguments(struct line ***end, char *const *argv)
{
    struct buf b;
    bool good = true;
    buf_init(&b);
    for (; good && *argv; argv++) {
        bool begins = strncmp(*argv, "--", 2) == 0;
        if (begins)
            buf_append_str(&b, *argv + 2);
        else
            buf_printf(&b, strpbrk(*argv, " \t\"'") || !**argv ? " '%s'" : " %s", *argv);
        if (!argv[1] || strncmp(argv[1], "--", 2) == 0) {
            good = split_line(*end, b.data, b.len);
            while (**end)
                *end = &(**end)->next;
            buf_clear(&b, SIZE_MAX);
        }
    }
    buf_destroy(&b);
    return good;
}

/* The part of a line that an error message may show. Passwords must stay out of logs. */
static const char *
shown(const struct line *l)
{
    bool secret = strcasestr(l->text, "pass") || strcasecmp(l->argv[0], "user") == 0 ||
        strchr(l->text, '@'); /* a URL with a login */
    return secret ? l->argv[strcasecmp(l->argv[0], "sentinel") == 0 && l->argc > 1] : l->text;
}

static bool
is_monitor(const struct line *l, const char *name)
{
    return l->argc > 2 && strcasecmp(l->argv[0], "sentinel") == 0 &&
        strcasecmp(l->argv[1], "monitor") == 0 && (!name || strcmp(l->argv[2], name) == 0);
}

/* The sentinel saves the current primary in its own file. That `monitor` line overrides the one in
 * the included file that first defined the group. */
static bool
is_outdated(const struct line *l, const struct line *lines)
{
    if (!l->included || !is_monitor(l, NULL))
        return false;
    while (lines && (lines->included || !is_monitor(lines, l->argv[2])))
        lines = lines->next;
    return lines != NULL;
}

static bool
take_all(struct sentinel *s, const struct line *lines, char why[CONFIG_READ_WHY])
{
    char wrong[DIRECTIVE_WHY];
    for (enum directive_phase p = FIRST; p <= REST; p++) {
        for (const struct line *l = lines; l; l = l->next) {
            if (is_outdated(l, lines) || directive_take(s, l->argc, l->argv, p, wrong))
                continue;
            if (l->file)
                snprintf(why, CONFIG_READ_WHY, "%.1000s:%u: '%.300s': %s", l->file, l->number,
                    shown(l), wrong);
            else
                snprintf(why, CONFIG_READ_WHY, "the command line: '%.300s': %s", shown(l), wrong);
            return false;
        }
    }
    return true;
}

/* ---- files ----------------------------------------------------------------------------------- */

/* Lines as they are read. An `include` stands for the lines of its files, as in Redis. */
struct loading {
    struct line **end; /* where the next one goes */
    const char *dir;   /* the last `dir` directive, the base of relative paths; or NULL */
    unsigned depth;
    char *why; /* CONFIG_READ_WHY */
};

static bool load_file(struct loading *r, const char *file);

/* A pattern may match nothing, so that a directory of further files may be empty; a plain name must
 * be there. */
static bool
load_included(struct loading *r, const struct line *l)
{
    char path[2 * PATH_MAX];
    const char *name = l->argv[1];
    glob_t found;
    bool good = true;
    snprintf(path, sizeof path, "%s%s%s", name[0] == '/' || !r->dir ? "" : r->dir,
        name[0] == '/' || !r->dir ? "" : "/", name);
    if (r->depth == DEPTH_MAX) {
        snprintf(r->why, CONFIG_READ_WHY, "%.1000s:%u: files include each other more than %d deep",
            l->file, l->number, DEPTH_MAX);
        return false;
    }
    r->depth++;
    if (!strpbrk(name, "*?[")) {
        good = load_file(r, path);
    } else if (glob(path, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc && good; i++)
            good = load_file(r, found.gl_pathv[i]);
        globfree(&found);
    }
    r->depth--;
    return good;
}

static bool
load_line(struct loading *r, const char *file, unsigned number, const char *text, size_t n)
{
    struct line *l;
    if (!split_line(&l, text, n)) {
        snprintf(r->why, CONFIG_READ_WHY, "%.1000s:%u: a quote is never closed", file, number);
        free_lines(l);
        return false;
    }
    if (!l)
        return true;
    l->file = need_copy(file);
    l->number = number;
    l->included = r->depth > 0;
    if (strcasecmp(l->argv[0], "include") == 0 && l->argc == 2) {
        bool good = load_included(r, l);
        free_lines(l);
        return good;
    }
    if (strcasecmp(l->argv[0], "dir") == 0 && l->argc == 2)
        r->dir = l->argv[1];
    *r->end = l;
    r->end = &l->next;
    return true;
}

static bool
load_file(struct loading *r, const char *file)
{
    char error[CONF_ERROR_MAX];
    size_t n;
    char *text = conf_load(file, &n, error);
    if (!text) {
        snprintf(r->why, CONFIG_READ_WHY, "%s", error);
        return false;
    }
    bool good = true;
    unsigned number = 0;
    for (char *at = text, *to; good && at < text + n; at = to + 1) {
        to = memchr(at, '\n', (size_t)(text + n - at));
        to = to ? to : text + n;
        good = load_line(r, file, ++number, at, (size_t)(to - at));
    }
    free(text);
    return good;
}

/* All lines of the file, then those of the command line. */
static bool
load_lines(const char *file, char *const *argv, struct line **lines, char why[CONFIG_READ_WHY])
{
    struct loading r = {.end = lines, .why = why};
    if (!load_file(&r, file))
        return false;
    if (add_arguments(&r.end, argv))
        return true;
    snprintf(why, CONFIG_READ_WHY, "the command line has a quote that is never closed");
    return false;
}

/* ---- a file that the own server writes ------------------------------------------------------- */

static struct line *in_force; /* its lines, as they were read last */

bool
config_read_settings(
    struct sentinel *s, const char *file, char *const *argv, char why[CONFIG_READ_WHY])
{
    struct line *lines = NULL;
    bool good = load_lines(file, argv, &lines, why) && take_all(s, lines, why);
    if (s->node || s->settings.is_member)
        in_force = lines;
    else
        free_lines(lines);
    return good;
}

static bool
begins_with(const struct line *l, const char *start)
{
    return strncmp(l->text, start, strlen(start)) == 0;
}

/* Unchanged lines must not undo SENTINEL SET or ACL SETUSER. `fact` lines are always applied,
 * because they depend on each other. */
static bool
is_to_reload(const struct line *l)
{
    for (const struct line *old = in_force; old; old = old->next)
        if (strcmp(old->text, l->text) == 0)
            return begins_with(l, "fact ");
    return true;
}

/* `monitor` and `known-replica` both only name a member now: the primary is known already. */
static void
reload_member(struct group *g, const struct line *l)
{
    struct endpoint at;
    const char *wrong;
    int port = atoi(l->argv[4]);
    if (is_monitor(l, NULL) && l->argc == 6)
        g->quorum = atoi(l->argv[5]);
    endpoint_set(&at, l->argv[3], port, true);
    if (!endpoint_is_same(&at, &g->primary->at))
        member_add(g, l->argv[3], port, &wrong);
}

static void
renew_network(struct sentinel *s, unsigned renewals)
{
    char why[CONFIG_READ_WHY];
    if (renewals & RENEW_TLS) {
        tls_reload_files(s);
        etcd_cluster_set_tls_files(s);
    }
    bool good = !s->settings.tls_port || tls_server(s) || tls_open(s, why, sizeof why);
    if (good && (renewals & RENEW_PORT))
        good = clients_listen_again(s, why, sizeof why);
    if (good)
        return;
    log_warning("cannot apply the local server's new settings: %s", why);
    exit(1); /* at once: another turn could connect without the TLS that was asked for */
}

/* For all other lines the server restarts this process (replication/agent/sentinel_conf.c). */
static bool
reload_line(struct sentinel *s, const struct line *l, unsigned *renewals, char why[DIRECTIVE_WHY])
{
    static const char *const plain[] = {"bind-source-addr ", "fact ", "io-threads ", "loglevel ",
        "maxclients ", "protected-mode ", "requirepass ", "sentinel announce-", "sentinel auth-"};
    unsigned needs = directive_renewals(s, l->argv[0]);
    bool takes = needs != 0;
    *renewals |= needs;
    for (size_t i = 0; i < sizeof plain / sizeof *plain; i++)
        takes |= begins_with(l, plain[i]);
    if (s->groups && l->argc >= 5 &&
        (is_monitor(l, NULL) || begins_with(l, "sentinel known-replica ")))
        reload_member(s->groups, l);
    if (s->groups && begins_with(l, "sentinel auth-"))
        for (struct member *m = NULL; (m = member_next(s->groups, m));)
            if (m->refusal[0]) /* the others may not have the new password yet */
                member_disconnect(m);
    return !takes ||
        (directive_take(s, l->argc, l->argv, FIRST, why) &&
            directive_take(s, l->argc, l->argv, REST, why));
}

void
config_read_changes(struct sentinel *s)
{
    static struct timespec seen;
    char *const none[] = {NULL};
    char why[CONFIG_READ_WHY];
    struct line *lines = NULL;
    struct stat file;
    if (!(s->node || s->settings.is_member) || stat(s->settings.file, &file) != 0 ||
        (file.st_mtim.tv_sec == seen.tv_sec && file.st_mtim.tv_nsec == seen.tv_nsec))
        return;
    seen = file.st_mtim;
    unsigned renewals = 0;
    bool good = load_lines(s->settings.file, none, &lines, why);
    bool has_interval = false; /* the server leaves that line out for 0 */
    for (const struct line *l = lines; l && good; l = l->next) {
        has_interval |= begins_with(l, "tls-auto-reload-interval ");
        good = !is_to_reload(l) || reload_line(s, l, &renewals, why);
    }
    if (good && !has_interval)
        tls_set_reload_interval(s, 0);
    renew_network(s, renewals);
    free_lines(in_force);
    in_force = lines;
    if (!good)
        log_warning("cannot reload the local server's settings: %s", why);
}
