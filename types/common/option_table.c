/* option_table.c - see option_table.h. */
#include "types/common/option_table.h"

#include "lib/base/real.h"

/* Replies with the table's or the row's own error, or else with the usual one. Returns false. */
static bool
refuse(struct cmd *c, const char *own, const char *usual)
{
    cmd_error(c, "%s", own ? own : usual);
    return false;
}

/* ---- values ---------------------------------------------------------------------------------- */

bool
option_read_flag(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    *(bool *)member = true;
    return option_read_nothing(c, row, at, member);
}

bool
option_read_int(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    return cmd_arg_int_range(c, (*at)++, row->min, row->max, member, row->error);
}

bool
option_read_double(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    double *value = member;
    const struct resp_arg *arg = &c->argv[(*at)++];
    if (!real_read(arg->data, arg->len, value))
        return refuse(c, row->error, "ERR value is not a valid float");
    return (*value >= row->low && *value <= row->high) ||
        refuse(c, row->error, "ERR value is out of range");
}

bool
option_read_string(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    (void)row;
    *(const struct resp_arg **)member = &c->argv[(*at)++];
    return true;
}

bool
option_read_choice(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    const int arg = (*at)++;
    for (int choice = 0; row->choices[choice]; choice++) {
        if (cmd_arg_is(c, arg, row->choices[choice])) {
            *(int *)member = choice;
            return true;
        }
    }
    return refuse(c, row->error, "ERR syntax error");
}

bool
option_read_list(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    int64_t count;
    xassert(row->min >= 0);
    if (!option_read_int(c, row, at, &count))
        return false;
    if (count > c->argc - *at)
        return refuse(c, row->error, "ERR syntax error");
    *(struct option_list *)member = (struct option_list){&c->argv[*at], (int)count};
    *at += (int)count;
    return true;
}

bool
option_read_nothing(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    (void)c;
    (void)member;
    *at += row->values;
    return true;
}

/* ---- the table ------------------------------------------------------------------------------- */

static const struct option_row *
find_row(const struct cmd *c, const struct option_table *table, int arg)
{
    for (const struct option_row *row = table->rows; row->word; row++)
        if (cmd_arg_is(c, arg, row->word))
            return row;
    return NULL;
}

bool
option_table_has(const struct cmd *c, const struct option_table *table, int arg)
{
    return find_row(c, table, arg) != NULL;
}

/* The values begin at *at, and the arguments end before `end`. */
static bool
read_values(struct cmd *c, const struct option_table *table, const struct option_row *row, int *at,
    int end, void *into)
{
    if (row->values > end - *at)
        return refuse(c, row->missing ? row->missing : table->syntax_error, "ERR syntax error");
    if (!row->read(c, row, at, (char *)into + row->offset))
        return false;
    xassert(*at <= end);
    return true;
}

bool
option_table_read(struct cmd *c, const struct option_table *table, int *at, void *into)
{
    uint32_t excluded = 0;
    while (*at < c->argc) {
        if (!cmd_step(c, 1))
            return false;
        const struct option_row *row = find_row(c, table, *at);
        if (!row && table->unknown == OPTION_UNKNOWN_ENDS)
            break;
        ++*at;
        if (!row && table->unknown == OPTION_UNKNOWN_SKIPPED)
            continue;
        if (!row || (row->excludes & excluded))
            return refuse(c, table->syntax_error, "ERR syntax error");
        excluded |= row->excludes;
        if (!read_values(c, table, row, at, c->argc, into))
            return false;
    }
    return true;
}

bool
option_table_search(struct cmd *c, const struct option_table *table, int from, int to, void *into)
{
    if (from >= to)
        return true;
    if (!cmd_step(c, (uint64_t)(to - from)))
        return false;
    for (const struct option_row *row = table->rows; row->word; row++) {
        int word = from;
        while (word < to && !cmd_arg_is(c, word, row->word))
            word++;
        if (word < to && !read_values(c, table, row, &(int){word + 1}, to, into))
            return false;
    }
    return true;
}
