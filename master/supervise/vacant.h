/* vacant.h - the places of workers that have ended because `workers` is a smaller number by now, or because
 * no long command has come for a while (server/offload.h).
 *
 * Such a worker gives its clients to others (worker/moves.h) and ends in order. Its listeners stay,
 * as the kernel spreads new clients over all of them: the master accepts there and hands on, as
 * behind a changed port (ports.h). When the number rises, a standby fills the place.
 *
 * Process: master. Locks: none. Crash: the master's is the server's.
 */
#ifndef KVSTASH_MASTER_VACANT_H
#define KVSTASH_MASTER_VACANT_H

#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* Each turn of the loop. Returns how many workers' places are to stay vacant. */
unsigned vacant_look(const struct heritage *h, const struct control_sh *control);
/* Each turn, too. Has the indexers started if there is a search index. Returns how many of their places are to stay vacant. */
unsigned vacant_indexers(const struct heritage *h);
/* Likewise for the cooler, if cold-compression is on and the server serves. Before that it lets the region hold compressed values, so
 * it has to be called before loaders start. */
unsigned vacant_cooler(const struct heritage *h, const struct control_sh *control, bool serves);
/* The same for the loaders: those of the start's load while that runs (`starts`), later those that
 * a full sync asks for. */
unsigned vacant_loaders(const struct heritage *h, const struct control_sh *control, bool starts);
/* A descriptor to poll for clients who wait there; -1: there is no such place. */
int vacant_poll(void);
/* Hands these clients on. */
void vacant_serve(const struct heritage *h, const struct control_sh *control);

#endif
