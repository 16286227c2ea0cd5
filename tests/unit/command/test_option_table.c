/* test_option_table.c - the reader of option tables: each kind of option, each error, and random
 * requests. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "types/common/option_table.h"

#define WORDS_MAX 16

struct options {
    bool nx, xx;
    int64_t count;
    double ratio;
    const struct resp_arg *name;
    int order;
    struct option_list fields;
    int64_t limit[2];
};

static bool
read_limit(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    int64_t *limit = member;
    *at += row->values;
    return cmd_arg_int(c, *at - 2, &limit[0]) && cmd_arg_int(c, *at - 1, &limit[1]);
}

/* clang-format off */
static struct option_table table = {OPTION_ROWS(
    {OPTION_FLAG("nx", struct options, nx), .excludes = 1},
    {OPTION_FLAG("xx", struct options, xx), .excludes = 1},
    {OPTION_INT("count", struct options, count, 1, 100), .error = "ERR 100% bad COUNT"},
    {OPTION_DOUBLE("ratio", struct options, ratio, 0, 1)},
    {OPTION_STRING("name", struct options, name)},
    {OPTION_CHOICE("order", struct options, order, "asc", "desc")},
    {OPTION_LIST("fields", struct options, fields, 0, INT64_MAX)},
    {OPTION_CUSTOM("limit", struct options, limit, read_limit, 2)},
    {OPTION_IGNORED("hint", 1)})};
/* clang-format on */

static struct options got;
static struct resp_arg *argv; /* of the exact length, so that a sanitizer sees a read behind it */
static int at;
static char error[200];

/* The words are separated by blanks. */
static bool
parse(const char *line)
{
    struct buf reply = {0};
    struct resp_out out = {.buf = &reply, .version = 2};
    struct resp_arg words[WORDS_MAX];
    struct cmd c = {.out = &out};
    for (const char *word = line; *word; word += strspn(word, " ")) {
        words[c.argc++] = (struct resp_arg){.data = word, .len = strcspn(word, " ")};
        word += strcspn(word, " ");
    }
    free(argv);
    c.argv = argv = malloc((size_t)c.argc * sizeof *argv + 1);
    memcpy(argv, words, (size_t)c.argc * sizeof *argv);
    got = (struct options){.count = 10};
    at = 0;
    bool ok = option_table_read(&c, &table, &at, &got);
    cr_assert(ok == (reply.len == 0) && ok == !c.failed && at <= c.argc, "%s", line);
    cr_assert(ok || memchr(reply.data, '\n', reply.len) == reply.data + reply.len - 1, "%s", line);
    snprintf(error, sizeof error, "%.*s", ok ? 0 : (int)reply.len - 3, ok ? "" : reply.data + 1);
    buf_destroy(&reply);
    return ok;
}

Test(option_table, every_kind_in_any_case)
{
    cr_assert(parse("") && got.count == 10 && !got.nx && !got.name);
    cr_assert(parse("Ratio 0.5 XX name nx ORDER Desc FIELDS 2 count b hint nx limit -1 7"));
    cr_assert(got.xx && !got.nx && got.ratio == 0.5 && got.name == &argv[4] && got.order == 1);
    cr_assert(got.fields.first == &argv[9] && got.fields.count == 2 && got.count == 10);
    cr_assert(got.limit[0] == -1 && got.limit[1] == 7 && at == 16);
    cr_assert(parse("count 1 count 100 fields 0") && got.count == 100 && got.fields.count == 0);
}

Test(option_table, the_first_fault_is_replied)
{
    static const char *const cases[][2] = {{"what", "ERR syntax error"},
        {"count", "ERR syntax error"}, {"limit 1", "ERR syntax error"},
        {"nx xx", "ERR syntax error"}, {"nx nx", "ERR syntax error"},
        {"order up", "ERR syntax error"}, {"fields 2 a", "ERR syntax error"},
        {"fields 9223372036854775807 a", "ERR syntax error"},
        {"fields x", "ERR value is not an integer or out of range"},
        {"count 0 what", "ERR 100% bad COUNT"}, {"count 101", "ERR 100% bad COUNT"},
        {"count 1.5", "ERR 100% bad COUNT"}, {"ratio nan", "ERR value is not a valid float"},
        {"ratio inf", "ERR value is out of range"}, {"ratio -0.1", "ERR value is out of range"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cr_expect(!parse(cases[i][0]), "%s", cases[i][0]);
        cr_expect_str_eq(error, cases[i][1], "%s: %s", cases[i][0], error);
    }
}

Test(option_table, unknown_words)
{
    table.syntax_error = "ERR own";
    cr_assert(!parse("nx what") && strcmp(error, "ERR own") == 0);
    table.unknown = OPTION_UNKNOWN_ENDS;
    cr_assert(parse("nx what count 5") && at == 1 && got.count == 10);
    cr_assert(!parse("nx count") && strcmp(error, "ERR own") == 0);
    table.unknown = OPTION_UNKNOWN_SKIPPED;
    cr_assert(parse("nx what count 5") && at == 4 && got.count == 5);
}

Test(option_table, random_requests_get_one_error_or_values_within_bounds)
{
    static const char *const words[] = {"nx", "xx", "count", "ratio", "name", "order", "fields",
        "limit", "hint", "asc", "0", "1", "3", "-1", "0.5", "4294967297"};
    unsigned seed = 1, accepted = 0;
    for (unsigned round = 0; round < 30000; round++) {
        char line[200] = "";
        int count = rand_r(&seed) % 7;
        for (int i = 0, len = 0; i < count; i++)
            len += snprintf(line + len, sizeof line - (size_t)len, "%s ",
                words[(size_t)rand_r(&seed) % (sizeof words / sizeof *words)]);
        table.unknown = (enum option_unknown)(round % 3);
        if (!parse(line))
            continue;
        accepted++;
        cr_assert(got.count >= 1 && got.count <= 100 && got.ratio >= 0 && got.ratio <= 1 &&
                !(got.nx && got.xx) &&
                (!got.fields.first || got.fields.first + got.fields.count <= argv + count),
            "%s", line);
    }
    cr_assert_gt(accepted, 1000);
}
