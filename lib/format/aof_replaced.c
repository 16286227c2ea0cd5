/* aof_replaced.c - see aof_replaced.h. */
#include "lib/format/aof_replaced.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/format/aof_group.h"

#define MANIFEST_BYTES_MAX (16 << 20)

static bool
format_name(char name[AOF_NAME_MAX + 1], const char *prefix, int64_t sequence, const char *end)
{
    int n = snprintf(name, AOF_NAME_MAX + 1, "%s.%lld.%s", prefix, (long long)sequence, end);
    return n <= (int)AOF_NAME_MAX;
}

bool
aof_replaced_name(char name[AOF_NAME_MAX + 1], const char *prefix, int64_t sequence)
{
    return format_name(name, prefix, sequence, "replaced");
}

bool
aof_replaced_name_flushed(char name[AOF_NAME_MAX + 1], const char *prefix, int64_t sequence)
{
    return format_name(name, prefix, sequence, "flushed");
}

bool
aof_replaced_is_increment(const struct aof_file *f, const char *prefix)
{
    char name[AOF_NAME_MAX + 1];
    return aof_name_increment(name, prefix, f->sequence) && strcmp(name, f->name) == 0;
}

void
aof_replaced_format(const struct aof_log *log, struct buf *to)
{
    char comment[AOF_STAMP_LINE_MAX] = "";
    if (log->followed_s != 0)
        snprintf(comment, sizeof comment, "#TS:%lld\n", (long long)log->followed_s);
    aof_manifest_format_commented(&log->files, comment, to);
}

static int
parse_manifest(struct aof_log *log, const char *text, size_t n)
{
    struct aof_line second = {0};
    struct aof_error error;
    const char *end = memchr(text, '\n', n);
    if (end)
        aof_line_read(&second, end + 1, n - (size_t)(end + 1 - text), NULL);
    if (second.kind == AOF_LINE_STAMP)
        log->followed_s = second.seconds;
    enum aof_manifest_result result = aof_manifest_parse(&log->files, text, n, &error);
    return result == AOF_MANIFEST_OK ? 0 : result == AOF_MANIFEST_BAD ? EBADMSG : ENOMEM;
}

static int
read_manifest_fd(struct aof_log *log, int fd)
{
    struct stat st;
    if (fstat(fd, &st) != 0)
        return errno;
    if (!S_ISREG(st.st_mode) || st.st_size > MANIFEST_BYTES_MAX)
        return EBADMSG;
    log->written_s = st.st_mtime;
    char *text = malloc((size_t)st.st_size + 1);
    ssize_t n = text ? read(fd, text, (size_t)st.st_size) : -1;
    int error = n < 0 ? errno : parse_manifest(log, text, (size_t)n);
    free(text);
    return error;
}

int
aof_replaced_read(struct aof_log *log, int dir, const char *name)
{
    *log = (struct aof_log){0};
    int fd = openat(dir, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return errno;
    int error = read_manifest_fd(log, fd);
    close(fd);
    return error;
}
