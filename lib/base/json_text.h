/* json_text.h - writes any bytes as a JSON string (RFC 8259).
 *
 * Valid UTF-8 stays as it is, but control characters, quotes and backslashes are escaped. Each
 * invalid byte becomes U+FFFD.
 *
 * Other code writes JSON with jansson. This module serves callers that write much and keep none:
 * log lines, spans, exported keys. A tree would cost them an allocation for each value, some 200
 * ns, and a second copy of each string, which may have 512 MiB.
 *
 * Process: any.
 */
#ifndef KVSTASH_BASE_JSON_TEXT_H
#define KVSTASH_BASE_JSON_TEXT_H

#include "lib/base/buf.h"

/* Writes the string with its quotes, at most 6 bytes for each of text's and 2 more, without a NUL.
 * Returns its end. */
char *json_text_put(char *to, const char *text);
/* The same, appended to a buffer. */
void json_text_append(struct buf *out, const char *text);
void json_text_append_bytes(struct buf *out, const char *bytes, size_t n);

#endif
