/* command_databases.c - see command_databases.h. */
#include "runtime/call/command_databases.h"

#include <strings.h>

#include "lib/base/decimal.h"

#define FIRST_OPTION 3 /* of COPY */

static bool
is_place_of_database(const struct command_request *r, int arg)
{
    const struct resp_arg *before = &r->argv[arg - 1];
    switch (r->row->databases) {
    case DATABASE_ARGS_SELECTS:
    case DATABASE_ARGS_SWAPS:
        return true;
    case DATABASE_ARGS_MOVES:
        return arg == 2;
    case DATABASE_ARGS_OPTION:
        return arg > FIRST_OPTION && before->len == 2 && strncasecmp(before->data, "db", 2) == 0;
    default:
        return false;
    }
}

int
command_databases_next(const struct command_request *r, int after, unsigned *db)
{
    if (r->row->databases == DATABASE_ARGS_NONE)
        return 0;
    for (int arg = after + 1; arg < r->argc; arg++) {
        int64_t n;
        if (is_place_of_database(r, arg) && decimal_read(r->argv[arg].data, r->argv[arg].len, &n) &&
            n >= 0 && n < r->databases) {
            *db = (unsigned)n;
            return arg;
        }
    }
    return 0;
}

/* Of an option that is given twice, the last one counts. */
static unsigned
last_named(const struct command_request *r)
{
    unsigned db = r->db;
    for (int arg = 0; (arg = command_databases_next(r, arg, &db)) != 0;)
        ;
    return db;
}

unsigned
command_databases_target(const struct command_request *r)
{
    uint8_t kind = r->row->databases;
    return kind == DATABASE_ARGS_MOVES || kind == DATABASE_ARGS_OPTION ? last_named(r) : r->db;
}

unsigned
command_databases_after(const struct command_request *r)
{
    return r->row->databases == DATABASE_ARGS_SELECTS ? last_named(r) : r->db;
}
