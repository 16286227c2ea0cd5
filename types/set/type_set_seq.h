/* type_set_seq.h - sets of the encoding TYPE_SET_SEQ: a B+ tree (shm_seq.h) of packed leaves
 * (type_set_leaf.h), each with the members of one range of hashes.
 *
 * A key of the tree is the first 53 bits of a hash. It is also SSCAN's cursor, so a cursor stays
 * valid when leaves split or merge. Freeing and defragmentation work as for any sequence. These
 * functions ignore snapshots: see type_set_snapshot.h.
 *
 * Only the files of type_set.h call these functions; results, locks and failures are as there.
 */
#ifndef KVSTASH_TYPES_TYPE_SET_SEQ_H
#define KVSTASH_TYPES_TYPE_SET_SEQ_H

#include "types/set/type_set.h"
#include "types/set/type_set_leaf.h"

#define TYPE_SET_KEY_SHIFT 11u /* from a hash to its key; cursors stay below 2^53 */

/* Gives the key an empty set. Its old entry stays readable until the commit. */
bool type_set_seq_begin(struct type_at *v);
uint64_t type_set_seq_length(const struct type_at *v);
bool type_set_seq_has(const struct type_at *v, const char *bytes, size_t n);
int type_set_seq_add(struct type_at *v, const char *bytes, size_t n);
int type_set_seq_remove(struct type_at *v, const char *bytes, size_t n);
/* Adds the member to any sequence of such leaves, or removes it if it is there. */
bool type_set_seq_toggle(const struct shm_seq *s, const struct set_member *m);
bool type_set_seq_each(const struct type_at *v, type_set_fn *fn, void *arg);
/* Visits one leaf; fn must return true. */
uint64_t type_set_seq_scan(const struct type_at *v, uint64_t cursor, type_set_fn *fn, void *arg);
/* The member with this index, which is below the length. */
void type_set_seq_at(const struct type_at *v, uint64_t index, struct string_view *member);
/* Appends a leaf as type_set_leaf_fill makes it. The members' keys ascend, and are above all that
 * the set has. Returns how many it took; 0: tx->want. */
size_t type_set_seq_append(
    struct type_at *v, const struct set_member *members, size_t least, size_t most);
/* May a member lie in a blob? This looks at every leaf. */
bool type_set_seq_has_long_members(const struct type_at *v);
/* Gives a key without a value a copy of a set that has no such member. */
bool type_set_seq_copy(struct type_at *to, const struct type_at *from);
/* The row's `check_sequences` (type_row.h). */
const char *type_set_seq_check(const struct type_at *v);

#endif
