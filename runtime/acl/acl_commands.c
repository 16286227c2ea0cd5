/* acl_commands.c - see acl_commands.h.
 *
 * The numbers follow the command table.
 */
#include "runtime/acl/acl_commands.h"

#include <string.h>
#include <strings.h>

#include "lib/base/xassert.h"
#include "runtime/call/command_table.h"

#define PLACES 1024u /* of rows, by their address: half full at most */

static const char *const categories[] = {"keyspace", "read", "write", "set", "sortedset", "list",
    "hash", "string", "bitmap", "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow",
    "blocking", "dangerous", "connection", "transaction", "scripting", "json", "bloom", "cuckoo",
    "cms", "topk", "tdigest", "timeseries", "search"};
_Static_assert(sizeof categories / sizeof categories[0] == ACL_CATEGORIES, "a name for each");
_Static_assert(1 << (ACL_CATEGORIES - 1) == ACL_SEARCH, "in the order of enum command_acl");

static struct {
    struct acl_command command[ACL_COMMANDS_MAX];
    unsigned count;
    struct acl_set readers;
    struct {
        const struct command_row *row;
        unsigned number;
    } by_row[PLACES];
} all;

/* ---- the table ---------------------------------------------------------------------------------
 * */

static unsigned
place_of(const struct command_row *row)
{
    unsigned place = (unsigned)((uintptr_t)row / 16 * 0x9E3779B97F4A7C15u >> 54);
    while (all.by_row[place].row && all.by_row[place].row != row)
        place = (place + 1) % PLACES;
    return place;
}

static int
find(const char *name, size_t len)
{
    for (unsigned i = 0; i < all.count; i++)
        if (strlen(all.command[i].name) == len && strncasecmp(all.command[i].name, name, len) == 0)
            return (int)i;
    return -1;
}

static void
add(const struct command_row *row, uint32_t its, int container)
{
    unsigned place = place_of(row);
    xassert(all.count < ACL_COMMANDS_FUTURE);
    if (container >= 0)
        all.command[container].has_subs = true;
    all.command[all.count] = (struct acl_command){row->name, its, container, false};
    if ((its & ACL_READ) || strcmp(row->name, "client|tracking") == 0)
        all.readers.word[all.count / 64] |= 1ull << (all.count % 64);
    all.by_row[place].number = all.count++;
    all.by_row[place].row = row;
}

static void
add_row(const struct command_row *row)
{
    const char *bar = strchr(row->name, '|');
    add(row, command_acl(row), bar ? find(row->name, (size_t)(bar - row->name)) : -1);
}

/* A rule on the command that it is like is about this one too, and categories need not name it. */
static void
add_alike(const struct command_row *row)
{
    int like = find(row->like, strlen(row->like));
    xassert(like >= 0);
    add(row, 0, like);
}

static void
fill(void)
{
    if (all.count > 0)
        return;
    for (const struct command_row *const *group = command_groups; *group; group++)
        for (const struct command_row *row = *group; row->name; row++) {
            add_row(row);
            for (const struct command_row *sub = row->subs; sub && sub->name; sub++)
                add_row(sub);
            for (const struct command_row *own = row->own_subs; own && own->name; own++)
                add_alike(own);
        }
}

unsigned
acl_commands_count(void)
{
    fill();
    return all.count;
}

const struct acl_command *
acl_commands_at(unsigned number)
{
    return &all.command[number];
}

bool
acl_commands_has_reader(const struct acl_set *s)
{
    fill();
    for (unsigned i = 0; i < ACL_COMMANDS_MAX / 64; i++)
        if (s->word[i] & all.readers.word[i])
            return true;
    return false;
}

unsigned
acl_commands_of_row(const struct command_row *row)
{
    fill();
    unsigned place = place_of(row);
    xassert(all.by_row[place].row == row);
    return all.by_row[place].number;
}

int
acl_commands_find(const char *name, size_t len)
{
    fill();
    return find(name, len);
}

/* ---- sets ---------------------------------------------------------------------------------------
 * */

static void
put_one(struct acl_set *s, unsigned command, bool allow)
{
    uint64_t bit = 1ull << (command % 64), *word = &s->word[command / 64];
    *word = allow ? *word | bit : *word & ~bit;
}

void
acl_commands_put(struct acl_set *s, unsigned command, bool allow)
{
    put_one(s, command, allow);
    for (unsigned i = 0; all.command[command].has_subs && i < all.count; i++)
        if (all.command[i].container == (int)command)
            acl_commands_put(s, i, allow);
}

void
acl_commands_put_all(struct acl_set *s, uint32_t its, bool allow)
{
    for (unsigned i = 0; i < acl_commands_count(); i++)
        if (all.command[i].categories & its)
            acl_commands_put(s, i, allow);
}

/* ---- categories ---------------------------------------------------------------------------------
 * */

const char *
acl_category_name(unsigned i)
{
    return categories[i];
}

uint32_t
acl_category_find(const char *name, size_t len)
{
    for (unsigned i = 0; i < ACL_CATEGORIES; i++)
        if (strlen(categories[i]) == len && strncasecmp(categories[i], name, len) == 0)
            return 1u << i;
    return 0;
}
