/* patterns.h - this process's copy of the patterns that clients listen to, with who listens.
 *
 * Each message is compared with every pattern, and most processes send far more messages than
 * patterns change: so the comparison needs no lock, and what is compared lies in private memory. A
 * word in the control page counts the changes; when it is another, the patterns are read anew, under
 * the lock CHANNELS. Who holds that lock finds the copy exact.
 *
 * Process: workers, housekeeper. Locks: CHANNELS, to read anew. Crash: private memory.
 */
#ifndef KVSTASH_SERVER_PATTERNS_H
#define KVSTASH_SERVER_PATTERNS_H

#include "runtime/pubsub/channels.h"

/* Adds those with a pattern that fits a channel. False: no private memory for the copy. */
bool patterns_add_matching(
    struct engine *e, const char *channel, size_t len, struct channels_audience *a);
/* How many patterns have listeners. It takes CHANNELS, and walks over the patterns only after a
 * process was replaced. */
uint64_t patterns_count(struct engine *e);
void patterns_close(struct engine *e);

#endif
