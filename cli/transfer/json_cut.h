/* json_cut.h - a long line of JSON, value by value.
 *
 * jansson reads JSON here, but not a line in one piece: it would make a tree of it, with some 200
 * bytes for each member of a hash that may have millions, it copies a string three times, at 30 ns
 * a byte, and it refuses names with a NUL in them, which fields of a hash may have. So arrays and
 * objects are cut into the texts of their values, without a copy, and jansson is given those that
 * say more than their bytes: numbers, and strings with escapes.
 *
 * Process: kvstash-cli. Locks: none. Fails: what is cut wrongly is told by json_wrong.
 */
#ifndef KVSTASH_CLI_JSON_CUT_H
#define KVSTASH_CLI_JSON_CUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/resp/resp_parse.h"

#define JSON_WRONG_MAX 200u

/* The text of one value, without blanks around it. */
struct json_part {
    const char *at; /* NULL: there is none */
    size_t n;
};

/* What is left of an array or object. */
struct json_items {
    const char *at, *end; /* end: of the last value */
    uint64_t count;       /* of all values, also of those that were taken */
    bool object;
};

/* The text without blanks around it. */
struct json_part json_part_of(const char *text, size_t n);
/* The value that the text begins with, whatever follows it. If it has no end it is all of the text; if
 * no value can begin so, the rest of the line. */
struct json_part json_first(const char *text, size_t n);
/* The values of an array ('[') or object ('{'). False: it is none, or its commas and ends are wrong. */
bool json_open(struct json_items *items, struct json_part part, char bracket);
/* The next value, and its name in an object (with the quotes). False: that was the last. */
bool json_next(struct json_items *items, struct json_part *name, struct json_part *value);
/* Is told of a member whose name was not asked for, or came before. */
typedef void json_other_fn(void *arg, struct json_part name, struct json_part value);
/* The values of these names in an object, the first of each; NULL for what is not there. False: the
 * part is no object, or a member with another name is no JSON. */
bool json_members(struct json_part object, const char *const names[], struct json_part values[],
    size_t n, json_other_fn *other, void *arg);

/* Is it this string, written without escapes? */
bool json_is(struct json_part part, const char *text);
/* The bytes of a string, or of an object {"base64": "..."}. They lie in the part itself, or behind
 * what is in `room`, which must have place for as many bytes as the part has. False: it is neither. */
bool json_bytes(struct json_part part, struct buf *room, struct resp_arg *bytes);
/* The text of an object {"base64": "..."}, not decoded. False: it is none. */
bool json_base64(struct json_part part, struct resp_arg *encoded);
bool json_int(struct json_part part, int64_t *number);
bool json_double(struct json_part part, double *number);

/* Is the text no JSON? Then `why` (JSON_WRONG_MAX) says where and what. */
bool json_wrong(struct json_part part, char *why);

#endif
