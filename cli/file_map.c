/* file_map.c - a file as memory, read-only; small files written so that they are whole (see file_map.h). */
#include "cli/file_map.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/nameless.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/mapped_file.h"
#include "lib/base/text.h"
#include "lib/format/rdb_dragonfly.h"
#include "lib/format/rdb_envelope.h"

struct file_mapping {
    struct mapped_file map;
    char path[];
};

static int error_status = EXIT_FAILURE;

void
file_map_set_error_status(int status)
{
    error_status = status;
}

static bool
fail(char *error, const char *what, const char *path)
{
    snprintf(error, FILE_MAP_ERROR_MAX, "%.300s: %s: %s", path, what, strerror(errno));
    return false;
}

/* No reader may see the zeros: a repair would cut the file there, and an import would store them. */
static void
end_for_read_error(void *arg)
{
    const struct file_mapping *f = arg;
    dprintf(STDERR_FILENO, "kvstash-cli: %s: " MAPPED_FILE_ERROR_FORMAT "; see the kernel's log, then try again, or use another copy\n", f->path,
        f->map.readable);
    _exit(error_status);
}

static bool
map_file(struct file_map *m, int fd, size_t n, const char *path, char *error)
{
    char why[RDB_ENVELOPE_WHY_MAX];
    const size_t path_bytes = strlen(path) + 1;
    struct file_mapping *f = malloc(sizeof *f + path_bytes);
    if (!f || !mapped_file_open(&f->map, fd, n)) {
        free(f);
        return fail(error, "cannot be mapped", path);
    }
    memcpy(f->path, path, path_bytes);
    f->map.on_error = end_for_read_error;
    f->map.arg = f;
    if (!rdb_envelope_unpack(&f->map, path, why)) {
        m->is_damaged = errno == EBADMSG;
        snprintf(error, FILE_MAP_ERROR_MAX, "%.300s: %s", path, why);
        free(f);
        return false;
    }
    if (rdb_dragonfly_is_dfs(path, f->map.bytes, f->map.n)) {
        m->is_damaged = true;
        snprintf(error, FILE_MAP_ERROR_MAX, "%.300s: %s", path, rdb_dragonfly_dfs);
        mapped_file_close(&f->map);
        free(f);
        return false;
    }
    madvise((void *)f->map.bytes, f->map.n, MADV_SEQUENTIAL);
    m->mapping = f;
    m->bytes = f->map.bytes;
    m->n = f->map.n;
    return true;
}

static void
unmap(struct file_map *m)
{
    if (m->mapping)
        mapped_file_close(&m->mapping->map);
    else if (m->n > 0)
        munmap((void *)m->bytes, m->n);
    free(m->mapping);
    m->mapping = NULL;
}

/* A text in UTF-16, as Windows's programs save it, becomes UTF-8 in memory. None of the binary files begins like one. */
static bool
decode(struct file_map *m)
{
    size_t n;
    if (!text_is_utf16(m->bytes, m->n))
        return true;
    char *text = text_decode(m->bytes, m->n, &n);
    void *at = text && n > 0 ? mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) : MAP_FAILED;
    if (at != MAP_FAILED) {
        memcpy(at, text, n);
        unmap(m);
        m->bytes = at;
        m->n = n;
    }
    free(text);
    return at != MAP_FAILED;
}

bool
file_map_open(struct file_map *m, const char *path, char *error)
{
    struct stat st;
    *m = (struct file_map){ .bytes = "" };
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        fail(error, "cannot be opened", path);
    } else if (!S_ISREG(st.st_mode)) {
        snprintf(error, FILE_MAP_ERROR_MAX, "%.300s: is not a regular file", path);
    } else {
        const bool mapped = st.st_size == 0 || map_file(m, fd, (size_t)st.st_size, path, error);
        close(fd);
        if (!mapped)
            return false;
        m->mtime_ns = st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec;
        m->device = st.st_dev;
        m->inode = st.st_ino;
        if (decode(m))
            return true;
        fail(error, "cannot be decoded as UTF-16", path);
        file_map_close(m);
        return false;
    }
    if (fd >= 0)
        close(fd);
    return false;
}

void
file_map_close(struct file_map *m)
{
    unmap(m);
    *m = (struct file_map){ .bytes = "" };
}

/* ---- standard input --------------------------------------------------------------------------------------------------- */

static bool
copy_input(int to)
{
    char part[1 << 16];
    ssize_t n;
    while ((n = read(STDIN_FILENO, part, sizeof part)) > 0)
        if (!fd_write_all(to, part, (size_t)n))
            return false;
    return n == 0;
}

/* A container's /tmp may be read-only. An import writes its state into the current directory. */
const char *
file_of_input(char *error)
{
    static struct nameless copy; /* for the program's life */
    struct stat st;
    if (fstat(STDIN_FILENO, &st) == 0 && S_ISREG(st.st_mode))
        return "/proc/self/fd/0";
    if ((nameless_create_in(&copy, P_tmpdir) || nameless_create(&copy)) && copy_input(copy.fd))
        return copy.path;
    fail(error, "cannot be copied to a temporary file", "standard input");
    return NULL;
}

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

/* Writes and closes; takes the file away again if that fails. */
static bool
fill(int fd, const char *path, const char *bytes, size_t n, char *error)
{
    bool ok = fd_write_all(fd, bytes, n) && fsync(fd) == 0;
    if (!ok)
        fail(error, "cannot be written", path);
    if (close(fd) != 0 && ok)
        ok = fail(error, "cannot be written", path);
    if (!ok)
        unlink(path);
    return ok;
}

bool
file_create(const char *path, mode_t mode, const char *bytes, size_t n, char *error)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0)
        return fail(error, "cannot be created", path);
    return fill(fd, path, bytes, n, error) && (fd_sync_parent(path) || fail(error, "its directory cannot be synced", path));
}

/* The file that is written aside gets the mode of the one that it will replace. */
static bool
same_mode(int fd, const char *path)
{
    struct stat st;
    return stat(path, &st) != 0 || file_mode_copy(fd, st.st_mode);
}

bool
file_replace(const char *path, const char *bytes, size_t n, char *error)
{
    char aside[PATH_MAX];
    snprintf(aside, sizeof aside, "%s.new-%d", path, (int)getpid());
    int fd = open(aside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file_mode_after(AT_FDCWD, path));
    if (fd < 0)
        return fail(error, "cannot be created", aside);
    if (!same_mode(fd, path)) {
        fail(error, "cannot be given the permissions of the file it replaces", aside);
        close(fd);
        unlink(aside);
        return false;
    }
    if (!fill(fd, aside, bytes, n, error))
        return false;
    if (rename(aside, path) != 0) {
        fail(error, "cannot be replaced", path);
        unlink(aside);
        return false;
    }
    return fd_sync_parent(path) || fail(error, "its directory cannot be synced", path);
}
