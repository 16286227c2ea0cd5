/* file_mode.c - see file_mode.h. */
#include "lib/base/file_mode.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "lib/base/xassert.h"

mode_t
file_mode_after(int dir, const char *name)
{
    struct statx st; /* for a stat(2), NFS would first write its cache */
    if (statx(dir, name, 0, STATX_MODE, &st) != 0)
        return FILE_MODE;
    return (st.stx_mode & FILE_MODE) | S_IRUSR | S_IWUSR; /* we must be able to open it again */
}

int
file_mode_create(int dir, const char *name, int flags, mode_t mode)
{
    xassert((mode & ~(mode_t)FILE_MODE) == 0);
    const int fd = openat(dir, name, flags | O_CREAT | O_CLOEXEC, mode);
    if (fd >= 0)
        file_mode_limit(fd, mode);
    return fd;
}

void
file_mode_limit(int fd, mode_t mode)
{
    struct statx st;
    if (statx(fd, "", AT_EMPTY_PATH, STATX_TYPE | STATX_MODE, &st) == 0 && S_ISREG(st.stx_mode) &&
        (st.stx_mode & ALLPERMS & ~mode) != 0)
        fchmod(fd, st.stx_mode & mode);
}

bool
file_mode_copy(int fd, mode_t replaced)
{
    struct stat st;
    return fchmod(fd, replaced & FILE_MODE) == 0 ||
        (fstat(fd, &st) == 0 && (st.st_mode & ALLPERMS & ~replaced) == 0);
}
