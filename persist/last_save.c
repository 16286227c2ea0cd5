/* last_save.c - see last_save.h. */
#include "persist/last_save.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/log/log.h"

#define NAME "kvstash.saved"
#define LINE_BYTES 51 /* three numbers, each with what follows it */

static void
log_failure(const char *what)
{
    log_notice("cannot %s " NAME
               ", which identifies the last saved .rdb file: %s; a start may keep "
               "that file under a second name",
        what, strerror(errno));
}

void
last_save_write(int dir, enum last_save_line which, const struct kept_file *f)
{
    char line[LINE_BYTES + 1];
    int fd = openat(dir, NAME, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        log_failure("write");
        return;
    }
    snprintf(line, sizeof line, "%016lx %016lx %016lx\n", (unsigned long)f->inode,
        (unsigned long)f->bytes, (unsigned long)f->changed_ns);
    errno = ENOSPC; /* for a short write */
    if (pwrite(fd, line, LINE_BYTES, (off_t)which * LINE_BYTES) != LINE_BYTES) {
        log_failure("write");
        unlinkat(dir, NAME, 0);
    }
    close(fd);
}

bool
last_save_read(int dir, enum last_save_line which, struct kept_file *f)
{
    char line[LINE_BYTES + 1] = "";
    unsigned long inode, bytes, changed_ns;
    int fd = openat(dir, NAME, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 && errno != ENOENT)
        log_failure("read");
    if (fd < 0)
        return false;
    bool ok = pread(fd, line, LINE_BYTES, (off_t)which * LINE_BYTES) == LINE_BYTES &&
        sscanf(line, "%lx %lx %lx", &inode, &bytes, &changed_ns) == 3;
    close(fd);
    if (ok)
        *f = (struct kept_file){.inode = inode, .bytes = bytes, .changed_ns = (int64_t)changed_ns};
    return ok;
}

uint64_t
last_save_name(const char *name)
{
    return crc64(0, name, strlen(name)) | 1;
}

void
last_save_note(struct persist_known_sh *k, const char *name, uint64_t ticket, uint64_t floor)
{
    atomic_store(&k->name, 0); /* a process that dies in here leaves no half of a note */
    atomic_store(&k->ticket, ticket);
    atomic_store(&k->floor, floor);
    atomic_store(&k->name, last_save_name(name));
}
