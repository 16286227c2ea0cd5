/* cases_series.c - time series, their rules and the index of their labels (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

#define LABELLED "TS.ADD k 1 1 LABELS site north kind heat"
/* Samples at the times 10, 20, 30 and so on. */
#define SAMPLES(n) "TS.MADD @samples:k:1:" #n
#define SERIES(n) "TS.CREATE k LABELS site north; " SAMPLES(n)
/* Of three destinations, some lie in other shards. */
#define RULES                                                                                      \
    "TS.CREATE k; TS.CREATE a; TS.CREATE b LABELS x y; TS.CREATE c; "                              \
    "TS.CREATERULE k a AGGREGATION sum 10; TS.CREATERULE k b AGGREGATION twa 100; "                \
    "TS.CREATERULE k c AGGREGATION max 1000; " SAMPLES(33)
#define ALL "k a b c"

const struct crash_case crash_cases_series[] = {
    ONE(NULL, "TS.CREATE k RETENTION 5 LABELS site north kind heat"),
    ONE(NULL, LABELLED),
    ONE(LABELLED, "TS.ADD k 2 nan"),
    ONE(SERIES(8), "TS.ADD k 500 1"),     /* the entry grows */
    ONE(SERIES(32), "TS.ADD k 500 1"),    /* the first frame */
    ONE(SERIES(64), "TS.ADD k 5000 1"),   /* the tail joins a frame */
    ONE(SERIES(288), "TS.ADD k 5000 1"),  /* and begins a second one */
    ONE(SERIES(300), "TS.ADD k 1005 -1"), /* a full frame is split */
    ONE(SERIES(300), "TS.ADD k 1000 7 ON_DUPLICATE SUM"),
    ONE("TS.CREATE k RETENTION 9000; " SAMPLES(800), "TS.ADD k 15000 1"), /* old frames go */
    ONE(SERIES(20), "TS.MADD @samples:k:15:40"),
    ONE(NULL, "TS.INCRBY k 2 LABELS site north"),
    ONE(SERIES(32), "TS.DECRBY k 2 TIMESTAMP 400"),
    ONE(SERIES(800), "TS.DEL k 100 7000"),
    ONE(SERIES(300), "TS.DEL k 2000 +"), /* the newest sample comes out of a frame */
    ONE(LABELLED, "TS.ALTER k LABELS site south floor 2"),
    ONE(LABELLED, "TS.ALTER k LABELS"),
    ONE(SERIES(300) "; TS.ALTER k RETENTION 100", "TS.ALTER k RETENTION 0"),
    KEYS(LABELLED "; TS.CREATE a", "TS.CREATERULE k a AGGREGATION avg 10", "k a"),
    KEYS(RULES, "TS.DELETERULE k b", ALL),
    KEYS(RULES, "TS.ADD k 1000 1", ALL), /* three buckets close; a gets its 33rd sample */
    KEYS(RULES, "TS.ADD k 105 1", ALL),
    KEYS(RULES, "TS.DEL k 50 250", ALL),
    KEYS(RULES, "TS.DEL k 250 +", ALL), /* earlier buckets open again */
    KEYS(RULES "; DEL b", "TS.ADD k 1000 1", ALL),
    KEYS(RULES, "RENAME k d", ALL " d"),
    KEYS(RULES, "RENAME b another", ALL " another"),
    KEYS(RULES, "COPY k d", ALL " d"),
    KEYS(SERIES(300), "RESTORE d 0 @dump:k", "k d"),
    ONE(SERIES(300), "DEL k"),
    ONE(LABELLED, "SET k text"),
    ONE(LABELLED, "MOVE k 1"),
    FLUSH(LABELLED, "FLUSHDB", "k"),
    FLUSH(LABELLED, "SWAPDB 0 1", "k"),
    END,
};
