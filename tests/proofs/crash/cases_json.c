/* cases_json.c - JSON documents (see crash_cases.h): in an entry, in leaves, and on the way from one to
 * the other. */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

#define SMALL "JSON.SET k $ {\"a\":1,\"b\":[1,2,\"x\"],\"c\":{\"a\":true}}"
#define NEARLY "JSON.SET k $ @json:130" /* 3.9 KB of tokens */
#define LARGE "JSON.SET k $ @json:400"
#define INDEXED "JSON.SET k $ @object:1:144" /* its last group of members is full */
#define NESTED INDEXED "; JSON.SET k $.m70 @object:1:130"

const struct crash_case crash_cases_json[] = {
    ONE(NULL, "JSON.SET k $ {\"a\":[1]}"),
    ONE(NULL, "JSON.SET k $ @json:400"),
    ONE(SMALL, "JSON.SET k $ @json:400"),
    ONE(LARGE, "JSON.SET k $ [1]"),
    ONE(SMALL, "JSON.NUMINCRBY k $..a 1"),
    ONE(SMALL, "JSON.SET k $..a [1,2,3]"),
    ONE(SMALL, "JSON.DEL k $.b"),
    ONE(SMALL, "JSON.FORGET k $.*"),
    ONE(SMALL, "JSON.TOGGLE k $.c.a"),
    ONE(SMALL, "JSON.STRAPPEND k $.b[2] \"yz\""),
    ONE(SMALL, "JSON.MERGE k $ {\"b\":null,\"c\":{\"d\":{}}}"),
    ONE(NEARLY, "JSON.ARRAPPEND k $.items @json:20"), /* into leaves */
    ONE(LARGE, "JSON.NUMINCRBY k $.items[300].id 1"),
    ONE(LARGE, "JSON.NUMINCRBY k $.total 5000000000"),
    ONE(LARGE, "JSON.SET k $.items[200].t @json:200"), /* many leaves in the middle */
    ONE(LARGE, "JSON.ARRINSERT k $.items 100 \"a\" {}"),
    ONE(LARGE, "JSON.ARRTRIM k $.items 5 90"),
    ONE("JSON.SET k $ @quoted:900", "JSON.STRAPPEND k $ @quoted:200"),   /* into parts */
    ONE("JSON.SET k $ @quoted:3500", "JSON.STRAPPEND k $ @quoted:900"),  /* into leaves */
    ONE("JSON.SET k $ @quoted:9500", "JSON.STRAPPEND k $ @quoted:1"),    /* in the last part */
    ONE("JSON.SET k $ @quoted:9500", "JSON.STRAPPEND k $ @quoted:5000"), /* further leaves */
    ONE(LARGE, "JSON.ARRPOP k $.items"),
    ONE(LARGE, "JSON.CLEAR k $.items"),
    ONE(LARGE, "JSON.DEL k $.items[10:14].t"),
    ONE(LARGE, "JSON.MERGE k $.items[3:5] {\"id\":null,\"t\":{\"a\":1},\"more\":[1],\"u\":2}"),
    ONE(LARGE, "JSON.NUMMULTBY k $.items[100:110].id 1.5"),
    ONE(LARGE, "JSON.NUMPOWBY k $.items[7].id 9"),
    ONE(LARGE, "DEL k"),
    ONE(NULL, INDEXED),
    ONE("JSON.SET k $ @object:1:127", "JSON.SET k $.new 1"),           /* it gets an index */
    ONE("JSON.SET k $ @object:1:99", "JSON.MERGE k $ @object:99:140"), /* from its entry, too */
    ONE(INDEXED, "JSON.SET k $.new [1]"),
    ONE(INDEXED, "JSON.MERGE k $ {\"m7\":null,\"m8\":1,\"a\":1,\"b\":2}"),
    ONE(INDEXED, "JSON.MERGE k $ @object:145:170"), /* a new index */
    ONE(INDEXED, "JSON.SET k $.m70 @object:1:130"),
    ONE(INDEXED "; JSON.DEL k $[?(@[1]>64)]", "JSON.DEL k $.m1"), /* it loses its index */
    ONE(NESTED, "JSON.ARRAPPEND k $.m70.m9 1"),
    ONE(NESTED, "JSON.DEL k $.m70"),
    ONE(NESTED, "JSON.CLEAR k $.m70"),
    KEYS(NESTED, "COPY k a", "k a"),
    KEYS(SMALL, "JSON.MSET k $.a 5 a $ {} b $ @json:200", "k a b"),
    KEYS(LARGE, "COPY k a", "k a"),
    KEYS(LARGE, "RENAME k a", "k a"),
    END,
};
