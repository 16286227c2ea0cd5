/* test_json.c - text to tokens and back, and paths: tables of cases, and random documents, whole and in
 * small pieces. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "lib/json/json_match.h"
#include "lib/json/json_parse.h"
#include "lib/json/json_print.h"
#include "lib/json/json_split.h"

#define DOCUMENTS 300
#define PIECES_MAX 20000

static struct buf
parse(const char *text)
{
    struct buf run = {0};
    struct json_parse e = {0};
    cr_assert(json_parse(&run, text, strlen(text), &e), "%s: %s", text, e.what);
    return run;
}

static char *
print_run(const struct buf *run)
{
    struct buf out = {0};
    struct json_print p = {.out = &out};
    json_print_run(&p, (const uint8_t *)run->data, run->len);
    cr_assert_eq(out.len, json_print_length((const uint8_t *)run->data, run->len));
    buf_append(&out, "", 1);
    return out.data;
}

/* ---- text ------------------------------------------------------------------------------------ */

static void
count_call(void *calls)
{
    ++*(unsigned *)calls;
}

Test(json, one_long_string_reports_progress)
{
    struct buf text = {0}, run = {0};
    unsigned calls = 0;
    struct json_parse e = {.rest = count_call, .arg = &calls};
    buf_append_str(&text, "\"");
    for (unsigned i = 0; i < 100000; i++)
        buf_append_str(&text, "line\\n");
    buf_append_str(&text, "\"");
    cr_assert(json_parse(&run, text.data, text.len, &e));
    cr_assert_geq(calls, 5);
    buf_destroy(&text);
    buf_destroy(&run);
}

Test(json, text_comes_back_in_one_form)
{
    static const char *const cases[][2] = {
        {" { \"a\" : [ 1 , -2.50 , 1e2 , true , null ] } ", "{\"a\":[1,-2.5,100.0,true,null]}"},
        {"9223372036854775807", NULL}, {"9223372036854775808", NULL},
        {"18446744073709551615", NULL}, {"18446744073709551616", "1.8446744073709552e19"},
        {"-9223372036854775808", NULL}, {"-9223372036854775809", "-9.223372036854776e18"},
        {"-0", "-0.0"}, {"0.1", NULL}, {"1.5e308", NULL}, {"1E+2", "100.0"}, {"1e-7", NULL},
        {"0.00001", NULL}, {"123456789012345680.0", "1.2345678901234568e17"}, {"1e-400", "0.0"},
        {"0.30000000000000004", NULL}, {"5e-324", NULL}, {"1000000000000000.0", NULL},
        {"\"\\u00e9\\ud83d\\ude00\\/\\b\\u0001\\\"\"",
            "\"\xc3\xa9\xf0\x9f\x98\x80/\\b\\u0001\\\"\""},
        {"{\"a\":1,\"b\":2,\"a\":{\"a\":3}}", "{\"a\":{\"a\":3},\"b\":2}"},
        {"{\"a\":1,\"a\":2,\"a\":3}", "{\"a\":3}"}, {"[[],{},[{}]]", NULL}, {"\"\"", NULL}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buf run = parse(cases[i][0]);
        char *said = print_run(&run);
        cr_assert_str_eq(said, cases[i][1] ? cases[i][1] : cases[i][0]);
        free(said);
        buf_destroy(&run);
    }
}

