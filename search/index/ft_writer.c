/* ft_writer.c - writes the bytes of a segment (see ft_writer.h). */
#include "search/index/ft_writer.h"

#include "search/index/ft_graph.h"
#include "search/index/ft_vector.h"

#define PUT(to, type, value) put(to, &(type){value}, sizeof(type))

static inline void
put(struct buf *b, const void *bytes, size_t len)
{
    char *to = ft_room(b, len);
    if (to) {
        memcpy(to, bytes, len);
        b->len += len;
    }
}

bool
ft_writer_begin(struct ft_writer *wr, const struct ft_schema *schema, struct ft_work *w)
{
    *wr = (struct ft_writer){.schema = schema,
        .work = w,
        .head = {.format = FT_SEGMENT_FORMAT, .field_count = schema->field_count},
        .columns = ft_alloc(w, schema->field_count, sizeof *wr->columns),
        .last_term = ft_alloc_raw(w, FT_TERM_MAX + FT_SLACK, 1)};
    return wr->columns && wr->last_term;
}

/* Calls `visit` for each buffer. */
static void
each_buffer(struct ft_writer *wr, void (*visit)(struct ft_writer *, struct buf *))
{
    struct buf *own[] = {&wr->states, &wr->stamps, &wr->fingerprints, &wr->expiries,
        &wr->field_expiries, &wr->scores, &wr->top_frequencies, &wr->key_ends, &wr->keys,
        &wr->prefixes, &wr->block_offsets, &wr->dictionary, &wr->postings, &wr->positions,
        &wr->lengths, &wr->tagged};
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
    PUT(&wr->lengths, uint16_t, cut_to_16_bits(entry->length));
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
        if (h->documents == 1) {
            PUT(&c->starts, uint32_t, 0);
            c->width = item_bytes == 1 ? (uint32_t)c->items.len : 1;
        }
        PUT(&c->starts, uint32_t, (uint32_t)(c->items.len / item_bytes));
        c->uneven |= c->items.len / item_bytes != (size_t)h->documents * c->width;
    }
}

/* ---- terms ---- */

static void
insert_varint(struct buf *b, size_t at, uint64_t value)
{
    char bytes[FT_VARINT_MAX];
    const size_t len = (size_t)(ft_varint_write(bytes, value) - bytes);
    if (!ft_room(b, len))
        return;
    memmove(b->data + at + len, b->data + at, b->len - at);
    memcpy(b->data + at, bytes, len);
    b->len += len;
}

void
ft_writer_end_block(struct ft_writer *wr)
{
    const size_t at = wr->block_postings, bytes = wr->postings.len - at;
    insert_varint(&wr->postings, at, wr->positions.len - wr->block_positions);
    insert_varint(&wr->postings, at, bytes);
    insert_varint(&wr->postings, at, wr->last_document - wr->block_last);
    wr->block_last = wr->last_document;
    wr->usual_code = 0;
    wr->block_postings = wr->postings.len;
    wr->block_positions = wr->positions.len;
}

void
ft_writer_tag_posting(struct ft_writer *wr, uint32_t document)
{
    if (wr->count % FT_POSTING_BLOCK == 0 && wr->count)
        ft_writer_end_block(wr);
    ft_put_varint(&wr->postings, document - wr->last_document);
    PUT(&wr->tagged, uint32_t, document);
    wr->last_document = document;
    wr->count++;
}

/* Gives the term's number to those of its documents whose column refers to their one tag. */
static void
refer_to_term(struct ft_writer *wr, struct ft_text term)
{
    const uint8_t *head = (const uint8_t *)term.bytes;
    struct ft_column_writer *c = &wr->columns[head[1] << 8 | head[2]];
    const uint32_t *starts = (const void *)c->starts.data;
    const uint32_t *documents = (const void *)wr->tagged.data;
    if (buf_failed(&c->starts) || buf_failed(&c->items))
        return;
    for (size_t i = 0; i < wr->tagged.len / sizeof *documents; i++) {
        char *item = c->items.data + starts[documents[i]];
        xassert(starts[documents[i]] < starts[documents[i] + 1]);
        if (*item == FT_TEXT_IN_TERM)
            memcpy(item + 1, &wr->head.terms, sizeof wr->head.terms);
    }
}

