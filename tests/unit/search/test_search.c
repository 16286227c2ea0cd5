/* test_search.c - schemas, documents and queries by example. The replies are those of RediSearch
 * 8.0, but where the manual says otherwise. test_search_random.c has many more of few kinds. */
#include <stdio.h>

#include "lib/base/rand.h"
#include "search/base/ft_words.h"
#include "tests/unit/search/examples.h"

TestSuite(search, .fini = close_store);

/* Of `count` times the middle, which gets its number; the caller frees it. */
static char *
repeated(const char *front, const char *middle, unsigned count, const char *back)
{
    struct buf text = {0};
    buf_append_str(&text, front);
    for (unsigned i = 0; i < count; i++)
        buf_printf(&text, middle, i);
    buf_append(&text, back, strlen(back) + 1);
    return text.data;
}

static void
refused(const char *schema, const char *error)
{
    cr_assert(!store_open(schema), "%.200s", schema);
    expect_reply(schema, store_error(), error);
}

Test(search, wrong_schemas_are_refused)
{
    refused("SCHEMA t WORDS", "Invalid field type for field `t`");
    refused("SCHEMA t", "Field `t` does not have a type");
    refused("SCHEMA", "Fields arguments are missing");
    refused("SCHEMA t TEXT t TAG", "Duplicate field in schema - t");
    refused("ON LIST SCHEMA t TEXT", "Invalid rule type: LIST");
    refused("PREFIX 1 a: NOHL NOFREQS", "No schema found");
    refused("PREFIX 9 a: SCHEMA t TEXT", "Bad arguments for PREFIX: Expected an argument...");
    refused("SCHEMA t TAG SEPARATOR ab", "Tag separator must be a single character...");
    refused("LANGUAGE klingon SCHEMA t TEXT", "Invalid language...");
    refused("SCORE 2 SCHEMA t TEXT", "Invalid score");
    refused("SCHEMA t TEXT WEIGHT heavy", "Bad arguments for weight: Could not convert...");
    refused("ON JSON SCHEMA $[ AS t TEXT", "Invalid JSONPath '$[' in attribute 't'");
    refused("FILTER @a+ SCHEMA t TEXT", "Syntax error...");
    refused("SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 2", "Missing mandatory parameter...");
    refused("SCHEMA v VECTOR FLAT 6 TYPE INT8 DIM 32769 DISTANCE_METRIC IP", "DIM is limited...");
    refused("SCHEMA g GEOSHAPE ROUND", "Field `ROUND` does not have a type");
    refused("SCHEMA t TEXT PHONETIC dm:xx", "PHONETIC requires an argument...");
    refused("TEMPORARY 5 SCHEMA t TEXT", "TEMPORARY is not supported...");
    refused("bad\\x0d\\x0aword SCHEMA t TEXT", "Unknown argument `bad  word`");
    char *texts = repeated("SCHEMA", " f%u TEXT", 129, ""),
         *tags = repeated("SCHEMA", " f%u TAG", 1025, "");
    refused(texts, "Schema is limited to 128 TEXT fields");
    refused(tags, "Schema is limited to 1024 fields");
    free(texts);
    free(tags);
}

Test(search, older_segments_lack_a_new_field)
{
    GIVEN("SCHEMA t TEXT", "a t pear n 1", "b t pear n 2");
    cr_expect(!store_alter(store, "SCHEMA ADD n NUMERIC t TAG"));
    cr_expect(store_alter(store, "SCHEMA ADD n NUMERIC"), "%s", store_error());
    store_put(store, "b t pear n 2", 0);
    KEYS("`@n:[0 9]`", "1 b");
    store_merge(store, 2);
    KEYS("pear SORTBY n", "2 b a");
}

