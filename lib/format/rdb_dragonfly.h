/* rdb_dragonfly.h - reads Dragonfly's own types and records in RDB files and payloads.
 *
 * Dragonfly writes version 9, in which Redis has no type above 15. So that version tells its types
 * 30 to 37 from those of Redis 8.10, also in a payload. u is a length, s a string, d a double:
 *
 *   30  JSON       s text; up to 1.14 its type was 20
 *   31  hash       u count; for each: s field, s value, s expiry
 *   32  set        u count; for each: s member, s expiry
 *   33  Bloom      u 0, d, d, u, u, u, u filters; for each: u, s
 *   34  Bloom      the same with chunks in the place of s: u bytes, then u n and n bytes for each
 *   35  count-min  u width, u depth, u, 8 bytes for each counter
 *   36  top-k      u 0, u, u, u, d, u count; for each: s, u; then u n and n bytes
 *   37  cuckoo     six u, u filters; chunks for each
 *
 * An expiry is -1, or seconds since February 2023. Sketches have Dragonfly's own layouts, so they
 * are only stepped over. A file of a .dfs snapshot has just a part of the keys, and is refused.
 * Before 1.32 only its name shows that, or, for the summary, that it has no key.
 *
 * Process: any. Locks: none. Fails: in the cursor. Source: Dragonfly's repository of August 2026.
 */
#ifndef KVSTASH_FORMAT_RDB_DRAGONFLY_H
#define KVSTASH_FORMAT_RDB_DRAGONFLY_H

#include "lib/format/rdb_in.h"

#define RDB_VERSION_DRAGONFLY 9u
#define RDB_TYPE_DRAGONFLY_FIRST 30u
#define RDB_TYPE_DRAGONFLY_OLD_JSON 20u

/* More values of enum rdb_form, in the order of their types. Exports store those of sketches. */
enum {
    RDB_FORM_DRAGONFLY_JSON = 70,
    RDB_FORM_DRAGONFLY_HASH,
    RDB_FORM_DRAGONFLY_SET,
    RDB_FORM_DRAGONFLY_BLOOM,
    RDB_FORM_DRAGONFLY_BLOOM_CHUNKS,
    RDB_FORM_DRAGONFLY_COUNT_MIN,
    RDB_FORM_DRAGONFLY_TOP_K,
    RDB_FORM_DRAGONFLY_CUCKOO,
};
_Static_assert((int)RDB_FORMS_REDIS <= RDB_FORM_DRAGONFLY_JSON &&
        RDB_FORM_DRAGONFLY_CUCKOO < (int)RDB_FORM_HASH_VALKEY,
    "no other form has these numbers");

static inline bool
rdb_dragonfly_is(unsigned form)
{
    return form >= RDB_FORM_DRAGONFLY_JSON && form <= RDB_FORM_DRAGONFLY_CUCKOO;
}

static inline bool
rdb_dragonfly_is_sketch(unsigned form)
{
    return form >= RDB_FORM_DRAGONFLY_BLOOM && form <= RDB_FORM_DRAGONFLY_CUCKOO;
}

/* As rdb_form_of_byte, but with Dragonfly's types if the file or payload has its version. */
static inline unsigned
rdb_dragonfly_form_of_byte(unsigned byte, unsigned version, bool valkey)
{
    if (version == RDB_VERSION_DRAGONFLY && byte == RDB_TYPE_DRAGONFLY_OLD_JSON)
        return RDB_FORM_DRAGONFLY_JSON;
    const unsigned form = byte + (RDB_FORM_DRAGONFLY_JSON - RDB_TYPE_DRAGONFLY_FIRST);
    const bool is_its_own = version == RDB_VERSION_DRAGONFLY && rdb_dragonfly_is(form);
    return is_its_own ? form : rdb_form_of_byte(byte, valkey);
}

/* Reads the expiry of a field or member, in ms since 1970; 0: never. */
bool rdb_dragonfly_read_expiry(struct rdb_read *r, uint64_t *ms);
/* Steps over a sketch. */
bool rdb_dragonfly_skip_sketch(struct rdb_read *r, unsigned form);
/* The id of the module's value that a document stands for: one string, its text. */
uint64_t rdb_dragonfly_json_id(void);
/* Appends the document at the cursor as that value, in RDB_FORM_MODULE_2. */
bool rdb_dragonfly_expand_json(struct rdb_read *r, struct buf *out);

/* The cursor's error for a .dfs file, with the remedy. */
extern const char rdb_dragonfly_dfs[];
/* Do the name and the first of n bytes belong to such a file? */
bool rdb_dragonfly_is_dfs(const char *path, const void *bytes, size_t n);

/* ---- for rdb_in.c ---- */

/* Looks at the AUX field that was just read. False: it belongs to a .dfs file. */
bool rdb_dragonfly_take_aux(struct rdb_in *in);
/* Does this byte, in the place of a type, begin a record of Dragonfly? */
bool rdb_dragonfly_is_opcode(const struct rdb_in *in, unsigned byte);
/* Reads the rest of that record. */
bool rdb_dragonfly_read_record(struct rdb_in *in, unsigned opcode);
/* After the checksum: refuses a summary, and steps over any padding. Dragonfly writes with O_DIRECT,
 * and fills the last block with the old contents of its buffer. */
bool rdb_dragonfly_read_end(struct rdb_in *in);

#endif
