/* file_aside.c - a file written aside (see file_aside.h).
 *
 * Blocks go past the system's cache to the disk (O_DIRECT), where the file system takes them so. Through the cache each byte is copied in
 * the kernel and given to the disk by another call: this thread's processor time was twice as long (106 ms instead of 51 for 3 M keys),
 * and others' files lost their place in the cache to bytes that nobody reads soon.
 *
 * A block is one huge page, where the system gives them. Most of such a write's time goes into what each request costs, whatever its
 * length: the call of the disk, in a virtual machine an exit to its host, and the disk's answer. Scattered pages make it long, and one
 * request of 2 MiB out of a huge page takes hardly longer than one of 128 KiB. Disks that are rented also count requests a second, and let
 * the machine wait for milliseconds when there are too many. A small file is not worth the page.
 *
 * The thread's side (struct file_aside's first part) is touched by jobs alone, in their order; the main thread only fills jobs.
 * Buffers travel with their jobs; those that are written are filled again, because memory that the system has just given is slow.
 *
 * Writers may share the core, and no kernel that is built as most are interrupts a system call for them. So the thread asks for little at
 * a time, and gives the core up in between (base/slice.h). Measured with SETs on the same core (perf's events of the scheduler and of
 * system calls): of 1000 times that a worker woke it waited longer than 0.1 ms for such threads 23 times
 * when 256 KiB were written at once and nothing was given up, most of them behind several such writes, and about once now.
 *
 * Process: persister. Crash, fails: see file_aside.h.
 */
#include "persist/file_aside.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fallback.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "lib/base/slice.h"
#include "lib/base/xassert.h"
#include "persist/last_save.h"
#include "persist/dbfile_seen.h"

/* Linux 6.1 added two fields to struct statx. A program that is built with older headers finds them by their offset. */
#define DIO_ALIGN_AT 0x98
#ifdef STATX_DIOALIGN
_Static_assert(offsetof(struct statx, stx_dio_mem_align) == DIO_ALIGN_AT, "statx(2)");
#else
#define STATX_DIOALIGN 0x2000u
#endif

#define HUGE_PAGE (2u << 20)      /* written at once past the cache, if it is one */
#define SMALL_PAGES (128u << 10)  /* else: 256 take a little less altogether, and hold others up longer */
#define BLOCK_ALIGN 4096u         /* of its memory and place in the file: no disk wants more */
#define DIRECT_FROM (128u << 10)  /* bytes of the first append: the file will be worth the block */
#define PIECE_BYTES (64u << 10)   /* written at once through the cache: 20 us */
#define BEGIN_BYTES (256u << 10)  /* given to the disk at once: 45 us; half of it takes 30, and the disk's answers cost more than that saves */
#define SYNC_EVERY (4u << 20)
#define WRITE_NS 2000000000u      /* a direct write should take no longer, or a slow disk would seem to hang */
#define SPARE_BYTES (512u << 10)  /* a larger buffer is not kept for the next append */
#define FORGET_BYTES (128u << 10) /* 15 us */
#define TEMP_PREFIX "temp-"
#define TEMP_SUFFIX ".rdb"

struct aside_job {
    struct file_job job; /* first */
    struct file_aside *file;
    struct buf bytes;    /* of an append */
};

struct file_aside {
    struct file_thread *thread;
    struct aside_job last;  /* has its memory from the start: the end needs none */
    struct file_job *spare; /* appends that are done, with their buffers; the main thread's */
    int dir;
    char name[FILE_ASIDE_NAME_MAX], temp[FILE_ASIDE_NAME_MAX];
    mode_t mode;
    bool incremental, guarded;
    struct kept_file replaces; /* if guarded */
    /* the thread's */
    int fd;
    bool direct;       /* blocks go past the cache */
    bool syncs_ranges; /* the system offers sync_file_range */
    char *block;       /* memory for one; NULL: all goes through the cache */
    size_t block_size;
    size_t write_size; /* of the next direct write, at most */
    size_t filled;     /* bytes of the block that are to be written */
    uint64_t bytes, begun, synced; /* written; of these, given to the disk, and on it */
    struct slice_work work;
    int error;
    char why[FILE_ASIDE_WHY_MAX];
    _Atomic bool failed;
    _Atomic bool progressed; /* the main thread clears it */
    /* the end */
    _Atomic bool keep; /* looked at last right before the rename */
    bool kept;         /* the thread's, as is the next */
    struct kept_file file;
    uint64_t fingerprint;
    bool short_of_memory;
    file_aside_finished_fn *finished;
    void *arg;
};

