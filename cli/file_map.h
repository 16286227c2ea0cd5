/* file_map.h - a file as memory, read-only.
 *
 * Process: the programs of cli/. Fails: a sentence with the file's name, returned. If the disk cannot deliver a page, or another
 * program truncates the file, this program names file and byte, and exits.
 */
#ifndef KVSTASH_CLI_FILE_MAP_H
#define KVSTASH_CLI_FILE_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define FILE_MAP_ERROR_MAX 512u

struct file_map {
    const char *bytes; /* not NULL, also if the file is empty */
    size_t n;
    int64_t mtime_ns;  /* with size and number what tells this file from another */
    uint64_t device, inode;
    bool is_damaged;   /* after a failed open: the file was read, but is compressed and cannot be unpacked */
    struct file_mapping *mapping; /* own; NULL: the file is empty, or was decoded */
};

/* False with a sentence in error (FILE_MAP_ERROR_MAX bytes): it cannot be read, or is no regular file. */
bool file_map_open(struct file_map *m, const char *path, char *error);
void file_map_close(struct file_map *m);
/* The exit status after a read error; 1 at first. */
void file_map_set_error_status(int status);

/* A path that opens standard input as a file: what comes through a pipe is written to the disk first, under no name. NULL with a
 * sentence in error. */
const char *file_of_input(char *error);

/* Writes a file aside, syncs it, puts it in the place of path and syncs the directory. Keeps the mode of what was there, within
 * FILE_MODE. False with a sentence in error; path is then as it was. */
bool file_replace(const char *path, const char *bytes, size_t n, char *error);
/* Writes a new file, which must not exist, with this mode less the umask, and syncs it and its directory. False with a sentence in error. */
bool file_create(const char *path, mode_t mode, const char *bytes, size_t n, char *error);

#endif
