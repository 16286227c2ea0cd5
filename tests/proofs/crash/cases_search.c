/* cases_search.c - search indexes (see crash_cases.h). The bystander searches the index i. */
#include <stddef.h>

#include "tests/proofs/crash/crash_cases.h"

#define CREATE " i PREFIX 1 k SCHEMA n NUMERIC t TEXT"
#define FIND "FT.SEARCH i * NOCONTENT"
#define KEYS_ONLY "HSET k n 1 t fig; HSET k2 n 2; HSET k3 n 3 t jam"
#define NOTED "FT.CREATE" CREATE "; " KEYS_ONLY
#define INDEXED NOTED "; " FIND "; FT.ALIASADD x i"
#define ONE_MORE(key, n) "; HSET " key " n " n "; " FIND
#define FOUR_SEGMENTS INDEXED ONE_MORE("k4", "4") ONE_MORE("k5", "5") ONE_MORE("k", "6")
#define VECTORS                                                                                    \
    "FT.CREATE i PREFIX 1 k SCHEMA v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2; "           \
    "HSET k v ab; HSET k2 v cd; HSET k3 v ef; " FIND

const struct crash_case crash_cases_search[] = {
    ONE(KEYS_ONLY, "FT.CREATE" CREATE),
    ONE(INDEXED, "FT.ALTER i SCHEMA ADD g TAG"),
    ONE(INDEXED, "FT.SYNUPDATE i g SKIPINITIALSCAN fig date"),
    ONE(INDEXED, "FT.ALIASADD y i"),
    ONE(INDEXED "; FT.CREATE j SCHEMA n TAG", "FT.ALIASUPDATE x j"),
    ONE(INDEXED, "FT.ALIASDEL x"),
    ONE(INDEXED "; HSET k n 7; FT.AGGREGATE i * WITHCURSOR COUNT 1", "FT.DROPINDEX i"),
    ONE(INDEXED, "!talk MULTI | FT.DROPINDEX i DD | EXEC"),
    ONE(NOTED, "FT.DROP i KEEPDOCS"),
    FLUSH(INDEXED, "FLUSHALL", "k"),
    /* a write notes its key; a query publishes; a merge replaces */
    ONE(INDEXED, "HSET k n 9"),
    KEYS(INDEXED, "RENAME k k9", "k k9"),
    ONE(INDEXED "; HSET k n 9; DEL k2; HSET k4 n many", FIND),
    ONE(FOUR_SEGMENTS, "!merge"),
    ONE(INDEXED, "!talk FT.AGGREGATE i * LOAD 1 n WITHCURSOR COUNT 1 | PING"),
    /* the indexer makes a graph, links vectors, sweeps a dead one out; a drop frees the graph */
    ONE(VECTORS, "!link"),
    ONE(VECTORS "; !link; DEL k2; " FIND, "!link"),
    ONE(VECTORS "; !link", "FT.DROPINDEX i"),
    ONE(NULL, "FT.SUGADD k fig 1"),
    ONE("FT.SUGADD k fig 1 PAYLOAD jam", "FT.SUGADD k fig 2 INCR"),
    ONE("FT.SUGADD k fig 1; FT.SUGADD k plum 1", "FT.SUGDEL k fig"),
    ONE(NULL, "FT.DICTADD k fig"),
    ONE("FT.DICTADD k fig plum", "FT.DICTDEL k fig"),
    /* as Redis sends them */
    ONE(NULL, "FT._CREATEIFNX" CREATE),
    ONE(NULL, "_FT._CREATEIFNX" CREATE),
    ONE(NOTED, "FT._ALTERIFNX i SCHEMA ADD g TAG"),
    ONE(NOTED, "_FT._ALTERIFNX i SCHEMA ADD g TAG"),
    ONE(NOTED, "FT._ALIASADDIFNX x i"),
    ONE(NOTED, "_FT._ALIASADDIFNX x i"),
    ONE(INDEXED, "FT._ALIASDELIFX x"),
    ONE(INDEXED, "_FT._ALIASDELIFX x"),
    ONE(NOTED, "FT._DROPINDEXIFX i _FORCEKEEPDOCS"),
    ONE(NOTED, "_FT._DROPINDEXIFX i _FORCEKEEPDOCS"),
    ONE(NOTED, "_FT.ALIASUPDATE x i"),
    ONE(NOTED, "_FT.SYNUPDATE i g fig date"),
    END,
};
