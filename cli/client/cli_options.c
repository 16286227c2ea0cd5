/* cli_options.c - the flags of kvstash-cli (see cli_options.h).
 *
 * One table, from which the command line is read, --help printed and the manual's list made (flag.h).
 */
#include "cli/client/cli_options.h"

#define FIELD(name) offsetof(struct cli_options, name)

static const struct flag rows[] = {
    { "host", 'h', FLAG_TEXT, FIELD(host), "host", "127.0.0.1", 0, 0, "Name or address of the server" },
    { "port", 'p', FLAG_NUMBER, FIELD(port), "port", "6380", 1, 65535, "TCP port of the server" },
    { "socket", 's', FLAG_TEXT, FIELD(path), "path", NULL, 0, 0, "Unix socket of the server, instead of host and port" },
    { "pass", 'a', FLAG_TEXT, FIELD(password), "password", NULL, 0, 0,
      "Password; safer to set in the environment, where other users of the machine can't see it" },
    { "user", 0, FLAG_TEXT, FIELD(user), "name", NULL, 0, 0, "User that the password belongs to, instead of the default one" },
    { "database", 'n', FLAG_NUMBER, FIELD(database), "number", "0", 0, INT32_MAX, "Database to select" },
    LINK_TLS_ROWS(tls),
    { "stdin-argument", 'x', FLAG_ON, FIELD(stdin_argument), NULL, NULL, 0, 0,
      "Read the last argument of the command from standard input" },
    { "repeat", 'r', FLAG_NUMBER, FIELD(repeat), "number", "1", -1, INT64_MAX,
      "Number of times to run the command; -1: forever" },
    { "interval", 'i', FLAG_REAL, FIELD(interval_s), "seconds", "0", 0, 86400, "Time to wait between runs of --repeat" },
    { "resp2", '2', FLAG_ON, FIELD(resp2), NULL, NULL, 0, 0, "Use RESP2, even with --json" },
    { "resp3", '3', FLAG_ON, FIELD(resp3), NULL, NULL, 0, 0, "Use RESP3" },
    { "raw", 0, FLAG_ON, FIELD(raw), NULL, NULL, 0, 0,
      "Show raw replies, even on a terminal; the default when standard output is not a terminal" },
    { "no-raw", 0, FLAG_ON, FIELD(no_raw), NULL, NULL, 0, 0,
      "Show replies with their types, even when standard output is not a terminal" },
    { "json", 0, FLAG_ON, FIELD(json), NULL, NULL, 0, 0,
      "Show each reply as one line of JSON; uses RESP3 by default" },
    { "exit-status", 'e', FLAG_ON, FIELD(exit_status), NULL, NULL, 0, 0,
      "Exit with status 1 at the first error reply, which goes to standard error" },
    { "help", 0, FLAG_ON, FIELD(help), NULL, NULL, 0, 0, "Show the options and exit" },
    { "version", 'v', FLAG_ON, FIELD(version), NULL, NULL, 0, 0, "Show the version and exit" },
};

const struct flag_table cli_flags = {
    .program = "kvstash-cli",
    .operands = "[command [argument ...]]",
    .summary = "check, export and import data; send commands to a Redis-compatible server",
    .row = rows,
    .rows = sizeof rows / sizeof rows[0],
};

struct link_address
cli_address(const struct cli_options *o)
{
    return (struct link_address){ .host = o->host,
                                  .port = o->port,
                                  .path = o->path,
                                  .user = o->user,
                                  .password = o->password,
                                  .auth_may_fail = true, /* as with redis-cli: the server then says what it refuses */
                                  .database = o->database,
                                  .first = o->first,
                                  .silence_ms = o->silence_ms,
                                  .reply_ms = o->reply_ms,
                                  .tls = o->tls,
                                  .resp = o->resp3 || (o->json && !o->resp2) ? 3 : 2 };
}
