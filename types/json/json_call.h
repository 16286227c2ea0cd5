/* json_call.h - what the JSON.* commands share: a path among the arguments, the document that a key has,
 * and where the path leads in it.
 *
 *     struct json_call j;
 *     if (!json_call_path(&j, c, 2) || !json_call_open(&j, 0, false)) return;   replied
 *     if (!j.at.entry) ...                                                       no such key
 *     if (!json_call_match(&j)) return;
 *     for (i = 0; i < j.found->n; i++) ... json_match_at(j.found, i)
 *
 * Process: workers. Locks: exec took the key's. The path and the matches are the process's, and good until
 * the next call.
 */
#ifndef KVSTASH_COMMAND_JSON_CALL_H
#define KVSTASH_COMMAND_JSON_CALL_H

#include "runtime/exec/keyspace.h"
#include "lib/json/json_parse.h"
#include "types/json/type_json.h"

struct json_call {
    struct cmd *c;
    struct json_path *path;
    struct json_matches *found;
    const char *text; /* of the path */
    size_t len;
    struct key_ref ref;
    struct type_at at;
    struct type_json doc; /* open if there is an entry */
};

/* Reads the path in argument i; beyond the last one it is the root, in the old way. False: replied. */
bool json_call_path(struct json_call *j, struct cmd *c, int i);
/* Looks up key number k. False: it is of another type, as was replied. */
bool json_call_open(struct json_call *j, unsigned k, bool for_write);
/* False: the path takes too long, as was replied, or there was no memory. */
bool json_call_match(struct json_call *j);
/* Replies that the path leads to too much. */
void json_call_too_long(struct cmd *c);
/* Replies that the path leads nowhere, or (what: " or not an array") to nothing of use. */
void json_call_no_path(const struct json_call *j, const char *what);
/* Replies that a key is missing that a change needs. */
void json_call_no_key(struct cmd *c);
/* Appends the tokens of the JSON text in argument i. False: replied, or there was no memory. */
bool json_call_value(struct cmd *c, int i, struct buf *tokens);
/* The same in two steps: *e tells what is wrong, and then it is replied. */
bool json_call_parse(struct cmd *c, int i, struct buf *tokens, struct json_parse *e);
void json_call_wrong(struct cmd *c, const struct json_parse *e);
/* Private memory was short. */
void json_call_no_memory(struct cmd *c);
/* Moves to match i of the path. */
void json_call_go(struct json_call *j, uint32_t i, struct json_at *at);
/* Ends a row of changes, tells them, and logs the command. False: tx->want. */
bool json_call_changed(struct json_call *j, const char *event);

#endif
