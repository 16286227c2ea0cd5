/* load_file.c - a file mapped for reading (see load_file.h).
 *
 * The kernel reports a read error in a mapping by SIGBUS. While files are open, this module handles that signal, and passes on each one
 * that does not concern them.
 */
#include "persist/load_file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/format/packed.h"

static bool
fail(char *why, size_t room, const char *path, const char *what, const char *remedy)
{
    snprintf(why, room, "%s: %s; %s", path, what, remedy);
    return false;
}

/* ---- read errors ---- */

static struct load_file *open_files;
static struct sigaction other_action; /* for SIGBUS, while no file is open */
static size_t page_bytes;

static void
describe_read_error(const struct load_file *f)
{
    snprintf(f->why, f->room, "%s: byte %lu cannot be read: the disk reports an error, or the file was truncated meanwhile; see the kernel's log, "
        "then start again, or load a backup with --restore-from", f->path, (unsigned long)f->readable);
}

/* False: the address is not in this file, or there is no memory for the zeros. */
static bool
replace_rest(struct load_file *f, uintptr_t address)
{
    size_t at = (address - (uintptr_t)f->bytes) / page_bytes * page_bytes;
    if (at >= f->n || mmap((void *)((uintptr_t)f->bytes + at), f->n - at, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == MAP_FAILED)
        return false;
    f->readable = at;
    describe_read_error(f);
    if (f->on_error)
        f->on_error(f->arg, f->why);
    return true;
}

/* A fault that is not handled here happens again after the return. */
static void
on_bus_error(int number, siginfo_t *info, void *context)
{
    const int error = errno;
    const bool sent = info->si_code <= 0;
    struct load_file *f = sent ? NULL : open_files;
    (void)context;
    while (f && !replace_rest(f, (uintptr_t)info->si_addr))
        f = f->next;
    if (!f)
        sigaction(SIGBUS, &other_action, NULL);
    if (sent)
        raise(number);
    errno = error;
}

static void
watch_reads(struct load_file *f)
{
    page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    f->next = open_files;
    open_files = f;
    if (!f->next)
        sigaction(SIGBUS, &(struct sigaction){.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO | SA_ONSTACK}, &other_action);
}

static void
unwatch_reads(const struct load_file *f)
{
    struct load_file **link = &open_files;
    while (*link != f)
        link = &(*link)->next;
    *link = f->next;
    if (!open_files)
        sigaction(SIGBUS, &other_action, NULL);
}

/* ---- files ---- */

/* A backup that is still packed; anything else is the reader's to tell. */
static bool
is_loadable(struct load_file *f, char *why, size_t room)
{
    const char *packed = packed_how(f->bytes, f->n);
    if (!packed && f->readable == f->n)
        return true;
    if (packed)
        snprintf(why, room, "%s %s", f->path, packed);
    load_file_close(f);
    return false;
}

bool
load_file_open(struct load_file *f, const char *path, char *why, size_t room)
{
    struct stat st;
    *f = (struct load_file){.path = path, .bytes = "", .why = why, .room = room};
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return fail(why, room, path, strerror(errno),
            errno == EACCES ? "make it readable by the server's user, or move it away" : "put it back, or move away the file that refers to it");
    bool ok = fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
    if (!ok) {
        fail(why, room, path, "is not a regular file", "move it away");
    } else if (st.st_size > 0) {
        void *map = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
        ok = map != MAP_FAILED;
        if (ok) {
            f->bytes = map;
            f->n = f->readable = (size_t)st.st_size;
            watch_reads(f);
            ok = is_loadable(f, why, room);
        } else {
            fail(why, room, path, strerror(errno), "free memory");
        }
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
    const bool whole = f->readable == f->n;
    if (!whole)
        describe_read_error(f); /* the reader may have written what it thinks of the zeros */
    unwatch_reads(f);
    munmap((void *)(uintptr_t)f->bytes, f->n);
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
