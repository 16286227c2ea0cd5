/* cmd_array.h - the commands on arrays, and what they share.
 *
 * Replies, errors and the order of checks are those of Redis 8.8. Every write is logged as it came.
 *
 * Process: all that run commands. Locks: exec took the key's. Crash: changes are the transaction's.
 * Fails: a function that returns false has replied, or the command runs again (runtime/call/cmd.h).
 */
#ifndef KVSTASH_TYPES_CMD_ARRAY_H
#define KVSTASH_TYPES_CMD_ARRAY_H

#include "runtime/exec/keyspace.h"
#include "types/array/type_array.h"

#define CMD_ARRAY_STEP_BYTES 1024u /* of a value count as one cmd_step */

command_fn cmd_arcount, cmd_ardel, cmd_ardelrange, cmd_arget, cmd_argetrange, cmd_argrep,
    cmd_arinfo, cmd_arinsert, cmd_arlastitems, cmd_arlen, cmd_armget, cmd_armset, cmd_arnext,
    cmd_arop, cmd_arring, cmd_arscan, cmd_arseek, cmd_arset;
/* For ARRING's row: about how many elements it writes, with those that a resize copies. */
uint64_t cmd_arring_touches(struct cmd *c);

struct array_key {
    struct key_ref ref;
    struct type_at value; /* value.entry is NULL if the key is absent */
};

/* Opens the command's key. */
static inline bool
cmd_array_open(struct cmd *c, bool for_write, struct array_key *key)
{
    return keyspace_open(c, 0, SHM_TYPE_ARRAY, for_write, &key->ref, &key->value) &&
        (!for_write || c->tx->want == SHM_WANT_NOTHING);
}

/* Reads argument i as an index. */
bool cmd_array_arg_index(struct cmd *c, int i, uint64_t *index);
/* The same for a cursor, which may be one higher. */
bool cmd_array_arg_cursor(struct cmd *c, int i, uint64_t *cursor);
/* Checks that argument 2, and every `step`th one after it, is an index. */
bool cmd_array_check_indexes(struct cmd *c, int step);
/* Argument i, which has passed that check. */
uint64_t cmd_array_checked_index(const struct cmd *c, int i);
/* Reads argument i as the number after LIMIT. */
bool cmd_array_arg_limit(struct cmd *c, int i, int64_t *limit);
/* Writes n arguments from number `first` on to consecutive indexes. The caller flushes. */
bool cmd_array_write_args(
    struct cmd *c, struct type_array_writer *w, uint64_t index, int first, int n);

/* Replies with an index or a length. RESP's integers are signed, so a large one is a big number. */
void cmd_array_out_index(struct cmd *c, uint64_t index);
/* Replies with the item's string, and counts the steps. */
bool cmd_array_out_value(struct cmd *c, const struct array_item *item);
/* The same with the pair of its index and its string. */
bool cmd_array_out_pair(struct cmd *c, const struct array_item *item);

#endif
