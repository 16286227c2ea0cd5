/* play.h - lets time pass in the played world. */
#ifndef KVSTASH_PLAY_PLAY_H
#define KVSTASH_PLAY_PLAY_H

#include <stdbool.h>
#include <stdint.h>

/* Plays the group of this seed, or until tally.faults reaches `faults`. */
void play_group(uint64_t seed, uint64_t faults);
/* Everything that happens in so many microseconds. */
void play_run(int64_t us);
/* Who answers clients; -1: nobody. */
int play_primary(void);
/* Does a server get a full copy now? With held replies nothing may be confirmed before that has ended. */
bool play_has_full_sync(void);
/* A server that has ended starts again after so many microseconds. */
void play_restart_in(int server, int64_t us);

#endif
