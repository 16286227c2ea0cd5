/* type_count_min.c - count-min sketches (see type_count_min.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/sketch/type_count_min.h"

#include "lib/format/rdb_module.h"
#include "runtime/value/type_flat.h"
#include "runtime/value/type_module.h"
#include "types/sketch/counter_pieces.h"
#include "types/sketch/counter_rows.h"

#define WRITE_VERSION 0u
#define BYTES_PER_STEP 1024u
#define ROW_COST 64u       /* finding a counter takes as long as hashing so many bytes */
#define CELLS_AT_ONCE 512u /* of a merge */

/* The section's head. T. */
struct head_sh {
    uint64_t width, depth, total, unused[5];
};
_Static_assert(sizeof(struct head_sh) == TYPE_FLAT_HEAD, "a section's head");

struct sketch {
    struct type_flat_cells cells;
    struct head_sh head;
};

static void
open_sketch(struct sketch *s, const struct type_at *v)
{
    type_flat_open(&s->cells, v);
    memcpy(&s->head, type_flat_cell(&s->cells, 0), sizeof s->head);
}

/* ---- items ----------------------------------------------------------------------------------- */

/* type_count_min_fits keeps both measures within 32 bits. */
static struct counter_rows
rows_of(const struct sketch *s, const char *item, size_t len)
{
    return (struct counter_rows){.cells = &s->cells,
        .width = (uint32_t)s->head.width,
        .depth = (uint32_t)s->head.depth,
        .size = sizeof(uint32_t),
        .item = item,
        .len = len};
}

static uint32_t
cell_at(const struct sketch *s, size_t at)
{
    uint32_t cell;
    memcpy(&cell, type_flat_cell(&s->cells, at), sizeof cell);
    return cell;
}

uint64_t
type_count_min_steps(const struct type_at *v, size_t len)
{
    return 1 + type_count_min_info(v).depth * (ROW_COST + len) / BYTES_PER_STEP;
}

uint32_t
type_count_min_count(const struct type_at *v, const char *item, size_t len)
{
    struct sketch s;
    uint32_t count = UINT32_MAX;
    open_sketch(&s, v);
    struct counter_rows rows = rows_of(&s, item, len);
    for (uint32_t row = 0; row < s.head.depth; row++) {
        uint32_t cell = cell_at(&s, counter_rows_place(&rows, row));
        count = cell < count ? cell : count;
    }
    return count;
}

bool
type_count_min_add(struct type_at *v, const char *item, size_t len, uint64_t n, uint32_t *count)
{
    struct sketch s;
    open_sketch(&s, v);
    *count = UINT32_MAX;
    struct counter_rows rows = rows_of(&s, item, len);
    for (uint32_t row = 0; row < s.head.depth; row++) {
        size_t at = counter_rows_place(&rows, row);
        uint32_t cell = cell_at(&s, at);
        cell = n > UINT32_MAX - cell ? UINT32_MAX : cell + (uint32_t)n;
        *count = cell < *count ? cell : *count;
        if (n > 0 && !type_flat_set(&s.cells, at, &cell, sizeof cell))
            return false;
    }
    s.head.total += n;
    return type_flat_set(
        &s.cells, offsetof(struct head_sh, total), &s.head.total, sizeof s.head.total);
}

bool
type_count_min_subtract(struct type_at *v, const char *item, size_t len, uint64_t n)
{
    struct sketch s;
    xassert(n <= type_count_min_count(v, item, len));
    open_sketch(&s, v);
    struct counter_rows rows = rows_of(&s, item, len);
    for (uint32_t row = 0; row < s.head.depth; row++) {
        size_t at = counter_rows_place(&rows, row);
        uint32_t cell = cell_at(&s, at) - (uint32_t)n;
        if (!type_flat_set(&s.cells, at, &cell, sizeof cell))
            return false;
    }
    s.head.total -= n < s.head.total ? n : s.head.total;
    return type_flat_set(
        &s.cells, offsetof(struct head_sh, total), &s.head.total, sizeof s.head.total);
}

/* ---- merging --------------------------------------------------------------------------------- */

/* Adds weight * n to *sum. False: it is beyond 64 bits. */
static bool
add_weighted(int64_t *sum, uint64_t n, int64_t weight)
{
    int64_t product;
    return !__builtin_mul_overflow(n, weight, &product) &&
        !__builtin_add_overflow(*sum, product, sum);
}

