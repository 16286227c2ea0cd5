/* start_dir.c - see start_dir.h. */
#include "master/start/start_dir.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "master/start/data_dir.h"

/* Where the server was started. The first call stores it, before the server changes its
 * directory. */
static const char *
initial_directory(void)
{
    static char path[PATH_MAX];
    if (!path[0] && !getcwd(path, sizeof path))
        strcpy(path, ".");
    return path;
}

void
start_dir_path(char *to, size_t size, const char *name)
{
    bool absolute = name[0] == '/';
    snprintf(to, size, "%s%s%s", absolute ? "" : initial_directory(), absolute ? "" : "/", name);
}

bool
start_dir_is_same(const char *a, const char *b)
{
    char path_a[2 * PATH_MAX], path_b[2 * PATH_MAX];
    start_dir_path(path_a, sizeof path_a, a);
    start_dir_path(path_b, sizeof path_b, b);
    return strcmp(path_a, path_b) == 0 || fd_is_same_file(path_a, path_b);
}

/* "-" is standard input, and stays. */
static void
make_absolute(const char **name)
{
    char path[2 * PATH_MAX];
    if (!*name || (*name)[0] == '/' || strcmp(*name, "-") == 0)
        return;
    start_dir_path(path, sizeof path, *name);
    char *copy = strdup(path); /* for the program's life */
    *name = copy ? copy : *name;
}

void
start_dir_leave(struct options *o, const char *dir, bool make)
{
    char path[2 * PATH_MAX];
    start_dir_path(path, sizeof path, dir);
    if (make)
        data_dir_make(path);
    if (chdir(path) != 0)
        return;
    make_absolute(&o->file);
    make_absolute(&o->redis_conf);
    make_absolute(&o->restore_from);
}
