/* ports.h - changes port, tls-port and bind while the server runs.
 *
 * The workers own the listeners that a start opens. The master cannot give later ones to running
 * processes, so it listens on them itself and hands each connection to the worker that has the
 * fewest (connections/handoff.h), until the next start.
 *
 * A change has two steps, as CONFIG SET needs them. First the master binds the addresses, which
 * shows whether they are available. Once the parameters are in force, the new listeners replace the
 * old ones. Connected clients stay connected, and the master hands those in the accept queue to
 * workers.
 *
 * Process: master. Locks: none. Fails: returned by the first step.
 */
#ifndef KVSTASH_MASTER_PORTS_H
#define KVSTASH_MASTER_PORTS_H

#include <poll.h>

#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* Call it once the workers' listeners are open as the parameters say. extra: a second port without
 * TLS that is open too, or 0. It follows `bind`, and closes when `port` changes. */
void ports_begin(const struct config_sh *c, unsigned extra);

/* Resolves the proposed `bind`, before ports_prepare. False: a name server has not answered yet;
 * call again with the same values. */
bool ports_resolve(const struct config_sh *wish);
/* Binds the proposed addresses on which the server does not listen yet. Returns NULL, or the reason
 * in CONFIG SET's words; then *id is the parameter at fault. */
const char *ports_prepare(const struct heritage *h, const struct config_sh *wish, int *id);
/* Switches to the prepared listeners, once the parameters are in force. */
void ports_apply(
    const struct heritage *h, struct control_sh *control, const struct config_sh *live);

/* Fills in the master's own listeners, at most HERITAGE_LISTENERS_MAX. Returns how many. */
unsigned ports_poll(struct pollfd *to);
/* Did no worker have room for a client just now, or this process no descriptor? Then the master
 * does not poll the listeners, and tries to accept again in its next round. */
bool ports_are_full(void);
/* Accepts some waiting clients, and hands them to the workers with the fewest clients. False: the
 * socket no longer listens. */
bool ports_hand_on(
    const struct heritage *h, const struct control_sh *control, int listener, bool tls);
/* Does that for all of the master's listeners. */
void ports_serve(const struct heritage *h, const struct control_sh *control);

#endif
