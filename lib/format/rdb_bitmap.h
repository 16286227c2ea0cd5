/* rdb_bitmap.h - reads a roaring bitmap of Redis 8.12 as the string that has the same bits.
 *
 *   value:      length of that string in bytes | a string with the buckets
 *   buckets:    u64 count | for each: u32 high half of its offsets, cookie, heads, containers
 *   container:  the low 16 bits of offsets, as a sorted array, as a bitset, or as runs
 *
 * Sources: the Roaring format specification (portable form, 64-bit extension), and the notes of
 * public RDB readers. No file of Redis has confirmed it, so the reader checks every count.
 *
 * Process: any. Locks: none. Fails: the cursor reports damaged input and a lack of private memory.
 */
#ifndef KVSTASH_FORMAT_RDB_BITMAP_H
#define KVSTASH_FORMAT_RDB_BITMAP_H

#include "lib/format/rdb_read.h"

/* For a cursor at the value: a sentence (a constant) if no string can be that long, or NULL. */
const char *rdb_bitmap_exceeds(struct rdb_read value);

/* Reads the value. The bytes of *s lie in `bits` until that is used again. With s NULL it only
 * checks the value, which may then have any length. */
bool rdb_bitmap_read(struct rdb_read *r, struct rdb_string *s, struct rdb_scratch *bits);

#endif
