/* world.h - what surrounds the played servers: time, chance, a network, and a log.
 *
 * Everything follows from the seed: the same one gives the same events in the same order. Times are
 * microseconds of the world's own clock. Each node has a clock of its own, which runs up to 8 % too fast
 * or too slow.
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

/* Begins a world without messages, in which everybody hears everybody. */
void world_begin(uint64_t seed);
int64_t world_now(void);
/* What this node's clock says. */
int64_t world_clock(int node);

/* ---- chance ---- */

int64_t between(int64_t from, int64_t below);
bool odds(int percent);

/* ---- events ---- */

/* The timer fires once, in so many microseconds. */
void world_set_timer(int timer, int64_t us);
/* Likewise, unless it is due sooner. */
void world_wake(int timer, int64_t us);
/* Jumps from one event to the next for so long. deliver returns false if the message cannot arrive
 * now; it is tried again when the network changes. */
void world_run(int64_t us, void (*tick)(int timer), bool (*deliver)(const struct message *m));

/* ---- the network ---- */

/* Sends a message, which the caller then fills in. It mostly arrives within 2.5 ms, and sometimes
 * seconds later. */
struct message *world_send(enum message_kind kind, int to);
/* The same, so many microseconds from now. */
struct message *world_send_later(enum message_kind kind, int to, int64_t us);
/* Does the second node hear the first one? A message that cannot be delivered is tried again for a while,
 * as TCP does. */
void world_cut(int from, int to, bool cut);
bool world_hears(int from, int to);
void world_heal(void);
/* Nothing is late any more: what is under way comes now. */
void world_calm(bool calm);

/* ---- the log ---- */

extern bool world_traces;
__attribute__((format(printf, 1, 2))) void trace(const char *format, ...);

#endif
