/* tracking_prefix.h - CLIENT TRACKING with BCAST: sends invalidations for all keys with a prefix.
 *
 * The worker collects changed keys while it reads its mail. Then each prefix's clients get one
 * message with all matching keys, sorted, each once. A NOLOOP client does not get keys that it
 * changed last itself. A client gets only keys that its user may read in their database.
 *
 * Private memory, one thread.
 */
#ifndef KVSTASH_CLIENTS_TRACKING_PREFIX_H
#define KVSTASH_CLIENTS_TRACKING_PREFIX_H

#include "lib/base/buf.h"
#include "lib/resp/resp_parse.h"
#include "runtime/server/engine.h"

#define TRACKING_PREFIX_BYTES 64u /* the approximate memory of one prefix */

struct tracking_prefix;
struct tracking_prefixes {
    struct tracking_prefix *first; /* in order of their bytes */
    struct tracking_prefix *last;  /* the last one added, which speeds up adding in sorted order */
    size_t count;
    struct buf changed; /* keys of this round */
};

/* False: no private memory. */
bool tracking_prefix_add(
    struct tracking_prefixes *p, struct session *s, const char *text, size_t len);
void tracking_prefix_remove_all(struct tracking_prefixes *p, struct session *s);
/* The prefix of the session that this one would overlap; NULL: none. */
const struct resp_arg *tracking_prefix_overlap(
    const struct tracking_prefixes *p, const struct session *s, const struct resp_arg *text);
/* Calls fn for each prefix of the session. */
void tracking_prefix_each(const struct tracking_prefixes *p, const struct session *s,
    void (*fn)(void *arg, const struct resp_arg *text), void *arg);

void tracking_prefix_changed(
    struct tracking_prefixes *p, unsigned db, const char *key, size_t klen, uint64_t client);
/* Sends the keys that have changed since the last call. */
void tracking_prefix_send(struct engine *e);
void tracking_prefix_close(struct tracking_prefixes *p);

#endif
