/* type_elements.h - reads and edits a "run": strings one after the other in Redis's listpack
 * encoding, without the listpack's header and end mark.
 *
 * Small lists, sets and sorted sets, the packs of large lists, and the nodes of streams are such
 * runs, so files and DUMP copy them. A string has exactly one form: the shortest integer encoding
 * if it is the decimal text of an integer, else its bytes after the shortest head. So equal strings
 * are equal bytes, and searching compares encodings:
 *
 *     struct type_element e;
 *     type_element_of(&e, bytes, n);
 *     at = type_elements_find(region, run, used, 0, 1, &e);          at == used: not there
 *     used = type_elements_edit(run, used, at, type_elements_size(run + at), &e, 1);
 *
 * A string of more than TYPE_ELEMENT_MAX bytes lies in a blob. Its element, in an encoding that
 * listpacks do not use, has the blob and its birth epoch, because a snapshot's frozen leaves may
 * refer to the same blob. Such a run is not a listpack.
 *
 *   0xF5 | struct type_element_blob_sh | 25
 *
 * All functions work on plain memory. The caller writes the undo records, checks for room, and
 * frees blobs. Runs in the region are trusted; all others go through type_elements_check.
 * Locks: those of the memory. Fails: never.
 */
#ifndef KVSTASH_TYPES_TYPE_ELEMENTS_H
#define KVSTASH_TYPES_TYPE_ELEMENTS_H

#include "lib/format/listpack.h"
#include "runtime/value/type_string.h"

#define TYPE_ELEMENTS_ENTRY_MAX                                                                    \
    4000u /* bytes of a run that lies in a key's entry; longer values take their large form */
#define TYPE_ELEMENT_MAX 8000u /* bytes of a string that lies in a run itself */

struct type_element_blob_sh {
    struct shm_blob_sh blob;
    uint64_t birth; /* snapshot epoch in which the blob was made; its lower 32 bits */
};

#define TYPE_ELEMENT_BLOB 0xF5u /* its encoding */
#define TYPE_ELEMENT_BLOB_HEAD (1 + sizeof(struct type_element_blob_sh))

/* An encoded string, ready to be searched for or written. The bytes stay the caller's. */
struct type_element {
    const char *bytes;
    size_t len;
    size_t size;     /* of the whole element */
    uint8_t content; /* does the string itself follow the head? */
    uint8_t nhead;
    uint8_t head[TYPE_ELEMENT_BLOB_HEAD];
};

void type_element_of(struct type_element *e, const char *bytes, size_t n);
/* The same for runs that hold strings of any length inline (nodes of streams). */
void type_element_of_any(struct type_element *e, const char *bytes, size_t n);
/* The same for a number, as if for its decimal text; e->bytes is NULL. */
void type_element_of_int(struct type_element *e, int64_t number);
/* Does it need a blob? It can be searched for without one, but not written. */
static inline bool
type_element_is_long(const struct type_element *e)
{
    return e->head[0] == TYPE_ELEMENT_BLOB;
}
/* Makes the blob of a long element. False: tx->want. */
bool type_element_store(struct shm_tx *tx, unsigned shard, struct type_element *e);
/* Writes its e->size bytes, and returns their end. */
uint8_t *type_element_write(uint8_t *to, const struct type_element *e);

/* ---- stepping: offsets of elements in a run ---- */

/* Bytes of the element at p. */
static inline size_t
type_elements_size(const uint8_t *p)
{
    static const uint8_t sizes[] = {4, 5, 6, 10, TYPE_ELEMENT_BLOB_HEAD + 1};
    unsigned b = p[0];
    if (b < 0xC0)
        return b < 0x80 ? 2 : 2 + (b & 0x3F);
    if (b < 0xE0)
        return 3;
    if (b > 0xF0)
        return sizes[b - 0xF1];
    size_t size = b < 0xF0 ? 2 + ((b & 0x0F) << 8 | p[1])
                           : 5 + (size_t)listpack_little(p + 1, 4, false);
    return size + listpack_back_bytes(size);
}
/* Bytes of the element that ends before p. */
static inline size_t
type_elements_size_before(const uint8_t *p)
{
    size_t size = p[-1] & 127, n = 1;
    for (; p[-(ptrdiff_t)n] & 128; n++)
        size |= (size_t)(p[-(ptrdiff_t)n - 1] & 127) << (7 * n);
    return size + n;
}
/* Where element i of `count` begins (i == count: the end), from the nearer end. */
size_t type_elements_seek(const uint8_t *run, size_t used, uint64_t count, uint64_t i);

/* ---- reading ---- */

/* The string at p. The view is valid as long as the bytes stay. */
void type_elements_view(struct string_view *v, const struct shm_region *r, const uint8_t *p);
/* Reads the element as a number. False: it is not one. */
bool type_elements_int(const uint8_t *p, int64_t *number);
/* Reads the element's blob. False: it has none. */
static inline bool
type_elements_blob(const uint8_t *p, struct type_element_blob_sh *blob)
{
    if (p[0] != TYPE_ELEMENT_BLOB)
        return false;
    memcpy(blob, p + 1, sizeof *blob);
    return true;
}

/* ---- comparing; only blobs need the region --------------------------------------------------- */

bool type_elements_blob_equal(
    const struct shm_region *r, const uint8_t *p, const struct type_element *e);
static inline bool
type_elements_equal(const struct shm_region *r, const uint8_t *p, const struct type_element *e)
{
    if (__builtin_expect(p[0] != e->head[0], 1))
        return false;
    if (__builtin_expect(type_element_is_long(e), 0))
        return type_elements_blob_equal(r, p, e);
    return bytes_equal((const char *)p, (const char *)e->head, e->nhead) &&
        (!e->content || bytes_equal((const char *)p + e->nhead, e->bytes, e->len));
}
/* The first element equal to e at `from` or each `step` elements further; `used`: none. `from`
 * is an element or the end, and the run has whole steps from there. */
size_t type_elements_find(const struct shm_region *r, const uint8_t *run, size_t used, size_t from,
    unsigned step, const struct type_element *e);
/* Compares the string at p with these bytes, by memcmp and then by length. Returns less than, equal
 * to or more than 0. */
int type_elements_compare(
    const struct shm_region *r, const uint8_t *p, const char *bytes, size_t n);

/* ---- changing ---- */

/* Copies the run with the `old` bytes at `at` replaced by n elements; returns the new size. */
size_t type_elements_compose(uint8_t *to, const uint8_t *run, size_t used, size_t at, size_t old,
    const struct type_element *e, unsigned n);
/* The same in place. The elements' bytes must not lie in the run. */
size_t type_elements_edit(
    uint8_t *run, size_t used, size_t at, size_t old, const struct type_element *e, unsigned n);

/* ---- bytes that are not trusted ---- */

/* The size of the element at p if it lies within n bytes and has the one form that its string gets;
 * else 0. It does not check the blob that an element refers to. */
size_t type_elements_check(const uint8_t *p, size_t n);

#endif