Test(search, a_value_that_does_not_fit_keeps_the_key_out)
{
    GIVEN("SCHEMA n NUMERIC at GEO v " PLANE("L2"), "a n many", "b n nan", "c n ``", "d at 12,99",
        "e v " ONE, "f v " ONE "\\x00\\x00\\x80\\x7f", "g n -inf", "h other 1");
    KEYS("*", "2 g h");
    const char *on_json = "ON JSON SCHEMA $.n AS n NUMERIC $.g AS g TAG $.v AS v " PLANE("L2");
    GIVEN(on_json, "a {\"n\":\"5\"}", "b {\"g\":5}", "c {\"g\":{}}", "d {\"v\":[1]}",
        "e {\"v\":[1,1e99]}", "f {\"v\":[1,[2]]}", "g {\"n\":null,\"g\":true,\"v\":null}");
    KEYS("*", "1 g");
    KEYS("@g:{true}", "1 g");
}

Test(search, rules_of_the_index)
{
    GIVEN("FILTER `@n > 1 && startswith(@__key, 'k')` SCORE_FIELD s SCHEMA n NUMERIC", "k1 n 1",
        "k2 n 2 s 0.5", "k3 n 3", "x n 3", "k4 other 1");
    KEYS("* WITHSCORES SCORER DOCSCORE", "2 k3 1 k2 0.5");
    GIVEN("FILTER @a<@b SCHEMA a NUMERIC b NUMERIC", "k a 9 b 10", "l a 10 b 9");
    KEYS("*", "1 k");
    GIVEN("LANGUAGE german LANGUAGE_FIELD in SCHEMA t TEXT", "a t Kirschen",
        "b t manzanas in spanish");
    KEYS("Kirsche", "1 a");
    KEYS("manzana LANGUAGE spanish", "1 b");
}

Test(search, words)
{
    GIVEN("SCHEMA t TEXT g TAG", "a t rye\\-bread", "b t rye-bread", "c t `rye flour`",
        "d t `\xc3\x84PFEL \xff\\x00z` g \xc3\x89T\xc3\x89", "e t plum\\x0d\\x0ajam");
    KEYS("rye\\-bread", "1 a");
    KEYS("bread", "1 b");
    KEYS("rye-bread DIALECT 2", "1 c");
    KEYS("`\xc3\xa4pfel \xff\\x00Z @g:{\xc3\xa9t\xc3\xa9}` DIALECT 2", "1 d");
    KEYS("apfel", "0");
    KEYS("`the jam`", "1 e");
    KEYS("the", "0");
    KEYS("``", "0");
    GIVEN("STOPWORDS 1 Pear SCHEMA t TEXT", "k t `to be pear`");
    KEYS("`\"to be\"`", "1 k");
    KEYS("pear", "0");
}

/* Indexing has a faster way for words of plain ASCII. */
Test(search, both_ways_of_taking_words_agree)
{
    static const char pieces[] = "aZ09_ ,\\@[`{\xc3\x84\xff\x01";
    static char text[2 * FT_WORD_MAX], fast[FT_WORD_MAX], slow[FT_WORD_MAX];
    struct rand dice = {.s = {1, 2}};
    struct ft_work work;
    ft_work_begin(&work, NULL, NULL);
    for (size_t round = 0; round < 2000; round++) {
        const size_t plain = round < 10 ? FT_WORD_MAX - 5 + round : 0, end = plain + round % 9;
        struct ft_text other = {text, end}, written;
        struct ft_words words = {.rest = other, .work = &work};
        size_t len;
        for (size_t i = 0; i < end; i++)
            text[i] = pieces[rand_below(&dice, i < plain ? 4 : sizeof pieces)];
        while (ft_word_next(&other, &written)) {
            cr_assert(ft_words_take(&words, fast, &len) && words.rest.len == other.len);
            cr_assert(len == ft_word_normalize(written, 0, slow) && memcmp(fast, slow, len) == 0);
        }
        cr_assert(!ft_words_take(&words, fast, &len));
    }
    ft_work_end(&work);
}