/* ---- on the thread ---------------------------------------------------------------------------------------------------- */

static int
fail(struct file_aside *f, const char *what, const char *name)
{
    f->error = errno;
    snprintf(f->why, sizeof f->why, "cannot %s %s: %s", what, name, strerror(f->error));
    atomic_store_explicit(&f->failed, true, memory_order_relaxed);
    return f->error;
}

static bool
is_memory(const struct file_aside *f)
{
    return strcmp(f->name, FILE_ASIDE_MEMORY) == 0;
}

static int
open_work(struct file_job *job)
{
    struct file_aside *f = ((struct aside_job *)job)->file;
    slice_set(SLICE_LONG); /* of the thread, for good: nobody waits for its files but the next snapshot */
    f->fd = is_memory(f) ? fcntl(f->dir, F_DUPFD_CLOEXEC, 0)
                         : file_mode_create(f->dir, f->temp, O_WRONLY | O_TRUNC | O_NOFOLLOW, f->mode & file_mode_after(f->dir, f->name));
    if (f->fd < 0)
        return fail(f, "create the file", f->temp);
    return 0;
}

/* Does the system give huge pages to who asks for them? */
static bool
has_huge_pages(void)
{
    char modes[64] = "";
    int fd = open("/sys/kernel/mm/transparent_hugepage/enabled", O_RDONLY | O_CLOEXEC);
    bool known = fd >= 0 && read(fd, modes, sizeof modes - 1) > 0;
    if (fd >= 0)
        close(fd);
    return known && !strstr(modes, "[never]");
}

/* Does the file system write past the cache, and not only say so? One in memory takes O_DIRECT and copies all the same. */
static bool
is_on_disk(int fd)
{
    struct statx st;
    struct {
        uint32_t memory, offset;
    } align;
    if (statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &st) != 0 || !(st.stx_mask & STATX_DIOALIGN))
        return false;
    memcpy(&align, (const char *)&st + DIO_ALIGN_AT, sizeof align);
    return align.offset > 0 && align.offset <= BLOCK_ALIGN && align.memory <= BLOCK_ALIGN;
}

/* Has what comes go past the cache. Without memory for a block it does not. */
static void
begin_direct(struct file_aside *f)
{
    bool huge = has_huge_pages();
    f->block_size = huge ? HUGE_PAGE : SMALL_PAGES;
    f->write_size = SMALL_PAGES;
    f->block = aligned_alloc(huge ? HUGE_PAGE : BLOCK_ALIGN, f->block_size);
    if (f->block && huge)
        madvise(f->block, HUGE_PAGE, MADV_HUGEPAGE); /* refused: requests are a little longer */
    f->direct = f->block && fcntl(f->fd, F_SETFL, O_DIRECT) == 0;
}

/* Has the disk begin with what was written since the last time. Else the sync gives it all of 4 MiB at once, in the kernel, and who
 * shares the core waits 0.4 ms. What fails here fails the sync. */
static void
begin_sync(struct file_aside *f)
{
    f->syncs_ranges = sync_file_range(f->fd, (off_t)f->begun, (off_t)(f->bytes - f->begun), SYNC_FILE_RANGE_WRITE) == 0;
    f->begun = f->bytes;
    slice_yield(&f->work);
}

/* Waits piece by piece first, to see progress. The kernel reports a failed write only once, so that counts here already. */
static int
sync_all(struct file_aside *f)
{
    for (uint64_t at = f->synced; f->syncs_ranges && at < f->begun; at += BEGIN_BYTES) {
        if (sync_file_range(f->fd, (off_t)at, BEGIN_BYTES, SYNC_FILE_RANGE_WAIT_BEFORE) != 0)
            return fail(f, "sync the file", f->temp);
        atomic_store_explicit(&f->progressed, true, memory_order_relaxed);
    }
    f->begun = f->synced = f->bytes;
    return fdatasync(f->fd) != 0 ? fail(f, "sync the file", f->temp) : 0;
}

