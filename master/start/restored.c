/* restored.c - see restored.h. */
#include "master/start/restored.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/base/kept.h"
#include "master/start/identity.h"
#include "replication/replica/token_file.h"

#define LINE_BYTES 51                     /* three numbers, each with what follows it */
#define ARGUMENT_BYTES 19                 /* the second line: a number and a digit */
#define MEMBER_BYTES 34                   /* the third line: two numbers */
#define FNV_PRIME UINT64_C(0x100000001b3) /* of the hash FNV-1a with 64 bits */

uint64_t
restored_checksum(const struct survey_file *backup)
{
    char piece[64 << 10];
    ssize_t n;
    uint64_t sum = crc64(backup->bytes, &backup->ticket, sizeof backup->ticket);
    int fd = open(backup->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    sum = crc64(sum, backup->lineage, sizeof backup->lineage);
    /* Not crc64: a snapshot ends with that, so all snapshots of one length would have one sum. */
    while ((n = read(fd, piece, sizeof piece)) > 0)
        for (ssize_t i = 0; i < n; i++)
            sum = (sum ^ (unsigned char)piece[i]) * FNV_PRIME;
    close(fd);
    return n < 0 ? 0 : sum | 1;
}

uint64_t
restored_checksum_until(const char *from, const struct restore_until *until)
{
    const int64_t wanted[] = {until->kind, until->second};
    return crc64(crc64(0, from, strlen(from)), wanted, sizeof wanted) | 1;
}

uint64_t
restored_checksum_argument(const char *from)
{
    return from ? crc64(0, from, strlen(from)) | 1 : 0;
}

static bool
has_own_lineage(const struct survey_file *f, const char *dir)
{
    struct identity id;
    struct shm_error e;
    uint8_t lineage[sizeof f->lineage];
    return f->ours && identity_read(&id, dir, &e) && identity_lineage(&id, lineage) &&
        memcmp(lineage, f->lineage, sizeof lineage) == 0;
}

bool
restored_may_be_own(const struct survey_file *backup, const char *dir)
{
    struct token_file token;
    return backup->exported || has_own_lineage(backup, dir) ||
        (backup->group != 0 && token_file_read(&token, dir) && token.list.id == backup->group);
}

static int
open_note(const char *dir, int flags)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" RESTORED_NAME, dir);
    return open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0644);
}

static int read_error; /* see restored_read_error */

/* False: the note does not have these bytes, or cannot be read. */
static bool
read_line(const char *dir, char *line, size_t n, off_t at)
{
    const int fd = open_note(dir, O_RDONLY);
    const ssize_t got = fd < 0 ? -1 : pread(fd, line, n, at);
    const int error = errno;
    if (got < 0 && error != ENOENT && access(dir, X_OK) == 0) {
        read_error = error;
        log_warning("cannot read %s/" RESTORED_NAME ": %s", dir, strerror(error));
    }
    if (fd >= 0)
        close(fd);
    return got == (ssize_t)n;
}

int
restored_read_error(void)
{
    return read_error;
}

struct restored
restored_read(const char *dir)
{
    char line[LINE_BYTES + 1] = "";
    struct restored r;
    bool whole = read_line(dir, line, LINE_BYTES, 0) &&
        sscanf(line, "%" SCNx64 " %" SCNx64, &r.checksum, &r.ticket) == 2;
    return whole ? r : (struct restored){0};
}

bool
restored_note_keys(const char *dir)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" KEPT_RESTORED_KEYS, dir);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return fd >= 0 && close(fd) == 0;
}

static bool
write_line(const char *dir, int flags, const char *line, size_t n, off_t at)
{
    int fd = open_note(dir, O_WRONLY | O_CREAT | flags);
    if (fd < 0)
        return false;
    bool written = lseek(fd, at, SEEK_SET) == at && fd_write_all(fd, line, n) && fsync(fd) == 0;
    close(fd);
    return written && fd_sync_directory(dir);
}

bool
restored_note(const char *dir, const struct restored *r)
{
    char line[LINE_BYTES + 1];
    snprintf(line, sizeof line, "%016" PRIx64 " %016" PRIx64 " %016" PRIx64 "\n", r->checksum,
        r->ticket, UINT64_MAX);
    return write_line(dir, O_TRUNC, line, LINE_BYTES, 0);
}

struct restored_argument
restored_read_argument(const char *dir)
{
    char line[ARGUMENT_BYTES + 1] = "", more[MEMBER_BYTES + 1] = "";
    struct restored_argument a = {.known = true};
    bool whole = read_line(dir, line, ARGUMENT_BYTES, LINE_BYTES) &&
        sscanf(line, "%" SCNx64, &a.checksum) == 1;
    a.replicated = line[ARGUMENT_BYTES - 2] == '1';
    if (whole && read_line(dir, more, MEMBER_BYTES, LINE_BYTES + ARGUMENT_BYTES) &&
        sscanf(more, "%" SCNx64 " %" SCNx64, &a.receipt, &a.file) != 2)
        a.receipt = 0;
    return whole ? a : (struct restored_argument){0};
}

bool
restored_note_argument(const char *dir, const struct restored_argument *a)
{
    char line[ARGUMENT_BYTES + MEMBER_BYTES + 1];
    read_error = 0;
    const bool is_empty = restored_read(dir).checksum == 0;
    errno = read_error;
    if (read_error != 0 || (is_empty && !restored_note(dir, &(struct restored){0})))
        return false;
    snprintf(line, sizeof line, "%016" PRIx64 " %d\n%016" PRIx64 " %016" PRIx64 "\n", a->checksum,
        a->replicated, a->receipt, a->file);
    return write_line(dir, 0, line, ARGUMENT_BYTES + MEMBER_BYTES, LINE_BYTES);
}
