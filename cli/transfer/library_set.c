/* library_set.c - see library_set.h. */
#include "cli/transfer/library_set.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/format/reserved.h"

#define REASON_MAX 224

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

/* Of a library or function in the reply to FUNCTION LIST. NULL: it has no such field. */
static const struct resp_value *
field_of(const struct resp_value *map, const char *name, enum resp_type type)
{
    for (size_t i = 0; map->type == RESP_ARRAY && i + 1 < map->count; i += 2) {
        const struct resp_value *key = &map->child[i], *value = key + 1;
        if (key->text && strcmp(key->text, name) == 0 && value->type == type)
            return value;
    }
    return NULL;
}

/* Returns {function: library}. Servers ignore the case of function names. */
static json_t *
read_functions(const struct resp_value *functions, const char *library)
{
    json_t *found = json_object();
    for (size_t i = 0; i < functions->count; i++) {
        const struct resp_value *name = field_of(&functions->child[i], "name", RESP_BULK);
        if (!name)
            continue;
        for (char *at = name->text; *at; at++)
            *at = (char)tolower((unsigned char)*at);
        json_object_set_new_nocheck(found, name->text, json_string_nocheck(library));
    }
    return found;
}

/* Only running a library's code shows its functions, so the primary has to list them. */
static void
list_libraries(struct library_set *set, const struct primaries *p, unsigned primary)
{
    const struct resp_arg words[] = {{.data = "FUNCTION", .len = 8}, {.data = "LIST", .len = 4}};
    const struct link_address address = primaries_address(p, primary);
    struct link link;
    struct resp_value *list = link_open(&link, &address) ? link_command(&link, 2, words) : NULL;
    json_decref(set->listed);
    set->listed = json_object();
    set->listed_primary = primary;
    for (size_t i = 0; list && list->type == RESP_ARRAY && i < list->count; i++) {
        const struct resp_value *name = field_of(&list->child[i], "library_name", RESP_BULK);
        const struct resp_value *functions = field_of(&list->child[i], "functions", RESP_ARRAY);
        if (name && functions)
            json_object_set_new_nocheck(
                set->listed, name->text, read_functions(functions, name->text));
    }
    resp_value_destroy(list);
    link_close(&link);
}

/* False: a library in the set has one of these functions; `why` (REASON_MAX bytes) names both. */
static bool
are_unique(const struct library_set *set, json_t *functions, char *why)
{
    for (void *at = json_object_iter(functions); at; at = json_object_iter_next(functions, at)) {
        const char *name = json_object_iter_key(at);
        const char *other = json_string_value(json_object_get(set->functions, name));
        if (other) {
            snprintf(why, REASON_MAX,
                "another primary's library '%.50s' also has the function '%.50s'; rename one of "
                "the functions, or run FUNCTION DELETE",
                other, name);
            return false;
        }
    }
    return true;
}

/* Leaves `why` as it is if memory is short. */
static enum library_verdict
add_named(struct library_set *set, const char *name, json_int_t checksum, char *why)
{
    const json_t *known = json_object_get(set->checksums, name);
    json_t *functions = json_object_get(set->listed, name);
    if (known && json_integer_value(known) == checksum)
        return LIBRARY_KNOWN;
    if (known) {
        snprintf(why, REASON_MAX,
            "the file has another primary's code under this name; run FUNCTION LOAD REPLACE on "
            "all primaries");
        return LIBRARY_LEFT_OUT;
    }
    if (functions &&
        (!are_unique(set, functions, why) || json_object_update(set->functions, functions) != 0))
        return LIBRARY_LEFT_OUT;
    if (json_object_set_new_nocheck(set->checksums, name, json_integer(checksum)) != 0)
        return LIBRARY_LEFT_OUT;
    return LIBRARY_NEW;
}

enum library_verdict
library_set_add(struct library_set *set, const struct primaries *p, unsigned primary,
    const char *code, size_t len)
{
    /* Each primary has its own record of a move, and none of them is true for the whole cluster. */
    if (reserved_of_code(code, len) == RESERVED_MOVE)
        return LIBRARY_KNOWN;
    const char *end = memchr(code, '\n', len);
    char *line = strndup(code, end ? (size_t)(end - code) : len);
    const char *name = line ? cut_name(line) : "";
    char why[REASON_MAX] = "out of memory";
    if (!set->checksums)
        set->checksums = json_object();
    if (!set->functions)
        set->functions = json_object();
    if (!set->listed || set->listed_primary != primary)
        list_libraries(set, p, primary);
    enum library_verdict verdict = line ? add_named(set, name, (json_int_t)crc64(0, code, len), why)
                                        : LIBRARY_LEFT_OUT;
    if (verdict == LIBRARY_LEFT_OUT)
        snprintf(set->why, sizeof set->why,
            "the function library '%.100s' of %.120s:%" PRId64 ": %s", name, p->all[primary].host,
            p->all[primary].port, why);
    free(line);
    return verdict;
}

void
library_set_destroy(struct library_set *set)
{
    json_decref(set->checksums);
    json_decref(set->functions);
    json_decref(set->listed);
}
