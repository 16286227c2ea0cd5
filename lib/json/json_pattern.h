/* json_pattern.h - analyzes and rewrites the text of a regular expression, for json_regex.c.
 *
 * Patterns have PCRE2's syntax. json_pattern_costs takes any bytes; json_pattern_for_automaton needs a
 * pattern that PCRE2 has accepted.
 *
 * Process: any. Locks: none. Fails: memory is the buffer's sticky flag.
 */
#ifndef KVSTASH_JSON_JSON_PATTERN_H
#define KVSTASH_JSON_JSON_PATTERN_H

#include <stdint.h>

#include "lib/base/buf.h"

/* Upper estimates of work that PCRE2 does without a callout. */
struct json_pattern_costs {
    uint32_t repeats; /* the largest n of any {n}: so many characters are read before a failure */
    uint32_t most_repeats;      /* the same for any {n} or {m,n} */
    uint32_t class_bytes;       /* of the longest class that has characters beyond ASCII */
    uint64_t folded_characters; /* that compiling looks at, for ranges that ignore case */
};

struct json_pattern_costs json_pattern_costs(const char *pattern, size_t n);

/* Appends a pattern with which PCRE2's DFA matcher, anchored, reads a text once and with a bounded
 * number of states. It matches if the given one matches anywhere, or (`whole`) the whole text.
 * False: the pattern needs backtracking. `to` may be NULL, to ask only that. */
bool json_pattern_for_automaton(struct buf *to, const char *pattern, size_t n, bool whole);

#endif
