/* preflight.h - checks that the server could open its log file and listen on its addresses.
 *
 * Scripts run --test-config before they stop a working server, so it must report what the next
 * start would refuse. A new program also runs the check when it rehearses an upgrade. The check
 * creates and changes nothing. A port in use is no fault, because the running server may have it.
 *
 * Process: master, before it serves; it waits for name servers. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_MASTER_PREFLIGHT_H
#define KVSTASH_MASTER_PREFLIGHT_H

#include <stdbool.h>

#include "master/settings/settings.h"

/* False: `error` has the message with which the start would fail. */
bool preflight_check(const struct settings *s, char error[SETTINGS_ERROR_MAX]);

#endif
