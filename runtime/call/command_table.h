/* command_table.h - the command table: lists all rows, and finds one by name.
 *
 * The rows are constant and stand in groups (command/rows_*.c). Each process builds an index of the
 * implemented rows at first use. No locks: one thread.
 */
#ifndef KVSTASH_SERVER_COMMAND_TABLE_H
#define KVSTASH_SERVER_COMMAND_TABLE_H

#include <stddef.h>

#include "runtime/call/command_row.h"

extern const struct command_row command_rows_bitmap[], command_rows_bloom[], command_rows_cluster[],
    command_rows_count_min[], command_rows_cuckoo[], command_rows_connection[],
    command_rows_generic[], command_rows_geo[], command_rows_hash[], command_rows_hyperloglog[],
    command_rows_json[], command_rows_list[], command_rows_pubsub[], command_rows_scripting[],
    command_rows_server[], command_rows_set[], command_rows_sorted_set[], command_rows_stream[],
    command_rows_string[], command_rows_transactions[], command_rows_vector[],
    command_rows_t_digest[], command_rows_top_k[];
extern const struct command_row command_rows_search[], command_rows_series[],
    command_rows_suggestion[], command_rows_array[];

/* Lists of rows, one for each group, each ended by a row without a name. NULL ends the list. */
extern const struct command_row *const command_groups[];

/* Finds a command, ignoring case; NULL if there is none. */
const struct command_row *command_find(const char *name, size_t len);
/* Gives a command another name, or none if `to` is empty, for this process and those that it forks. A log may have both names, and a replay
 * knows both. False: there is no such command (why is NULL), or the new name is taken. */
bool command_rename(const char *from, const char *to, const char **why);
/* Finds a command by its original name, even if it was renamed. */
const struct command_row *command_find_row(const char *name, size_t len);
/* Finds a subcommand of a container by the name after the bar, ignoring case; NULL if there is
 * none. */
const struct command_row *command_find_sub(
    const struct command_row *container, const char *name, size_t len);
/* Finds the row that a request names; NULL: the command or subcommand does not exist. */
const struct command_row *command_find_request(int argc, const struct resp_arg *argv);
/* Finds either by its full name, as in COMMAND INFO: "client|list". */
const struct command_row *command_find_full(const char *name, size_t len);

/* Does the row have a function, or a subcommand that has one? */
bool command_exists(const struct command_row *row);

/* The subcommands that COMMAND and HELP list: the one after `sub`, or the first if that is NULL;
 * NULL at the end. From redis-version 7.2 on they include those of own_subs that a later Redis or
 * Valkey has, which are those with `since`. */
const struct command_row *command_next_sub(
    const struct engine *e, const struct command_row *container, const struct command_row *sub);
size_t command_sub_count(const struct engine *e, const struct command_row *container);
/* The row's flags in the announced version. Since Redis 7.2 a script may call the commands that
 * wait, and they answer as if their time were over. */
uint64_t command_flags(const struct engine *e, const struct command_row *row);

/* The commands that exist, by number, in the order of the groups. */
size_t command_count(void);
const struct command_row *command_at(size_t i);

/* Returns a subcommand's name after the bar, or a command's name. */
const char *command_short_name(const struct command_row *row);

/* HELP, for the rows of all containers (help.c). */
command_fn cmd_help;

/* All ACL categories of a row: enum command_acl, its own and those that follow from its flags. */
uint64_t command_acl(const struct command_row *row);

#endif
