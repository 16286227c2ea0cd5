/* cmd_ft_config.c - FT.CONFIG: the parameters of search under their names in RediSearch 2.
 *
 * Process: workers. Locks, crash: as CONFIG SET.
 */
#include <ctype.h>

#include "lib/base/glob.h"
#include "runtime/call/cmd.h"
#include "runtime/call/command_table.h"
#include "runtime/config/config.h"
#include "search/commands/cmd_ft.h"
#include "search/store/search_catalog.h"

#define PATTERN_MAX 64u

static const struct setting {
    const char *name;
    const char *fixed; /* its value, which cannot be changed; NULL: it is this parameter */
    enum param_id param;
} settings[] = {
    {"TIMEOUT", NULL, PARAM_SEARCH_TIMEOUT},
    {"DEFAULT_DIALECT", NULL, PARAM_SEARCH_DEFAULT_DIALECT},
    {"ON_TIMEOUT", .fixed = "fail"},
    {"MAXSEARCHRESULTS", .fixed = "1000000"},
    {"MAXEXPANSIONS", .fixed = "65536"},
    {"MAXPREFIXEXPANSIONS", .fixed = "65536"},
    {"CURSOR_MAX_IDLE", .fixed = "300000"},
    {0},
};

void
cmd_ft_config_get(struct cmd *c)
{
    const size_t len = cmd_arg_len(c, 2) <= PATTERN_MAX ? cmd_arg_len(c, 2) : 0;
    char pattern[PATTERN_MAX];
    size_t count = 0;
    for (size_t i = 0; i < len; i++)
        pattern[i] = (char)toupper((unsigned char)cmd_arg(c, 2)[i]);
    const struct resp_deferred all = resp_out_deferred_begin(c->out);
    for (const struct setting *s = settings; s->name; s++) {
        if (!glob_match(pattern, len, s->name, strlen(s->name)))
            continue;
        count++;
        if (c->out->version == 2)
            resp_out_array(c->out, 2);
        resp_out_simple(c->out, s->name);
        if (s->fixed)
            resp_out_bulk_str(c->out, s->fixed);
        else
            resp_out_bulk_int(c->out, config_number(c->engine, s->param));
    }
    if (c->out->version == 2)
        resp_out_deferred_array(c->out, all, count);
    else
        resp_out_deferred_map(c->out, all, count);
}

static void
set_parameter(struct cmd *c, const char *name)
{
    const struct resp_arg *own = c->argv;
    const struct resp_arg words[] = {own[0], own[1], {.data = name, .len = strlen(name)}, own[3]};
    c->argv = words;
    command_find_sub(command_find_row("config", 6), "set", 3)->run(c);
    c->argv = own;
}

void
cmd_ft_config_set(struct cmd *c)
{
    const struct ft_text name = search_text(&c->argv[2]);
    const struct setting *s = settings;
    while (s->name && !ft_text_is(name, s->name))
        s++;
    if (!s->name)
        cmd_error(
            c, "Invalid option `%.*s`: FT.CONFIG GET * lists the supported options", FT_SHOW(name));
    else if (!s->fixed)
        set_parameter(c, params[s->param].name);
    else if (ft_text_is(search_text(&c->argv[3]), s->fixed))
        resp_out_ok(c->out);
    else
        cmd_error(c, "Not modifiable: %s is always %s in kv-stash", s->name, s->fixed);
}
