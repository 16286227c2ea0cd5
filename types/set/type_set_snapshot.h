/* type_set_snapshot.h - a set of the encoding TYPE_SET_SEQ while a snapshot has yet to save it.
 *
 * shm_delta.h has the invariant, and knows only leaves. This module works on their members.
 *
 * Process: writers, persister. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_SET_SNAPSHOT_H
#define KVSTASH_TYPES_TYPE_SET_SNAPSHOT_H

#include "runtime/value/type_row.h"

/* Has the set a keep? Then only the next two functions may change it. */
static inline bool
type_set_snapshot_has(const struct type_at *v)
{
    return __builtin_expect(type_root(v->region, v->entry)->members.keep != 0, 0);
}
/* As type_set_add and type_set_remove. */
int type_set_snapshot_add(struct type_at *v, const char *bytes, size_t n);
int type_set_snapshot_remove(struct type_at *v, const char *bytes, size_t n);

/* The row's `save_leaves` (type_row.h). */
bool type_set_snapshot_save(struct type_leaf_step *step);

#endif
