/* type_top_k.h - the k most frequent items of a stream, as RedisBloom has them (HeavyKeeper): a
 * sketch of counters that belong to one item each, and the list of the items with the highest
 * counts.
 *
 * An item that meets another one's counter lowers it by 1 with probability decay^count, and takes
 * it over at 0. The numbers drawn for that come from a state that is a part of the value, of its
 * files too: so a log, a follower and a copy go on exactly as the original.
 *
 *   value  | head | depth rows of width counters | list: a heap, lowest count first | names |
 *
 * The names of the list lie behind it, each in a room of its own; one that outgrows its room gets
 * another at the end. When more than half of the names' bytes are of no use, they are put together
 * anew.
 *
 * Source: RedisBloom's replies and files; J. Gong et al., "HeavyKeeper", USENIX ATC 2018.
 *
 * Locks: the shard's. Changing calls run inside a transaction. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_TOP_K_H
#define KVSTASH_TYPES_TYPE_TOP_K_H

#include "runtime/value/type_row.h"

struct type_top_k {
    uint32_t k, width, depth; /* at least 1 */
    double decay;             /* above 0, at most 1 */
};

/* An item of the list. */
struct type_top_k_item {
    size_t at; /* of its name in the value */
    uint32_t len, count;
};

bool type_top_k_fits(const struct type_top_k *t);
/* The key's value, which it does not have yet. */
bool type_top_k_make(struct type_at *v, const struct type_top_k *t);
struct type_top_k type_top_k_info(const struct type_at *v);

/* Counts an item n times. The name of the one that it drives out of the list is put into *out;
 * *is_out: there is one. False: tx->want. */
bool type_top_k_add(
    struct type_at *v, const char *item, size_t len, uint32_t n, struct buf *out, bool *is_out);
/* About how many microseconds a call for an item of len bytes takes: the steps for cmd_step. */
uint64_t type_top_k_steps(const struct type_at *v, size_t len, uint32_t increment);
/* Is it in the list? */
bool type_top_k_has(const struct type_at *v, const char *item, size_t len);
uint32_t type_top_k_count(const struct type_at *v, const char *item, size_t len);
/* The list, the highest counts first, as an array of struct type_top_k_item in the buffer. */
void type_top_k_list(const struct type_at *v, struct buf *items);

#endif