Test(search, stems_and_synonyms)
{
    GIVEN("SCHEMA t TEXT name TEXT NOSTEM", "a t baking", "b t bakes", "c name baking", "d t bake",
        "e t couch");
    KEYS("@t:baked", "3 d a b");
    KEYS("baking VERBATIM", "2 a c");
    KEYS("@name:bakes", "0");
    cr_assert(
        store_add_synonyms(store, "g1 Sofa couch") && store_add_synonyms(store, "g2 sofa bake"));
    KEYS("sofa", "2 d e");
    KEYS("couch", "1 e");
    KEYS("sofa VERBATIM", "0");
    KEYS("bake EXPANDER SYNONYM", "1 d");
}

Test(search, the_dialects_bind_differently)
{
    GIVEN("SCHEMA t TEXT u TEXT g TAG n NUMERIC", "a t `red jam` n 1 g x", "b t `red tea` n 2 g y",
        "c t `mint tea` n 3", "d t red u tea n 4");
    KEYS("`@t:red tea` SORTBY n", "1 b");
    KEYS("`@t:red tea` SORTBY n DIALECT 2", "2 b d");
    KEYS("`@t|u:(red tea)` SORTBY n DIALECT 2", "2 b d");
    KEYS("`-red tea` SORTBY n", "2 a c");
    KEYS("`-red tea` SORTBY n DIALECT 2", "1 c");
    KEYS("`red jam | mint` SORTBY n", "2 a c");
    KEYS("`@g:{x} @n:[1 1] | @n:[3 3]` SORTBY n", "1 a");
    KEYS("`@g:{x} @n:[1 1] | @n:[3 3]` SORTBY n DIALECT 2", "2 a c");
    KEYS("`( ( (@g:{x}) | (-@g:{x|y}) ) (@n:[-inf 3]) )` SORTBY n", "2 a c");
    KEYS("@t:(@g:{x})", "1 a");
    KEYS("@t:(@g:{x}) DIALECT 2", "-Syntax error at offset 4 near g");
    KEYS("@none:{x}", "0");
    KEYS("`red @none:{x}` DIALECT 2", "-Unknown field at offset 4 near none");
    KEYS("@n:{x} DIALECT 2", "-Expected a TAG field at offset 0 near n");
}

Test(search, phrases_and_patterns)
{
    GIVEN("SCHEMA t TEXT", "a t `salt black pepper`", "b t `pepper, salt`",
        "c t `salt one two three pepper`", "d t `salts of pepper`", "e t rhub\xc3\xa4rb");
    KEYS("`\"pepper salt\"`", "1 b");
    KEYS("`\"salts pepper\"`", "1 d");
    KEYS("`\"salt salt\"`", "0");
    KEYS("`\"salts of pepper\"`", "-Syntax error at offset 7 near of");
    KEYS("`\"salts of pepper\"` DIALECT 2", "1 d");
    KEYS("`salt pepper` SLOP 0 SORTBY t", "2 b d");
    KEYS("`salt pepper` SLOP 1 INORDER SORTBY t", "2 a d");
    KEYS("`(salt pepper)=>{$slop:3; $inorder:true}` SORTBY t DIALECT 2", "3 a c d");
    KEYS("`bl* | *ree | *alts*` SORTBY t DIALECT 2", "3 a c d");
    KEYS("b*", "0");
    KEYS("w'r*b?rb' DIALECT 2", "1 e");
    KEYS("%rhubarb%", "1 e");
    KEYS("%rubarb%", "0");
    KEYS("%%rubarb%%", "1 e");
}

