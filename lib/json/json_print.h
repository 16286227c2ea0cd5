/* json_print.h - prints tokens (json_token.h) as JSON text.
 *
 *     struct json_print p = {.out = &buf, .style = &style};
 *     for (each token) json_print_token(&p, token);
 *
 * A token's text depends only on it and on the token before it, so printing may stop after any
 * token and continue later, from `before` alone (with a style also from `depth`). Characters stay
 * UTF-8; quotes, backslashes and control characters are escaped. Doubles have the fewest digits
 * that read back as the same number, and a point or an exponent.
 *
 * Source of the form: the replies of RedisJSON.
 *
 * Process: any. Locks: those of the tokens. Fails: memory is the buffer's sticky flag.
 */
#ifndef KVSTASH_JSON_JSON_PRINT_H
#define KVSTASH_JSON_JSON_PRINT_H

#include "lib/json/json_walk.h"

/* The kind of the previous token. */
enum json_before { JSON_BEFORE_NOTHING, JSON_BEFORE_OPEN, JSON_BEFORE_VALUE, JSON_BEFORE_KEY };

/* JSON.GET's formatting words. */
struct json_style {
    const char *indent, *newline, *space;
    size_t indent_len, newline_len, space_len;
};

struct json_print {
    struct buf *out;
    const struct json_style *style; /* NULL: no blanks */
    uint32_t depth;
    uint8_t before; /* enum json_before */
};

void json_print_token(struct json_print *p, const uint8_t *token);
void json_print_run(struct json_print *p, const uint8_t *run, size_t used);
/* Prints the first token of a run that is not empty, and more until the output has `enough` bytes.
 * Returns how many bytes of the run it has printed. */
size_t json_print_some(struct json_print *p, const uint8_t *run, size_t used, size_t enough);
/* Prints the value, or key, at this place. */
void json_print_value(struct json_print *p, const struct json_at *at);
/* How many bytes a run's text has, without the comma in front of it. The run consists of whole values, but
 * for parts of long strings, which may stand alone. */
uint64_t json_print_length(const uint8_t *run, size_t used);

/* Appends bytes of a string with the escapes that they need, and without quotes. */
void json_print_escaped(struct buf *out, const char *bytes, size_t n);
/* The text of a number token. */
#define JSON_NUMBER_CHARS 40u
size_t json_print_number(const struct json_token *t, char text[JSON_NUMBER_CHARS]);

#endif
