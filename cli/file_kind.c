/* file_kind.c - which file a path of the command line means, and what its beginning says that it is (see file_kind.h). */
#include "cli/file_kind.h"

#include <ctype.h>
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/bytes.h"
#include "lib/base/text.h"
#include "lib/format/aof_in.h"
#include "lib/format/packed.h"

#define TEXT_LOOK 4096u /* bytes that tell whether a file is text */
#define UTF8_MAX 4u     /* a character may be cut there */

/* The length of what stands in front of the name's end; 0: it has another one. */
static size_t
stem(const char *name, const char *end)
{
    size_t n = strlen(name), e = strlen(end);
    return n > e && strcmp(name + n - e, end) == 0 ? n - e : 0;
}

size_t
file_manifest_stem(const char *name)
{
    return stem(name, ".manifest");
}

/* The prefix that a log's file begins with, as appendonly.aof.1.incr.aof; 0: it is none. */
static size_t
log_stem(const char *name)
{
    static const char *const ends[] = {".incr.aof", ".base.rdb", ".base.aof"};
    size_t n = 0;
    for (size_t i = 0; i < sizeof ends / sizeof ends[0] && n == 0; i++)
        n = stem(name, ends[i]);
    while (n > 0 && isdigit((unsigned char)name[n - 1]))
        n--;
    return n > 1 && name[n - 1] == '.' ? n - 1 : 0;
}

static bool
is_directory(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* A server writes its next manifest as temp-NAME, and a crash may leave that beside the valid one. */
static bool
is_unfinished_manifest(DIR *dir, const char *name)
{
    static const char prefix[] = "temp-";
    struct stat st;
    return strncmp(name, prefix, sizeof prefix - 1) == 0 && fstatat(dirfd(dir), name + sizeof prefix - 1, &st, 0) == 0;
}

bool
file_named(char path[PATH_MAX], const char *given, char *error)
{
    char inside[PATH_MAX];
    unsigned manifests = 0, loose = 0;
    DIR *dir = opendir(given);
    snprintf(path, PATH_MAX, "%s", given);
    if (dir == NULL)
        return true; /* a file, or what opening it will tell */
    for (const struct dirent *d; (d = readdir(dir)) != NULL;)
        if (file_manifest_stem(d->d_name) > 0 && !is_unfinished_manifest(dir, d->d_name) && ++manifests == 1)
            snprintf(path, PATH_MAX, "%.*s/%s", PATH_MAX - NAME_MAX - 2, given, d->d_name);
        else if (manifests == 0 && log_stem(d->d_name) > 0 && ++loose == 1)
            snprintf(path, PATH_MAX, "%.*s/%.*s.manifest", PATH_MAX - NAME_MAX - 16, given, (int)log_stem(d->d_name), d->d_name);
    closedir(dir);
    if (manifests == 0 && loose > 0) {
        snprintf(error, FILE_MAP_ERROR_MAX, "%.300s is missing: kvstash-cli check --fix rebuilds it from the files in its directory", path);
        return false;
    }
    if (manifests == 0 && snprintf(inside, sizeof inside, "%s/" FILE_LOG_DIRECTORY, given) < (int)sizeof inside && is_directory(inside))
        return file_named(path, inside, error);
    if (manifests != 1)
        snprintf(error, FILE_MAP_ERROR_MAX, "%.300s: is a directory with %s manifest in it: specify a file", given,
                 manifests == 0 ? "no" : "more than one");
    return manifests == 1;
}

/* By its name, or by its first line that is no comment. */
static bool
is_manifest(const char *path, const struct file_map *m)
{
    static const char word[] = "file ";
    const char *at = m->bytes, *end = m->bytes + m->n;
    if (file_manifest_stem(path) > 0)
        return true;
    while (at < end && *at == '#') {
        const char *eol = memchr(at, '\n', (size_t)(end - at));
        at = eol == NULL ? end : eol + 1;
    }
    return (size_t)(end - at) >= sizeof word - 1 && memcmp(at, word, sizeof word - 1) == 0;
}

/* A log may be empty, and its beginning may be damaged: then its name tells. */
static bool
is_log(const char *path, const struct file_map *m)
{
    return (m->n == 0 && stem(path, ".rdb") == 0) || (m->n > 0 && (m->bytes[0] == '*' || m->bytes[0] == '#')) || stem(path, ".aof") > 0;
}

enum file_kind
file_kind(const char *path, const struct file_map *m)
{
    if (is_manifest(path, m))
        return FILE_MANIFEST;
    if (aof_in_is_rdb(m->bytes, m->n) || is_log(path, m))
        return FILE_DATA;
    size_t begin = bytes_order_mark(m->bytes, m->n);
    while (begin < m->n && isspace((unsigned char)m->bytes[begin]))
        begin++;
    return begin < m->n && strchr("{[", m->bytes[begin]) && m->bytes[begin] ? FILE_JSON : FILE_UNKNOWN;
}

const char *
file_kind_unknown(const struct file_map *m)
{
    const char *packed = packed_advice(m->bytes, m->n);
    if (packed)
        return packed;
    if (m->n == 0)
        return "is empty";
    size_t n = m->n < TEXT_LOOK ? m->n : TEXT_LOOK;
    if (!memchr(m->bytes, '\0', n) && text_first_invalid(m->bytes, n) + UTF8_MAX > n)
        return "is text, but not JSON or an append-only file: if it contains plain commands, pipe it to kvstash-cli's standard input";
    return "is not an RDB, append-only, manifest or JSON file: its header is damaged, or the format is unknown";
}
