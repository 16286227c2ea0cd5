/* aof_end.c - the end of an increment that another process wrote (see aof_end.h).
 *
 * A group's line can be found from anywhere, so the search starts at the end of the file, and its
 * cost depends only on how much was not synced.
 */
#include "persist/aof_end.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "lib/base/mapped_file.h"

#define WINDOW_BYTES (64u << 10) /* searched first; then eight times as much, and so on */
#define PIECE_BYTES (16u << 10)
#define FOLIO_BYTES (2u << 20) /* the cache drops only whole folios, and none is larger */

/* An open increment. */
struct increment {
    struct aof_dir *dir;
    const char *name;
    int fd;
    struct mapped_file map;
    struct aof_head head;
};

/* The end of a group, or of the head line. */
struct boundary {
    uint64_t offset;
    uint64_t last;    /* ticket */
    uint64_t durable; /* as the group's line says */
};

static int
increment_fail(const struct increment *f, const char *what)
{
    return aof_dir_fail_file(f->dir, what, f->name);
}

static int
fail_missing_data(struct aof_dir *d)
{
    snprintf(d->why, sizeof d->why, "the append-only file is missing data that were written to it");
    d->spoiled = true;
    return ENODATA;
}

static int
increment_map(struct increment *f)
{
    struct stat st;
    if (fstat(f->fd, &st) != 0)
        return increment_fail(f, "stat");
    return mapped_file_open(&f->map, f->fd, (size_t)st.st_size) ? 0 : increment_fail(f, "map");
}

/* A page that the disk cannot deliver has read as zeros, so nothing found in the file counts. */
static int
check_reads(const struct increment *f)
{
    if (mapped_file_is_whole(&f->map))
        return 0;
    snprintf(f->dir->why, sizeof f->dir->why, "%.200s: " MAPPED_FILE_ERROR_FORMAT, f->name,
        f->map.readable);
    f->dir->spoiled = true;
    return ENODATA;
}

/* Returns the error of a read, or else `error`. */
static int
increment_unmap(struct increment *f, int error)
{
    const int unread = check_reads(f);
    mapped_file_close(&f->map);
    return unread ? unread : error;
}

static int
increment_sync(const struct increment *f)
{
    f->dir->spoiled = fdatasync(f->fd) != 0;
    return f->dir->spoiled ? increment_fail(f, "sync") : 0;
}

/* False: no kv-stash wrote the file. */
static bool
read_head(struct increment *f)
{
    struct aof_line line = {.kind = AOF_LINE_NONE};
    if (f->map.n > 0)
        aof_line_read(&line, f->map.bytes, f->map.n, NULL);
    f->head = line.head;
    return line.kind == AOF_LINE_HEAD;
}

/* ---- groups ----------------------------------------------------------------------------------- */

/* The last group that ends within `n` bytes and has no ticket above `ticket`. A mark is written
 * after the sync that it reports, so it counts only if every group does. */
static struct boundary
last_group(const struct increment *f, uint64_t n, uint64_t ticket)
{
    struct boundary b = {.offset = AOF_HEAD_LINE, .last = f->head.first_ticket - 1};
    struct aof_group g;
    uint64_t from = n;
    for (uint64_t window = WINDOW_BYTES; from > 0 && b.offset == AOF_HEAD_LINE; window *= 8) {
        from = n > window ? n - window : 0;
        for (uint64_t at = from; at < n;) {
            at += aof_group_find(f->map.bytes + at, n - at, &f->head, &g);
            if (at == n || g.last > ticket || g.bytes > n - at - AOF_GROUP_LINE)
                break;
            at += AOF_GROUP_LINE + g.bytes;
            if (g.bytes > 0 || ticket == UINT64_MAX)
                b = (struct boundary){.offset = at, .last = g.last, .durable = g.durable};
        }
    }
    return b;
}

/* Follows whole groups from a boundary on, to the end of the last one. */
static struct boundary
follow_groups(const struct increment *f, struct boundary b)
{
    struct aof_line line;
    while (b.offset < f->map.n) {
        aof_line_read(&line, f->map.bytes + b.offset, f->map.n - b.offset, &f->head);
        const struct aof_group *g = &line.group;
        const uint64_t at = b.offset + line.bytes;
        if (line.kind != AOF_LINE_GROUP || g->first <= b.last || g->bytes > f->map.n - at)
            break;
        const struct iovec commands = {(char *)(uintptr_t)(f->map.bytes + at), g->bytes};
        if (aof_group_hash(&commands, 1) != g->hash)
            break;
        b = (struct boundary){.offset = at + g->bytes, .last = g->last, .durable = g->durable};
    }
    return b;
}

/* ---- writing again ---------------------------------------------------------------------------- */

static int
write_again(const struct increment *f, uint64_t from, uint64_t end)
{
    char piece[PIECE_BYTES];
    while (from < end) {
        errno = EIO; /* for a file that has become shorter */
        size_t wanted = end - from < sizeof piece ? end - from : sizeof piece;
        ssize_t n = pread(f->fd, piece, wanted, (off_t)from);
        if (n <= 0)
            return increment_fail(f, "read");
        n = pwrite(f->fd, piece, (size_t)n, (off_t)from);
        if (n <= 0)
            return increment_fail(f, "write");
        from += (uint64_t)n;
    }
    return 0;
}

