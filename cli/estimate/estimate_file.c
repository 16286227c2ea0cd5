/* estimate_file.c - see estimate_file.h. */
#include "cli/estimate/estimate_file.h"

#include <inttypes.h>

#include "cli/file_map.h"
#include "cli/plain.h"
#include "cli/transfer/source.h"
#include "lib/base/clock.h"
#include "lib/format/rdb_value.h"

_Static_assert(SOURCE_ERROR_MAX >= FILE_MAP_ERROR_MAX, "file_of_input writes a source's error");

struct file_scan {
    struct tally *tally;
    struct rdb_value reader;
    struct footprint_name key; /* of the value that is being read */
    int64_t now_ms;
    uint64_t keys, commands, damaged;
};

static bool
take_piece(void *arg, const struct rdb_piece *piece)
{
    struct file_scan *f = arg;
    const char *bytes = rdb_string_bytes(&piece->value);
    if (piece->kind == RDB_PIECE_STRING) {
        tally_string(f->tally, f->key, bytes, piece->value.len, 1);
    } else if (piece->expires_ms < 0 || piece->expires_ms >= f->now_ms) {
        const struct footprint_name field = {piece->name.len, piece->expires_ms >= 0};
        tally_hash_field(f->tally, field, bytes, piece->value.len, 1);
    }
    return true;
}

static void
take_key(struct file_scan *f, const struct item *item)
{
    const enum rdb_family family = rdb_form(item->form)->family;
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    f->keys++;
    if (item->expires_ms >= 0 && item->expires_ms < f->now_ms)
        return;
    if (family != RDB_STRING && family != RDB_HASH) {
        f->tally->other_keys++;
        return;
    }
    f->key = (struct footprint_name){item->key.len, item->expires_ms >= 0};
    if (family == RDB_HASH)
        tally_hash_begin(f->tally, f->key, 1);
    f->damaged += !rdb_value_read(&f->reader, item->form, &r);
    if (family == RDB_HASH)
        tally_hash_end(f->tally);
}

/* False: the source has failed. */
static bool
take_items(struct file_scan *f, struct source *source, bool quiet)
{
    struct progress progress;
    struct item item = {0};
    enum source_result result;
    progress_begin(&progress, "estimate", source->unit, 0, source->total, quiet);
    while ((result = source->next(source, &item)) == SOURCE_ITEM || result == SOURCE_SKIPPED) {
        if (result == SOURCE_SKIPPED)
            f->damaged++;
        else if (item.kind == ITEM_KEY)
            take_key(f, &item);
        else
            f->commands += item.kind == ITEM_COMMAND;
        progress_at(&progress, item.place, NULL);
    }
    progress_end(&progress);
    return result == SOURCE_END;
}

static enum estimate_file_result
warn_of_rest(const struct file_scan *f, const struct source *source, const char *path)
{
    if (f->commands > 0)
        plain_printf(stderr,
            "kvstash-cli: %s: left out: %" PRIu64 " commands, because only a server can run them; "
            "use a snapshot, or --server\n",
            path, f->commands);
    if (f->damaged > 0)
        plain_printf(stderr,
            "kvstash-cli: %s: %" PRIu64 " values cannot be read; see kvstash-cli check\n", path,
            f->damaged);
    if (source->warning[0] != '\0')
        plain_printf(stderr, "kvstash-cli: %s\n", source->warning);
    if (f->commands + f->damaged == 0 && source->warning[0] == '\0')
        return ESTIMATE_FILE_WHOLE;
    return f->keys > 0 ? ESTIMATE_FILE_PARTIAL : ESTIMATE_FILE_FAILED;
}

enum estimate_file_result
estimate_file(struct tally *t, const char *path, bool quiet)
{
    char error[SOURCE_ERROR_MAX];
    const char *file = strcmp(path, "-") == 0 ? file_of_input(error) : path;
    struct source *source = file ? source_open(file, false, error) : NULL;
    if (!source) {
        plain_printf(stderr, "kvstash-cli: %s\n", error);
        return ESTIMATE_FILE_FAILED;
    }
    struct file_scan f = {.tally = t, .now_ms = clock_wall_ms()};
    f.reader = (struct rdb_value){.depth = RDB_HEADS, .fn = take_piece, .arg = &f};
    enum estimate_file_result result = ESTIMATE_FILE_FAILED;
    if (take_items(&f, source, quiet))
        result = warn_of_rest(&f, source, path);
    else
        plain_printf(stderr, "kvstash-cli: %s\n", source->error);
    rdb_value_free(&f.reader);
    source_close(source);
    return result;
}
