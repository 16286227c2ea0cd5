/* type_pack.h - pairs of byte strings one after the other: the form of small hashes inside entries and chain blocks.
 *
 *   pair:   | length | field | length | value |      length: one byte, or 255 and a u32
 *
 * In a pack with `integers`, a string that is an integer's decimal text is always stored in binary:
 * 128 + n, then the shortest n bytes of its two's complement, little-endian. Lengths of one byte
 * end at 127 there. The owner of a pack knows which form it has. Integers are read as whole words,
 * so at least 8 readable bytes, such as a block's header, must precede such a pack.
 *
 * Works on plain memory; noting and room are the caller's. Process: any. Locks: those of the memory.
 */
#ifndef KVSTASH_TYPES_TYPE_PACK_H
#define KVSTASH_TYPES_TYPE_PACK_H

#include "runtime/value/type_string.h"

/* Field and value as they are stored. */
struct type_pair {
    const char *field, *value;
    size_t flen, vlen;
    size_t size;   /* bytes of the whole pair */
    bool integers; /* the form of its pack */
    bool field_is_integer, value_is_integer;
};

/* Holds what a pair points to after its integers were converted. */
struct type_pair_buffer {
    char field[TYPE_STRING_DIGITS], value[TYPE_STRING_DIGITS];
};

/* Bytes that a pair takes in a pack without integers. */
size_t type_pack_size(size_t flen, size_t vlen);
/* Gives a pair of two strings the form for a pack with or without integers, and sets its size. */
void type_pack_encode(struct type_pair *pair, bool integers, struct type_pair_buffer *buffer);
/* Makes field and value of a pair that was read strings again; the size stays. */
void type_pack_decode(struct type_pair *pair, struct type_pair_buffer *buffer);
/* Reads the pair at p, which is well-formed. */
void type_pack_read(const uint8_t *p, bool integers, struct type_pair *pair);
/* Views of its strings; `field` may be NULL. The view of an integer has the integer's address in
 * blob.root, so that fields can be told apart by their places. */
void type_pack_view(const struct type_pair *pair, struct string_view *field, struct string_view *value);
/* Writes pair->field and value; returns how many bytes. */
size_t type_pack_write(uint8_t *to, const struct type_pair *pair);
/* Where the pair with the field of `sought`, which is encoded, begins; `used` if it is not there; *pair is what stands there. */
size_t type_pack_find(const uint8_t *pairs, size_t used, const struct type_pair *sought, struct type_pair *pair);
/* Copies the pairs with the old_size bytes at `at` replaced by a pair (NULL: by nothing); returns the new size. */
size_t type_pack_compose(uint8_t *to, const uint8_t *pairs, size_t used, size_t at, size_t old_size, const struct type_pair *pair);
/* The same where they lie. */
size_t type_pack_edit(uint8_t *pairs, size_t used, size_t at, size_t old_size, const struct type_pair *pair);

#endif
