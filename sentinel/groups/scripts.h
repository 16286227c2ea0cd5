/* scripts.h - queues and runs notification-script and client-reconfig-script.
 *
 * At most 16 run at once, and the others wait. The sentinel retries a script that exits with status
 * 1 or by a signal, for up to 10 runs. It kills one that runs for more than a minute.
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
