/* type_json_index.h - finds a member of a large object without passing the others.
 *
 * Members stay where they are in the tokens, so they keep their order, and everything that reads
 * tokens works as without an index. The index cannot store a member's token number, because each
 * change in front of the member moves it. So it puts neighbouring members into groups, and stores
 *
 *     for each member    hash of its name -> its group
 *     for the groups     how many tokens they have, as a Fenwick tree
 *
 * A look-up adds the tokens of the groups in front, goes there, and compares the few names of one
 * group. New members join the last group or begin the next one, and no member changes its group.
 * Finding, adding, removing and resizing a member each touch O(log groups) records.
 *
 * All indexes of a document are records (shm/index/shm_records.h) of its second sequence. An object's
 * head has the number of its index. Files have no indexes: loading makes them anew.
 *
 * The calls below are those of type_json.c, for documents whose j->index is not NULL.
 *
 * Source: P. Fenwick, "A new data structure for cumulative frequency tables", 1994.
 *
 * Locks: the shard's. Changing calls run inside a transaction. Crash: class T. Fails: false with
 * tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_JSON_INDEX_H
#define KVSTASH_TYPES_TYPE_JSON_INDEX_H

#include "types/json/type_json.h"

/* An object gets an index with so many members, and loses it with less than half of them. */
#define TYPE_JSON_INDEX_MIN 128u

/* A json_doc's member. */
bool type_json_index_find(struct json_at *object, const char *name, size_t n, uint32_t *key);

/* Whole values have come: n tokens from number `first` on, at this depth. Gives each large object
 * among them an index, whatever its head says. */
bool type_json_index_values(struct type_json *j, uint32_t first, uint32_t depth, uint32_t n);
/* Whole values are about to go: n tokens from this place on. Drops their indexes. */
bool type_json_index_drop_values(struct type_json *j, const struct json_at *from, uint32_t n);
/* One member of this object is about to go. It begins with `key`, and has so many tokens. */
bool type_json_index_remove(struct type_json *j, const struct json_place *object,
    const struct json_at *key, uint32_t tokens);
/* The head of an object that has an index, or needs one, now counts so many tokens and members
 * more. `inside`: a token of the member that has changed, or the first token of the new members. */
bool type_json_index_recounted(struct type_json *j, const struct json_place *object,
    uint32_t inside, int64_t tokens, int64_t members);

/* The row's check_sequences: do the indexes find all members, and have nothing else? */
const char *type_json_index_check(const struct type_at *v);

#endif
