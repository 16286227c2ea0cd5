/* build_name.h - the names under which an import builds keys by commands, before they get their own.
 *
 * A name is made of the source's fingerprint and the item's place in it: whoever builds the same item again, after an import was killed,
 * finds what that left. In its braces stands a number with the hash slot of the key, because a server in cluster mode renames keys only within
 * their slot.
 */
#ifndef KVSTASH_CLI_BUILD_NAME_H
#define KVSTASH_CLI_BUILD_NAME_H

#include <stddef.h>
#include <stdint.h>

#define BUILD_NAME_MAX 80u
#define BUILD_NAME_SLOTS 16384u

/* Zeroed is fit for use. */
struct build_names {
    uint32_t tag[BUILD_NAME_SLOTS]; /* of each slot: a number whose digits have it; 0: none was looked for yet */
};

/* The name as text. */
void build_name(struct build_names *names, uint64_t fingerprint, uint64_t place, const char *key, size_t n, char name[BUILD_NAME_MAX]);

#endif