Test(json, what_is_no_json_is_refused_with_its_place)
{
    static const struct {
        const char *text, *what;
        size_t line, column;
    } cases[] = {{"", "EOF while parsing a value", 1, 0}, {"abc", "expected value", 1, 1},
        {"{\"a\":1", "EOF while parsing an object", 1, 6}, {"[1,\n 2,]", "trailing comma", 2, 4},
        {"[1 2]", "expected `,` or `]`", 1, 4}, {"{a:1}", "key must be a string", 1, 2},
        {"{\"a\" 1}", "expected `:`", 1, 6}, {"1 2", "trailing characters", 1, 3},
        {"tru", "EOF while parsing a value", 1, 3}, {"01", "invalid number", 1, 1},
        {"1.", "EOF while parsing a value", 1, 2}, {"-", "EOF while parsing a value", 1, 1},
        {"1e400", "number out of range", 1, 5}, {"\"a", "EOF while parsing a string", 1, 2},
        {"\"\n\"", "control character (\\u0000-\\u001F) found while parsing a string", 1, 2},
        {"\"\\x\"", "invalid escape", 1, 4}, {"\"\\ud800\"", "unexpected end of hex escape", 1, 8},
        {"\"\xff\"", "Couldn't parse as UTF-8 string", 1, 3}, {"[}", "expected value", 1, 2}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buf run = {0};
        struct json_parse e = {0};
        cr_assert(!json_parse(&run, cases[i].text, strlen(cases[i].text), &e), "%s", cases[i].text);
        cr_assert_str_eq(e.what, cases[i].what);
        cr_assert_eq(e.line, cases[i].line, "%s: line %zu", cases[i].text, e.line);
        cr_assert_eq(e.column, cases[i].column, "%s: column %zu", cases[i].text, e.column);
        buf_destroy(&run);
    }
}

Test(json, nesting_ends_where_redisjson_ends_it)
{
    char text[400];
    struct buf run = {0};
    struct json_parse e = {0};
    for (size_t depth = 127; depth <= 128; depth++) {
        memset(text, '[', depth);
        memset(text + depth, ']', depth);
        buf_truncate(&run, 0);
        cr_assert_eq(json_parse(&run, text, 2 * depth, &e), depth == 127);
    }
    cr_assert_str_eq(e.what, "recursion limit exceeded");
    buf_destroy(&run);
}

/* ---- random documents ------------------------------------------------------------------------ */

static void
add_name(struct rand *r, struct buf *text)
{
    size_t n = rand_below(r, 50) ? rand_below(r, 8) : rand_below(r, 3000);
    buf_append(text, "\"", 1);
    for (size_t i = 0; i < n; i++)
        buf_append(text, &"abcd\xc3\xa9"[rand_below(r, 5) == 4 ? 4 : rand_below(r, 4)], 1),
            (void)(text->data[text->len - 1] == '\xc3' ? buf_append(text, "\xa9", 1) : (void)0);
    buf_append(text, "\"", 1);
}

/* In the form in which it is printed. Names of one object differ by their number. */
static void
add_value(struct rand *r, struct buf *text, unsigned depth)
{
    static const char *const scalars[] = {"null", "true", "false", "0", "-1", "300", "70000", "1.5",
        "-5000000000", "0.1", "1e-9", "18446744073709551615"};
    uint64_t kind = rand_below(r, depth < 6 ? 5 : 3);
    if (kind < 2) {
        buf_append_str(text, scalars[rand_below(r, sizeof scalars / sizeof *scalars)]);
    } else if (kind == 2) {
        add_name(r, text);
    } else {
        size_t n = rand_below(r, 8) ? rand_below(r, 6) : rand_below(r, 200 >> depth);
        buf_append_str(text, kind == 3 ? "[" : "{");
        for (size_t i = 0; i < n; i++) {
            buf_append(text, ",", i > 0);
            if (kind == 4)
                buf_printf(text, rand_below(r, 200) ? "\"k%zu\":" : "\"k%01500zu\":", i);
            add_value(r, text, depth + 1);
        }
        buf_append_str(text, kind == 3 ? "]" : "}");
    }
}

/* A document whose pieces have a few tokens each. */
struct torn {
    struct json_doc doc;
    struct json_piece piece[PIECES_MAX];
    uint32_t pieces;
};

static void
find_piece(struct json_doc *d, uint32_t token, struct json_piece *piece)
{
    const struct torn *t = (const struct torn *)d;
    uint32_t low = 0, high = t->pieces;
    while (high - low > 1) {
        uint32_t mid = (low + high) / 2;
        *(t->piece[mid].first <= token ? &low : &high) = mid;
    }
    *piece = t->piece[low];
}

