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
#include "lib/base/file_mode.h"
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

enum backup_kind
restored_kind(enum loading_source source)
{
    if (source == LOADING_NOTHING)
        return BACKUP_UNREADABLE;
    return source == LOADING_RDB ? BACKUP_SNAPSHOT : BACKUP_LOG;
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
    return open(path, flags | O_CLOEXEC | O_NOFOLLOW, FILE_MODE);
}

/* Scans the `len` bytes at `at` alone, and only if the note has all of them. */
static bool
scan_line(const char *note, ssize_t got, size_t at, size_t len, uint64_t *first, uint64_t *second)
{
    char line[LINE_BYTES + 1] = "";
    if (got < (ssize_t)(at + len))
        return false;
    memcpy(line, note + at, len);
    return second ? sscanf(line, "%" SCNx64 " %" SCNx64, first, second) == 2
                  : sscanf(line, "%" SCNx64, first) == 1;
}

struct restore_note
restored_read(const char *dir)
{
    char text[LINE_BYTES + ARGUMENT_BYTES + MEMBER_BYTES];
    struct restore_note n = {0};
    struct restored_argument *a = &n.argument;
    const int fd = open_note(dir, O_RDONLY);
    const ssize_t got = fd < 0 ? -1 : pread(fd, text, sizeof text, 0);
    const int error = errno;
    if (fd >= 0)
        close(fd);
    if (got < 0 && error != ENOENT && access(dir, X_OK) == 0) {
        n.error = error;
        log_warning("cannot read %s/" RESTORED_NAME ": %s", dir, strerror(error));
    }
    if (!scan_line(text, got, 0, LINE_BYTES, &n.last.checksum, &n.last.ticket))
        n.last = (struct restored){0};
    a->known = scan_line(text, got, LINE_BYTES, ARGUMENT_BYTES, &a->checksum, NULL);
    a->replicated = a->known && text[LINE_BYTES + ARGUMENT_BYTES - 2] == '1';
    if (a->known &&
        !scan_line(text, got, LINE_BYTES + ARGUMENT_BYTES, MEMBER_BYTES, &a->receipt, &a->file))
        a->receipt = 0;
    return n;
}

struct backup_decision
restored_decide(struct backup_start *start, const struct survey_file *named)
{
    const struct backup_facts facts = {.start = start};
    const struct backup_decision d = backup_decide(&facts);
    if (d.verdict != BACKUP_READ_FILE)
        return d;
    start->file = restored_checksum(named);
    start->is_read = true;
    return backup_decide(&facts);
}

void
restored_explain(char *why, size_t room, const char *dir, const char *from, int error)
{
    snprintf(why, room,
        "cannot read %s/" RESTORED_NAME ", which says whether %s was restored here already: %s; "
        "make it readable, or start without --restore-from. Nothing is changed",
        dir, from, strerror(error));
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

bool
restored_note_argument(const char *dir, const struct restored_argument *a)
{
    char line[ARGUMENT_BYTES + MEMBER_BYTES + 1];
    const struct restore_note n = restored_read(dir);
    errno = n.error;
    if (n.error != 0 || (n.last.checksum == 0 && !restored_note(dir, &(struct restored){0})))
        return false;
    snprintf(line, sizeof line, "%016" PRIx64 " %d\n%016" PRIx64 " %016" PRIx64 "\n", a->checksum,
        a->replicated, a->receipt, a->file);
    return write_line(dir, 0, line, ARGUMENT_BYTES + MEMBER_BYTES, LINE_BYTES);
}
