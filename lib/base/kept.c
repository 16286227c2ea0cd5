/* kept.c - second names for files that would be lost (see kept.h).
 *
 * A hard link costs nothing and leaves the first name where it is: who takes back what made the
 * start pass the file over finds it in its place. The name comes from the file's own time. A file
 * that has such a name gets no further one, however often a server starts.
 */
#include "lib/base/kept.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/log/log.h"

#define NAMES_MAX 100 /* of files that were written in the same second */

struct kept_file
kept_look(int dir, const char *name)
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

/* Finds a second name that the file has already. Its time may have changed since it got that. */
static bool
find_kept(int dir, const char *name, const struct kept_file *f, char *kept, size_t room)
{
    char folder[PATH_MAX];
    const char *slash = strrchr(name, '/'), *own = slash ? slash + 1 : name;
    size_t n = strlen(own);
    bool found = false;
    snprintf(folder, sizeof folder, "%.*s.", (int)(own - name), name);
    int fd = openat(dir, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *entries = fd < 0 ? NULL : fdopendir(fd);
    if (!entries)
        log_notice("cannot look for a second name of %s: %s", name, strerror(errno));
    for (const struct dirent *e; entries && !found && (e = readdir(entries)) != NULL;) {
        int end = 0;
        if (strncmp(e->d_name, own, n) == 0)
            sscanf(e->d_name + n, ".kept-%*[-0-9]%n", &end);
        if (end == 0 || e->d_name[n + (size_t)end] != '\0')
            continue;
        const struct kept_file there = kept_look(fd, e->d_name);
        found = kept_is_same(&there, f) &&
            snprintf(kept, room, "%s%s", name, e->d_name + n) < (int)room;
    }
    if (entries)
        closedir(entries);
    else if (fd >= 0)
        close(fd);
    return found;
}

void
kept_name(int dir, const char *name, char *kept, size_t room)
{
    const struct kept_file f = kept_look(dir, name);
    const time_t seconds = (time_t)(f.changed_ns / 1000000000);
    char when[32];
    struct tm tm;
    kept[0] = '\0';
    if (f.bytes == 0 || find_kept(dir, name, &f, kept, room))
        return;
    strftime(when, sizeof when, "%Y%m%d-%H%M%S", gmtime_r(&seconds, &tm));
    for (int i = 1; i <= NAMES_MAX; i++) {
        char more[16] = "";
        if (i > 1)
            snprintf(more, sizeof more, "-%d", i);
        if (snprintf(kept, room, "%s.kept-%s%s", name, when, more) >= (int)room)
            break;
        const struct kept_file there = kept_look(dir, kept);
        if (there.inode == 0 || kept_is_same(&there, &f))
            return;
    }
    kept[0] = '\0';
}

bool
kept_make(int dir, const char *name, const char *kept)
{
    const struct kept_file f = kept_look(dir, name), there = kept_look(dir, kept);
    if (kept_is_same(&there, &f) || linkat(dir, name, dir, kept, AT_SYMLINK_FOLLOW) == 0)
        return true;
    if (errno == EROFS || errno == ENOSPC || errno == EEXIST)
        return false;
    return renameat(dir, name, dir, kept) == 0;
}
