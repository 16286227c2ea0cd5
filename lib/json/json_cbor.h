/* json_cbor.h - turns a document in CBOR into JSON text.
 *
 * RedisJSON 8.8 and later store documents so (their encoding 4): items of definite length
 * (RFC 8949), and arrays of numbers as little-endian typed arrays (RFC 8746), with tag 65536 for
 * bfloat16. json_float.h says which number an element of 16 or 32 bits becomes.
 *
 * The text still has to pass json_parse, which checks UTF-8 and names that stand twice.
 *
 * Process: any. Locks: none. Time and memory: grow with the input, whatever counts it claims.
 */
#ifndef KVSTASH_JSON_JSON_CBOR_H
#define KVSTASH_JSON_JSON_CBOR_H

#include <stdint.h>

#include "lib/base/buf.h"

struct json_cbor {
    size_t text_max;         /* bytes; a longer text is refused */
    void (*rest)(void *arg); /* called now and then; may be NULL */
    void *arg;
};

/* Appends the text. False: the bytes are not exactly one such document, or buf_failed(text). */
bool json_cbor_to_text(
    struct buf *text, const uint8_t *cbor, size_t n, const struct json_cbor *how);

#endif
