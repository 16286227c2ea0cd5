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
    {"MAXSEARCHRESULTS", NULL, PARAM_SEARCH_MAX_SEARCH_RESULTS},
    {"MAXAGGREGATERESULTS", NULL, PARAM_SEARCH_MAX_AGGREGATE_RESULTS},
    {"MAXEXPANSIONS", NULL, PARAM_SEARCH_MAX_PREFIX_EXPANSIONS},
    {"MAXPREFIXEXPANSIONS", NULL, PARAM_SEARCH_MAX_PREFIX_EXPANSIONS},
    {"MINPREFIX", NULL, PARAM_SEARCH_MIN_PREFIX},
    {"DEFAULT_SCORER", NULL, PARAM_SEARCH_DEFAULT_SCORER},
    {"CURSOR_MAX_IDLE", .fixed = "300000"},
    {0},
};

static void
reply_parameter(struct cmd *c, enum param_id id)
{
    const int64_t value = config_number(c->engine, id);
    if (params[id].kind == PARAM_WORD)
        resp_out_bulk_str(c->out, params[id].words[value]);
    else if (value < 0)
        resp_out_bulk_str(c->out, "unlimited");
    else
        resp_out_bulk_int(c->out, value);
}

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
            reply_parameter(c, s->param);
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
        cmd_error(c, "Invalid option `%.*s`: not supported; FT.CONFIG GET * lists the options",
            FT_SHOW(name));
    else if (!s->fixed)
        set_parameter(c, params[s->param].name);
    else if (ft_text_is(search_text(&c->argv[3]), s->fixed))
        resp_out_ok(c->out);
    else
        cmd_error(c, "Not modifiable: %s is always %s in kv-stash", s->name, s->fixed);
}
