/* fuzz_patterns.c - a pattern of ARGREP and a text, divided by a line end.
 *
 * Properties: PCRE2 takes each translation of a regular expression, unless it is too large or too
 * deep; a match ends within its bound; counting does not change what a glob matches.
 */
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "lib/base/glob.h"
#include "lib/base/xassert.h"
#include "lib/json/json_regex.h"
#include "types/array/array_regex.h"

#define STEPS_MAX 1000000u

static bool
goes_on(void *arg, size_t bytes)
{
    (void)arg, (void)bytes;
    return true;
}

static void
match_translation(const struct buf *pattern, const char *text, size_t n)
{
    struct json_regex regex = {0};
    struct json_work work;
    json_work_begin(&work, NULL, NULL);
    work.limit = STEPS_MAX;
    json_regex_compile(&regex, JSON_REGEX_BYTES, pattern->data, pattern->len, &work);
    xassert(
        regex.status != JSON_REGEX_INVALID || regex.error == PCRE2_ERROR_PARENTHESES_NEST_TOO_DEEP);
    if (regex.status == JSON_REGEX_READY)
        json_regex_matches(&regex, text, n, &work);
    json_regex_free(&regex);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    const char *pattern = (const char *)bytes, *end = len ? memchr(bytes, '\n', len) : NULL;
    if (!end || (size_t)(end - pattern) > ARRAY_REGEX_MAX)
        return 0;
    const size_t n = (size_t)(end - pattern), text_len = len - n - 1;
    struct buf translated = {0};
    if (!array_regex_translate(&translated, pattern, n, len % 2))
        match_translation(&translated, end + 1, text_len);
    buf_destroy(&translated);
    xassert(glob_match(pattern, n, end + 1, text_len) ==
        glob_match_counted(pattern, n, end + 1, text_len, goes_on, NULL));
    return 0;
}
