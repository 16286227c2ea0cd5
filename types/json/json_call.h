/* json_call.h - what the JSON.* commands share: a path among the arguments, the document that a key has,
 * and where the path leads in it.
 *
 *     struct json_call j;
 *     if (!json_call_path(&j, c, 2) || !json_call_open(&j, 0, false)) return;   replied
 *     if (!j.at.entry) ...                                                       no such key
 *     if (!json_call_match(&j)) return;
 *     for (i = 0; i < j.found->n; i++) ... json_match_at(j.found, i)
 *
 * A command has one json_call, so all its paths and documents share one count of work (json_work.h).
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
    struct json_work work;
    struct {
        uint32_t commands; /* for places */
        uint32_t deferred; /* all commands that wait for json_log_end */
        uint64_t bytes;    /* of their paths, and of the words that they repeat */
        bool repeats;      /* one of them has the words of this path's change already */
        bool is_whole;     /* they became too many or too long, so the documents are logged */
    } log;                 /* json_log.c's */
};

/* Begins the command, and reads the path in argument i; beyond the last one it is the root, in the
 * old way. False: replied. */
bool json_call_path(struct json_call *j, struct cmd *c, int i);
/* Reads a further path of the same command. */
bool json_call_next_path(struct json_call *j, int i);
/* Looks up key number k. False: it is of another type, as was replied. */
bool json_call_open(struct json_call *j, unsigned k, bool for_write);
/* Opens the document in j->at, for a caller that has looked the key up itself. */
void json_call_open_document(struct json_call *j);
/* False: the work has stopped, and json_call_stopped has been called. */
bool json_call_match(struct json_call *j);
/* The work has stopped: replies why, unless the command runs again. Returns false. */
bool json_call_stopped(struct json_call *j);
/* Sorts the matches into `places` (struct json_place) in the order of the document, and leaves out
 * those that lie in others. False: no memory, as is noted. */
bool json_call_outermost(struct json_call *j, struct buf *places);
/* Call it before changing so many places, each of which gets `bytes` of text. With `replaces` the
 * matches give way to that text. False: the document would pass its limit, or the command is a long
 * one and runs again (tx->want). */
bool json_call_may_write(struct json_call *j, uint64_t places, uint64_t bytes, bool replaces);
/* Replies that the path leads nowhere, or (what: " or not an array") to nothing of use. */
void json_call_no_path(const struct json_call *j, const char *what);
/* Replies that a key is missing that a change needs. */
void json_call_no_key(struct cmd *c);
/* For a cmd_prepare_fn, so that values are parsed without locks: appends the tokens of the JSON text
 * in argument i. False: replied, or the buffer has failed. */
bool json_call_parse(struct cmd *c, int i, struct buf *tokens);
/* That for argument 3, where most commands have their value. */
cmd_prepare_fn json_call_parse_value;
/* Checks the word behind FORMAT, in argument i, which tells the form of a value. False: replied. */
bool json_call_value_format(struct cmd *c, int i);
/* Private memory was short. */
void json_call_no_memory(struct cmd *c);
/* Moves to match i of the path, while the document is unchanged. */
void json_call_go(struct json_call *j, uint32_t i, struct json_at *at);
/* Ends a row of changes, and tells them. False: tx->want. */
bool json_call_changed(struct json_call *j, const char *event);

#endif