/* How many bytes the term shares with the last one. It compares 8 at a time. */
static size_t
count_shared(const struct ft_writer *wr, struct ft_text term)
{
    const size_t most = wr->last_len < term.len ? wr->last_len : term.len;
    for (size_t at = 0; at < most; at += 8) {
        const uint64_t other = bytes_load8(wr->last_term + at) ^ bytes_load8(term.bytes + at);
        const size_t shared = other ? at + (size_t)__builtin_ctzll(le64toh(other)) / 8 : most;
        if (other)
            return shared < most ? shared : most;
    }
    return most;
}

static void
copy_with_slack(char *to, const char *from, size_t len)
{
    if (len <= FT_SLACK)
        memcpy(to, from, FT_SLACK);
    else
        memcpy(to, from, len);
}

static char *
write_sizes(const struct ft_writer *wr, char *to)
{
    const size_t postings = wr->postings.len - wr->term_postings;
    const size_t positions = wr->positions.len - wr->term_positions;
    if ((*to++ = (char)ft_sizes_pack(wr->count, postings, positions)) != 0)
        return to;
    return ft_varint_write(ft_varint_write(ft_varint_write(to, wr->count), postings), positions);
}

void
ft_writer_term(struct ft_writer *wr, struct ft_text term)
{
    struct buf *out = &wr->dictionary;
    char *to = wr->count ? ft_room(out, term.len + FT_SLACK + 7 * FT_VARINT_MAX) : NULL;
    if (!to)
        return;
    if (wr->count > FT_POSTING_BLOCK)
        ft_writer_end_block(wr);
    if (*term.bytes == FT_TERM_TAG && term.len > FT_TAG_HEAD + FT_INLINE_TAG_MAX)
        refer_to_term(wr, term);
    if (wr->head.terms++ % FT_TERM_BLOCK == 0) {
        PUT(&wr->prefixes, uint64_t, ft_term_prefix(term));
        PUT(&wr->block_offsets, uint32_t, (uint32_t)out->len);
        to = ft_varint_write(ft_varint_write(to, wr->term_postings), wr->term_positions);
        wr->last_len = 0;
    }
    const size_t shared = count_shared(wr, term), own = term.len - shared;
    to = ft_varint_write(to, own << 4 | (shared < FT_MANY_SHARED ? shared : FT_MANY_SHARED));
    if (shared >= FT_MANY_SHARED)
        to = ft_varint_write(to, shared);
    copy_with_slack(to, term.bytes + shared, own);
    out->len = (size_t)(write_sizes(wr, to + own) - out->data);
    copy_with_slack(wr->last_term, term.bytes, wr->last_len = term.len);
    wr->head.records += wr->count;
    wr->count = wr->last_document = wr->block_last = wr->usual_code = 0;
    wr->tagged.len = 0;
    wr->term_postings = wr->block_postings = wr->postings.len;
    wr->term_positions = wr->block_positions = wr->positions.len;
}

/* ---- joining the parts ---- */

/* Appends `len` bytes at an aligned offset, and returns that; 0: the work has stopped. With NULL
 * they are zeros. */
static uint32_t
place(struct ft_writer *wr, struct buf *out, const char *bytes, size_t len, size_t alignment)
{
    size_t offset = (out->len + alignment - 1) & ~(alignment - 1), more = offset + len - out->len;
    if (offset + len > FT_SEGMENT_MAX)
        return ft_fail(wr->work, "An index segment would exceed %u MiB", FT_SEGMENT_MAX >> 20);
    if (!buf_reserve(out, more))
        return ft_fail_memory(wr->work);
    memset(out->data + out->len, 0, bytes ? more - len : more);
    if (bytes)
        memcpy(out->data + offset, bytes, len);
    out->len += more;
    return ft_step(wr->work, len / 64) ? (uint32_t)offset : 0;
}

/* Moves a part into the segment, so that the two together hardly need more memory than before. */
static uint32_t
place_part(struct ft_writer *wr, struct buf *out, struct buf *part, size_t alignment)
{
    uint32_t offset = place(wr, out, part->data, part->len, alignment);
    buf_destroy(part);
    return offset;
}

