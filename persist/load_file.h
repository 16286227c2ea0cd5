/* load_file.h - a file that a start loads, mapped for reading.
 *
 * Nothing that a reader has found counts unless load_file_close returns true (lib/base/mapped_file.h).
 *
 * Process: any; one thread opens and closes. Locks: none.
 */
#ifndef KVSTASH_PERSIST_LOAD_FILE_H
#define KVSTASH_PERSIST_LOAD_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/mapped_file.h"
#include "runtime/server/loading.h"

struct load_file {
    const char *path; /* the caller's */
    const char *bytes; /* "" if the file is empty */
    size_t n;
    bool unpacked; /* the bytes are those of a copy on the disk (lib/format/rdb_envelope.h) */
    /* The caller may set these. It is called at a read error, in a signal handler, before the reader sees the zeros. */
    void (*on_error)(void *arg, const char *why);
    void *arg;
    /* own */
    char *why;
    size_t room;
    struct mapped_file map;
};

/* False: why is a sentence with file and remedy. *f and why must stay in place until the file is closed. */
bool load_file_open(struct load_file *f, const char *path, char *why, size_t room);
/* It will be read from its beginning to its end: the kernel fetches it ahead. */
void load_file_all(const struct load_file *f);
/* False: a read has failed, and the `why` of load_file_open says so. */
bool load_file_close(struct load_file *f);

/* The path of a file that a manifest names: it stands in the manifest's directory. False: too long. */
bool load_file_beside(const char *manifest, const char *name, char path[LOADING_PATH_MAX]);

#endif
