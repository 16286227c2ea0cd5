/* kept.c - names for kept data (see kept.h).
 *
 * A hard link costs nothing and leaves the first name where it is: an operator who undoes the
 * change that made the start ignore the file finds it in its place. The name comes from the file's
 * own time. A file that has such a name gets no further one, however often a server starts.
 */
#include "lib/base/kept.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "lib/base/xassert.h"

#define NAMES_MAX 100 /* of files that were written in the same second */
#define INFIX ".kept-"

static const char *
suffix_of(enum kept_kind kind)
{
    return kind == KEPT_REPLACED ? ".replaced" : "";
}

static const char *
last_part(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

struct kept_file
kept_stat(int dir, const char *name)
{
    struct stat st;
    if (fstatat(dir, name, &st, 0) != 0 || !S_ISREG(st.st_mode))
        return (struct kept_file){0};
    return (struct kept_file){.device = st.st_dev,
        .inode = st.st_ino,
        .bytes = (uint64_t)st.st_size,
        .changed_ns = st.st_mtim.tv_sec * 1000000000LL + st.st_mtim.tv_nsec};
}

bool
kept_is_same(const struct kept_file *a, const struct kept_file *b)
{
    return a->device == b->device && a->inode == b->inode && a->bytes == b->bytes &&
        a->changed_ns == b->changed_ns;
}

/* ---- names ----------------------------------------------------------------------------------- */

/* The nth name for this time, from 1 on. False: it is too long. */
static bool
format_name(const char *name, enum kept_kind kind, int64_t time_s, int n, char *kept, size_t room)
{
    const time_t seconds = (time_t)time_s;
    char when[32], more[16] = "";
    struct tm tm;
    if (kind == KEPT_LOG)
        snprintf(when, sizeof when, "%" PRId64, time_s + n - 1);
    else
        strftime(when, sizeof when, "%Y%m%d-%H%M%S", gmtime_r(&seconds, &tm));
    if (kind != KEPT_LOG && n > 1)
        snprintf(more, sizeof more, "-%d", n);
    return snprintf(kept, room, "%s" INFIX "%s%s%s", name, when, more, suffix_of(kind)) < (int)room;
}

bool
kept_new_name(int dir, const char *name, enum kept_kind kind, int64_t time_s, const char *taken,
    char *kept, size_t room)
{
    struct stat st;
    xassert(kind != KEPT_LOST);
    for (int n = 1; n <= NAMES_MAX && format_name(name, kind, time_s, n, kept, room); n++)
        if (fstatat(dir, kept, &st, AT_SYMLINK_NOFOLLOW) != 0 &&
            !(taken && strcmp(kept, taken) == 0))
            return true;
    return false;
}

struct second_name {
    struct kept_file of;
    char entry[NAME_MAX + 1]; /* "": none was found */
};

static void
note_second_name(void *arg, int folder, const char *entry)
{
    struct second_name *s = arg;
    const struct kept_file there = kept_stat(folder, entry);
    if (kept_is_same(&there, &s->of))
        snprintf(s->entry, sizeof s->entry, "%s", entry);
}

/* The file's time may have changed since it got a second name, so this checks all names. */
void
kept_name_as(int dir, const char *name, enum kept_kind kind, char *kept, size_t room)
{
    struct second_name s = {.of = kept_stat(dir, name)};
    const int folder_len = (int)(last_part(name) - name);
    kept[0] = '\0';
    if (s.of.bytes == 0)
        return;
    if (!kept_each(dir, name, kind, note_second_name, &s))
        log_notice("cannot look for a second name of %s: %s", name, strerror(errno));
    const bool has_name = s.entry[0]
        ? snprintf(kept, room, "%.*s%s", folder_len, name, s.entry) < (int)room
        : kept_new_name(dir, name, kind, s.of.changed_ns / 1000000000, NULL, kept, room);
    if (!has_name)
        kept[0] = '\0';
}

void
kept_name(int dir, const char *name, char *kept, size_t room)
{
    kept_name_as(dir, name, KEPT_FILE, kept, room);
}

void
kept_lost_path(const char *dir, uint64_t token, char *path, size_t room)
{
    snprintf(path, room, "%s/lost-%" PRIu64 ".aof", dir, token);
}

bool
kept_is_name(const char *entry, const char *name, enum kept_kind kind)
{
    const size_t n = strlen(name);
    int end = 0;
    if (kind == KEPT_LOST)
        return fnmatch("lost-[0-9]*.aof", entry, 0) == 0;
    if (strncmp(entry, name, n) != 0)
        return false;
    sscanf(entry + n, INFIX "%*[-0-9]%n", &end);
    return end > 0 && strcmp(entry + n + end, suffix_of(kind)) == 0;
}

bool
kept_make(int dir, const char *name, const char *kept)
{
    const struct kept_file f = kept_stat(dir, name), there = kept_stat(dir, kept);
    if (kept_is_same(&there, &f) || linkat(dir, name, dir, kept, AT_SYMLINK_FOLLOW) == 0)
        return true;
    if (errno == EROFS || errno == ENOSPC || errno == EEXIST)
        return false;
    return renameat(dir, name, dir, kept) == 0;
}

/* ---- listing kept files ---------------------------------------------------------------------- */

/* NULL with errno. */
static DIR *
open_entries(int dir, const char *path)
{
    const int fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *entries = fd < 0 ? NULL : fdopendir(fd);
    if (!entries && fd >= 0)
        close(fd);
    return entries;
}

bool
kept_each(int dir, const char *name, enum kept_kind kind, kept_visit_fn *visit, void *arg)
{
    char folder[PATH_MAX];
    const char *own = last_part(name);
    snprintf(folder, sizeof folder, "%.*s.", (int)(own - name), name);
    DIR *entries = open_entries(dir, folder);
    if (!entries)
        return false;
    for (const struct dirent *e; (e = readdir(entries)) != NULL;)
        if (kept_is_name(e->d_name, own, kind))
            visit(arg, dirfd(entries), e->d_name);
    closedir(entries);
    return true;
}

static void
measure_file(void *arg, int folder, const char *entry)
{
    struct kept_usage *usage = arg;
    usage->count++;
    usage->bytes += kept_stat(folder, entry).bytes;
}

/* A link in it takes no room. */
static void
measure_log(void *arg, int folder, const char *entry)
{
    struct kept_usage *usage = arg;
    struct stat st;
    DIR *files = open_entries(folder, entry);
    if (!files)
        return;
    usage->count++;
    for (const struct dirent *e; (e = readdir(files)) != NULL;)
        if (fstatat(dirfd(files), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode))
            usage->bytes += (uint64_t)st.st_size;
    closedir(files);
}

bool
kept_measure(int dir, const char *name, enum kept_kind kind, struct kept_usage *usage)
{
    return kept_each(dir, name, kind, kind == KEPT_LOG ? measure_log : measure_file, usage);
}
