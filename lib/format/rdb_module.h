/* rdb_module.h - inspects a module's data in an RDB file without the module.
 *
 * Process: any. Locks: none. Source: files of Redis 8 and Redis Stack 7.4, and the names under which
 * their modules and those of Valkey register their types.
 */
#ifndef KVSTASH_FORMAT_RDB_MODULE_H
#define KVSTASH_FORMAT_RDB_MODULE_H

#include "lib/format/rdb_form.h"

/* The module that has the type of this name (rdb_form_module_name), as MODULE LIST calls it. NULL:
 * it is not known. */
const char *rdb_module_owner(const char *type);

/* Does kv-stash have the type of this id, and read its version of the encoding? */
bool rdb_module_is_loadable(uint64_t id);
/* Does it have the type of a key of this form? id: rdb_in.module. */
bool rdb_module_has_type(unsigned form, uint64_t id);
/* The name for rdb-skip-modules of a key that it cannot load. The result is static, or
 * `type`, which needs RDB_MODULE_NAME bytes for RDB_FORM_MODULE_2. */
const char *rdb_module_skipped_as(unsigned form, uint64_t id, char *type);

/* Steps over the next part of a module's data without unpacking it. *n is an integer's value or a
 * string's length, and 0 for other parts. False: the data are damaged. */
bool rdb_module_skim(struct rdb_read *r, enum rdb_module_opcode *kind, uint64_t *n);

/* Does this record beside the keys (RDB_IN_MODULE_AUX, from its id on) hold nothing but counts of
 * zero? Modules write such records to say that they have no index, dictionary or function. */
bool rdb_module_aux_is_empty(struct rdb_read r);

/* Reads from a time series (TSDB-TYPE, from its id on) the key whose compaction it is. The name lies
 * in the image or in `scratch`. False: it has no source, or is damaged. */
bool rdb_module_series_source(
    struct rdb_read r, struct rdb_string *source, struct rdb_scratch *scratch);

#endif
