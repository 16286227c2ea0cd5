/* type_stream_node.c - reading and writing nodes of a stream (see type_stream_node.h). */
#include "types/stream/type_stream_node.h"

#define OF_COMMON 3u /* items of an entry beside its strings: flags, ms, seq */
#define OF_OTHER 4u  /* and the number of fields */

#define LISTPACK_ENDS 7u /* bytes of a listpack before and behind its elements */

static size_t
number_size(int64_t number)
{
    struct type_element e;
    type_element_of_int(&e, number);
    return e.size;
}

static int64_t
number_at(const uint8_t *p)
{
    int64_t number = p[0];
    if (p[0] >= 0x80)
        xassert(type_elements_int(p, &number));
    return number;
}

/* The number at *at, which moves behind it. */
static int64_t
take_number(const struct type_stream_node *n, size_t *at)
{
    int64_t number = number_at(n->run + *at);
    *at += type_elements_size(n->run + *at);
    return number;
}

static size_t
skip(const struct type_stream_node *n, size_t at, uint64_t elements)
{
    for (; elements > 0; elements--)
        at += type_elements_size(n->run + at);
    return at;
}

/* ---- reading ---- */

void
type_stream_node_open(struct type_stream_node *n, struct rdb_id id, const uint8_t *run, size_t used)
{
    size_t at = 0;
    *n = (struct type_stream_node){.id = id, .run = run, .used = used};
    n->fields = (uint64_t)take_number(n, &at);
    n->names = at;
    n->entries = skip(n, at, n->fields + 1);
}

size_t
type_stream_listpack_size(uint64_t live, uint64_t deleted, size_t used)
{
    return LISTPACK_ENDS + number_size((int64_t)live) + number_size((int64_t)deleted) + used;
}

static void
read_entry(const struct type_stream_node *n, struct type_stream_entry *e, size_t at)
{
    e->from = at;
    int64_t flags = take_number(n, &at);
    e->deleted = flags & TYPE_STREAM_FLAG_DELETED;
    e->common = flags & TYPE_STREAM_FLAG_COMMON;
    e->id.ms = n->id.ms + (uint64_t)take_number(n, &at);
    e->id.seq = n->id.seq + (uint64_t)take_number(n, &at);
    e->fields = e->common ? n->fields : (uint64_t)take_number(n, &at);
    e->name = n->names;
    e->at = at;
}

bool
type_stream_node_next(const struct type_stream_node *n, struct type_stream_entry *e)
{
    size_t at = n->entries;
    if (e->from)
        at = skip(n, e->at, (e->common ? e->fields : 2 * e->fields) + 1);
    if (at < n->used) {
        read_entry(n, e, at);
        return true;
    }
    *e = (struct type_stream_entry){0};
    return false;
}

bool
type_stream_node_prev(const struct type_stream_node *n, struct type_stream_entry *e)
{
    size_t at = e->from ? e->from : n->used;
    if (at > n->entries) {
        at -= type_elements_size_before(n->run + at);
        for (int64_t items = number_at(n->run + at); items > 0; items--)
            at -= type_elements_size_before(n->run + at);
        read_entry(n, e, at);
        return true;
    }
    *e = (struct type_stream_entry){0};
    return false;
}

void
type_stream_entry_field(const struct type_stream_node *n, struct type_stream_entry *e,
    const uint8_t **name, const uint8_t **value)
{
    size_t *from = e->common ? &e->name : &e->at;
    xassert_debug(e->fields > 0);
    *name = n->run + *from;
    *from += type_elements_size(*name);
    *value = n->run + e->at;
    e->at += type_elements_size(*value);
    e->fields--;
}

/* ---- writing ---- */

void
type_stream_fields_init(struct type_stream_fields *f, uint64_t fields, size_t bytes)
{
    *f = (struct type_stream_fields){0};
    buf_reserve(&f->run, bytes + 2 * fields * (LISTPACK_HEAD_MAX + LISTPACK_BACK_MAX));
}

void
type_stream_fields_free(struct type_stream_fields *f)
{
    buf_destroy(&f->run);
}

