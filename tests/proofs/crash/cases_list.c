/* cases_list.c - lists (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

/* A run in the entry; one that just fits there; some leaves; long elements. */
#define LS "RPUSH k @names:f:0:3"
#define LF "RPUSH k @names:f:0:683"
#define LT "RPUSH k @names:f:0:3000"
#define LB "RPUSH k a @bytes:x:9000 b @bytes:x:7000 @bytes:x:9000 c"
/* Uniform leaves; a wide one. */
#define LU "RPUSH k @names:f:1000:2500"
#define LW "RPUSH k @bytes:a:900 @bytes:b:900 @bytes:c:900 @bytes:d:900 @bytes:e:900"

const struct crash_case crash_cases_list[] = {
    ONE(NULL, "RPUSH k a b"),
    ONE(LS, "RPUSH k @bytes:x:100"),
    ONE(LF, "RPUSH k @bytes:x:100"),
    ONE(LT, "RPUSH k @names:g:0:400"),
    ONE(LS, "RPUSH k @bytes:x:9000"),
    ONE(GONE, "RPUSH k a"),
    ONE(LS, "LPUSH k a b"),
    ONE(LT, "LPUSH k @names:g:0:400"),
    ONE(LS, "LPUSHX k a"),
    ONE(LT, "RPUSHX k a"),
    ONE(LS, "LPOP k"),
    ONE("RPUSH k a", "LPOP k"),
    ONE(LT, "LPOP k 700"),
    ONE(LB, "LPOP k 2"),
    ONE(LT, "RPOP k 700"),
    ONE(LT, "RPOP k 3000"),
    ONE(LS, "LSET k 1 @bytes:x:100"),
    ONE(LT, "LSET k 1500 @bytes:x:1900"),
    ONE(LB, "LSET k 1 short"),
    ONE(LT, "LTRIM k 1000 1100"),
    ONE(LT, "LTRIM k 5 1"),
    ONE(LS, "LINSERT k BEFORE f1 x"),
    ONE(LT, "LINSERT k AFTER f1500 @bytes:x:1900"),
    ONE(LS, "LREM k 0 f1"),
    ONE(LT ";RPUSH k @names:f:0:3000", "LREM k -2 f1500"),
    ONE(LB, "LREM k 0 @bytes:x:9000"),
    KEYS(LS, "RPOPLPUSH k l", "k l"),
    KEYS("RPUSH k a;RPUSH l b", "LMOVE k l LEFT RIGHT", "k l"),
    KEYS(LT ";RPUSH l b", "LMOVE k k LEFT RIGHT", "k l"),
    KEYS(LB ";RPUSH l b", "LMOVE k l RIGHT LEFT", "k l"),
    KEYS(LS, "LMPOP 2 l k RIGHT COUNT 2", "k l"),
    ONE(LS, "BLPOP k 0"),
    ONE(LS, "BRPOP k 0"),
    KEYS(LS, "BLMOVE k l LEFT LEFT 0", "k l"),
    KEYS(LT ";RPUSH l b", "LMOVEM k l LEFT LEFT COUNT 700 BULK", "k l"),
    KEYS(LB, "LMOVEM k l RIGHT RIGHT COUNT 9 OBO", "k l"),
    KEYS(LB, "LMOVEM k k RIGHT LEFT COUNT 6 BULK", "k l"),
    KEYS(LS, "BLMOVEM k l LEFT RIGHT 0 EXACTLY 3 OBO", "k l"),
    KEYS(LS, "BRPOPLPUSH k l 0", "k l"),
    KEYS(LS, "BLMPOP 0 2 l k LEFT", "k l"),
    ONE(LU, "RPUSH k f0000 longer"),
    ONE(LU, "LSET k 700 f0000"),
    ONE(LU, "LSET k 700 x"),
    ONE(LU, "LINSERT k AFTER f1700 f0000"),
    ONE(LU, "LREM k 0 f1700"),
    ONE(LW, "LSET k 2 @bytes:x:7000"),
    ONE(LT, "DEL k"),
    ONE(LB, "UNLINK k"),
    KEYS(LT, "RENAME k l", "k l"),
    KEYS(LB, "COPY k l", "k l"),
    KEYS(LU ";LINSERT k BEFORE f1700 odd", "COPY k l", "k l"),
    KEYS(LW, "COPY k l", "k l"),
    KEYS(LT, "RESTORE l 0 @dump:k", "k l"),
    ONE(LB, "RESTORE k 0 @dump:k REPLACE"),
    KEYS(LS, "RESTORE l 0 @dump:k", "k l"),
    END,
};
