/* lines.c - see lines.h. */
#include "sentinel/lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *
line_value(const char *line, const char *name, size_t *len)
{
    size_t n = strlen(name);
    if (strncmp(line, name, n) != 0 || line[n] != ':')
        return NULL;
    line += n + 1;
    *len = strcspn(line, "\r\n");
    return line;
}

const char *
lines_value(const char *text, const char *name, size_t *len)
{
    for (const char *line = text; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        const char *value = line_value(line, name, len);
        if (value)
            return value;
    }
    return NULL;
}

uint64_t
lines_number(const char *text, const char *name)
{
    size_t len;
    const char *value = lines_value(text, name, &len);
    return value ? strtoull(value, NULL, 10) : 0;
}

void
lines_copy(const char *text, const char *name, char *value, size_t size)
{
    size_t len = 0;
    const char *found = lines_value(text, name, &len);
    snprintf(value, size, "%.*s", (int)len, found ? found : "");
}
