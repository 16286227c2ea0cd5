/* test_aggregate.c - expressions, steps, reducers and FT.HYBRID by example. */
#include <stdio.h>

#include "tests/unit/search/examples.h"

TestSuite(aggregate, .fini = close_store);

static void
computes(const char *expression, const char *value)
{
    char line[1024], wanted[256];
    snprintf(line, sizeof line,
        "* APPLY `%s` AS x GROUPBY 0 REDUCE FIRST_VALUE 1 @x AS x PARAMS 2 p 7", expression);
    snprintf(wanted, sizeof wanted, *value == '!' ? "-%s" : "1 [x=%s]", value + (*value == '!'));
    AGGREGATE(line, wanted);
}

Test(aggregate, operators)
{
    GIVEN("SCHEMA t TEXT n NUMERIC none NUMERIC", "k t Pear n 90000");
    computes("(@n / 7) % 10 + 2 ^ 3", "15.1428571429");
    computes("1 - 2 - 3 * -2", "5");
    computes("2 ^ 3 ^ 2", "512");
    computes("1e3 / 0", "inf");
    computes("$p * '2'", "14");
    computes("1 < 2 == 1 && !(2 <= 1) && 'a' < 'b' && '10' > 9 && @t != 3", "1");
    computes("exists(@none) && @none > 1 || 0", "0");
    computes("case(exists(@n), 'a\\'b', @none)", "a'b");
    computes("NULL", "nil");
    computes("@none + 1", "!Could not find the value for a parameter name...");
    computes("@t + 1", "!Error converting value 'Pear' to number");
    computes("@other + 1", "!Property `other` not loaded nor in pipeline");
    computes("1 +", "!Syntax error at offset 3...");
    computes("(1", "!Syntax error...");
    computes("'open", "!Syntax error...");
    computes("nothing(1)", "!Unknown function name 'nothing'");
    computes("abs(1, 2)", "!Function 'abs' expects 1 arguments, but got 2");
    char deep[400] = {0};
    computes(memset(deep, '-', sizeof deep - 1), "!The expression is more than 128 levels deep");
}

Test(aggregate, functions)
{
    GIVEN("SCHEMA t TEXT n NUMERIC at GEO", "k t Pear n 90000 at 12.37,51.34");
    computes("floor(sqrt(@n + 1)) + abs(-1) + ceil(log2(3)) + log(exp(1))", "304");
    computes("format('%s-%s%%', upper(substr(@t, 0, 2)), strlen(@t))", "PE-4%");
    computes("format('%s')", "!Not enough arguments for format");
    computes("substr(lower(@t), -3, -1)", "ea");
    computes("substr(@t, 1e300, inf)", "");
    computes("contains('aaa', 'aa') + startswith(@t, 'Pe')", "3");
    computes("split(' a, b,,c ')", "(a b c)");
    computes("strlen(1)", "!Invalid type for argument 0 in function 'strlen'...");
    computes("timefmt(day(@n))", "1970-01-02T00:00:00Z");
    computes("timefmt(month(parsetime('2024-02-29 13:14', '%F %R')), '%F %R')", "2024-02-01 00:00");
    computes("timefmt(parsetime('2020-03', '%Y-%m'), '%F')", "2020-03-01");
    computes("timefmt(parsetime('2020-03-05 12:00 +0200', '%F %R %z'), '%R')", "10:00");
    computes("sqrt(-1) < 1 || 1 >= sqrt(-1) || sqrt(-1) == sqrt(-1)", "0");
    computes("sqrt(-1) != 1", "1");
    computes("format('%s %s %s', hour(@n + 61), dayofweek(@n), year(@n))", "90000 5 1970");
    computes("timefmt(1e300)", "nil");
    computes("geodistance(@at, 12.37, 51.34)", "0");
    computes("floor(geodistance(@at, '11.97,51.48') / 1000)", "31");
}

Test(aggregate, rows_have_what_is_loaded)
{
    GIVEN("SCHEMA g TAG s TAG SORTABLE n NUMERIC", "k g Red s Up n 2.50 note fine");
    AGGREGATE("*", "1 []");
    AGGREGATE("* LOAD 7 @__key @g s @note AS remark @none", "1 [__key=k g=Red s=Up remark=fine]");
    AGGREGATE("* LOAD *", "1 [g=Red s=Up n=2.50 note=fine]");
    AGGREGATE("* LOAD * FILTER @note=='fine'", "1 [note=fine g=Red s=Up n=2.50]");
    AGGREGATE("* GROUPBY 1 @s", "1 [s=up]");
    AGGREGATE("* APPLY @n*2 AS n APPLY @n+1", "1 [n=5 @n+1=6]");
    AGGREGATE("* GROUPBY 1 @g LOAD 1 @n", "-LOAD cannot be applied after...");
    AGGREGATE("* GROUPBY 1 @g SORTBY 1 @n", "-Property `n` not loaded nor in schema");
    AGGREGATE(
        "* GROUPBY 1 n", "-Bad arguments for GROUPBY: Unknown property `n`. Did you mean `@n`?");
    AGGREGATE("* GROUPBY 1 @n REDUCE MAGIC 0", "-No such reducer: MAGIC");
    GIVEN("ON JSON SCHEMA $.g AS g TAG", "a {\"g\":\"7\",\"n\":10}", "b {\"n\":9}");
    AGGREGATE("* LOAD 4 @g $.n AS n SORTBY 1 @n", "2 [n=9] [g=7 n=10]");
    AGGREGATE("* LOAD * LIMIT 1 1", "2 [$={\"n\":9}]");
}

