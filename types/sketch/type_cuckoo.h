/* type_cuckoo.h - cuckoo filters, as RedisBloom has them: a set of fingerprints of one byte, from
 * which items can be deleted again. The same requests leave the same bytes, so its files and pieces
 * (CF.SCANDUMP) are read and written.
 *
 * A filter is a flat value (type_flat.h): a section of facts, then a table of buckets for each time
 * that it grew.
 *
 *   hash         MurmurHash64A of the item, seed 0
 *   fingerprint  hash mod 255 + 1                     (0: a free slot)
 *   buckets      hash, or hash ^ fingerprint * 0x5bd1e995, mod their number
 *
 * If both buckets are full in all tables, the newcomer takes a slot of the last table's first
 * bucket, and who was there moves to its other bucket, and so on, `tries` times; then the filter
 * grows.
 *
 * Source: RedisBloom's replies and files.
 *
 * Locks: the shard's. Changing calls run inside a transaction. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_CUCKOO_H
#define KVSTASH_TYPES_TYPE_CUCKOO_H

#include "runtime/value/type_row.h"

#define TYPE_CUCKOO_SLOTS_MAX 255u /* of a bucket */

struct type_cuckoo_info {
    uint64_t buckets; /* of the first table */
    uint64_t items, deleted;
    uint64_t tables;
    uint64_t slots, tries;
    uint64_t
        growth;    /* how much larger the next table is, a power of two; 0: there is no next one */
    uint64_t size; /* bytes that RedisBloom would take */
};

enum type_cuckoo_added {
    TYPE_CUCKOO_THERE,
    TYPE_CUCKOO_NEW,
    TYPE_CUCKOO_FULL,    /* and may not grow */
    TYPE_CUCKOO_TOO_BIG, /* the next table would make the value larger than any may be */
    TYPE_CUCKOO_FAILED,  /* tx->want */
};

/* Can there be a filter of this size? */
bool type_cuckoo_fits(uint64_t capacity, uint32_t slots);
/* The key's value, which it does not have yet. Buckets have 1 to 255 slots. */
bool type_cuckoo_make(
    struct type_at *v, uint64_t capacity, uint32_t slots, uint32_t tries, uint32_t growth);
/* Items that one command adds. Equal ones fill the same buckets of each table, and would be looked for in
 * all these tables again and again: so many of the first tables are known to have no room for them. */
struct type_cuckoo_full {
    uint64_t hash;
    uint32_t tables;
};
#define TYPE_CUCKOO_FULL_KNOWN 16u /* by the item's hash; zeros: nothing is known */
/* once: not if it is there. */
enum type_cuckoo_added type_cuckoo_add(struct type_at *v, const char *item, size_t n, bool once,
    struct type_cuckoo_full full[TYPE_CUCKOO_FULL_KNOWN]);
/* How often it was added, as far as the filter can tell. */
uint64_t type_cuckoo_count(const struct type_at *v, const char *item, size_t n);
/* Takes one away. *was: it was there. False: tx->want. */
bool type_cuckoo_delete(struct type_at *v, const char *item, size_t n, bool *was);
/* Moves items to earlier tables, and takes the last ones away that are empty then. False: tx->want. */
bool type_cuckoo_compact(struct type_at *v);
/* About how many microseconds a call for an item of n bytes takes: the steps for cmd_step. */
uint64_t type_cuckoo_steps(const struct type_at *v, size_t n);
void type_cuckoo_info(const struct type_at *v, struct type_cuckoo_info *info);

/* ---- pieces: CF.SCANDUMP, CF.LOADCHUNK ------------------------------------------------------- */

#define TYPE_CUCKOO_HEAD 38u
void type_cuckoo_head(const struct type_at *v, char head[TYPE_CUCKOO_HEAD]);
/* Makes the key's value, which it does not have yet, from such a head; its tables are empty. False:
 * tx->want, or if that is nothing, the head is damaged or asks for more than a value may have, and
 * nothing was changed. */
bool type_cuckoo_make_from(struct type_at *v, const char head[TYPE_CUCKOO_HEAD]);
/* Counted through all tables, where is byte `at`? *place is in the value, *from of the table's
 * bytes stand in front, *n follow from there on. False: there are not so many. */
bool type_cuckoo_piece(
    const struct type_at *v, uint64_t at, size_t *place, size_t *from, size_t *n);

#endif
