/* source.c - where export and import get their items from (see source.h): which kind a file is. */
#include "cli/transfer/source.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "cli/file_kind.h"
#include "cli/plain.h"

#define PRINT_BYTES 65536u /* at either end */

uint64_t
source_fingerprint(const struct file_map *map)
{
    size_t n = map->n < PRINT_BYTES ? map->n : PRINT_BYTES;
    return XXH3_64bits_withSeed(map->bytes, n, map->n) ^ (XXH3_64bits(map->bytes + map->n - n, n) << 1);
}

static void
warn_of(uint64_t count, const char *what)
{
    if (count > 0)
        plain_printf(stderr, "kvstash-cli: left out: %" PRIu64 " %s\n", count, what);
}

bool
source_warn_of_missing(const struct source *s, const struct filter *filter)
{
    const struct source_missing *m = &s->missing;
    uint64_t indexes = filter_wants_keys(filter) ? 0 : m->indexes;
    if (indexes + m->rules + m->unknown == 0)
        return false;
    warn_of(indexes, "definitions of search indexes (--match '*' selects only keys)");
    warn_of(m->rules, "compaction rules of time series");
    warn_of(m->unknown, "time series' compaction rules, if they have any: TS.INFO was refused");
    plain_printf(stderr,
        "kvstash-cli: a snapshot keeps these: make one with `kvstash-cli snapshot FILE`\n");
    return true;
}

void
source_close(struct source *s)
{
    if (s != NULL)
        s->close(s);
}

struct source *
source_open(const char *given, bool trust, char *error)
{
    struct file_map map;
    char path[PATH_MAX], why[FILE_MAP_ERROR_MAX];
    if (!file_named(path, given, why) || !file_map_open(&map, path, why)) {
        snprintf(error, SOURCE_ERROR_MAX, "%s", why);
        return NULL;
    }
    enum file_kind kind = file_kind(path, &map);
    if (kind == FILE_JSON)
        return source_json_open(path, &map, error);
    if (kind == FILE_UNKNOWN)
        snprintf(error, SOURCE_ERROR_MAX, "%.300s: %s", path, file_kind_unknown(&map));
    file_map_close(&map);
    return kind == FILE_UNKNOWN ? NULL : source_files_open(path, trust, error);
}
