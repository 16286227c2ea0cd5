/* cases_set.c - sets (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

/* Integers, a run of strings, leaves. Random members are the same at each run (rig.h). */
#define SI "SADD k @names:1:0:10"
#define SII "SADD k @names:1:0:500"
#define SR "SADD k @names:m:0:20"
#define ST "SADD k @names:m:0:1500"
/* A long first member makes each member an entry. The last ones of SL have tiny blocks. */
#define SE "SADD k @bytes:e:5000 @names:m:0:1500"
#define SL "SADD k @bytes:e:5000 @names:m:0:4000;SADD k @names:o:0:4000"
#define SB "SADD k @names:m:0:200 @bytes:x:200 @bytes:y:9000" /* leaves with blobs */
/* Members that expire, in a pack and in a tree; then the same after their time. */
#define SP SR ";SPEXPIRE k 5000 MEMBERS 2 m0 m1"
#define STT "SADD k @names:m:0:200;SPEXPIRE k 5000 MEMBERS 40 @names:m:0:40"
#define LATER ";!clock 6000"
#define TWO ";SADD l @names:m:10:1510"

const struct crash_case crash_cases_set[] = {
    ONE(NULL, "SADD k 1"),
    ONE(NULL, "SADD k a 1 b"),
    ONE(NULL, "SADD k @names:m:0:200"),
    ONE(GONE, "SADD k 1"),
    ONE(SI, "SADD k 15 -3"),
    ONE(SI, "SADD k 70000 1 5000000000"),
    ONE(SI, "SADD k a 20"),
    ONE(SII, "SADD k @names:2:0:20"),
    ONE(SII, "SADD k a"),
    ONE(SR, "SADD k x m3 y"),
    ONE(SR, "SADD k @names:n:0:130"),
    ONE(SR, "SADD k @bytes:x:9000"),
    ONE(ST, "SADD k x @bytes:x:9000 m7"),
    ONE(ST, "SADD k @names:n:0:400"),
    ONE(SI, "SREM k 13 x 10"),
    ONE(SR, "SREM k m3 m19"),
    ONE(SR, "SREM k @names:m:0:20"),
    ONE(ST ";SADD k @bytes:x:9000", "SREM k @bytes:x:9000 m7"),
    ONE(ST, "SREM k @names:m:20:1480"),
    ONE(SI, "SPOP k"),
    ONE("SADD k a", "SPOP k"),
    ONE(SR, "SPOP k 3"),
    ONE(ST, "SPOP k"),
    ONE(ST, "SPOP k 100"),
    ONE(ST, "SPOP k 1400"),
    ONE(ST, "SPOP k 2000"),
    KEYS(SR, "SMOVE k l m3", "k l"),
    KEYS("SADD k a" TWO, "SMOVE k l a", "k l"),
    KEYS(ST TWO, "SMOVE k l m3", "k l"),
    KEYS(SR TWO, "SINTERSTORE k k l", "k l"),
    KEYS(ST TWO, "SINTERSTORE k l k", "k l"),
    KEYS(ST, "SINTERSTORE k k none", "k"),
    KEYS(SII TWO, "SUNIONSTORE k k l", "k l"),
    KEYS(KB TWO, "SUNIONSTORE k l", "k l"),
    KEYS(ST TWO, "SDIFFSTORE n k l", "k l n"),
    KEYS(ST TWO, "SDIFFSTORE k l k", "k l"),
    ONE(ST, "COPY k l"),
    KEYS(ST, "RENAME k l", "k l"),
    KEYS(ST ";SREM k @names:m:0:1200", "COPY k l", "k l"),
    ONE(NULL, ST),
    ONE(NULL, SII),
    ONE(NULL, SB),
    ONE(ST, "RESTORE k 0 @dump:k REPLACE"),
    ONE(ST, "DEL k"),
    ONE(SL, "SADD k @names:tiny:0:1400 @names:a-member:0:1400"),
    ONE(SL, "SADD k @names:n:0:300"), /* segments grow, and others fill their holes */
    ONE(SL, "SREM k @names:o:0:4000"),
    ONE(SL ";SREM k @names:o:1000:2900", "!gather 1"),
    ONE(SE, "SPOP k 100"),
    ONE(SE, "COPY k l"),
    ONE(SE, "DEL k"),
    ONE(SB, "SADD k @names:n:0:150"),
    /* In a snapshot, the delta becomes a copy; becomes empty; outlives its key. */
    ONE(SB ";SREM k @names:m:0:130", "SADD k @names:n:0:200"),
    ONE(SB, "!talk MULTI | SREM k m1 @bytes:y:9000 | SADD k m1 @bytes:y:9000 | SADD k x | EXEC"),
    ONE(SB, "!talk MULTI | SADD k x | SREM k m1 | DEL k | EXEC"),
    ONE(SB, "SREM k @bytes:x:200 @names:m:0:200 @bytes:y:9000"),
    ONE(SB ";SREM k @names:m:0:60", "SADD k @names:n:0:60"),
    ONE(SB, "COPY k l"),
    ONE(SB, "DEL k"),
    ONE(SB ";SADD k @names:o:0:8000;SREM k @names:o:0:5000", "!gather 1"),
    ONE(NULL, "SADDEX k EX 100 MEMBERS 2 a b"),
    ONE(SP, "SADDEX k PX 9000 MEMBERS 2 m0 @bytes:x:9000"),
    ONE(SP, "SADDEX k MEMBERS 2 m0 x"),
    ONE(SI, "SEXPIRE k 100 MEMBERS 1 13"),
    ONE(SB, "SEXPIREAT k 4000000000 MEMBERS 2 m0 @bytes:y:9000"),
    ONE(SE, "SPEXPIRE k 9000 MEMBERS 1 m0"),
    ONE(STT, "SPEXPIREAT k 4000000000000 MEMBERS 2 m0 m100"),
    ONE(STT, "SPERSIST k MEMBERS 2 m0 m100"),
    ONE(STT, "RESTORE k 0 @dump:k REPLACE"),
    KEYS(SP ";SADD l @names:n:0:150", "SMOVE k l m0", "k l"),
    KEYS(STT, "SUNIONSTORE l k", "k l"),
    ONE(SP LATER, "SADD k m0"),
    ONE(STT LATER, "SPOP k 3"),
    KEYS(STT LATER, "SUNIONSTORE l k", "k l"),
    ONE(SP LATER, "!expire"),
    END,
};
