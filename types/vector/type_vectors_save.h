/* type_vectors_save.h - vector sets in files, as Redis 8 has them, with the graph.
 *
 *   set      dimensions, members, m << 8 | code, flags (1: REDUCE's dimensions and matrix follow, 2: members
 *            have attributes)
 *   member   name, [attributes], code, how many numbers, numbers
 *   numbers  number + 1, level; for each level: links, room, the linked numbers; range << 32 | norm, as floats
 *
 * So nothing has to be searched when a file is read: a set is as good as it was. Redis can say which link is
 * the worst, too (1 << 24 beside the level); it finds that out by itself otherwise.
 *
 * Source: RDB files and DUMPs of redis-server 8.0.6.
 */
#ifndef KVSTASH_TYPES_TYPE_VECTORS_SAVE_H
#define KVSTASH_TYPES_TYPE_VECTORS_SAVE_H

#include "runtime/value/type_row.h"

/* The row's functions (type_row.h). */
bool type_vectors_give(const struct type_at *at, struct type_sink *to);
bool type_vectors_give_begin(const struct type_at *at, uint64_t count, struct type_sink *to);
bool type_vectors_give_member(
    const struct type_at *at, const struct shm_entry_sh *member, struct type_sink *to);
bool type_vectors_take(struct type_take *t, const struct rdb_piece *p);
const char *type_vectors_exceeds(struct rdb_read *r, unsigned version);

#endif
