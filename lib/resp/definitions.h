/* definitions.h - edits and compares catalogs of search indexes, which are FT commands in RESP.
 *
 * A catalog has FT.CREATE, FT.ALTER, FT.SYNUPDATE and FT.ALIASADD. A change may also be
 * FT.ALIASUPDATE, FT.ALIASDEL or FT.DROPINDEX without options. Only the names of indexes and aliases
 * are read here; servers check the rest. A text ends at its first command of any other form.
 *
 * Process: any. Locks: none. Fails: results are appended to a buffer, whose flag reports a lack of
 * memory.
 */
#ifndef KVSTASH_RESP_DEFINITIONS_H
#define KVSTASH_RESP_DEFINITIONS_H

#include <stdint.h>

#include "lib/base/buf.h"

/* The length of the first command; 0: there is none. */
size_t definitions_first(const char *text, size_t len);
/* The sum of the commands' checksums, so their order does not matter. */
uint64_t definitions_digest(const char *text, size_t len);
/* The catalog after one change. */
void definitions_apply(const struct buf *catalog, const struct buf *change, struct buf *out);
/* The commands of `other` for the indexes and aliases whose names the catalog lacks. */
void definitions_lacking(const struct buf *catalog, const struct buf *other, struct buf *out);
/* The changes that turn one catalog into another. An index that is only extended stays. */
void definitions_changes(const struct buf *from, const struct buf *to, struct buf *out);

#endif
