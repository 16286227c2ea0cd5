/* no_persister.h - reports failed saves while no persister can start.
 *
 * Only the persister reports that a save has failed. If none gets as far as its loop, for example
 * under a limit on processes, the master reports that in its place after five seconds. As after any
 * failed save, INFO then shows `err`, and writes are refused if the settings ask for files. All that
 * ends by itself when a persister runs.
 *
 * A persister that is only slow, or waits for its predecessor's last write, does not count.
 *
 * Process: master. Locks: none.
 */
#ifndef KVSTASH_MASTER_NO_PERSISTER_H
#define KVSTASH_MASTER_NO_PERSISTER_H

#include "master/supervise/children.h"

/* Call it in each round of the loop. Returns why no persister has started for those seconds, or
 * NULL. The text lies in the region. */
const char *no_persister_reason(const struct children *c);
/* Call it in each round while the server is ready, with that result. A shutdown (`ends`) keeps
 * waiting for its save, as ending.h says. */
void no_persister_report(const struct heritage *h, const char *reason, bool ends);

#endif
