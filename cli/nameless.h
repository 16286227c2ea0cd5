/* nameless.h - a temporary file that goes with this process, however that
 * ends: a copy of a server's data may be large.
 *
 * Process: kvstash-cli.
 */
#ifndef KVSTASH_CLI_NAMELESS_H
#define KVSTASH_CLI_NAMELESS_H

#include <stdbool.h>

struct nameless {
    int fd;        /* -1: there is none */
    char path[32]; /* under which this process can open it again */
};

/* Later files lie there, instead of in the working directory. `path` must last. False with errno:
 * it is no directory. */
bool nameless_set_directory(const char *path);
/* False with errno. */
bool nameless_create(struct nameless *f);
/* The same in this directory. */
bool nameless_create_in(struct nameless *f, const char *path);
/* Frees its space, if there is a file. */
void nameless_drop(struct nameless *f);

#endif