static void
tear(struct torn *t, struct rand *r, const struct buf *run)
{
    uint32_t depth = 0, first = 0;
    size_t at = 0;
    t->pieces = 0;
    while (at < run->len) {
        struct json_piece *p = &t->piece[t->pieces++];
        cr_assert(t->pieces < PIECES_MAX);
        *p = (struct json_piece){
            .bytes = (const uint8_t *)run->data + at, .first = first, .depth = depth};
        uint32_t n = 1 + (uint32_t)rand_below(r, 12);
        for (; p->count < n && at < run->len; p->count++)
            at += json_token_size((const uint8_t *)run->data + at);
        depth = json_piece_measure(p, NULL);
        first += p->count;
    }
    cr_assert_eq(depth, 0);
    t->doc = (struct json_doc){.tokens = first, .find = find_piece};
}

static bool
read_path(struct json_path *path, const char *text, size_t n)
{
    struct json_path_error error;
    struct json_work work;
    json_work_begin(&work, NULL, NULL);
    bool ok = json_path_read(path, text, n, &work, &error);
    cr_assert(ok || (error.at <= n && error.why[0]));
    return ok;
}

/* All that a path finds, as text. */
static char *
find_all(const char *text, struct json_doc *doc)
{
    static struct json_path path;
    static struct json_matches m;
    struct buf out = {0};
    struct json_work work;
    struct json_print p = {.out = &out};
    json_work_begin(&work, NULL, NULL);
    cr_assert(read_path(&path, text, strlen(text)), "%s", text);
    cr_assert(json_match(&m, &path, doc, &work), "%s", text);
    struct json_at match;
    json_at_root(&match, doc);
    for (uint32_t i = 0; i < m.n; i++) {
        /* In a document of one piece, going to each match from the root takes quadratic time. */
        if (doc->find == find_piece)
            json_at_root(&match, doc);
        json_match_go(json_match_at(&m, i), &match);
        struct json_at at = m.root;
        json_match_jump(json_match_at(&m, i), &at);
        cr_assert_eq(json_at_token(&at), json_at_token(&match));
        json_print_value(&p, &at);
    }
    buf_append(&out, "", 1);
    return out.data;
}

Test(json, random_documents_come_back_and_pieces_change_nothing)
{
    static const char *const paths[] = {"$", "$..*", "$[*]", "$[2]", "$[-1]", "$[1:9:2]", "$.k1",
        "$.k3[*].k0", "$..k1", "$..[0]", "$[?(@.k1==1.5)]", "$..[?(@.k0 || @[0])]", "$[3,'k2']",
        "$[::-2]", "$[?(@ == $[1])]", "$[?(@[*] >= $.k2)]", "$[?count(@..*) > length(@)]"};
    static struct torn torn;
    struct rand r = {{11, 4}};
    for (int i = 0; i < DOCUMENTS; i++) {
        struct buf text = {0};
        struct json_doc whole;
        add_value(&r, &text, 0);
        buf_append(&text, "", 1);
        struct buf run = parse(text.data);
        char *said = print_run(&run);
        cr_assert_str_eq(said, text.data);
        json_doc_whole(&whole, (const uint8_t *)run.data);
        tear(&torn, &r, &run);
        cr_assert_eq(torn.doc.tokens, whole.tokens);
        for (size_t p = 0; p < sizeof paths / sizeof *paths; p++) {
            char *one = find_all(paths[p], &whole), *other = find_all(paths[p], &torn.doc);
            cr_assert_str_eq(one, other, "%s", paths[p]);
            free(one);
            free(other);
        }
        free(said);
        buf_destroy(&text);
        buf_destroy(&run);
    }
}

