/* mapped_file.h - maps a file for reading, so that a read error does not kill the process.
 *
 * If the disk cannot deliver a page, or somebody truncates the file, the rest of it reads as zeros.
 * So nothing that a reader has found counts unless mapped_file_is_whole says so afterwards.
 *
 * Process: any. The thread that opens a file reads and closes it, and does not block SIGBUS.
 * Locks: none of the region. Fails: returned.
 */
#ifndef KVSTASH_BASE_MAPPED_FILE_H
#define KVSTASH_BASE_MAPPED_FILE_H

#include <stdbool.h>
#include <stddef.h>

/* For messages, after the file's name; its argument is `readable`. */
#define MAPPED_FILE_ERROR_FORMAT                                                                   \
    "byte %zu cannot be read: the disk reports an error, or the file was truncated meanwhile"

struct mapped_file {
    const char *bytes; /* "" if the file is empty */
    size_t n;
    volatile size_t readable; /* n, or where a read has failed */
    /* The caller may set these after mapped_file_open. A signal handler calls the function at a
     * read error, before the reader sees the zeros. */
    void (*on_error)(void *arg);
    void *arg;
    struct mapped_file *next; /* private: the list of this thread's open files */
};

/* Maps the first n bytes; the caller may then close fd. *m must stay in place until
 * mapped_file_close. False with errno, and *m is empty. */
bool mapped_file_open(struct mapped_file *m, int fd, size_t n);
/* Have all reads so far succeeded? */
bool mapped_file_is_whole(const struct mapped_file *m);
/* Leaves *m empty. It may be empty already, or zeros. */
void mapped_file_close(struct mapped_file *m);

#endif
