/* man_tables.c - writes a page of the manual to standard output: man_tables commands|metrics,
 * or man_tables pages < PAGE.in.
 *
 * Run by make, so the pages cannot be out of date. One program makes all, because linking the
 * tables means to link the whole server.
 *
 * Fails: exit status 1 if the page can't be read or written, 2 for other arguments.
 */
#include "man/man_tables.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

__attribute__((used)) void
man_absent(void)
{
    fputs(
        "man_tables called a function that is not linked: add its file to man/module.am\n", stderr);
    abort();
}

int
main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "commands") == 0)
        man_commands();
    else if (argc == 2 && strcmp(argv[1], "metrics") == 0)
        man_metrics();
    else if (argc == 2 && strcmp(argv[1], "pages") == 0)
        man_pages();
    else
        return 2;
    return fflush(stdout) != 0 || ferror(stdout) || ferror(stdin);
}
