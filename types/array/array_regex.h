/* array_regex.h - translates ARGREP's regular expressions into the syntax of PCRE2.
 *
 * Redis reads them with the library TRE: POSIX extended expressions over bytes, and also \d \s \w
 * \b \< \> \xHH \Q..\E (?i) (?:..) and (?#..). TRE cannot be interrupted and has no bound on its
 * work, so lib/json/json_regex.h matches them here. The two syntaxes give several forms different
 * meanings, such as [\w] and a{,2}, so no byte reaches PCRE2 unread.
 *
 * Process: any. Locks: none. Source: regex(7), and the replies of Redis 8.8.
 */
#ifndef KVSTASH_TYPES_ARRAY_REGEX_H
#define KVSTASH_TYPES_ARRAY_REGEX_H

#include "lib/base/buf.h"

#define ARRAY_REGEX_MAX 2048u /* bytes of a pattern */

/* Writes the translation of n <= ARRAY_REGEX_MAX bytes into the empty buffer `to`, which may fail.
 * Returns NULL, or an error in Redis's words, without its code (a constant). */
const char *array_regex_translate(struct buf *to, const char *pattern, size_t n, bool ignores_case);

#endif
