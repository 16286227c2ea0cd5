/* balance.h - which worker serves a client.
 *
 * With `worker-balance even`, a worker that accepts a connection hands it to the one with the fewest
 * clients (connections/handoff.h): the kernel's random choice may give one worker ten of 16.
 *
 * With `load`, the same holds among the workers that the load needs, and active clients move as it
 * changes (spread.h, moves.h). While one worker is enough, the kernel gives it all new TCP
 * connections. New clients avoid a worker that is full or stuck. TLS handshakes are spread evenly,
 * because clients before TLS 1.3 cannot move later. The others are placed when their handshake ends.
 *
 * While one worker is enough, a request that has been read never waits for placement: later requests
 * of other clients would overtake it. A client that subscribes or tracks keys cannot move afterwards,
 * and a message wakes every worker that has one of its subscribers. So while a load has spread the
 * clients, and their requests have no order anyway, a new subscriber joins those of its channel.
 *
 * A blocked client moves between two commands. Workers beyond the number that `workers` says get
 * no clients.
 *
 * Process: worker. Locks: none. Crash: all shared numbers are hints, and are renewed at each tick.
 */
#ifndef KVSTASH_WORKER_BALANCE_H
#define KVSTASH_WORKER_BALANCE_H

#include <stdbool.h>
#include <stdint.h>

#include "worker/spread.h"

struct channels_audience;
struct worker;

struct balance {
    bool may_pack; /* clients can move */
    struct spread spread;
    unsigned active;  /* clients that have sent something since the last tick */
    int64_t tick_ns;  /* time of that tick, */
    uint64_t busy_ns; /* the slot's turn_ns then, */
    int64_t cpu_ns;   /* and this process's processor time */
    unsigned cpu;     /* the share of a core that it used in that tick, in percent */
    uint64_t load_ns; /* the time for which it worked in that tick */
    int steered;      /* the last choice given to the kernel: 1 the first worker, 0 any, -1 none */
};

void balance_start(struct worker *w);
/* Ten times a second: publishes this worker's load and plans its moves. */
void balance_tick(struct worker *w, int64_t now_ns);
/* Are clients placed by load? */
bool balance_packs(const struct worker *w);
/* A client has arrived: keeps room for more, if there is memory. */
void balance_reserve(struct worker *w);
/* Does the slot's worker have a record for another client? In a full region it may get no more,
 * and would have to close the connection. */
bool balance_has_record(const struct worker *w, unsigned slot);

/* Hands a connection that was just accepted, and not read yet, to a better worker. False: there is
 * none, or it has no room; the connection is still the caller's. */
bool balance_hand_over(const struct worker *w, int fd, bool tls);

/* Are this worker's clients to go to others, because `workers` is a smaller number by now? */
bool balance_is_to_rest(const struct worker *w);
/* The slot of who is to get one that is served here: who has the fewest. This one's: they are even. */
unsigned balance_receiver(const struct worker *w);
/* Does the load need more than one worker? */
bool balance_is_spread(const struct worker *w);
/* The slot for a client that is about to subscribe to a channel with this audience. This worker's
 * own: the client stays. */
unsigned balance_subscriber_receiver(const struct worker *w, const struct channels_audience *a);
/* The slot that a test's seed draws for a client with input (test_record_moves). This worker's own:
 * the client stays. */
unsigned balance_drawn_receiver(const struct worker *w);
/* Has this worker so many more than that one that it is worth while to move them? */
bool balance_is_far(const struct worker *w, unsigned receiver);

/* Does a client whose commands took this long in the last tick make most of the worker's load?
 * Such a client stays and the others move, unless the worker gives all its clients away. */
bool balance_is_main_client(const struct worker *w, uint64_t busy_ns);

/* Has the slot's worker not come to its regular work for a while? It may be stopped, or dead without an heir. */
bool balance_is_late(const struct worker *w, unsigned slot);

#endif
