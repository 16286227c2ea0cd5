/* pages.h - serves the sentinel's status page, metrics and health checks over HTTP
 * (prometheus-listen).
 *
 * /metrics needs the permission for INFO, and the page that for SENTINEL MASTERS. Without a
 * password both are served only to this machine, unless protected-mode is no.
 *
 * Process: sentinel, between its turns: nothing here waits. Fails: returned.
 */
#ifndef KVSTASH_SENTINEL_PAGES_H
#define KVSTASH_SENTINEL_PAGES_H

#include "sentinel/sentinel.h"

/* Does nothing without prometheus-listen. False with the reason. */
bool pages_open(struct sentinel *s, char *why, size_t size);
void pages_close(struct sentinel *s);

#endif
