/* need.h - allocation functions that exit the process when memory runs out.
 *
 * A sentinel has little state, and its file and etcd hold all of it. So it can exit, and its
 * supervisor starts it again.
 *
 * Process: sentinel. Fails: exits the process.
 */
#ifndef KVSTASH_SENTINEL_NEED_H
#define KVSTASH_SENTINEL_NEED_H

#include <stddef.h>

/* Checks the result of another allocator: returns p, or exits if it is NULL. */
void *needed(void *p);
/* Allocates n zeroed bytes. */
void *need(size_t n);
/* As realloc. */
void *need_more(void *p, size_t n);
/* As strdup; returns NULL for NULL. */
char *need_copy(const char *text);
/* Frees *place, and stores a copy of the text there. It stores NULL for NULL or an empty text. */
void need_replace(char **place, const char *text);

#endif
