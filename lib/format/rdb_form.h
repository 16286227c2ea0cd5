/* rdb_form.h - the types of values that RDB knows: their names, what they mean, and where a value ends.
 *
 * Process: any. Locks: none. Sources: rdb.h.
 */
#ifndef KVSTASH_FORMAT_RDB_FORM_H
#define KVSTASH_FORMAT_RDB_FORM_H

#include "lib/format/rdb_read.h"

enum rdb_family { RDB_STRING, RDB_LIST, RDB_SET, RDB_ZSET, RDB_HASH, RDB_STREAM, RDB_ARRAY, RDB_MODULE };

struct rdb_form_row {
    const char *name; /* of this form, for messages; NULL: there is no such type */
    enum rdb_family family;
    /* What the value consists of; letters: s a string, l a length, 8 eight bytes, t a text double. */
    const char *head;    /* before the elements */
    const char *element; /* as often as a length behind the head says; NULL: there is no such length */
};

/* The form that a type byte stands for, in files and payloads of Valkey or of Redis; RDB_FORMS: none. */
unsigned rdb_form_of_byte(unsigned byte, bool valkey);
/* The other way round. */
unsigned rdb_form_byte(unsigned form);
/* The oldest version of RDB, from 9 on, that has this form. */
unsigned rdb_form_version(unsigned form);
/* Does a value of this form begin with a module's id? Others of the family RDB_MODULE have none: they are types that
 * kv-stash lacks, and passes on or skips as it does a module's value. */
static inline bool
rdb_form_has_module(unsigned form)
{
    return form == RDB_FORM_MODULE_1 || form == RDB_FORM_MODULE_2;
}
/* For messages: what newer servers mean by a type byte that has no form here. NULL: unknown. */
const char *rdb_form_unread_name(unsigned byte, bool valkey);
/* NULL: there is no such type. */
const struct rdb_form_row *rdb_form(unsigned type);
/* As TYPE answers: string, list, set, zset, hash, stream, array, module. */
const char *rdb_family_name(enum rdb_family family);

/* Steps over a value of this type, from its first byte behind the key: every length is checked, nothing inside strings. */
bool rdb_form_skip(struct rdb_read *r, unsigned type);

/* Does the AUX field of this name follow? The name has less than 64 bytes. */
bool rdb_form_has_aux(const struct rdb_read *r, const char *name);

/* Steps over the opcodes of a module's value or auxiliary data, to behind its end mark. */
bool rdb_form_skip_module(struct rdb_read *r);
/* The name of a module's type, nine characters and a NUL, from the number that stands for it. */
#define RDB_MODULE_NAME 10u
void rdb_form_module_name(uint64_t id, char name[RDB_MODULE_NAME]);
/* The number for a name of nine such characters and a version of its encoding, which are its last ten
 * bits. */
uint64_t rdb_form_module_id(const char *name, unsigned version);
#define RDB_MODULE_VERSION(id) ((unsigned)((id)&1023))

#endif
