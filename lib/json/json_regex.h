/* json_regex.h - regular expressions of filters (=~): PCRE2's, with a bound on their time.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_JSON_JSON_REGEX_H
#define KVSTASH_JSON_JSON_REGEX_H

#include <stdint.h>

#include "lib/base/buf.h"

/* The last expression, ready for the next text. Zero at first. */
struct json_regex {
    struct buf pattern;
    void *code, *context, *result; /* PCRE2's */
};

enum json_regex_found { JSON_REGEX_NO, JSON_REGEX_YES, JSON_REGEX_LONG };

/* Is there a match anywhere in the text? NO also for what is no expression; LONG: it took too long. *steps:
 * about what it took, some 10 ns each. */
enum json_regex_found json_regex_find(struct json_regex *r, const char *pattern, size_t pattern_len,
    const char *text, size_t n, uint32_t *steps);
void json_regex_free(struct json_regex *r);

#endif
