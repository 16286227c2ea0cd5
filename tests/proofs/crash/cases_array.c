/* cases_array.c - arrays (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

/* A pack in the entry; uniform leaves; leaves with gaps and tags; long elements. */
#define SMALL "ARMSET k 1 a 5 bcd 300 77"
#define DENSE "ARINSERT k @names:f:1000:2500"
#define SPARSE "ARMSET k @scored:m:0:900"
#define BLOBS "ARINSERT k a @bytes:x:9000 b @bytes:x:7000 @bytes:x:9000 c"

const struct crash_case crash_cases_array[] = {
    ONE(NULL, "ARSET k 7 a b"),
    ONE(GONE, "ARSET k 0 @bytes:x:9000"),
    ONE(SMALL, "ARSET k 5 x"),
    ONE(SMALL, "ARSET k 2 @bytes:x:100"),
    ONE(SMALL, "ARSET k 2 @bytes:x:600"),
    ONE(DENSE, "ARSET k 200 @names:g:1000:1400"),
    ONE(DENSE, "ARSET k 700 @bytes:x:1900"),
    ONE(BLOBS, "ARSET k 1 short @bytes:y:9000"),
    ONE(SPARSE, "ARMSET k 7 1 8 2 14 longer 99999999999 far"),
    ONE(SPARSE ";ARDEL k 0 7", "ARMSET k 3 a 1 b"),
    ONE(SMALL, "ARINSERT k a b"),
    ONE(DENSE, "ARINSERT k @names:g:0:900"),
    ONE(DENSE, "ARSEEK k 5"),
    ONE("ARRING k 3 a b c d", "ARRING k 3 e f g"),
    ONE(DENSE ";PEXPIRE k 5000", "ARRING k 700 a"),
    ONE(BLOBS ";ARSEEK k 2", "ARRING k 9 a"),
    ONE(SMALL, "ARDEL k 1"),
    ONE(SMALL, "ARDEL k 1 5 300"),
    ONE(DENSE, "ARDEL k 0 700"),
    ONE(BLOBS, "ARDEL k 1 3"),
    ONE(DENSE, "ARDELRANGE k 5 1270"),
    ONE(SPARSE, "ARDELRANGE k 99999 0"),
    ONE(BLOBS, "DEL k"),
    ONE(SMALL, "SET k v"),
    KEYS(BLOBS, "COPY k l", "k l"),
    KEYS(DENSE, "RENAME k l", "k l"),
    KEYS(SPARSE, "RESTORE l 0 @dump:k", "k l"),
    END,
};
