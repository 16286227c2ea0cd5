/* data_dir.c - see data_dir.h. */
#include "master/start/data_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/fallback.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "master/handover.h"

#define WAIT_MS 5000
#define STEP_MS 10
#define QUIET_MS 100 /* a shorter wait is not logged */

#define UNNAMED "unnamed\n" /* in the lock file, after the process ID */

static bool made;

__attribute__((format(printf, 2, 3))) static bool
set_error(struct shm_error *e, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(e->text, sizeof e->text, format, ap);
    va_end(ap);
    return false;
}

bool
data_dir_make(const char *dir)
{
    if (mkdir(dir, 0700) == 0)
        made = true;
    else if (errno != EEXIST)
        return false;
    return true;
}

bool
data_dir_was_made(void)
{
    return made;
}

bool
data_dir_lock(int fd, const char *path)
{
    if (handover_lock(fd)) /* fd holds the lock, unless the file system has none */
        return flock(fd, LOCK_EX | LOCK_NB) == 0 || !fd_has_no_locks(errno);
    for (int waited = 0; flock(fd, LOCK_EX | LOCK_NB) != 0; waited += STEP_MS) {
        if (errno != EWOULDBLOCK || waited >= WAIT_MS)
            return false;
        if (waited == QUIET_MS)
            log_notice("%s is in use by another server: waiting up to %d s for it to stop", path,
                WAIT_MS / 1000);
        nanosleep(&(struct timespec){.tv_nsec = STEP_MS * 1000000}, NULL);
    }
    return true;
}

/* Does this errno mean that the directory is not writable? */
static bool
is_unwritable(int error)
{
    return error == EROFS || error == EACCES || error == EPERM;
}

/* Another server holds the lock. Redis lets two of them share a directory if their snapshots have
 * different names; here each needs its own, so the message proposes one, and names the file to move
 * there. */
static bool
fail_in_use(const struct data_dir_wish *w, int lock_fd, struct shm_error *e)
{
    char pid[32] = "", own[300], snapshot[600] = "";
    struct stat st;
    ssize_t n = pread(lock_fd, pid, sizeof pid - 1, 0);
    pid[n > 0 ? strcspn(pid, "\n") : 0] = '\0';
    snprintf(own, sizeof own, "%.280s/%u", w->dir, w->port);
    snprintf(snapshot, sizeof snapshot, "%.280s/%.255s", w->dir, w->dbfilename);
    bool has = strcmp(w->dbfilename, "dump.rdb") != 0 && stat(snapshot, &st) == 0;
    return set_error(e,
        "the data directory %.100s is in use by a running server (process %s); stop it, or choose "
        "another directory with --dir: each server needs its own, so set 'dir %.100s' for this "
        "one%s%.60s%s",
        w->dir, pid[0] ? pid : "unknown", own, has ? ", and move " : "", has ? w->dbfilename : "",
        has ? " there first" : "");
}

/* Without locks, the region's lock still keeps out a second server with the same settings. */
static bool
lock_directory(const struct data_dir_wish *w, int fd, const char *path, struct shm_error *e)
{
    if (data_dir_lock(fd, path))
        return true;
    if (errno == EWOULDBLOCK)
        return fail_in_use(w, fd, e);
    if (!fd_has_no_locks(errno))
        return set_error(e, "cannot lock %.200s: %s; check the disk, or choose another with --dir",
            path, strerror(errno));
    fallback_use(FALLBACK_DIRECTORY_LOCK, "%s", strerror(errno));
    return true;
}

/* The disk has no room for a further file, so only the region's lock keeps others out. */
static bool
take_without_file(const struct data_dir_wish *w, int *lock_fd, struct shm_error *e)
{
    fallback_use(FALLBACK_DIRECTORY_LOCK, "cannot create kvstash.lock: %s; free disk space",
        strerror(errno));
    *lock_fd = open(w->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*lock_fd < 0)
        return set_error(e, "cannot open the data directory %.200s: %s", w->dir, strerror(errno));
    return true;
}

/* Would this server leave files that the owner of the lock file cannot write? Only root can open
 * that file without having been given the right. And a share may show one owner for all files,
 * whoever makes them. */
static bool
would_lock_out(const char *dir, uid_t owner)
{
    char path[PATH_MAX];
    struct stat st;
    if (geteuid() != 0 || owner == 0)
        return false;
    snprintf(path, sizeof path, "%s/kvstash.owner-XXXXXX", dir);
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return true;
    const bool differs = fstat(fd, &st) != 0 || st.st_uid != owner;
    close(fd);
    unlink(path);
    return differs;
}

/* Takes the file's lock, and writes this process's ID into the file. */
static bool
take_lock_file(const struct data_dir_wish *w, int fd, const char *path, struct shm_error *e)
{
    char pid[32];
    struct stat st;
    if (fstat(fd, &st) == 0 && would_lock_out(w->dir, st.st_uid))
        return set_error(e,
            "the data directory %.200s belongs to another user (%u owns its lock file); start the "
            "server as that user, or save and shut down that user's server, then chown the "
            "directory and its files to user %u",
            w->dir, (unsigned)st.st_uid, (unsigned)geteuid());
    if (!lock_directory(w, fd, path, e))
        return false;
    int n = snprintf(pid, sizeof pid, "%d\n%s", (int)getpid(), w->unnamed ? UNNAMED : "");
    errno = ENOSPC; /* for a short write; the lock works without the number */
    bool written = pwrite(fd, pid, (size_t)n, 0) == n && ftruncate(fd, n) == 0;
    if (!written && fd_is_disk_full(errno))
        log_warning("cannot write %s: %s; free disk space", path, strerror(errno));
    else if (!written)
        return set_error(e,
            "cannot write %.200s: %s; check the disk, or choose another directory with --dir", path,
            strerror(errno));
    return true;
}

bool
data_dir_take(const struct data_dir_wish *w, int *lock_fd, struct shm_error *e)
{
    char path[PATH_MAX];
    *lock_fd = -1;
    if (!data_dir_make(w->dir) && !(w->may_lack && is_unwritable(errno)))
        return set_error(e,
            "cannot create the data directory %.200s: %s; choose another with --dir", w->dir,
            strerror(errno));
    snprintf(path, sizeof path, "%s/kvstash.lock", w->dir);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0 && w->may_lack && is_unwritable(errno))
        return true;
    if (fd < 0 && fd_is_disk_full(errno))
        return take_without_file(w, lock_fd, e);
    if (fd < 0)
        return set_error(e,
            "cannot open %.200s: %s; choose another directory with --dir, or give this one and its "
            "files to user %u (chown -R)",
            path, strerror(errno), (unsigned)geteuid());
    if (!take_lock_file(w, fd, path, e)) {
        close(fd);
        return false;
    }
    *lock_fd = fd;
    return true;
}

bool
data_dir_is_unnamed(const char *dir)
{
    char path[PATH_MAX], text[32] = "";
    int n = snprintf(path, sizeof path, "%s/kvstash.lock", dir);
    int fd = n < (int)sizeof path ? open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
    bool told = fd >= 0 && read(fd, text, sizeof text - 1) > 0;
    if (fd >= 0)
        close(fd);
    return told && strstr(text, UNNAMED);
}
