/* source_json.c - items out of JSON lines (see source.h, value_json.h).
 *
 * The file is mapped, and a line is an item: nothing is read twice, the place behind a line is where an import that was stopped goes on,
 * and a line that cannot be read costs itself only. What a line says is value_json.c's business.
 *
 * Programs also save such items as one array, or each over several lines. Then an item ends where its brackets close. Others save one
 * object that has each item under its key.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/bytes.h"
#include "lib/base/text.h"
#include "cli/file_map.h"
#include "cli/transfer/json_cut.h"
#include "cli/transfer/source.h"
#include "cli/transfer/value_json.h"

struct lines {
    struct source source; /* first */
    struct file_map map;
    char path[SOURCE_ERROR_MAX / 3];
    size_t at;
    uint64_t line;
    bool spread;  /* items end with their brackets, not with their lines */
    bool keyed;   /* one object has them all */
    bool inside;  /* of that, or of an array */
    size_t begun; /* where the last item did, if they are spread: `line` is its line */
    int64_t open_exports; /* first lines of exports so far, less their last lines */
    struct value_reader reader;
};

/* The next line that is not blank; NULL: there is none. */
static const char *
next_line(struct lines *l, size_t *n)
{
    while (l->at < l->map.n) {
        const char *line = l->map.bytes + l->at, *eol = memchr(line, '\n', l->map.n - l->at);
        *n = eol == NULL ? l->map.n - l->at : (size_t)(eol - line);
        l->at += *n + (eol != NULL);
        l->line++;
        for (size_t i = 0; i < *n; i++)
            if (!isspace((unsigned char)line[i]))
                return line;
    }
    return NULL;
}

/* Does it separate items? The brackets around all of them do so too. */
static bool
is_between(struct lines *l, char c)
{
    bool opens = c == (l->keyed ? '{' : '[') && !l->inside, closes = c == (l->keyed ? '}' : ']') && l->inside;
    l->inside = (l->inside || opens) && !closes;
    return opens || closes || c == ',' || isspace((unsigned char)c);
}

/* Goes over the name that begins at *at, and over the colon. */
static struct json_part
take_name(const struct file_map *map, size_t *at)
{
    struct json_part name = json_first(map->bytes + *at, map->n - *at);
    *at += name.n;
    while (*at < map->n && (isspace((unsigned char)map->bytes[*at]) || map->bytes[*at] == ':'))
        ++*at;
    return name;
}

/* The next item of those that are spread; NULL: there is none. */
static const char *
next_spread(struct lines *l, size_t *n)
{
    const char *bytes = l->map.bytes;
    while (l->at < l->map.n && is_between(l, bytes[l->at]))
        l->at++;
    if (l->keyed && l->inside) {
        struct json_part name = take_name(&l->map, &l->at);
        l->reader.key = (struct resp_arg){.data = name.at, .len = name.n};
    }
    for (; l->begun < l->at; l->begun++)
        l->line += bytes[l->begun] == '\n';
    if (l->at == l->map.n)
        return NULL;
    *n = json_first(bytes + l->at, l->map.n - l->at).n;
    l->at += *n;
    return bytes + l->begun;
}

static void
pass_over(void *arg, struct json_part name, struct json_part value)
{
    (void)arg;
    (void)name;
    (void)value;
}

/* Does the file begin with an object whose first member looks like an item? One of ours may have a hash in front. */
static bool
is_keyed(const struct lines *l)
{
    static const char *const names[] = {"type", "value"};
    struct json_part found[2];
    size_t at = l->at;
    while (at < l->map.n && isspace((unsigned char)l->map.bytes[at]))
        at++;
    if (at == l->map.n || l->map.bytes[at++] != '{')
        return false;
    while (at < l->map.n && isspace((unsigned char)l->map.bytes[at]))
        at++;
    struct json_part name = take_name(&l->map, &at), first = json_first(l->map.bytes + at, l->map.n - at);
    return !json_is(name, "value") && json_members(first, names, found, 2, pass_over, NULL) && found[0].at && found[1].at;
}

