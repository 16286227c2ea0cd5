/* large.h - large pieces of private memory.
 *
 * To free or to move hundreds of megabytes takes a tenth of a second. A long command would spend it
 * under the locks of its shards. So between large_defer and large_defer_end this thread frees large
 * pieces only when it is told to, moves bytes in steps, and lets large pieces grow without a copy.
 *
 * Process: all. Locks: none. Crash: nothing is shared.
 */
#ifndef KVSTASH_BASE_LARGE_H
#define KVSTASH_BASE_LARGE_H

#include <stddef.h>

/* As realloc(3); free with free(3) or large_free. From 4 MiB on it lies in huge pages where the
 * system has them for who asks: to fill 250 MiB for the first time took 0.05 s instead of 0.9 s (a
 * virtual machine, Linux 6.18). */
void *large_realloc(void *p, size_t n);
/* As free(3), for any memory of malloc(3); a large piece may be freed later. */
void large_free(void *p);
/* As memmove(3), to an address that is not lower. */
void large_move_up(char *to, const char *from, size_t n);

/* large_move_up calls `rest` between two steps. */
void large_defer(void (*rest)(void *arg), void *arg);
/* Frees what large_free has left for later. */
void large_free_deferred(void);
/* The same, and nothing is deferred any more. */
void large_defer_end(void);

#endif
