/* patterns.h - keeps a private copy of all subscribed patterns, with their subscribers' workers.
 *
 * Each message is compared with every pattern, and messages are far more frequent than changes of
 * patterns. So the comparison uses private memory, and needs no lock. A word in the control page
 * counts the changes; when it differs, the process reads the patterns again under the lock
 * CHANNELS. While a process holds that lock, its copy is exact.
 *
 * Process: workers, housekeeper. Locks: CHANNELS, to read again. Crash: private memory.
 */
#ifndef KVSTASH_SERVER_PATTERNS_H
#define KVSTASH_SERVER_PATTERNS_H

#include "runtime/pubsub/channels.h"

/* Adds the subscribers of the patterns that match a channel. False: no private memory for the
 * copy. */
bool patterns_add_matching(
    struct engine *e, const char *channel, size_t len, struct channels_audience *a);
/* How many patterns have listeners. It takes CHANNELS, and walks over the patterns only after a
 * process was replaced. */
uint64_t patterns_count(struct engine *e);
void patterns_close(struct engine *e);

#endif
