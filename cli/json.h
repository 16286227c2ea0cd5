/* json.h - what the programs tell as JSON: replies, measurements, rejected keys.
 *
 * Process: the programs of cli/. Fails: memory is the buffer's sticky flag.
 */
#ifndef KVSTASH_CLI_JSON_H
#define KVSTASH_CLI_JSON_H

#include "lib/base/json_put.h"

/* Any bytes as a string: what is UTF-8 stays, each other byte becomes the character of its number
 * (U+0080 to U+00FF), so a reader can have it back. NULL: no memory. */
json_t *json_bytes_text(const char *bytes, size_t n);
/* Appends json_bytes_text, for terminals too: where a byte was not UTF-8, all that is not ASCII is
 * escaped, since some terminals act on U+0080 to U+009F. */
void json_put_text(struct buf *to, const char *bytes, size_t n);
/* Appends a number with as few digits as give the same number back, which jansson cannot do. JSON
 * knows neither infinities nor nan: they become strings. */
void json_put_number(struct buf *to, double number);

#endif
