/* glob.h - patterns as Redis knows them: * ? [abc] [^a-z] and \ for the next character as it is.
 *
 * A run of stars is one star and only the last star is tried again, so the time is bounded by pattern times text.
 */
#ifndef KVSTASH_BASE_GLOB_H
#define KVSTASH_BASE_GLOB_H

#include <stdbool.h>
#include <stddef.h>

bool glob_match(const char *pattern, size_t plen, const char *text, size_t len);
/* The same for long texts. It tells `count` how many bytes of the pattern it has read, every few thousand and at the end. If that
 * returns false, it stops without a match. */
typedef bool glob_count_fn(void *arg, size_t bytes);
bool glob_match_counted(const char *pattern, size_t plen, const char *text, size_t len, glob_count_fn *count, void *arg);

/* Does the pattern match every text that begins with this prefix? It finds that only of patterns that end with a star. */
bool glob_covers_prefix(const char *pattern, size_t plen, const char *prefix, size_t len);

#endif
