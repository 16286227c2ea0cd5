/* vacant.h - decides which slots get a process, and accepts clients for vacant workers' slots. A
 * worker's slot is vacant if `workers` was lowered, or if no long command has come for a while
 * (server/offload.h).
 *
 * Such a worker gives its clients to others (worker/moves.h) and exits. Its listeners stay, because
 * the kernel spreads new clients over all of them: the master accepts there and hands the clients
 * to workers, as after a change of the port (ports.h). When the number rises, a standby fills the
 * slot.
 *
 * Process: master. Locks: none. Crash: all processes exit with the master.
 */
#ifndef KVSTASH_MASTER_VACANT_H
#define KVSTASH_MASTER_VACANT_H

#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* Call it in each round of the loop. Returns how many workers' slots are to stay vacant. */
unsigned vacant_update_workers(const struct heritage *h, const struct control_sh *control);
/* Call it in each round too. Has the indexers started if there is a search index. Returns how many
 * of their slots are to stay vacant. */
unsigned vacant_indexers(const struct heritage *h);
/* Likewise for the cooler, if cold-compression is on and the server serves. Before that it lets the region hold compressed values, so
 * it has to be called before loaders start. */
unsigned vacant_cooler(const struct heritage *h, const struct control_sh *control, bool serves);
/* The same for the loaders: those of the start's load while that runs (`starts`), later those that
 * a full sync asks for. */
unsigned vacant_loaders(const struct heritage *h, const struct control_sh *control, bool starts);
/* A descriptor to poll for clients at the listeners of vacant slots; -1: there is none. */
int vacant_poll(void);
/* Hands these clients to workers. */
void vacant_serve(const struct heritage *h, const struct control_sh *control);

#endif
