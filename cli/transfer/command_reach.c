/* command_reach.c - which databases a command of a log touches (see command_reach.h): a table of those that reach beyond their own. */
#include "cli/transfer/command_reach.h"

#include "lib/base/decimal.h"

enum reach { REACH_ALL, REACH_SCRIPT, REACH_SWAPDB, REACH_MOVE, REACH_COPY };

static const struct {
    const char *name;
    enum reach reach;
} rows[] = {
    { "flushall", REACH_ALL }, { "swapdb", REACH_SWAPDB },  { "move", REACH_MOVE },    { "copy", REACH_COPY },
    { "eval", REACH_SCRIPT },  { "evalsha", REACH_SCRIPT }, { "fcall", REACH_SCRIPT }, { "function", REACH_SCRIPT },
    { "script", REACH_SCRIPT },
};

/* The database that a word names; one that names none is an error of the command, which then touches nothing else. */
static uint64_t
named_db(const struct item *item, int word)
{
    int64_t db;
    return word < item->argc && decimal_read(item->argv[word].data, item->argv[word].len, &db) && db >= 0 ? (uint64_t)db : item->db;
}

/* COPY source destination [DB number] [REPLACE] */
static uint64_t
copy_db(const struct item *item)
{
    for (int i = 3; i < item->argc; i++)
        if (item_word_is(&item->argv[i], "db"))
            return named_db(item, i + 1);
    return item->db;
}

struct command_reach
command_reach(const struct item *item)
{
    struct command_reach own = { .db = { item->db, item->db } };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (!item_word_is(&item->argv[0], rows[i].name))
            continue;
        switch (rows[i].reach) {
        case REACH_ALL:
            return (struct command_reach){ .beyond = true, .all = true };
        case REACH_SCRIPT:
            return (struct command_reach){ .beyond = true, .db = { item->db, item->db } };
        case REACH_SWAPDB:
            return (struct command_reach){ .beyond = true, .db = { named_db(item, 1), named_db(item, 2) } };
        case REACH_MOVE:
            return (struct command_reach){ .beyond = true, .db = { item->db, named_db(item, 2) } };
        case REACH_COPY:
            own.db[1] = copy_db(item);
            own.beyond = own.db[1] != own.db[0];
            return own;
        }
    }
    return own;
}
