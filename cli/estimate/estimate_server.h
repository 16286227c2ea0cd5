/* estimate_server.h - gives a sample of a running server's keys to a tally.
 *
 * SCAN returns keys in the order of their hashes, so its first keys are a random sample. Unlike an
 * export, this never reads a whole large value, which would stop Redis: it reads at most 1 MiB of a
 * string, a few steps of HSCAN of a hash, and only the type of other keys. It changes nothing.
 *
 * Process: kvstash-cli. Fails: a message on standard error.
 */
#ifndef KVSTASH_CLI_ESTIMATE_SERVER_H
#define KVSTASH_CLI_ESTIMATE_SERVER_H

#include "cli/estimate/tally.h"
#include "cli/link.h"

/* Reads about `sample_keys` keys of each database, and fewer if their values are large.
 * *keys_read gets their number. quiet: show no progress. False: it has failed. */
bool estimate_server(struct tally *t, const struct link_address *address, uint64_t sample_keys,
    bool quiet, uint64_t *keys_read);

#endif
