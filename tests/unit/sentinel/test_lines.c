/* test_lines.c - a name matches only the whole name of a line, wherever else it occurs. */
#include <criterion/criterion.h>

#include "sentinel/lines.h"

Test(lines, first_and_last)
{
    const char *text = "token:1\r\n\r\n# Section\n\nlease:2\ntoken:3\r\noffset:4";
    cr_assert_eq(lines_number(text, "token"), 1);
    cr_assert_eq(lines_number(text, "lease"), 2);
    cr_assert_eq(lines_number(text, "offset"), 4);
}

Test(lines, skips_other_names_and_values)
{
    const char *text = "old_token:1\r\ntokens:2\r\ngroup:token:3\r\ntoken\r\ntoken:45\r\n";
    char value[8];
    lines_copy(text, "token", value, sizeof value);
    cr_assert_str_eq(value, "45");
}

Test(lines, empty_is_not_missing)
{
    size_t len = 1;
    cr_assert_not_null(lines_value("group:\r\ntoken:1", "group", &len));
    cr_assert_eq(len, 0);
    cr_assert_null(lines_value("old_group:a\r\ngroup", "group", &len));
    cr_assert_null(lines_value("", "group", &len));
    cr_assert_null(lines_value(NULL, "group", &len));
}
