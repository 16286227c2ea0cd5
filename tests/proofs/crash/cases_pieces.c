/* cases_pieces.c - RESTORE ... APPEND for each type that has it (see crash_cases.h).
 * lib/format/restore_pieces.h describes the records. */
#include "tests/proofs/crash/crash_cases.h"

#include <stddef.h>

#define PIECE(old, records) ONE(old, "RESTORE k 0 @piece:" records " APPEND")
#define STREAM "XADD k 1 f v; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >"
#define VECTORS "VADD k VALUES 4 1 2 3 4 a M 4; VADD k VALUES 4 4 3 2 1 b M 4"
#define SCALE "4575657222473777152" /* range and norm are both 1.0 */
/* A number and the last string of a module's value, each behind its opcode. */
#define U(number) "2|" #number "|"
#define S(string) "5|" string

const struct crash_case crash_cases_pieces[] = {
    PIECE(STREAM, "0|g|c|5|6|1|g|c|0|7"),
    PIECE(STREAM, "3|100|10|2|1|2|producer|first|1|0|2|producer|second|1|0"),
    PIECE("JSON.SET k $ {}", "1|{\"a\":[]}|2|[1,\"b\"]|3|\"c\""),
    PIECE("JSON.SET k $ @json:900", "1|{\"a\":[]}|2|[1,2]"),
    PIECE("JSON.SET k $ @quoted:20000", "1|\"more\""),
    PIECE(VECTORS, "c|{}|wxyz|" SCALE "|0|8|2|0|a|0|b|d||zyxw|" SCALE "|1|8|4|1|0|c"),
    PIECE("TS.CREATE k ENCODING UNCOMPRESSED; TS.MADD @samples:k:1:32",
        U(0) U(2) U(32) S("aaaaaaaaAAAAAAAAbaaaaaaaBBBBBBBB")),
    PIECE("TS.CREATE k; TS.MADD @samples:k:1:288",
        U(8) U(1) U(0) U(0) U(5000) U(5000) U(0) U(0) U(0) U(0) S("8*x")),
    PIECE("CMS.INITBYDIM k 1 1", "9000|3|400|20000*x"),
    PIECE("CMS.INITBYDIM k 9000 3; CMS.INCRBY k a 1", "9000|3|0|8*x|9000|3|30000|9000*y"),
    PIECE("TOPK.RESERVE k 3 1 1 0.9; TOPK.ADD k a", "5000|2|800|20000*x"),
    END,
};
