/* type_elements.c - see type_elements.h. */
#include "runtime/value/type_elements.h"

#include "lib/base/apart.h"

_Static_assert(
    TYPE_ELEMENT_BLOB_HEAD == 25 && sizeof((struct type_element){0}.head) >= LISTPACK_HEAD_MAX,
    "heads have room");

/* ---- making an element ---- */

static void
finish_head(struct type_element *e, size_t nhead, bool content)
{
    size_t size = nhead + (content ? e->len : 0);
    e->nhead = (uint8_t)nhead;
    e->content = content;
    e->size = size + listpack_back_bytes(size);
}

void
type_element_of_int(struct type_element *e, int64_t number)
{
    e->bytes = NULL;
    e->len = 0;
    finish_head(e, listpack_int_write(number, e->head), false);
}

void
type_element_of_any(struct type_element *e, const char *bytes, size_t n)
{
    int64_t number;
    bool is_int = decimal_read(bytes, n, &number);
    e->bytes = bytes;
    e->len = n;
    finish_head(
        e, is_int ? listpack_int_write(number, e->head) : listpack_head_write(n, e->head), !is_int);
}

void
type_element_of(struct type_element *e, const char *bytes, size_t n)
{
    if (n <= TYPE_ELEMENT_MAX) {
        type_element_of_any(e, bytes, n);
        return;
    }
    e->bytes = bytes;
    e->len = n;
    e->head[0] = TYPE_ELEMENT_BLOB;
    finish_head(e, TYPE_ELEMENT_BLOB_HEAD, false);
}

bool
type_element_store(struct shm_tx *tx, unsigned shard, struct type_element *e)
{
    struct type_element_blob_sh blob;
    if (!type_element_is_long(e))
        return true;
    if (!shm_blob_create(tx, shard, &blob.blob, e->bytes, e->len))
        return false;
    blob.birth = (uint32_t)atomic_load_explicit(
        &tx->region->header->snapshot_epoch, memory_order_relaxed);
    memcpy(e->head + 1, &blob, sizeof blob);
    return true;
}

uint8_t *
type_element_write(uint8_t *to, const struct type_element *e)
{
    size_t size = e->nhead;
    memcpy(to, e->head, size);
    if (e->content) {
        bytes_copy((char *)to + size, e->bytes, e->len);
        size += e->len;
    }
    return to + size + listpack_back_write(size, to + size);
}

/* ---- stepping ---- */

size_t
type_elements_seek(const uint8_t *run, size_t used, uint64_t count, uint64_t i)
{
    size_t at = 0;
    if (i <= count / 2) {
        for (; i; i--)
            at += type_elements_size(run + at);
        return at;
    }
    for (at = used; i < count; i++)
        at -= type_elements_size_before(run + at);
    return at;
}

/* ---- reading ---- */

bool
type_elements_int(const uint8_t *p, int64_t *number)
{
    struct listpack_head h;
    if (!listpack_head_read(p, LISTPACK_HEAD_MAX, &h) || !h.is_number)
        return false;
    *number = h.content ? listpack_little(p + h.bytes, h.content, true) : h.number;
    return true;
}

static APART void
view_blob(struct string_view *v, const struct shm_region *r, const uint8_t *p)
{
    struct type_element_blob_sh blob;
    memcpy(&blob, p + 1, sizeof blob);
    v->bytes = NULL;
    v->region = r;
    v->blob = blob.blob;
    v->len = blob.blob.len;
}

void
type_elements_view(struct string_view *v, const struct shm_region *r, const uint8_t *p)
{
    struct listpack_head h;
    if (p[0] == TYPE_ELEMENT_BLOB) {
        view_blob(v, r, p);
        return;
    }
    listpack_head_read(p, LISTPACK_HEAD_MAX, &h);
    v->region = NULL;
    v->bytes = h.is_number ? NULL : (const char *)p + h.bytes;
    v->len = h.is_number
        ? decimal_write(
              h.content ? listpack_little(p + h.bytes, h.content, true) : h.number, v->digits)
        : h.content;
}

/* ---- comparing ---- */

int
type_elements_compare(const struct shm_region *r, const uint8_t *p, const char *bytes, size_t n)
{
    struct string_view v;
    type_elements_view(&v, r, p);
    return type_string_compare(&v, bytes, n);
}

