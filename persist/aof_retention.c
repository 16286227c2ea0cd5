/* aof_retention.c - see aof_retention.h. */
#include "persist/aof_retention.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/kept_rule.h"
#include "lib/base/log/log.h"
#include "lib/format/aof_replaced.h"
#include "persist/aof_dir.h"

#define AFTER_FLUSH_S 3600
#define MARGIN_BYTES_MAX (1ull << 30) /* a tenth of the disk stays free, but no more than this */

struct replaced {
    struct aof_log log;
    char name[AOF_NAME_MAX + 1]; /* of its manifest */
};

struct all_replaced {
    struct replaced *log;   /* oldest first */
    struct kept_copy *copy; /* likewise; one with a flush has the worth 1 */
    size_t count;
};

static int64_t
later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* ---- flushes --------------------------------------------------------------------------------- */

void
aof_retention_note_flush(const struct aof_dir *d, int64_t sequence)
{
    char name[AOF_NAME_MAX + 1];
    if (!aof_replaced_name_flushed(name, d->prefix, sequence))
        return;
    int fd = openat(d->fd, name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, d->mode);
    if (fd < 0 || futimens(fd, NULL) != 0)
        log_warning("%s cannot be written: %s; the next rewrite may delete the append-only file "
                    "that can undo this flush, so copy it now if you may need it",
            name, strerror(errno));
    if (fd >= 0)
        close(fd);
}

