/* touches.h - how many elements a command is about to touch: functions for command_row.touches.
 *
 * They are asked while the locks of the command's keys are held, before it runs, and change nothing.
 * An element is a member, a field, an entry, or 1 KB of a string. They check no arguments: a request
 * that the command will refuse may count as many, and is then refused in the offload worker.
 *
 * Process: workers. Locks: the keys'.
 */
#ifndef KVSTASH_COMMAND_TOUCHES_H
#define KVSTASH_COMMAND_TOUCHES_H

#include "runtime/call/cmd.h"
#include "runtime/long/exec_threshold.h"

#define TOUCHES_ELEMENT_BYTES 1024u
/* So many elements of a list are compared in some 2 ms. */
#define TOUCHES_SEARCHED EXEC_THRESHOLD(200000u)

/* All that its keys hold. */
uint64_t touches_keys(struct cmd *c);
/* All but what the first key holds, which is overwritten. */
uint64_t touches_sources(struct cmd *c);
/* Each element of the smallest key, in all of them; the same behind a first key that is overwritten. */
uint64_t touches_smallest(struct cmd *c);
uint64_t touches_smallest_source(struct cmd *c);
/* The first key's elements, or its KB if these are more: its value is copied. The same only if the
 * second key lies in another shard. */
uint64_t touches_copied(struct cmd *c);
uint64_t touches_moved(struct cmd *c);
/* The same only while the bytes of databases are counted: MOVE copies then. */
uint64_t touches_moved_to_db(struct cmd *c);
/* So many as argument 2 says, or those behind COUNT; of a key no more than it holds, unless the
 * number is negative: then elements may repeat. */
uint64_t touches_count(struct cmd *c);
uint64_t touches_scan(struct cmd *c);
/* So many as stand behind a COUNT at the end, and no more than its keys hold. */
uint64_t touches_popped(struct cmd *c);
/* So many of its key as stand behind a SAMPLES at the end; 0 means all. */
uint64_t touches_samples(struct cmd *c);
/* It finds out while it runs, and asks exec_offload_large then. */
uint64_t touches_later(struct cmd *c);
/* All keys of the database. */
uint64_t touches_database(struct cmd *c);
/* Each byte of one string beside each of another. */
uint64_t touches_products(struct cmd *c);

/* ---- functions for command_row.stores (long/stored.h) ---- */

/* The first key, always. */
int stores_first(const struct cmd *c, uint64_t elements);
/* The second key, always. */
int stores_second(const struct cmd *c, uint64_t elements);
/* The only one; and if copying the value is worth it, because very many of its elements change, half of
 * them or more. */
int stores_alone(const struct cmd *c, uint64_t elements);
int stores_many(const struct cmd *c, uint64_t elements);
/* The only one, if so many of its elements are popped, or searched, that it takes milliseconds. A
 * shorter command keeps its lock: where producers push all the time, each long command that lets
 * others in would wait for them afterwards (long/long_read.h), 10 ms each time. */
int stores_popped(const struct cmd *c, uint64_t elements);
int stores_searched(const struct cmd *c, uint64_t elements);
/* The second one, of SORT with STORE and without other keys (BY, GET). */
int stores_sorted(const struct cmd *c, uint64_t elements);
/* The one stream of which XREADGROUP delivers new entries, and none that others have pending (CLAIM). */
int stores_delivered(const struct cmd *c, uint64_t elements);

#endif