/* Maps what the disk has from this offset on. Some file systems report success for a second write
 * of a lost page, and still return zeros for it later. */
static int
map_from_disk(struct increment *f, uint64_t from)
{
    from -= from % FOLIO_BYTES;
    const int error = increment_unmap(f, 0);
    posix_fadvise(f->fd, (off_t)from, 0, POSIX_FADV_DONTNEED);
    return error ? error : increment_map(f);
}

/* Makes sure that the disk has the groups between `synced` and `end`. */
static int
secure_groups(struct increment *f, struct boundary synced, uint64_t end, uint64_t most_bytes)
{
    const uint64_t from = end - synced.offset > most_bytes ? end - most_bytes : synced.offset;
    int error = write_again(f, from, end);
    if (error == 0)
        error = increment_sync(f);
    if (error || from == end)
        return error;
    error = map_from_disk(f, from);
    if (error == 0 && follow_groups(f, synced).offset != end)
        return fail_missing_data(f->dir);
    return error;
}

/* ---- after another persister of this region --------------------------------------------------- */

static int
resume_increment(struct increment *f, const struct persist_place_sh *place, uint64_t synced_ticket,
    struct aof_tail *tail)
{
    /* the predecessor may have died when it had named a further increment */
    const bool is_place = (uint64_t)tail->sequence == place->increment;
    const uint64_t written = is_place ? place->offset : AOF_HEAD_LINE;
    if (!read_head(f) || written > f->map.n)
        return fail_missing_data(f->dir);
    const struct boundary synced = last_group(f, written, synced_ticket);
    const struct boundary end = follow_groups(f, synced);
    if (end.offset < written || !mapped_file_is_whole(&f->map))
        return fail_missing_data(f->dir);
    if (f->map.n > end.offset) {
        log_notice("%s: truncating %lu bytes after the last complete group of commands", f->name,
            (unsigned long)(f->map.n - end.offset));
        if (ftruncate(f->fd, (off_t)end.offset) != 0)
            return increment_fail(f, "cut");
    }
    tail->head = f->head;
    tail->offset = end.offset;
    tail->filed = end.last;
    tail->last = is_place && place->ticket > end.last ? place->ticket : end.last;
    return secure_groups(f, synced, end.offset, UINT64_MAX);
}

int
aof_end_resume(
    struct aof_dir *d, const struct persist_place_sh *place, uint64_t synced, struct aof_tail *tail)
{
    const struct aof_file *last = aof_manifest_last_increment(&d->manifest);
    if (!last || (uint64_t)last->sequence < place->increment)
        return fail_missing_data(d);
    struct increment f = {.dir = d, .name = last->name};
    f.fd = openat(d->fd, f.name, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    *tail = (struct aof_tail){.sequence = last->sequence, .fd = f.fd};
    if (f.fd < 0)
        return errno == ENOENT ? fail_missing_data(d) : increment_fail(&f, "open");
    file_mode_limit(f.fd, FILE_MODE); /* another program may have made it, and it gets new data */
    int error = increment_map(&f);
    if (error == 0)
        error = resume_increment(&f, place, synced, tail);
    error = increment_unmap(&f, error);
    if (error == 0 && !fd_sync_names(d->fd)) /* the predecessor may have died before this */
        error = increment_fail(&f, "sync the directory of");
    if (error) {
        close(f.fd);
        tail->fd = -1;
    }
    return error;
}

/* ---- after a load ----------------------------------------------------------------------------- */

/* If another program wrote the file, we cannot know how much of it was synced. */
static int
secure_increment(struct increment *f, uint64_t most_bytes)
{
    if (!read_head(f))
        return increment_sync(f);
    const struct boundary end = last_group(f, f->map.n, UINT64_MAX);
    if (end.offset < f->map.n && f->map.bytes[end.offset] != '\0')
        return increment_sync(f);
    return secure_groups(f, last_group(f, end.offset, end.durable), f->map.n, most_bytes);
}

int
aof_end_secure(struct aof_dir *d, uint64_t most_bytes)
{
    const struct aof_file *last = aof_manifest_last_increment(&d->manifest);
    if (!last)
        return 0;
    struct increment f = {.dir = d, .name = last->name};
    f.fd = openat(d->fd, f.name, O_RDWR | O_CLOEXEC);
    if (f.fd < 0 && (errno == EACCES || errno == EPERM)) { /* such as a backup's read-only file */
        f.fd = openat(d->fd, f.name, O_RDONLY | O_CLOEXEC);
        most_bytes = 0;
    }
    if (f.fd < 0)
        return errno == ENOENT ? fail_missing_data(d) : increment_fail(&f, "open");
    int error = increment_map(&f);
    if (error == 0)
        error = secure_increment(&f, most_bytes);
    error = increment_unmap(&f, error);
    close(f.fd);
    return error;
}
