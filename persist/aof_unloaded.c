/* aof_unloaded.c - renames and measures append-only files that a start did not load.
 *
 * Such a log may have writes that the data lack. It is renamed to APPENDDIRNAME.kept-SECONDS before
 * a new one begins. If its directory is a link or a mount point, the new log belongs on that disk
 * too: then the files move into a subdirectory of that name.
 *
 * Only an administrator deletes a kept log, so INFO shows how much room all of them take. A log
 * that the data are known to contain never comes here (master/start/boot.c): the next base replaces
 * it, as in a rewrite.
 *
 * Process: persister; only its file threads touch the disk. Locks: none. Fails: a failed rename is
 * returned; files that cannot be read are not counted.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/kept.h"
#include "lib/base/log/log.h"
#include "persist/aof_parts.h"

#define MEASURE_EVERY_NS 3000000000LL
#define KEPT_MAX (2 * PARAM_TEXT_MAX + 64)

static void
path_inside(const struct persister *p, char path[KEPT_MAX])
{
    snprintf(path, KEPT_MAX, "%s/%s", p->append_dir, p->append_dir);
}

static bool
choose_name(const struct persister *p, const char *name, char kept[KEPT_MAX])
{
    return kept_new_name(p->dir, name, KEPT_LOG, clock_wall_s(), NULL, kept, KEPT_MAX);
}

static int
move_file(int from, const char *name, int to)
{
    return renameat(from, name, to, name) == 0 || errno == ENOENT ? 0 : errno;
}

/* The manifest moves first, so that a crash leaves no manifest that names missing files. Files with
 * other names may be another server's. */
static int
move_files(DIR *from, const char *prefix, int to)
{
    char manifest[AOF_NAME_MAX + 1];
    struct stat st;
    const size_t n = strlen(prefix);
    int error = aof_name_manifest(manifest, prefix) ? move_file(dirfd(from), manifest, to) : 0;
    for (const struct dirent *e; error == 0 && (e = readdir(from)) != NULL;) {
        bool ours = strncmp(e->d_name, prefix, n) == 0 &&
            (e->d_name[n] == '.' || e->d_name[n] == '\0') &&
            fstatat(dirfd(from), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISDIR(st.st_mode);
        error = ours ? move_file(dirfd(from), e->d_name, to) : 0;
    }
    return error == 0 && !fd_sync_names(to) ? errno : error;
}

static int
move_inside(const struct persister *p, char kept[KEPT_MAX])
{
    char path[KEPT_MAX];
    path_inside(p, path);
    if (!choose_name(p, path, kept))
        return EEXIST;
    snprintf(path, sizeof path, "%s/%s", p->dir_path, p->append_dir);
    if (mkdirat(p->dir, kept, FILE_MODE_FOLDER) != 0)
        return errno;
    int to = openat(p->dir, kept, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *from = to < 0 ? NULL : opendir(path);
    int error = from ? move_files(from, p->append_name, to) : errno;
    if (from)
        closedir(from);
    if (to >= 0)
        close(to);
    if (error)
        unlinkat(p->dir, kept, AT_REMOVEDIR); /* only if it is empty */
    return error;
}

/* A link to a directory that takes no new files, such as a backup, is renamed itself. */
static int
move_log(const struct persister *p, char kept[KEPT_MAX])
{
    struct stat st;
    bool link = fstatat(p->dir, p->append_dir, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        S_ISLNK(st.st_mode);
    if (link && faccessat(p->dir, p->append_dir, W_OK, 0) == 0)
        return move_inside(p, kept);
    if (!choose_name(p, p->append_dir, kept))
        return EEXIST;
    if (renameat(p->dir, p->append_dir, p->dir, kept) == 0 || errno == ENOENT)
        return 0;
    /* EXDEV: overlayfs renames no directory of a container's image */
    return errno == EBUSY || errno == EXDEV ? move_inside(p, kept) : errno;
}

/* The file thread clears the flag: a successor reads it only after this thread has exited. */
int
aof_unloaded_move(struct aof *a)
{
    const struct persister *p = a->p;
    char kept[KEPT_MAX];
    if (!atomic_load(&p->shared->other_log))
        return 0;
    int error = move_log(p, kept);
    if (error) {
        snprintf(a->dir.why, sizeof a->dir.why,
            "cannot rename the unused append-only directory %.200s to %.200s: %s", p->append_dir,
            kept, strerror(error));
        return error;
    }
    atomic_store(&p->shared->other_log, 0);
    atomic_store(&a->has_moved_log, true);
    log_warning("the append-only file in %s was not loaded: it is kept as %s; to load it, start "
                "once with --restore-from that directory",
        p->append_dir, kept);
    return 0;
}

static int
aof_unloaded_measure(struct file_job *job)
{
    struct aof_unloaded *s = (struct aof_unloaded *)job;
    struct kept_usage usage = {0};
    char inside[KEPT_MAX];
    path_inside(s->p, inside);
    kept_measure(s->p->dir, inside, KEPT_LOG, &usage); /* that directory need not exist */
    const int error = kept_measure(s->p->dir, s->p->append_dir, KEPT_LOG, &usage) ? 0 : errno;
    s->bytes = usage.bytes;
    return error;
}

static void
aof_unloaded_measured(struct file_job *job)
{
    struct aof_unloaded *s = (struct aof_unloaded *)job;
    atomic_store(&s->p->shared->aof_kept_size, s->bytes);
    s->next_ns = s->bytes > 0 || job->error ? clock_ns() + MEASURE_EVERY_NS : INT64_MAX;
    s->runs = false;
}

/* A server without kept logs reads its directory only once. */
void
aof_unloaded_turn(struct aof *a)
{
    struct aof_unloaded *s = &a->aside;
    if (s->runs || (!atomic_exchange(&a->has_moved_log, false) && clock_ns() < s->next_ns))
        return;
    *s = (struct aof_unloaded){.job = {.work = aof_unloaded_measure, .done = aof_unloaded_measured},
        .p = a->p,
        .runs = true};
    file_thread_add(a->syncer, &s->job);
}
