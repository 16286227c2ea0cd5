/* host.h - resolves a host name.
 *
 * Process: any that may wait for a name server, which may take half a minute. Fails: returned.
 */
#ifndef KVSTASH_BASE_HOST_H
#define KVSTASH_BASE_HOST_H

#include "lib/base/buf.h"

/* Appends the host's numeric addresses, each followed by a NUL. Returns NULL, or why it failed. */
const char *host_find(const char *name, struct buf *addresses);

#endif