APART bool
type_elements_blob_equal(const struct shm_region *r, const uint8_t *p, const struct type_element *e)
{
    struct string_view v;
    view_blob(&v, r, p);
    return v.len == e->len && type_string_compare(&v, e->bytes, e->len) == 0;
}

/* For a string of 8 to 63 bytes, whose head is one byte. Names often share their length and a
 * prefix, so this compares the ends first. */
static size_t
find_string(
    const uint8_t *run, size_t used, size_t from, unsigned step, const struct type_element *e)
{
    const size_t size = e->size, tail_at = e->nhead + e->len - sizeof(uint64_t);
    const uint64_t tail = bytes_load8(e->bytes + e->len - sizeof tail);
    const uint8_t *p = run + from, *end = run + used, head = e->head[0];
    while (p < end) {
        if (p[0] != head)
            p += type_elements_size(p);
        else if (bytes_load8((const char *)p + tail_at) != tail ||
            !bytes_equal((const char *)p + 1, e->bytes, e->len))
            p += size;
        else
            break;
        if (step == 2)
            p += type_elements_size(p);
    }
    return (size_t)(p - run);
}

size_t
type_elements_find(const struct shm_region *r, const uint8_t *run, size_t used, size_t from,
    unsigned step, const struct type_element *e)
{
    size_t at = from;
    if (at < used && e->content && e->nhead == 1 && e->len >= sizeof(uint64_t) && step <= 2)
        return find_string(run, used, from, step, e);
    while (at < used && !type_elements_equal(r, run + at, e)) {
        for (unsigned i = 0; i < step; i++)
            at += type_elements_size(run + at);
    }
    return at;
}

/* ---- changing ---- */

static size_t
size_of(const struct type_element *e, unsigned n)
{
    size_t size = 0;
    for (unsigned i = 0; i < n; i++)
        size += e[i].size;
    return size;
}

static uint8_t *
write_all(uint8_t *to, const struct type_element *e, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        to = type_element_write(to, &e[i]);
    return to;
}

size_t
type_elements_compose(uint8_t *to, const uint8_t *run, size_t used, size_t at, size_t old,
    const struct type_element *e, unsigned n)
{
    size_t rest = used - at - old;
    if (at > 0) /* an empty run may be NULL */
        memcpy(to, run, at);
    uint8_t *end = write_all(to + at, e, n);
    if (rest > 0)
        memcpy(end, run + at + old, rest);
    return (size_t)(end - to) + rest;
}

size_t
type_elements_edit(
    uint8_t *run, size_t used, size_t at, size_t old, const struct type_element *e, unsigned n)
{
    size_t new = size_of(e, n);
    memmove(run + at + new, run + at + old, used - at - old);
    write_all(run + at, e, n);
    return used - old + new;
}

/* ---- bytes that are not trusted ---- */

/* Encodes the string or number with this head again. False: it does not lie within n bytes. */
static bool
encode_again(struct type_element *e, const struct listpack_head *h, const uint8_t *p, size_t n)
{
    if (h->content > n - h->bytes)
        return false;
    if (h->is_number)
        type_element_of_int(
            e, h->content ? listpack_little(p + h->bytes, h->content, true) : h->number);
    else
        type_element_of(e, (const char *)p + h->bytes, h->content);
    return true;
}

size_t
type_elements_check(const uint8_t *p, size_t n)
{
    struct listpack_head h;
    struct type_element e;
    uint8_t back[LISTPACK_BACK_MAX];
    if (n == 0)
        return 0;
    if (p[0] == TYPE_ELEMENT_BLOB) {
        size_t size = TYPE_ELEMENT_BLOB_HEAD + 1;
        return n >= size && p[size - 1] == TYPE_ELEMENT_BLOB_HEAD ? size : 0;
    }
    if (!listpack_head_read(p, n, &h) || !encode_again(&e, &h, p, n) || e.size > n ||
        memcmp(p, e.head, e.nhead) != 0)
        return 0;
    size_t nback = listpack_back_write(e.nhead + (e.content ? e.len : 0), back);
    return memcmp(p + e.size - nback, back, nback) == 0 ? e.size : 0;
}
