/* keyslot.h - computes a key's cluster slot, below 16384: a checksum of the text between its first
 * { and the next }, if that is not empty, else of the whole key.
 *
 * Source: Redis Cluster specification, "hash tags"; CRC16 in the form XMODEM, where "123456789"
 * gives 0x31c3.
 *
 * Process: any; tables are filled before main. Locks: none.
 */
#ifndef KVSTASH_BASE_KEYSLOT_H
#define KVSTASH_BASE_KEYSLOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

uint16_t keyslot_of(const char *key, size_t n);

/* The one slot of all keys that the glob pattern matches; KEYSLOT_ANY: they may have several. */
#define KEYSLOT_ANY 16384u
unsigned keyslot_of_pattern(const char *pattern, size_t n);

/* The slot of a key that comes in pieces; all zero at first. */
struct keyslot {
    uint16_t whole, tag;             /* checksums so far */
    bool opened, tag_filled, closed; /* it has seen a {, a byte after it, and the next } */
};
void keyslot_add(struct keyslot *k, const char *piece, size_t n);
uint16_t keyslot_end(const struct keyslot *k);

/* Continues from `crc`; start with 0. */
uint16_t keyslot_crc16(uint16_t crc, const char *bytes, size_t n);

#endif