Test(search, tags)
{
    GIVEN("SCHEMA g TAG c TAG SEPARATOR | CASESENSITIVE e TAG INDEXEMPTY INDEXMISSING",
        "a g `ann-b@x.org , New York` c Ab,c|D e ``", "b g 007,-1.5", "c g 7,1e3 e x");
    KEYS("@g:{ann\\-b\\@x\\.org}", "1 a");
    KEYS("@g:{\"ann-b@x.org\"} DIALECT 2", "1 a");
    KEYS("@g:{ann-b@x.org}", "-Syntax error...");
    KEYS("`@g:{ new york | 007 }`", "2 a b");
    KEYS("@g:{-1.5}", "1 b");
    KEYS("@g:{7|1e3}", "1 c");
    KEYS("@g:{ne*}", "1 a");
    KEYS("@c:{d}", "0");
    KEYS("`@c:{D} @c:{Ab\\,c}`", "1 a");
    KEYS("@g:{$g} PARAMS 2 g ann-b@x.org DIALECT 2", "1 a");
    KEYS("@g:{$g} PARAMS 2 g `7} | @g:{007` DIALECT 2", "0");
    KEYS("@g:{$h} PARAMS 2 g x DIALECT 2", "-No such parameter `h`");
    KEYS("@e:{\"\"} DIALECT 2", "1 a");
    KEYS("@g:{\"\"} DIALECT 2", "-Use `INDEXEMPTY`...");
    KEYS("ismissing(@e) DIALECT 2", "1 b");
    KEYS("ismissing(@g) DIALECT 2",
        "-'ismissing' requires defining the field with 'INDEXMISSING' at offset 10 near g");

    struct ft_work w;
    struct ft_text *tags;
    size_t count;
    store_put(store, "a", 0);
    struct ft_view view = store_view(store);
    ft_work_begin(&w, NULL, NULL);
    cr_assert(ft_view_tags(&view, FT_TEXT("g"), &tags, &count, &w));
    cr_expect(count == 4 && !strcmp(tags[0].bytes, "-1.5") && !strcmp(tags[3].bytes, "7"));
    ft_work_end(&w);
}

/* A segment stores a long tag once, if its term has it as it was written. */
Test(search, long_tags_keep_their_text)
{
    GIVEN("SCHEMA g TAG", "a g 0123456789abcdef-2", "b g 0123456789ABCDEF-3",
        "c g 0123456789abcdef-1,x", "d g 0123456789abcdef-2", "e g ` 0123456789abcdef-4`",
        "f g 0123456789abcdef-0", "g g short");
    for (int round = 0; round < 2; round++) {
        KEYS("* SORTBY g WITHSORTKEYS",
            "7 e $ 0123456789abcdef-4 b $0123456789ABCDEF-3 f $0123456789abcdef-0 "
            "c $0123456789abcdef-1,x a $0123456789abcdef-2 d $0123456789abcdef-2 g $short");
        store_put(store, "first g 0", 0); /* its term moves the numbers of all others */
        store_publish(store);
        store_merge(store, 10);
        store_put(store, "first", 0);
    }
}

/* Postings have short forms for the usual field, frequency and number of positions. */
Test(search, postings_of_every_form)
{
    enum { DOCUMENTS = 300 };
    struct buf line = {0};
    GIVEN("SCHEMA t0 TEXT t1 TEXT WEIGHT 9 t2 TEXT t3 TEXT t4 TEXT t5 TEXT t6 TEXT t7 TEXT t8 TEXT "
          "t9 TEXT");
    for (unsigned n = 0; n < DOCUMENTS; n++, line.len = 0) {
        buf_printf(&line, "k%u t%u `", n, n / 30);
        for (unsigned i = 0; i < n % 3 * 70; i++)
            buf_append_str(&line, "x ");
        buf_printf(&line, "fig jam %s`%c", n % 5 ? "" : "fig", 0);
        store_put(store, line.data, 0);
        if (n % 140 == 0)
            store_publish(store);
    }
    buf_destroy(&line);
    for (int round = 0; round < 2; round++) {
        KEYS("`\"fig jam\"` LIMIT 0 0", "300");
        KEYS("`\"jam fig\"` LIMIT 0 0", "60");
        KEYS("`\"x fig jam fig\"` LIMIT 0 0", "40");
        KEYS("`@t1:\"x fig\"` LIMIT 0 0", "20");
        KEYS("@t6|t7|t9:jam LIMIT 0 0", "90");
        KEYS("fig SCORER DISMAX WITHSCORES LIMIT 5 2", "300 k55 18 k31 9");
        store_merge(store, 10);
    }
}

