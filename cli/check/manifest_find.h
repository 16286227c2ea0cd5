/* manifest_find.h - a manifest out of the files that its directory holds, where nothing has to be guessed.
 *
 * Process: kvstash-cli. Fails: a sentence says what cannot be told.
 */
#ifndef KVSTASH_CLI_MANIFEST_FIND_H
#define KVSTASH_CLI_MANIFEST_FIND_H

#include "cli/file_map.h"
#include "lib/format/aof_manifest.h"

/* Fills m, which is empty or gets overwritten, with the files beside the manifest of this path; those that are older than the base as history.
 * False with a sentence in error (FILE_MAP_ERROR_MAX bytes); m is then empty. */
bool manifest_find(struct aof_manifest *m, const char *path, char *error);

#endif
