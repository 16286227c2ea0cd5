/* restore_requests.h - will the primaries accept the requests that a file's items become?
 *
 * A request that is too long, or a command that the user may not run, would end the restore after
 * it has deleted the former data. A server that hides CONFIG counts as having the default limits.
 *
 * Process: kvstash-cli. Fails: false, with a sentence in s->error.
 */
#ifndef KVSTASH_CLI_RESTORE_REQUESTS_H
#define KVSTASH_CLI_RESTORE_REQUESTS_H

#include "cli/restore/restore_servers.h"
#include "cli/transfer/item.h"
#include "lib/format/rdb_value.h"

#define RESTORE_FRAME_BYTES 128u /* of a request, beside its key and value */

/* What one item becomes. */
struct restore_sent {
    uint64_t word, request; /* bytes of the longest */
    uint64_t log_bytes;     /* of all pieces; 0: it has none */
    struct buf first;       /* of pieces: the value that their RESTORE makes, if there is one */
};

struct restore_requests {
    uint64_t word_max, request_max; /* bytes; the lowest limits of all primaries */
    bool has_function, has_index;
    bool knows_commands;      /* it asks for those of pieces at the first large value */
    struct restore_sent sent; /* of the item that was added last */
    struct rdb_value value;
};

/* Asks for the limits, and begins s->pieces. Call restore_requests_end afterwards. */
void restore_requests_begin(struct restore_requests *q, struct restore_servers *s);
/* False: a request for this item, which is no command of a log, would be too long. */
bool restore_requests_add(
    struct restore_requests *q, struct restore_servers *s, const struct item *item);
/* May this user create the libraries and indexes that were added? */
bool restore_requests_are_allowed(
    const struct restore_requests *q, struct restore_servers *s, struct restore_server *server);
void restore_requests_end(struct restore_requests *q);

#endif
