/* acl_rows.c - maps command rows to their ACL numbers, in the table's order (see acl_rows.h). */
#include "runtime/acl/acl_rows.h"

#include <string.h>

#include "lib/base/xassert.h"
#include "runtime/call/command_absent.h"
#include "runtime/call/command_table.h"

#define PLACES 2048u /* of rows, by their address: half full at most */

_Static_assert(1ull << (ACL_CATEGORIES - 1) == ACL_ARRAY, "in the order of enum command_acl");

static struct {
    const struct command_row *row;
    unsigned number;
} by_row[PLACES];
static struct acl_set readers;

static unsigned
place_of(const struct command_row *row)
{
    unsigned place = (unsigned)((uintptr_t)row / 16 * 0x9E3779B97F4A7C15u >> 53);
    while (by_row[place].row && by_row[place].row != row)
        place = (place + 1) % PLACES;
    return place;
}

static void
number_command(const struct command_row *row, uint64_t categories, int container)
{
    unsigned place = place_of(row);
    unsigned number = acl_commands_add(row->name, categories, container);
    if ((categories & ACL_READ) || strcmp(row->name, "client|tracking") == 0)
        readers.word[number / 64] |= 1ull << (number % 64);
    by_row[place].number = number;
    by_row[place].row = row;
}

static void
add_row(const struct command_row *row)
{
    const char *bar = strchr(row->name, '|');
    number_command(
        row, command_acl(row), bar ? acl_commands_find(row->name, (size_t)(bar - row->name)) : -1);
}

/* A rule for the command that it is like applies to this one too, so it needs no categories. */
static void
add_alike(const struct command_row *row)
{
    int like = acl_commands_find(row->like, strlen(row->like));
    xassert(like >= 0);
    number_command(row, 0, like);
}

static void
add_rows(void)
{
    for (const struct command_row *const *group = command_groups; *group; group++)
        for (const struct command_row *row = *group; row->name; row++) {
            add_row(row);
            for (const struct command_row *sub = row->subs; sub && sub->name; sub++)
                add_row(sub);
            for (const struct command_row *own = row->own_subs; own && own->name; own++)
                add_alike(own);
        }
}

const struct acl_program acl_program = {.add_commands = add_rows, .lacks = command_absent_is_rule};

unsigned
acl_rows_number(const struct command_row *row)
{
    (void)acl_commands_count(); /* makes the table */
    unsigned place = place_of(row);
    xassert(by_row[place].row == row);
    return by_row[place].number;
}

bool
acl_rows_has_reader(const struct acl_set *s)
{
    (void)acl_commands_count();
    for (unsigned i = 0; i < ACL_COMMANDS_MAX / 64; i++)
        if (s->word[i] & readers.word[i])
            return true;
    return false;
}
