/* channels.h - publishes the sentinel's events to subscribed clients; each type of event is a
 * channel.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_CHANNELS_H
#define KVSTASH_SENTINEL_CHANNELS_H

#include "sentinel/sentinel.h"

void channels_publish(struct sentinel *s, const char *channel, const char *text);
/* Counts the distinct channels and patterns that have subscribers. */
void channels_count(const struct sentinel *s, unsigned *channels, unsigned *patterns);

#endif
