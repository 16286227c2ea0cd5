/* cases_hash.c - hashes (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

#define HP HS "; HPEXPIRE k 5000 FIELDS 2 f0 f1"
#define HTT HT "; HPEXPIRE k 5000 FIELDS 2 f0 f1"
#define HI "HSET k 1 127 2 -70000"

const struct crash_case crash_cases_hash[] = {
    ONE(NULL, "HSET k f0 v0"),
    ONE(HS, "HSET k f1 other"),
    ONE(HS, "HSET k f1 longer-than-before g 1 h 2"),
    ONE(HS, "HSET k f1 @bytes:x:100"),
    ONE(HS, "HSET k @pairs:g:0:100"),
    ONE(HC, "HSET k f7 other g 1"),
    ONE(HF, "HSET k f512 v"),
    ONE(HT, "HSET k f77 @bytes:x:30000 @pairs:g:0:20"),
    ONE(HT, "HSET k @pairs:g:0:400"),
    ONE(NULL, "HSET k @bytes:F:3000 @bytes:x:9000"),
    ONE(GONE, "HSET k f0 v0"),
    ONE(HS, "HMSET k f9 v9 f0 w"),
    ONE(HS, "HSETNX k g 1"),
    ONE(HT, "HSETNX k g 1"),
    ONE(HS, "HDEL k f1"),
    ONE(HS, "HDEL k @names:f:0:3"),
    ONE(HC, "HDEL k f0 f150 f299"),
    ONE(HT ";HSET k f77 @bytes:x:30000", "HDEL k f77 f1"),
    ONE(HT, "HDEL k @names:f:100:400"),
    ONE(HT, "HDEL k @names:f:0:2000"),
    ONE(HS, "HINCRBY k n 5"),
    ONE(HI, "HINCRBY k 1 1"),
    ONE(HI, "HINCRBYFLOAT k 2 0.5"),
    ONE(HI, "HPEXPIRE k 5000 FIELDS 1 2"),
    ONE(HI, "HDEL k 1"),
    ONE(HI, "HSET k 3 @bytes:x:100"),
    ONE(HI, "HSET k @pairs:1:0:200"),
    ONE(HT ";HSET k n 5", "HINCRBY k n 5"),
    ONE(HC ";HSET k n 1.5", "HINCRBYFLOAT k n 0.25"),
    ONE(HT, "HINCRBYFLOAT k n 0.25"),
    /* fields that expire: their first time gives the hash another encoding */
    ONE(HS, "HEXPIRE k 100 FIELDS 2 f0 f2"),
    ONE(HC, "HPEXPIRE k 100000 FIELDS 2 f0 f299"),
    ONE(HT, "HEXPIREAT k 4000000000 FIELDS 2 f0 f1999"),
    ONE(HP, "HPEXPIREAT k 4000000000000 FIELDS 2 f0 f1"),
    ONE(HP, "HEXPIRE k 0 FIELDS 1 f0"),
    ONE(HP, "HSET k f0 new @pairs:g:0:300"),
    ONE(HP, "HSET k @pairs:g:0:600"),
    ONE(HP, "HPERSIST k FIELDS 2 f0 f1"),
    ONE(HP, "HGETEX k EX 100 FIELDS 2 f0 f2"),
    ONE(HP, "HGETDEL k FIELDS 3 f0 f1 f2"),
    ONE(NULL, "HSETEX k EX 100 FIELDS 2 f0 v0 f1 v1"),
    ONE(HP, "HSETEX k KEEPTTL FIELDS 2 f0 @bytes:x:100 f1 v1"),
    ONE(HP, "HINCRBY k n 5"),
    ONE(HTT, "HSETEX k EX 100 FIELDS 2 f0 v0 f1000 @bytes:x:30000"),
    ONE(HTT, "HPERSIST k FIELDS 2 f0 f1"),
    ONE(HTT, "HGETDEL k FIELDS 3 f0 f1 f1999"),
    ONE(HTT, "HSET k f0 new f1 new"),
    ONE(HP "; !clock 6000", "HSETNX k f0 new"),
    END,
};
