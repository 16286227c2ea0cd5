/* test_conf.c - reading and editing configuration files. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/conf/conf.h"
#include "lib/base/conf/conf_edit.h"
#include "lib/base/text.h"

static char seen[4096], error[CONF_ERROR_MAX];

static bool
note(void *arg, const struct conf_entry *e)
{
    size_t n = strlen(seen);
    (void)arg;
    snprintf(seen + n, sizeof seen - n, "%u %s.%s=[%s]%u\n", e->line, e->group ? e->group : "", e->name, e->text, e->count);
    return strcmp(e->name, "stop") != 0;
}

static bool
read_conf(const char *text)
{
    seen[0] = '\0';
    return conf_read_text(text, strlen(text), "f", note, NULL, error);
}

static bool
read_redis(const char *text)
{
    seen[0] = '\0';
    return conf_redis_read_text(text, strlen(text), "f", note, NULL, error);
}

Test(conf, values_become_words)
{
    cr_assert(read_conf("a: { b = 1; c = true; d = 1.5; e = \"x y\"; f = 5000000000L;\n g = [\"1\", \"2\"]; h = (1, [2, 3]); };\n"
                        "i: { j = { k = \"1 2\"; l = 3; }; };\ntop = 0x10;\n"));
    cr_assert_str_eq(seen, "1 a.b=[1]1\n1 a.c=[yes]1\n1 a.d=[1.5]1\n1 a.e=[x y]1\n1 a.f=[5000000000]1\n2 a.g=[1 2]2\n2 a.h=[1 2 3]3\n"
                           "3 i.j=[k 1 2 l 3]4\n4 .top=[16]1\n");
}

Test(conf, mistakes_have_file_and_line)
{
    cr_assert_not(read_conf("a: {\n b = ;\n};"));
    cr_assert_str_eq(error, "f:2: syntax error; strings and sizes with a unit must be in quotes");
    cr_assert_not(conf_read_text("a\0b", 3, "f", note, NULL, error));
    cr_assert_not(read_conf("stop = 1; b = 2;"));
    cr_assert_str_eq(error, "", "the caller has said why");
    cr_assert_str_eq(seen, "1 .stop=[1]1\n");
    cr_assert_not(read_conf("a = ((((((1))))));"), "too deep");
}

/* Whole numbers of any width, and what only looks like one. */
Test(conf, wide_numbers)
{
    cr_assert(read_conf("a = 5000000000; /* 1234567890123 */ b = 4294967296L;\n# 9999999999\nc = \"9999999999\"; d = (-5000000000, 0x123456789); e = 1234567890.5;\n"
                        "n1234567890 = 99999999999999999999;"));
    cr_assert_str_eq(seen, "1 .a=[5000000000]1\n1 .b=[4294967296]1\n3 .c=[9999999999]1\n3 .d=[-5000000000 4886718345]2\n3 .e=[1234567890.5]1\n"
                           "4 .n1234567890=[99999999999999999999]1\n");
}

/* What a parameter that takes a text gets. */
static bool
note_written(void *arg, const struct conf_entry *e)
{
    size_t n = strlen(seen);
    (void)arg;
    snprintf(seen + n, sizeof seen - n, "%s:%u %s=[%s][%s]\n", strrchr(e->file, '/') ? strrchr(e->file, '/') + 1 : e->file, e->line, e->name, e->text, e->written);
    return true;
}

static bool
read_written(const char *text)
{
    seen[0] = '\0';
    return conf_read_text(text, strlen(text), "f", note_written, NULL, error);
}