static void
place_key_table(struct ft_writer *wr, struct buf *out)
{
    struct ft_head *h = &wr->head;
    h->seed = ft_hash_seed();
    h->key_slots = h->documents + h->documents / 2 + 1;
    h->key_table = place(wr, out, NULL, h->key_slots * sizeof(uint32_t), 4);
    if (wr->work->stop)
        return;
    xassert(h->documents < ~FT_KEY_CHECK); /* FT_SEGMENT_MAX has no room for more */
    uint32_t *table = (void *)(out->data + h->key_table);
    const uint32_t *ends = (const void *)(out->data + h->key_ends);
    for (uint32_t d = 0, first = 0; d < h->documents && ft_step(wr->work, 8); first = ends[d++]) {
        struct ft_text key = {out->data + h->keys + first, ends[d] - first};
        const uint64_t hash = ft_text_hash(key, h->seed);
        uint32_t slot = ft_key_slot(h, hash);
        while (table[slot])
            slot = slot + 1 < h->key_slots ? slot + 1 : 0;
        table[slot] = (uint32_t)(hash & FT_KEY_CHECK) | (d + 1);
    }
}

static void
add_lowest_stamps(struct ft_writer *wr)
{
    for (uint32_t d = 0; d < wr->head.documents && !buf_failed(&wr->stamps);) {
        uint64_t lowest = UINT64_MAX;
        do {
            const uint64_t stamp = bytes_load8(wr->stamps.data + d * sizeof stamp);
            lowest = stamp < lowest ? stamp : lowest;
        } while (++d % FT_STAMP_BLOCK && d < wr->head.documents);
        PUT(&wr->stamps, uint64_t, lowest);
    }
}

/* The bits of a double, changed so that they order like it. */
static uint64_t
key_of_double(const char *bytes)
{
    const uint64_t bits = bytes_load8(bytes);
    return bits >> 63 ? ~bits : bits | UINT64_C(1) << 63;
}

static void
place_order(struct ft_writer *wr, struct buf *out, struct ft_column *c)
{
    wr->head.records += c->count;
    c->order = place(wr, out, NULL, c->count * sizeof(uint32_t), 4);
    c->owners = c->starts ? place(wr, out, NULL, c->count * sizeof(uint32_t), 4) : 0;
    struct ft_arena mark = wr->work->scratch;
    struct ft_keyed *keys = ft_scratch(wr->work, c->count, sizeof *keys);
    if (wr->work->stop)
        return;
    uint32_t *order = (void *)(out->data + c->order), *owners = (void *)(out->data + c->owners);
    const uint32_t *starts = (const void *)(out->data + c->starts);
    for (uint32_t item = 0, document = 0; item < c->count; item++) {
        keys[item] = (struct ft_keyed){
            key_of_double(out->data + c->items + item * sizeof(double)), item};
        while (c->starts && starts[document + 1] <= item)
            document++;
        if (c->starts)
            owners[item] = document;
    }
    ft_sort_keyed(wr->work, keys, c->count);
    for (uint32_t rank = 0; rank < c->count; rank++)
        order[rank] = keys[rank].item;
    ft_scratch_release(wr->work, mark);
}

/* Fills `keys` with each vector's hash and document, in the order of both. */
static bool
sort_hashes(struct ft_writer *wr, const struct buf *out, const struct ft_column *c,
    uint32_t item_bytes, struct ft_keyed *keys)
{
    const uint32_t *starts = (const void *)(out->data + c->starts);
    for (uint32_t item = 0, document = 0; item < c->count && ft_step(wr->work, 4); item++) {
        const struct ft_text bytes = {out->data + c->items + (size_t)item * item_bytes, item_bytes};
        while (c->starts && starts[document + 1] <= item)
            document++;
        keys[item] = (struct ft_keyed){ft_vector_hash(bytes), c->starts ? document : item};
    }
    return !wr->work->stop && ft_sort_keyed(wr->work, keys, c->count);
}

