/* aof_logs.c - see aof_logs.h. */
#include "lib/format/aof_logs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/kept.h"
#include "lib/format/aof_group.h"
#include "lib/format/aof_replaced.h"

#define MANIFEST_END ".manifest"

/* The search goes from the newest log to the oldest, so that the newest sets the lineage. */
struct log_search {
    struct aof_logs *logs;
    const char *name; /* of the manifest in each directory */
    char prefix[AOF_NAME_MAX + 1];
    bool has_lineage;
    struct aof_head head;
};

static bool
prepend_manifest(struct aof_logs *logs, const char *dir, const char *name)
{
    char **more = reallocarray(logs->manifest, logs->count + 1, sizeof *more);
    char *path;
    if (more)
        logs->manifest = more;
    if (!more || asprintf(&path, "%s/%s", dir, name) < 0)
        return false;
    memmove(more + 1, more, logs->count++ * sizeof *more);
    more[0] = path;
    return true;
}

/* A log that Redis has written has no lineage, and may be any server's. */
static bool
is_of_same_server(struct log_search *s, int dir, const struct aof_manifest *m)
{
    char text[AOF_HEAD_LINE];
    struct aof_line line;
    const struct aof_file *last = aof_manifest_last_increment(m);
    int fd = last ? openat(dir, last->name, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
    if (fd < 0)
        return true;
    ssize_t n = read(fd, text, sizeof text);
    close(fd);
    aof_line_read(&line, text, n < 0 ? 0 : (size_t)n, NULL);
    if (line.kind != AOF_LINE_HEAD)
        return true;
    if (!s->has_lineage)
        s->head = line.head;
    s->has_lineage = true;
    return memcmp(s->head.lineage, line.head.lineage, AOF_LINEAGE_BYTES) == 0;
}

static bool
add_replaced(struct log_search *s, const char *path, int dir, const struct aof_manifest *m)
{
    char name[AOF_NAME_MAX + 1];
    for (size_t i = m->files; i-- > 0;) {
        const struct aof_file *f = &m->file[i];
        bool ends_log = f->type == AOF_FILE_HISTORY && aof_replaced_is_increment(f, s->prefix) &&
            aof_replaced_name(name, s->prefix, f->sequence) && faccessat(dir, name, F_OK, 0) == 0;
        if (ends_log && !prepend_manifest(s->logs, path, name))
            return false;
    }
    return true;
}

/* It also lists a manifest that cannot be read, so that the caller's reader reports why. */
static bool
add_directory(struct log_search *s, const char *path)
{
    struct aof_log log;
    bool ok = true;
    int dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return true;
    int error = aof_replaced_read(&log, dir, s->name);
    if (error != ENOENT && is_of_same_server(s, dir, &log.files))
        ok = prepend_manifest(s->logs, path, s->name) && add_replaced(s, path, dir, &log.files);
    aof_manifest_destroy(&log.files);
    close(dir);
    return ok;
}

static bool
add_kept_directories(struct log_search *s, const char *dir)
{
    char parent[PATH_MAX], path[PATH_MAX + NAME_MAX + 1];
    struct dirent **entries;
    const char *slash = strrchr(dir, '/'), *own = slash ? slash + 1 : dir;
    bool ok = true;
    snprintf(parent, sizeof parent, "%.*s", (int)(own - dir), dir);
    int count = scandir(slash ? parent : ".", &entries, NULL, versionsort);
    if (count < 0)
        return errno != ENOMEM;
    while (count-- > 0) {
        const char *name = entries[count]->d_name;
        snprintf(path, sizeof path, "%s%s", parent, name);
        if (kept_is_name(name, own, KEPT_LOG))
            ok = ok && add_directory(s, path);
        free(entries[count]);
    }
    free(entries);
    return ok;
}

bool
aof_logs_find(struct aof_logs *logs, const char *manifest)
{
    char dir[PATH_MAX] = ".";
    const char *slash = strrchr(manifest, '/');
    struct log_search s = {.logs = logs, .name = slash ? slash + 1 : manifest};
    size_t n = strlen(s.name);
    *logs = (struct aof_logs){0};
    while (slash && slash > manifest && slash[-1] == '/')
        slash--;
    if (slash)
        snprintf(dir, sizeof dir, "%.*s", (int)(slash - manifest), manifest);
    if (n > strlen(MANIFEST_END))
        snprintf(s.prefix, sizeof s.prefix, "%.*s", (int)(n - strlen(MANIFEST_END)), s.name);
    return add_directory(&s, dir) && add_kept_directories(&s, dir);
}

void
aof_logs_destroy(struct aof_logs *logs)
{
    for (size_t i = 0; i < logs->count; i++)
        free(logs->manifest[i]);
    free(logs->manifest);
    *logs = (struct aof_logs){0};
}
