/* load_file.c - a file that a start loads, mapped for reading (see load_file.h). */
#include "persist/load_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/format/packed.h"
#include "lib/format/rdb_dragonfly.h"
#include "lib/format/rdb_envelope.h"

static bool
fail(char *why, size_t room, const char *path, const char *what, const char *remedy)
{
    snprintf(why, room, "%s: %s; %s", path, what, remedy);
    return false;
}

static void
describe_read_error(const struct load_file *f)
{
    snprintf(f->why, f->room, "%s: " MAPPED_FILE_ERROR_FORMAT "; see the kernel's log, then start again, or load a backup with --restore-from", f->path,
        f->map.readable);
}

static void
on_read_error(void *arg)
{
    const struct load_file *f = arg;
    describe_read_error(f);
    if (f->on_error)
        f->on_error(f->arg, f->why);
}

/* A backup that is still packed; anything else is the reader's to tell. */
static bool
is_loadable(struct load_file *f, char *why, size_t room)
{
    const char *packed = packed_advice(f->bytes, f->n);
    const bool is_part = rdb_dragonfly_is_dfs(f->path, f->bytes, f->n);
    if (!packed && !is_part && mapped_file_is_whole(&f->map))
        return true;
    if (packed)
        snprintf(why, room, "%s %s", f->path, packed);
    if (is_part)
        snprintf(why, room, "%s: %s", f->path, rdb_dragonfly_dfs);
    load_file_close(f);
    return false;
}

static bool
map_file(struct load_file *f, int fd, size_t n)
{
    char why[RDB_ENVELOPE_WHY_MAX];
    if (!mapped_file_open(&f->map, fd, n))
        return fail(f->why, f->room, f->path, strerror(errno), "free memory");
    f->map.on_error = on_read_error;
    f->map.arg = f;
    f->unpacked = rdb_envelope_is(&f->map);
    if (!rdb_envelope_unpack(&f->map, f->path, why)) {
        snprintf(f->why, f->room, "%s: %s", f->path, why);
        return false;
    }
    f->bytes = f->map.bytes;
    f->n = f->map.n;
    return true;
}

bool
load_file_open(struct load_file *f, const char *path, char *why, size_t room)
{
    struct stat st;
    *f = (struct load_file){.path = path, .bytes = "", .why = why, .room = room};
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return fail(why, room, path, strerror(errno),
            errno == EACCES ? "make it readable by the server's user, or move it away" : "correct the name, put it back, or move away the file that refers to it");
    bool ok = fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
    if (!ok) {
        fail(why, room, path, "is not a regular file", "move it away");
    } else if (st.st_size > 0) {
        ok = map_file(f, fd, (size_t)st.st_size) && is_loadable(f, why, room);
    }
    close(fd);
    return ok;
}

void
load_file_all(const struct load_file *f)
{
    if (f->n == 0)
        return;
    madvise((void *)(uintptr_t)f->bytes, f->n, MADV_SEQUENTIAL);
    madvise((void *)(uintptr_t)f->bytes, f->n, MADV_WILLNEED);
}

bool
load_file_close(struct load_file *f)
{
    if (f->n == 0)
        return true;
    const bool whole = mapped_file_is_whole(&f->map);
    if (!whole)
        describe_read_error(f); /* the reader may have written what it thinks of the zeros */
    mapped_file_close(&f->map);
    f->n = 0;
    return whole;
}

bool
load_file_beside(const char *manifest, const char *name, char path[LOADING_PATH_MAX])
{
    const char *slash = strrchr(manifest, '/');
    int dir = slash ? (int)(slash - manifest) + 1 : 0;
    return (size_t)snprintf(path, LOADING_PATH_MAX, "%.*s%s", dir, manifest, name) < LOADING_PATH_MAX;
}
