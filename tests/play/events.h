/* events.h - time, clocks and chance of a play, which follow from its seed; and what happens next.
 *
 * It also stands in for base/clock.c and base/log/log.c: clocks of nodes differ by up to 15 %.
 */
#ifndef KVSTASH_TESTS_PLAY_EVENTS_H
#define KVSTASH_TESTS_PLAY_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

#define PLAY_NODES 9        /* at most */
#define MS INT64_C(1000000) /* in nanoseconds */

typedef void play_event(void *arg);
extern int64_t play_now; /* true time in ns, which nobody in the play sees */
extern int play_actor;   /* the node whose code runs: clock_ns() is that one's */
extern bool play_traces;  /* show what the nodes log */
void play_seed(uint64_t seed);
double play_seconds(void); /* since the play began */
uint64_t play_random(void);
int64_t play_between(int64_t from, int64_t to); /* below `to` */
int64_t play_clock(int node);                   /* what its clock shows, in ns */
void play_at(int64_t when, play_event *event, void *arg);
void play_run_ms(int64_t ms);
/* The node's process hangs until then, and does behind that what came meanwhile. */
void play_hang(int node, int64_t until);
bool play_hangs(int node);
/* Does it? Then the event comes again when it goes on. */
bool play_defers(int node, play_event *event, void *arg);

#endif
