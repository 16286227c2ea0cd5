/* cases_script.c - scripts (see crash_cases.h). Their text has no blanks, which part words here. */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

#define ABCD "SET a 1; SET b 2; HSET c f v; RPUSH d x"
#define WRITES_FOUR                                                                                \
    "redis.call('set',KEYS[1],5)redis.call('incr',KEYS[2])redis.call('hset',KEYS[3],'f','w','g',"  \
    "1)"                                                                                           \
    "redis.call('rpush',KEYS[4],'y')"

const struct crash_case crash_cases_script[] = {
    KEYS(ABCD, "EVAL " WRITES_FOUR " 4 a b c d", "a b c d"), /* in four shards */
    /* only Lua 5.3 can read the text, so it runs there */
    KEYS(ABCD, "EVAL " WRITES_FOUR "redis.call('set',KEYS[1],7//2) 4 a b c d", "a b c d"),
    KEYS(ABCD, "EVAL_RO return(redis.call('get',KEYS[1])) 1 a", "a b c d"),
    /* keys that it has not declared; one of the two orders takes a lock out of rank */
    KEYS(ABCD, "EVAL redis.call('del',KEYS[1])redis.call('append','b',3)redis.call('del','a') 1 d",
        "a b c d"),
    KEYS(ABCD, "EVAL redis.call('del',KEYS[1])redis.call('append','b',3)redis.call('lpop','d') 1 a",
        "a b c d"),
    KEYS(ABCD, "EVAL redis.call('rename','d','e')redis.call('set','a','x')redis.call('del','c') 0",
        "a c d e"),
    /* an error of one command leaves the others' work */
    KEYS(ABCD, "EVAL redis.call('set',KEYS[1],7)redis.pcall('incr',KEYS[2]) 2 a c", "a c"),
    KEYS(ABCD, "!talk MULTI | EVAL " WRITES_FOUR " 4 a b c d | SET a 6 | EXEC", "a b c d"),
    KEYS("!wait BLPOP a 0", "EVAL redis.call('rpush',KEYS[1],1,2)redis.call('set','b',1) 1 a",
        "a b"),
    FLUSH(ABCD, "EVAL redis.call('flushall')redis.call('set','b','after') 0", "a b"),
    END,
};