/* A text with a few bytes changed is read or refused, and never more than that. */
Test(json, damaged_text_harms_nothing)
{
    struct rand r = {{5, 9}};
    for (int i = 0; i < 20 * DOCUMENTS; i++) {
        struct buf text = {0}, run = {0};
        struct json_parse e = {0};
        add_value(&r, &text, 2);
        for (uint64_t k = rand_below(&r, 4); k-- > 0;)
            text.data[rand_below(&r, text.len)] = (char)rand_next(&r);
        size_t n = rand_below(&r, 3) ? text.len : rand_below(&r, text.len);
        if (json_parse(&run, text.data, n, &e))
            free(print_run(&run));
        else
            cr_assert(e.what && e.line > 0);
        buf_destroy(&text);
        buf_destroy(&run);
    }
}

/* ---- paths ----------------------------------------------------------------------------------- */

static const char store[] =
    "{\"store\":{\"book\":[{\"title\":\"Sword\",\"price\":13,\"tags\":[\"a\",\"b\"]},"
    "{\"title\":\"Moby\",\"price\":8.5},{\"title\":\"Rings\",\"price\":22.0,\"isbn\":\"0-395\"}],"
    "\"bike\":{\"price\":20,\"a b\":1}},\"limit\":13,\"re\":\"^M\"}";

Test(json, paths_lead_where_they_should)
{
    static const char *const cases[][2] = {{"$.store.book[0].title", "\"Sword\""},
        {"$['store'][\"bike\"]['a b']", "1"}, {"$..price", "13,8.5,22.0,20"},
        {"$.store.book[*].price", "13,8.5,22.0"}, {"$.store.book[-1].isbn", "\"0-395\""},
        {"$.store.book[0,2].price", "13,22.0"}, {"$.store.book[:2].price", "13,8.5"},
        {"$.store.book[-2:].price", "8.5,22.0"}, {"$.store.book[::2].price", "13,22.0"},
        {"$.store.book[5].price", ""}, {"$.store.book[?(@.price < 10)].title", "\"Moby\""},
        {"$.store.book[?(@.price == $.limit)].title", "\"Sword\""},
        {"$.store.book[?(@.price==22 && @.isbn)].title", "\"Rings\""},
        {"$.store.book[?(!@.isbn && (@.price>10 || @.title=='Moby'))].title", "\"Sword\",\"Moby\""},
        {"$.store.book[?(@.title =~ $.re)].price", "8.5"},
        {"$.store.book[?(@.title =~ '(?i)s')].price", "13,22.0"},
        {"$.store.book[?(@.isbn != '1')].price", "13,8.5,22.0"},
        {"$.store.book[?(@.title>'N')].price", "13,22.0"}, {"$.store.*.price", "20"},
        {"$..book[?(@.tags[1]=='b')].price", "13"},
        {"$..book[?(@.tags == [\"a\", \"b\"])].price", "13"},
        {"$..book[?([\"a\"] != @.tags)].price", "13,8.5,22.0"},
        {"$..book[?(@.tags > [])].price", ""},
        {"$.store[?(@ == {\"a b\": 1, \"price\": 20.0})].price", "20"},
        {"$.store[?(@ == {\"]\\\"}\": [{}]} || @.price)].price", "20"},
        {"$..['limit','re']", "13,\"^M\""}, {"$.store[?(@.price==20)].price", "20"},
        {".store.bike.price", "20"}, {"store.bike.price", "20"}, {"limit", "13"},
        {"[\"limit\"]", "13"}};
    struct buf run = parse(store);
    struct json_doc doc;
    json_doc_whole(&doc, (const uint8_t *)run.data);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *said = find_all(cases[i][0], &doc);
        cr_assert_str_eq(said, cases[i][1], "%s: %s", cases[i][0], said);
        free(said);
    }
    buf_destroy(&run);
}

