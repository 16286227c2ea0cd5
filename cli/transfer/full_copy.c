/* full_copy.c - see full_copy.h. */
#include "cli/transfer/full_copy.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/interrupt.h"
#include "cli/transfer/import_request.h"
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
full_copy_tell_valkey_version(struct link *link)
{
    struct resp_value *reply = link_command(link, 3,
        (struct resp_arg[]){import_text("REPLCONF"), import_text("version"), import_text("9.0.0")});
    const bool ok = reply != NULL;
    resp_value_destroy(reply);
    return ok;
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
        sscanf(line, "$EOF:%40s", copy->mark) == 1 ||
        fail(link, "the server sent no snapshot", line + (line[0] == '-'));
}

/* How many of the pending bytes belong to the copy? The last ones may begin its mark. */
static size_t
next_part(const struct full_copy *copy, const struct buf *in, uint64_t done, bool *is_last)
{
    const size_t pending = buf_pending(in), mark_len = strlen(copy->mark);
    if (mark_len == 0) {
        *is_last = pending >= copy->bytes - done;
        return *is_last ? (size_t)(copy->bytes - done) : pending;
    }
    const char *mark = pending > 0 ? memmem(buf_head(in), pending, copy->mark, mark_len) : NULL;
    *is_last = mark != NULL;
    return mark ? (size_t)(mark - buf_head(in)) : pending > mark_len ? pending - mark_len : 0;
}

bool
full_copy_receive(
    struct link *link, const struct full_copy *copy, int fd, struct progress *progress)
{
    struct buf *in = &link->in;
    bool is_last = false;
    for (uint64_t done = 0; !is_last;) {
        const size_t n = next_part(copy, in, done, &is_last);
        if (n > 0 && !fd_write_all(fd, buf_head(in), n))
            return fail(link, "its snapshot cannot be stored", strerror(errno));
        buf_consume(in, n + (is_last ? strlen(copy->mark) : 0));
        done += n;
        if (progress)
            progress_at(progress, done, NULL);
        if (!is_last && !receive(link))
            return false;
    }
    return true;
}