Test(search, numbers_and_places)
{
    GIVEN("SCHEMA n NUMERIC at GEO", "a n -1.5 at 12.37,51.34", "b n 0 at `11.97 51.48`", "c n 2e3",
        "d at 179.99,0");
    KEYS("`@n:[(-1.5 (2000]`", "1 b");
    KEYS("`@n:[(0, +inf]`", "1 c");
    KEYS("`@n:[5 1]`", "0");
    KEYS("`@n:[-$a $b]` PARAMS 4 a 1.5 b (0 DIALECT 2", "1 a");
    KEYS("`@n:[$a 1]` PARAMS 2 a x DIALECT 2", "-Invalid numeric value (x) for parameter `a`");
    KEYS("@n>=0 DIALECT 2", "2 b c");
    KEYS("`@n < 0` DIALECT 2", "1 a");
    KEYS("@n!=0 DIALECT 2", "3 a c d");
    KEYS("@n:[0] DIALECT 2", "1 b");
    KEYS("* FILTER n (0 +inf", "1 c");
    KEYS("`@at:[12.37 51.34 20 km]`", "1 a");
    KEYS("* GEOFILTER at 12.37 51.34 21 mi", "2 a b");
    KEYS("`@at:[-179.99 0 3 km]`", "1 d");
    KEYS("`@at:[0 0 21000 km]`", "3 a b d");
    KEYS("`@at:[12 51 5 yards]`", "-Invalid GeoFilter unit");
}

Test(search, wrong_queries_and_options)
{
    GIVEN("SCHEMA t TEXT g TAG n NUMERIC", "k t pear");
    KEYS("(pear DIALECT 2", "-Syntax error at offset 5 near pear");
    KEYS("@g:{red", "-Syntax error at offset...");
    KEYS("`*=>[KNN 1 @v $q]`", "-Syntax error at offset 1 near KNN: KNN needs DIALECT 2");
    KEYS("`@n:[1 2 3]` DIALECT 2", "-Syntax error at offset...");
    KEYS("`pear |`", "-Syntax error at offset...");
    KEYS("pear=>{$size:1}", "-Invalid attribute size");
    KEYS("* LIMIT -1 5", "-LIMIT needs two numeric arguments");
    KEYS("* LIMIT 0 1000001", "-LIMIT exceeds maximum of 1000000");
    KEYS("* SORTBY nothing", "-Property `nothing` not loaded nor in schema");
    KEYS("* DIALECT 9", "-DIALECT requires a non negative integer >=1 and <= 4");
    KEYS("* LOUDLY", "-Unknown argument `LOUDLY` at position 1 for <main>");
    KEYS("* SCORER luck", "-No such scorer luck");
    KEYS("* WITHPAYLOADS", "-WITHPAYLOADS is not supported...");
    KEYS("* RETURN 9 t", "-Bad arguments for RETURN...");
}

Test(search, limits_and_interruption)
{
    char *deep = repeated("", "(", 200, "x"), *wide = repeated("x", "|x", 66000, "");
    char *words = repeated("k t `", "w%u ", 66000, "`");
    GIVEN("SCHEMA t TEXT NOSTEM", words);
    SEARCH(deep, "-The query is more than 128 levels deep");
    SEARCH(wide, "-The query has more than 65536 clauses");
    KEYS("w1*", "1 k");
    KEYS("w'w*' DIALECT 2", "-The patterns of the query match more than 65536 terms...");
    store_limit_steps(store, 1);
    KEYS("*99", "-The search was interrupted");
    free(deep);
    free(wide);
    free(words);
}

