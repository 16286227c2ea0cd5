/* cmd_string.h - what the string and bitmap commands share: storing values under a key.
 *
 * Locks: the key's shard, in a transaction. Changing calls return false with tx->want set.
 */
#ifndef KVSTASH_COMMAND_CMD_STRING_H
#define KVSTASH_COMMAND_CMD_STRING_H

#include "runtime/exec/keyspace.h"
#include "runtime/value/type_string.h"

/* Stores the plan as keyspace_put_string does, in place of the present value where possible; the plan must not be based on that. */
bool cmd_string_store(struct cmd *c, struct key_ref *ref, const struct string_plan *plan, int64_t expiry_ms);
/* Stores an argument's bytes as SET does; expiry_ms: -1 for none. */
bool cmd_string_store_bytes(
    struct cmd *c, struct key_ref *ref, const struct resp_arg *value, int64_t expiry_ms);
/* Overwrites and extends a present or absent string from `at` on, a gap becomes zeros; expiry stays. */
bool cmd_string_write(struct cmd *c, struct key_ref *ref, size_t at, const char *bytes, size_t n);
/* The present value's expiry in ms, -1 if it has none or the key is absent. */
int64_t cmd_string_expiry(const struct key_ref *ref);
/* The key's string; an absent key's is empty. The type is the caller's to check. */
void cmd_string_view(const struct cmd *c, const struct key_ref *ref, struct string_view *v);
/* Does a string of at + n bytes keep to proto-max-bulk-len? Else the error reply. */
bool cmd_string_length_ok(struct cmd *c, size_t at, size_t n);

#endif
