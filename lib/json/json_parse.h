/* json_parse.h - parses JSON text into tokens (json_token.h).
 *
 * RFC 8259, strictly. Whole numbers of 64 bits, signed or not, stay whole; larger ones and fractions are
 * doubles. If an object has a name twice, the last value counts, at the first one's place.
 *
 * Process: any. Locks: none. Time: grows with the text, whatever is in it.
 */
#ifndef KVSTASH_JSON_JSON_PARSE_H
#define KVSTASH_JSON_JSON_PARSE_H

#include "lib/json/json_token.h"

struct json_parse {
    void (*rest)(void *arg); /* called now and then; may be NULL */
    void *arg;
    /* if the text is no JSON: */
    const char *what;    /* a constant, as RedisJSON words it; NULL: private memory was short */
    size_t line, column; /* from 1; the column counts bytes */
};

/* The `what` of a text with more than JSON_DEPTH_MAX containers in one another. */
extern const char json_parse_too_deep[];

/* Appends the value's tokens. False: see *e; the buffer may then have garbage after its old end. */
bool json_parse(struct buf *tokens, const char *text, size_t n, struct json_parse *e);
/* Appends the character that the escape at the text's beginning means, in UTF-8. Returns the
 * escape's length with its backslash; 0: JSON has no such escape. */
size_t json_parse_escape(struct buf *to, const char *text, size_t n);

#endif
