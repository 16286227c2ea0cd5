/* command_keys.h - which arguments of a request are keys, and what the command does with each.
 *
 * For commands whose keys do not simply stand from row->first to row->last, and for whoever wants the flags.
 * Locks: none; looks at nothing but the row and the arguments.
 */
#ifndef KVSTASH_SERVER_COMMAND_KEYS_H
#define KVSTASH_SERVER_COMMAND_KEYS_H

#include "lib/resp/resp_parse.h"
#include "runtime/call/command_row.h"

struct command_key {
    int arg;        /* index in argv */
    uint32_t flags; /* enum command_key_flag */
};

/* Finds the keys that a request whose arity is right is going to use: their shards are locked for it. Returns how many there
 * are, of which at most cap are written; 0 if the arguments are impossible: then the command itself will say what is wrong. */
int command_keys_used(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap);

/* Does the command look up keys that no argument names (SORT BY and GET)? */
bool command_keys_hidden(const struct command_row *row);

/* The same as COMMAND GETKEYS tells it: what the specifications say, also where the command will see it otherwise. */
int command_keys_find(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap);

/* The keys, or channels, whose slot tells which node of a cluster serves the request. */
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
