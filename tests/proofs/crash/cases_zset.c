/* cases_zset.c - sorted sets (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

/* A run in the entry; one with as many members as a listpack may have; one too long for an entry; a tree. */
#define ZS "ZADD k @scored:m:0:3"
#define ZF "ZADD k @scored:m:0:128"
#define NAME "a-member-with-a-name-that-is-almost-too-long-for-any-listpack"
#define ZL "ZADD k @scored:" NAME ":0:127"
#define ZT "ZADD k @scored:m:0:2000"
#define ZE "ZADD k 0 a 0 b 0 c 0 d"
#define ZD ";ZADD d @scored:n:0:300"

const struct crash_case crash_cases_zset[] = {
    ONE(NULL, "ZADD k 1 a"),
    ONE(ZS, "ZADD k 5.5 m1 2 x"),
    ONE(ZF, "ZADD k 1 x"),
    ONE("ZADD k @scored:a-member-with-quite-a-long-name:0:100",
        "ZADD k @scored:another-one-with-such-a-name:0:20"),
    ONE("ZADD k @scored:" NAME ":0:115", "ZADD k @scored:" NAME ":115:127"),
    ONE(ZL, "ZADD k 3 " NAME "7 1 x 1 y"),
    ONE(ZT, "ZADD k @scored:x:0:300"),
    ONE(ZT, "ZADD k CH 3 m77 -1 m78 5000 m79"),
    ONE(NULL, "ZADD k 1 @bytes:M:3000"),
    ONE(GONE, "ZADD k 1 a"),
    ONE(ZS, "ZINCRBY k 5 m1"),
    ONE(ZT, "ZINCRBY k 500.25 m1"),
    ONE(ZS, "ZREM k m1"),
    ONE("ZADD k 1 a", "ZREM k a"),
    ONE(ZT, "ZREM k @names:m:500:700"),
    ONE(ZS, "ZREMRANGEBYRANK k 0 1"),
    ONE(ZT, "ZREMRANGEBYRANK k 100 400"),
    ONE(ZT, "ZREMRANGEBYSCORE k (5 400"),
    ONE(ZE, "ZREMRANGEBYLEX k [b (d"),
    ONE(ZT, "ZREMRANGEBYSCORE k -inf +inf"),
    ONE(ZS, "ZPOPMIN k"),
    ONE(ZT, "ZPOPMAX k 100"),
    ONE(ZS, "ZPOPMAX k 3"),
    ONE(ZT, "ZMPOP 2 none k MIN COUNT 10"),
    KEYS(ZT ZD, "ZMOVE k d MAX COUNT 200", "k d"),
    KEYS(ZS ZD, "BZMOVE k d MIN 0 COUNT 9", "k d"),
    KEYS(ZS, "ZMOVEMEMBER k d MEMBERS 2 m1 m2", "k d"),
    ONE(ZT, "BZPOPMIN none k 1"),
    ONE(ZT, "BZPOPMAX k 1"),
    ONE(ZT, "BZMPOP 1 1 k MAX COUNT 10"),
    KEYS(ZT ZD, "ZRANGESTORE d k 10 90", "k d"),
    KEYS(ZT, "ZRANGESTORE k k 0 500 BYSCORE", "k"),
    KEYS(ZS, "ZRANGESTORE k none 0 -1", "k"),
    KEYS(ZT ZD, "ZUNIONSTORE k 2 k d WEIGHTS 2 1", "k d"),
    KEYS(ZS ZD, "ZINTERSTORE d 1 k", "k d"),
    KEYS(ZT ZD, "ZDIFFSTORE e 2 k d", "k d e"),
    ONE(ZT, "DEL k"),
    ONE(ZT, "EXPIRE k 100"),
    KEYS(ZT, "RENAME k n", "k n"),
    KEYS(ZL, "COPY k n", "k n"),
    KEYS(ZT, "COPY k n", "k n"),
    ONE(ZT, "RESTORE k 0 @dump:k REPLACE"),
    ONE(ZF, "RESTORE k 0 @dump:k REPLACE"),
    ONE(ZL, "RESTORE k 0 @dump:k REPLACE"),
    ONE(NULL, "ZADD k @scored:m:0:800 @scored:m:700:100"),
    END,
};
