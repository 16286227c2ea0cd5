/* type_t_digest.h - t-digests as values of keys (base/t_digest.h).
 *
 *   value  | struct t_digest_head | centroids: merged ones, then fresh ones | room for more |
 *
 * It begins small and gets longer as observations come, up to 16 bytes for each centroid that there
 * is room for. Questions are answered by a private copy whose fresh centroids are merged; the value
 * stays as it is. (RedisBloom merges the value then, so if questions come between observations,
 * later answers can differ from ours in their last digits.) Files have merged centroids only, as
 * RedisBloom's.
 *
 * Locks: the shard's. Changing calls run inside a transaction. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_T_DIGEST_H
#define KVSTASH_TYPES_TYPE_T_DIGEST_H

#include "types/sketch/t_digest.h"
#include "runtime/value/type_row.h"

/* Can there be a digest of this compression? */
bool type_t_digest_fits(uint64_t compression);
struct t_digest_head type_t_digest_head(const struct type_at *v);
/* A copy of the value. False: private memory; there is nothing to free. */
bool type_t_digest_read(const struct type_at *v, struct t_digest *d);
/* Makes the key's value this one, whether it has one or not. */
bool type_t_digest_write(struct type_at *v, const struct t_digest *d);
/* Adds observations, all or none. takes_all: see struct t_digest. T_DIGEST_NO_MEMORY: tx->want. */
enum t_digest_added type_t_digest_add(
    struct type_at *v, const double *values, size_t n, bool takes_all);

#endif
