/* expire_fields.h - removes the expired fields of a hash, and the key with its last field. It logs
 * an HDEL, and publishes one event `hexpired`. It does the same for members of sets, with SREM and
 * `sexpired`.
 *
 * Locks: the key's shard, in a transaction. Fails: false with tx->want.
 */
#ifndef KVSTASH_EXEC_EXPIRE_FIELDS_H
#define KVSTASH_EXEC_EXPIRE_FIELDS_H

#include "runtime/exec/keyspace.h"
#include "runtime/value/type_hash_timed.h"

/* Runs one step of a sweep over a key that keyspace_write or keyspace_find has found for writing.
 * *more: it is a large hash, and the next step continues from `s`. */
bool expire_fields_step(struct cmd *c, struct key_ref *ref, struct type_hash_sweep *s, bool *more);

/* A command that writes fields calls this before it reads them. The fields are n arguments from
 * number `first` on, `step` apart. It removes the expired ones, so that the command means the same
 * in a replay, where nothing expires by itself. *h may have no entry afterwards. */
bool expire_fields_named_slowly(
    struct cmd *c, struct key_ref *ref, struct type_at *h, int first, int step, int n);
static inline bool
expire_fields_named(
    struct cmd *c, struct key_ref *ref, struct type_at *h, int first, int step, int n)
{
    return __builtin_expect(!type_hash_hides(h), 1) ||
        expire_fields_named_slowly(c, ref, h, first, step, n);
}

/* The same for one field that a command reads, and stores what it has read (SORT with STORE). */
bool expire_field_read(
    struct cmd *c, struct key_ref *ref, struct type_at *h, const char *name, size_t len);

/* For a command that stores what it has read of whole sets in its key number `target`: removes all
 * expired members of its other keys, for the same reason. Keep no key_ref and no view of a member
 * across this call. A command that builds its value before its transaction (stored.h) has met no
 * expired member. A failure stands in tx->want. */
void expire_fields_of_sources(struct cmd *c, unsigned target);

/* The command has logged an HSET of this field, which ends a field's expiry. If the field has kept
 * its expiry, this logs it again. */
void expire_fields_log_kept(struct cmd *c, const struct key_ref *ref, const struct type_at *hash,
    const struct resp_arg *field);

#endif
