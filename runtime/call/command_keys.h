/* command_keys.h - finds the keys among a request's arguments, and how the command uses each.
 *
 * It serves commands whose keys do not simply stand from row->first to row->last, and callers that
 * need the flags.
 * Locks: none; it reads only the row and the arguments.
 */
#ifndef KVSTASH_SERVER_COMMAND_KEYS_H
#define KVSTASH_SERVER_COMMAND_KEYS_H

#include "lib/resp/resp_parse.h"
#include "runtime/call/command_row.h"

struct command_key {
    int arg;        /* index in argv */
    uint32_t flags; /* enum command_key_flag */
};

/* Finds the keys that a request will use, so that exec can lock their shards. Its arity must be
 * right. Returns how many there are, and writes at most `cap` of them. It returns 0 for invalid
 * arguments, so that the command itself replies the error. */
int command_keys_used(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap);

/* Does the command look up keys that no argument names (SORT BY and GET)? */
bool command_keys_hidden(const struct command_row *row);

/* Finds the keys as COMMAND GETKEYS reports them: by the specifications, even where the command
 * uses other ones. */
int command_keys_find(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap);

/* Finds the keys, or channels, whose slot decides which node of a cluster serves the request. */
int command_keys_routed(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap);

/* For rows' key_flags: commands whose arguments decide what happens to their key. */
uint32_t command_keys_set_flags(int argc, const struct resp_arg *argv, int arg);
uint32_t command_keys_delex_flags(int argc, const struct resp_arg *argv, int arg);
uint32_t command_keys_bitfield_flags(int argc, const struct resp_arg *argv, int arg);

/* For rows' find_keys. */
int command_keys_none(int argc, const struct resp_arg *argv, struct command_key *found, int cap);
int command_keys_sort(int argc, const struct resp_arg *argv, struct command_key *found, int cap);
int command_keys_sort_ro(int argc, const struct resp_arg *argv, struct command_key *found, int cap);
int command_keys_georadius(
    int argc, const struct resp_arg *argv, struct command_key *found, int cap);
int command_keys_xread(int argc, const struct resp_arg *argv, struct command_key *found, int cap);

/* For rows' tell_keys. */
int command_keys_migrate(int argc, const struct resp_arg *argv, struct command_key *found, int cap);

#endif
