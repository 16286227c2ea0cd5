/* man_tables.h - pages of the manual that are made from tables of the server.
 *
 * Each writes its page to standard output.
 */
#ifndef KVSTASH_MAN_MAN_TABLES_H
#define KVSTASH_MAN_MAN_TABLES_H

#include <stdbool.h>

/* kvstash-commands(7), from the table of commands. */
void man_commands(void);
/* kvstash-metrics(7), from that of metrics. */
void man_metrics(void);
/* Standard input, with the tables that its lines name (man_pages.c). */
void man_pages(void);
/* The pages of docs/reference, in Markdown. */
void man_reference_commands(void);
void man_reference_parameters(void);
void man_reference_metrics(void);

/* What both forms share. `rows` is an element of command_groups. */
struct command_row;
bool man_group_is_served(const struct command_row *rows);
/* Calls `put` for each command and subcommand that has a function. */
void man_group_each(const struct command_row *rows, void (*put)(const struct command_row *));
/* Writes a command's syntax between two pieces of markup. */
void man_put_syntax(const char *before, const struct command_row *row, const char *after);
/* Writes its summary, cost and history, each on a line. `put_text` writes the row's own texts. */
void man_put_description(const struct command_row *row, void (*put_text)(const char *));
/* Names, by the `kind` of struct metric. */
extern const char *const man_metric_kinds[];

/* Stands for each function of the server that is not linked (module.am); ends the program. */
void man_absent(void);

#endif