Test(aggregate, groups_and_reducers)
{
    GIVEN("SCHEMA g TAG h TAG n NUMERIC", "a g tea h x,y n 2", "b g tea h y n 4",
        "c g jam,tea h x,y n 9", "d h z");
    AGGREGATE("* GROUPBY 0 REDUCE COUNT 0 REDUCE SUM 1 @n REDUCE AVG 1 n AS a REDUCE MIN 1 @n AS l "
              "REDUCE MAX 1 @n AS h",
        "1 [__generated_aliascount=4 __generated_aliassumn=15 a=5 l=2 h=9]");
    AGGREGATE("* GROUPBY 0 REDUCE COUNT_DISTINCT 1 @g AS d REDUCE FIRST_VALUE 4 @g BY @n DESC AS f "
              "REDUCE QUANTILE 2 @n 0.5 AS q REDUCE STDDEV 1 @n AS s REDUCE TOLIST 1 @h AS l",
        "1 [d=2 f=jam,tea q=4 s=3.60555127546 l=(x,y y z)]");
    AGGREGATE("@g:{jam} GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n 5 AS r", "1 [r=(9)]");
    AGGREGATE("* GROUPBY 1 @g REDUCE COUNT 0 AS c SORTBY 1 @g",
        "3 [g=jam,tea c=1] [g=tea c=2] [g=nil c=1]");
    AGGREGATE("`@n:[0 9]` APPLY split(@g) AS a APPLY split(@h) AS b GROUPBY 2 @a @b REDUCE COUNT 0 "
              "AS c SORTBY 2 @a @b",
        "4 [a=jam b=x c=1] [a=jam b=y c=1] [a=tea b=x c=2] [a=tea b=y c=3]");
    AGGREGATE(
        "* GROUPBY 1 @h REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE COUNT 0 AS times FILTER @c==1",
        "1 [c=1 times=2]");
    AGGREGATE("@g:{none} GROUPBY 0 REDUCE COUNT 0", "0");
    AGGREGATE("* GROUPBY 0 REDUCE QUANTILE 2 @n 2", "-Bad arguments for QUANTILE...");
}

Test(aggregate, sorting_and_limits)
{
    GIVEN("SCHEMA n NUMERIC");
    for (int i = 1; i <= 300; i++) {
        char line[32];
        snprintf(line, sizeof line, "k%d n %d", i, i);
        store_put(store, line, 0);
    }
    AGGREGATE(
        "* APPLY @n%2 AS odd SORTBY 4 @odd DESC @n ASC LIMIT 1 2", "300 [n=3 odd=1] [n=5 odd=1]");
    AGGREGATE("* SORTBY 1 @n", "300 [n=1] [n=2] [n=3] [n=4] [n=5] [n=6] [n=7] [n=8] [n=9] [n=10]");
    AGGREGATE("* SORTBY 2 @n DESC MAX 1", "300 [n=300]");
    AGGREGATE("* LIMIT 0 1 SORTBY 2 @n DESC", "300 [n=300]");
    AGGREGATE("* SORTBY 1 @n FILTER @n>298 LIMIT 0 9", "2 [n=299] [n=300]");
    AGGREGATE("* SORTBY 1 @n LIMIT 0 0", "300");
    AGGREGATE("* GROUPBY 1 @n GROUPBY 0 REDUCE COUNT 0 AS c WITHCURSOR COUNT 5", "1 [c=300]");
}

Test(aggregate, scores_distances_and_their_fusion)
{
    GIVEN("SCHEMA t TEXT g TAG v " PLANE("L2"), "a t fig g x v " THREE ZERO, "b t jam v " ONE ZERO);
    AGGREGATE(
        "`(~@t:(fig))=>[KNN 2 @v $q AS d]` ADDSCORES APPLY `floor(100 * @__score) - @d` AS sum "
        "GROUPBY 2 @d @sum SORTBY 2 @sum DESC" ORIGIN,
        "2 [d=9 sum=60] [d=1 sum=-1]");
    AGGREGATE("SEARCH fig VSIM @v $q" ORIGIN,
        "2 [__key=a __score=0.032522474881] [__key=b __score=0.016393442623]");
    AGGREGATE("SEARCH fig VSIM @v $q YIELD_SCORE_AS near COMBINE LINEAR 4 ALPHA 0.1 BETA 0.9 LOAD "
              "1 @t" ORIGIN,
        "2 [near=0.5 t=jam] [near=0.1 t=fig]");
    AGGREGATE("SEARCH @g:{x} VSIM @v $q COMBINE LINEAR 6 ALPHA 1 BETA 1 YIELD_SCORE_AS s" ORIGIN,
        "2 [__key=b s=0.5] [__key=a s=0.1]");
    AGGREGATE("SEARCH none VSIM @v $q RANGE 2 RADIUS 2 LOAD 1 @__key" ORIGIN, "1 [__key=b]");
    AGGREGATE("SEARCH none VSIM @v $q KNN 2 K 1 FILTER @t:fig LOAD 1 @__key" ORIGIN, "1 [__key=a]");
    AGGREGATE("SEARCH fig VSIM @t $q" ORIGIN, "-Expected a VECTOR field `t`");
    AGGREGATE("SEARCH fig", "-VSIM argument is required");
}
