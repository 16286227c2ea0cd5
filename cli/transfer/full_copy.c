/* full_copy.c - see full_copy.h. */
#include "cli/transfer/full_copy.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/interrupt.h"
#include "lib/base/fd.h"

#define LINE_MAX_BYTES 512u

static bool
fail(struct link *link, const char *what, const char *why)
{
    char name[LINK_HOST_MAX];
    link_name(&link->address, name, sizeof name);
    snprintf(link->error, sizeof link->error, "%s: %s: %s", name, what, why);
    return false;
}

static bool
receive(struct link *link)
{
    return interrupt_seen() ? fail(link, "snapshot transfer", "interrupted") : link_receive(link);
}

/* The next line, without its end. */
static bool
read_line(struct link *link, char line[LINE_MAX_BYTES])
{
    struct buf *in = &link->in;
    const char *end;
    while (buf_pending(in) == 0 || !(end = memchr(buf_head(in), '\n', buf_pending(in)))) {
        if (buf_pending(in) >= LINE_MAX_BYTES)
            return fail(link, "the server sent no snapshot", "its reply line is too long");
        if (!receive(link))
            return false;
    }
    size_t length = (size_t)(end - buf_head(in));
    snprintf(line, LINE_MAX_BYTES, "%.*s", (int)length, buf_head(in));
    line[strcspn(line, "\r")] = '\0';
    buf_consume(in, length + 1);
    return true;
}

bool
full_copy_await(struct link *link, struct full_copy *copy)
{
    char line[LINE_MAX_BYTES];
    *copy = (struct full_copy){0};
    do {
        if (!read_line(link, line))
            return false;
    } while (!line[0] || strcmp(line, "+OK") == 0 ||
        sscanf(line, "+FULLRESYNC %40s %" SCNu64, copy->id, &copy->offset) == 2);
    copy->resumes = sscanf(line, "+CONTINUE %40s", copy->id) == 1;
    return copy->resumes || sscanf(line, "$%" SCNu64, &copy->bytes) == 1 ||
        fail(link, "the server sent no snapshot", line + (line[0] == '-'));
}

bool
full_copy_receive(struct link *link, uint64_t bytes, int fd, struct progress *progress)
{
    struct buf *in = &link->in;
    for (uint64_t done = 0; done < bytes;) {
        if (buf_pending(in) == 0 && !receive(link))
            return false;
        size_t n = buf_pending(in) < bytes - done ? buf_pending(in) : (size_t)(bytes - done);
        if (!fd_write_all(fd, buf_head(in), n))
            return fail(link, "its snapshot cannot be stored", strerror(errno));
        buf_consume(in, n);
        done += n;
        if (progress)
            progress_at(progress, done, NULL);
    }
    return true;
}
