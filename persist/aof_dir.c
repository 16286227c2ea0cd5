/* aof_dir.c - manifest and increments on the disk (see aof_dir.h).
 *
 * The idea: d->manifest is always what another process would find on the disk. A change is made in a copy, the copy becomes the file
 * by a rename, and only then takes the old one's place in memory; so what fails before the rename has nothing to undo but the files that
 * it made. Files are never changed into others: a new base or increment has a number above all that the manifest names, history
 * included, and what is given up becomes history first and is deleted when no manifest needs it.
 *
 * When there is a new increment or base is aof.c's and aof_rewrite.c's decision; groups are appended by aof_write.c; aof_end.c
 * takes over an increment that another process wrote.
 */
#include "persist/aof_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "persist/dbfile_seen.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "lib/format/aof_replaced.h"

#define MANIFEST_MAX (16u << 20)

static int
fail(struct aof_dir *d, const char *what, const char *name)
{
    int error = errno;
    snprintf(d->why, sizeof d->why, "cannot %s %s: %s", what, name, strerror(error));
    return error;
}

int
aof_dir_fail_file(struct aof_dir *d, const char *what, const char *name)
{
    return fail(d, what, name);
}

/* ---- what others do to the files ------------------------------------------------------------------------------------------------ */

/* Other errors, such as a missing permission, do not show that a name is gone. */
static bool
is_gone(int error)
{
    return error == ENOENT || error == ENOTDIR || error == ESTALE;
}

/* Does the name still lead to the open file? Asks for no times: NFS would write its cache first. */
static bool
leads_to(const struct aof_dir *d, int dir, const char *name, int fd)
{
    struct statx named, own;
    if (statx(dir, name, 0, STATX_INO, &named) != 0 || statx(fd, "", AT_EMPTY_PATH, STATX_INO, &own) != 0)
        return !is_gone(errno);
    return d->renumbers || (named.stx_ino == own.stx_ino && named.stx_dev_major == own.stx_dev_major && named.stx_dev_minor == own.stx_dev_minor);
}

/* Has somebody cut the increment, or copied an earlier state over it? Later writes leave zeros where it ended at the last check. */
static bool
is_cut(struct aof_dir *d, int fd, int64_t sequence, uint64_t bytes)
{
    struct statx st;
    char last;
    const uint64_t end = d->checked_sequence == sequence && d->checked_end >= AOF_HEAD_LINE ? d->checked_end : AOF_HEAD_LINE;
    if ((statx(fd, "", AT_EMPTY_PATH, STATX_SIZE, &st) == 0 && st.stx_size < bytes) || (pread(fd, &last, 1, (off_t)end - 1) == 1 && last == '\0'))
        return true;
    d->checked_sequence = sequence;
    d->checked_end = bytes;
    return false;
}

/* Has somebody copied another server's increment of the same name over it? */
static bool
has_other_head(int fd, const struct aof_head *head)
{
    char own[AOF_HEAD_LINE], found[AOF_HEAD_LINE];
    aof_head_render(own, head);
    return pread(fd, found, sizeof found, 0) == sizeof found && memcmp(found, own, sizeof own) != 0;
}

static bool
is_missing(const struct aof_dir *d, const char *name)
{
    return faccessat(d->fd, name, F_OK, 0) != 0 && is_gone(errno);
}

/* A share may renumber a file that nobody has open, and `touch` changes its time: neither alone makes it another one. `cp` keeps the
 * number, and often the length. */
static bool
is_other_manifest(const struct persist_manifest_sh *known, int dir, const char *name)
{
    const struct kept_file *was = &known->file, now = kept_stat(dir, name);
    if (now.inode == 0 || (now.bytes == was->bytes && now.changed_ns == was->changed_ns))
        return false;
    if (now.bytes != was->bytes || (now.inode != was->inode && now.changed_ns / 1000000000 != was->changed_ns / 1000000000))
        return true;
    const uint64_t fingerprint = dbfile_seen_fingerprint(dir, name);
    return fingerprint != 0 && known->fingerprint != 0 && fingerprint != known->fingerprint;
}

static void
note_manifest(struct aof_dir *d, const char *name)
{
    d->known->file = kept_stat(d->fd, name);
    d->known->fingerprint = dbfile_seen_fingerprint(d->fd, name);
}

