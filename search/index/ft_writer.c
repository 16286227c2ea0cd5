/* ft_writer.c - writes the bytes of a segment (see ft_writer.h). */
#include "search/index/ft_writer.h"

#include "lib/base/xassert.h"
#include "search/index/ft_vector.h"

#define PUT(to, type, value) buf_append(to, &(type){value}, sizeof(type))

bool
ft_writer_begin(struct ft_writer *wr, const struct ft_schema *schema, struct ft_work *w)
{
    *wr = (struct ft_writer){.schema = schema,
        .work = w,
        .head = {.format = FT_SEGMENT_FORMAT, .field_count = schema->field_count},
        .columns = ft_alloc(w, schema->field_count, sizeof *wr->columns)};
    return wr->columns != NULL;
}

/* Calls `visit` for each buffer. */
static void
each_buffer(struct ft_writer *wr, void (*visit)(struct ft_writer *, struct buf *))
{
    struct buf *own[] = {&wr->states, &wr->stamps, &wr->fingerprints, &wr->expiries,
        &wr->field_expiries, &wr->scores, &wr->top_frequencies, &wr->key_ends, &wr->keys,
        &wr->prefixes, &wr->block_offsets, &wr->dictionary, &wr->postings, &wr->positions,
        &wr->block, &wr->last_term};
    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        visit(wr, own[i]);
    for (uint32_t i = 0; wr->columns && i < wr->head.field_count; i++) {
        visit(wr, &wr->columns[i].starts);
        visit(wr, &wr->columns[i].items);
        visit(wr, &wr->columns[i].codes);
        visit(wr, &wr->columns[i].scales);
    }
}

static void
destroy_buffer(struct ft_writer *wr, struct buf *b)
{
    (void)wr;
    buf_destroy(b);
}

void
ft_writer_end(struct ft_writer *wr)
{
    each_buffer(wr, destroy_buffer);
}

/* ---- documents ---- */

static void
put_expiry(struct buf *to, int64_t expiry_ms, int64_t *first_ms)
{
    PUT(to, int64_t, expiry_ms);
    if (expiry_ms && (!*first_ms || expiry_ms < *first_ms))
        *first_ms = expiry_ms;
}

static uint16_t
cut_to_16_bits(uint32_t number)
{
    return number < UINT16_MAX ? (uint16_t)number : UINT16_MAX;
}

void
ft_writer_document(struct ft_writer *wr, const struct ft_entry *entry)
{
    struct ft_head *h = &wr->head;
    h->documents++;
    h->length_sum += cut_to_16_bits(entry->length);
    PUT(&wr->states, uint64_t, cut_to_16_bits(entry->length));
    PUT(&wr->stamps, uint64_t, entry->facts.stamp);
    PUT(&wr->fingerprints, uint64_t, entry->facts.fingerprint);
    put_expiry(&wr->expiries, entry->facts.expiry_ms, &h->first_expiry_ms);
    put_expiry(&wr->field_expiries, entry->facts.field_expiry_ms, &h->first_field_expiry_ms);
    PUT(&wr->scores, float, entry->score);
    PUT(&wr->top_frequencies, uint16_t, cut_to_16_bits(entry->top_frequency));
    PUT(&wr->key_ends, uint32_t, (uint32_t)wr->keys.len);
    wr->has_scores |= entry->score != 1;
    wr->has_top_frequencies |= entry->top_frequency != 1;
    for (uint32_t i = 0; i < h->field_count; i++) {
        struct ft_column_writer *c = &wr->columns[i];
        uint32_t item_bytes = ft_column_item_bytes(&wr->schema->fields[i]);
        if (!item_bytes)
            continue;
        if (h->documents == 1)
            PUT(&c->starts, uint32_t, 0);
        PUT(&c->starts, uint32_t, (uint32_t)(c->items.len / item_bytes));
        c->uneven |= c->items.len / item_bytes != h->documents;
    }
}

/* ---- terms ---- */

static void
flush_block(struct ft_writer *wr, bool with_header)
{
    if (with_header) {
        ft_put_varint(&wr->postings, wr->last_document - wr->block_last);
        ft_put_varint(&wr->postings, wr->block.len);
        ft_put_varint(&wr->postings, wr->positions.len - wr->block_positions);
    }
    buf_append(&wr->postings, wr->block.data, wr->block.len);
    wr->block.len = 0;
    wr->block_last = wr->last_document;
    wr->block_positions = wr->positions.len;
}