Test(search, order_and_content)
{
    GIVEN("SCHEMA t TEXT SORTABLE u TEXT n AS number NUMERIC", "a t apple u apple n 10",
        "b t Banana u Banana", "c n 9 note x", "d n 9");
    KEYS("* SORTBY number WITHSORTKEYS", "4 c #9 d #9 a #10 b nil");
    KEYS("* SORTBY number DESC LIMIT 1 2", "4 d c");
    KEYS("* SORTBY t LIMIT 0 2 WITHSORTKEYS", "4 a $apple b $banana");
    KEYS("* SORTBY u LIMIT 0 2", "4 b a");
    KEYS("* LIMIT 50 5", "4");
    KEYS("* INKEYS 3 b none b", "1 b");
    KEYS("apple INFIELDS 1 u", "1 a");
    SEARCH("banana", "1 b [t=Banana u=Banana]");
    SEARCH("apple SORTBY u", "1 a [u=apple t=apple n=10]");
    SEARCH("* INKEYS 1 c RETURN 6 number note AS remark t number", "1 c [number=9 remark=x]");
    SEARCH("apple RETURN 0", "1 a");

    struct ft_work w;
    uint64_t count;
    store_put(store, "a n 1", STORE_NOW_MS - 1);
    store_put(store, "b n 1", STORE_NOW_MS);
    KEYS("*", "3 c d b");
    struct ft_view view = store_view(store);
    ft_work_begin(&w, NULL, NULL);
    cr_expect(ft_view_count(&view, &count, &w) && count == 3);
    ft_work_end(&w);
}

Test(search, scores)
{
    GIVEN("SCHEMA t TEXT", "a t `fig jam`", "b t `fig fig tart cream`", "c t `plum jam`");
    KEYS("fig WITHSCORES", "2 b 0.5666 a 0.5235");
    KEYS("`fig jam` WITHSCORES", "1 a 1.047");
    KEYS("`jam ~plum` DIALECT 2", "2 c a");
    KEYS("fig WITHSCORES SCORER BM25STD.NORM", "2 b 1 a 0.9241");
    KEYS("`fig cream` WITHSCORES SCORER TFIDF", "1 b 1");
    KEYS("fig WITHSCORES SCORER TFIDF.DOCNORM", "2 a 0.5 b 0.5");
    KEYS("fig|tart WITHSCORES SCORER DISMAX", "2 b 2 a 1");
    GIVEN("SCHEMA t TEXT", "a t `baked fig`", "b t `baking fig`", "c t `raw fig`");
    KEYS("baking WITHSCORES", "2 b 1.451 a 0.47");
    GIVEN("SCHEMA title TEXT WEIGHT 5 body TEXT", "a title jam body fig", "b title fig body jam");
    KEYS("`(@body:fig)=>{$weight:10} | @title:fig` WITHSCORES DIALECT 2", "2 a 1.823 b 0.3235");
    GIVEN("SCHEMA t TEXT g TAG n NUMERIC", "long t `one two three` g x n 1", "short t one g x n 2");
    KEYS("* WITHSCORES", "2 short 1.257 long 0.8302");
    KEYS("@g:{x} WITHSCORES", "2 short 0.2292 long 0.1514");
    KEYS("`@n:[1 2]` WITHSCORES", "2 long 0 short 0");
}

