/* acl_commands.c - see acl_commands.h. */
#include "lib/acl/acl_commands.h"

#include <string.h>
#include <strings.h>

#include "lib/base/xassert.h"

static const char *const categories[] = {"keyspace", "read", "write", "set", "sortedset", "list",
    "hash", "string", "bitmap", "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow",
    "blocking", "dangerous", "connection", "transaction", "scripting", "json", "bloom", "cuckoo",
    "cms", "topk", "tdigest", "timeseries", "search", "array"};
_Static_assert(sizeof categories / sizeof categories[0] == ACL_CATEGORIES, "a name for each");

static struct {
    struct acl_command command[ACL_COMMANDS_MAX];
    unsigned count;
} all;

/* ---- the table ---------------------------------------------------------------------------------
 * */

unsigned
acl_commands_add(const char *name, uint64_t category_bits, int container)
{
    xassert(all.count < ACL_COMMANDS_FUTURE && container < (int)all.count);
    if (container >= 0)
        all.command[container].has_subs = true;
    all.command[all.count] = (struct acl_command){name, category_bits, container, false};
    return all.count++;
}

unsigned
acl_commands_count(void)
{
    if (all.count == 0)
        acl_program.add_commands();
    return all.count;
}

const struct acl_command *
acl_commands_at(unsigned number)
{
    return &all.command[number];
}

int
acl_commands_find(const char *name, size_t len)
{
    for (unsigned i = 0, n = acl_commands_count(); i < n; i++)
        if (strlen(all.command[i].name) == len && strncasecmp(all.command[i].name, name, len) == 0)
            return (int)i;
    return -1;
}

/* ---- sets ---------------------------------------------------------------------------------------
 * */

static void
set_command_bit(struct acl_set *s, unsigned command, bool allow)
{
    uint64_t bit = 1ull << (command % 64), *word = &s->word[command / 64];
    *word = allow ? *word | bit : *word & ~bit;
}

void
acl_commands_put(struct acl_set *s, unsigned command, bool allow)
{
    set_command_bit(s, command, allow);
    for (unsigned i = 0; all.command[command].has_subs && i < all.count; i++)
        if (all.command[i].container == (int)command)
            acl_commands_put(s, i, allow);
}

void
acl_commands_put_all(struct acl_set *s, uint64_t category_bits, bool allow)
{
    for (unsigned i = 0; i < acl_commands_count(); i++)
        if (all.command[i].categories & category_bits)
            acl_commands_put(s, i, allow);
}

/* ---- categories ---------------------------------------------------------------------------------
 * */

const char *
acl_category_name(unsigned i)
{
    return categories[i];
}

uint64_t
acl_category_find(const char *name, size_t len)
{
    for (unsigned i = 0; i < ACL_CATEGORIES; i++)
        if (strlen(categories[i]) == len && strncasecmp(categories[i], name, len) == 0)
            return 1ull << i;
    return 0;
}
