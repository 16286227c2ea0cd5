/* footprint.h - how many bytes of used_memory a server needs for a string or a hash.
 *
 * The tool runs without a server and cannot include its headers, so this is a model of its layout
 * with the default settings. tests/server/cli/test_cli_estimate.py compares it with a real server.
 *
 * Process: kvstash-cli. Fails: never.
 */
#ifndef KVSTASH_CLI_FOOTPRINT_H
#define KVSTASH_CLI_FOOTPRINT_H

#include <stdbool.h>
#include <stddef.h>

#define FOOTPRINT_NAME_MAX_BYTES 2047u   /* the value of a longer key or field stays plain */
#define FOOTPRINT_PACKED_MAX_BYTES 64u   /* a longer field or value makes a hash a tree */
#define FOOTPRINT_PACKED_MAX_FIELDS 512u /* so do more fields */
#define FOOTPRINT_INDEX_BYTES 16u        /* what the index takes for a key, on average */

/* A key, or a field of a hash. */
struct footprint_name {
    size_t bytes;
    bool expires;
};

/* A name with a value of n bytes, plain or compressed; without its place in an index. */
size_t footprint_entry(struct footprint_name name, size_t n);
/* The key of a hash that is a tree, and the index of its fields; without the fields. */
double footprint_tree(struct footprint_name key, double fields);
/* A packed hash, whose fields and values have `bytes` in all. */
double footprint_pack(struct footprint_name key, double fields, double bytes);

#endif
