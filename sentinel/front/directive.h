/* directive.h - checks and applies the directives of the sentinel's configuration.
 *
 * A directive is a row and a function in directive.c. config_read.h finds the lines in files and on
 * the command line.
 *
 * Process: sentinel. Locks: none. Fails: returned, as a text that ends with the directive's usage.
 */
#ifndef KVSTASH_SENTINEL_DIRECTIVE_H
#define KVSTASH_SENTINEL_DIRECTIVE_H

#include "sentinel/sentinel.h"

#define DIRECTIVE_WHY 1024

/* The order in which directives apply: global settings, the groups, all that needs a group. */
enum directive_phase { FIRST, GROUPS, REST };

/* Applies the `argc` words of a line, at least one, if their directive belongs to this phase.
 * False: the line is wrong. The words stay the caller's. */
bool directive_take(
    struct sentinel *s, int argc, char **argv, enum directive_phase phase, char why[DIRECTIVE_WHY]);

enum { RENEW_TLS = 1, RENEW_PORT = 2 };
/* What a running sentinel must set up again if this directive changes: bits of RENEW_*. */
unsigned directive_renewals(const struct sentinel *s, const char *name);

#endif
