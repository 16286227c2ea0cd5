/* kept.c - second names for files that would be lost (see kept.h).
 *
 * A hard link costs nothing and leaves the first name where it is: who takes back what made the
 * start pass the file over finds it in its place. The name comes from the file's own time, so that
 * a server that is started again and again keeps a file once.
 */
#include "lib/base/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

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

void
kept_name(int dir, const char *name, char *kept, size_t room)
{
    const struct kept_file f = kept_look(dir, name);
    const time_t seconds = (time_t)(f.changed_ns / 1000000000);
    char when[32];
    struct tm tm;
    kept[0] = '\0';
    if (f.bytes == 0)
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
