/* manifest_find.c - a manifest out of the files that its directory holds (see manifest_find.h).
 *
 * What a rewriting replaced lies there until it is deleted: an increment may be older than the base, and its commands would be applied
 * twice. Which one it is, files of ours tell: a base has the ticket of the last change in it, an increment that of its first. Of others
 * there are numbers only. A new base comes with a new increment, so an increment with a lower number than the base's is older than it,
 * the last increment is not, and none is older than base 1. Whatever is left between is refused.
 */
#include "cli/check/manifest_find.h"

#include <dirent.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/file_kind.h"
#include "lib/format/aof_group.h"
#include "lib/format/rdb_in.h"

#define LINEAGE_DIGITS (2 * AOF_LINEAGE_BYTES)

/* What a file of ours tells of its age. */
struct origin {
    char lineage[LINEAGE_DIGITS + 1]; /* "": it tells nothing */
    uint64_t ticket;                  /* of a base: the last one in it; of an increment: its first */
};

struct found {
    struct aof_manifest *m;
    unsigned bases;
    char directory[PATH_MAX], prefix[AOF_NAME_MAX + 1];
    char *error;
};

enum age { AGE_OLDER, AGE_NEWER, AGE_UNKNOWN }; /* than the base */

/* ---- names ------------------------------------------------------------------------------------------------------------------ */

static int
by_sequence(const void *a, const void *b)
{
    const struct aof_file *x = a, *y = b;
    return (x->sequence > y->sequence) - (x->sequence < y->sequence);
}

static bool
add_base(struct found *f, const char *name, int64_t sequence)
{
    f->bases++;
    return aof_manifest_add(f->m, name, sequence, AOF_FILE_BASE);
}

/* Takes the name if it is of one of the prefix's files. The prefix alone is base 1, a file from before there were manifests. */
static bool
take_name(struct found *f, const char *name)
{
    char want[AOF_NAME_MAX + 1];
    size_t n = strlen(f->prefix);
    if (strcmp(name, f->prefix) == 0)
        return add_base(f, name, 1);
    if (strncmp(name, f->prefix, n) != 0 || name[n] != '.')
        return true;
    int64_t sequence = strtoll(name + n + 1, NULL, 10);
    if (sequence <= 0)
        return true;
    for (int rdb = 0; rdb < 2; rdb++)
        if (aof_name_base(want, f->prefix, sequence, rdb) && strcmp(want, name) == 0)
            return add_base(f, name, sequence);
    if (aof_name_increment(want, f->prefix, sequence) && strcmp(want, name) == 0)
        return aof_manifest_add(f->m, name, sequence, AOF_FILE_INCREMENT);
    return true;
}

static bool
read_directory(struct found *f)
{
    bool ok = true;
    DIR *dir = opendir(f->directory);
    for (const struct dirent *d; ok && dir != NULL && (d = readdir(dir)) != NULL;)
        ok = take_name(f, d->d_name);
    if (dir != NULL)
        closedir(dir);
    if (f->m->files > 0)
        qsort(f->m->file, f->m->files, sizeof *f->m->file, by_sequence);
    if (!ok)
        snprintf(f->error, FILE_MAP_ERROR_MAX, "out of memory");
    else if (f->m->files == 0)
        snprintf(f->error, FILE_MAP_ERROR_MAX, "the directory has no files that match the manifest's name");
    else if (f->bases > 1)
        snprintf(f->error, FILE_MAP_ERROR_MAX, "the directory has several bases: move all but the newest base file away");
    return ok && f->m->files > 0 && f->bases <= 1;
}

/* ---- ages ------------------------------------------------------------------------------------------------------------------- */

static void
read_base_origin(struct origin *o, const struct file_map *map)
{
    struct rdb_in in;
    int64_t ticket = 0;
    enum rdb_in_item item = rdb_in_open(&in, map->bytes, map->n) ? rdb_in_next(&in) : RDB_IN_WRONG;
    for (; item == RDB_IN_AUX; item = rdb_in_next(&in)) {
        if (rdb_in_aux_is(&in, "kvstash-ticket") && rdb_string_int(&in.value, &ticket))
            o->ticket = (uint64_t)ticket;
        else if (rdb_in_aux_is(&in, "kvstash-lineage") && in.value.len == LINEAGE_DIGITS)
            memcpy(o->lineage, rdb_string_bytes(&in.value), LINEAGE_DIGITS);
    }
    rdb_in_close(&in);
}

static void
read_increment_origin(struct origin *o, const struct file_map *map)
{
    struct aof_line line;
    aof_line_read(&line, map->bytes, map->n, NULL);
    if (line.kind != AOF_LINE_HEAD)
        return;
    o->ticket = line.head.first_ticket;
    for (size_t i = 0; i < AOF_LINEAGE_BYTES; i++)
        snprintf(o->lineage + 2 * i, 3, "%02x", line.head.lineage[i]);
}

