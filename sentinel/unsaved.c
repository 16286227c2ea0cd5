/* unsaved.c - see unsaved.h. */
#include "sentinel/unsaved.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"

#define REPEAT_MS 600000

struct unsaved {
    struct unsaved *next;
    char *path;
    int error;
    int64_t told_ms;
};

static struct unsaved *first; /* global like the log, so callers need no struct sentinel */

/* Its place in the list, or the list's end. */
static struct unsaved **
find(const char *path)
{
    struct unsaved **place = &first;
    while (*place && strcmp((*place)->path, path) != 0)
        place = &(*place)->next;
    return place;
}

static const char *
advice(int error)
{
    switch (error) {
    case EBUSY:
        return "; the file is a mount point and cannot be replaced: mount its directory instead";
    case EACCES:
    case EPERM:
        return "; this user needs write permission on its directory";
    default:
        return "";
    }
}

void
unsaved_report(const char *path, int error)
{
    struct unsaved **place = find(path), *x = *place;
    if (x && x->error == error && clock_ms() - x->told_ms < REPEAT_MS)
        return;
    if (!x) {
        x = *place = need(sizeof *x);
        x->path = need_copy(path);
    }
    x->error = error;
    x->told_ms = clock_ms();
    log_warning("cannot write %s: %s%s", path, strerror(error), advice(error));
}

void
unsaved_end(const char *path)
{
    struct unsaved **place = find(path), *x = *place;
    if (!x)
        return;
    log_notice("%s can be written again", path);
    *place = x->next;
    free(x->path);
    free(x);
}
