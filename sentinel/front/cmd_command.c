/* cmd_command.c - COMMAND: the table of commands, as clients read it. */
#include <stdio.h>
#include <string.h>

#include "lib/acl/acl_commands.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"

static const char *const flag_names[] = {
    "admin", "pubsub", "noscript", "loading", "stale", "fast", "no_auth", "no_multi", "allow_busy"};
#define FLAGS (sizeof flag_names / sizeof *flag_names)

/* Counts a command's subcommands, whose rows come directly after its own. */
static unsigned
subs_of(const struct command *row)
{
    unsigned n = 0;
    while (!row->sub && row + n + 1 < commands + commands_count && row[n + 1].sub)
        n++;
    return n;
}

static unsigned
commands_alone(void)
{
    unsigned n = 0;
    for (unsigned i = 0; i < commands_count; i++)
        n += !commands[i].sub;
    return n;
}

static void
put_info(struct client *c, const struct command *row)
{
    struct resp_out *out = &c->out;
    char name[COMMAND_NAME], category[COMMAND_NAME];
    size_t n = 0;
    command_full_name(row, name);
    resp_out_array(out, 10);
    resp_out_bulk_str(out, name);
    resp_out_int(out, row->arity);
    resp_out_set(out, (size_t)__builtin_popcount(row->flags));
    for (unsigned i = 0; i < FLAGS; i++)
        if (row->flags >> i & 1)
            resp_out_simple(out, flag_names[i]);
    for (unsigned i = 0; i < 3; i++)
        resp_out_int(out, 0); /* there are no keys */
    for (unsigned i = 0; i < CATEGORIES; i++)
        n += (uint64_t)command_categories(row) >> i & 1;
    resp_out_set(out, n);
    for (unsigned i = 0; i < CATEGORIES; i++) {
        if (!((uint64_t)command_categories(row) >> i & 1))
            continue;
        snprintf(category, sizeof category, "@%s", acl_category_name(i));
        resp_out_simple(out, category);
    }
    resp_out_array(out, 0);
    resp_out_array(out, 0);
    n = subs_of(row);
    resp_out_array(out, n);
    for (size_t i = 1; i <= n; i++)
        put_info(c, row + i); /* subcommands have no subcommands */
}

static void
put_docs(struct client *c, const struct command *row)
{
    char name[COMMAND_NAME];
    unsigned subs = subs_of(row);
    command_full_name(row, name);
    resp_out_bulk_str(&c->out, name);
    resp_out_map(&c->out, subs ? 3 : 2);
    resp_out_bulk_str(&c->out, "summary");
    resp_out_bulk_str(&c->out, row->sentence);
    resp_out_bulk_str(&c->out, "group");
    resp_out_bulk_str(&c->out, strcmp(row->name, "sentinel") == 0 ? "sentinel" : "server");
    if (!subs)
        return;
    resp_out_bulk_str(&c->out, "subcommands");
    resp_out_map(&c->out, subs);
    for (unsigned i = 1; i <= subs; i++)
        put_docs(c, row + i);
}

void
cmd_command(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_array(&c->out, commands_alone());
    for (unsigned i = 0; i < commands_count; i++)
        if (!commands[i].sub)
            put_info(c, &commands[i]);
}

void
cmd_command_count(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_int(&c->out, commands_alone());
}

void
cmd_command_list(struct client *c, const struct request *q)
{
    char name[COMMAND_NAME];
    if (q->argc > 2) {
        resp_out_error(&c->out, "ERR syntax error");
        return;
    }
    resp_out_set(&c->out, commands_count);
    for (unsigned i = 0; i < commands_count; i++) {
        command_full_name(&commands[i], name);
        resp_out_bulk_str(&c->out, name);
    }
}

void
cmd_command_info(struct client *c, const struct request *q)
{
    if (q->argc == 2) {
        cmd_command(c, q);
        return;
    }
    resp_out_array(&c->out, (size_t)q->argc - 2);
    for (int i = 2; i < q->argc; i++) {
        const struct command *row = command_by_full_name(q->argv[i]);
        if (row)
            put_info(c, row);
        else
            resp_out_null_array(&c->out);
    }
}

void
cmd_command_docs(struct client *c, const struct request *q)
{
    size_t n = 0;
    if (q->argc == 2) {
        resp_out_map(&c->out, commands_alone());
        for (unsigned i = 0; i < commands_count; i++)
            if (!commands[i].sub)
                put_docs(c, &commands[i]);
        return;
    }
    for (int i = 2; i < q->argc; i++)
        n += command_by_full_name(q->argv[i]) != NULL;
    resp_out_map(&c->out, n);
    for (int i = 2; i < q->argc; i++)
        if (command_by_full_name(q->argv[i]))
            put_docs(c, command_by_full_name(q->argv[i]));
}
