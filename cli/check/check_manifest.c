/* check_manifest.c - kvstash-cli check: manifests, and the files that they name (see check.h).
 *
 * A manifest that cannot be read can be made anew where nothing has to be guessed: the files of its directory tell their order
 * (manifest_find.h), and its lines, if only the seal does not fit, say the same.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/check/check.h"
#include "cli/check/manifest_find.h"
#include "lib/base/file_mode.h"
#include "lib/format/aof_manifest.h"

/* The path of a file beside the manifest. */
static void
beside(const char *manifest, const char *name, char path[PATH_MAX])
{
    const char *slash = strrchr(manifest, '/');
    snprintf(path, PATH_MAX, "%.*s%s", slash == NULL ? 0 : (int)(slash + 1 - manifest), manifest, name);
}

/* ---- the files ------------------------------------------------------------------------------------------------------------ */

static const char *
kind_of(const struct aof_file *f)
{
    return f->type == AOF_FILE_BASE ? "base" : f->type == AOF_FILE_INCREMENT ? "increment" : "history";
}

static void
check_listed(struct check *c, const char *manifest, const struct aof_file *f, bool last)
{
    char path[PATH_MAX];
    beside(manifest, f->name, path);
    if (access(path, F_OK) != 0)
        check_wrong(c, path, "the %s with number %lld is missing; its data is lost unless the file is found", kind_of(f),
                    (long long)f->sequence);
    else
        check_data(c, path, last);
}

/* Base, then increments, as they are loaded. No start reads history. */
static void
check_listed_all(struct check *c, const char *manifest, const struct aof_manifest *m)
{
    const struct aof_file *base = aof_manifest_base(m), *last = aof_manifest_last_increment(m);
    size_t history = 0;
    if (base != NULL)
        check_listed(c, manifest, base, last == NULL);
    for (size_t i = 0; i < m->files; i++) {
        if (m->file[i].type == AOF_FILE_INCREMENT)
            check_listed(c, manifest, &m->file[i], &m->file[i] == last);
        history += m->file[i].type == AOF_FILE_HISTORY;
    }
    if (history > 0)
        check_say(manifest, "%zu files are history: they are not needed at startup, and the server will delete them", history);
}

/* ---- making a manifest anew ----------------------------------------------------------------------------------------------- */

/* Does b load all that a loads? */
static bool
covers(const struct aof_manifest *a, const struct aof_manifest *b)
{
    for (size_t i = 0; i < a->files; i++) {
        bool found = a->file[i].type == AOF_FILE_HISTORY;
        for (size_t j = 0; j < b->files && !found; j++)
            found = a->file[i].type == b->file[j].type && strcmp(a->file[i].name, b->file[j].name) == 0;
        if (!found)
            return false;
    }
    return true;
}

/* The lines of a sealed manifest without the seal. False: it has none, or they cannot be read. */
static bool
read_unsealed(struct aof_manifest *m, const struct file_map *map)
{
    struct aof_error e;
    const char *eol = map->n > 0 && *map->bytes == '#' ? memchr(map->bytes, '\n', map->n) : NULL;
    size_t skip = eol == NULL ? 0 : (size_t)(eol + 1 - map->bytes);
    aof_manifest_init(m);
    return skip > 0 && aof_manifest_parse(m, map->bytes + skip, map->n - skip, &e) == AOF_MANIFEST_OK;
}

/* The manifest from the files of its directory. map: what it is; NULL: it is missing. */
static bool
rescue(struct aof_manifest *m, const char *path, const struct file_map *map)
{
    struct aof_manifest lines = {0};
    char error[FILE_MAP_ERROR_MAX];
    bool readable = map && read_unsealed(&lines, map), found = manifest_find(m, path, error);
    if (found && readable && !(covers(&lines, m) && covers(m, &lines))) {
        snprintf(error, sizeof error, "the manifest does not match the files in its directory");
        aof_manifest_destroy(m);
        found = false;
    }
    aof_manifest_destroy(&lines);
    if (found)
        check_say(path, "the manifest can be rebuilt from the files in its directory");
    else
        check_say(path, "the manifest cannot be rebuilt: %s", error);
    if (!found && readable)
        check_say(path, "only the checksum is wrong: if the entries are correct, delete the first line, which holds the checksum");
    for (size_t i = 0; i < m->files; i++)
        check_say(path, "  %s %s", kind_of(&m->file[i]), m->file[i].name);
    return found;
}

/* Writes the manifest; the old one, if there is one, stays beside it. */
static void
rewrite(struct check *c, const char *path, const struct aof_manifest *m, const struct file_map *old)
{
    char kept[PATH_MAX], error[FILE_MAP_ERROR_MAX];
    struct buf text;
    snprintf(kept, sizeof kept, "%.*s.was-%lld", PATH_MAX - 32, path, (long long)getpid());
    if (old ? !check_may(c, path, "rewrite the manifest as shown, and keep the old one in %s", kept) : !check_may(c, path, "write the manifest as shown"))
        return;
    buf_init(&text);
    aof_manifest_format(m, &text);
    bool ok = !buf_failed(&text) && (!old || file_create(kept, file_mode_after(AT_FDCWD, path), old->bytes, old->n, error)) &&
              file_replace(path, buf_head(&text), buf_pending(&text), error);
    if (buf_failed(&text))
        snprintf(error, sizeof error, "%.300s: out of memory", path);
    buf_destroy(&text);
    if (!ok) {
        check_unreadable(c, error);
        return;
    }
    check_say(path, "manifest rewritten");
    c->status = CHECK_WHOLE;
}

void
check_manifest(struct check *c, const char *path, const struct file_map *map)
{
    struct aof_manifest m;
    struct aof_error e;
    aof_manifest_init(&m);
    enum aof_manifest_result result = map ? aof_manifest_parse(&m, map->bytes, map->n, &e) : AOF_MANIFEST_BAD;
    if (result == AOF_MANIFEST_NO_MEMORY) {
        check_unreadable(c, "out of memory for the manifest");
        return;
    }
    bool ok = result == AOF_MANIFEST_OK;
    if (ok) {
        check_say(path, "manifest of %zu files%s", m.files, m.sealed ? ", its checksum is correct" : "");
    } else {
        if (map)
            check_wrong(c, path, "line %u, offset %llu: %s", e.line, (unsigned long long)e.offset, e.text);
        else
            check_wrong(c, path, "it is missing");
        ok = rescue(&m, path, map);
        if (ok)
            rewrite(c, path, &m, map);
    }
    if (ok)
        check_listed_all(c, path, &m);
    if (result == AOF_MANIFEST_OK)
        check_times(c, path);
    aof_manifest_destroy(&m);
}
