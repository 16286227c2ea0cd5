/* replaced.c - see replaced.h. */
#include "persist/replaced.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/kept.h"
#include "lib/base/log/log.h"

#define SUFFIX ".replaced"
#define NAMES_MAX 100u /* of files that were written in the same second */
#define FILES_MAX 3u   /* docs/replication.md and man/kvstash.8.in name this number */

struct older {
    unsigned count;
    uint64_t bytes;
    char oldest[NAME_MAX + 1], second[NAME_MAX + 1];
};

static bool
is_replaced(const char *name, const char *file)
{
    size_t n = strlen(file);
    int end = 0;
    if (strncmp(name, file, n) != 0)
        return false;
    sscanf(name + n, ".kept-%*[-0-9]" SUFFIX "%n", &end);
    return end > 0 && name[n + (size_t)end] == '\0';
}

/* All but `newest`, which is left out by its name because the clock may have been set back. */
static struct older
find_older(int dir, const char *file, const char *newest)
{
    struct older found = {0};
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *entries = fd < 0 ? NULL : fdopendir(fd);
    if (!entries) {
        if (fd >= 0)
            close(fd);
        return found;
    }
    for (const struct dirent *e; (e = readdir(entries)) != NULL;) {
        if (!is_replaced(e->d_name, file) || strcmp(e->d_name, newest) == 0)
            continue;
        found.bytes += kept_look(dir, e->d_name).bytes;
        if (found.count++ == 0 || strcmp(e->d_name, found.oldest) < 0) {
            memcpy(found.second, found.oldest, sizeof found.second);
            snprintf(found.oldest, sizeof found.oldest, "%s", e->d_name);
        } else if (!found.second[0] || strcmp(e->d_name, found.second) < 0) {
            snprintf(found.second, sizeof found.second, "%s", e->d_name);
        }
    }
    closedir(entries);
    return found;
}

static bool
delete_file(int dir, const char *name, const char *why)
{
    if (!name[0])
        return false;
    if (unlinkat(dir, name, 0) != 0) {
        log_warning("%s cannot be deleted: %s", name, strerror(errno));
        return false;
    }
    log_warning("%s is deleted: %s", name, why);
    return true;
}

static uint64_t
free_bytes(int dir)
{
    struct statvfs disk;
    const bool knows = fstatvfs(dir, &disk) == 0 && disk.f_blocks > 0;
    return knows ? (uint64_t)disk.f_bavail * disk.f_frsize : UINT64_MAX;
}

/* A primary that comes back empty again and again must not push out the file with the real data. */
static const char *
find_surplus(int dir, const struct older *older, uint64_t newest_bytes)
{
    const bool is_most = 2 * kept_look(dir, older->oldest).bytes > older->bytes + newest_bytes;
    return is_most ? older->second : older->oldest;
}

static void
prune(int dir, const char *file, const char *newest)
{
    const uint64_t bytes = kept_look(dir, newest).bytes;
    for (bool goes_on = true; goes_on;) {
        const struct older older = find_older(dir, file, newest);
        if (older.count >= FILES_MAX)
            goes_on = delete_file(dir, find_surplus(dir, &older, bytes),
                "the server keeps only a few snapshots of replaced data");
        else
            goes_on = free_bytes(dir) < bytes &&
                delete_file(dir, older.oldest, "the disk has no room for the next snapshot");
    }
}

/* False with errno: there is no such file, or its name is too long. */
static bool
find_name(int dir, const char *file, char kept[NAME_MAX + 1])
{
    char stem[NAME_MAX + 1 - sizeof "-100" SUFFIX];
    const struct kept_file own = kept_look(dir, file);
    kept_name(dir, file, stem, sizeof stem);
    snprintf(kept, NAME_MAX + 1, "%s" SUFFIX, stem);
    for (unsigned i = 2; i <= NAMES_MAX; i++) {
        const struct kept_file there = kept_look(dir, kept);
        if (there.inode == 0 || kept_is_same(&there, &own))
            break;
        snprintf(kept, NAME_MAX + 1, "%s-%u" SUFFIX, stem, i);
    }
    errno = own.bytes == 0 ? ENOENT : ENAMETOOLONG;
    return stem[0] != '\0';
}

bool
replaced_keep(int dir, const char *file)
{
    char kept[NAME_MAX + 1];
    if (!find_name(dir, file, kept) || !kept_make(dir, file, kept))
        return false;
    log_warning(
        "this server may have writes that the new primary lacks: its data are kept as %s in its "
        "directory. Start another server with --restore-from that file to read them. The file "
        "stays until there are %u newer ones or the disk is full; move it away to keep it longer",
        kept, FILES_MAX);
    prune(dir, file, kept);
    return true;
}

bool
replaced_keep_for_good(int dir, const char *file)
{
    char kept[NAME_MAX + 1];
    kept_name(dir, file, kept, sizeof kept);
    errno = ENAMETOOLONG;
    if (!kept[0] || !kept_make(dir, file, kept))
        return false;
    log_warning("the group's data replace those that this server had before it joined. They are "
                "kept as %s in its directory until you delete that file; `kvstash-cli import` "
                "adds them to the group",
        kept);
    return true;
}

bool
replaced_make_room(int dir, const char *file, uint64_t bytes, const char *purpose)
{
    const struct older older = find_older(dir, file, "");
    if (bytes > older.bytes && bytes - older.bytes > free_bytes(dir))
        return false;
    char why[128];
    snprintf(why, sizeof why, "the disk has no room for %s", purpose);
    /* Deleting the second name of the present snapshot would free nothing. */
    const struct kept_file own = kept_look(dir, file), oldest = kept_look(dir, older.oldest);
    return delete_file(dir, kept_is_same(&own, &oldest) ? older.second : older.oldest, why);
}

struct replaced_usage
replaced_measure(int dir, const char *file)
{
    const struct older all = find_older(dir, file, "");
    return (struct replaced_usage){all.count, all.bytes, free_bytes(dir)};
}
