/* json_regex.c - see json_regex.h.
 */
#include "lib/json/json_regex.h"

#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

/* How many steps a match may take: few at first, then more, so that what it took is known to a tenth. Time
 * would tell it better, but a replica must come to the same end. */
#define STEPS_FIRST 100u
#define STEPS_MAX 1000000u /* some 10 ms */
#define COST_FIRST 16u     /* what most matches take */
#define HEAP_LIMIT_KIB 4096u
#define PATTERN_MAX 1000u

static void
forget(struct json_regex *r)
{
    pcre2_code_free(r->code);
    pcre2_match_data_free(r->result);
    r->code = r->result = NULL;
}

static void
compile(struct json_regex *r, const char *pattern, size_t n)
{
    int error;
    size_t at;
    forget(r);
    buf_clear(&r->pattern, SIZE_MAX);
    buf_append(&r->pattern, pattern, n);
    if (!r->context)
        r->context = pcre2_match_context_create(NULL);
    if (!r->context || buf_failed(&r->pattern) || n > PATTERN_MAX)
        return;
    pcre2_set_heap_limit(r->context, HEAP_LIMIT_KIB);
    r->code = pcre2_compile(
        (const uint8_t *)pattern, n, PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &error, &at, NULL);
    if (r->code)
        r->result = pcre2_match_data_create_from_pattern(r->code, NULL);
}

enum json_regex_found
json_regex_find(struct json_regex *r, const char *pattern, size_t pattern_len, const char *text,
    size_t n, uint32_t *steps)
{
    int found = PCRE2_ERROR_MATCHLIMIT;
    *steps = COST_FIRST;
    if (r->pattern.len != pattern_len || !r->pattern.data ||
        memcmp(r->pattern.data, pattern, pattern_len) != 0)
        compile(r, pattern, pattern_len);
    if (!r->code || !r->result)
        return JSON_REGEX_NO;
    for (uint32_t most = STEPS_FIRST; most <= STEPS_MAX; most *= 10) {
        pcre2_set_match_limit(r->context, most);
        found = pcre2_match(
            r->code, (const uint8_t *)text, n, 0, PCRE2_NO_UTF_CHECK, r->result, r->context);
        if (found != PCRE2_ERROR_MATCHLIMIT)
            break;
        *steps = 10 * most;
    }
    return found >= 0                  ? JSON_REGEX_YES
        : found == PCRE2_ERROR_NOMATCH ? JSON_REGEX_NO
                                       : JSON_REGEX_LONG;
}

void
json_regex_free(struct json_regex *r)
{
    forget(r);
    pcre2_match_context_free(r->context);
    buf_destroy(&r->pattern);
}
