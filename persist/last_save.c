/* last_save.c - see last_save.h. */
#include "persist/last_save.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"

#define NAME "kvstash.saved"
#define LINE_BYTES 51 /* three numbers, each with a separator */
#define NOTE_LINE 2u

static pthread_mutex_t note_lock = PTHREAD_MUTEX_INITIALIZER;

static void
log_failure(const char *what)
{
    log_notice("cannot %s " NAME
               ", which identifies the last saved .rdb file: %s; a start may keep "
               "that file under a second name, or prefer it to the append-only file",
        what, strerror(errno));
}

static void
write_line(int dir, unsigned which, const uint64_t number[3], bool syncs)
{
    char line[LINE_BYTES + 1];
    int fd = openat(dir, NAME, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, FILE_MODE);
    if (fd < 0) {
        log_failure("write");
        return;
    }
    snprintf(line, sizeof line, "%016lx %016lx %016lx\n", (unsigned long)number[0],
        (unsigned long)number[1], (unsigned long)number[2]);
    errno = ENOSPC; /* for a short write */
    if (pwrite(fd, line, LINE_BYTES, (off_t)which * LINE_BYTES) != LINE_BYTES) {
        log_failure("write");
        unlinkat(dir, NAME, 0);
    } else if (syncs && fdatasync(fd) != 0) {
        log_failure("sync");
    }
    close(fd);
}

static bool
read_line(int dir, unsigned which, uint64_t number[3])
{
    char line[LINE_BYTES + 1] = "";
    int fd = openat(dir, NAME, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 && errno != ENOENT)
        log_failure("read");
    if (fd < 0)
        return false;
    bool ok = pread(fd, line, LINE_BYTES, (off_t)which * LINE_BYTES) == LINE_BYTES &&
        sscanf(line, "%" SCNx64 " %" SCNx64 " %" SCNx64, &number[0], &number[1], &number[2]) == 3;
    close(fd);
    return ok;
}

void
last_save_write(int dir, enum last_save_line which, const struct kept_file *f)
{
    write_line(dir, which, (uint64_t[]){f->inode, f->bytes, (uint64_t)f->changed_ns}, false);
}

bool
last_save_read(int dir, enum last_save_line which, struct kept_file *f)
{
    uint64_t n[3];
    if (!read_line(dir, which, n))
        return false;
    *f = (struct kept_file){.inode = n[0], .bytes = n[1], .changed_ns = (int64_t)n[2]};
    return true;
}

/* ---- the note on the append-only file -------------------------------------------------------- */

struct last_save_log_note
last_save_read_log(int dir)
{
    uint64_t n[3];
    if (!read_line(dir, NOTE_LINE, n) || n[2] > LAST_SAVE_DEFAULT_LOG)
        return (struct last_save_log_note){0};
    return (struct last_save_log_note){{n[0], n[1]}, (enum last_save_log)n[2]};
}

static struct last_save_log_note
lock_note(int dir)
{
    pthread_mutex_lock(&note_lock);
    return last_save_read_log(dir);
}

static void
unlock_note(int dir, struct last_save_log_note note)
{
    const struct last_save_log_note old = last_save_read_log(dir);
    const bool has_moved = memcmp(note.snapshots, old.snapshots, sizeof old.snapshots) != 0;
    if (note.log != old.log || (has_moved && note.log != LAST_SAVE_NO_LOG))
        write_line(
            dir, NOTE_LINE, (uint64_t[]){note.snapshots[0], note.snapshots[1], note.log}, true);
    pthread_mutex_unlock(&note_lock);
}

void
last_save_begin_log(int dir, enum last_save_log log, uint64_t snapshot)
{
    const bool is_new = lock_note(dir).log == LAST_SAVE_NO_LOG;
    unlock_note(dir, (struct last_save_log_note){{snapshot, snapshot}, log});
    if (is_new && !fd_sync_names(dir))
        log_failure("sync");
}

void
last_save_set_log(int dir, enum last_save_log log)
{
    struct last_save_log_note note = lock_note(dir);
    note.log = log;
    unlock_note(dir, note);
}

void
last_save_add_snapshot(int dir, uint64_t fingerprint)
{
    struct last_save_log_note note = lock_note(dir);
    note.snapshots[1] = fingerprint;
    unlock_note(dir, note);
}

void
last_save_drop_snapshot(int dir, uint64_t replaced)
{
    struct last_save_log_note note = lock_note(dir);
    if (note.snapshots[0] == replaced)
        note.snapshots[0] = note.snapshots[1];
    unlock_note(dir, note);
}

/* ---- the note in the region ------------------------------------------------------------------ */

uint64_t
last_save_name(const char *name)
{
    return crc64(0, name, strlen(name)) | 1;
}

void
last_save_note(struct persist_known_sh *k, const char *name, uint64_t ticket, uint64_t floor)
{
    atomic_store(&k->name, 0); /* a process that dies in here leaves no partial note */
    atomic_store(&k->ticket, ticket);
    atomic_store(&k->floor, floor);
    atomic_store(&k->name, last_save_name(name));
}
