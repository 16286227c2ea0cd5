/* lines.c - see lines.h. */
#include "sentinel/lines.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"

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

/* A sentinel searches the INFO of each server ten times a second. strstr does that much faster than
 * a comparison with each of its hundreds of lines. */
const char *
lines_value(const char *text, const char *name, size_t *len)
{
    xassert(name[0] != '\0');
    if (!text)
        return NULL;
    for (const char *at = strstr(text, name); at; at = strstr(at + 1, name)) {
        const bool begins_line = at == text || at[-1] == '\n';
        const char *value = begins_line ? line_value(at, name, len) : NULL;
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