bool
aof_dir_is_replaced(const struct aof_dir *d)
{
    char name[AOF_NAME_MAX + 1];
    return !leads_to(d, d->data_dir, d->name, d->fd) || (aof_name_manifest(name, d->prefix) && is_other_manifest(d->known, d->fd, name));
}

bool
aof_dir_has_other_manifest(int data_dir, const char *name, const char *prefix, const struct persist_manifest_sh *was)
{
    char manifest[AOF_NAME_MAX + 1], path[PATH_MAX];
    return was->is_known && aof_name_manifest(manifest, prefix) && snprintf(path, sizeof path, "%s/%s", name, manifest) < PATH_MAX &&
        is_other_manifest(was, data_dir, path);
}

/* The file's path from the data directory. False: it is too long. */
static bool
path_of(const struct aof_dir *d, const char *name, char path[PATH_MAX])
{
    return snprintf(path, PATH_MAX, "%s/%s", d->name, name) < PATH_MAX;
}

bool
aof_dir_finds_manifest(const struct aof_dir *d)
{
    char name[AOF_NAME_MAX + 1], path[PATH_MAX];
    return aof_name_manifest(name, d->prefix) && path_of(d, name, path) && faccessat(d->data_dir, path, F_OK, 0) == 0;
}

static bool
has_all_parts(const struct aof_dir *d, bool all)
{
    for (size_t i = 0; i < d->manifest.files; i++) {
        const struct aof_file *f = &d->manifest.file[i];
        if ((f->type == AOF_FILE_BASE || (all && f->type == AOF_FILE_INCREMENT)) && is_missing(d, f->name))
            return false;
    }
    return true;
}

/* With appendfsync always this follows each sync, so one path covers the names of the directory and of the increment. */
bool
aof_dir_is_intact(struct aof_dir *d, int fd, int64_t sequence, uint64_t bytes, const struct aof_head *head)
{
    const bool all = head != NULL;
    char name[AOF_NAME_MAX + 1], path[PATH_MAX];
    if (aof_name_increment(name, d->prefix, sequence) && path_of(d, name, path) && !leads_to(d, d->data_dir, path, fd))
        return false;
    if (all && (!leads_to(d, d->data_dir, d->name, d->fd) || is_cut(d, fd, sequence, bytes) || has_other_head(fd, head)))
        return false;
    if (!aof_name_manifest(name, d->prefix))
        return true;
    const struct kept_file manifest = kept_stat(d->fd, name);
    const struct aof_file *last = aof_manifest_last_increment(&d->manifest);
    if (is_other_manifest(d->known, d->fd, name))
        return false;
    if (!last || last->sequence != sequence)
        return true; /* an increment that is not named yet needs no other part */
    return (manifest.inode != 0 || !is_missing(d, name)) && has_all_parts(d, all);
}

/* ---- the manifest ---------------------------------------------------------------------------------------------------------- */

void
aof_dir_read_mode(struct aof_dir *d)
{
    char name[AOF_NAME_MAX + 1];
    d->mode = aof_name_manifest(name, d->prefix) ? file_mode_after(d->fd, name) : FILE_MODE;
    if (d->manifest.files == 0)
        d->mode &= d->snapshot_mode;
    for (size_t i = 0; i < d->manifest.files; i++)
        if (d->manifest.file[i].type != AOF_FILE_HISTORY)
            d->mode &= file_mode_after(d->fd, d->manifest.file[i].name);
}

static int
write_manifest_file(struct aof_dir *d, const struct buf *text, const char *name)
{
    char temp[AOF_NAME_MAX + sizeof AOF_DIR_TEMP];
    snprintf(temp, sizeof temp, AOF_DIR_TEMP "%s", name);
    int fd = file_mode_create(d->fd, temp, O_WRONLY | O_TRUNC | O_NOFOLLOW, d->mode);
    if (fd < 0)
        return fail(d, "create the file", temp);
    int error = 0;
    if (!fd_write_all(fd, buf_head(text), buf_pending(text)) || fsync(fd) != 0)
        error = fail(d, "write the file", temp);
    close(fd);
    d->known->is_known = false; /* or a successor would take the new manifest for somebody else's */
    if (error == 0 && renameat(d->fd, temp, d->fd, name) != 0)
        error = fail(d, "replace the manifest", name);
    if (error)
        unlinkat(d->fd, temp, 0);
    else
        note_manifest(d, name);
    d->known->is_known = true;
    d->unsure = error == 0 && !fd_sync_names(d->fd);
    return d->unsure ? fail(d, "sync the directory of", name) : error;
}