/* Does the file begin with an array, or with an object that goes on behind its line? */
static bool
is_spread(const struct lines *l)
{
    struct lines first = *l;
    size_t n;
    const char *line = next_line(&first, &n);
    struct json_part part = json_part_of(line ? line : "", line ? n : 0);
    return part.n > 0 && (part.at[0] == '[' || (part.n == 1 && part.at[0] == '{'));
}

/* An indented brace, as `jq --tab` writes it, is no such end. */
static bool
ends_with(const char *line, size_t n, const char *end)
{
    const size_t len = strlen(end);
    while (n > 0 && isspace((unsigned char)line[n - 1]))
        n--;
    return n > len && memcmp(line + n - len, end, len) == 0 && !isspace((unsigned char)line[n - len - 1]);
}

static enum source_result
end_lines(struct lines *l)
{
    l->source.is_cut = l->open_exports > 0;
    if (l->source.is_cut)
        snprintf(l->source.note, SOURCE_ERROR_MAX, "%s: the last line of the export is missing: the file may be truncated", l->path);
    return SOURCE_END;
}

/* A line that cannot be read costs itself only. */
static enum source_result
lines_next(struct source *s, struct item *item)
{
    struct lines *l = (struct lines *)s;
    char error[VALUE_ERROR_MAX];
    size_t n;
    const char *line = l->spread ? next_spread(l, &n) : next_line(l, &n);
    if (line == NULL && l->inside) {
        l->inside = false;
        snprintf(s->error, SOURCE_ERROR_MAX, "%s: the %s is not closed: the file may be truncated", l->path, l->keyed ? "object" : "array");
        return SOURCE_SKIPPED;
    }
    if (line == NULL)
        return end_lines(l);
    item->place = l->at;
    l->open_exports += ends_with(line, n, VALUE_FIRST_END) - ends_with(line, n, VALUE_LAST_END);
    size_t wrong = text_first_invalid(line, n);
    if (wrong < n) {
        snprintf(s->error, SOURCE_ERROR_MAX, "%s: line %" PRIu64 ": byte %zu is 0x%02x, which is not UTF-8: the file is in "
                                                                 "a code page, such as cp1252; iconv -f cp1252 -t utf-8 "
                                                                 "converts it", l->path, l->line, wrong, (unsigned char)line[wrong]);
        return SOURCE_SKIPPED;
    }
    bool ok = value_from_json(&l->reader, line, n, item, error);
    if (l->reader.unknown[0] != '\0')
        snprintf(s->note, SOURCE_ERROR_MAX, "%s: ignored unknown JSON members: %s", l->path, l->reader.unknown);
    if (ok)
        return SOURCE_ITEM;
    snprintf(s->error, SOURCE_ERROR_MAX, "%s: line %" PRIu64 ": %s", l->path, l->line, error);
    return SOURCE_SKIPPED;
}

static void
lines_close(struct source *s)
{
    struct lines *l = (struct lines *)s;
    file_map_close(&l->map);
    value_reader_free(&l->reader);
    free(l);
}

struct source *
source_json_open(const char *path, struct file_map *map, char *error)
{
    struct lines *l = calloc(1, sizeof *l);
    if (l == NULL) {
        snprintf(error, SOURCE_ERROR_MAX, "out of memory");
        file_map_close(map);
        return NULL;
    }
    l->source = (struct source){ .next = lines_next, .close = lines_close, .unit = PROGRESS_BYTES, .total = map->n };
    l->source.fingerprint = source_fingerprint(map);
    l->map = *map;
    l->at = bytes_order_mark(map->bytes, map->n);
    l->begun = l->at;
    l->keyed = is_keyed(l);
    l->spread = l->keyed || is_spread(l);
    l->line = l->spread;
    snprintf(l->path, sizeof l->path, "%s", path);
    return &l->source;
}
