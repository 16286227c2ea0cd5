/* tls_change.h - changes TLS parameters and ports while the server runs.
 *
 * Only the master may read files and listen. So CONFIG SET first asks it whether the new values
 * work, and publishes them only then. The reply waits until the master has given them to all
 * workers. For both waits the command is parked and runs again, so its worker keeps serving. A
 * worker that dies meanwhile has changed either nothing or everything.
 *
 * Process: workers ask, the master answers (master/tls_keeper.h). Locks: CONFIG, where a function
 * says so.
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
    uint64_t generation;   /* under CONFIG: of the parameters when the worker asked */
    struct config_sh wish; /* the proposed values: the worker's until it asks, then the master's */
    int64_t refused;       /* enum param_id at fault; -1: the values work */
    char refusal[TLS_REFUSAL_MAX];
};

/* Returns the parameter that turns TLS on here: for clients, replication or the exporter; -1: TLS
 * is off. */
int tls_spoken_by(const struct config_sh *c);

static inline bool
tls_is_spoken(const struct config_sh *c)
{
    return tls_spoken_by(c) >= 0;
}

/* CONFIG SET calls it under CONFIG, after it has filled `next`. True: publish. False: the change is
 * refused; or c->again is set, and the caller wakes the master and runs again. */
bool tls_change_may(struct cmd *c, const struct config_sh *next);
/* After the publication: true if the master has applied it; else the command runs again. */
bool tls_change_is_done(struct cmd *c);

/* The master reads the files again with the next publication. Needs CONFIG. */
void tls_change_announce(struct control_sh *c);

#endif
