/* type_cold.h - reads and writes compressed strings: the values of keys, and of the fields of
 * hashes.
 *
 * Such a value is a record (lib/format/cold_codec.h), which lies in its entry or in a blob as any
 * string does. So code that frees, moves or checks blocks need not know of it. A view has the plain
 * length, and type_string_piece unpacks into one of two private buffers.
 *
 * That call cannot fail. If a record is damaged it returns zeros and sets TYPE_COLD_FAILED. Each
 * reader checks this bit before it answers, commits or saves, and takes the failure.
 *
 * runtime/memory/cold.h decides which values are compressed.
 *
 * Process: all that touch values; one thread. Locks: the shard's, except for a private copy of an
 * entry that type_cold_needs_lock has allowed. Crash: class T. Fails: as above; changes by tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_COLD_H
#define KVSTASH_TYPES_TYPE_COLD_H

#include "lib/format/cold_codec.h"
#include "runtime/value/type_string.h"
#include "shm/index/shm_table.h"
#include "shm/shm_upgrade.h"

enum type_cold_news {
    TYPE_COLD_FAILED = 1, /* a read has got zeros instead of its value */
    TYPE_COLD_DRAWN = 2,  /* a read was sampled, so its value is to become plain */
};

/* This process's state. */
extern struct type_cold {
    unsigned news; /* enum type_cold_news; the reader clears a bit when it has acted on it */
    enum cold_unpacked failure;
    struct {
        bool is_field;
        size_t len;
        char name[SHM_KEY_INLINE_MAX];
    } drawn; /* the key or field of that read */
    /* Is a new value of n bytes to be compressed at once, in this transaction? NULL: never. */
    bool (*is_wanted)(const struct shm_tx *tx, size_t n);
} type_cold;

/* For tests: a checking build with KVTEST_COLD=1 compresses every raw string, at any length and
 * whatever it gains. */
bool type_cold_is_forced(void);

static inline bool
type_cold_is(const struct shm_entry_sh *e)
{
    return e->encoding >= TYPE_STRING_COLD &&
        (e->type == SHM_TYPE_STRING || e->type == SHM_TYPE_FIELD);
}

/* ---- reading ---- */

/* Returns the head of a compressed value. It replaces an impossible length by one that fails to
 * unpack. */
struct cold_head type_cold_head(const struct shm_region *r, const struct shm_entry_sh *e);
/* Of a private copy of a compressed entry: does unpacking need the shard's lock? */
bool type_cold_needs_lock(const struct shm_region *r, const struct shm_entry_sh *copy);
/* type_string_view and type_string_piece for compressed values. */
void type_cold_view(
    struct string_view *v, const struct shm_region *r, const struct shm_entry_sh *e);
const char *type_cold_piece(const struct string_view *v, size_t at, size_t *n);
/* Unpacks a record with the private copy of its dictionary, in place of what `plain` held. */
enum cold_unpacked type_cold_unpack(const char *record, size_t n, struct buf *plain);

static inline bool
type_cold_has_failed(void)
{
    return __builtin_expect(type_cold.news & TYPE_COLD_FAILED, 0);
}
/* Clears TYPE_COLD_FAILED. Returns why a read has failed, or COLD_UNPACKED if none has. */
enum cold_unpacked type_cold_take_failure(void);

/* ---- writing ---- */

/* Whether a plain string with this encoding and length may be compressed. */
bool type_cold_takes(unsigned encoding, size_t n);
/* cold_codec_pack with the private copy of this dictionary. */
size_t type_cold_pack(unsigned dictionary, const char *bytes, size_t n, const char **record);
/* The codec that these calls use. */
struct cold_codec *type_cold_codec(void);
/* Between two commands: frees what this process keeps for packing and unpacking, up to 7 MB. */
void type_cold_free_buffers(void);

void type_cold_plan_slowly(struct string_plan *p, const struct shm_tx *tx, size_t klen);
/* Compresses what type_string_plan_set or _raw has planned, if type_cold.is_wanted says so. The
 * plan must be written before the next such call. The transaction holds the key's shard. */
static inline void
type_cold_plan(struct string_plan *p, const struct shm_tx *tx, size_t klen)
{
    if (p->encoding >= TYPE_STRING_RAW && __builtin_expect(shm_upgrade_allows_cold(tx->region), 0))
        type_cold_plan_slowly(p, tx, klen);
}

/* Is a snapshot writing the string in pieces? Then its form must not change. */
bool type_cold_is_pinned(const struct shm_region *r, const struct shm_entry_sh *e);
/* Gives a string or field another form of the same value. Birth, expiry and access clock stay, so a
 * snapshot needs no old version, and nobody is notified. */
bool type_cold_swap(
    struct shm_tx *tx, unsigned shard, struct shm_place *place, const struct string_plan *p);

#endif
