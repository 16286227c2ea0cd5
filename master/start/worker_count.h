/* worker_count.h - chooses how many workers and loaders this machine can afford.
 *
 * A worker takes a core, but also memory of the region, descriptors and a process id. The default
 * follows the scarcest of these, so that data and limits that suit a small node suit a large one.
 *
 * The master finds limits on processes by trying to fork, because they count other programs'
 * processes too, and a container cannot read the limit of its pod.
 *
 * Process: master. Locks: none. Fails: as each function says.
 */
#ifndef KVSTASH_MASTER_WORKER_COUNT_H
#define KVSTASH_MASTER_WORKER_COUNT_H

#include "master/settings/settings.h"
#include "runtime/server/heritage.h"

/* The number that `workers 0` stands for. It stays the same for the life of this program, except
 * for the next two functions, because a reload, a rewrite and an upgrade would take a change for an
 * edit. */
unsigned worker_count_default(const struct settings *s);
/* If s has no number of its own, it gets this default of the previous program; 0: that is
 * unknown. */
void worker_count_inherit(struct settings *s, unsigned workers);
/* At a start: finds out how many processes there can be, and lowers the default in s to that. */
void worker_count_fit_processes(struct settings *s);

/* False, with the remedy: the limit does not allow the processes that serve and save. */
bool worker_count_check(const struct settings *s, const struct heritage *h, char *error);
/* The most loaders that may run beside h's processes; at least 1. */
unsigned worker_count_loaders(const struct settings *s, const struct heritage *h);
/* Call it when the server starts with s. Notes the fallback, if a limit has lowered the default. */
void worker_count_begin(const struct settings *s);
/* Call it when these parameters are in force. A number that somebody has set ends that fallback. */
void worker_count_apply_config(const struct config_sh *live);
/* Why the number of workers cannot change like this, in CONFIG SET's words; NULL: it can. */
const char *worker_count_refusal(unsigned now, unsigned wanted);

#endif
