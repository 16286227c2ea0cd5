/* library_set.c - see library_set.h. */
#include "cli/library_set.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"

/* Cuts the name out of "#!lua name=NAME", where it may stand in quotes. */
static const char *
cut_name(char *line)
{
    char *name = strcasestr(line, "name=");
    if (!name)
        return line;
    name += strlen("name=");
    name += strspn(name, "\"'");
    name[strcspn(name, "\"' \t\r")] = '\0';
    return name;
}

enum library_verdict
library_set_add(struct library_set *set, const struct primary *from, const char *code, size_t len)
{
    const json_int_t checksum = (json_int_t)crc64(0, code, len);
    const char *end = memchr(code, '\n', len);
    char *line = strndup(code, end ? (size_t)(end - code) : len);
    const char *name = line ? cut_name(line) : "";
    enum library_verdict verdict = LIBRARY_LEFT_OUT;
    if (!set->checksums)
        set->checksums = json_object();
    const json_t *known = json_object_get(set->checksums, name);
    if (known && json_integer_value(known) == checksum)
        verdict = LIBRARY_KNOWN;
    else if (!known && line &&
        json_object_set_new_nocheck(set->checksums, name, json_integer(checksum)) == 0)
        verdict = LIBRARY_NEW;
    else
        snprintf(set->why, sizeof set->why, "the function library '%.100s' of %s:%" PRId64 ": %s",
            name, from->host, from->port,
            known ? "the file has another primary's code under this name; run FUNCTION LOAD "
                    "REPLACE on all primaries"
                  : "out of memory");
    free(line);
    return verdict;
}

void
library_set_destroy(struct library_set *set)
{
    json_decref(set->checksums);
}
