/* man_tables.h - pages of the manual that are made from tables of the server.
 *
 * Each writes its page to standard output.
 */
#ifndef KVSTASH_MAN_MAN_TABLES_H
#define KVSTASH_MAN_MAN_TABLES_H

/* kvstash-commands(7), from the table of commands. */
void man_commands(void);
/* kvstash-metrics(7), from that of metrics. */
void man_metrics(void);
/* Standard input, with the tables that its lines name (man_pages.c). */
void man_pages(void);

/* Stands for each function of the server that is not linked (module.am); ends the program. */
void man_absent(void);

#endif
