/* places.h - could the server start with the log file and the addresses that its configuration names?
 *
 * For --test-config, which scripts ask before they end a server that works: what the next start would
 * refuse has to be said then. Nothing is made or changed; a port that is taken is no fault, because it
 * may be the running server's.
 *
 * Process: master, before it serves; name servers are waited for. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_MASTER_PLACES_H
#define KVSTASH_MASTER_PLACES_H

#include <stdbool.h>

#include "master/settings/settings.h"

/* False: the sentence that the start would end with. */
bool places_check(const struct settings *s, char error[SETTINGS_ERROR_MAX]);

#endif