Test(conf, numbers_stay_as_written)
{
    static const char *const cases[][2] = {{"00417733", "417733"}, {"0x1F", "31"}, {"0X00ff", "255"}, {"1e3", "1000"}, {"1E+2", "100"}, {"10L", "10"}, {"10LL", "10"},
        {"+7", "7"}, {"-07", "-7"}, {"1.50", "1.5"}, {".5", "0.5"}, {"5.", "5"}, {"true", "yes"}, {"False", "no"}, {"0", "0"}, {"000", "0"}, {"0089", "89"},
        {"99999999999999999999", "99999999999999999999"}, {"0xffffffffffffffff", "18446744073709551615"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[100], expected[200];
        snprintf(text, sizeof text, "a = %s; b = [%s]", cases[i][0], cases[i][0]);
        snprintf(expected, sizeof expected, "f:1 a=[%s][%s]\nf:1 b=[%s][%s]\n", cases[i][1], cases[i][0], cases[i][1], cases[i][0]);
        cr_assert(read_written(text), "%s: %s", text, error);
        cr_assert_str_eq(seen, expected, "%s gave %s", text, seen);
    }
    static const char *const wrong[] = {"64mb", "127.0.0.1", "1b", "0x", "1e", "5-3", "--1", "10l", ".", "-", "-inf", "0x1p3"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        char text[100];
        snprintf(text, sizeof text, "\n a = %s;", wrong[i]);
        cr_assert_not(read_written(text), "%s gave %s", text, seen);
        cr_assert(strstr(error, "f:2: syntax error: ") && strstr(error, wrong[i]), "%s", error);
    }
    cr_assert_not(read_written("a = 5 \"x\";"));
    cr_assert_not(read_written("a = \"x\" 5;"));
}

Test(conf, included_files)
{
    char path[] = "/tmp/kvstash-conf-XXXXXX", text[200], expected[300];
    static const char inner[] = "b = 007;\n/* */ c = 5000000000; d = \"x\"";
    int fd = mkstemp(path);
    cr_assert(fd >= 0 && write(fd, inner, sizeof inner - 1) == sizeof inner - 1);
    close(fd);
    snprintf(text, sizeof text, "a: {\n  @include \"%s\"\n e = 1e1; };\nf = 2;", path);
    const char *name = strrchr(path, '/') + 1;
    snprintf(expected, sizeof expected, "%s:1 b=[7][007]\n%s:2 c=[5000000000][5000000000]\n%s:2 d=[x][x]\nf:3 e=[10][1e1]\nf:4 f=[2][2]\n", name, name, name);
    cr_assert(read_written(text), "%s", error);
    cr_assert_str_eq(seen, expected, "%s", seen);
    snprintf(text, sizeof text, "a = 1;\n@include \"%s\"\n= 4;", path);
    cr_assert_not(read_written(text));
    cr_assert(strstr(error, "f:3: "), "%s", error);
    snprintf(text, sizeof text, "@include \"%s\"", path);
    fd = open(path, O_WRONLY | O_TRUNC);
    cr_assert(write(fd, text, strlen(text)) > 0);
    close(fd);
    cr_assert_not(read_written(text));
    cr_assert(strstr(error, "more than 10 deep"), "%s", error);
    unlink(path);
    cr_assert_not(read_written(text));
    cr_assert(strstr(error, "f:1: @include: cannot read "), "%s", error);
    cr_assert_not(read_written("@include \"/tmp\""), "libconfig itself would end the process");
    cr_assert(strstr(error, "f:1: @include: cannot read /tmp: "), "%s", error);
    cr_assert_not(read_written("@include 5"));
    cr_assert(strstr(error, "f:1: @include: the file's name must be in quotes"), "%s", error);
}

Test(conf, whose_syntax)
{
    const char *const redis[] = {"port 1", "# a: b\n\n  save \"\"\n", "daemonize", "include /a/*.conf\n", "bind ::1 127.0.0.1"};
    const char *const own[] = {"", "# port 1\n", "#kvstash production\nport = 1;",
         "server: {", "server = {", "port=1;", "// port 1\nport 1", "/* */", "/* a *//* b */ port = 1;", "@include \"x\"", "server\n:\n{"};
    for (size_t i = 0; i < sizeof redis / sizeof redis[0]; i++)
        cr_assert(conf_is_redis(redis[i], strlen(redis[i])), "%s", redis[i]);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        cr_assert_not(conf_is_redis(own[i], strlen(own[i])), "%s", own[i]);
}

/* As editors save it: with a mark, in UTF-16 of both orders. */
Test(conf, forms_of_text)
{
    static const struct {
        const char *bytes;
        size_t n;
    } forms[] = {{"a\xc3\xbc\xf0\x9f\x98\x80", 7}, {"\xef\xbb\xbf" "a\xc3\xbc\xf0\x9f\x98\x80", 10}, {"\xff\xfe" "a\0\xfc\0\x3d\xd8\0\xde", 10},
        {"\xfe\xff\0a\0\xfc\xd8\x3d\xde\0", 10}};
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        size_t n;
        char *text = text_decode(forms[i].bytes, forms[i].n, &n);
        cr_assert(n == 7 && strcmp(text, forms[0].bytes) == 0, "form %zu: %s", i, text);
        cr_assert_eq(text_first_invalid(text, n), n);
        free(text);
    }
    cr_assert(!text_decode("\xff\xfe" "a\0\x3d\xd8", 6, &(size_t){0}) && errno == EILSEQ); /* half of a pair */
    cr_assert(!text_decode("\xff\xfe" "a\0b", 5, &(size_t){0}) && errno == EILSEQ);
    cr_assert_eq(text_first_invalid("\xf4\x90\x80\x80", 4), 0); /* beyond Unicode */
    cr_assert_eq(text_first_invalid("ab\xfc" "c", 4), 2);
    cr_assert_eq(text_first_invalid("ab\xc3", 3), 2);
    cr_assert_eq(text_first_invalid("\xed\x9f\xbf\xed\xa0\x80", 6), 3); /* half of a pair */
    cr_assert_eq(text_first_invalid("\xe0\x80\x80", 3), 0);             /* too long for what it means */
}

