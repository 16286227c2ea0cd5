/* import_index.h - creates a search index of an RDB file at the server, by its commands.
 *
 * An index that exists counts as a key that exists: --replace and --skip-existing say what to do.
 * Process: kvstash-cli. Fails: as import_pipe.h.
 */
#ifndef KVSTASH_CLI_IMPORT_INDEX_H
#define KVSTASH_CLI_IMPORT_INDEX_H

#include "cli/transfer/import_pipe.h"

/* Waits for all replies. False with p->error: the import is over. */
bool import_index_put(struct import_pipe *p, const struct item *index);

#endif
