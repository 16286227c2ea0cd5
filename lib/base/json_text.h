/* json_text.h - a text of any bytes as a string of JSON (RFC 8259).
 *
 * It stays what it is as far as UTF-8 can say it: control characters, quotes and backslashes are
 * escaped, and a byte that UTF-8 cannot have there becomes U+FFFD.
 *
 * JSON is jansson's business; this is for who writes much of it, without keeping any: log lines,
 * spans, exported keys. A tree costs them an allocation for each value, some 200 ns, and a second copy of each
 * string, which may have 512 MiB. Process: any.
 */
#ifndef KVSTASH_BASE_JSON_TEXT_H
#define KVSTASH_BASE_JSON_TEXT_H

#include "lib/base/buf.h"

/* Writes the string with its quotes, at most 6 bytes for each of text's and 2 more, without a NUL.
 * Returns its end. */
char *json_text_put(char *to, const char *text);
/* The same behind a buffer's end. */
void json_text_append(struct buf *out, const char *text);
void json_text_append_bytes(struct buf *out, const char *bytes, size_t n);

#endif