/* From now on through the cache. */
static void
end_direct(struct file_aside *f)
{
    f->direct = false;
    if (fcntl(f->fd, F_SETFL, 0) != 0)
        fail(f, "change the write mode of the file", f->temp);
}

static size_t
min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Writes some of the bytes, and tells how many: 0 also if something failed. */
static size_t
write_some(struct file_aside *f, const char *bytes, size_t n)
{
    ssize_t did = write(f->fd, bytes, n);
    if (did < 0 && errno == EINVAL && f->direct)
        end_direct(f); /* a file system that tells it only now */
    else if (did == 0 || (did < 0 && errno != EINTR)) {
        errno = did < 0 ? errno : EIO;
        fail(f, "write the file", f->temp);
    }
    slice_yield(&f->work);
    f->bytes += did > 0 ? (size_t)did : 0;
    atomic_store_explicit(&f->progressed, true, memory_order_relaxed);
    return did > 0 ? (size_t)did : 0;
}

/* As write_some. The speed of this write decides the size of the next. */
static size_t
write_pages(struct file_aside *f, const char *bytes, size_t n)
{
    const int64_t began_ns = clock_ns();
    const size_t did = write_some(f, bytes, min_size(n, f->write_size));
    const size_t in_time = did * WRITE_NS / (size_t)(clock_ns() - began_ns + 1);
    f->write_size = in_time - in_time % SMALL_PAGES + SMALL_PAGES;
    return did;
}

/* Writes what is in the block. Past the cache go only whole pages: not the file's last bytes, nor what a short write left. */
static void
write_block(struct file_aside *f)
{
    size_t at = 0;
    while (!f->error && at < f->filled) {
        size_t left = f->filled - at, pages = at % BLOCK_ALIGN == 0 ? left - left % BLOCK_ALIGN : 0;
        if (f->direct && pages == 0)
            end_direct(f);
        else if (f->direct)
            at += write_pages(f, f->block + at, pages);
        else
            at += write_some(f, f->block + at, min_size(left, PIECE_BYTES));
    }
    f->filled = 0;
}

static void
add_to_block(struct file_aside *f, struct buf *bytes)
{
    size_t n = min_size(buf_pending(bytes), f->block_size - f->filled);
    memcpy(f->block + f->filled, buf_head(bytes), n);
    buf_consume(bytes, n);
    f->filled += n;
    if (f->filled == f->block_size)
        write_block(f);
}

static void
write_piece(struct file_aside *f, struct buf *bytes)
{
    buf_consume(bytes, write_some(f, buf_head(bytes), min_size(buf_pending(bytes), PIECE_BYTES)));
    if (!f->error && f->incremental && f->bytes - f->begun >= BEGIN_BYTES)
        begin_sync(f);
}

static int
append_work(struct file_job *job)
{
    struct aside_job *j = (struct aside_job *)job;
    struct file_aside *f = j->file;
    if (f->incremental && f->bytes == 0 && !f->block && buf_pending(&j->bytes) >= DIRECT_FROM) {
        if (is_on_disk(f->fd))
            begin_direct(f);
        if (f->direct)
            fallback_end(FALLBACK_DIRECT_IO);
        else if (!is_memory(f))
            fallback_use(FALLBACK_DIRECT_IO, "the data directory does not offer direct writes");
    }
    while (!f->error && buf_pending(&j->bytes) > 0) {
        if (f->direct)
            add_to_block(f, &j->bytes);
        else
            write_piece(f, &j->bytes);
    }
    return !f->error && f->incremental && !f->direct && f->bytes - f->synced >= SYNC_EVERY ? sync_all(f) : f->error;
}

/* Lets go of a file that another took the place of: first what the system has cached of it, in pieces. Else the last close frees all
 * of it at once, in the kernel, and who shares the core waits for milliseconds. Not the file's bytes: others may read it still. */