void
ft_writer_posting(struct ft_writer *wr, uint32_t document, uint32_t frequency, ft_mask fields)
{
    xassert(!wr->count || document > wr->last_document);
    if (wr->count && wr->count % FT_POSTING_BLOCK == 0)
        flush_block(wr, true);
    ft_put_varint(&wr->block, document - wr->last_document);
    wr->last_document = document;
    wr->count++;
    if (!fields)
        return;
    bool single = fields < 1u << FT_MANY_FIELDS && !(fields & (fields - 1));
    unsigned field = single ? (unsigned)__builtin_ctz((unsigned)fields) : FT_MANY_FIELDS;
    ft_put_varint(&wr->block, (uint64_t)frequency << 3 | field);
    if (!single) {
        ft_put_varint(&wr->block, (uint64_t)fields);
        ft_put_varint(&wr->block, (uint64_t)(fields >> 64));
    }
}

void
ft_writer_term(struct ft_writer *wr, struct ft_text term)
{
    if (!wr->count)
        return;
    flush_block(wr, wr->count > FT_POSTING_BLOCK);
    struct buf *out = &wr->dictionary, *last = &wr->last_term;
    if (wr->head.terms++ % FT_TERM_BLOCK == 0) {
        PUT(&wr->prefixes, uint64_t, ft_term_prefix(term));
        PUT(&wr->block_offsets, uint32_t, (uint32_t)out->len);
        ft_put_varint(out, wr->term_postings);
        ft_put_varint(out, wr->term_positions);
        last->len = 0;
    }
    size_t shared = 0;
    while (shared < last->len && shared < term.len && last->data[shared] == term.bytes[shared])
        shared++;
    ft_put_varint(out, shared);
    ft_put_varint(out, term.len - shared);
    buf_append(out, term.bytes + shared, term.len - shared);
    ft_put_varint(out, wr->count);
    ft_put_varint(out, wr->postings.len - wr->term_postings);
    ft_put_varint(out, wr->positions.len - wr->term_positions);
    last->len = shared;
    buf_append(last, term.bytes + shared, term.len - shared);
    wr->head.records += wr->count;
    wr->count = wr->last_document = wr->block_last = 0;
    wr->term_postings = wr->postings.len;
    wr->term_positions = wr->positions.len;
}

/* ---- joining the parts ---- */

/* Appends `len` zeros at an aligned offset, and returns that; 0: the work has stopped. */
static uint32_t
place_zeros(struct ft_writer *wr, struct buf *out, size_t len, size_t alignment)
{
    size_t offset = (out->len + alignment - 1) & ~(alignment - 1), more = offset + len - out->len;
    if (offset + len > FT_SEGMENT_MAX)
        return ft_fail(wr->work, "A segment would have more than %u MiB", FT_SEGMENT_MAX >> 20);
    if (!buf_reserve(out, more))
        return ft_fail_memory(wr->work);
    memset(out->data + out->len, 0, more);
    out->len += more;
    return ft_step(wr->work, len / 64) ? (uint32_t)offset : 0;
}

/* Moves a part into the segment, so that the two together hardly need more memory than before. */
static uint32_t
place_part(struct ft_writer *wr, struct buf *out, struct buf *part, size_t alignment)
{
    uint32_t offset = place_zeros(wr, out, part->len, alignment);
    if (offset && part->len)
        memcpy(out->data + offset, part->data, part->len);
    buf_destroy(part);
    return offset;
}

static void
place_key_table(struct ft_writer *wr, struct buf *out)
{
    struct ft_head *h = &wr->head;
    h->seed = ft_hash_seed();
    for (h->key_slots = 2; h->key_slots <= h->documents + h->documents / 2;)
        h->key_slots *= 2;
    h->key_table = place_zeros(wr, out, h->key_slots * sizeof(uint32_t), 4);
    if (wr->work->stop)
        return;
    uint32_t *table = (void *)(out->data + h->key_table);
    const uint32_t *ends = (const void *)(out->data + h->key_ends);
    for (uint32_t d = 0, first = 0; d < h->documents && ft_step(wr->work, 8); first = ends[d++]) {
        struct ft_text key = {out->data + h->keys + first, ends[d] - first};
        uint32_t slot = (uint32_t)ft_text_hash(key, h->seed);
        while (table[slot & (h->key_slots - 1)])
            slot++;
        table[slot & (h->key_slots - 1)] = d + 1;
    }
}