Test(json, what_is_no_path_is_refused)
{
    static const char *const cases[] = {"", " ", "$.", "$..", "$[", "$[]", "$[a]", "$['a'", "$.a[1",
        "$[?(@.a==)]", "$[?(@.a", "$.a b", "a + 1", "$[1:2:0]", "$x[", ".a..", "$[?()]",
        "$[99999999999999999999]", "$[?(@=='a\\')]", "$['\\d']", "$['\\u12']", "$['\\ud800']",
        "$[?(@=~'\\d')]", "$[?(@=~'\\bx')]", "$[?(@=~'(')]", "$[?match(@,'[')]", "$[?(1)]",
        "$[?('a')]", "$[?length(@)]", "$[?length(@.*)>1]", "$[?count(1)>1]",
        "$[?match(@,'a')==true]", "$[?match(@)]", "$[?search(@.*,'a')]", "$[?max(@)>1]",
        "$.a.length()", "$.a~", "$[?(@ in [1])]", "$[?(@.a + 1 > 2)]"};
    struct json_path path = {0};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        cr_assert(!read_path(&path, cases[i], strlen(cases[i])), "%s", cases[i]);
    char deep[10000];
    memset(deep, '(', sizeof deep);
    deep[0] = '$';
    deep[1] = '[';
    deep[2] = '?';
    cr_assert(!read_path(&path, deep, sizeof deep));
    json_path_free(&path);
}

/* So many conditions, joined by a word, are found true; with one more it is no path. */
static void
check_conditions(const char *word, unsigned most)
{
    struct buf text = {0}, run = parse("[7]");
    struct json_path path = {0};
    struct json_doc doc;
    json_doc_whole(&doc, (const uint8_t *)run.data);
    buf_append_str(&text, "$[?(@==7");
    for (unsigned i = 1; i < most; i++) {
        buf_append_str(&text, word);
        buf_append_str(&text, "@==7");
    }
    buf_append_str(&text, ")]");
    buf_append(&text, "", 1);
    char *found = find_all(text.data, &doc);
    cr_assert_str_eq(found, "7");
    free(found);
    buf_truncate(&text, text.len - 3);
    buf_append_str(&text, word);
    buf_append_str(&text, "@==7)]");
    cr_assert(!read_path(&path, text.data, text.len));
    json_path_free(&path);
    buf_destroy(&text);
    buf_destroy(&run);
}

/* A name that is no UTF-8 would make a document whose text nobody reads. */
Test(json, a_path_is_utf_8)
{
    static const char *const bad[] = {
        "$.\xff", "\xff", "$['\xed\xa0\x80']", "$.a.\xc0\x80", "$.caf\xc3", "$[?(@=='\xfe')]"};
    struct json_path path = {0};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        cr_assert(!read_path(&path, bad[i], strlen(bad[i])), "%zu", i);
    cr_assert(read_path(&path, "$.caf\xc3\xa9", 7));
    json_path_free(&path);
}

/* They are evaluated by recursion, whose depth a client must not choose. */
Test(json, conditions_of_a_path_are_bounded)
{
    check_conditions("&&", 1024);
    check_conditions("||", 1024);
}

/* Each row: a document, a path, and the values that it finds. */
static void
check_rows(const char *const (*rows)[3], size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct buf run = parse(rows[i][0]);
        struct json_doc doc;
        json_doc_whole(&doc, (const uint8_t *)run.data);
        char *said = find_all(rows[i][1], &doc);
        cr_assert_str_eq(said, rows[i][2], "%s: %s", rows[i][1], said);
        free(said);
        buf_destroy(&run);
    }
}

