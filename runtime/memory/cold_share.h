/* cold_share.h - gives the current dictionary to snapshots, the append-only file and replicas.
 *
 * Two trainings on the same data give dictionaries of different quality. So a load or a replica
 * that trained its own could need more memory than the server that held the data. Values stay plain
 * in files and in the stream, and other servers ignore the dictionary:
 *
 *     snapshot       the AUX field "kvstash-dictionary", before the keys
 *     log, stream    PING with one word: "kvstash-dictionary:", and the bytes
 *
 * Process: see each function. Crash: the next housekeeper logs the dictionary again, and readers
 * recognize it. Fails: a reader that gets no dictionary trains one.
 */
#ifndef KVSTASH_MEMORY_COLD_SHARE_H
#define KVSTASH_MEMORY_COLD_SHARE_H

#include "runtime/call/cmd.h"

#define COLD_SHARE_AUX "kvstash-dictionary"

/* Appends the AUX field, if there is a current dictionary. Needs a shard's lock. */
void cold_share_write_aux(const struct shm_region *r, struct buf *out);
/* The housekeeper calls this regularly. It logs a dictionary that this process has not logged yet,
 * while compression is on. Takes one shard then. */
void cold_share_log(struct engine *e);
/* Is the request such a PING? Then *dictionary points into it. */
bool cold_share_is_ping(const struct resp_request *q, struct resp_arg *dictionary);
/* Makes these bytes, which may be invalid, the current dictionary if compression is on. A loader
 * stores them in its own `shard`, while the other loaders wait. Any other process takes all shards,
 * and gives up if they stay busy or if there is no memory. */
void cold_share_take(struct engine *e, uint16_t shard, struct resp_arg dictionary);
/* The same for a command that holds all shards, which also logs the dictionary, so that replicas
 * have it before the next keys. False: tx->want. */
bool cold_share_put(struct cmd *c, struct resp_arg dictionary);

#endif
