/* value_json.h - a key as a line of JSON, and back.
 *
 *   {"db":0,"key":"user:1","type":"hash","expires_ms":1767225600000,"value":{"name":"Ada"}}
 *
 *   string   "text"                          hash    {"field":"value", ...}
 *   list     ["a","b"]                       zset    [["member",1.5],["other","inf"]]
 *   set      ["a","b"]                       module  {"form":7,"rdb":{"base64":"..."}}
 *   json     the document itself
 *   array    {"cursor":2,"elements":[[0,"a"],[7,"b"]]}, by ascending index; numbers from 2^53 on are strings
 *   stream   {"entries":[["1-1",["field","value", ...]], ...],"length":1,"last_id":"1-1","first_id":"1-1","max_deleted_id":"0-0",
 *             "entries_added":1,"groups":[{"name":"g","last_id":"1-1","entries_read":1,
 *             "consumers":[{"name":"c","seen_ms":1,"pending":[["1-1",delivered_ms,deliveries], ...]}, ...]}, ...]}
 *   function {"type":"function","value":"#!lua name=..."}: a library, without db and key
 *
 * Texts that are UTF-8 are strings of JSON, other bytes are {"base64":"..."}; so nothing is lost, also by way of other programs. A
 * hash with a field that is no UTF-8 is [["field","value"], ...]; so is one whose fields expire: ["field","value",expires_ms].
 * expires_ms (since 1970) is there only if the key expires; null is none. All of it may come in any order. Names that other programs
 * give to the expiry are read too (value_time.h), and so are their forms of values: numbers for texts, {"value":"a","score":1} or
 * [1,"a"] in a zset, [{"id":"1-1","body":{"field":"value"}}] as a stream, a document in a string if the line names no database. Further
 * members are passed over, and their names noted.
 * Process: kvstash-cli. Fails: a sentence.
 */
#ifndef KVSTASH_CLI_VALUE_JSON_H
#define KVSTASH_CLI_VALUE_JSON_H

#include "lib/base/buf.h"
#include "cli/transfer/item.h"
#include "lib/format/rdb_value.h"

#define VALUE_ERROR_MAX 256u
#define VALUE_DOCUMENT "ReJSON-RL" /* a JSON document's id in files, */
#define VALUE_DOCUMENT_VERSION 3u  /* in which it is one string, the text */
#define VALUE_DOCUMENT_CBOR 4u     /* or, from Redis 8.8, the document in CBOR */
#define VALUE_UNKNOWN_MAX 256u

/* An export of several lines ends its first and its last line with these, so a file with the first and without the last was cut. They are
 * white space for every reader of JSON, and a program that writes the lines anew drops both. Files hold them, so they never change. */
#define VALUE_FIRST_END "\t\t}"
#define VALUE_LAST_END "\t\t\t}"
/* The whole export of a source without items, because a failed download leaves an empty file too. Every reader takes a key that has
 * expired; older tools refuse mere white space, and `jq .key` refuses an array. */
#define VALUE_NO_ITEMS "{\"db\":0,\"key\":\"kvstash:empty-export\",\"type\":\"string\",\"expires_ms\":1,\"value\":\"\"}\n"

/* Appends the item's line with its end. False with a sentence in error (VALUE_ERROR_MAX): the value is damaged, or memory is short;
 * `to` is then as it was. Not for commands. v: zeroed, used again and again. */
bool value_to_json(struct buf *to, struct rdb_value *v, const struct item *item, char *error);

/* What making an item from JSON needs; zeroed is fit for use. */
struct value_reader {
    struct buf text;  /* decoded strings */
    struct buf value; /* the RDB value */
    struct rdb_value made; /* reads it again */
    struct resp_arg key; /* as JSON has it: the name under which the line's object stands. It counts if that has no key */
    struct resp_arg *words;
    size_t words_cap;
    char unknown[VALUE_UNKNOWN_MAX]; /* names of members that were passed over, each once, as the lines have them */
};

/* The item of a line; it points into the line and the reader. False with a sentence in error. place is left alone. */
bool value_from_json(struct value_reader *r, const char *line, size_t n, struct item *item, char *error);
void value_reader_free(struct value_reader *r);

#endif
