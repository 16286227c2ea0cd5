/* tls_change.h - parameters of TLS, and ports, change while the server runs.
 *
 * Only the master may read files and listen. So CONFIG SET first asks it whether the new values can be used,
 * and makes them live only then; the answer to the client waits until the master has given them to
 * all workers. Both steps are waited for by coming again, so nobody stands still. A worker that
 * dies on the way has changed nothing, or everything.
 *
 * Process: workers ask, the master answers (master/tls_keeper.h). Locks: CONFIG, where it says so.
 */
#ifndef KVSTASH_SERVER_TLS_CHANGE_H
#define KVSTASH_SERVER_TLS_CHANGE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "runtime/config/config.h"

#define TLS_REFUSAL_MAX 1280

struct cmd;
struct control_sh;

struct tls_change_sh {
    uint64_t generation;   /* under CONFIG: of the parameters that the question began with */
    struct config_sh wish; /* what would be: the asker's until it is asked, then the master's */
    int64_t refused;       /* enum param_id at fault; -1: the wish is good */
    char refusal[TLS_REFUSAL_MAX];
};

/* The parameter by which TLS is spoken here: with clients, with a leader, or by the exporter; -1: it
 * is not. */
int tls_spoken_by(const struct config_sh *c);

static inline bool
tls_is_spoken(const struct config_sh *c)
{
    return tls_spoken_by(c) >= 0;
}

/* CONFIG SET, with CONFIG, between the values put into `next` and their publication. True: publish.
 * False: refused, or (c->again) the master is to be woken and the command comes again. */
bool tls_change_may(struct cmd *c, const struct config_sh *next);
/* Behind the publication: true if the master has acted on it, else the command comes again. */
bool tls_change_is_done(struct cmd *c);

/* The files are read anew with the next publication. Needs CONFIG. */
void tls_change_announce(struct control_sh *c);

#endif
