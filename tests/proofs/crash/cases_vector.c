/* cases_vector.c - vector sets (see crash_cases.h). */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

#define THREE "VADD k VALUES 2 1 2 a; VADD k VALUES 2 -1 2 b; VADD k VALUES 2 3 -1 c"
/* Lists of four links are full soon. */
#define ONE_OF(x, y, name) "VADD k VALUES 2 " x " " y " " name " M 4; "
#define FULL                                                                                       \
    ONE_OF("1", "9", "a")                                                                          \
    ONE_OF("2", "8", "b")                                                                          \
    ONE_OF("3", "7", "c")                                                                          \
    ONE_OF("4", "6", "d")                                                                          \
    ONE_OF("5", "5", "e")                                                                          \
    ONE_OF("6", "4", "f")                                                                          \
    ONE_OF("7", "3", "g")                                                                          \
    ONE_OF("8", "2", "h")                                                                          \
    ONE_OF("9", "1", "i")                                                                          \
    ONE_OF("-1", "3", "j")                                                                         \
    ONE_OF("-2", "3", "l")                                                                         \
    "VADD k VALUES 2 -3 3 m M 4"
/* An element that is larger than a block. */
#define LARGE THREE "; VSETATTR k a @bytes:x:20000"
/* From 64 floats on, a set keeps them as bytes too. */
#define FLOATS(byte, name) "VADD k FP32 @bytes:" byte ":280 " name " NOQUANT"
#define WITH_BYTES FLOATS("A", "a") "; " FLOATS("B", "b")

const struct crash_case crash_cases_vector[] = {
    ONE(NULL, "VADD k VALUES 2 1 2 a"),
    ONE(NULL, "VADD k REDUCE 2 VALUES 3 1 2 3 a NOQUANT SETATTR {}"),
    ONE(NULL, FLOATS("A", "a")),
    ONE(WITH_BYTES, FLOATS("C", "c")),
    ONE(WITH_BYTES, FLOATS("C", "a")),
    ONE(WITH_BYTES, "VSETATTR k a @bytes:x:20000"),
    ONE(WITH_BYTES, "VREM k a"),
    KEYS(WITH_BYTES, "COPY k a", "k a"),
    ONE(THREE, "VADD k VALUES 2 2 2 d SETATTR {}"),
    ONE(THREE, "VADD k VALUES 2 2 2 a"),
    ONE(FULL, "VADD k VALUES 2 5 6 z M 4"),
    ONE(FULL, "VREM k e"),
    ONE(FULL, "VREM k nobody"),
    ONE("VADD k VALUES 2 1 2 a", "VREM k a"),
    ONE(THREE, "VSETATTR k a {\"x\":1}"),
    ONE(THREE, "VSETATTR k a @bytes:x:20000"),
    ONE(LARGE, "VADD k VALUES 2 2 2 d SETATTR @bytes:y:9000"),
    ONE(LARGE, "VREM k a"),
    ONE(THREE, "DEL k"),
    KEYS(FULL, "COPY k a", "k a"),
    KEYS(FULL, "RENAME k a", "k a"),
    END,
};
