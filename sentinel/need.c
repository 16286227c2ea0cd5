/* need.c - see need.h. */
#include "sentinel/need.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log/log.h"

void *
needed(void *p)
{
    if (p)
        return p;
    log_warning("out of memory: this sentinel is exiting");
    exit(1);
}

void *
need(size_t n)
{
    return needed(calloc(1, n));
}

void *
need_more(void *p, size_t n)
{
    return needed(realloc(p, n));
}

char *
need_copy(const char *text)
{
    return text ? needed(strdup(text)) : NULL;
}

void
need_replace(char **place, const char *text)
{
    char *copy = text && text[0] ? need_copy(text) : NULL;
    free(*place);
    *place = copy;
}
