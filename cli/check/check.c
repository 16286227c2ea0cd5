/* check.c - kvstash-cli check (see check.h): the tool, and files of data. Manifests are in check_manifest.c. */
#include "cli/check/check.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/check/check_rdb.h"
#include "cli/check/check_server.h"
#include "cli/file_kind.h"
#include "cli/plain.h"
#include "cli/progress.h"
#include "cli/transfer/source.h"
#include "lib/base/file_mode.h"

#define TOLD_MAX 10u /* lines of JSON that cannot be read; more are only counted */

/* ---- what is told ------------------------------------------------------------------------------------------------------- */

static const char *input_path; /* of the file that has standard input; NULL: there is none */

static const char *
shown_name(const char *path)
{
    return input_path != NULL && strcmp(path, input_path) == 0 ? "standard input" : path;
}

void
check_say(const char *path, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    plain_printf(stdout, "%s: ", shown_name(path));
    plain_vprintf(stdout, format, ap);
    putchar('\n');
    va_end(ap);
}

void
check_wrong(struct check *c, const char *path, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    plain_printf(stdout, "%s: ", shown_name(path));
    plain_vprintf(stdout, format, ap);
    putchar('\n');
    va_end(ap);
    if (c->status < CHECK_WRONG)
        c->status = CHECK_WRONG;
}

void
check_unreadable(struct check *c, const char *error)
{
    fflush(stdout);
    plain_printf(stderr, "kvstash-cli: %s\n", error);
    c->status = CHECK_UNREADABLE;
}

static bool
is_locked_log_folder(const char *folder)
{
    char lock[PATH_MAX + 32];
    const char *slash = strrchr(folder, '/'), *name = slash ? slash + 1 : folder;
    if (strcmp(name, FILE_LOG_DIRECTORY) != 0)
        return false;
    snprintf(lock, sizeof lock, "%.*skvstash.lock", (int)(name - folder), folder);
    const int fd = open(lock, O_RDONLY | O_CLOEXEC);
    const bool is_locked = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (fd >= 0)
        close(fd);
    return is_locked;
}

/* Does the file lie in the log's folder of a directory that a server has locked (master/start/data_dir.h)? The end of that log may be
 * in the middle of a write. The folder may be a link to another disk. */
static bool
is_in_use(const char *path)
{
    char copy[PATH_MAX], real[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", path);
    const char *folder = dirname(copy);
    return is_locked_log_folder(folder) || (realpath(folder, real) != NULL && is_locked_log_folder(real));
}

bool
check_may(const struct check *c, const char *path, const char *format, ...)
{
    char answer[16] = "";
    va_list ap;
    if (!c->o->fix)
        return false;
    if (is_in_use(path)) {
        check_say(path, "not changed: a running server uses this directory; stop it first, or fix a copy");
        return false;
    }
    va_start(ap, format);
    plain_printf(stdout, "%s: ", shown_name(path));
    plain_vprintf(stdout, format, ap);
    va_end(ap);
    if (c->o->yes) {
        puts(" (--yes)");
        return true;
    }
    fputs("? [y/N] ", stdout);
    fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) == NULL)
        putchar('\n');
    return answer[0] == 'y' || answer[0] == 'Y';
}

/* ---- cutting ------------------------------------------------------------------------------------------------------------ */

static bool
cut(const char *path, size_t to, char *error)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0 && ftruncate(fd, (off_t)to) == 0 && fsync(fd) == 0;
    if (!ok)
        snprintf(error, FILE_MAP_ERROR_MAX, "%.300s: cannot be truncated: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return ok;
}

/* Cuts the file at `whole`; what is cut off goes into a file of its own first. True: done. */
static bool
fix_tail(struct check *c, const char *path, const struct file_map *m, size_t whole)
{
    char kept[PATH_MAX], error[FILE_MAP_ERROR_MAX];
    snprintf(kept, sizeof kept, "%.*s.cut-at-%zu", PATH_MAX - 32, path, whole);
    if (!check_may(c, path, "truncate %zu bytes starting at offset %zu, and save them in %s", m->n - whole, whole, kept))
        return false;
    if (!file_create(kept, file_mode_after(AT_FDCWD, path), m->bytes + whole, m->n - whole, error) || !cut(path, whole, error)) {
        check_unreadable(c, error);
        return false;
    }
    check_say(path, "truncated at offset %zu: the file is now valid", whole);
    return true;
}

