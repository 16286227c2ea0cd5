/* packed.h - files that gzip or another program has packed, as backups often are.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_FORMAT_PACKED_H
#define KVSTASH_FORMAT_PACKED_H

#include <stddef.h>

/* Behind the file's name: "is compressed by gzip: unpack it with gunzip". NULL: it is not packed. */
const char *packed_how(const char *bytes, size_t n);

#endif
