/* nameless.c - see nameless.h. */
#include "cli/nameless.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char *directory = ".";

bool
nameless_set_directory(const char *path)
{
    const int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return false;
    close(fd);
    directory = path;
    return true;
}

bool
nameless_create_in(struct nameless *f, const char *path)
{
    char name[PATH_MAX];
    snprintf(name, sizeof name, "%s/kvstash-take-XXXXXX", path);
    f->fd = mkostemp(name, O_CLOEXEC);
    if (f->fd < 0)
        return false;
    unlink(name);
    snprintf(f->path, sizeof f->path, "/proc/self/fd/%d", f->fd);
    return true;
}

bool
nameless_create(struct nameless *f)
{
    return nameless_create_in(f, directory);
}

void
nameless_drop(struct nameless *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}
