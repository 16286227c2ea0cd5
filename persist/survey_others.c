/* survey_others.c - lists files that a start ignores, though they may be its data (see survey.h).
 *
 * People put a backup back under the name that it had elsewhere, still compressed, or outside the
 * directory in which it belongs. This module reads only the names.
 */
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "persist/survey.h"

#define LISTED_MAX 5u

/* The start has examined the files that the parameters name, and a server's own temporary and kept
 * files need no mention. */
static bool
is_expected_name(const struct survey_names *n, const char *name)
{
    return strcmp(name, n->dbfilename) == 0 || strcmp(name, n->appenddirname) == 0 ||
        strcmp(name, n->appendfilename) == 0 || strncmp(name, "temp-", 5) == 0 ||
        strstr(name, ".kept-");
}

static bool
is_data_file_name(const char *name)
{
    static const char *const parts[] = {".rdb", ".aof", "appendonly", "dump"};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (strcasestr(name, parts[i]))
            return true;
    return false;
}

bool
survey_others(const struct survey_names *names, char *text, size_t size)
{
    unsigned listed = 0;
    size_t used = 0;
    DIR *dir = opendir(names->dir);
    text[0] = '\0';
    for (const struct dirent *d; dir && listed < LISTED_MAX && (d = readdir(dir)) != NULL;) {
        if (is_expected_name(names, d->d_name) || !is_data_file_name(d->d_name) ||
            used + 300 > size)
            continue;
        used += (size_t)snprintf(
            text + used, size - used, "%s%.255s", listed++ > 0 ? ", " : "", d->d_name);
    }
    if (dir)
        closedir(dir);
    return listed > 0;
}
