/* aof_aside.c - logs that a start did not load, and that may have writes which the data lack.
 *
 * Such a log is renamed to APPENDDIRNAME.kept-SECONDS before a new one begins. Only an
 * administrator deletes it, so INFO shows how much room all of them take. A log that the data are
 * known to contain never comes here (master/start/boot.c): the next base replaces it, as in a rewrite.
 *
 * Process: persister; the file threads do all that touches the disk. Locks: none.
 * Fails: a failed rename is returned; files that cannot be read are not counted.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "persist/aof_parts.h"

#define KEPT ".kept-"
#define MEASURE_EVERY_NS 3000000000LL

/* The flag is cleared on the thread: a successor reads it only after this thread has ended. */
int
aof_aside_move(struct aof *a)
{
    const struct persister *p = a->p;
    char kept[PARAM_TEXT_MAX + 64];
    struct stat st;
    if (!atomic_load(&p->shared->other_log))
        return 0;
    int64_t second = clock_wall_s();
    do /* an earlier start may have been in the same second */
        snprintf(kept, sizeof kept, "%s" KEPT "%ld", p->append_dir, (long)second++);
    while (fstatat(p->dir, kept, &st, AT_SYMLINK_NOFOLLOW) == 0);
    if (renameat(p->dir, p->append_dir, p->dir, kept) != 0 && errno != ENOENT) {
        int error = errno;
        snprintf(a->dir.why, sizeof a->dir.why,
            "cannot rename the unused append-only directory %.200s to %.200s: %s", p->append_dir,
            kept, strerror(error));
        return error;
    }
    atomic_store(&p->shared->other_log, 0);
    log_warning("the append-only file in %s was not loaded: it is kept as %s; to load it, start "
                "once with --restore-from that directory",
        p->append_dir, kept);
    return 0;
}

static uint64_t
directory_bytes(const char *parent, const char *name)
{
    char path[PARAM_TEXT_MAX + NAME_MAX + 2];
    struct stat st;
    uint64_t bytes = 0;
    snprintf(path, sizeof path, "%s/%s", parent, name);
    DIR *dir = opendir(path);
    if (!dir)
        return 0;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        if (fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode))
            bytes += (uint64_t)st.st_size;
    closedir(dir);
    return bytes;
}

static int
aof_aside_measure(struct file_job *job)
{
    struct aof_aside *s = (struct aof_aside *)job;
    const size_t n = strlen(s->p->append_dir);
    DIR *dir = opendir(s->p->dir_path);
    if (!dir)
        return errno;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        if (strncmp(e->d_name, s->p->append_dir, n) == 0 &&
            strncmp(e->d_name + n, KEPT, strlen(KEPT)) == 0)
            s->bytes += directory_bytes(s->p->dir_path, e->d_name);
    closedir(dir);
    return 0;
}

static void
aof_aside_measured(struct file_job *job)
{
    struct aof_aside *s = (struct aof_aside *)job;
    atomic_store(&s->p->shared->aof_kept_size, s->bytes);
    s->next_ns = s->bytes > 0 || job->error ? clock_ns() + MEASURE_EVERY_NS : INT64_MAX;
    s->runs = false;
}

/* A server without kept logs reads its directory only once. */
void
aof_aside_turn(struct aof *a)
{
    struct aof_aside *s = &a->aside;
    const bool other_log = atomic_load(&a->p->shared->other_log) != 0;
    if (s->runs || (other_log == s->other_log && clock_ns() < s->next_ns))
        return;
    *s = (struct aof_aside){.job = {.work = aof_aside_measure, .done = aof_aside_measured},
        .p = a->p,
        .runs = true,
        .other_log = other_log};
    file_thread_add(a->syncer, &s->job);
}
