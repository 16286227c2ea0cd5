/* packed.h - recognizes files that gzip or another program has compressed, as backups often are.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_FORMAT_PACKED_H
#define KVSTASH_FORMAT_PACKED_H

#include <stddef.h>

/* Words that follow the file's name: "is compressed by gzip: unpack it with gunzip". NULL: it is
 * not compressed. */
const char *packed_advice(const char *bytes, size_t n);

#endif