/* ---- append-only files ---------------------------------------------------------------------------------------------------- */

static void
on_progress(void *arg, size_t at)
{
    progress_at(arg, at, NULL);
}

/* Does the file go on where the one before it in the log ended? */
static void
check_order(struct check *c, const char *path, const struct aof_check *a)
{
    if (!a->annotated)
        return;
    if (c->have_head && memcmp(c->head.lineage, a->head.lineage, sizeof a->head.lineage) != 0)
        check_wrong(c, path, "belongs to another data set (lineage) than the files before it");
    if (c->have_head && a->head.first_ticket <= c->last_ticket)
        check_wrong(c, path, "begins with sequence number %llu, but the files before it end at %llu", (unsigned long long)a->head.first_ticket,
                    (unsigned long long)c->last_ticket);
    c->head = a->head;
    c->have_head = true;
    if (a->last_ticket > c->last_ticket)
        c->last_ticket = a->last_ticket;
}

static void
say_aof(const char *path, const struct aof_check *a, size_t n)
{
    char size[24];
    progress_bytes(size, (double)n);
    if (a->annotated)
        check_say(path, "append-only file with checksums, %s: %llu commands (%llu in MULTI), %llu groups, sequence numbers %llu to %llu", size,
                  (unsigned long long)a->commands, (unsigned long long)a->transactions, (unsigned long long)a->groups,
                  (unsigned long long)a->first_ticket, (unsigned long long)a->last_ticket);
    else
        check_say(path, "append-only file, %s: %llu commands (%llu transactions)", size, (unsigned long long)a->commands,
                  (unsigned long long)a->transactions);
    if (a->annotated && a->ungrouped > 0)
        check_say(path, "%llu commands at the end have no checksum: another server appended them",
                  (unsigned long long)a->ungrouped);
}

static void
say_saved(const char *path, const struct aof_check *a, size_t n)
{
    check_say(path, "valid up to offset %zu: %llu commands can be recovered%s%s; %zu bytes follow them", a->whole,
              (unsigned long long)a->commands, a->commands > 0 ? ", the last: " : "", a->last, n - a->whole);
}

static void
judge_aof(struct check *c, const char *path, const struct file_map *m, const struct aof_check *a, bool last)
{
    enum check_status before = c->status;
    bool torn = a->result == AOF_IN_TORN && last;
    check_wrong(c, path, "offset %llu: %s", (unsigned long long)a->error.offset, a->error.text);
    say_saved(path, a, m->n);
    if (torn)
        check_say(path, a->annotated ? "a torn tail: the end of the file was probably never synced to disk, as after a power failure"
                                     : "a torn tail: the writer stopped before finishing its last write");
    else if (a->result == AOF_IN_TORN)
        check_say(path, "the file is truncated and is not the last append-only file: the later files depend on the missing data");
    else
        check_say(path, "this is corruption, not an interrupted write: the data was once complete");
    if (!torn && c->o->fix && !c->o->lose_rest)
        check_say(path, "not changed: use --lose-rest to truncate here, which discards everything after this point");
    if ((torn || c->o->lose_rest) && fix_tail(c, path, m, a->whole))
        c->status = before;
}

/* Commands from the offset on. */
static void
check_aof(struct check *c, const char *path, const struct file_map *m, size_t from, bool last)
{
    struct aof_check a;
    struct progress p;
    progress_begin(&p, path, PROGRESS_BYTES, from, m->n, c->o->quiet);
    aof_check_run(&a, m->bytes, m->n, from, on_progress, &p);
    progress_end(&p);
    if (a.result == AOF_IN_NO_MEMORY) {
        check_unreadable(c, "out of memory for the arguments of a command");
        return;
    }
    say_aof(path, &a, m->n);
    check_order(c, path, &a);
    if (a.result != AOF_IN_END)
        judge_aof(c, path, m, &a, last);
    else if (shown_name(path) != path && from == 0 && a.commands == 0)
        check_wrong(c, path, "it has no data: check what has written it");
}

/* ---- the tool ------------------------------------------------------------------------------------------------------------- */

static void
check_mapped(struct check *c, const char *path, const struct file_map *m, bool last)
{
    size_t from = 0;
    if (aof_in_is_rdb(m->bytes, m->n) && !check_rdb(c, path, m, &from))
        return;
    if (from < m->n || from == 0)
        check_aof(c, path, m, from, last);
}