static void
place_sorted_hashes(
    struct ft_writer *wr, struct buf *out, struct ft_column *c, const struct ft_keyed *keys)
{
    for (uint32_t i = 0; i < c->count; i++)
        c->different += i == 0 || keys[i].key != keys[i - 1].key;
    c->hashes = place(wr, out, NULL, c->count * sizeof(uint64_t), 8);
    c->owners = place(wr, out, NULL, c->count * sizeof(uint32_t), 4);
    c->buckets = place(wr, out, NULL, (c->different + 1) * sizeof(uint32_t), 4);
    if (wr->work->stop)
        return;
    uint64_t *hashes = (void *)(out->data + c->hashes);
    uint32_t *owners = (void *)(out->data + c->owners), *buckets = (void *)(out->data + c->buckets);
    for (uint32_t i = 0; i < c->count; i++) {
        hashes[i] = keys[i].key;
        owners[i] = keys[i].item;
        buckets[ft_column_bucket(c, keys[i].key) + 1]++;
    }
    for (uint32_t i = 0; i < c->different; i++)
        buckets[i + 1] += buckets[i];
}

static void
place_hashes(struct ft_writer *wr, struct buf *out, struct ft_column *c, uint32_t item_bytes)
{
    const struct ft_arena mark = wr->work->scratch;
    struct ft_keyed *keys = ft_scratch(wr->work, c->count, sizeof *keys);
    if (keys && !wr->work->stop && sort_hashes(wr, out, c, item_bytes, keys))
        place_sorted_hashes(wr, out, c, keys);
    ft_scratch_release(wr->work, mark);
}

static void
place_column(struct ft_writer *wr, struct buf *out, const struct ft_field *field)
{
    struct ft_column_writer *from = &wr->columns[field->number];
    if (!from->items.len)
        return;
    struct ft_column c = {.count = (uint32_t)(from->items.len / ft_column_item_bytes(field))};
    c.width = from->width;
    c.starts = from->uneven ? place_part(wr, out, &from->starts, 4) : 0;
    c.items = place_part(wr, out, &from->items, 8);
    if (field->type == FT_TYPE_NUMERIC || field->type == FT_TYPE_GEO)
        place_order(wr, out, &c);
    if (ft_field_has_graph(field))
        place_hashes(wr, out, &c, ft_column_item_bytes(field));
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
    add_lowest_stamps(wr);
    each_buffer(wr, check_buffer);
    buf_clear(out, SIZE_MAX);
    place(wr, out, NULL, sizeof *h, 8);
    h->states = place_part(wr, out, &wr->states, 8);
    h->stamps = place_part(wr, out, &wr->stamps, 8);
    h->fingerprints = place_part(wr, out, &wr->fingerprints, 8);
    h->expiries = h->first_expiry_ms ? place_part(wr, out, &wr->expiries, 8) : 0;
    h->field_expiries = h->first_field_expiry_ms ? place_part(wr, out, &wr->field_expiries, 8) : 0;
    h->scores = wr->has_scores ? place_part(wr, out, &wr->scores, 4) : 0;
    h->top_frequencies = wr->has_top_frequencies ? place_part(wr, out, &wr->top_frequencies, 2) : 0;
    h->lengths = place_part(wr, out, &wr->lengths, 2);
    h->key_ends = place_part(wr, out, &wr->key_ends, 4);
    h->keys = place_part(wr, out, &wr->keys, 1);
    place_key_table(wr, out);
    h->term_index = place_part(wr, out, &wr->prefixes, 8);
    place_part(wr, out, &wr->block_offsets, 4);
    h->dictionary = place_part(wr, out, &wr->dictionary, 1);
    h->postings = place_part(wr, out, &wr->postings, 1);
    h->positions = place_part(wr, out, &wr->positions, 1);
    h->columns = place(wr, out, NULL, h->field_count * sizeof(struct ft_column), 4);
    for (uint32_t i = 0; i < h->field_count; i++)
        place_column(wr, out, &wr->schema->fields[i]);
    if (wr->work->stop)
        return false;
    h->size = (uint32_t)out->len;
    memcpy(out->data, h, sizeof *h);
    return true;
}
