/* commands.c - see commands.h. */
#include "sentinel/front/commands.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"

#define ROW(name, sub, arity, flags, categories, run, arguments, sentence)                         \
    {name, sub, arity, flags, categories, run, arguments, sentence},
#define ADMIN COMMAND_ADMIN
#define PUBSUB COMMAND_PUBSUB
#define NOSCRIPT COMMAND_NOSCRIPT
#define LOADING COMMAND_LOADING
#define STALE COMMAND_STALE
#define FAST COMMAND_FAST
#define NO_AUTH COMMAND_NO_AUTH
#define NO_MULTI COMMAND_NO_MULTI
#define ALLOW_BUSY COMMAND_ALLOW_BUSY
#define CONNECTION (1u << CATEGORY_CONNECTION)
#define DANGEROUS (1u << CATEGORY_DANGEROUS)
#define MANAGERS (1u << CATEGORY_ADMIN)
const struct command commands[] = {
#include "sentinel/front/tbl_commands.h"
};
const unsigned commands_count = sizeof commands / sizeof commands[0];

const struct command *
command_find(const char *name, const char *sub)
{
    for (unsigned i = 0; i < commands_count; i++)
        if (strcasecmp(commands[i].name, name) == 0 &&
            (sub ? commands[i].sub && strcasecmp(commands[i].sub, sub) == 0 : !commands[i].sub))
            return &commands[i];
    return NULL;
}

const struct command *
command_by_full_name(const char *name)
{
    char copy[COMMAND_NAME];
    snprintf(copy, sizeof copy, "%s", name);
    char *bar = strchr(copy, '|');
    if (bar)
        *bar++ = '\0';
    return command_find(copy, bar);
}

uint32_t
command_categories(const struct command *command)
{
    uint32_t all = command->categories;
    all |= command->flags & COMMAND_ADMIN ? 1u << CATEGORY_ADMIN | 1u << CATEGORY_DANGEROUS : 0;
    all |= command->flags & COMMAND_PUBSUB ? 1u << CATEGORY_PUBSUB : 0;
    return all | 1u << (command->flags & COMMAND_FAST ? CATEGORY_FAST : CATEGORY_SLOW);
}

void
command_full_name(const struct command *command, char name[COMMAND_NAME])
{
    snprintf(name, COMMAND_NAME, "%s%s%s", command->name, command->sub ? "|" : "",
        command->sub ? command->sub : "");
}

bool
command_has_subs(const struct command *command)
{
    return !command->sub && command + 1 < commands + commands_count && command[1].sub;
}

void
command_upper(char to[COMMAND_NAME], const char *name)
{
    size_t n = 0;
    for (; name[n] && n < COMMAND_NAME - 1; n++)
        to[n] = (char)toupper((unsigned char)name[n]);
    to[n] = '\0';
}

static void put_line(struct client *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void
put_line(struct client *c, const char *format, ...)
{
    char line[256];
    va_list ap;
    va_start(ap, format);
    vsnprintf(line, sizeof line, format, ap);
    va_end(ap);
    resp_out_simple(&c->out, line);
}

void
command_help(struct client *c, const struct request *q)
{
    struct resp_deferred place = resp_out_deferred_begin(&c->out);
    char name[COMMAND_NAME];
    size_t lines = 1;
    command_upper(name, q->argv[0]);
    put_line(c, "%s <subcommand> [<arg> [value] [opt] ...]. Subcommands are:", name);
    for (unsigned i = 0; i < commands_count; i++) {
        const struct command *x = &commands[i];
        if (!x->sub || strcasecmp(x->name, q->argv[0]) != 0)
            continue;
        command_upper(name, x->sub);
        put_line(c, "%s%s%s", name, x->arguments[0] ? " " : "", x->arguments);
        put_line(c, "    %s.", x->sentence);
        lines += 2;
    }
    resp_out_deferred_array(&c->out, place, lines);
}
