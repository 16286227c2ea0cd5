/* check_target.h - asks the program kvstash what it has and what it accepts.
 *
 * kvstash-cli has no list of its own, which could differ from the server's tables. It runs the
 * kvstash that lies beside it, or else the one on PATH: with --features for commands and types, and
 * with --test-config for settings and users. Neither starts a server.
 *
 * Process: kvstash-cli. Fails: false, with a sentence in `error`.
 */
#ifndef KVSTASH_CLI_CHECK_TARGET_H
#define KVSTASH_CLI_CHECK_TARGET_H

#include <limits.h>

#include "lib/base/buf.h"

struct check_target {
    char program[PATH_MAX];
    struct buf features; /* the output of --features, with a NUL behind it */
    char error[PATH_MAX + 256];
};

/* Close it in either case. */
bool check_target_open(struct check_target *t);
void check_target_close(struct check_target *t);

/* kind: "command" or "type". Names match in any case. */
bool check_target_has(const struct check_target *t, const char *kind, const char *name);

/* refused: the line stops the start; else it has no effect, or deserves a look. */
typedef void check_target_remark_fn(void *arg, bool refused, const char *text);
/* Judges these lines of a redis.conf, and calls `remark` for each that kvstash says something
 * about. Refused lines are commented out in `lines`. */
bool check_target_judge(
    struct check_target *t, struct buf *lines, check_target_remark_fn *remark, void *arg);

#endif
