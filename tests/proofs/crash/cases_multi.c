/* cases_multi.c - transactions and blocking commands (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

#define AB "SET a 1; SET b 2"

const struct crash_case crash_cases_multi[] = {
    KEYS(AB, "!talk MULTI | SET a 5 | INCR b | SET c new | EXEC", "a b c"),
    KEYS(
        AB, "!talk MULTI | DEL a | SET a @bytes:x:20000 | EXPIRE a 100 | APPEND a y | EXEC", "a b"),
    KEYS(AB, "!talk MULTI | SET a x | INCR a | HSET a f v | RENAME a b | EXEC", "a b"),
    FLUSH(AB, "!talk MULTI | SELECT 1 | SET a 3 | SWAPDB 0 1 | SELECT 0 | EXEC", "a b"),
    KEYS(AB, "!talk MULTI | HSET h @pairs:f:0:600 | HDEL h f1 | INCR a | EXEC", "a h"),
    FLUSH(AB, "!talk MULTI | FLUSHALL | SET b after | EXEC", "a b"),
    /* later commands reuse the memory of earlier ones */
    KEYS("SET a @bytes:x:90000",
        "!talk MULTI | BITOP NOT b a | COPY b a REPLACE | DEL b | BITOP NOT b a | DEL a | "
        "HSET a @pairs:f:0:600 | COPY a c | DEL a c | SET c 1 | EXEC",
        "a b c"),
    KEYS("SET a @bytes:x:1400000",
        "!talk MULTI | COPY a b | EVAL redis.call('del','b')redis.call('copy','a','b') 0 | "
        "DEL b a | SET c @bytes:y:90000 | EXEC",
        "a b c"),
    STEPS(AB, "!talk WATCH a b c | MULTI | SET a 5 | SET c 6 | EXEC", "a b c"),
    STEPS(AB, "!talk WATCH a | SET a 3 | MULTI | SET b never | EXEC", "a b"),
    STEPS(AB, "!talk WATCH a b c | UNWATCH | DEL b", "a b c"),
    KEYS("!wait BLPOP a b 0", "RPUSH b x", "a b"),
    KEYS("!wait BLPOP a b 0", "RPUSH a x y", "a b"),
    KEYS("!wait BLMOVE a b LEFT LEFT 0", "RPUSH a x", "a b"),
    KEYS("!wait BLMOVE a b LEFT LEFT 0; SET b string", "RPUSH a x", "a b"),
    KEYS("!wait BLMPOP 0 2 a b RIGHT COUNT 2; RPUSH c 1 2 3", "RENAME c b", "a b c"),
    KEYS("!wait BZPOPMIN b a 0", "ZADD a 1 x 2 y", "a b"),
    KEYS("!wait BZMPOP 0 1 a MAX COUNT 2", "ZADD a 1 x", "a"),
    KEYS("!wait BLPOP a 0", "!talk MULTI | RPUSH a 1 2 | RPUSH b 1 | EXEC", "a b"),
    FLUSH("!wait BLPOP a 0; !db 1; RPUSH a x; !db 0", "SWAPDB 0 1", "a"),
    END,
};
