/* test_type_stream_node.c - nodes against an array of entries, both ways, and against the reader
 * of RDB files. */
#include "types/stream/type_stream_node.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "lib/format/rdb.h"
#include "lib/format/rdb_out.h"
#include "lib/format/rdb_pack.h"
#include "types/stream/type_stream_parts.h"

#define ENTRIES 40u
#define FIELDS 4u
#define STRING 24u

struct entry {
    struct rdb_id id;
    uint64_t fields;
    bool deleted;
    char text[2 * FIELDS][STRING];
};
static struct entry entries[ENTRIES];
static uint8_t run[ENTRIES * 2 * FIELDS * (STRING + 8)];
static size_t used, begins[ENTRIES];
static struct rand rnd = {{3, 9}};

static void
make_entry(unsigned i)
{
    struct entry *e = &entries[i];
    struct rdb_id last = i ? entries[i - 1].id : (struct rdb_id){rand_next(&rnd) >> 20, 5};
    bool same_ms = rand_below(&rnd, 2);
    e->id = (struct rdb_id){
        last.ms + (same_ms ? 0 : 1 + rand_below(&rnd, 100000)), same_ms ? last.seq + 1 : 0};
    e->fields = 1 + rand_below(&rnd, FIELDS);
    e->deleted = rand_below(&rnd, 4) == 0;
    for (unsigned k = 0; k < 2 * e->fields; k++)
        snprintf(e->text[k], STRING, k % 2 ? "%ld" : "name%ld",
            k % 2 ? (long)rand_next(&rnd) >> rand_below(&rnd, 64)
                  : (long)(k + rand_below(&rnd, 8) / 7));
}

/* Adds it to the run as a stream would; the first makes the node's head. */
static void
write_entry(unsigned i)
{
    struct entry *e = &entries[i];
    struct type_stream_fields f;
    struct type_stream_node node;
    struct rdb_id less = {e->id.ms - entries[0].id.ms, e->id.seq - entries[0].id.seq};
    type_stream_fields_init(&f, e->fields, 10);
    for (unsigned k = 0; k < 2 * e->fields; k += 2)
        type_stream_fields_add(
            &f, e->text[k], strlen(e->text[k]), e->text[k + 1], strlen(e->text[k + 1]));
    if (i == 0) {
        type_stream_head_write(run, &f);
        used = type_stream_head_size(&f);
    }
    type_stream_node_open(&node, entries[0].id, run, used);
    bool common = type_stream_node_has_names(&node, &f);
    cr_assert(common || i > 0);
    type_stream_entry_write(run + used, &f, less, common);
    begins[i] = used;
    used += type_stream_entry_size(&f, less, common);
    run[begins[i]] |= e->deleted ? TYPE_STREAM_FLAG_DELETED : 0;
    type_stream_fields_free(&f);
}

static void
expect_string(const uint8_t *p, const char *text)
{
    cr_assert_eq(type_elements_compare(NULL, p, text, strlen(text)), 0, "%s", text);
}

/* `read` fields of it are looked at. */
static void
expect_entry(
    const struct type_stream_node *node, struct type_stream_entry *got, unsigned i, uint64_t read)
{
    const struct entry *e = &entries[i];
    cr_assert(got->id.ms == e->id.ms && got->id.seq == e->id.seq, "entry %u", i);
    cr_assert(got->deleted == e->deleted && got->fields == e->fields && got->from == begins[i]);
    for (uint64_t k = 0; k < read && k < e->fields; k++) {
        const uint8_t *name, *value;
        type_stream_entry_field(node, got, &name, &value);
        expect_string(name, e->text[2 * k]);
        expect_string(value, e->text[2 * k + 1]);
    }
}

static void
expect_node(unsigned n)
{
    struct type_stream_node node;
    struct type_stream_entry e = {0};
    type_stream_node_open(&node, entries[0].id, run, used);
    for (unsigned i = 0; i < n; i++) {
        cr_assert(type_stream_node_next(&node, &e));
        expect_entry(&node, &e, i, rand_below(&rnd, FIELDS + 1));
    }
    cr_assert_not(type_stream_node_next(&node, &e));
    for (unsigned i = n; i-- > 0;) {
        cr_assert(type_stream_node_prev(&node, &e));
        expect_entry(&node, &e, i, rand_below(&rnd, FIELDS + 1));
    }
    cr_assert_not(type_stream_node_prev(&node, &e));
}

/* What the reader of RDB files hands out of the node. */
struct reader {
    unsigned entry, field, n;
    const struct buf *pack; /* if it comes whole */
};

static bool
read_piece(void *arg, const struct rdb_piece *p)
{
    struct reader *r = arg;
    if (p->kind == RDB_PIECE_NODE) {
        cr_assert(p->id.ms == entries[0].id.ms && p->id.seq == entries[0].id.seq);
        cr_assert(p->value.len == r->pack->len &&
            memcmp(p->value.bytes, r->pack->data, r->pack->len) == 0);
        r->n++;
    } else if (p->kind == RDB_PIECE_ENTRY) {
        while (entries[r->entry].deleted)
            r->entry++;
        cr_assert(p->id.ms == entries[r->entry].id.ms && p->id.seq == entries[r->entry].id.seq);
        cr_assert_eq(p->count, entries[r->entry].fields);
        r->field = 0;
        r->n++;
    } else if (p->kind == RDB_PIECE_FIELD) {
        const struct entry *e = &entries[r->entry];
        cr_assert_eq(p->value.len, strlen(e->text[r->field + 1]));
        cr_assert_eq(memcmp(rdb_string_bytes(&p->name), e->text[r->field], p->name.len), 0);
        cr_assert_eq(memcmp(rdb_string_bytes(&p->value), e->text[r->field + 1], p->value.len), 0);
        r->field += 2;
        r->entry += r->field == 2 * e->fields;
    }
    return true;
}

