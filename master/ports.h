/* ports.h - port, tls-port and bind change while the server runs.
 *
 * The listeners of the start are the workers' own. Later ones cannot be given to processes that run,
 * so the master listens on them itself and hands each connection to the worker that has the fewest
 * (connections/handed.h), until the next start.
 *
 * A change has two steps, as CONFIG SET needs them: addresses are bound, which tells whether they can
 * be had; and once the parameters are in force, the new listeners take the place of the old. Those who
 * are connected stay so, and who waits to be accepted is handed on.
 *
 * Process: master. Locks: none. Fails: returned by the first step.
 */
#ifndef KVSTASH_MASTER_PORTS_H
#define KVSTASH_MASTER_PORTS_H

#include <poll.h>

#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* The workers' listeners are open, as the parameters say. extra: a second port without TLS that is
 * open too, or 0. It follows `bind`, and closes when `port` changes. */
void ports_begin(const struct config_sh *c, unsigned extra);

/* Finds what the wish's bind means, before ports_prepare. False: a name server is being asked, to be
 * called again with the same wish. */
bool ports_find(const struct config_sh *wish);
/* Binds what the wish names beyond what is listened on. NULL: good; else why not, in CONFIG SET's
 * words, and which parameter is at fault. */
const char *ports_prepare(const struct heritage *h, const struct config_sh *wish, int *id);
/* The parameters are in force. */
void ports_take(const struct heritage *h, struct control_sh *control, const struct config_sh *live);

/* What to poll for clients, at most HERITAGE_LISTENERS_MAX. Returns how many. */
unsigned ports_poll(struct pollfd *to);
/* Had no worker room for a client just now, or this process no descriptor? Then nobody polls: who waits
 * is looked for at the next turn. */
bool ports_are_full(void);
/* Gives some of those who wait at a listener to the workers with the fewest clients. False: it is no
 * listener any more. */
bool ports_hand_on(
    const struct heritage *h, const struct control_sh *control, int listener, bool tls);
/* Hands on those who wait. */
void ports_serve(const struct heritage *h, const struct control_sh *control);

#endif
