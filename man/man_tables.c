/* man_tables.c - writes a page of the manual to standard output: man_tables commands|metrics,
 * man_tables pages < PAGE.in, or for docs/reference man_tables commands.md|parameters.md|metrics.md.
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
    static const struct {
        const char *name;
        void (*write)(void);
    } pages[] = {{"commands", man_commands}, {"metrics", man_metrics}, {"pages", man_pages},
        {"commands.md", man_reference_commands}, {"parameters.md", man_reference_parameters},
        {"metrics.md", man_reference_metrics}};
    for (size_t i = 0; argc == 2 && i < sizeof pages / sizeof pages[0]; i++) {
        if (strcmp(argv[1], pages[i].name) == 0) {
            pages[i].write();
            return fflush(stdout) != 0 || ferror(stdout) || ferror(stdin);
        }
    }
    return 2;
}
