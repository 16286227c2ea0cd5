/* notices.h - logs a start's notices and warnings about its settings and its region. None of them
 * stops the start.
 *
 * Process: master, also for `kvstash -t`. Locks: none. Fails: never.
 */
#ifndef KVSTASH_MASTER_NOTICES_H
#define KVSTASH_MASTER_NOTICES_H

#include "master/settings/settings.h"
#include "shm/shm_region.h"

/* Warns of parameters without effect, of variables that only look like parameters, and of values
 * that are probably mistakes. */
void notices_settings(const struct settings *s);
/* Logs the address of the status page, if there is one. */
void notices_status_page(const struct settings *s);
/* Without a password, logs whether other machines can read the metrics. */
void notices_metrics_access(const struct settings *s);
/* Without a password, logs whether other machines can run commands. With `only_testing` it is
 * silent about the default, protected-mode. Also warns if a user's line overrides requirepass. */
void notices_client_access(const struct settings *s, bool only_testing);
/* Logs the region's file, size and pages. `attached`: the start found it, and did not make it. */
void notices_region(const struct shm_region *region, bool attached);
/* Warns if the region holds less than the operator probably expects, as in a container that was
 * made for redis-server, and names the limit that causes it. Call it after resize_begin. */
void notices_room(const struct settings *s, const struct shm_region *region, bool attached);
/* Notes whether the region gets the huge pages that c asks for. That may change with each extent. */
void notices_pages(const struct shm_region *region, const struct config_sh *c);

#endif