/* What cannot be read tells nothing; that it cannot be read is told when it is checked. */
static struct origin
origin_of(const struct found *f, const struct aof_file *file)
{
    struct origin o = { .ticket = 0 };
    struct file_map map;
    char path[PATH_MAX + AOF_NAME_MAX + 2], error[FILE_MAP_ERROR_MAX];
    snprintf(path, sizeof path, "%s/%s", f->directory, file->name);
    if (!file_map_open(&map, path, error))
        return o;
    if (file->type == AOF_FILE_BASE)
        read_base_origin(&o, &map);
    else
        read_increment_origin(&o, &map);
    file_map_close(&map);
    return o;
}

static enum age
age_of(const struct aof_file *base, const struct origin *of_base, const struct aof_file *increment, const struct origin *o, bool last)
{
    bool ours = o->lineage[0] != '\0', base_ours = of_base->lineage[0] != '\0';
    if (ours && base_ours && strcmp(o->lineage, of_base->lineage) != 0)
        return AGE_UNKNOWN;
    if (ours && base_ours)
        return o->ticket > of_base->ticket ? AGE_NEWER : AGE_OLDER;
    if (increment->sequence < base->sequence)
        return AGE_OLDER;
    return last || (base->sequence == 1 && !ours && !base_ours) ? AGE_NEWER : AGE_UNKNOWN;
}

/* Makes history of the increments that are older than the base; the index of the first that is not, or SIZE_MAX with a sentence. */
static size_t
split_at_base(struct found *f)
{
    const struct aof_file *base = aof_manifest_base(f->m), *last = aof_manifest_last_increment(f->m);
    struct origin of_base = origin_of(f, base);
    for (size_t i = 0; i < f->m->files; i++) {
        struct aof_file *file = &f->m->file[i];
        if (file->type != AOF_FILE_INCREMENT)
            continue;
        struct origin o = origin_of(f, file);
        switch (age_of(base, &of_base, file, &o, file == last)) {
        case AGE_NEWER:
            return i;
        case AGE_OLDER:
            file->type = AOF_FILE_HISTORY;
            break;
        case AGE_UNKNOWN:
            snprintf(f->error, FILE_MAP_ERROR_MAX, "cannot determine whether %.120s is older than %.120s, and would be applied twice: if it is, move "
                                                   "it away", file->name, base->name);
            return SIZE_MAX;
        }
    }
    if (last == NULL)
        return f->m->files;
    snprintf(f->error, FILE_MAP_ERROR_MAX, "all incremental files are older than %.120s: its own incremental file is missing", base->name);
    return SIZE_MAX;
}

/* Without a base the log has to begin with the first change that there was. */
static size_t
begin_without_base(struct found *f)
{
    struct origin o = origin_of(f, &f->m->file[0]);
    if (o.lineage[0] != '\0' && o.ticket == 1)
        return 0;
    snprintf(f->error, FILE_MAP_ERROR_MAX, "the directory has no base file, and %.120s does not begin with the first change", f->m->file[0].name);
    return SIZE_MAX;
}

/* ---- the manifest ----------------------------------------------------------------------------------------------------------- */

static bool
has_gap(const struct found *f, size_t from)
{
    int64_t before = 0;
    for (size_t i = from; i < f->m->files; i++) {
        const struct aof_file *file = &f->m->file[i];
        if (file->type != AOF_FILE_INCREMENT)
            continue;
        if (before != 0 && file->sequence != before + 1) {
            snprintf(f->error, FILE_MAP_ERROR_MAX, "there is a gap in the files before %.120s", file->name);
            return true;
        }
        before = file->sequence;
    }
    return false;
}

static bool
find(struct found *f)
{
    if (!read_directory(f))
        return false;
    size_t from = f->bases > 0 ? split_at_base(f) : begin_without_base(f);
    return from != SIZE_MAX && !has_gap(f, from);
}

bool
manifest_find(struct aof_manifest *m, const char *path, char *error)
{
    struct found f = { .m = m, .error = error };
    char copy[PATH_MAX];
    const char *name = strrchr(path, '/') == NULL ? path : strrchr(path, '/') + 1;
    aof_manifest_init(m);
    if (file_manifest_stem(name) == 0 || strlen(name) > AOF_NAME_MAX) {
        snprintf(error, FILE_MAP_ERROR_MAX, "its name does not end in .manifest, so its files cannot be identified");
        return false;
    }
    snprintf(f.prefix, sizeof f.prefix, "%.*s", (int)file_manifest_stem(name), name);
    snprintf(copy, sizeof copy, "%s", path);
    snprintf(f.directory, sizeof f.directory, "%s", dirname(copy));
    if (find(&f))
        return true;
    aof_manifest_destroy(m);
    return false;
}