static void
forget(struct file_aside *f, int fd)
{
    struct stat st;
    if (fd < 0)
        return;
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 0)
        for (off_t at = 0; at < st.st_size; at += FORGET_BYTES) {
            posix_fadvise(fd, at, FORGET_BYTES, POSIX_FADV_DONTNEED);
            slice_yield(&f->work);
        }
    close(fd);
}

/* Another file than the one to be replaced gets a second name. False: it would be lost. */
static bool
keep_other(struct file_aside *f)
{
    char kept[FILE_ASIDE_NAME_MAX + 64];
    const struct kept_file there = kept_stat(f->dir, f->name);
    if (!f->guarded || there.bytes == 0 || kept_is_same(&there, &f->replaces))
        return true;
    kept_name(f->dir, f->name, kept, sizeof kept);
    if (!kept[0] || !kept_make(f->dir, f->name, kept)) {
        fail(f, "back up the externally replaced file", f->name);
        return false;
    }
    log_warning("%s is not the file that this server loaded or saved last: it is kept as %s; to load it, start once with --restore-from that file", f->name, kept);
    return true;
}

static void
put_in_place(struct file_aside *f)
{
    if (!keep_other(f))
        return;
    const struct kept_file written = kept_stat(f->dir, f->temp);
    if (f->guarded) {
        last_save_write(f->dir, LAST_SAVE_LATEST, &written);
        f->fingerprint = dbfile_seen_fingerprint(f->dir, f->temp);
        last_save_add_snapshot(f->dir, f->fingerprint);
    }
    const uint64_t replaced = f->guarded ? dbfile_seen_fingerprint(f->dir, f->name) : 0;
    int old = openat(f->dir, f->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (old < 0 && errno != ENOENT)
        log_notice("cannot open %s to free its disk space gradually, so other disk writes may stall briefly: %s", f->name, strerror(errno));
    if (renameat(f->dir, f->temp, f->dir, f->name) != 0)
        fail(f, "rename the temporary file to", f->name);
    else if (!fd_sync_names(f->dir))
        fail(f, "sync the directory of the file", f->name);
    else
        f->kept = true;
    if (f->kept && f->guarded)
        last_save_drop_snapshot(f->dir, replaced);
    f->file = kept_stat(f->dir, f->name);
    forget(f, old);
}

/* The file is written: whole on the disk, and then in its place if it is wanted still. */
static void
complete(struct file_aside *f)
{
    write_block(f);
    if (!is_memory(f))
        file_mode_limit(f->fd, file_mode_after(f->dir, f->name)); /* somebody may have run chmod meanwhile */
    if (!f->error && fsync(f->fd) != 0)
        fail(f, "sync the file", f->temp);
    if (f->error)
        close(f->fd);
    else if (close(f->fd) != 0)
        fail(f, "close the file", f->temp);
    else if (is_memory(f))
        f->kept = true;
    else if (atomic_load(&f->keep))
        put_in_place(f);
}

static int
finish_work(struct file_job *job)
{
    struct file_aside *f = ((struct aside_job *)job)->file;
    if (f->fd >= 0 && atomic_load(&f->keep) && !f->error)
        complete(f);
    else if (f->fd >= 0)
        close(f->fd);
    if (!f->kept && !is_memory(f))
        unlinkat(f->dir, f->temp, 0); /* is not there any more if the rename was done */
    free(f->block);
    return f->error;
}

/* ---- on the main thread ------------------------------------------------------------------------------------------------- */

static void
free_job(struct file_job *job)
{
    struct aside_job *j = (struct aside_job *)job;
    buf_destroy(&j->bytes);
    free(j);
}

static void
append_done(struct file_job *job)
{
    struct aside_job *j = (struct aside_job *)job;
    buf_clear(&j->bytes, SIZE_MAX);
    if (j->bytes.cap > SPARE_BYTES)
        buf_destroy(&j->bytes);
    job->next = j->file->spare;
    j->file->spare = job;
}

static struct aside_job *
take_spare(struct file_aside *f)
{
    struct file_job *job = f->spare;
    if (job)
        f->spare = job->next;
    return (struct aside_job *)job;
}

static void
finish_done(struct file_job *job)
{
    struct file_aside *f = ((struct aside_job *)job)->file;
    struct file_aside_end end = {.kept = f->kept, .error = f->error, .why = f->why, .bytes = f->bytes, .file = f->file, .fingerprint = f->fingerprint};
    if (!f->error && f->short_of_memory)
        end = (struct file_aside_end){.error = ENOMEM, .why = "out of memory for the write buffer", .bytes = f->bytes};
    f->finished(f->arg, &end);
    while (f->spare)
        free_job((struct file_job *)take_spare(f));
    free(f);
}

static void
fill_job(struct aside_job *j, struct file_aside *f, int (*work)(struct file_job *), void (*done)(struct file_job *))
{
    j->job.work = work;
    j->job.done = done;
    j->file = f;
}

struct file_aside *
file_aside_begin(struct file_thread *t, int dir, const char *name, mode_t mode, bool incremental, const struct kept_file *replaces)
{
    struct file_aside *f = calloc(1, sizeof *f);
    struct aside_job *j = calloc(1, sizeof *j);
    if (!f || !j) {
        free(f);
        free(j);
        return NULL;
    }
    xassert(strlen(name) < sizeof f->name);
    f->thread = t;
    f->dir = dir;
    f->fd = -1;
    f->mode = mode;
    f->incremental = incremental;
    f->guarded = replaces != NULL;
    f->replaces = replaces ? *replaces : (struct kept_file){0};
    snprintf(f->name, sizeof f->name, "%s", name);
    snprintf(f->temp, sizeof f->temp, TEMP_PREFIX "%d" TEMP_SUFFIX, (int)getpid());
    fill_job(&f->last, f, finish_work, finish_done);
    fill_job(j, f, open_work, free_job);
    file_thread_add(t, &j->job);
    return f;
}

bool
file_aside_append(struct file_aside *f, struct buf *bytes)
{
    struct aside_job *j = buf_failed(bytes) ? NULL : take_spare(f);
    if (!j && !buf_failed(bytes))
        j = calloc(1, sizeof *j);
    if (!j) {
        f->short_of_memory = true;
        return false;
    }
    struct buf written = j->bytes;
    fill_job(j, f, append_work, append_done);
    j->bytes = *bytes;
    j->job.bytes = bytes->cap;
    *bytes = written;
    file_thread_add(f->thread, &j->job);
    return true;
}

bool
file_aside_failed(const struct file_aside *f)
{
    return f->short_of_memory || atomic_load_explicit(&f->failed, memory_order_relaxed);
}

bool
file_aside_take_progress(struct file_aside *f)
{
    return atomic_exchange_explicit(&f->progressed, false, memory_order_relaxed);
}

void
file_aside_finish(struct file_aside *f, bool keep, file_aside_finished_fn *finished, void *arg)
{
    atomic_store(&f->keep, keep && !f->short_of_memory);
    f->finished = finished;
    f->arg = arg;
    file_thread_add(f->thread, &f->last.job);
}

void
file_aside_cancel(struct file_aside *f)
{
    atomic_store(&f->keep, false);
}

/* ---- what the dead left -------------------------------------------------------------------------------------------------- */

static bool
is_temp(const char *name)
{
    size_t prefix = strlen(TEMP_PREFIX), digits = strspn(name + (strncmp(name, TEMP_PREFIX, prefix) == 0 ? prefix : 0), "0123456789");
    return strncmp(name, TEMP_PREFIX, prefix) == 0 && digits > 0 && strcmp(name + prefix + digits, TEMP_SUFFIX) == 0;
}

void
file_aside_sweep(int dir)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    struct dirent *e;
    if (!d) {
        log_warning("cannot look for unfinished .rdb files that a dead process may have left: %s", strerror(errno));
        if (fd >= 0)
            close(fd);
        return;
    }
    while ((e = readdir(d)))
        if (is_temp(e->d_name) && unlinkat(dir, e->d_name, 0) == 0)
            log_notice("removed the unfinished file %s, left by a process that died", e->d_name);
    closedir(d);
}