Test(search, json)
{
    GIVEN("ON JSON SCHEMA $.n AS n NUMERIC $.g[*] AS g TAG $.t AS t TEXT $.s AS s TAG SEPARATOR ,",
        "a `{\"n\":[9,1,2],\"g\":[\"red,sweet\"],\"t\":[\"very old\",\"oak chest\"],\"ok\":true}`",
        "b {\"n\":[5,null],\"s\":\"red,sweet\",\"q\":\"a\\\"b\"}");
    KEYS("`@n:[1 2]`", "1 a");
    KEYS("`@n:[3 4]`", "0");
    KEYS("* SORTBY n", "2 b a");
    KEYS("@g:{red}", "0");
    KEYS("@s:{red}", "1 b");
    KEYS("`\"old oak\"`", "0");
    KEYS("`old \"oak chest\"`", "1 a");
    SEARCH("oak RETURN 7 g $.ok $.n AS all $.none none", "1 a [g=red,sweet $.ok=1 all=[9,1,2]]");
    SEARCH("@s:{red} RETURN 1 $.q", "1 b [$.q=a\"b]");
    SEARCH("@s:{red} RETURN 1 $.n[*] DIALECT 3", "1 b [$.n[*]=[5,null]]");
    SEARCH("@s:{red}", "1 b [$={\"n\":[5,null],...");
}

Test(search, vectors)
{
    GIVEN("SCHEMA g TAG v " PLANE("L2") " v AS c " PLANE("COSINE") " v AS p " PLANE("IP"),
        "mid g x v " THREE FOUR, "far g x v " FOUR FOUR, "near v " ONE ZERO, "none g x");
    SEARCH(
        "`*=>[KNN 2 @v $q]` RETURN 1 __v_score" ORIGIN, "2 near [__v_score=1] mid [__v_score=25]");
    SEARCH("`@g:{x}=>[KNN 5 @v $q EF_RUNTIME 9 AS d]` SORTBY d DESC RETURN 1 d" ORIGIN,
        "2 far [d=32] mid [d=25]");
    SEARCH("`(@v:[VECTOR_RANGE 25 $q]=>{$YIELD_DISTANCE_AS: d} @g:{x})` RETURN 1 d" ORIGIN,
        "1 mid [d=25]");
    SEARCH("`*=>[KNN 1 @c $q AS d]` RETURN 1 d PARAMS 2 q " FOUR ZERO " DIALECT 2", "1 near [d=0]");
    SEARCH(
        "`*=>[KNN 1 @p $q AS d]` RETURN 1 d PARAMS 2 q " FOUR ZERO " DIALECT 2", "1 far [d=-15]");
    KEYS("`*=>[KNN 0 @v $q]`" ORIGIN, "0");
    KEYS("`*=>[KNN 1 @v $q AS g]`" ORIGIN, "-Property `g` already exists in schema");
    KEYS("`*=>[KNN 1 @v $q]` PARAMS 2 q " ONE " DIALECT 2",
        "-Error parsing vector similarity query: query vector blob size (4)...");
    KEYS("`*=>[KNN 1 @v $q]` PARAMS 2 q " ONE ONE, "-Syntax error...");
    GIVEN("ON JSON SCHEMA $.parts[*] AS v " PLANE("L2"), "a {\"parts\":[[9,9],[1,0]]}",
        "b {\"parts\":[2,0]}");
    SEARCH("`*=>[KNN 2 @v $q AS d]` RETURN 1 d" ORIGIN, "2 a [d=1] b [d=4]");
}

Test(search, each_type_of_element_from_json_and_from_bytes)
{
    static const char *const types[][2] = {{"FLOAT64", "\\x00\\x00\\x00\\x00\\x00\\x00\\x08\\xc0"},
        {"FLOAT16", "\\x00\\xc2"}, {"BFLOAT16", "\\x40\\xc0"}, {"INT8", "\\xfd"},
        {"UINT8", "\\x07"}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        char schema[128], query[160];
        snprintf(schema, sizeof schema,
            "ON JSON SCHEMA $ AS v VECTOR HNSW 6 TYPE %s DIM 1 DISTANCE_METRIC L2", types[i][0]);
        snprintf(query, sizeof query, "`*=>[KNN 1 @v $q AS d]` RETURN 1 d PARAMS 2 q %s DIALECT 2",
            types[i][1]);
        GIVEN(schema, "k [2]");
        SEARCH(query, "1 k [d=25]");
    }
}