Test(json, comparisons_of_missing_several_and_unordered_values)
{
    static const char *const rows[][3] = {{"[{},{\"a\":1},2]", "$[?(@.a!=1)]", "{},2"},
        {"[{},{\"a\":1}]", "$[?(@.a==@.b)]", "{}"}, {"[{},{\"a\":1}]", "$[?(@.a<=@.b)]", "{}"},
        {"[{},{\"a\":1}]", "$[?(@.a<@.b || @.a==null)]", ""},
        {"[[1,2],[2],[],[3]]", "$[?(@[*]==2)]", "[1,2],[2]"},
        {"[[1,2],[2],[],[3]]", "$[?(@[*]!=2)]", "[],[3]"},
        {"[[1,2],[2],[],[3]]", "$[?(@[*]>$[0][*])]", "[1,2],[2],[3]"},
        {"[[\"x\",\"ab\"],[1]]", "$[?(@.*=~'b')][0]", "\"x\""},
        {"[true,false,null,1]", "$[?(@>=true)]", "true"},
        {"[true,null,1]", "$[?(@<=null)]", "null"}, {"[true,false,null]", "$[?(@<true)]", "false"},
        {"[[1],[2]]", "$[?(@<=[1])]", "[1]"},
        {"[18446744073709551615,18446744073709551614]", "$[?(@<$[0])]", "18446744073709551614"},
        {"[9223372036854775807]", "$[?(@==9223372036854775808)]", ""},
        {"[{\"a\":1,\"b\":2,\"c\":3}]", "$[?(@=={\"a\":1,\"c\":3,\"b\":2})].a", "1"},
        {"[{\"a\":1,\"b\":2,\"c\":3}]", "$[?(@=={\"a\":1,\"c\":2,\"b\":3})].a", ""},
        {"[1]", "$[?(true)]", "1"}, {"[1]", "$[?(false)]", ""}};
    check_rows(rows, sizeof rows / sizeof *rows);
}

Test(json, escapes_blanks_slices_and_functions)
{
    static const char *const rows[][3] = {{"{\"caf\\u00e9\":1}", "$[\"caf\\u00E9\"]", "1"},
        {"{\"\\ud83d\\ude00/'\\n\":1}", "$['\\ud83d\\ude00\\/\\'\\n']", "1"},
        {"{\"a\":{\"b\":5}}", "$ .a\n\t[ 'b' ]", "5"},
        {"{\"a\":{\"b\":5}}", "$[?@ .b > 1] .b", "5"}, {"{\"a~`b\":5}", "$.a~`b", "5"},
        {"[0,1,2,3,4]", "$[::-2]", "4,2,0"}, {"[0,1,2,3,4]", "$[3:0:-1,0]", "3,2,1,0"},
        {"[0,1,2]", "$[9:-9:-9223372036854775808]", "2"},
        {"[0,1,2]", "$[1::9223372036854775807]", "1"}, {"[0,1]", "$[1::,0]", "1,0"},
        {"[\"\\u00e9\\u00e9\",[1,2],{\"a\":1},2]", "$[?length(@)==2]",
            "\"\xc3\xa9\xc3\xa9\",[1,2]"},
        {"[[1,[2]],[1,2]]", "$[?count(@..*)==3]", "[1,[2]]"},
        {"[[4],[4,4]]", "$[?value(@.*)==4]", "[4]"},
        {"[\"ab\",\"abc\",\"a\\r\",1]", "$[?match(@,'a|a.')]", "\"ab\""},
        {"[\"xab\",\"a\\r\",1]", "$[?search(@,'a.')]", "\"xab\""},
        {"[\"(\",\"a\"]", "$[?match(@,@)]", "\"a\""},
        {"[\"a.c\",\"abc\"]", "$[?(@=~'^a\\\\.c$')]", "\"a.c\""},
        {"[\"M\\u00fcller\",\"a b\"]", "$[?(@=~'\\\\W')]", "\"a b\""},
        {"[\"ab\\n\",\"ab\"]", "$[?(@=~'b$')]", "\"ab\""}, {"[\"\"]", "$[?(@=~'')]", "\"\""},
        {"[\"aa\",\"ab\"]", "$[?(@=~'(.)\\\\1')]", "\"aa\""}};
    check_rows(rows, sizeof rows / sizeof *rows);
}

/* ---- work ------------------------------------------------------------------------------------ */

static bool
count_report(void *arg, uint64_t steps)
{
    cr_assert_gt(steps, 0);
    ++*(unsigned *)arg;
    return true;
}

