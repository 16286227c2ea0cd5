/* json_reply.h - JSON values as replies of the protocol's own types.
 *
 *     JSON.RESP                        lists that begin with their bracket
 *     JSON.GET ... FORMAT EXPAND       with RESP3: maps, lists, numbers, truth values
 *     JSON.GET ... FORMAT EXPAND1      with RESP3: objects and arrays are text, the rest likewise
 *
 * Process: workers. Locks: the document's.
 */
#ifndef KVSTASH_COMMAND_JSON_REPLY_H
#define KVSTASH_COMMAND_JSON_REPLY_H

#include "types/json/json_call.h"
#include "lib/json/json_print.h"

enum json_format { JSON_FORMAT_TEXT, JSON_FORMAT_EXPAND, JSON_FORMAT_EXPAND1 };

/* The word behind FORMAT, in argument i; `text` is the one for JSON_FORMAT_TEXT, in lower case. False: it is
 * none of them, or not for RESP2, as was replied. */
bool json_reply_format(struct cmd *c, int i, const char *text, enum json_format *format);
/* Prints the tokens of whole values, which json_reply_printed replies as one string: what they lie in can be
 * freed before. A document's text always fits. False: it is too long, as was replied, or memory was
 * short. */
bool json_reply_print(
    struct cmd *c, const uint8_t *run, size_t size, const struct json_style *style);
void json_reply_printed(struct cmd *c);
/* Bytes of one reply: as much as a document has, and what is around it. */
#define JSON_REPLY_MAX (SHM_BLOB_MAX + (1u << 20))
void json_reply_too_long(struct cmd *c);
/* Replies a number as an integer or a double. */
void json_reply_number(struct cmd *c, const struct json_token *number);
/* The value that a run begins with. Returns its size. */
size_t json_reply_run(struct json_call *j, const uint8_t *run, enum json_format format);
/* JSON.RESP's form. Counts its steps in j->work, and returns early if that stops. */
void json_reply_resp(struct json_call *j, const struct json_at *value);

#endif
