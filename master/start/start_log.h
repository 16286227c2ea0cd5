/* start_log.h - verifies the directory's append-only file at a start, and records what kind of log
 * it is.
 *
 * boot.h decides from the ends of the files, and from the note of persist/last_save.h. This module
 * reads a log whole before it takes a snapshot's place, and keeps that note true.
 *
 * Process: master, before it forks. Locks: the directory's. Fails: logged.
 */
#ifndef KVSTASH_MASTER_START_LOG_H
#define KVSTASH_MASTER_START_LOG_H

#include "master/start/start_data.h"

/* After boot_decide. If `appendonly auto` has chosen a log that is damaged, or whose whole groups
 * are no newer than the snapshot, this decides again without it. */
void start_log_verify(struct start_data *d, struct boot_facts *facts);
/* After start_data_take: tells the persister what the directory's log is, and notes a log that
 * continues without a new base. */
void start_log_publish(const struct start_data *d, struct persist_sh *p);

#endif
