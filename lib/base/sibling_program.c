/* sibling_program.c - see sibling_program.h. */
#include "lib/base/sibling_program.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void
replace_name(const char *program, const char *name, char *path, size_t size)
{
    const char *slash = strrchr(program, '/');
    snprintf(path, size, "%.*s%s", slash ? (int)(slash - program + 1) : 0, program, name);
}

void
sibling_program_path(const char *program, const char *name, char *path, size_t size)
{
    char target[PATH_MAX];
    replace_name(program, name, path, size);
    if (access(path, F_OK) != 0 && realpath(program, target))
        replace_name(target, name, path, size);
}
