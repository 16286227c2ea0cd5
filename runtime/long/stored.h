/* stored.h - stores a large result under a key (SUNIONSTORE, ZRANGESTORE, SORT STORE), and builds
 * it without locks if the command is long.
 *
 *     struct stored s;
 *     stored_begin(&s, c, k, SHM_TYPE_SET)
 *     ... fill s.value, read other keys
 *     stored_end(&s, n, KEYSPACE_SET, "sunionstore", 1)
 *
 * A small command does all this in its transaction, under the locks of its keys.
 *
 * A long command in an offload worker defers its transaction: it begins as a reading command, and
 * releases its shards between steps (long_read.h). It builds the value in memory that does not
 * belong to the shard yet (shm/tx/shm_apart.h). Only stored_end begins the transaction that gives
 * the key its value, so other clients wait for microseconds. Nobody changes the sources until the
 * commit, so the log and replicas get the command as it came, and run it over the same values. Exec
 * does this for rows with a `stores` function; such a command may change data only through these
 * calls. It may also be the first command of a transaction that changes something (exec_block.h).
 *
 * Process: workers. Locks: exec took those of the keys. Crash: the transaction's; claimed spans are
 * swept.
 */
#ifndef KVSTASH_EXEC_STORED_H
#define KVSTASH_EXEC_STORED_H

#include "runtime/exec/keyspace.h"

struct stored {
    struct cmd *c;
    unsigned k;
    struct key_ref ref;
    unsigned was; /* the type of its old value (keyspace_type); known at the end */
    unsigned type;
    struct type_at value;
};

/* Opens a new value for key number k. The key's old value stays readable until the commit. A
 * failure stands in tx->want. A command that reads sets calls expire_fields_of_sources before. */
void stored_begin(struct stored *s, struct cmd *c, unsigned k, unsigned type);
/* Stores the complete value, or deletes the key if `elements` is 0. It counts as `changes` changes.
 * False: tx->want. */
bool stored_end(struct stored *s, uint64_t elements, enum keyspace_class class, const char *event,
    uint64_t changes);

/* ---- the same for a value that changes in very many places ----
 *
 *     keyspace_open(c, 0, type, true, &ref, &v)
 *     stored_change(c, &ref, &v)
 *     ... look at v, change it ...
 *     stored_changed(c, &ref, &v)
 *     keyspace_changed or keyspace_delete
 *
 * With a deferred transaction, stored_change copies the value, and the command changes the copy. A
 * command that reads much and changes little (LPOP with a count, LINSERT, XREADGROUP) reads first,
 * and then calls stored_change_in_place instead of these two. One that reads a string (GETDEL)
 * calls only stored_changed, without a value. */

/* Call it before *v changes. False: tx->want. */
bool stored_change(struct cmd *c, const struct key_ref *ref, struct type_at *v);
/* Instead of stored_change: *v is an empty value that is to replace the key's, which stays readable
 * until the commit. The key keeps its expiry. False: tx->want. */
bool stored_renew(struct cmd *c, struct key_ref *ref, struct type_at *v);
/* Call it after the change; v is NULL if the value is unchanged. Afterwards the transaction has
 * begun, and *ref is valid in it. False: tx->want. */
bool stored_changed(struct cmd *c, struct key_ref *ref, const struct type_at *v);
/* Call it before an existing *v changes in place. Afterwards the transaction has begun, and *ref
 * and *v are valid in it. False: tx->want. */
bool stored_change_in_place(struct cmd *c, struct key_ref *ref, struct type_at *v);

/* ---- the same for a command that copies key number 0 to key number 1: COPY, RENAME ----
 *
 *     stored_copy_ahead(c, wanted, &copy)
 *     ... look the keys up, as in any transaction ...
 *     stored_copy(c, &copy, &from, &to)
 */

/* Has the command deferred its transaction, and not begun it yet? */
bool stored_is_ahead(const struct cmd *c);
/* If so, this copies the value if it is `wanted`, and then begins the transaction. Else it does
 * nothing. False: tx->want. */
bool stored_copy_ahead(struct cmd *c, bool wanted, struct type_at *copy);
/* `to` gets value and expiry of `from`: the copy that was made ahead, or one that is made now.
 * False: tx->want. */
bool stored_copy(
    struct cmd *c, const struct type_at *copy, const struct key_ref *from, struct key_ref *to);

/* ---- for exec -------------------------------------------------------------------------------- */

/* Call it with the locks held, in a transaction that has changed nothing, or in a block that has
 * only read so far. Should a command that touches `elements` elements start, or start again, with a
 * deferred transaction? */
bool stored_can_defer_tx(struct cmd *c, uint64_t elements);
/* Has one of its keys, or a member of one, expired? Then it has to run in its transaction. Needs
 * their locks, and the answer is valid only while they are held. */
bool stored_has_expired(struct cmd *c);
/* Starts the command with a deferred transaction; the locks are held for reading. False: an older
 * request comes first (tx->want). */
bool stored_enter(struct cmd *c);
/* Call it after the command's function. It copies a failure of the build to tx->want. */
void stored_built(struct engine *e);
/* While `stays` is true, no command defers its transaction, because there is no memory for that. */
void stored_stay_in_place(bool stays);
/* Frees what is left, whether the command has committed or not. */
void stored_leave(struct cmd *c);

#endif
