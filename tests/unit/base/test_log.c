/* test_log.c - log records: their form, their level, their way through a pipe. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "lib/base/log/log_format.h"
#include "lib/base/log/log_quota.h"
#include "lib/base/printable.h"

static char text[65536];

static const char *
content(const char *path)
{
    FILE *f = fopen(path, "r");
    size_t n = f ? fread(text, 1, sizeof text - 1, f) : 0;
    if (f)
        fclose(f);
    text[n] = '\0';
    return text;
}

Test(log, a_line_as_redis_writes_it)
{
    struct log_record r = {.time_ms = 1795564800123, .pid = 77, .level = LOG_LEVEL_WARNING, .role = 'M', .fields = 1, .own = 1, .text = "a\nb"};
    char line[LOG_LINE_MAX];
    setenv("TZ", "UTC", 1);
    tzset();
    strcpy(r.field[0].key, "slot");
    strcpy(r.field[0].value, "3");
    line[log_format(LOG_FORM_TEXT, &r, line)] = '\0';
    cr_assert_str_eq(line, "77:M 25 Nov 2026 00:00:00.123 # a b slot=3\n");
}

Test(log, the_longest_record_is_one_line)
{
    struct log_record r = {.level = LOG_LEVEL_NOTICE, .role = 'C', .fields = LOG_FIELDS_MAX, .own = LOG_FIELDS_MAX};
    char line[LOG_LINE_MAX];
    memset(r.text, 'x', sizeof r.text - 1);
    for (unsigned i = 0; i < LOG_FIELDS_MAX; i++) {
        memset(r.field[i].key, 'k', LOG_KEY_MAX - 1);
        memset(r.field[i].value, 'v', LOG_VALUE_MAX - 1);
    }
    size_t n = log_format(LOG_FORM_TEXT, &r, line);
    cr_assert_leq(n, LOG_LINE_MAX);
    cr_assert_eq(line[n - 1], '\n');
    cr_assert_null(memchr(line, '\n', n - 1));
}

Test(log, levels_and_a_file_opened_anew)
{
    char path[] = "/tmp/kvstash-log-XXXXXX", moved[64];
    _Atomic int64_t level = LOG_LEVEL_NOTICE;
    close(mkstemp(path));
    snprintf(moved, sizeof moved, "%s.1", path);
    cr_assert(log_open_file(path));
    log_follow_level(&level);
    log_verbose("not this");
    log_notice("this %d", 1);
    atomic_store(&level, LOG_LEVEL_DEBUG);
    log_debug("and this");
    cr_assert_eq(rename(path, moved), 0);
    log_reopen();
    log_warning("new file");
    cr_assert(!strstr(content(moved), "not this") && strstr(text, " * this 1\n") && strstr(text, " . and this\n") && !strstr(text, "new file"), "%s", text);
    cr_assert(strstr(content(path), " # new file\n"), "%s", text);
    cr_assert_not(log_open_file("/nonexistent/log"));
    unlink(path);
    unlink(moved);
}

Test(log, records_through_a_pipe_and_those_dropped)
{
    char path[] = "/tmp/kvstash-log-XXXXXX";
    int channel[2];
    close(mkstemp(path));
    cr_assert_eq(pipe2(channel, O_NONBLOCK), 0);
    log_to_pipe(channel[1], false);
    for (int i = 0; i < 1000; i++)
        log_notice("line %d", i);
    cr_assert(log_open_file(path));
    log_take(channel[0]);
    log_notice("after");
    log_take(channel[0]);
    content(path);
    cr_assert(strstr(text, ":C ") && strstr(text, " * line 0\n") && !strstr(text, " * line 999\n"), "%s", text);
    cr_assert(strstr(text, " * after dropped="), "%s", text);
    unlink(path);
}

Test(log, a_spoiled_record_does_no_harm)
{
    char path[] = "/tmp/kvstash-log-XXXXXX";
    struct log_record r;
    int channel[2];
    close(mkstemp(path));
    cr_assert_eq(pipe2(channel, O_NONBLOCK), 0);
    cr_assert(log_open_file(path));
    memset(&r, 0xff, sizeof r);
    cr_assert_eq(write(channel[1], &r, sizeof r), (ssize_t)sizeof r);
    log_take(channel[0]);
    cr_assert(strchr(content(path), '\n'));
    unlink(path);
}

Test(log, what_the_text_says_already_is_a_field_of_the_other_forms)
{
    struct log_record r = {.time_ms = 0, .pid = 7, .level = LOG_LEVEL_NOTICE, .role = 'M', .text = "of 7"};
    char line[LOG_LINE_MAX];
    log_put_said(&r, "limit", "%d", 7);
    log_put(&r, "more", "%d", 8);
    r.own = r.fields;
    line[log_format(LOG_FORM_TEXT, &r, line)] = '\0';
    cr_assert(strstr(line, "* of 7 more=8\n"), "%s", line);
    line[log_format(LOG_FORM_JSON, &r, line)] = '\0';
    cr_assert(strstr(line, "\"msg\":\"of 7\",\"limit\":7,\"more\":8}"), "%s", line);
}

Test(log, a_quota_counts_what_is_too_much)
{
    struct log_quota q = {0};
    for (int period = 0; period < 3; period++) {
        int64_t now = 5000 + 1000 * period;
        for (int i = 0; i < 10; i++)
            cr_assert_eq(log_quota_take(&q, 4, 1000, now + i), i < 4);
        cr_assert_eq(log_quota_take_suppressed(&q, 1000, now + 999), 0, "the period is not over");
        cr_assert_eq(log_quota_take_suppressed(&q, 1000, now + 1000), 6);
        cr_assert_eq(log_quota_take_suppressed(&q, 1000, now + 1000), 0, "told once");
    }
    cr_assert(log_quota_take(&q, 4, 1000, 9000));
    cr_assert_eq(log_quota_take_suppressed(&q, 1000, 90000), 0);
    cr_assert(log_quota_take(&q, 1, 1000, 100), "the clock was set back");
}

Test(log, strangers_bytes_are_printable)
{
    static const struct {
        const char *bytes;
        size_t n, room;
        const char *shown;
    } cases[] = {
        {"", 0, 8, ""},
        {"a b~", 4, 80, "a b~"},
        {"\r\n\t\"'\\", 6, 80, "\\r\\n\\t\\\"\\'\\\\"},
        {"\0\x1b\x7f\xff", 4, 80, "\\x00\\x1b\\x7f\\xff"},
        {"abcdefgh", 8, 8, "abcd"},
    };
    char to[80];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        cr_assert_eq(printable(to, cases[i].room, cases[i].bytes, cases[i].n), strlen(cases[i].shown));
        cr_assert_str_eq(to, cases[i].shown);
    }
}
