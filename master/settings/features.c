/* features.c - see features.h. */
#include "master/settings/features.h"

#include <stdio.h>

#include "runtime/call/command_table.h"
#include "runtime/value/type_row.h"

static void
print_subcommands(const struct command_row *subs)
{
    for (const struct command_row *sub = subs; sub && sub->name; sub++)
        if (command_exists(sub))
            printf("command %s\n", sub->name);
}

void
features_print(void)
{
    for (size_t i = 0; i < command_count(); i++) {
        const struct command_row *row = command_at(i);
        printf("command %s\n", row->name);
        print_subcommands(row->subs);
        print_subcommands(row->own_subs);
    }
    for (unsigned type = 0; type < SHM_TYPES; type++)
        if (type != SHM_TYPE_FIELD && type_row_of(type))
            printf("type %s\n", type_row_of(type)->name);
}
