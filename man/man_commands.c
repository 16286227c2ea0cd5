/* man_commands.c - kvstash-commands(7) from the command table (see man_tables.h).
 *
 * A command without a function is not in it. Each sentence begins a line, as mdoc wants it.
 */
#include "man/man_tables.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/call/help.h"
#include "runtime/call/command_table.h"

#define PAGE_DATE                                                                                  \
    "November 25, 2026" /* of the last change of the table; a fixed one, so that builds are equal */

static const char head[] =
    ".\\\" Made from the command table by man_commands; changes belong into command/rows_*.c.\n"
    ".Dd " PAGE_DATE "\n"
    ".Dt KVSTASH-COMMANDS 7\n"
    ".Os\n"
    ".Sh NAME\n"
    ".Nm kvstash-commands\n"
    ".Nd the commands that kvstash serves\n"
    ".Sh DESCRIPTION\n"
    "The commands of\n"
    ".Xr kvstash 8 ,\n"
    "in groups.\n"
    "Their replies and errors are those of Redis 7.0.15, so its documentation applies to every "
    "detail that this page omits.\n"
    ".Pp\n"
    "In the syntax of a command,\n"
    ".Li <value>\n"
    "is a value that the client supplies,\n"
    ".Li WORD\n"
    "is a keyword in upper or lower case,\n"
    ".Li [this]\n"
    "is optional,\n"
    ".Li one|other\n"
    "are alternatives, and the part before\n"
    ".Li ...\n"
    "may be repeated.\n"
    "The version is the release of Redis that introduced the command or the change.\n"
    "The same information is in COMMAND DOCS and, for a command with subcommands, in its "
    "HELP.\n";

static const char tail[] =
    ".Sh SCRIPTS\n"
    "Scripts and libraries of functions run in Lua 5.1, as in Redis.\n"
    "One whose first line is\n"
    ".Ql #!lua5.3\n"
    "(a library:\n"
    ".Ql #!lua5.3 name=LIBRARY )\n"
    "runs in Lua 5.3, which has 64-bit integers, bitwise operators, and the libraries\n"
    ".Li utf8\n"
    "and\n"
    ".Li string.pack .\n"
    "So does one without that line, if only Lua 5.3 can read it.\n"
    "Integers keep all their digits in replies and arguments of commands, where Lua 5.1 "
    "rounds beyond 2^53.\n"
    ".Sh SEE ALSO\n"
    ".Xr kvstash-cli 1 ,\n"
    ".Xr kvstash.conf 5 ,\n"
    ".Xr kvstash 8\n";

void
man_put_syntax(const char *before, const struct command_row *row, const char *after)
{
    struct buf syntax;
    buf_init(&syntax);
    help_syntax(&syntax, row);
    buf_append(&syntax, "", 1);
    if (buf_failed(&syntax))
        exit(1);
    printf("%s%s%s", before, buf_head(&syntax), after);
    buf_destroy(&syntax);
}

void
man_put_description(const struct command_row *row, void (*put_text)(const char *))
{
    put_text(row->summary);
    if (row->complexity) {
        fputs("\nCost: ", stdout);
        put_text(row->complexity);
        putchar('.');
    }
    printf("\nSince %s.\n", row->since);
    for (const struct command_history *h = row->history; h && h->since; h++) {
        printf("New in %s: ", h->since);
        put_text(h->change);
        puts(".");
    }
    if (row->deprecated_since) {
        printf("Deprecated since %s; use ", row->deprecated_since);
        put_text(row->replaced_by);
        puts(".");
    }
}

static void
put_plain(const char *text)
{
    fputs(text, stdout);
}

static void
put_command(const struct command_row *row)
{
    /* The syntax is one quoted argument, so that no word of it is taken for a macro. */
    man_put_syntax(".It Ic \"", row, "\"\n");
    man_put_description(row, put_plain);
}

bool
man_group_is_served(const struct command_row *rows)
{
    for (const struct command_row *row = rows; row->name; row++)
        if (command_exists(row))
            return true;
    return false;
}

void
man_group_each(const struct command_row *rows, void (*put)(const struct command_row *))
{
    for (const struct command_row *row = rows; row->name; row++) {
        if (row->run)
            put(row);
        for (const struct command_row *sub = row->subs; sub && sub->name; sub++)
            if (sub->run)
                put(sub);
    }
}

static void
put_group(const struct command_row *rows)
{
    if (!man_group_is_served(rows))
        return;
    printf(".Sh ");
    for (const char *p = rows->group; *p; p++)
        putchar(*p >= 'a' && *p <= 'z' ? *p - 'a' + 'A' : *p == '-' ? ' ' : *p);
    printf(" COMMANDS\n.Bl -tag -width Ds\n");
    man_group_each(rows, put_command);
    printf(".El\n");
}

void
man_commands(void)
{
    fputs(head, stdout);
    for (const struct command_row *const *group = command_groups; *group; group++)
        put_group(*group);
    fputs(tail, stdout);
}
