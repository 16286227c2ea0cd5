/* play.h - runs the simulation of a group of voting servers. */
#ifndef KVSTASH_PLAY_PLAY_H
#define KVSTASH_PLAY_PLAY_H

#include <stdbool.h>
#include <stdint.h>

/* Simulates the group of this seed. Stops early when tally.faults reaches `faults`. */
void play_group(uint64_t seed, uint64_t faults);
/* Runs all events of the next `us` microseconds. */
void play_run(int64_t us);
/* Returns the server that serves clients as the primary, or -1. */
int play_primary(void);
/* Is a full sync running? Replies wait for replicas, so writes may stay unconfirmed until it
 * ends. */
bool play_has_full_sync(void);
/* Restarts a dead server after `us` microseconds. */
void play_restart_in(int server, int64_t us);

#endif
