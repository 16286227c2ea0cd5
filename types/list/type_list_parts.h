/* type_list_parts.h - what the files of type_list.h share; nobody else includes it. */
#ifndef KVSTASH_TYPES_TYPE_LIST_PARTS_H
#define KVSTASH_TYPES_TYPE_LIST_PARTS_H

#include "types/list/type_list.h"

/* ---- sequences: type_list_seq.c; contracts as their counterparts in type_list.h ---- */

/* Makes the list, which may be absent, a sequence. */
bool type_list_seq_begin(struct type_at *v);
struct shm_seq type_list_seq_of(const struct type_at *v);
uint64_t type_list_seq_length(const struct type_at *v);
void type_list_seq_walk_begin(struct type_list_walk *w, uint64_t index);
bool type_list_seq_walk_on(struct type_list_walk *w); /* to the next run */
/* Puts e in front of the element at `index`, or (old: 1) in its place. */
bool type_list_seq_edit(struct type_at *v, uint64_t index, unsigned old, struct type_element *e);
bool type_list_seq_cut(struct type_at *v, uint64_t index, uint64_t n);
bool type_list_seq_remove(
    struct type_at *v, const struct type_element *e, uint64_t from, uint64_t to);

/* The row's. */
void type_list_seq_save(const struct type_at *v, uint64_t *place, struct buf *raw);
bool type_list_build_finish(struct type_take *t);
bool type_list_build_copy(struct type_take *t, const struct type_at *from);

/* Copies a run without those of its n elements from offset `at` on that equal e; returns the new size. *count: how many
 * elements are left of all. stride: as in type_list_leaf.h. */
size_t type_list_without(const struct shm_region *r, uint8_t *to, const uint8_t *run, size_t used,
    size_t stride, size_t at, uint64_t n, const struct type_element *e, uint32_t *count);

#endif