static void
add_number(struct buf *pack, unsigned number)
{
    char digits[DECIMAL_DIGITS];
    rdb_listpack_add(pack, digits, decimal_write(number, digits));
}

/* The run behind its two counts is a stream's listpack. */
static void
expect_file(unsigned n)
{
    struct buf pack = {0}, value = {0};
    struct reader reader = {0};
    struct rdb_value v = {.depth = RDB_DEEP, .fn = read_piece, .arg = &reader};
    unsigned live = 0;
    for (unsigned i = 0; i < n; i++)
        live += !entries[i].deleted;
    size_t at = rdb_listpack_begin(&pack);
    add_number(&pack, live);
    add_number(&pack, n - live);
    buf_append(&pack, run, used);
    rdb_listpack_end(&pack, at, UINT64_MAX);
    uint64_t key[2] = {__builtin_bswap64(entries[0].id.ms), __builtin_bswap64(entries[0].id.seq)};
    rdb_out_length(&value, 1);
    rdb_out_string(&value, (char *)key, sizeof key, false);
    rdb_out_string(&value, buf_head(&pack), buf_pending(&pack), false);
    rdb_out_length(&value, live);
    for (unsigned i = 0; i < 8; i++)
        rdb_out_length(&value, 0);
    struct rdb_read r = rdb_read_of((const uint8_t *)buf_head(&value), 0, buf_pending(&value));
    cr_assert(rdb_value_read(&v, RDB_FORM_STREAM_LISTPACKS_2, &r), "%s", r.wrong);
    cr_assert_eq(reader.n, live);
    r = rdb_read_of((const uint8_t *)buf_head(&value), 0, buf_pending(&value));
    reader = (struct reader){.pack = &pack};
    v.nodes = true;
    cr_assert(rdb_value_read(&v, RDB_FORM_STREAM_LISTPACKS_2, &r), "%s", r.wrong);
    cr_assert_eq(reader.n, 1, "a node, and none of its entries");
    rdb_value_free(&v);
    buf_destroy(&pack);
    buf_destroy(&value);
}

Test(type_stream_node, entries_are_found_again)
{
    for (unsigned round = 0; round < 300; round++) {
        for (unsigned i = 0; i < ENTRIES; i++) {
            make_entry(i);
            write_entry(i);
            if (i % 13 == 0)
                expect_node(i + 1);
        }
        expect_node(ENTRIES);
        expect_file(ENTRIES);
    }
}

/* XADD s 5-3 f 7, XADD s 6-0 f x, XADD s 6-1 g "", as redis-server packs them. */
Test(type_stream_node, bytes_are_redis_servers)
{
    static const char wanted[] = "\x01\x01\x81"
                                 "f\x02\x00\x01"
                                 "\x02\x01\x00\x01\x00\x01\x07\x01\x04\x01"
                                 "\x02\x01\x01\x01\xdf\xfd\x02\x81x\x02\x04\x01"
                                 "\x00\x01\x01\x01\xdf\xfe\x02\x01\x01\x81g\x02\x80\x01\x06\x01";
    static const char *text[][2] = {{"f", "7"}, {"f", "x"}, {"g", ""}};
    static const struct rdb_id ids[] = {{5, 3}, {6, 0}, {6, 1}};
    for (unsigned i = 0; i < 3; i++) {
        entries[i] = (struct entry){.id = ids[i], .fields = 1};
        for (unsigned k = 0; k < 2; k++)
            snprintf(entries[i].text[k], STRING, "%s", text[i][k]);
        write_entry(i);
    }
    cr_assert_eq(used, sizeof wanted - 1);
    cr_assert_eq(memcmp(run, wanted, used), 0);
}

/* Does the check accept a node of one entry with this value? */
static bool
accepts_value(const char *text)
{
    static const uint8_t before[] = {1, 1, 0x81, 'f', 2, 0, 1, 2, 1, 0, 1, 0, 1};
    const uint8_t n = (uint8_t)strlen(text), after[] = {n + 1, 4, 1};
    uint64_t count, deleted;
    uint8_t *to = mempcpy(run, before, sizeof before);
    *to++ = 0x80 | n;
    to = mempcpy(mempcpy(to, text, n), after, sizeof after);
    used = (size_t)(to - run);
    return type_stream_node_check((struct rdb_id){1, 0}, run, used, &count, &deleted);
}

Test(type_stream_node, an_integer_must_not_be_stored_as_text)
{
    static const char *const texts[] = {
        "", "a", "19.8", "-", "-0", "007", "+1", " 1", "1 ", "2027-01-02", "9223372036854775808"};
    static const char *const integers[] = {
        "0", "9", "-1", "198", "9223372036854775807", "-9223372036854775808"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        cr_assert(accepts_value(texts[i]), "%s", texts[i]);
    for (size_t i = 0; i < sizeof integers / sizeof *integers; i++)
        cr_assert_not(accepts_value(integers[i]), "%s", integers[i]);
}

Test(type_stream_node, the_check_finds_cut_nodes_and_wrong_sizes)
{
    const struct rdb_id id = {1, 0};
    uint64_t count, deleted;
    cr_assert(accepts_value("19.8"));
    for (size_t n = 0; n < used; n++)
        cr_assert_not(type_stream_node_check(id, run, n, &count, &deleted), "%zu bytes", n);
    for (size_t end = 0; end < used;) {
        end += type_elements_size(run + end);
        run[end - 1]++;
        cr_assert_not(type_stream_node_check(id, run, used, &count, &deleted), "before %zu", end);
        run[end - 1]--;
    }
}