static int
compare_items(const void *a, const void *b, void *values)
{
    double x = ((const double *)values)[*(const uint32_t *)a];
    double y = ((const double *)values)[*(const uint32_t *)b];
    return (x > y) - (x < y);
}

static void
place_order(struct ft_writer *wr, struct buf *out, struct ft_column *c)
{
    wr->head.records += c->count;
    c->order = place_zeros(wr, out, c->count * sizeof(uint32_t), 4);
    c->owners = c->starts ? place_zeros(wr, out, c->count * sizeof(uint32_t), 4) : 0;
    if (wr->work->stop)
        return;
    uint32_t *order = (void *)(out->data + c->order), *owners = (void *)(out->data + c->owners);
    const uint32_t *starts = (const void *)(out->data + c->starts);
    for (uint32_t item = 0, document = 0; item < c->count; item++) {
        order[item] = item;
        while (c->starts && starts[document + 1] <= item)
            document++;
        if (c->starts)
            owners[item] = document;
    }
    ft_sort(wr->work, order, c->count, sizeof *order, compare_items, out->data + c->items);
}

static void
place_column(struct ft_writer *wr, struct buf *out, const struct ft_field *field)
{
    struct ft_column_writer *from = &wr->columns[field->number];
    if (!from->items.len)
        return;
    struct ft_column c = {.count = (uint32_t)(from->items.len / ft_column_item_bytes(field))};
    c.starts = from->uneven ? place_part(wr, out, &from->starts, 4) : 0;
    c.items = place_part(wr, out, &from->items, 8);
    if (field->type == FT_TYPE_NUMERIC || field->type == FT_TYPE_GEO)
        place_order(wr, out, &c);
    if (from->codes.len) {
        c.codes = place_part(wr, out, &from->codes, FT_CODE_ALIGNMENT);
        c.scales = place_part(wr, out, &from->scales, 8);
    }
    if (!wr->work->stop)
        memcpy(out->data + wr->head.columns + field->number * sizeof c, &c, sizeof c);
}

static void
check_buffer(struct ft_writer *wr, struct buf *b)
{
    if (buf_failed(b))
        ft_fail_memory(wr->work);
}

bool
ft_writer_finish(struct ft_writer *wr, struct buf *out)
{
    struct ft_head *h = &wr->head;
    each_buffer(wr, check_buffer);
    buf_clear(out, SIZE_MAX);
    place_zeros(wr, out, sizeof *h, 8);
    h->states = place_part(wr, out, &wr->states, 8);
    h->stamps = place_part(wr, out, &wr->stamps, 8);
    h->fingerprints = place_part(wr, out, &wr->fingerprints, 8);
    h->expiries = h->first_expiry_ms ? place_part(wr, out, &wr->expiries, 8) : 0;
    h->field_expiries = h->first_field_expiry_ms ? place_part(wr, out, &wr->field_expiries, 8) : 0;
    h->scores = wr->has_scores ? place_part(wr, out, &wr->scores, 4) : 0;
    h->top_frequencies = wr->has_top_frequencies ? place_part(wr, out, &wr->top_frequencies, 2) : 0;
    h->key_ends = place_part(wr, out, &wr->key_ends, 4);
    h->keys = place_part(wr, out, &wr->keys, 1);
    place_key_table(wr, out);
    h->term_index = place_part(wr, out, &wr->prefixes, 8);
    place_part(wr, out, &wr->block_offsets, 4);
    h->dictionary = place_part(wr, out, &wr->dictionary, 1);
    h->postings = place_part(wr, out, &wr->postings, 1);
    h->positions = place_part(wr, out, &wr->positions, 1);
    h->columns = place_zeros(wr, out, h->field_count * sizeof(struct ft_column), 4);
    for (uint32_t i = 0; i < h->field_count; i++)
        place_column(wr, out, &wr->schema->fields[i]);
    if (wr->work->stop)
        return false;
    h->size = (uint32_t)out->len;
    memcpy(out->data, h, sizeof *h);
    return true;
}
