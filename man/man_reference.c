/* man_reference.c - the pages of docs/reference, in Markdown (see man_tables.h).
 *
 * The pages are part of the source, so they must not depend on the options of a build.
 */
#include "man/man_tables.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "command/metrics.h"
#include "master/settings/directives.h"
#include "runtime/call/command_absent.h"
#include "runtime/call/command_table.h"
#include "runtime/config/param.h"
#include "runtime/config/param_doubt.h"

static void
put_head(const char *title, const char *table)
{
    printf(
        "<!-- scripts/reference writes this page. Make changes in %s. -->\n# %s\n\n", table, title);
}

/* Writes plain text, of which Markdown takes nothing for markup except spans in backticks. */
static void
put_text(const char *text)
{
    bool in_code = false;
    for (const char *at = text; *at; at++) {
        bool in_word = at > text && isalnum((unsigned char)at[-1]);
        bool is_markup = strchr("\\*<[$~", *at) || (*at == '_' && !in_word);
        in_code ^= *at == '`';
        if (*at == '|' || (is_markup && !in_code))
            putchar('\\');
        putchar(*at);
    }
}

/* Writes a span of code in a cell of a table; nothing for NULL or an empty text. */
static void
put_code(const char *text)
{
    if (!text || !*text)
        return;
    putchar('`');
    for (; *text; text++)
        printf(*text == '|' ? "\\%c" : "%c", *text);
    putchar('`');
}

/* Writes one item of a page's contents: a link to the heading with this text. */
static void
put_link(const char *heading)
{
    printf("- [%s](#", heading);
    for (; *heading; heading++)
        if (isalnum((unsigned char)*heading) || strchr(" -_", *heading))
            putchar(*heading == ' ' ? '-' : tolower((unsigned char)*heading));
    puts(")");
}

/* ---- commands -------------------------------------------------------------------------------- */

/* COMMAND DOCS has the names that Redis gives its groups, some of which tell a reader little. */
static const char *
title_of(const char *group)
{
    static const char *const titles[][2] = {{"bf", "Bloom filter"}, {"cf", "cuckoo filter"},
        {"cms", "count-min sketch"}, {"generic", "keys"}, {"module", "vector set"}};
    for (size_t i = 0; i < sizeof titles / sizeof titles[0]; i++)
        if (strcmp(group, titles[i][0]) == 0)
            return titles[i][1];
    return group;
}

static void
put_command(const struct command_row *row)
{
    fputs("\n### ", stdout);
    for (const char *at = row->name; *at; at++)
        putchar(*at == '|' ? ' ' : toupper((unsigned char)*at));
    man_put_syntax("\n\n    ", row, "\n\n");
    man_put_description(row, put_text);
}

static void
put_absent_commands(void)
{
    puts("\n## Missing commands\n\nRedis 8 or Valkey 9 has these. ACL rules may name them.\n\n"
         "| area | commands |\n|---|---|");
    for (const struct command_absent *row = commands_absent; row->area; row++) {
        printf("| %s | %s", row->area, row->names[0] ? "`" : "all");
        for (const char *at = row->names; *at; at++) {
            if (*at == ' ')
                fputs("`, `", stdout);
            else
                putchar(*at == '|' ? ' ' : toupper((unsigned char)*at));
        }
        puts(row->names[0] ? "` |" : " |");
    }
}

void
man_reference_commands(void)
{
    put_head("Commands", "the files rows_*.c");
    puts("In a command's syntax, `<value>` is a value that the client supplies, `WORD` is a\n"
         "keyword in any case, `[this]` is optional, `one|other` are alternatives, and the part\n"
         "before `...` may be repeated. Versions are those of Redis, Valkey or the module that\n"
         "introduced the command. See also the [differences from Redis](../compatibility.md) and\n"
         "the [missing commands](#missing-commands). Like COMMAND, this page leaves\n"
         "out [kv-stash's own subcommands](../compatibility.md#administration) of CLIENT.\n");
    for (const struct command_row *const *group = command_groups; *group; group++)
        if (man_group_is_served(*group))
            put_link(title_of((*group)->group));
    for (const struct command_row *const *group = command_groups; *group; group++) {
        if (!man_group_is_served(*group))
            continue;
        printf("\n## %s\n", title_of((*group)->group));
        man_group_each(*group, put_command);
    }
    put_absent_commands();
}

/* ---- parameters ------------------------------------------------------------------------------ */

static void
put_parameter(const struct param *p)
{
    char allowed[PARAM_TEXT_MAX];
    param_allowed(p, allowed);
    printf("| `%s` | ", p->name);
    put_code(p->fallback);
    fputs(" | ", stdout);
    put_text(allowed);
    if (p->kind == PARAM_INT && p->unit[0])
        printf(" (%s)", p->unit);
    const char *partial = param_partial_effect((int)(p - params));
    const char *mark = partial ? "**Partial effect.** " : "**No effect.** ";
    printf(" | %s", p->flags & PARAM_IDLE ? mark : "");
    put_text(p->says);
    if (partial) {
        putchar(' ');
        put_text(partial);
    }
    if (p->alias)
        printf(" Also called `%s`.", p->alias);
    if (p->flags & PARAM_PROTECTED)
        fputs(" CONFIG SET needs `enable-protected-configs`.", stdout);
    if (p->flags & PARAM_IMMUTABLE)
        fputs(" Can only be set at the start.", stdout);
    puts(" |");
}

static void
put_foreign(const struct directive *d)
{
    printf("| `%s` | %s | ", d->name, d->since);
    if (d->kind == DIRECTIVE_SAME) {
        printf("Another name for `%s`. |\n", d->text);
        return;
    }
    printf("%s: ", directive_outcome(d));
    put_text(d->text);
    puts(". |");
}

void
man_reference_parameters(void)
{
    static const char foreign[] = "Other settings of Redis and Valkey";
    put_head("Parameters", "runtime/config/tbl_params.h");
    puts("[Configuration](../configuration.md) shows how to set them in a file, in the\n"
         "environment, on the command line and with CONFIG SET.\n");
    for (int group = 0; group < PARAM_GROUPS; group++)
        put_link(param_group_names[group]);
    put_link(foreign);
    for (int group = 0; group < PARAM_GROUPS; group++) {
        printf("\n## %s\n\n", param_group_names[group]);
        puts("| parameter | default | allowed | meaning |\n|---|---|---|---|");
        for (int id = 0; id < PARAM_COUNT; id++)
            if ((int)params[id].group == group && !(params[id].flags & PARAM_HIDDEN))
                put_parameter(&params[id]);
    }
    printf("\n## %s\n\n| setting | of | in a file for kv-stash |\n|---|---|---|\n", foreign);
    for (const struct directive *d = directives; d->name; d++)
        if (d->since)
            put_foreign(d);
}

/* ---- metrics --------------------------------------------------------------------------------- */

void
man_reference_metrics(void)
{
    put_head("Metrics", "command/tbl_metrics.h");
    puts("With [`prometheus-listen`](../monitoring.md), the server has these metrics at\n"
         "`/metrics`. Names that begin with `redis_` are those of redis_exporter. The field is\n"
         "the name of the same number in INFO. kvstash-sentinel(8) lists a sentinel's metrics.\n\n"
         "| metric | type | field | meaning |\n|---|---|---|---|");
    for (const struct metric *m = metrics_table; m->name; m++) {
        printf("| `%s` | %s", m->name, man_metric_kinds[m->kind]);
        if (m->unit)
            printf(", %s", m->unit);
        fputs(" | ", stdout);
        put_code(m->field);
        fputs(" | ", stdout);
        put_text(m->help);
        puts(" |");
    }
}