static void
check_unopened(struct check *c, const struct file_map *m, const char *error)
{
    if (!m->is_damaged) {
        check_unreadable(c, error);
        return;
    }
    plain_printf(stdout, "%s\n", error);
    if (c->status < CHECK_WRONG)
        c->status = CHECK_WRONG;
}

void
check_data(struct check *c, const char *path, bool last)
{
    struct file_map m;
    char error[FILE_MAP_ERROR_MAX];
    if (!file_map_open(&m, path, error)) {
        check_unopened(c, &m, error);
        return;
    }
    check_mapped(c, path, &m, last);
    file_map_close(&m);
}

/* JSON lines: each is read as import would read it. */
static void
check_json(struct check *c, const char *path)
{
    char error[SOURCE_ERROR_MAX];
    struct progress p;
    struct item item = { 0 };
    uint64_t read = 0, bad = 0;
    enum source_result result;
    struct source *s = source_open(path, false, error);
    if (s == NULL) {
        check_unreadable(c, error);
        return;
    }
    progress_begin(&p, path, s->unit, 0, s->total, c->o->quiet);
    while ((result = s->next(s, &item)) != SOURCE_END) {
        progress_at(&p, item.place, NULL);
        read += result == SOURCE_ITEM;
        if (result == SOURCE_SKIPPED && ++bad <= TOLD_MAX) {
            progress_end(&p);
            c->status = CHECK_WRONG;
            plain_printf(stdout, "%s\n", s->error);
        }
    }
    progress_end(&p);
    if (s->is_cut)
        c->status = CHECK_WRONG;
    if (s->note[0] != '\0')
        plain_printf(stdout, "%s\n", s->note);
    source_close(s);
    check_say(path, "JSON lines: %llu can be read, %llu cannot", (unsigned long long)read, (unsigned long long)bad);
}

static void
check_kind(struct check *c, const char *path, const struct file_map *m)
{
    switch (file_kind(path, m)) {
    case FILE_DATA:
        check_mapped(c, path, m, true);
        break;
    case FILE_MANIFEST:
        check_manifest(c, path, m);
        break;
    case FILE_JSON:
        check_json(c, path);
        break;
    case FILE_UNKNOWN:
        check_wrong(c, path, "%s", file_kind_unknown(m));
        break;
    }
}

/* A file; or a directory, which stands for its manifest. */
static enum check_status
check_file(const struct tool_options *o, const char *given)
{
    struct check c = { .o = o };
    struct file_map m = { 0 };
    char path[PATH_MAX], error[FILE_MAP_ERROR_MAX];
    bool named = file_named(path, given, error);
    if (file_manifest_stem(path) > 0 && access(path, F_OK) != 0) {
        check_manifest(&c, path, NULL);
    } else if (!named || !file_map_open(&m, path, error)) {
        check_unopened(&c, &m, error);
        return c.status;
    } else {
        check_kind(&c, path, &m);
        file_map_close(&m);
    }
    if (c.status == CHECK_WHOLE && c.foreign[0])
        check_say(path, "intact, but kv-stash cannot load all of it: rdb-skip-modules '%.*s' leaves the rest out", (int)strlen(c.foreign) - 2, c.foreign + 1);
    else if (c.status == CHECK_WHOLE)
        check_say(path, "whole");
    return c.status;
}

/* A pipe is copied to a temporary file first, and a repair of that would help nobody. */
static enum check_status
check_input(const struct tool_options *o)
{
    struct check c = { .o = o };
    char error[FILE_MAP_ERROR_MAX];
    const char *path = input_path = o->fix ? NULL : file_of_input(error);
    if (path != NULL)
        return check_file(o, path);
    check_unreadable(&c, o->fix ? "--fix cannot repair standard input: store it in a file first" : error);
    return c.status;
}

int
check_main(const struct tool_options *o, int count, char **paths)
{
    file_map_set_error_status(CHECK_UNREADABLE);
    enum check_status worst = o->server ? check_server(o) : CHECK_WHOLE;
    for (int i = 0; i < count; i++) {
        enum check_status status = strcmp(paths[i], "-") == 0 ? check_input(o) : check_file(o, paths[i]);
        worst = status > worst ? status : worst;
    }
    return (int)worst;
}
