/* request_log.h - a request as a line of the log, without its secrets.
 *
 *   command: set greeting "two words" client=7 request=8c1f0d1e6a2b3c4d us=12 why=sampled
 *
 * The arguments stand as redis-cli reads them. What is a secret, and what may be one because the
 * request is no command, is left out, and so is the text of an error that might repeat it.
 *
 * Process: workers. Locks: none, and none may be held: it is a system call.
 */
#ifndef KVSTASH_OBSERVE_REQUEST_LOG_H
#define KVSTASH_OBSERVE_REQUEST_LOG_H

#include "lib/resp/resp_parse.h"
#include "lib/resp/resp_write.h"
#include "runtime/call/command_row.h"
#include "runtime/server/engine.h"

/* Logs the request under way (request.h), whose reply stands in out from mark on. row: NULL if its
 * words name no command. */
void request_log(struct engine *e, const struct session *s, const struct command_row *row, int argc,
    const struct resp_arg *argv, const struct resp_out *out, size_t mark);

/* The words of a request in n bytes of room, NUL-terminated. True: none was a secret. */
bool request_log_words(
    char *to, size_t room, const struct command_row *row, int argc, const struct resp_arg *argv);

#endif
