/* long_commands.c - prints the commands that may touch very many elements, one a line: rows with `touches`
 * (call/command_row.h). tests/bench/long.py measures who waits for them. */
#include <stdio.h>

#include "runtime/call/command_table.h"

int
main(void)
{
    for (size_t i = 0; i < command_count(); i++) {
        const struct command_row *row = command_at(i);
        if (row->touches)
            puts(row->name);
        for (const struct command_row *sub = row->subs; sub && sub->name; sub++)
            if (sub->touches)
                puts(sub->name);
    }
    return 0;
}
