/* request_log.h - writes a request as a line of the log, without its secrets.
 *
 *   command: set greeting "two words" client=7 request=8c1f0d1e6a2b3c4d us=12 why=sampled
 *
 * It quotes arguments as redis-cli reads them. It leaves out secrets, the arguments of unknown
 * commands, and the text of an error that might repeat one of these.
 *
 * Process: workers. Locks: none, and the caller may hold none, because logging is a system call.
 */
#ifndef KVSTASH_OBSERVE_REQUEST_LOG_H
#define KVSTASH_OBSERVE_REQUEST_LOG_H

#include "lib/resp/resp_parse.h"
#include "lib/resp/resp_write.h"
#include "runtime/call/command_row.h"
#include "runtime/server/engine.h"

/* Logs the running request (request.h), whose reply begins at `mark` in out. row: NULL if it names
 * no command. */
void request_log(struct engine *e, const struct session *s, const struct command_row *row, int argc,
    const struct resp_arg *argv, const struct resp_out *out, size_t mark);

/* Writes a request's words into `room` bytes, NUL-terminated. True: none was a secret. */
bool request_log_words(
    char *to, size_t room, const struct command_row *row, int argc, const struct resp_arg *argv);

#endif
