/* value_digest.h - a checksum of a value's contents that is the same in every encoding and product.
 *
 * It leaves out what replication does not keep equal: when and how often the entries of a stream
 * were delivered, consumers without pending entries, remembered producer IDs, and the count that a
 * HyperLogLog caches. module_digest.h says what it covers of the other types.
 *
 * Process: kvstash-cli. Pure.
 */
#ifndef KVSTASH_CLI_VALUE_DIGEST_H
#define KVSTASH_CLI_VALUE_DIGEST_H

#include "cli/transfer/item.h"
#include "lib/format/rdb_value.h"

struct value_digest {
    uint64_t sum;    /* 0: nothing is left of the value */
    bool has_times;  /* some fields or members expire */
    bool is_of_type; /* it covers only the type */
    bool is_series;  /* it covers no samples */
};

/* Fields and members that expire up to horizon_ms count as absent. `reader` is zeroed at first, and
 * may be used again. False: the value is damaged, or memory is short. */
bool value_digest_of(struct rdb_value *reader, const struct item *item, int64_t horizon_ms,
    struct value_digest *digest);

#endif