Test(search, highlights_and_summaries)
{
    GIVEN("SCHEMA t TEXT u TEXT",
        "k t `Baked figs, with honey` u `one two fig three\\x0a four five six fig`");
    SEARCH("`fig hon* -(baked pie)` HIGHLIGHT FIELDS 1 t TAGS < > RETURN 1 t DIALECT 2",
        "1 k [t=Baked <figs>, with <honey>]");
    SEARCH("@u:fig HIGHLIGHT RETURN 1 t", "1 k [t=Baked figs, with honey]");
    SEARCH("fig SUMMARIZE LEN 3 SEPARATOR | HIGHLIGHT RETURN 1 u",
        "1 k [u=two <b>fig</b> three|six <b>fig</b>|]");
    /* the word with which a text ends is no context */
    SEARCH("baked SUMMARIZE SEPARATOR | RETURN 1 t", "1 k [t=Baked figs, with|]");
    SEARCH("six SUMMARIZE LEN 3 SEPARATOR | RETURN 1 u", "1 k [u=five six |]");
    SEARCH("fig HIGHLIGHT FIELDS 1 none", "-No such property `none`");
}

#define EXPLAIN(line, wanted) expect_reply(line, store_explain(store, line), wanted)

Test(search, explanations)
{
    GIVEN("SCHEMA t TEXT g TAG n NUMERIC v " PLANE("L2"));
    EXPLAIN("`@t:pe* -@g:{x|y}` DIALECT 2",
        "INTERSECT {\n  @t:PREFIX{pe*}\n  NOT{\n    TAG:@g {\n      x\n      y\n    }\n  }\n}\n");
    EXPLAIN("pear", "UNION {\n  pear\n  +pear(expanded)\n}\n");
    EXPLAIN("`~\"ripe figs\"`", "OPTIONAL{\n  EXACT {\n    ripe\n    figs\n  }\n}\n");
    EXPLAIN("`(a1 b1)=>{$slop: 1; $weight: 2}` VERBATIM",
        "INTERSECT {\n  a1\n  b1\n} => { $weight: 2; $slop: 1; $inorder: false; }\n");
    EXPLAIN("`@n:[-1 (0]`", "NUMERIC {-1.000000 <= @n < 0.000000}\n");
    EXPLAIN("(*) DIALECT 2", "<WILDCARD>\n");
    EXPLAIN("`%fig%=>[KNN 2 @v $q AS d]`" ORIGIN,
        "VECTOR {\n  FUZZY{fig}\n} => {K=2 nearest vectors in @v, yields distance as `d`}\n");
    cr_assert(store_add_synonyms(store, "g figs dates"));
    EXPLAIN("figs", "UNION {\n  figs\n  dates(expanded)\n  +fig(expanded)\n  fig(expanded)\n}\n");
}

Test(search, the_dialects_refuse_different_queries)
{
    GIVEN("SCHEMA t TEXT g TAG n NUMERIC", "k t fig g x n 1");
    KEYS("` * `", "1 k");
    KEYS("(*)", "-Syntax error at offset 1...");
    KEYS("`* fig`", "-Syntax error at offset 2...");
    KEYS("`fig | *`", "-Syntax error...");
    KEYS("$p PARAMS 2 p fig", "-Syntax error at offset 0 near p: parameters need DIALECT 2");
    KEYS("@g:{$p} PARAMS 2 p x", "-Syntax error...");
    KEYS("`@n:[0 $p]` PARAMS 2 p 1", "-Syntax error...");
    KEYS("`@g:(@n:[0 1])`", "1 k");
    KEYS("`@g:(@n:[0 1])` DIALECT 2", "-Syntax error...");
    KEYS("@t|g:fig DIALECT 2", "-Expected a TEXT field...");
    KEYS("`(*) $p` PARAMS 2 p fig DIALECT 2", "1 k");
}
