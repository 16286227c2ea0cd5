/* type_hyperloglog.h - HyperLogLog: about how many different elements a string has seen.
 *
 * An element's hash chooses one of 16384 registers and gives it a rank: the place of the first 1 among
 * the remaining bits. A register keeps the highest rank it was given. The more elements, the higher the
 * ranks, whatever order and however often they came; two values join register by register.
 *
 * The bytes are Redis's, so DUMP, GET and files show what redis-server would:
 *
 *    0  "HYLL"
 *    4  0: dense, 1: sparse
 *    5  three bytes without a meaning
 *    8  the count as last asked for, little-endian; with the highest bit set it is out of date
 *   16  dense:  registers of 6 bits, lowest bits first, so four in three bytes
 *       sparse: runs of equal registers
 *                 00nnnnnn            n + 1 registers without an element
 *                 01nnnnnn nnnnnnnn   the same, for long runs
 *                 1rrrrrnn            n + 1 registers of rank r + 1
 *
 * A value begins sparse, and becomes dense when it grows past a limit or a rank past 32.
 *
 * Sources: Flajolet and others, "HyperLogLog" (2007), for the registers; Otmar Ertl, "New cardinality
 * estimation algorithms for HyperLogLog sketches" (arXiv:1702.01284), for the count; the layout is that
 * of Redis 7.0. Process: any; private memory only.
 */
#ifndef KVSTASH_TYPES_TYPE_HYPERLOGLOG_H
#define KVSTASH_TYPES_TYPE_HYPERLOGLOG_H

#include "runtime/value/type_string.h"

#define TYPE_HYPERLOGLOG_REGISTERS 16384u
#define TYPE_HYPERLOGLOG_HEAD 16u
#define TYPE_HYPERLOGLOG_DENSE_LEN (TYPE_HYPERLOGLOG_HEAD + TYPE_HYPERLOGLOG_REGISTERS / 4 * 3)
/* No sparse value is longer that tells of each register once. */
#define TYPE_HYPERLOGLOG_SPARSE_MAX (TYPE_HYPERLOGLOG_HEAD + TYPE_HYPERLOGLOG_REGISTERS * 2)

/* What an element means to a HyperLogLog. */
struct hyperloglog_mark {
    uint16_t at;  /* register */
    uint8_t rank; /* 1 .. 51 */
};
struct hyperloglog_mark type_hyperloglog_mark(const char *element, size_t n);

/* Has the string the head of a HyperLogLog, and the length that goes with it? Its registers may still be
 * damaged; what reads them says so. */
bool type_hyperloglog_is_one(const struct string_view *v);
bool type_hyperloglog_is_dense(const struct string_view *v);

/* ---- in a string, where it lies ---------------------------------------------------------------------- */

#define TYPE_HYPERLOGLOG_COUNT 8u              /* where the stored count is: 8 bytes */
#define TYPE_HYPERLOGLOG_OUTDATED (1ull << 63) /* part of it */
uint64_t type_hyperloglog_stored_count(const struct string_view *v);

#define TYPE_HYPERLOGLOG_GROUP 3u /* bytes of four registers of a dense value */

/* Where in the string the register's group begins. */
static inline size_t
type_hyperloglog_group_at(unsigned reg)
{
    return TYPE_HYPERLOGLOG_HEAD + reg / 4 * TYPE_HYPERLOGLOG_GROUP;
}
/* Gives the register in its group the rank; false: it had one as high. */
bool type_hyperloglog_group_raise(char group[TYPE_HYPERLOGLOG_GROUP], struct hyperloglog_mark mark);

/* ---- a value in private memory ---------------------------------------------------------------------- */

struct hyperloglog {
    size_t len;
    char bytes[TYPE_HYPERLOGLOG_SPARSE_MAX + 8];
};

enum hyperloglog_change { HYPERLOGLOG_SAME, HYPERLOGLOG_RAISED, HYPERLOGLOG_DAMAGED };

/* One without elements; sparse. */
void type_hyperloglog_init(struct hyperloglog *h);
/* A copy of a string that is one; false: it is damaged, being longer than any. */
bool type_hyperloglog_read(struct hyperloglog *h, const struct string_view *v);

/* Gives a register a rank unless it has one as high. A sparse value that would become longer than
 * sparse_max becomes dense. DAMAGED: the value may be half changed and must be dropped. */
enum hyperloglog_change type_hyperloglog_raise(
    struct hyperloglog *h, struct hyperloglog_mark mark, size_t sparse_max);
/* False: damaged, and unchanged. */
bool type_hyperloglog_make_dense(struct hyperloglog *h);

/* Says that the stored count is out of date. */
void type_hyperloglog_outdate(struct hyperloglog *h);
/* Counts anew. False: damaged. */
bool type_hyperloglog_count(const struct hyperloglog *h, uint64_t *count);

/* ---- registers, a byte each --------------------------------------------------------------------------- */

/* Raises ranks to the value's where those are higher, which joins the two. False: damaged. */
bool type_hyperloglog_join(const struct hyperloglog *h, uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS]);
/* The same with a string that is one. It reads a dense value where that lies. */
bool type_hyperloglog_join_string(
    const struct string_view *v, uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS]);
/* type_hyperloglog_raise for each register with a rank, in their order. The value must not be
 * damaged. `ranks` may be raised to the value's. */
void type_hyperloglog_raise_all(
    struct hyperloglog *h, uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS], size_t sparse_max);
uint64_t type_hyperloglog_count_ranks(const uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS]);

/* The run that begins at `at` of a sparse value; returns where the next one does. */
struct hyperloglog_run {
    unsigned count; /* registers */
    uint8_t rank;   /* 0: no element */
};
size_t type_hyperloglog_run(const struct hyperloglog *h, size_t at, struct hyperloglog_run *run);

#endif
