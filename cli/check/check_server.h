/* check_server.h - kvstash-cli check --server: says what of a running Redis or Valkey will work
 * with kv-stash, what will not, and the next step.
 *
 * It sends only commands that read, and none that counts as a use of a key. What the server refuses
 * to tell is reported as unchecked. check_target.h tells what kv-stash has.
 *
 * Process: kvstash-cli.
 */
#ifndef KVSTASH_CLI_CHECK_SERVER_H
#define KVSTASH_CLI_CHECK_SERVER_H

#include "cli/check/check.h"

/* CHECK_WHOLE: all will work. CHECK_WRONG: something will not, or is unchecked. CHECK_UNREADABLE:
 * the server or the program kvstash cannot be asked. */
enum check_status check_server(const struct tool_options *o);

#endif
