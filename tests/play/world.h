/* world.h - simulated time, random numbers, network and trace output for the voting servers.
 *
 * The same seed gives the same events in the same order. Times are microseconds of true time. Each
 * node also has its own clock, which runs up to 8 % too fast or too slow.
 */
#ifndef KVSTASH_PLAY_WORLD_H
#define KVSTASH_PLAY_WORLD_H

#include <stdbool.h>
#include <stdint.h>

#include "tests/play/message.h"

#define NODES 5
#define TIMERS (NODES + 1) /* the last one is the sentinels' */
#define MS 1000LL
#define SECOND (1000 * MS)

/* Resets the simulation: no message is in transit, and all links work. */
void world_begin(uint64_t seed);
int64_t world_now(void);
/* Returns the time on this node's clock. */
int64_t world_clock(int node);

/* ---- random numbers ---- */

int64_t between(int64_t from, int64_t below);
bool odds(int percent);

/* ---- events ---- */

/* The timer fires once, after `us` microseconds. */
void world_set_timer(int timer, int64_t us);
/* Likewise, unless it is due sooner. */
void world_wake(int timer, int64_t us);
/* Runs all events of the next `us` microseconds. `deliver` returns false if the message cannot
 * arrive now; it is tried again when the network changes. */
void world_run(int64_t us, void (*tick)(int timer), bool (*deliver)(const struct message *m));

/* ---- the network ---- */

/* Sends a message, which the caller then fills in. It mostly arrives within 2.5 ms, and sometimes
 * seconds later. */
struct message *world_send(enum message_kind kind, int to);
/* The same, but the message arrives after `us` microseconds. */
struct message *world_send_later(enum message_kind kind, int to, int64_t us);
/* Cuts or repairs one direction of a link. A message that cannot be delivered is tried again for a
 * while, as TCP does. */
void world_cut(int from, int to, bool cut);
bool world_hears(int from, int to);
void world_heal(void);
/* With `calm`, messages get no long delays, and those in transit arrive within 100 ms. */
void world_calm(bool calm);

/* ---- trace output ---- */

extern bool world_traces;
__attribute__((format(printf, 1, 2))) void trace(const char *format, ...);

#endif