/* The cells from `at` on of all terms together. False: one is no count. */
static bool
sum_cells(const struct type_count_min_term *terms, size_t n, size_t at, size_t cells,
    uint32_t sums[CELLS_AT_ONCE])
{
    int64_t wide[CELLS_AT_ONCE] = {0};
    uint32_t part[CELLS_AT_ONCE];
    for (size_t k = 0; k < n; k++) {
        struct string_view value;
        shm_region_progress(terms[k].from.region);
        type_string_view(&value, terms[k].from.region, terms[k].from.entry);
        type_string_copy(&value, at, (char *)part, cells * sizeof part[0]);
        for (size_t i = 0; i < cells; i++)
            if (!add_weighted(&wide[i], part[i], terms[k].weight))
                return false;
    }
    for (size_t i = 0; i < cells; i++) {
        if (wide[i] < 0 || wide[i] > UINT32_MAX)
            return false;
        sums[i] = (uint32_t)wide[i];
    }
    return true;
}

/* Looks at all sums, and writes them if to is not NULL. */
static enum type_count_min_merged
go_through(const struct type_count_min_term *terms, size_t n, size_t all, struct type_at *to)
{
    uint32_t sums[CELLS_AT_ONCE];
    for (size_t cell = 0; cell < all; cell += CELLS_AT_ONCE) {
        size_t cells = all - cell < CELLS_AT_ONCE ? all - cell : CELLS_AT_ONCE;
        size_t at = TYPE_FLAT_HEAD + cell * sizeof sums[0];
        if (!sum_cells(terms, n, at, cells, sums))
            return TYPE_COUNT_MIN_OVERFLOW;
        if (to && !type_flat_write(to, at, sums, cells * sizeof sums[0]))
            return TYPE_COUNT_MIN_FAILED;
    }
    return TYPE_COUNT_MIN_MERGED;
}

enum type_count_min_merged
type_count_min_merge(struct type_at *v, const struct type_count_min_term *terms, size_t n)
{
    struct type_count_min info = type_count_min_info(v);
    size_t all = info.width * info.depth;
    int64_t total = 0;
    for (size_t k = 0; k < n; k++)
        if (!add_weighted(&total, type_count_min_info(&terms[k].from).total, terms[k].weight))
            return TYPE_COUNT_MIN_OVERFLOW;
    if (total < 0 || go_through(terms, n, all, NULL) != TYPE_COUNT_MIN_MERGED)
        return TYPE_COUNT_MIN_OVERFLOW;
    if (go_through(terms, n, all, v) != TYPE_COUNT_MIN_MERGED ||
        !type_flat_write(v, offsetof(struct head_sh, total), &total, sizeof total))
        return TYPE_COUNT_MIN_FAILED;
    return TYPE_COUNT_MIN_MERGED;
}

/* ---- the sketch ------------------------------------------------------------------------------ */

bool
type_count_min_fits(uint64_t width, uint64_t depth)
{
    return width > 0 && depth > 0 && width <= SHM_BLOB_MAX / depth &&
        width * depth <= (SHM_BLOB_MAX - TYPE_FLAT_HEAD) / sizeof(uint32_t);
}

bool
type_count_min_make(struct type_at *v, uint64_t width, uint64_t depth)
{
    struct head_sh head = {.width = width, .depth = depth};
    return type_flat_add(v, (const char *)&head, NULL, width * depth * sizeof(uint32_t));
}

struct type_count_min
type_count_min_info(const struct type_at *v)
{
    struct sketch s;
    open_sketch(&s, v);
    return (struct type_count_min){s.head.width, s.head.depth, s.head.total};
}

/* ---- files ----------------------------------------------------------------------------------- */

static bool
section(
    const char head[TYPE_FLAT_HEAD], enum type_flat_side side, struct type_sink *to, uint64_t *n)
{
    struct head_sh h;
    memcpy(&h, head, sizeof h);
    *n = h.width * h.depth * sizeof(uint32_t);
    return side == TYPE_FLAT_AFTER ||
        (type_module_give_number(to, h.width) && type_module_give_number(to, h.depth) &&
            type_module_give_number(to, h.total));
}

/* What comes, in this order. */
enum { AT_WIDTH, AT_DEPTH, AT_TOTAL, AT_CELL_SIZE, AT_CELLS, AT_END };
/* state[AT_CELL_SIZE] has the number of the next part, and above these bits the size of a cell. */
#define PART_BITS 8u

/* No real file has confirmed the layout of encoding 1. So a value that does not fit it counts as
 * unknown instead of damaged, and can be skipped. */