/* The time of the last flush in these files; 0: they have none. */
static int64_t
last_flush_s(const struct aof_dir *d, const struct aof_manifest *m)
{
    char name[AOF_NAME_MAX + 1];
    struct stat st;
    int64_t last_s = 0;
    for (size_t i = 0; i < m->files; i++)
        if (aof_replaced_is_increment(&m->file[i], d->prefix) &&
            aof_replaced_name_flushed(name, d->prefix, m->file[i].sequence) &&
            fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
            last_s = later(last_s, st.st_mtime);
    return last_s;
}

/* ---- a log is replaced ----------------------------------------------------------------------- */

static void
remove_manifest(const struct aof_dir *d, int64_t sequence)
{
    char name[AOF_NAME_MAX + 1];
    if (aof_replaced_name(name, d->prefix, sequence) && faccessat(d->fd, name, F_OK, 0) == 0)
        unlinkat(d->fd, name, 0);
}

void
aof_retention_forget(const struct aof_dir *d, int64_t sequence)
{
    char name[AOF_NAME_MAX + 1];
    remove_manifest(d, sequence);
    if (aof_replaced_name_flushed(name, d->prefix, sequence) &&
        faccessat(d->fd, name, F_OK, 0) == 0)
        unlinkat(d->fd, name, 0);
}

/* False with errno. */
static bool
write_manifest(const struct aof_dir *d, const struct aof_log *log, int64_t sequence)
{
    char name[AOF_NAME_MAX + 1];
    struct buf text;
    int flags = O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC;
    errno = ENAMETOOLONG;
    int fd = aof_replaced_name(name, d->prefix, sequence) ? openat(d->fd, name, flags, d->mode)
                                                          : -1;
    if (fd < 0)
        return false;
    buf_init(&text);
    aof_replaced_format(log, &text);
    bool ok = !buf_failed(&text) && fd_write_all(fd, buf_head(&text), buf_pending(&text)) &&
        fsync(fd) == 0;
    int error = errno;
    buf_destroy(&text);
    close(fd);
    if (!ok)
        unlinkat(d->fd, name, 0);
    errno = error;
    return ok;
}

static bool
should_keep_log(const struct aof_dir *d)
{
    const struct aof_retention_rules *rules = &d->keep.rules;
    if (rules->forever || rules->max_bytes == 0)
        return rules->forever;
    return rules->keep_s > 0 || last_flush_s(d, &d->manifest) + AFTER_FLUSH_S > clock_wall_s();
}

void
aof_retention_add(struct aof_dir *d, int64_t first, int64_t followed_s)
{
    struct aof_log log = {.followed_s = followed_s};
    bool ok = true;
    for (size_t i = 0; i < d->manifest.files && ok; i++) {
        const struct aof_file *f = &d->manifest.file[i];
        bool increment = f->type == AOF_FILE_INCREMENT && f->sequence < first;
        if (increment) /* a rewrite that failed at its very end may have left one */
            remove_manifest(d, f->sequence);
        if (increment || f->type == AOF_FILE_BASE)
            ok = aof_manifest_add(&log.files, f->name, f->sequence, f->type);
    }
    const struct aof_file *last = aof_manifest_last_increment(&log.files);
    if (last && should_keep_log(d) && !(ok && write_manifest(d, &log, last->sequence)))
        log_warning(
            "the append-only file that this rewrite replaces cannot be kept: %s", strerror(errno));
    aof_manifest_destroy(&log.files);
}

/* ---- deleting replaced logs ------------------------------------------------------------------ */

/* The bytes that the disk lacks. Until the next rewrite ends, the log needs room to double and for
 * a new base; a snapshot needs about as much as that base. */
static uint64_t
bytes_lacking(const struct aof_dir *d)
{
    struct statvfs disk;
    if (d->keep.rules.disk_full)
        return UINT64_MAX;
    if (fstatvfs(d->fd, &disk) != 0 || disk.f_blocks == 0)
        return 0;
    uint64_t tenth = (uint64_t)disk.f_blocks * disk.f_frsize / 10;
    uint64_t wanted = (tenth < MARGIN_BYTES_MAX ? tenth : MARGIN_BYTES_MAX) + 2 * aof_dir_size(d);
    uint64_t available = (uint64_t)disk.f_bavail * disk.f_frsize;
    return wanted > available ? wanted - available : 0;
}

bool
aof_retention_is_due(const struct aof_dir *d)
{
    const struct aof_retention *k = &d->keep;
    return !k->rules.forever &&
        (k->rules.keep_s != k->applied.keep_s || k->rules.max_bytes != k->applied.max_bytes ||
            clock_wall_s() >= k->next_s || bytes_lacking(d) > 0);
}

/* Adds the replaced log that ends with this increment, if there is one. *flushed_s is the time of
 * the last flush so far. False: the directory cannot be read now. */
static bool
read_replaced_log(
    const struct aof_dir *d, int64_t sequence, struct all_replaced *all, int64_t *flushed_s)
{
    struct replaced *r = &all->log[all->count];
    if (!aof_replaced_name(r->name, d->prefix, sequence) ||
        (faccessat(d->fd, r->name, F_OK, 0) != 0 && errno == ENOENT))
        return true;
    int error = aof_replaced_read(&r->log, d->fd, r->name);
    if (error == EBADMSG)
        log_warning("%s is damaged, so the old append-only file that it lists is deleted", r->name);
    if (error)
        return error == EBADMSG;
    int64_t own_s = last_flush_s(d, &r->log.files), keep_s = d->keep.rules.keep_s;
    *flushed_s = later(*flushed_s, own_s);
    all->copy[all->count++] = (struct kept_copy){.bytes = aof_dir_size_of(d, &r->log.files),
        .worth = own_s != 0,
        .until_s = later(keep_s > 0 ? r->log.written_s + keep_s : 0, *flushed_s + AFTER_FLUSH_S)};
    return true;
}

static bool
read_replaced_logs(const struct aof_dir *d, struct all_replaced *all)
{
    int64_t flushed_s = 0;
    all->log = calloc(d->manifest.files + 1, sizeof *all->log);
    all->copy = calloc(d->manifest.files + 1, sizeof *all->copy);
    bool ok = all->log && all->copy;
    for (size_t i = 0; i < d->manifest.files && ok; i++) {
        const struct aof_file *f = &d->manifest.file[i];
        if (f->type == AOF_FILE_HISTORY && aof_replaced_is_increment(f, d->prefix))
            ok = read_replaced_log(d, f->sequence, all, &flushed_s);
    }
    return ok;
}

static void
drop_replaced_log(const struct aof_dir *d, const struct replaced *r, const struct kept_copy *c)
{
    if (c->fate != KEPT_EXPIRED)
        log_warning("the old append-only file %s (%lu bytes%s) is deleted early: %s", r->name,
            (unsigned long)c->bytes, c->worth ? ", with a flush" : "",
            c->fate == KEPT_NO_ROOM ? "disk space is low"
                                    : "old append-only files exceed aof-keep-max-size");
    unlinkat(d->fd, r->name, 0);
}

static void
apply_rules(const struct aof_dir *d, struct all_replaced *all)
{
    if (all->count == 0)
        return;
    const struct kept_limits limits = {.now_s = clock_wall_s(),
        .max_superseded = SIZE_MAX,
        .max_bytes = d->keep.rules.max_bytes,
        .lacking_bytes = bytes_lacking(d)};
    kept_rule_decide(all->copy, all->count, &limits);
    for (size_t i = 0; i < all->count; i++)
        if (all->copy[i].fate != KEPT_STAYS)
            drop_replaced_log(d, &all->log[i], &all->copy[i]);
}

static bool
note_needed(
    struct aof_retention *k, const struct replaced *r, int64_t until_s, struct aof_manifest *needed)
{
    const struct aof_manifest *m = &r->log.files;
    k->any = true;
    k->next_s = until_s < k->next_s ? until_s : k->next_s;
    for (size_t i = 0; i < m->files; i++)
        if (!aof_manifest_add(needed, m->file[i].name, m->file[i].sequence, AOF_FILE_HISTORY))
            return false;
    return true;
}

bool
aof_retention_prune(struct aof_dir *d, struct aof_manifest *needed)
{
    struct all_replaced all = {0};
    struct aof_retention *k = &d->keep;
    bool ok = !k->rules.forever && read_replaced_logs(d, &all);
    if (ok)
        apply_rules(d, &all);
    *k = (struct aof_retention){.rules = k->rules, .applied = k->rules, .next_s = INT64_MAX};
    for (size_t i = 0; i < all.count; i++) {
        const struct kept_copy *c = &all.copy[i];
        ok = ok && (c->fate != KEPT_STAYS || note_needed(k, &all.log[i], c->until_s, needed));
        aof_manifest_destroy(&all.log[i].log.files);
    }
    free(all.log);
    free(all.copy);
    if (!ok) { /* the next call tries again */
        k->any = true;
        k->next_s = 0;
    }
    return ok;
}