/* Returns the steps that the pattern takes on a text of n times `word`, in which it has no match. */
static uint64_t
regex_steps(const char *pattern, const char *word, unsigned n)
{
    struct json_regex regex = {0};
    struct json_work work;
    struct buf text = {0};
    while (n-- > 0)
        buf_append_str(&text, word);
    json_work_begin(&work, NULL, NULL);
    cr_assert_eq(json_regex_compile(&regex, JSON_REGEX_OPERATOR, pattern, strlen(pattern), &work),
        JSON_REGEX_READY);
    cr_assert(!json_regex_matches(&regex, text.data, text.len, &work) && !work.stop, "%s", pattern);
    json_regex_free(&regex);
    buf_destroy(&text);
    return work.done;
}

Test(json, regular_expressions_take_linear_time)
{
    static const char *const rows[][2] = {{"[a-z]+[0-9]", "acgt"}, {"([a-z]+ )+[0-9]", "word "},
        {".*order.*paid.*[0-9]", "order paid "}, {"^(a+)+[bc]", "a"},
        {"(?i)(\\w{2,}\\s*)*\\d", "ab c"}, {"(a|aa)*\\p{Lu}", "a"},
        {"(?<x>\\x61*)*[[:digit:]]", "a"}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        cr_assert_lt(regex_steps(rows[i][0], rows[i][1], 5000),
            11 * regex_steps(rows[i][0], rows[i][1], 500), "%s", rows[i][0]);
}

static void
add_pattern(struct rand *r, struct buf *to, unsigned depth)
{
    static const char *const atoms[] = {"a", "b", "B", ".", "[^a]", "[]a]", "\\w", "\\s", "\\+",
        "\xc3\xa9", "\\x62", "\\x{e9}", "\\pL", "\\P{Ll}", "[[:upper:]+]", "}"};
    static const char *const others[] = {"^", "$", "\\b", "\\B", "|", "|", "(?i)", "(?s)", "(?m)"};
    static const char *const heads[] = {"(", "(?:", "(?i:"};
    static const char *const repeats[] = {"", "", "", "*", "+", "?", "+?", "{2}", "{1,}", "{0,2}?"};
#define ANY(words) words[rand_below(r, sizeof words / sizeof *words)]
    for (uint64_t n = 1 + rand_below(r, 3); n > 0; n--) {
        uint64_t kind = rand_below(r, depth < 2 ? 6 : 5);
        buf_append_str(to, kind == 0 ? ANY(others) : kind == 5 ? ANY(heads) : ANY(atoms));
        if (kind == 5) {
            add_pattern(r, to, depth + 1);
            buf_append_str(to, ")");
        }
        buf_append_str(to, kind == 0 ? "" : ANY(repeats));
    }
}

/* A match takes the automaton if backtracking seems to cost much, so the test makes it seem so. */
Test(json, both_matchers_of_regular_expressions_agree)
{
    static const char *const letters[] = {"a", "a", "b", "B", " ", "\n", "+", "\xc3\xa9"};
    struct rand rand = {{3, 8}}, *r = &rand;
    unsigned automatons = 0;
    for (int i = 0; i < 10 * DOCUMENTS; i++) {
        struct json_regex one = {0}, other = {0};
        struct json_work work;
        struct buf pattern = {0}, text = {0};
        enum json_regex_use use = (enum json_regex_use)rand_below(r, 3);
        add_pattern(r, &pattern, 0);
        json_work_begin(&work, NULL, NULL);
        json_regex_compile(&one, use, pattern.data, pattern.len, &work);
        json_regex_compile(&other, use, pattern.data, pattern.len, &work);
        cr_assert(one.regular, "%.*s", (int)pattern.len, pattern.data);
        one.regular = false;
        other.item_steps = 100000;
        for (int k = 0; k < 8; k++) {
            buf_append_str(&text, ANY(letters));
            cr_assert_eq(json_regex_matches(&one, text.data, text.len, &work),
                json_regex_matches(&other, text.data, text.len, &work), "%d %.*s in '%.*s'", use,
                (int)pattern.len, pattern.data, (int)text.len, text.data);
        }
        cr_assert(!work.stop);
        automatons += other.automaton != NULL;
        json_regex_free(&one);
        json_regex_free(&other);
        buf_destroy(&pattern);
        buf_destroy(&text);
    }
    cr_assert_gt(automatons, 5 * DOCUMENTS);
}

static enum json_stop
run_briefly(const char *text, struct json_doc *doc, unsigned *reports)
{
    struct json_path path = {0};
    struct json_matches m = {0};
    struct json_work work;
    json_work_begin(&work, count_report, reports);
    work.limit /= 16;
    cr_assert(read_path(&path, text, strlen(text)));
    bool done = json_match(&m, &path, doc, &work);
    cr_assert_eq(done, !work.stop);
    json_match_free(&m);
    json_path_free(&path);
    return work.stop;
}

/* Paths that nest `..` over a deep document end soon, with an error. */
Test(json, paths_that_lead_everywhere_are_given_up)
{
    struct buf text = {0};
    struct json_doc doc;
    for (int i = 0; i < 100; i++)
        buf_append(&text, "[", 1);
    for (int i = 0; i < 20000; i++)
        buf_append_str(&text, "1,");
    buf_append(&text, "1", 1);
    for (int i = 0; i < 100; i++)
        buf_append(&text, "]", 1);
    buf_append(&text, "", 1);
    struct buf run = parse(text.data);
    json_doc_whole(&doc, (const uint8_t *)run.data);
    unsigned reports = 0;
    cr_assert_eq(run_briefly("$..*..*..*", &doc, &reports), JSON_STOP_STEPS);
    cr_assert_gt(reports, 10);
    reports = 0;
    cr_assert_eq(
        run_briefly("$[?('aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab' =~ '^(a+)+\\\\1$')]", &doc, &reports),
        JSON_STOP_REGEX);
    cr_assert_gt(reports, 10);
    cr_assert_eq(run_briefly("$..x..x..x", &doc, &reports), JSON_STOP_NONE);
    buf_destroy(&text);
    buf_destroy(&run);
}

/* ---- pieces of a text ------------------------------------------------------------------------ */

static bool
is_json(const char *text, size_t n)
{
    struct buf run = {0};
    const bool ok = json_parse(&run, text, n, &(struct json_parse){0});
    buf_destroy(&run);
    return ok;
}

static bool
list_piece(void *list, unsigned depth, const char *text, size_t n)
{
    buf_printf(list, "%u%.*s ", depth, (int)n, text);
    return is_json(text, n);
}

Test(json, pieces_part_no_character)
{
    static const char text[] = "{\"a\":1,\"b\":[2,\"\xc3\xa9\\ud83d\\ude00\\\"\"],\"c\":3}";
    struct buf list = {0};
    cr_assert(json_split(text, strlen(text), 1, list_piece, &list));
    buf_append(&list, "", 1);
    cr_assert_str_eq(list.data,
        "0{} 1{\"a\":1} 1{\"b\":[]} 2[2] 2[\"\"] 3\"\xc3\xa9\" 3\"\\ud83d\\ude00\" 3\"\\\"\" "
        "1{\"c\":3} ");
    buf_destroy(&list);
}

/* Each byte is replaced by each one with a meaning, or ends the text. */
Test(json, a_text_is_json_exactly_if_its_pieces_are)
{
    static const char sound[] = "[ {\"a\" : [1,2 ,[]],\"]\":{}},\"x\\u0041\\\\\",null] ";
    static const char bytes[] = "[]{},:\"\\ 1";
    for (size_t at = 1; at < strlen(sound); at++)
        for (size_t i = 0; i < sizeof bytes; i++)
            for (size_t limit = 1; limit < sizeof sound; limit *= 3) {
                char text[sizeof sound];
                struct buf list = {0};
                memcpy(text, sound, sizeof text);
                text[at] = bytes[i];
                cr_assert_eq(json_split(text, strlen(text), limit, list_piece, &list),
                    is_json(text, strlen(text)), "%s, limit %zu", text, limit);
                buf_destroy(&list);
            }
}
