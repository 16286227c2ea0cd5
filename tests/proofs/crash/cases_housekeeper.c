/* cases_housekeeper.c - what nobody asked for: the sweep of expired keys, reclaiming (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

/* Five fields of different sizes, which fill most of a span. */
#define SIZES(f)                                                                                   \
    "HSET k " f "0 @bytes:x:3000 " f "1 @bytes:x:4000 " f "2 @bytes:x:5000 " f                     \
    "3 @bytes:x:6000 " f "4 @bytes:x:2000"
#define MIXED "!mix; " SIZES("a") "; " SIZES("b") "; " SIZES("c") "; " SIZES("d") "; " SIZES("e")

const struct crash_case crash_cases_housekeeper[] = {
    STEPS("MSET @pairs:k:0:40; PEXPIRE k1 10; PEXPIRE k7 20; PEXPIRE k9 30; SET b @bytes:x:20000 "
          "PX 5; !clock 6000",
        "!expire", "k1 k2 b"),
    ONE(HT "; DEL k", "!reclaim"),
    ONE(HT "; PEXPIRE k 5; !clock 6000", "!expire"),
    ONE(HS "; HPEXPIRE k 5 FIELDS 2 f0 f1; !clock 6000", "!expire"),
    ONE(HS "; HPEXPIRE k 5 FIELDS 3 f0 f1 f2; !clock 6000", "!expire"),
    /* a tree whose steps share one transaction */
    ONE("HSET k @pairs:f:0:50 g @bytes:x:100; HPEXPIRE k 5 FIELDS 40 @names:f:0:40; !clock 6000",
        "!expire"),
    /* in several steps, which a look at k would see */
    STEPS(HT
        "; HPEXPIRE k 5 FIELDS 100 @names:f:0:100; HPEXPIRE k 9000 FIELDS 1 f700; SET x 1 PX 5; "
        "!clock 6000",
        "!expire", "x"),
    ONE("SET k @bytes:x:600000; DEL k; MSET @pairs:k:0:300; FLUSHDB", "!reclaim"),
    ONE(KB "; DEL k", "!commit 1"),
    KEYS("MSET @pairs:a:0:2000; HSET k @pairs:f:0:2000; MSET @pairs:b:0:2000; DEL @names:a:0:1990; "
         "HDEL k @names:f:0:1500",
        "!gather", "k a1995 b77"),
    KEYS("SET x @bytes:x:2000000; MSET @pairs:a:0:900; HSET k @pairs:f:0:900; DEL x; !reclaim-all; "
         "DEL @names:a:0:850; HDEL k @names:f:0:300",
        "!gather 1", "k a895"),
    /* blobs, chains, sequences and members of a sorted set */
    KEYS("SET x @bytes:x:2000000; SET b @bytes:b:20000; RPUSH l @bytes:l:9000 @names:e:0:20; "
         "ZADD z @scored:m:0:130; HSET h @pairs:f:0:200; XADD s 1-1 f @bytes:s:9000; DEL x; "
         "!reclaim-all",
        "!gather 1", "b l z h s"),
    /* mixed spans: claimed, filled, left for a class's own, freed, emptied, and folded into */
    ONE("!mix; " HS, SIZES("a")),
    ONE(MIXED "; HDEL k a1 b2 b3", SIZES("c")),
    ONE("!mix; " SIZES("a"),
        "HSET k g @bytes:x:6000 h @bytes:x:6000 i @bytes:x:6000 j @bytes:x:6000 "
        "l @bytes:x:6000 m @bytes:x:6000"),
    ONE(MIXED, "HDEL k @names:a:0:5 @names:b:0:5 @names:c:0:5 @names:d:0:5"),
    ONE(MIXED "; HDEL k @names:a:0:4 @names:b:1:5 @names:c:0:3 @names:d:2:5", "!gather"),
    ONE(SIZES("a") "; !mix", "!gather"),
    END,
};
