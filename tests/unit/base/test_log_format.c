/* test_log_format.c - lines of all forms, from texts of any bytes. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/json_text.h"
#include "lib/base/log/log_format.h"
#include "lib/base/rand.h"
#include "lib/base/text.h"

/* ---- a reader of JSON that knows what a line may have: an object of strings and integers ----- */

static const char *
after_string(const char *at)
{
    if (*at++ != '"')
        return NULL;
    for (; *at && *at != '"'; at++) {
        if ((unsigned char)*at < ' ')
            return NULL;
        if (*at != '\\')
            continue;
        at++;
        if (*at == 'u' && strspn(at + 1, "0123456789abcdef") >= 4)
            at += 4;
        else if (!*at || !strchr("\"\\/bfnrt", *at))
            return NULL;
    }
    return *at ? at + 1 : NULL;
}

static const char *
after_value(const char *at)
{
    if (*at == '"')
        return after_string(at);
    at += *at == '-';
    size_t digits = strspn(at, "0123456789");
    return digits == 0 || (*at == '0' && digits > 1) ? NULL : at + digits;
}

static bool
is_object(const char *at)
{
    do {
        at = after_string(at + 1);
        if (!at || *at != ':')
            return false;
        at = after_value(at + 1);
    } while (at && *at == ',');
    return at && strcmp(at, "}") == 0;
}

/* ---- records of any bytes -------------------------------------------------------------------- */

static void
fill(struct rand *random, char *to, size_t room)
{
    static const char *const parts[] = {"a", " ", "\"", "\\", "\n", "\x7f", "\xc3\xa4",
        "\xe2\x82\xac", "\xf0\x9f\x90\x98", "\xc3", "\xed\xa0\x80", "\xff", "=", "}", "7", "-"};
    size_t n = rand_below(random, room), at = 0;
    while (at + 4 < n) {
        const char *part = parts[rand_below(random, sizeof parts / sizeof parts[0])];
        char any[2] = {(char)(1 + rand_below(random, 255)), '\0'};
        at = (size_t)(stpcpy(to + at, rand_below(random, 4) ? part : any) - to);
    }
    to[at] = '\0';
}

static void
make_record(struct rand *random, struct log_record *r)
{
    *r = (struct log_record){.time_ms = 1795564800123, .pid = 7, .role = 'C', .level = 2};
    r->fields = (uint8_t)rand_below(random, LOG_FIELDS_MAX + 1);
    r->own = (uint8_t)rand_below(random, r->fields + 1u);
    fill(random, r->text, sizeof r->text);
    for (unsigned i = 0; i < r->fields; i++) {
        snprintf(r->field[i].key, LOG_KEY_MAX, "key%u", i);
        fill(random, r->field[i].value, LOG_VALUE_MAX);
        r->field[i].number = rand_below(random, 2);
    }
}

Test(log_format, any_bytes_are_one_valid_line)
{
    static char line[LOG_LINE_MAX + 1];
    struct rand random = {{20261220, 1}};
    struct log_record r;
    for (unsigned i = 0; i < 20000; i++) {
        make_record(&random, &r);
        for (enum log_form form = LOG_FORM_TEXT; form <= LOG_FORM_JSON; form++) {
            size_t n = log_format(form, &r, line);
            cr_assert(n <= LOG_LINE_MAX && line[n - 1] == '\n');
            line[n - 1] = '\0';
            cr_assert(strlen(line) == n - 1 && !strchr(line, '\n'), "form %d: %s", form, line);
            if (form != LOG_FORM_TEXT)
                cr_assert_eq(text_first_invalid(line, n - 1), n - 1, "no UTF-8: %s", line);
        }
        cr_assert(is_object(line), "record %u: %s", i, line);
    }
}

Test(log_format, the_longest_record_fits)
{
    static char line[LOG_LINE_MAX];
    struct log_record r = {
        .level = 3, .role = 'M', .fields = LOG_FIELDS_MAX, .own = LOG_FIELDS_MAX};
    memset(r.text, 1, sizeof r.text - 1);
    for (unsigned i = 0; i < LOG_FIELDS_MAX; i++) {
        memset(r.field[i].key, 2, LOG_KEY_MAX - 1);
        memset(r.field[i].value, 0xff, LOG_VALUE_MAX - 1);
    }
    for (enum log_form form = LOG_FORM_TEXT; form <= LOG_FORM_JSON; form++)
        cr_assert_leq(log_format(form, &r, line), LOG_LINE_MAX);
}

Test(log_format, the_three_forms)
{
    char line[LOG_LINE_MAX];
    struct log_record r = {.time_ms = 1795564800123,
        .pid = 77,
        .level = 3,
        .role = 'C',
        .fields = 3,
        .own = 2,
        .text = "a \"b\"\n"};
    strcpy(r.field[0].key, "slot");
    strcpy(r.field[0].value, "3");
    r.field[0].number = true;
    strcpy(r.field[1].key, "who");
    strcpy(r.field[1].value, "K\xc3\xa4the \xff");
    strcpy(r.field[2].key, "client");
    strcpy(r.field[2].value, "9");
    line[log_format(LOG_FORM_JSON, &r, line)] = '\0';
    cr_assert_str_eq(line,
        "{\"time\":\"2026-11-25T00:00:00.123Z\",\"level\":\"warning\",\"pid\":77,"
        "\"process\":\"child\",\"msg\":\"a \\\"b\\\"\\n\",\"slot\":3,"
        "\"who\":\"K\xc3\xa4the \\ufffd\",\"client\":\"9\"}\n");
    line[log_format(LOG_FORM_LOGFMT, &r, line)] = '\0';
    cr_assert_str_eq(line,
        "time=2026-11-25T00:00:00.123Z level=warning pid=77 process=child msg=\"a \\\"b\\\"\\n\" "
        "slot=3 who=\"K\xc3\xa4the \\ufffd\" client=9\n");
}

/* Long ones come in parts: what lies across a part's end is written as anywhere else. */
Test(json_text, of_any_length)
{
    for (size_t before = 4090; before < 4100; before++) {
        struct buf text, json;
        buf_init(&text);
        buf_init(&json);
        while (text.len < before)
            buf_append(&text, "x", 1);
        buf_append(&text, "\xf0\x9f\x98\x80\xff\0\"", 7);
        json_text_append_bytes(&json, buf_head(&text), buf_pending(&text));
        cr_assert_eq(
            buf_pending(&json), before + sizeof "\"\xf0\x9f\x98\x80\\ufffd\\u0000\\\"\"" - 1);
        cr_assert_eq(
            memcmp(buf_head(&json) + 1 + before, "\xf0\x9f\x98\x80\\ufffd\\u0000\\\"\"", 19), 0);
        buf_destroy(&text);
        buf_destroy(&json);
    }
}
