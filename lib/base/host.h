/* host.h - addresses of a host.
 *
 * Process: any that may wait for a name server, which may take half a minute. Fails: returned.
 */
#ifndef KVSTASH_BASE_HOST_H
#define KVSTASH_BASE_HOST_H

#include "lib/base/buf.h"

/* Appends the host's addresses in digits, each with a NUL behind it. NULL: done; else why not. */
const char *host_find(const char *name, struct buf *addresses);

#endif
