/* survey_others.c - files that a start does not look at, though they may be its data (see survey.h).
 *
 * People put a backup back under the name that it had elsewhere, still packed, or without the
 * directory that it belongs into. Names are all that is looked at.
 */
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "persist/survey.h"

#define TOLD_MAX 5u

/* What the parameters name was looked at; what a server keeps or leaves behind is no news. */
static bool
is_known(const struct survey_names *n, const char *name)
{
    return strcmp(name, n->dbfilename) == 0 || strcmp(name, n->appenddirname) == 0 ||
        strcmp(name, n->appendfilename) == 0 || strncmp(name, "temp-", 5) == 0 ||
        strstr(name, ".kept-");
}

static bool
is_like_data(const char *name)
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
    unsigned told = 0;
    size_t used = 0;
    DIR *dir = opendir(names->dir);
    text[0] = '\0';
    for (const struct dirent *d; dir && told < TOLD_MAX && (d = readdir(dir)) != NULL;) {
        if (is_known(names, d->d_name) || !is_like_data(d->d_name) || used + 300 > size)
            continue;
        used += (size_t)snprintf(
            text + used, size - used, "%s%.255s", told++ > 0 ? ", " : "", d->d_name);
    }
    if (dir)
        closedir(dir);
    return told > 0;
}