/* Makes m the manifest, on the disk and in d; m is emptied. In d stands always what another process would find. */
static int
replace_manifest(struct aof_dir *d, struct aof_manifest *m)
{
    char name[AOF_NAME_MAX + 1];
    struct buf text;
    buf_init(&text);
    aof_manifest_format(m, &text);
    aof_dir_read_mode(d);
    d->unsure = false;
    errno = ENOMEM;
    int error = buf_failed(&text) || !aof_name_manifest(name, d->prefix) ? fail(d, "generate", "the manifest")
                                                                         : write_manifest_file(d, &text, name);
    buf_destroy(&text);
    if (error && !d->unsure) {
        aof_manifest_destroy(m);
        return error;
    }
    aof_manifest_destroy(&d->manifest);
    d->manifest = *m;
    aof_manifest_init(m);
    return error;
}

/* A copy to be changed; files that `keep` refuses become history. False: no memory. */
static bool
copy_manifest(const struct aof_manifest *from, struct aof_manifest *to, bool (*keep)(const struct aof_file *f, int64_t first), int64_t first)
{
    aof_manifest_init(to);
    for (size_t i = 0; i < from->files; i++) {
        const struct aof_file *f = &from->file[i];
        if (!aof_manifest_add(to, f->name, f->sequence, !keep || keep(f, first) ? f->type : AOF_FILE_HISTORY)) {
            aof_manifest_destroy(to);
            return false;
        }
    }
    return true;
}

static int
no_memory(struct aof_dir *d)
{
    errno = ENOMEM;
    return fail(d, "change", "the manifest");
}

