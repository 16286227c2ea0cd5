/* kept_replaced.c - see kept_replaced.h. */
#include "lib/base/kept_replaced.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/kept.h"
#include "lib/base/kept_rule.h"
#include "lib/base/log/log.h"

#define LIST "kvstash.superseded"
#define LIST_BYTES 4096
#define SUPERSEDED_MAX 3u /* docs/replication.md and man/kvstash.8.in name this number */

struct snapshot {
    char name[NAME_MAX + 1];
    uint64_t bytes;
    enum kept_worth worth;
};

/* The snapshots that may be deleted, oldest first. */
struct candidates {
    struct kept_file present; /* deleting its second name would free nothing */
    const char *spared;
    enum kept_worth most;
    char list[LIST_BYTES]; /* with a line end before the first name */
    struct snapshot *at;
    size_t count;
    uint64_t bytes;
};

static uint64_t
free_bytes(int dir)
{
    struct statvfs disk;
    const bool knows = fstatvfs(dir, &disk) == 0 && disk.f_blocks > 0;
    return knows ? (uint64_t)disk.f_bavail * disk.f_frsize : UINT64_MAX;
}

/* ---- the list of superseded snapshots -------------------------------------------------------- */

static void
read_list(int dir, char list[LIST_BYTES])
{
    const int fd = openat(dir, LIST, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const ssize_t n = fd < 0 ? 0 : read(fd, list + 1, LIST_BYTES - 2);
    list[0] = '\n';
    list[n > 0 ? n + 1 : 1] = '\0';
    if (fd >= 0)
        close(fd);
}

static bool
is_listed(const char *list, const char *name)
{
    char line[NAME_MAX + 3];
    snprintf(line, sizeof line, "\n%s\n", name);
    return strstr(list, line) != NULL;
}

/* Notes the worth of `name`, and drops the lines of files that are gone. */
static void
update_list(int dir, const char *name, enum kept_worth worth)
{
    char list[LIST_BYTES], *rest = NULL;
    struct buf lines;
    buf_init(&lines);
    read_list(dir, list);
    for (char *line = strtok_r(list, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (strcmp(line, name) != 0 && kept_stat(dir, line).inode != 0)
            buf_printf(&lines, "%s\n", line);
    if (worth == KEPT_SUPERSEDED)
        buf_printf(&lines, "%s\n", name);
    unlinkat(dir, LIST, 0);
    if (buf_pending(&lines) > 0) {
        const int fd = openat(dir, LIST, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0 || !fd_write_all(fd, buf_head(&lines), buf_pending(&lines)))
            log_notice("cannot write " LIST ": %s; its snapshots stay until you delete them",
                strerror(errno));
        if (fd >= 0)
            close(fd);
    }
    buf_destroy(&lines);
}

/* ---- deleting -------------------------------------------------------------------------------- */

/* Without memory for it, a snapshot stays. */
static void
add_candidate(void *arg, int folder, const char *entry)
{
    struct candidates *c = arg;
    const struct kept_file f = kept_stat(folder, entry);
    const enum kept_worth worth = is_listed(c->list, entry) ? KEPT_SUPERSEDED : KEPT_LAST_COPY;
    if (f.bytes == 0 || worth > c->most || kept_is_same(&f, &c->present) ||
        strcmp(entry, c->spared) == 0)
        return;
    struct snapshot *more = reallocarray(c->at, c->count + 1, sizeof *more);
    if (!more)
        return;
    c->at = more;
    more[c->count] = (struct snapshot){.bytes = f.bytes, .worth = worth};
    snprintf(more[c->count++].name, sizeof more->name, "%s", entry);
    c->bytes += f.bytes;
}

static int
compare_snapshot_names(const void *a, const void *b)
{
    return strcmp(((const struct snapshot *)a)->name, ((const struct snapshot *)b)->name);
}

/* The caller frees c->at. */
static void
find_candidates(struct candidates *c, int dir, const char *file)
{
    c->present = kept_stat(dir, file);
    read_list(dir, c->list);
    kept_each(dir, file, KEPT_REPLACED, add_candidate, c);
    if (c->count > 0)
        qsort(c->at, c->count, sizeof *c->at, compare_snapshot_names);
}

static bool
delete_snapshot(int dir, const char *name, enum kept_fate fate, const char *purpose)
{
    if (unlinkat(dir, name, 0) != 0) {
        log_warning("%s cannot be deleted: %s", name, strerror(errno));
        return false;
    }
    if (fate == KEPT_NO_ROOM)
        log_warning("%s is deleted: the disk has no room for %s", name, purpose);
    else
        log_warning("%s is deleted: its primary had all but its last writes, and the server keeps "
                    "only %u such snapshots",
            name, SUPERSEDED_MAX);
    return true;
}

/* True: it has deleted something. */
static bool
prune_snapshots(int dir, const struct candidates *c, size_t max_superseded, uint64_t lacking_bytes,
    const char *purpose)
{
    const struct kept_limits limits = {
        .max_superseded = max_superseded, .max_bytes = UINT64_MAX, .lacking_bytes = lacking_bytes};
    struct kept_copy *copy = calloc(c->count + 1, sizeof *copy);
    bool has_deleted = false;
    if (!copy)
        return false;
    for (size_t i = 0; i < c->count; i++)
        copy[i] = (struct kept_copy){.bytes = c->at[i].bytes,
            .worth = c->at[i].worth == KEPT_LAST_COPY ? c->at[i].bytes : 0,
            .until_s = INT64_MAX};
    kept_rule_decide(copy, c->count, &limits);
    for (size_t i = 0; i < c->count; i++)
        if (copy[i].fate != KEPT_STAYS)
            has_deleted |= delete_snapshot(dir, c->at[i].name, copy[i].fate, purpose);
    free(copy);
    return has_deleted;
}

bool
kept_replaced_make_room(
    int dir, const char *file, enum kept_worth most, uint64_t bytes, const char *purpose)
{
    struct candidates c = {.spared = "", .most = most};
    find_candidates(&c, dir, file);
    const bool is_in_vain = bytes > c.bytes && bytes - c.bytes > free_bytes(dir);
    /* `bytes` is an estimate, so it deletes only one snapshot before the caller tries again */
    const bool has_deleted = !is_in_vain && prune_snapshots(dir, &c, SIZE_MAX, 1, purpose);
    free(c.at);
    return has_deleted;
}

/* ---- keeping --------------------------------------------------------------------------------- */

static void
prune_superseded(int dir, const char *file, const char *newest, enum kept_worth worth)
{
    struct candidates c = {.spared = newest, .most = KEPT_SUPERSEDED};
    const uint64_t wanted = kept_stat(dir, newest).bytes, available = free_bytes(dir);
    find_candidates(&c, dir, file);
    prune_snapshots(dir, &c, SUPERSEDED_MAX - (worth == KEPT_SUPERSEDED),
        wanted > available ? wanted - available : 0, "the next snapshot");
    free(c.at);
}

bool
kept_replaced_add(int dir, const char *file, enum kept_worth worth)
{
    char kept[NAME_MAX + 1];
    kept_name_as(dir, file, KEPT_REPLACED, kept, sizeof kept);
    errno = kept_stat(dir, file).bytes == 0 ? ENOENT : ENAMETOOLONG;
    if (!kept[0])
        return false;
    /* If no new snapshot could be saved, the last one may be kept already, as a last copy. */
    if (kept_stat(dir, kept).inode != 0)
        worth = KEPT_LAST_COPY;
    update_list(dir, kept, worth);
    if (!kept_make(dir, file, kept))
        return false;
    log_warning("this server may have writes that the new primary lacks: its data are kept as %s "
                "in its directory. Start another server with --restore-from that file to read "
                "them. The file stays until %s the disk is full; move it away to keep it longer",
        kept, worth == KEPT_SUPERSEDED ? "newer ones replace it or" : "you delete it or");
    prune_superseded(dir, file, kept, worth);
    return true;
}

bool
kept_replaced_add_for_good(int dir, const char *file)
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

struct kept_replaced_usage
kept_replaced_measure(int dir, const char *file)
{
    struct kept_usage all = {0};
    kept_measure(dir, file, KEPT_REPLACED, &all);
    return (struct kept_replaced_usage){all.count, all.bytes, free_bytes(dir)};
}