Test(conf, lines_of_redis)
{
    cr_assert(read_redis("# comment\n\n  port 6379\nsave 900 1\r\nrequirepass \"a \\\"b\\x41\\n\"\nbind '1' \"2\"\nempty \"\"\nname 'it\\'s'\nlast"));
    cr_assert_str_eq(seen, "3 .port=[6379]1\n4 .save=[900 1]2\n5 .requirepass=[a \"bA\n]1\n6 .bind=[1 2]2\n7 .empty=[]1\n8 .name=[it's]1\n9 .last=[]0\n");
    cr_assert_not(read_redis("a 1\nb \"open\n"));
    cr_assert(strstr(error, "f:2: the value of 'b'"), "%s", error);
    cr_assert_not(read_redis("a \"x\"y\n"));
}

static void
edited(const char *before, const char *group, const char *name, const char *value, const char *after)
{
    struct buf text;
    buf_init(&text);
    buf_append_str(&text, before);
    cr_assert(conf_edit_set(&text, group, name, value), "%s", before);
    buf_append(&text, "", 1);
    cr_assert_str_eq(buf_head(&text), after, "got %s", buf_head(&text));
    buf_destroy(&text);
}

Test(conf_edit, replaces_and_adds)
{
    edited("# c\na: { b = 1; // one\n  c = [1, 2]; };\n", "a", "b", "7", "# c\na: { b = 7; // one\n  c = [1, 2]; };\n");
    edited("a: { b = 1; /* } */ c = { x = \"};\"; }; };", "a", "c", "\"y\"", "a: { b = 1; /* } */ c = \"y\"; };");
    edited("a: { bb = 1; };\nb: { b = \"1\" \"2\"; };", "b", "b", "3", "a: { bb = 1; };\nb: { b = 3; };");
    edited("a: {\n    b = 1;\n};\n", "a", "c", "2", "a: {\n    b = 1;\n    c = 2;\n};\n");
    edited("a = { b = 1 }", "a", "b", "2", "a = { b = 2 }");
    edited("a: { };", "n", "c", "2", "a: { };\n\nn: {\n    c = 2;\n};\n");
    edited("", "n", "c", "2", "\nn: {\n    c = 2;\n};\n");
}

Test(conf_edit, lines_of_redis)
{
    struct buf text;
    buf_init(&text);
    buf_append_str(&text, "# save 1 1\nsave 900 1\nSAVE 300 10\nslaveof a 1\nport 5");
    cr_assert(conf_edit_set_redis(&text, "save", NULL, "\"\"", ""));
    cr_assert(conf_edit_set_redis(&text, "replicaof", "slaveof", "b 2", ""));
    cr_assert(conf_edit_set_redis(&text, "hz", NULL, "10", ""));
    buf_append(&text, "", 1);
    cr_assert_str_eq(buf_head(&text), "# save 1 1\nsave \"\"\nreplicaof b 2\nport 5\nhz 10\n");
    buf_destroy(&text);
}

/* redis-server takes these for comments. */
Test(conf_edit, lines_of_our_own)
{
    struct buf text;
    buf_init(&text);
    buf_append_str(&text, "port 5\nworkers 2\n");
    cr_assert(conf_edit_set_redis(&text, "region-size", NULL, "1gb", CONF_OWN));
    cr_assert(conf_edit_set_redis(&text, "region-size", NULL, "2gb", CONF_OWN));
    cr_assert(conf_edit_set_redis(&text, "workers", NULL, "3", CONF_OWN));
    buf_append(&text, "", 1);
    cr_assert_str_eq(buf_head(&text), "port 5\nworkers 3\n#!kvstash: region-size 2gb\n");
    cr_assert(read_redis(buf_head(&text)));
    cr_assert_str_eq(seen, "1 .port=[5]1\n2 .workers=[3]1\n3 .region-size=[2gb]1\n");
    cr_assert(conf_is_redis(CONF_OWN "a 1\n", 13));
    buf_destroy(&text);
}

Test(conf_edit, what_is_quoted_is_read_again)
{
    static const char text[] = "a \"b\\ \t\x01 c\xc3\xa9";
    for (int redis = 0; redis < 2; redis++) {
        struct buf line;
        buf_init(&line);
        buf_append_str(&line, redis ? "x " : "x = ");
        conf_edit_quote(&line, text, redis);
        buf_append(&line, redis ? "\n" : ";\n", redis ? 2 : 3);
        cr_assert(redis ? read_redis(buf_head(&line)) : read_conf(buf_head(&line)), "%s: %s", buf_head(&line), error);
        cr_assert(strstr(seen, text), "%s gave %s", buf_head(&line), seen);
        buf_destroy(&line);
    }
}