static const char *
exceeds(struct rdb_read *r, unsigned version)
{
    const char *odd = version > 0 ? "a count-min sketch in a layout that is not known" : NULL;
    uint64_t n[AT_CELLS] = {0};
    enum rdb_module_opcode kind;
    for (unsigned i = 0; i < (version > 0 ? AT_CELLS : AT_CELL_SIZE); i++)
        if (!rdb_module_skim(r, &kind, &n[i]) || kind != RDB_MODULE_UINT)
            return odd;
    if (n[AT_CELL_SIZE] == sizeof(uint64_t))
        return "a count-min sketch with CELL_SIZE 8; counters here have 32 bits";
    uint64_t cells, bytes, none;
    const uint64_t size = version > 0 ? n[AT_CELL_SIZE] : sizeof(uint32_t);
    const bool is_sound = (size == 1 || size == 2 || size == 4) &&
        rdb_module_skim(r, &kind, &bytes) && kind == RDB_MODULE_STRING && bytes > 0 &&
        !__builtin_mul_overflow(n[AT_WIDTH], n[AT_DEPTH], &cells) && bytes / size == cells;
    if (!is_sound)
        return odd;
    if (!type_count_min_fits(n[AT_WIDTH], n[AT_DEPTH]))
        return "a value of this type must be smaller than 512 MiB";
    return rdb_module_skim(r, &kind, &none) && kind == RDB_MODULE_EOF ? NULL : odd;
}

/* Cells of 1 or 2 bytes become cells of 4. */
static bool
widen_cells(struct type_at *v, const char *narrow, size_t all, size_t size)
{
    for (size_t cell = 0; cell < all; cell += CELLS_AT_ONCE) {
        const size_t cells = all - cell < CELLS_AT_ONCE ? all - cell : CELLS_AT_ONCE;
        uint32_t wide[CELLS_AT_ONCE] = {0};
        for (size_t i = 0; i < cells; i++)
            memcpy(&wide[i], narrow + (cell + i) * size, size); /* little-endian */
        shm_region_progress(v->region);
        if (!type_flat_write(v, TYPE_FLAT_HEAD + cell * sizeof *wide, wide, cells * sizeof *wide))
            return false;
    }
    return true;
}

static bool
take_cells(struct type_take *t, const struct rdb_string *cells)
{
    const struct head_sh head = {
        .width = t->state[AT_WIDTH], .depth = t->state[AT_DEPTH], .total = t->state[AT_TOTAL]};
    const size_t size = t->version > 0 ? t->state[AT_CELL_SIZE] >> PART_BITS : sizeof(uint32_t);
    const size_t all = head.width * head.depth;
    /* The sizes come from RESTORE, and must agree with the bytes (CVE-2026-25589). */
    if (!type_count_min_fits(head.width, head.depth) || cells->len != all * size)
        return false;
    if (size == sizeof(uint32_t))
        return type_flat_add(&t->at, (const char *)&head, rdb_string_bytes(cells), cells->len);
    return type_flat_add(&t->at, (const char *)&head, NULL, all * sizeof(uint32_t)) &&
        widen_cells(&t->at, rdb_string_bytes(cells), all, size);
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    uint64_t part = t->state[AT_CELL_SIZE]++ % (1u << PART_BITS);
    part += t->version == 0 && part >= AT_CELL_SIZE;
    if (part == AT_END)
        return p->part == RDB_MODULE_EOF;
    if (p->part != (part == AT_CELLS ? RDB_MODULE_STRING : RDB_MODULE_UINT))
        return false;
    if (part == AT_CELLS)
        return take_cells(t, &p->value);
    if (part == AT_CELL_SIZE) {
        t->state[AT_CELL_SIZE] |= p->count << PART_BITS;
        return p->count == 1 || p->count == 2 || p->count == 4;
    }
    t->state[part] = p->count;
    return true;
}

bool
type_count_min_append_record(struct type_at *v, struct type_append *in)
{
    struct sketch s;
    open_sketch(&s, v);
    uint64_t measures[] = {s.head.width, s.head.depth};
    return counter_pieces_append(v, in, sizeof(uint32_t), measures) &&
        type_flat_write(v, offsetof(struct head_sh, width), measures, sizeof measures);
}

/* ---- the row --------------------------------------------------------------------------------- */

const struct type_ops type_count_min_ops = {
    .name = "CMSk-TYPE",
    .module = {"CMSk-TYPE", WRITE_VERSION},
    .encoding = TYPE_FLAT_ENCODINGS,
    .length = type_flat_length,
    .give = type_flat_give,
    .take = take,
    .exceeds = exceeds,
    .section = section,
};