static size_t
add_string(struct buf *run, const char *bytes, size_t n)
{
    struct type_element e;
    type_element_of_any(&e, bytes, n);
    if (!buf_reserve(run, e.size))
        return 0;
    type_element_write((uint8_t *)run->data + run->len, &e);
    run->len += e.size;
    return e.size;
}

void
type_stream_fields_add(
    struct type_stream_fields *f, const char *name, size_t nlen, const char *value, size_t vlen)
{
    f->names += add_string(&f->run, name, nlen);
    add_string(&f->run, value, vlen);
    f->bytes += nlen + vlen;
    f->count++;
}

/* The element at *at, which moves behind it. */
static const uint8_t *
take_element(const struct type_stream_fields *f, size_t *at, size_t *size)
{
    const uint8_t *p = (const uint8_t *)f->run.data + *at;
    *size = type_elements_size(p);
    *at += *size;
    return p;
}

void
type_stream_fields_count(struct type_stream_fields *f)
{
    size_t at = 0, size;
    f->count = f->bytes = f->names = 0;
    while (at < f->run.len) {
        struct string_view v;
        type_elements_view(&v, NULL, take_element(f, &at, &size));
        f->names += size;
        f->bytes += v.len;
        type_elements_view(&v, NULL, take_element(f, &at, &size));
        f->bytes += v.len;
        f->count++;
    }
}

bool
type_stream_node_has_names(const struct type_stream_node *n, const struct type_stream_fields *f)
{
    size_t at = 0, common = n->names, size, value;
    if (f->count != n->fields)
        return false;
    for (uint64_t i = 0; i < f->count; i++) {
        const uint8_t *name = take_element(f, &at, &size);
        if (size > n->used - common ||
            !bytes_equal((const char *)name, (const char *)n->run + common, size))
            return false;
        common += size;
        take_element(f, &at, &value);
    }
    return true;
}

static uint8_t *
write_number(uint8_t *to, int64_t number)
{
    struct type_element e;
    type_element_of_int(&e, number);
    return type_element_write(to, &e);
}

/* Copies the names (first 0) or the values (1). */
static uint8_t *
write_half(uint8_t *to, const struct type_stream_fields *f, unsigned first)
{
    size_t at = 0, size;
    for (uint64_t i = 0; i < 2 * f->count; i++) {
        const uint8_t *p = take_element(f, &at, &size);
        if (i % 2 != first)
            continue;
        bytes_copy((char *)to, (const char *)p, size);
        to += size;
    }
    return to;
}

size_t
type_stream_head_size(const struct type_stream_fields *f)
{
    return number_size((int64_t)f->count) + f->names + number_size(0);
}

void
type_stream_head_write(uint8_t *to, const struct type_stream_fields *f)
{
    write_number(write_half(write_number(to, (int64_t)f->count), f, 0), 0);
}

static int64_t
items_of(const struct type_stream_fields *f, bool common)
{
    return (int64_t)(common ? OF_COMMON + f->count : OF_OTHER + 2 * f->count);
}

size_t
type_stream_entry_size(const struct type_stream_fields *f, struct rdb_id less, bool common)
{
    size_t strings = buf_pending(&f->run);
    strings = common ? strings - f->names : strings + number_size((int64_t)f->count);
    return number_size(common ? TYPE_STREAM_FLAG_COMMON : 0) + number_size((int64_t)less.ms) +
        number_size((int64_t)less.seq) + strings + number_size(items_of(f, common));
}

void
type_stream_entry_write(
    uint8_t *to, const struct type_stream_fields *f, struct rdb_id less, bool common)
{
    to = write_number(to, common ? TYPE_STREAM_FLAG_COMMON : 0);
    to = write_number(to, (int64_t)less.ms);
    to = write_number(to, (int64_t)less.seq);
    if (common) {
        to = write_half(to, f, 1);
    } else {
        to = write_number(to, (int64_t)f->count);
        bytes_copy((char *)to, buf_head(&f->run), buf_pending(&f->run));
        to += buf_pending(&f->run);
    }
    write_number(to, items_of(f, common));
}
