/* events.h - the event queue, simulated clocks and seeded random numbers of test_groups and
 * test_slots.
 *
 * It also stands in for base/clock.c and base/log/log.c. The rates of the nodes' clocks differ by
 * up to 15 %.
 */
#ifndef KVSTASH_TESTS_PLAY_EVENTS_H
#define KVSTASH_TESTS_PLAY_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

#define PLAY_NODES 9        /* at most */
#define MS INT64_C(1000000) /* in nanoseconds */

typedef void play_event(void *arg);
extern int64_t play_now; /* true time in ns, which the code under test never sees */
extern int play_actor;   /* the node whose code runs; clock_ns() reads its clock */
extern bool play_traces; /* show what the nodes log */
void play_seed(uint64_t seed);
double play_seconds(void); /* since the play began */
uint64_t play_random(void);
int64_t play_between(int64_t from, int64_t to); /* below `to` */
int64_t play_clock(int node);                   /* the node's own time, in ns */
void play_at(int64_t when, play_event *event, void *arg);
void play_run_ms(int64_t ms);
/* Suspends the node's process until that time. It then handles the events that came meanwhile. */
void play_hang(int node, int64_t until);
bool play_hangs(int node);
/* If the node hangs, schedules the event again for when it resumes, and returns true. */
bool play_defers(int node, play_event *event, void *arg);

#endif
