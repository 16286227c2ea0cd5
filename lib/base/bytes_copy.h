/* bytes_copy.h - copies large values faster than memcpy.
 *
 * memcpy copies them with one instruction, rep movsb. AMD's Zen 3 and Zen 4 run that twelve times
 * slower if `to` lies 1 to 63 bytes after `from`, as counted within a page: 360 us for a megabyte
 * instead of 30. A reply has its value some bytes after a header, so one copy in 64 was that slow.
 * Ordinary loads and stores take the same time everywhere.
 *
 * Source: glibc's bug 30994. Process: any. Fails: never.
 */
#ifndef KVSTASH_BASE_BYTES_COPY_H
#define KVSTASH_BASE_BYTES_COPY_H

#include <stddef.h>

/* Copies n bytes, 64 at least, which do not overlap. */
void bytes_copy_long(char *to, const char *from, size_t n);
/* Copies n bytes, a multiple of 64, into memory that is not in the cache and that nobody reads
 * soon. `to` is aligned to 16. Other processors may see the bytes late, until the caller has called
 * bytes_copy_cold_end. */
void bytes_copy_cold(char *to, const char *from, size_t n);
/* Orders this thread's cold copies before its later stores. It waits for memory, so call it once
 * after a series of copies. */
void bytes_copy_cold_end(void);

/* The two ways between which bytes_copy_cold chooses by the processor, for tests. */
void bytes_copy_past_cache(char *to, const char *from, size_t n);
void bytes_copy_prefetching(char *to, const char *from, size_t n);

#endif