static int
read_manifest(struct aof_dir *d)
{
    char name[AOF_NAME_MAX + 1];
    struct stat st;
    struct buf text;
    struct aof_error e;
    errno = ENAMETOOLONG;
    if (!aof_name_manifest(name, d->prefix))
        return fail(d, "build the manifest name for", d->prefix);
    note_manifest(d, name);
    d->known->is_known = true;
    int fd = openat(d->fd, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : fail(d, "open the manifest", name);
    buf_init(&text);
    ssize_t n = -1;
    if (fstat(fd, &st) == 0 && st.st_size <= MANIFEST_MAX && buf_reserve(&text, (size_t)st.st_size + 1))
        n = read(fd, text.data, (size_t)st.st_size);
    int error = n < 0 ? fail(d, "read the manifest", name) : 0;
    close(fd);
    if (error == 0 && aof_manifest_parse(&d->manifest, text.data, (size_t)n, &e) != AOF_MANIFEST_OK) {
        snprintf(d->why, sizeof d->why, "the manifest %s is damaged: %s (line %u)", name, e.text, e.line);
        error = EBADMSG;
    }
    buf_destroy(&text);
    return error;
}

int
aof_dir_open(struct aof_dir *d, int data_dir, const char *name, const char *prefix)
{
    snprintf(d->prefix, sizeof d->prefix, "%s", prefix);
    aof_manifest_init(&d->manifest);
    d->fd = -1;
    d->data_dir = data_dir;
    d->name = name;
    d->checked_end = 0;
    if (mkdirat(data_dir, name, FILE_MODE_FOLDER) != 0 && errno != EEXIST)
        return fail(d, "create the directory", name);
    d->fd = openat(data_dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* may be a link: to another disk */
    if (d->fd < 0)
        return fail(d, "open the directory", name);
    if (!fd_sync_names(data_dir))
        return fail(d, "sync the data directory containing", name);
    d->renumbers = false;
    d->renumbers = !leads_to(d, data_dir, name, d->fd);
    int error = read_manifest(d);
    aof_dir_read_mode(d);
    d->keep = (struct aof_retention){.rules = d->keep.rules};
    for (size_t i = 0; i < d->manifest.files; i++)
        d->keep.any |= d->manifest.file[i].type == AOF_FILE_HISTORY;
    return error;
}

void
aof_dir_close(struct aof_dir *d)
{
    if (d->fd >= 0)
        close(d->fd);
    d->fd = -1;
    aof_manifest_destroy(&d->manifest);
}

/* The number behind those of all files of this type, and of history, which had numbers of both types. */
static int64_t
next_sequence(const struct aof_dir *d, enum aof_file_type type)
{
    int64_t most = 0;
    for (size_t i = 0; i < d->manifest.files; i++) {
        const struct aof_file *f = &d->manifest.file[i];
        if ((f->type == type || f->type == AOF_FILE_HISTORY) && f->sequence > most)
            most = f->sequence;
    }
    return most + 1;
}

/* ---- increments --------------------------------------------------------------------------------------------------------------- */

int
aof_dir_increment(struct aof_dir *d, const struct aof_head *head, struct aof_tail *tail)
{
    char name[AOF_NAME_MAX + 1], line[AOF_HEAD_LINE];
    *tail = (struct aof_tail){.fd = -1, .sequence = next_sequence(d, AOF_FILE_INCREMENT), .head = *head, .offset = AOF_HEAD_LINE,
        .last = head->first_ticket - 1, .filed = head->first_ticket - 1};
    d->checked_end = 0; /* an increment that was dropped may have had this number */
    errno = ENAMETOOLONG;
    if (!aof_name_increment(name, d->prefix, tail->sequence))
        return fail(d, "build the next file name for", d->prefix);
    aof_dir_read_mode(d);
    tail->fd = file_mode_create(d->fd, name, O_RDWR | O_TRUNC | O_NOFOLLOW, d->mode);
    if (tail->fd < 0)
        return fail(d, "make", name);
    aof_head_render(line, head);
    if (fd_write_all(tail->fd, line, sizeof line) && fsync(tail->fd) == 0 && fd_sync_names(d->fd)) /* its name too: a manifest follows */
        return 0;
    int error = fail(d, "write", name);
    aof_dir_drop(d, tail);
    return error;
}

int
aof_dir_fail(struct aof_dir *d, const char *what, const struct aof_tail *tail)
{
    char name[AOF_NAME_MAX + 1];
    int error = errno;
    bool named = aof_name_increment(name, d->prefix, tail->sequence);
    errno = error;
    return fail(d, what, named ? name : d->prefix);
}

void
aof_dir_drop(struct aof_dir *d, struct aof_tail *tail)
{
    char name[AOF_NAME_MAX + 1];
    if (tail->fd >= 0)
        close(tail->fd);
    tail->fd = -1;
    const struct aof_file *last = aof_manifest_last_increment(&d->manifest);
    bool named = last && last->sequence == tail->sequence;
    if (named || !aof_name_increment(name, d->prefix, tail->sequence))
        return;
    aof_retention_forget(d, tail->sequence);
    unlinkat(d->fd, name, 0);
}

/* Adds the increment to a manifest that does not name it. */
static bool
add_increment(const struct aof_dir *d, struct aof_manifest *m, const struct aof_tail *tail)
{
    char name[AOF_NAME_MAX + 1];
    const struct aof_file *last = aof_manifest_last_increment(m);
    if (last && last->sequence == tail->sequence)
        return true;
    return aof_name_increment(name, d->prefix, tail->sequence) && aof_manifest_add(m, name, tail->sequence, AOF_FILE_INCREMENT);
}

int
aof_dir_publish(struct aof_dir *d, const struct aof_tail *tail)
{
    struct aof_manifest m;
    if (!copy_manifest(&d->manifest, &m, NULL, 0))
        return no_memory(d);
    if (add_increment(d, &m, tail))
        return replace_manifest(d, &m);
    aof_manifest_destroy(&m);
    return no_memory(d);
}

/* ---- a new base ----------------------------------------------------------------------------------------------------------------- */

static int64_t
next_base(const struct aof_dir *d)
{
    return MAX(next_sequence(d, AOF_FILE_BASE), d->reserved_base);
}

static bool
name_next_base(const struct aof_dir *d, char name[AOF_NAME_MAX + 1])
{
    return aof_name_base(name, d->prefix, next_base(d), true);
}

bool
aof_dir_reserve_base(struct aof_dir *d, char name[AOF_NAME_MAX + 1])
{
    d->reserved_base = next_sequence(d, AOF_FILE_BASE);
    return name_next_base(d, name);
}

void
aof_dir_drop_base(const struct aof_dir *d)
{
    char name[AOF_NAME_MAX + 1];
    if (d->fd >= 0 && !aof_dir_is_replaced(d) && name_next_base(d, name))
        unlinkat(d->fd, name, 0);
}

void
aof_dir_drop_unnamed(const struct aof_dir *d)
{
    char name[AOF_NAME_MAX + 1];
    aof_dir_drop_base(d);
    if (d->fd >= 0 && !aof_dir_is_replaced(d) && aof_name_increment(name, d->prefix, next_sequence(d, AOF_FILE_INCREMENT)))
        unlinkat(d->fd, name, 0);
}

static bool
is_kept(const struct aof_file *f, int64_t first)
{
    return f->type == AOF_FILE_INCREMENT && f->sequence >= first;
}

static bool
delete_file(struct aof_dir *d, const struct aof_file *f)
{
    if (aof_replaced_is_increment(f, d->prefix))
        aof_retention_forget(d, f->sequence);
    if (unlinkat(d->fd, f->name, 0) == 0 || errno == ENOENT)
        return true;
    log_warning("cannot delete %s, which is no longer needed: %s; retrying after the next rewrite", f->name, strerror(errno));
    return false;
}

static bool
names(const struct aof_manifest *m, const char *name)
{
    for (size_t i = 0; i < m->files; i++)
        if (strcmp(m->file[i].name, name) == 0)
            return true;
    return false;
}

/* Deletes the history that is not needed, then takes it out of the manifest; what cannot be done now is tried again at the next time. */
static void
delete_history_but(struct aof_dir *d, const struct aof_manifest *needed)
{
    struct aof_manifest m;
    if (!copy_manifest(&d->manifest, &m, NULL, 0))
        return;
    size_t before = m.files;
    for (size_t i = m.files; i-- > 0;)
        if (m.file[i].type == AOF_FILE_HISTORY && !names(needed, m.file[i].name) && delete_file(d, &m.file[i]))
            aof_manifest_remove(&m, i);
    if (m.files == before)
        aof_manifest_destroy(&m);
    else if (replace_manifest(d, &m) != 0)
        log_warning("deleted files stay listed in the append-only manifest until the next rewrite: %s", d->why);
    d->unsure = false; /* both manifests load the same */
}

static void
delete_history(struct aof_dir *d)
{
    struct aof_manifest needed;
    aof_manifest_init(&needed);
    if (aof_retention_prune(d, &needed))
        delete_history_but(d, &needed);
    aof_manifest_destroy(&needed);
}

void
aof_dir_prune(struct aof_dir *d)
{
    if (aof_retention_is_due(d) && fd_sync_names(d->fd)) /* a predecessor may have died before its manifest was on the disk */
        delete_history(d);
}

int
aof_dir_rebase(struct aof_dir *d, bool base, int64_t first, const struct aof_tail *tail)
{
    char name[AOF_NAME_MAX + 1];
    struct aof_manifest m;
    if (!copy_manifest(&d->manifest, &m, is_kept, first))
        return no_memory(d);
    bool ok = !base || (name_next_base(d, name) && aof_manifest_add(&m, name, next_base(d), AOF_FILE_BASE));
    if (!ok || (tail && !add_increment(d, &m, tail))) {
        aof_manifest_destroy(&m);
        return no_memory(d);
    }
    int error = replace_manifest(d, &m);
    if (error == 0)
        delete_history(d);
    return error;
}

int
aof_dir_settle(struct aof_dir *d)
{
    struct aof_manifest m;
    if (!copy_manifest(&d->manifest, &m, NULL, 0)) {
        d->unsure = true;
        return no_memory(d);
    }
    int error = replace_manifest(d, &m);
    d->unsure = error != 0;
    if (error == 0)
        delete_history(d);
    return error;
}

bool
aof_dir_is_empty(const struct aof_dir *d)
{
    struct stat st;
    const struct aof_file *f = aof_manifest_last_increment(&d->manifest);
    return f && d->manifest.files == 1 && fstatat(d->fd, f->name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_size == AOF_HEAD_LINE;
}

uint64_t
aof_dir_size_of(const struct aof_dir *d, const struct aof_manifest *m)
{
    uint64_t sum = 0;
    struct stat st;
    for (size_t i = 0; i < m->files; i++)
        if (m->file[i].type != AOF_FILE_HISTORY && fstatat(d->fd, m->file[i].name, &st, AT_SYMLINK_NOFOLLOW) == 0)
            sum += (uint64_t)st.st_size;
    return sum;
}

uint64_t
aof_dir_size(const struct aof_dir *d)
{
    return aof_dir_size_of(d, &d->manifest);
}
