/* sibling_program.h - finds another program of the same installation.
 *
 * Process: any that may open files. Locks: none. Fails: never; the caller's exec does.
 */
#ifndef KVSTASH_BASE_SIBLING_PROGRAM_H
#define KVSTASH_BASE_SIBLING_PROGRAM_H

#include <stddef.h>

/* Writes the path of `name` in the folder of `program`. If no such file is there, and `program` is
 * a link, it takes the folder of the link's target. */
void sibling_program_path(const char *program, const char *name, char *path, size_t size);

#endif
