/* rdb_search.h - translates RediSearch's index definitions in an RDB file into commands.
 *
 * Its record beside the keys (module type ft_index0) has only definitions: RediSearch, too,
 * rebuilds its indexes after a load. Encodings 23 to 27 are read: RediSearch 2.8 to Redis 8.10.
 * Options that kv-stash lacks are translated all the same, so that FT.CREATE's error names them.
 *
 * Process: any. Locks: none. Source of the format: the functions that save a definition in
 * RediSearch 2.8, 2.10, 8.0, 8.2, 8.4, 8.8 and 8.10.
 */
#ifndef KVSTASH_FORMAT_RDB_SEARCH_H
#define KVSTASH_FORMAT_RDB_SEARCH_H

#include "lib/format/rdb_read.h"

/* Gets one index as commands in RESP: SELECT 0, FT.CREATE, and any FT.SYNUPDATE and FT.ALIASADD.
 * `at` is the byte of the image at which the index begins. False stops the reading. */
typedef bool rdb_search_fn(void *arg, const char *commands, size_t n, size_t at);

/* Reads a module's record beside the keys (RDB_IN_MODULE_AUX, from its id on). With fn NULL it only
 * checks. False: the record is another module's, has another encoding, or is damaged; private
 * memory is short; or fn returned false. */
bool rdb_search_each(struct rdb_read r, rdb_search_fn *fn, void *arg);

#endif
