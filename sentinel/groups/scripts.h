/* scripts.h - programs of the administrator's that are run when something happens.
 *
 * At most 16 run at once, the others wait. One that ends with status 1 or by a signal is run again
 * later, up to 10 times; one that runs for more than a minute is killed.
 *
 * Process: sentinel. Fails: -script-error.
 */
#ifndef KVSTASH_SENTINEL_SCRIPTS_H
#define KVSTASH_SENTINEL_SCRIPTS_H

#include "lib/resp/resp_write.h"
#include "sentinel/sentinel.h"

void scripts_open(struct sentinel *s);
/* The program and its arguments, ended by NULL. */
void scripts_add(struct sentinel *s, const char *const argv[]);
/* Each turn. */
void scripts_turn(struct sentinel *s);
unsigned scripts_running(const struct sentinel *s);
unsigned scripts_count(const struct sentinel *s);
/* SENTINEL PENDING-SCRIPTS */
void scripts_list(const struct sentinel *s, struct resp_out *out);

#endif
